// Requests ring changes as a human operator would: it sends the request to a random node, retries
// until a node accepts it, and waits until the change is complete.

import { ClusterError } from "../../errors.ts";
import type { ClusterNode } from "../../node.ts";
import type { ChangeRequest } from "../../ownership/change-plan.ts";
import { CLUSTER, foundingOwnership, ringsOf } from "../../ownership/ownership.ts";
import type { Ring, RingNode } from "../../ring/ring.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import type { World } from "../world/world.ts";
import type { RingChangeAsked, SimulatedCluster } from "./plan.ts";

const RETRY_MS = 400;
/** The node may crash during the request, in which case no response ever arrives. */
const PATIENCE_MS = 6000;

export class Operator {
  readonly #world: World;
  readonly #nodes: ReadonlyMap<NodeId, ClusterNode>;
  readonly #shape: SimulatedCluster;
  readonly #random: RandomStream;
  /** The epoch of the last completed change; 0 before the first. */
  #endEpoch = 0;

  constructor(
    world: World,
    nodes: ReadonlyMap<NodeId, ClusterNode>,
    shape: SimulatedCluster,
    random: RandomStream,
  ) {
    this.#world = world;
    this.#nodes = nodes;
    this.#shape = shape;
    this.#random = random;
  }

  /** Makes the changes in order, each no earlier than its planned time. */
  async work(changes: readonly RingChangeAsked[]): Promise<void> {
    for (const asked of changes) {
      await this.#sleep(Math.max(0, asked.atMs - this.#world.nowMs));
      await this.#change(asked);
      this.#world.counts.add("membership-change");
    }
  }

  /** Resolves when the ring has the requested nodes, or when the change was aborted. */
  async #change(asked: RingChangeAsked): Promise<void> {
    const wanted = this.#wanted(asked);
    const { givenUpAfterMs } = asked;
    for (;;) {
      const node = this.#anyNode();
      // A node that has missed the last change may still be on an older ring with the same nodes.
      if (node !== undefined && node.epoch >= this.#endEpoch && isDone(node, wanted)) {
        this.#endEpoch = node.epoch;
        this.#world.probes.mark("a change of the ring came to its end");
        return;
      }
      if (node !== undefined) {
        const gone = (asked.gone ?? []).filter((id) => !this.#world.machines.get(id)!.isRunning);
        const isBegun = await this.#patient(node.changeRing({ ...requestOf(node, wanted), gone }));
        if (isBegun && givenUpAfterMs !== undefined) {
          await this.#sleep(givenUpAfterMs);
          if (await this.#giveUp()) return;
        }
      }
      await this.#sleep(RETRY_MS);
    }
  }

  /** Returns whether the change was aborted. If it is too late to abort, the change completes. */
  async #giveUp(): Promise<boolean> {
    for (;;) {
      const node = this.#anyNode();
      if (node !== undefined && node.ownership.step !== "transfer") return false;
      if (node !== undefined && (await this.#patient(node.abandonChange()))) {
        this.#world.probes.mark("a change of the ring was given up");
        return true;
      }
      await this.#sleep(RETRY_MS);
    }
  }

  #wanted({ members, capacities = {} }: RingChangeAsked): readonly RingNode[] {
    const nodes = this.#shape.ringNodes.filter(({ id }) => members.includes(id));
    const wanted = nodes.map((node) => ({
      ...node,
      capacity: capacities[node.id] ?? node.capacity,
    }));
    return wanted.sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** Picks a random node. Returns undefined if that node is down or has no ring yet. */
  #anyNode(): ClusterNode | undefined {
    const ids = [...this.#nodes.keys()].sort();
    const id = ids[this.#random.nextBelow(ids.length)]!;
    const node = this.#nodes.get(id)!;
    return this.#world.machines.get(id)!.isRunning && node.epoch > 0 ? node : undefined;
  }

  /** Returns whether the request succeeded. Rejections and timeouts count as failures. */
  #patient(asking: Promise<unknown>): Promise<boolean> {
    const asked = asking.then(
      () => true,
      (error: unknown) => {
        if (!(error instanceof ClusterError)) throw error;
        return false;
      },
    );
    return Promise.race([asked, this.#sleep(PATIENCE_MS).then(() => false)]);
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#world.scheduler.schedule(ms * 1000, resolve));
  }
}

function isDone({ ownership }: ClusterNode, wanted: readonly RingNode[]): boolean {
  const { step, ring } = ownership;
  return step === "stable" && JSON.stringify(ring.nodes) === JSON.stringify(wanted);
}

/** Builds the request that turns the node's ring into the target, using replacements if it can. */
function requestOf({ ownership }: ClusterNode, wanted: readonly RingNode[]): ChangeRequest {
  const { nodes } = ownership.ring;
  const idsOf = (all: readonly RingNode[]): Set<NodeId> => new Set(all.map(({ id }) => id));
  const [now, then] = [idsOf(nodes), idsOf(wanted)];
  const coming = wanted.filter(({ id }) => !now.has(id));
  const leaving = nodes.filter(({ id }) => !then.has(id)).map(({ id }) => id);
  const replace = leaving.slice(0, coming.length).map((old, i) => ({ old, by: coming[i]! }));
  const changed = wanted.filter(({ id, capacity }) => {
    return nodes.some((node) => node.id === id && node.capacity !== capacity);
  });
  return {
    replace,
    leave: leaving.slice(replace.length),
    join: coming.slice(replace.length),
    weights: Object.fromEntries(changed.map(({ id, capacity }) => [id, capacity])),
  };
}

/** Returns the ring that serves reads at the highest epoch that any node has reached. */
export function newestRing(founding: Ring, nodes: ReadonlyMap<NodeId, ClusterNode>): Ring {
  let newest = foundingOwnership(CLUSTER, founding, []);
  for (const node of nodes.values()) {
    if (node.epoch > newest.epoch) newest = node.ownership;
  }
  return ringsOf(newest).reads;
}
