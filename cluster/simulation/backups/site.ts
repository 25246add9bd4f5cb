// The machines of the scenario `backups`: some are members, and the others are stopped spares.

import type { Engine, EngineModule } from "../../../engines/engine.ts";
import { ClusterError } from "../../errors.ts";
import { ClusterNode } from "../../node.ts";
import type { Ring } from "../../ring/ring.ts";
import type { NodeId, RandomStream, Runtime } from "../../runtime.ts";
import { OracleLiveness } from "../cluster/oracle.ts";
import { type ClusterPlan, planClusterRing } from "../cluster/plan.ts";
import type { Process, SimulatedMachine } from "../world/machine.ts";
import { openStore } from "../world/stores.ts";
import { World } from "../world/world.ts";
import { NODE_DIR } from "./disks.ts";
import { StuckError } from "./ledger.ts";

const POLL_MS = 100;
const WAIT_MAX_MS = 60_000;

export class Site {
  readonly world: World;
  /** The ring after the last completed change. */
  ring: Ring;
  readonly #plan: ClusterPlan;
  readonly #firstRing: Ring;
  readonly #modules: ReadonlyMap<NodeId, EngineModule>;
  /** The nodes that have started, and have not been stopped since. */
  readonly #serving = new Map<NodeId, ClusterNode>();

  constructor(
    plan: ClusterPlan,
    modules: ReadonlyMap<NodeId, EngineModule>,
    random: RandomStream,
    planted: string | undefined,
  ) {
    this.#plan = plan;
    this.#modules = modules;
    this.#firstRing = planClusterRing(plan.shape, random.split("ring"));
    this.ring = this.#firstRing;
    const nodes = plan.nodes.map(({ id }) => id);
    this.world = new World({
      ...{ random, nodes, planted, faults: plan.faults, standbyNodes: this.spares },
      boot: (runtime, watch) => this.#boot(runtime, watch),
    });
  }

  get members(): NodeId[] {
    return this.ring.nodes.map(({ id }) => id);
  }

  get spares(): NodeId[] {
    return this.#plan.nodes.map(({ id }) => id).filter((id) => !this.members.includes(id));
  }

  getMachine(id: NodeId): SimulatedMachine {
    return this.world.machines.get(id)!;
  }

  getNode(id: NodeId): ClusterNode {
    return this.#serving.get(id)!;
  }

  /** Throws StuckError, as do the following methods. */
  async waitUntil(what: string, isDone: () => boolean | Promise<boolean>): Promise<void> {
    for (const endMs = this.world.nowMs + WAIT_MAX_MS; !(await isDone());) {
      if (this.world.nowMs > endMs) throw new StuckError(`it takes too long until ${what}`);
      await this.world.sleep(POLL_MS);
    }
  }

  async stop(ids: readonly NodeId[], how: "stop" | "kill" | "losePower" = "stop"): Promise<void> {
    for (const id of ids) {
      this.#serving.delete(id);
      this.getMachine(id)[how]();
    }
    await this.waitUntil("nodes stop", () => ids.every((id) => !this.getMachine(id).isRunning));
  }

  async start(ids: readonly NodeId[]): Promise<void> {
    for (const id of ids) this.getMachine(id).switchOn();
    await this.waitUntil("nodes start", () => ids.every((id) => this.#serving.has(id)));
  }

  /** Waits as `cluster status --wait` does. */
  async waitUntilWhole(): Promise<void> {
    await this.waitUntil("all members serve", () =>
      this.members.every((id) => {
        const node = this.#serving.get(id);
        if (node?.ownership.ring.epoch !== this.ring.epoch) return false;
        const { lackingVotes, unrestored } = node.findProblems();
        return node.lacking.length + lackingVotes.length + unrestored.length === 0;
      }),
    );
  }

  /** Replaces a member with a spare, which may have been a member before, and stops the member. */
  async replace(old: NodeId, by: NodeId): Promise<void> {
    await this.start([by]);
    const members = [...this.members.filter((id) => id !== old), by];
    const node = this.getNode(members[0]!);
    const isDone = ({ ownership: { step, ring } }: ClusterNode) =>
      step === "stable" && ring.epoch > this.ring.epoch;
    await this.waitUntil(`${by} replaces ${old}`, async () => {
      if (node.ownership.step === "stable" && !isDone(node)) {
        await node.changeRing({ replace: [{ old, by: { id: by } }] }).catch(ignoreRefusal);
      }
      return members.every((id) => isDone(this.getNode(id)));
    });
    this.ring = node.ownership.ring;
    this.world.counts.add("membership-change");
    await this.stop([old]);
  }

  #boot(runtime: Runtime, watch: (work: Promise<unknown>) => void): Process {
    const { nodes, shape } = this.#plan;
    const { nodeId: id } = runtime;
    const isFounder = this.#firstRing.nodes.some((node) => node.id === id);
    const node = new ClusterNode(runtime, {
      ...(isFounder && { ring: this.#firstRing }),
      seeds: nodes.map((each) => each.id),
      keyspaces: [shape.keyspace],
      liveness: new OracleLiveness(this.world, runtime),
      dir: NODE_DIR,
      openEngine: (_name, durability, dir): Promise<Engine> =>
        openStore(this.#modules.get(id)!, runtime, watch, { dir, durability }),
      watch,
      antiEntropy: { longestWriteMs: shape.timeoutMs, ...shape.antiEntropy },
      onEvent: (event) => this.world.nodeEvents.push({ node: id, event }),
    });
    const start = () =>
      node.start({ waitsForFounders: false }).then(() => void this.#serving.set(id, node));
    return { start, stop: () => node.stop() };
  }
}

function ignoreRefusal(error: unknown): void {
  if (!(error instanceof ClusterError)) throw error;
}
