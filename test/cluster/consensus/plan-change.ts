// A plan that changes to and fro while clients ask: from three voters to three others, and back.
//
// Steps of each change:
//  1. Every node learns, some later than others, that both groups vote, and hands its keys over.
//  2. When each of them has said that it is done, every node learns that the next group alone
//     votes, and forgets what is not its own any more.

import type { VoterLists } from "../../../cluster/consensus/electorate.ts";
import type { Registers } from "../../../cluster/consensus/registers.ts";
import type { NodeId, RandomStream } from "../../../cluster/runtime.ts";
import type { World } from "../../../cluster/simulation/world/world.ts";
import type { RegisterProcess } from "./register-process.ts";

const LAG_MAX_MS = 400;
const REST_MS = 700;
const LOOK_MS = 20;

export class PlanChange {
  readonly #groups: readonly [readonly NodeId[], readonly NodeId[]];
  readonly #lagMs = new Map<NodeId, number>();
  /** When each stage began; stage 0 is the first group alone. */
  readonly #beganMs = [0];
  /** What each process was last told to do. */
  readonly #toldStage = new WeakMap<Registers, number>();
  #world: World | undefined;

  constructor(nodes: readonly NodeId[], random: RandomStream) {
    const half = Math.floor(nodes.length / 2);
    this.#groups = [nodes.slice(0, half + 1), nodes.slice(half)];
    for (const node of nodes) this.#lagMs.set(node, random.nextBelow(LAG_MAX_MS));
  }

  /** How many times all keys were handed over. */
  get changes(): number {
    return Math.floor((this.#beganMs.length - 1) / 2);
  }

  /** As the node sees it now; it never goes back. */
  votersOf(node: NodeId): VoterLists {
    const epoch = this.#stageOf(node);
    const voters = this.#groups[Math.floor(epoch / 2) % 2]!;
    const next = this.#groups[(Math.floor(epoch / 2) + 1) % 2]!;
    return epoch % 2 === 0 ? { epoch, voters } : { epoch, voters, next };
  }

  start(world: World, processes: Map<NodeId, RegisterProcess>): void {
    this.#world = world;
    const sleep = (ms: number): Promise<void> =>
      new Promise((resolve) => world.scheduler.schedule(ms * 1000, resolve));
    const run = async (): Promise<void> => {
      for (;;) {
        const stage = this.#beganMs.length - 1;
        const ready = new Set<NodeId>();
        const untilMs = world.nowMs + LAG_MAX_MS + REST_MS;
        while (ready.size < this.#lagMs.size || world.nowMs < untilMs) {
          await sleep(LOOK_MS);
          for (const [node, { registers }] of processes) {
            if (registers === undefined || !world.machines.get(node)!.isRunning) continue;
            if (this.#tell(node, registers) === stage) ready.add(node);
          }
        }
        this.#beganMs.push(world.nowMs);
      }
    };
    world.scheduler.schedule(0, () => void run());
  }

  #stageOf(node: NodeId): number {
    const nowMs = (this.#world?.nowMs ?? 0) - this.#lagMs.get(node)!;
    return Math.max(0, this.#beganMs.filter((beganMs) => beganMs <= nowMs).length - 1);
  }

  /** The stage of which the node has done all; undefined while it is at it. */
  #tell(node: NodeId, registers: Registers): number | undefined {
    const stage = this.#stageOf(node);
    const isHandingOver = stage % 2 === 1;
    if (this.#toldStage.get(registers) !== stage) {
      this.#toldStage.set(registers, stage);
      if (isHandingOver) registers.handOver();
      else registers.dropFormerKeys();
    }
    return isHandingOver && registers.getBusyReason() !== undefined ? undefined : stage;
  }
}
