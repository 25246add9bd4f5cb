// Measures how long it takes all replicas to catch up after some nodes return from an outage.
//
// Steps:
//  1. When the nodes return, the versions of each key on all running replicas are merged. Every
//     replica of the key must eventually hold the result.
//  2. Once the returned nodes have opened their stores, the replicas that are missing versions are
//     polled every POLL_MS. Hints for the returned nodes are tracked separately, since they arrive
//     first.
//
// Polling does not modify the replicas, and writes made after the return are ignored.

import type { Keyspace } from "../../keyspace.ts";
import type { ClusterNode } from "../../node.ts";
import { positionOf } from "../../ring/position.ts";
import { PreferenceLists } from "../../ring/preference-list.ts";
import type { Ring } from "../../ring/ring.ts";
import type { NodeId } from "../../runtime.ts";
import { compareSets, type DvvSet } from "../../versioning/dvv-set.ts";
import { type ConflictPolicy, createPolicy, type PolicyName } from "../../versioning/policy.ts";
import type { World } from "../world/world.ts";
import type { HintLedger } from "./hint-ledger.ts";

const POLL_MS = 50;

/** A group of nodes that return from an outage at the same time. */
export interface NodeReturn {
  readonly atMs: number;
  readonly nodes: readonly NodeId[];
}

export interface CatchUpDeps {
  readonly world: World;
  readonly ring: Ring;
  readonly keyspace: Keyspace;
  readonly keys: readonly string[];
  /** Returns the node with this id, or undefined until it has opened its stores. */
  readonly getNode: (id: NodeId) => ClusterNode | undefined;
  readonly hints: ReadonlyMap<NodeId, HintLedger>;
}

/** The versions of one key that one replica must eventually hold. */
interface ExpectedVersions {
  readonly node: NodeId;
  readonly key: Uint8Array;
  readonly set: DvvSet;
}

export class CatchUp {
  readonly nodeReturn: NodeReturn;
  /**
   * The number of (key, replica) pairs that were missing versions at the first poll after the
   * return.
   */
  lacking = 0;
  /** The time until all hints were delivered; undefined while some are pending. */
  hintsMs: number | undefined;
  /** The time until all replicas had caught up; undefined while some are behind. */
  doneMs: number | undefined;
  readonly #deps: CatchUpDeps;
  readonly #policy: ConflictPolicy;

  constructor(deps: CatchUpDeps, nodeReturn: NodeReturn) {
    this.#deps = deps;
    this.nodeReturn = nodeReturn;
    // Linearizable registers have no versions, and are not checked.
    this.#policy = createPolicy(deps.keyspace.conflicts as PolicyName);
    deps.world.scheduler.schedule(nodeReturn.atMs * 1000, () => this.#begin());
  }

  async #begin(): Promise<void> {
    const pendingHints = this.#listPendingHints();
    await this.#poll(await this.#listExpectedVersions(), pendingHints, true);
  }

  async #poll(
    expected: readonly ExpectedVersions[],
    hints: ReadonlySet<string>,
    isFirst: boolean,
  ): Promise<void> {
    const { world, getNode } = this.#deps;
    if (this.nodeReturn.nodes.some((id) => getNode(id) === undefined)) {
      world.scheduler.schedule(POLL_MS * 1000, () => this.#poll(expected, hints, isFirst));
      return;
    }
    const sinceMs = world.nowMs - this.nodeReturn.atMs;
    const pendingHints = this.#listPendingHints();
    const undelivered = new Set([...hints].filter((hint) => pendingHints.has(hint)));
    if (undelivered.size === 0) this.hintsMs ??= sinceMs;
    const missing: ExpectedVersions[] = [];
    for (const entry of expected) if (!(await this.#hasVersions(entry))) missing.push(entry);
    if (isFirst) this.lacking = missing.length;
    if (missing.length === 0) this.doneMs ??= sinceMs;
    if (missing.length + undelivered.size === 0) return;
    world.scheduler.schedule(POLL_MS * 1000, () => this.#poll(missing, undelivered, false));
  }

  /** Merges the versions of each key, and returns the result once for each of its replicas. */
  async #listExpectedVersions(): Promise<ExpectedVersions[]> {
    const { ring, keyspace, keys } = this.#deps;
    const lists = new PreferenceLists(ring, keyspace.replicas);
    const expected: ExpectedVersions[] = [];
    for (const name of keys) {
      const key = Buffer.from(name);
      const { nodes } = lists.of(positionOf(key));
      let merged: DvvSet | undefined;
      for (const node of nodes) {
        const set = await this.#readVersions(node, key);
        if (set !== undefined)
          merged = merged === undefined ? set : this.#policy.merge(merged, set);
      }
      if (merged !== undefined) for (const node of nodes) expected.push({ node, key, set: merged });
    }
    return expected;
  }

  async #hasVersions({ node, key, set }: ExpectedVersions): Promise<boolean> {
    const stored = await this.#readVersions(node, key);
    if (stored === undefined) return false;
    const order = compareSets(set, stored);
    return order === "before" || order === "equal";
  }

  async #readVersions(id: NodeId, key: Uint8Array): Promise<DvvSet | undefined> {
    const node = this.#deps.getNode(id);
    // `held` reads the key's versions from the node's own store.
    const bytes = await node?.held(this.#deps.keyspace.name, key);
    return bytes === undefined ? undefined : this.#policy.decode(bytes);
  }

  #listPendingHints(): Set<string> {
    const pendingHints = new Set<string>();
    for (const { node, pending } of this.#deps.hints.values()) {
      for (const { target, key } of pending) {
        if (!this.nodeReturn.nodes.includes(target)) continue;
        pendingHints.add(`${node} ${target} ${Buffer.from(key).toString("latin1")}`);
      }
    }
    return pendingHints;
  }
}
