// Repeatedly changes the voters while clients send requests: from one group of three nodes to
// another, and back.
//
// Steps of each change:
//  1. Each node learns, after its own delay, that both groups vote, and hands over its keys.
//  2. When all nodes have finished, each node learns that only the next group votes, and deletes
//     the keys that it no longer votes on.

import type { VoterLists } from "../../../cluster/consensus/electorate.ts";
import type { Registers } from "../../../cluster/consensus/registers.ts";
import type { NodeId, RandomStream } from "../../../cluster/runtime.ts";
import type { World } from "../../../cluster/simulation/world/world.ts";
import type { RegisterProcess } from "./register-process.ts";

const LAG_MAX_MS = 400;
const PAUSE_MS = 700;
const POLL_INTERVAL_MS = 20;

export class PlanChange {
  readonly #groups: readonly [readonly NodeId[], readonly NodeId[]];
  readonly #lagMs = new Map<NodeId, number>();
  /**
   * The start time of each stage. In stage 0 only the first group votes, and in odd stages both
   * groups vote.
   */
  readonly #beganMs = [0];
  /** The last stage of which each process was notified. */
  readonly #notifiedStage = new WeakMap<Registers, number>();
  #world: World | undefined;

  constructor(nodes: readonly NodeId[], random: RandomStream) {
    const half = Math.floor(nodes.length / 2);
    this.#groups = [nodes.slice(0, half + 1), nodes.slice(half)];
    for (const node of nodes) this.#lagMs.set(node, random.nextBelow(LAG_MAX_MS));
  }

  /** The number of times that all keys have been handed over. */
  get changes(): number {
    return Math.floor((this.#beganMs.length - 1) / 2);
  }

  /** Returns the voters in the node's current view. A node never returns to an earlier stage. */
  getVoters(node: NodeId): VoterLists {
    const epoch = this.#getStage(node);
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
        const untilMs = world.nowMs + LAG_MAX_MS + PAUSE_MS;
        while (ready.size < this.#lagMs.size || world.nowMs < untilMs) {
          await sleep(POLL_INTERVAL_MS);
          for (const [node, { registers }] of processes) {
            if (registers === undefined || !world.machines.get(node)!.isRunning) continue;
            if (this.#notify(node, registers) === stage) ready.add(node);
          }
        }
        this.#beganMs.push(world.nowMs);
      }
    };
    world.scheduler.schedule(0, () => void run());
  }

  #getStage(node: NodeId): number {
    const nowMs = (this.#world?.nowMs ?? 0) - this.#lagMs.get(node)!;
    return Math.max(0, this.#beganMs.filter((beganMs) => beganMs <= nowMs).length - 1);
  }

  /**
   * Notifies the node of its current stage. Returns that stage if the node has finished the stage's
   * work, and undefined otherwise.
   */
  #notify(node: NodeId, registers: Registers): number | undefined {
    const stage = this.#getStage(node);
    const isHandingOver = stage % 2 === 1;
    if (this.#notifiedStage.get(registers) !== stage) {
      this.#notifiedStage.set(registers, stage);
      if (isHandingOver) registers.handOver();
      else registers.dropFormerKeys();
    }
    return isHandingOver && registers.getBusyReason() !== undefined ? undefined : stage;
  }
}
