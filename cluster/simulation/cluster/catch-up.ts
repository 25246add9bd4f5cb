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
import { PreferenceLists } from "../../ring/preference-list.ts";
import { positionOf, type Ring } from "../../ring/ring.ts";
import type { NodeId } from "../../runtime.ts";
import type { DvvSet } from "../../versioning/dvv-set.ts";
import { type ConflictPolicy, createPolicy, type PolicyName } from "../../versioning/policy.ts";
import type { World } from "../world/world.ts";
import type { HintLedger } from "./hint-ledger.ts";

const LOOK_MS = 50;

/** A group of nodes that return from an outage at the same time. */
export interface Return {
  readonly atMs: number;
  readonly nodes: readonly NodeId[];
}

export interface CatchUpParts {
  readonly world: World;
  readonly ring: Ring;
  readonly keyspace: Keyspace;
  readonly keys: readonly string[];
  /** Returns the node with this id, or undefined until it has opened its stores. */
  readonly nodeOf: (id: NodeId) => ClusterNode | undefined;
  readonly hints: ReadonlyMap<NodeId, HintLedger>;
}

/** The versions of one key that one replica must eventually hold. */
interface Debt {
  readonly node: NodeId;
  readonly key: Uint8Array;
  readonly set: DvvSet;
}

export class CatchUp {
  readonly back: Return;
  /** The number of (key, replica) pairs that were missing versions at the first poll. */
  lacking = 0;
  /** The time until all hints were delivered; undefined while some are pending. */
  hintsMs: number | undefined;
  /** The time until all replicas had caught up; undefined while some are behind. */
  doneMs: number | undefined;
  readonly #parts: CatchUpParts;
  readonly #policy: ConflictPolicy;

  constructor(parts: CatchUpParts, back: Return) {
    this.#parts = parts;
    this.back = back;
    // Linearizable registers have no versions, and are not checked.
    this.#policy = createPolicy(parts.keyspace.conflicts as PolicyName);
    parts.world.scheduler.schedule(back.atMs * 1000, () => this.#begin());
  }

  async #begin(): Promise<void> {
    const kept = this.#openHints();
    await this.#look(await this.#debts(), kept, true);
  }

  async #look(debts: readonly Debt[], hints: ReadonlySet<string>, isFirst: boolean): Promise<void> {
    const { world, nodeOf } = this.#parts;
    if (this.back.nodes.some((id) => nodeOf(id) === undefined)) {
      world.scheduler.schedule(LOOK_MS * 1000, () => this.#look(debts, hints, isFirst));
      return;
    }
    const sinceMs = world.nowMs - this.back.atMs;
    const open = this.#openHints();
    const left = new Set([...hints].filter((hint) => open.has(hint)));
    if (left.size === 0) this.hintsMs ??= sinceMs;
    const still: Debt[] = [];
    for (const debt of debts) if (!(await this.#isPaid(debt))) still.push(debt);
    if (isFirst) this.lacking = still.length;
    if (still.length === 0) this.doneMs ??= sinceMs;
    if (still.length + left.size === 0) return;
    world.scheduler.schedule(LOOK_MS * 1000, () => this.#look(still, left, false));
  }

  /** Merges the versions of each key, and returns the result once for each of its replicas. */
  async #debts(): Promise<Debt[]> {
    const { ring, keyspace, keys } = this.#parts;
    const lists = new PreferenceLists(ring, keyspace.replicas);
    const debts: Debt[] = [];
    for (const name of keys) {
      const key = Buffer.from(name);
      const { nodes } = lists.of(positionOf(key));
      let all: DvvSet | undefined;
      for (const node of nodes) {
        const set = await this.#held(node, key);
        if (set !== undefined) all = all === undefined ? set : this.#policy.merge(all, set);
      }
      if (all !== undefined) for (const node of nodes) debts.push({ node, key, set: all });
    }
    return debts;
  }

  async #isPaid({ node, key, set }: Debt): Promise<boolean> {
    const held = await this.#held(node, key);
    if (held === undefined) return false;
    const order = this.#policy.compare(set, held);
    return order === "before" || order === "equal";
  }

  async #held(id: NodeId, key: Uint8Array): Promise<DvvSet | undefined> {
    const node = this.#parts.nodeOf(id);
    const bytes = await node?.held(this.#parts.keyspace.name, key);
    return bytes === undefined ? undefined : this.#policy.decode(bytes);
  }

  #openHints(): Set<string> {
    const open = new Set<string>();
    for (const { node, pending } of this.#parts.hints.values()) {
      for (const { target, key } of pending) {
        if (!this.back.nodes.includes(target)) continue;
        open.add(`${node} ${target} ${Buffer.from(key).toString("latin1")}`);
      }
    }
    return open;
  }
}
