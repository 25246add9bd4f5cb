// Requests ring changes as a human operator would: it sends the request to a random node, retries
// until a node accepts it, and waits until the change is complete.

import { ClusterError } from "../../errors.ts";
import type { ClusterNode } from "../../node.ts";
import type { ChangeRequest } from "../../ownership/change-plan.ts";
import {
  DEFAULT_CLUSTER_NAME,
  foundingOwnership,
  getActiveRings,
} from "../../ownership/ownership.ts";
import type { RingNode } from "../../ring/nodes.ts";
import type { Ring } from "../../ring/ring.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import type { World } from "../world/world.ts";
import type { PlannedRingChange, SimulatedCluster } from "./plan.ts";

const RETRY_MS = 400;
/** The node may crash during the request, in which case no response ever arrives. */
const REQUEST_TIMEOUT_MS = 6000;

export class Operator {
  readonly #world: World;
  readonly #nodes: ReadonlyMap<NodeId, ClusterNode>;
  readonly #shape: SimulatedCluster;
  readonly #random: RandomStream;
  /** The epoch (ring version) of the last completed change; 0 before the first. */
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
  async applyChanges(changes: readonly PlannedRingChange[]): Promise<void> {
    for (const change of changes) {
      await this.#world.sleep(change.atMs - this.#world.nowMs);
      await this.#applyChange(change);
      this.#world.counts.add("membership-change");
    }
  }

  /** Resolves when the ring has the requested nodes, or when the change was aborted. */
  async #applyChange(change: PlannedRingChange): Promise<void> {
    const targetNodes = this.#listTargetNodes(change);
    const { abortAfterMs } = change;
    for (;;) {
      const node = this.#pickNode();
      // A node that has missed the last change may still be on an older ring with the same nodes.
      if (node !== undefined && node.epoch >= this.#endEpoch && isDone(node, targetNodes)) {
        this.#endEpoch = node.epoch;
        // Counts completed ring changes, for coverage.
        this.#world.probes.mark("a change of the ring came to its end");
        return;
      }
      if (node !== undefined) {
        // The nodes to declare permanently lost, so that the change does not wait for them.
        const gone = (change.gone ?? []).filter((id) => !this.#world.machines.get(id)!.isRunning);
        const isAccepted = await this.#awaitWithTimeout(
          node.changeRing({ ...buildChangeRequest(node, targetNodes), gone }),
        );
        if (isAccepted && abortAfterMs !== undefined) {
          await this.#world.sleep(abortAfterMs);
          if (await this.#abort()) return;
        }
      }
      await this.#world.sleep(RETRY_MS);
    }
  }

  /** Returns whether the change was aborted. If it is too late to abort, the change completes. */
  async #abort(): Promise<boolean> {
    for (;;) {
      const node = this.#pickNode();
      if (node !== undefined && node.ownership.step !== "transfer") return false;
      if (node !== undefined && (await this.#awaitWithTimeout(node.abandonChange()))) {
        // Counts aborted ring changes, for coverage.
        this.#world.probes.mark("a change of the ring was given up");
        return true;
      }
      await this.#world.sleep(RETRY_MS);
    }
  }

  #listTargetNodes({ members, capacities = {} }: PlannedRingChange): readonly RingNode[] {
    const nodes = this.#shape.ringNodes.filter(({ id }) => members.includes(id));
    const targetNodes = nodes.map((node) => ({
      ...node,
      capacity: capacities[node.id] ?? node.capacity,
    }));
    return targetNodes.sort((a, b) => (a.id < b.id ? -1 : 1));
  }

  /** Picks a random node. Returns undefined if that node is down or has no ring yet. */
  #pickNode(): ClusterNode | undefined {
    const ids = [...this.#nodes.keys()].sort();
    const id = ids[this.#random.nextBelow(ids.length)]!;
    const node = this.#nodes.get(id)!;
    return this.#world.machines.get(id)!.isRunning && node.epoch > 0 ? node : undefined;
  }

  /** Returns whether the request succeeded. Rejections and timeouts count as failures. */
  #awaitWithTimeout(request: Promise<unknown>): Promise<boolean> {
    const succeeded = request.then(
      () => true,
      (error: unknown) => {
        if (!(error instanceof ClusterError)) throw error;
        return false;
      },
    );
    return Promise.race([succeeded, this.#world.sleep(REQUEST_TIMEOUT_MS).then(() => false)]);
  }
}

function isDone({ ownership }: ClusterNode, targetNodes: readonly RingNode[]): boolean {
  const { step, ring } = ownership;
  return step === "stable" && JSON.stringify(ring.nodes) === JSON.stringify(targetNodes);
}

/** Builds the request that turns the node's ring into the target, using replacements if it can. */
function buildChangeRequest(
  { ownership }: ClusterNode,
  targetNodes: readonly RingNode[],
): ChangeRequest {
  const { nodes } = ownership.ring;
  const collectIds = (all: readonly RingNode[]): Set<NodeId> => new Set(all.map(({ id }) => id));
  const currentIds = collectIds(nodes);
  const targetIds = collectIds(targetNodes);
  const joining = targetNodes.filter(({ id }) => !currentIds.has(id));
  const leaving = nodes.filter(({ id }) => !targetIds.has(id)).map(({ id }) => id);
  const replace = leaving.slice(0, joining.length).map((old, i) => ({ old, by: joining[i]! }));
  const changed = targetNodes.filter(({ id, capacity }) => {
    return nodes.some((node) => node.id === id && node.capacity !== capacity);
  });
  return {
    replace,
    leave: leaving.slice(replace.length),
    join: joining.slice(replace.length),
    weights: Object.fromEntries(changed.map(({ id, capacity }) => [id, capacity])),
  };
}

/** Returns the ring that serves reads at the highest epoch that any node has reached. */
export function findNewestRing(initialRing: Ring, nodes: ReadonlyMap<NodeId, ClusterNode>): Ring {
  let newest = foundingOwnership(DEFAULT_CLUSTER_NAME, initialRing, []);
  for (const node of nodes.values()) {
    if (node.epoch > newest.epoch) newest = node.ownership;
  }
  return getActiveRings(newest).reads;
}
