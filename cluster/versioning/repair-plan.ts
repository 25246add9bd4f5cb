// Plans read repair: determines which replica needs which version after a read from several
// replicas.
//
// Steps:
//  1. Of all returned versions, keep those that no other version supersedes, without duplicates.
//  2. Send each node the kept versions that it did not return.

import type { NodeId } from "../runtime.ts";
import type { Order } from "./dvv-set.ts";

export interface Reply<V> {
  readonly node: NodeId;
  /** The versions that the node holds; empty if it has none. */
  readonly versions: readonly V[];
}

export interface Repair<V> {
  readonly node: NodeId;
  readonly version: V;
}

/**
 * Returns the fewest repairs after which all nodes hold the same versions, in the order of the
 * nodes' first replies. A node may reply more than once. `compare` returns the order of its first
 * argument relative to its second.
 */
export function repairs<V>(
  replies: readonly Reply<V>[],
  compare: (a: V, b: V) => Order,
): Repair<V>[] {
  const newest: V[] = [];
  for (const { versions } of replies) {
    for (const version of versions) addNewest(newest, version, compare);
  }
  const versionsByNode = new Map<NodeId, V[]>();
  for (const { node, versions } of replies)
    versionsByNode.set(node, [...(versionsByNode.get(node) ?? []), ...versions]);
  const plan: Repair<V>[] = [];
  for (const [node, nodeVersions] of versionsByNode) {
    for (const version of newest) {
      if (!nodeVersions.some((other) => compare(other, version) === "equal"))
        plan.push({ node, version });
    }
  }
  return plan;
}

/** Performs step 1 for one version. */
function addNewest<V>(newest: V[], version: V, compare: (a: V, b: V) => Order): void {
  for (let i = newest.length - 1; i >= 0; i--) {
    const order = compare(newest[i]!, version);
    if (order === "after" || order === "equal") return;
    if (order === "before") newest.splice(i, 1);
  }
  newest.push(version);
}
