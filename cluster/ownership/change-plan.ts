// Plans and previews a ring change: the next ring, how much data moves, and which replicas are
// lost.

import { ClusterError } from "../errors.ts";
import { computeMaxReplicas, type Keyspace } from "../keyspace.ts";
import { computeMajority } from "../replication/quorum-count.ts";
import { fixedPartitions } from "../ring/fixed-partitions.ts";
import { checkNodes, type ReplicationRule, type RingNode } from "../ring/nodes.ts";
import { type Imbalance, idealShare, movedShare, plan } from "../ring/plan.ts";
import { PreferenceLists } from "../ring/preference-list.ts";
import { randomTokens } from "../ring/random-tokens.ts";
import type { Ring } from "../ring/ring.ts";
import { RingError } from "../ring/ring-error.ts";
import type { RingStrategy, Violations } from "../ring/strategy.ts";
import type { NodeId, RandomStream } from "../runtime.ts";
import { NODE_NAME } from "../wire/bytes.ts";
import { chooseRegisterVoters, type Ownership, type RingChange } from "./ownership.ts";

export interface ChangePreview {
  /** All nodes of the next ring, sorted by id. */
  readonly nodes: readonly RingNode[];
  /**
   * The fraction of ring positions that change owner, 0 to 1; `idealShare` is the least possible.
   */
  readonly movedShare: number;
  readonly idealShare: number;
  readonly imbalance: Imbalance;
  readonly violations: Violations;
  /** Descriptions of the losses that `force` accepted; usually empty. */
  readonly losses: readonly string[];
}

/** @throws ClusterError CLUSTER_CHANGE for an impossible change, and for losses without `force` */
export function planChange(
  { ring, voters }: Pick<Ownership, "ring" | "voters">,
  keyspaces: readonly Keyspace[],
  request: ChangeRequest,
  random: RandomStream,
): { readonly change: RingChange; readonly preview: ChangePreview } {
  const nodes = computeNextNodes(ring, request);
  const { gone = [], force = false } = request;
  if (!force) checkCentres(ring, nodes, keyspaces);
  const losses = checkLosses(ring, keyspaces, nodes, request);
  const rules = { replicas: computeMaxReplicas(keyspaces) };
  const planned = runPlanner(() => plan(ring, nodes, rules, createStrategy(ring), random));
  const { moves, imbalance, violations, ring: next } = planned;
  if (next === ring) throw createChangeError("the request would not change the ring");
  const shares = { movedShare: movedShare(moves), idealShare: idealShare(ring.nodes, nodes) };
  return {
    change: { ring: next, voters: chooseRegisterVoters(next, voters), gone },
    preview: { nodes, ...shares, imbalance, violations, losses },
  };
}

/** Rejects new nodes in a data centre without replicas, where they would hold no data. */
function checkCentres(
  ring: Ring,
  nodes: readonly RingNode[],
  keyspaces: readonly Keyspace[],
): void {
  const maxReplicas = computeMaxReplicas(keyspaces);
  const before = new Set(ring.nodes.map(({ id }) => id));
  for (const { id, dc } of nodes) {
    if (before.has(id) || (maxReplicas[dc] ?? 0) > 0) continue;
    const known = Object.keys(maxReplicas).filter((name) => maxReplicas[name]! > 0);
    throw createChangeError(
      `${id} is in data centre ${dc}, where no keyspace has replicas; use one of ` +
        `${known.join(", ")}, or retry with \`force\``,
    );
  }
}

/** Runs a step of the planner, and turns its RingError into CLUSTER_CHANGE. */
function runPlanner<T>(step: () => T): T {
  try {
    return step();
  } catch (error) {
    if (error instanceof RingError) throw createChangeError(error.message);
    throw error;
  }
}

function createStrategy({ strategy, tokens, nodes }: Ring): RingStrategy {
  return strategy === "fixed-partitions"
    ? fixedPartitions(tokens.length)
    : randomTokens(Math.max(1, Math.round(tokens.length / nodes.length)));
}

// The change requested by an operator or an autoscaler, and the resulting list of nodes. An invalid
// request is rejected with the reason.

export interface ChangeRequest {
  /** New nodes, which must be running already. */
  readonly join?: readonly RingNode[];
  /** Nodes to remove. Other nodes take over their data during the change. */
  readonly leave?: readonly NodeId[];
  /** New nodes that replace old nodes. Missing fields are copied from the old node. */
  readonly replace?: readonly {
    readonly old: NodeId;
    readonly by: Pick<RingNode, "id"> & Partial<RingNode>;
  }[];
  /** New capacities by node. */
  readonly weights?: Readonly<Record<NodeId, number>>;
  /** Nodes that are permanently lost, with all their data. The change does not wait for them. */
  readonly gone?: readonly NodeId[];
  /** Makes the change even if it loses replicas. */
  readonly force?: boolean;
}

/**
 * All nodes of the next ring, which may equal the current ones.
 * @throws ClusterError CLUSTER_CHANGE
 */
function computeNextNodes(ring: Ring, request: ChangeRequest): readonly RingNode[] {
  const { join = [], leave = [], replace = [], weights = {}, gone = [] } = request;
  const remaining = new Map(ring.nodes.map((node) => [node.id, node]));
  const removeNode = (id: NodeId): RingNode => {
    const node = remaining.get(id);
    if (node === undefined) throw createUnknownNodeError(ring, id);
    remaining.delete(id);
    return node;
  };
  const joining = [...join, ...replace.map(({ old, by }) => ({ ...removeNode(old), ...by }))];
  const changed = Object.entries(weights).map(([id, capacity]) => ({
    ...removeNode(id),
    capacity,
  }));
  const replaced = new Set(replace.map(({ old }) => old));
  for (const id of new Set([...leave, ...gone])) if (!replaced.has(id)) removeNode(id);
  for (const { id } of joining) {
    if (typeof id !== "string" || !NODE_NAME.test(id)) {
      const advice = 'use 1 to 64 letters, digits or characters from "._-"';
      throw createChangeError(`invalid node name ${JSON.stringify(id)}; ${advice}`);
    }
    if (hasNode(ring, id)) {
      throw createChangeError(`${id} is already in the ring; use a unique name for the new node`);
    }
  }
  const nodes = [...remaining.values(), ...changed, ...joining];
  if (nodes.length === 0) {
    throw createChangeError(
      "cannot remove all nodes, because all data would be lost; to shut down a cluster, stop it",
    );
  }
  return runPlanner(() => checkNodes(nodes));
}

/** Creates the error for a ring change that cannot be made. */
export function createChangeError(message: string): ClusterError {
  return new ClusterError("CLUSTER_CHANGE", message);
}

function createUnknownNodeError(ring: Ring, id: NodeId): ClusterError {
  if (hasNode(ring, id))
    return createChangeError(
      `${id} appears more than once in the request; specify one change per node`,
    );
  const known = ring.nodes.map((node) => node.id).join(", ");
  return createChangeError(`${id} is not in the ring; its nodes are ${known}`);
}

function hasNode(ring: Ring, id: NodeId): boolean {
  return ring.nodes.some((node) => node.id === id);
}

// Describes the replicas that a ring change loses. There are two kinds of loss:
//
//  1. Enough replicas of a partition are permanently gone that an acknowledged write may be lost: a
//     QUORUM, or a LOCAL_QUORUM of a data centre with more than one replica. Writes at lower levels
//     have fewer copies, and may be lost with any node.
//  2. A data centre is left with fewer nodes than a keyspace has replicas there. Quorums count the
//     configured replicas, so levels that need this data centre are rejected until nodes join.

/**
 * Returns the losses of a change that leaves the nodes `after` and declares the nodes `gone` lost.
 * @throws ClusterError CLUSTER_CHANGE for losses without `force`, and always if a keyspace would
 *         have no replicas at all
 */
export function checkLosses(
  ring: Ring,
  keyspaces: readonly Keyspace[],
  after: readonly RingNode[],
  { gone = [], force = false }: Pick<ChangeRequest, "gone" | "force">,
): readonly string[] {
  const losses = keyspaces.flatMap((keyspace) => [
    ...describeLostWrites(ring, keyspace, new Set(gone)),
    ...describeMissingReplicas(ring, keyspace, after),
  ]);
  if (losses.length === 0 || force) return losses;
  throw createChangeError(`${losses.join("; ")}; to accept this, retry with \`force\``);
}

function describeLostWrites(
  ring: Ring,
  { name, replicas }: Keyspace,
  gone: ReadonlySet<NodeId>,
): string[] {
  if (gone.size === 0) return [];
  const dcs = new Map(ring.nodes.map(({ id, dc }) => [id, dc]));
  const lists = new PreferenceLists(ring, replicas);
  const holders = new Set<NodeId>();
  let lost = 0;
  let atRisk = 0;
  for (let vnode = 0; vnode < ring.tokens.length; vnode++) {
    const { nodes } = lists.at(vnode);
    const missing = nodes.filter((node) => gone.has(node));
    if (missing.length === nodes.length) lost++;
    else if (formsWriteQuorum(missing, dcs, replicas)) atRisk++;
    else continue;
    for (const node of missing) holders.add(node);
  }
  if (holders.size === 0) return [];
  const suffix = `of ${ring.tokens.length} partitions of keyspace ${name}`;
  const totalLoss = lost === 0 ? [] : [`loses all replicas of ${lost}`];
  const partialLoss = atRisk === 0 ? [] : [`may lose acknowledged writes in ${atRisk}`];
  return [
    `removing ${[...holders].sort().join(", ")} ` +
      `${[...totalLoss, ...partialLoss].join(" and ")} ${suffix}`,
  ];
}

/** Whether a write may have been acknowledged by these replicas only. */
function formsWriteQuorum(
  nodes: readonly NodeId[],
  dcs: ReadonlyMap<NodeId, string>,
  replicas: ReplicationRule,
): boolean {
  const n = Object.values(replicas).reduce((sum, count) => sum + count, 0);
  if (nodes.length >= computeMajority(n)) return true;
  return Object.entries(replicas).some(([dc, count]) => {
    return (
      count > 1 && nodes.filter((node) => dcs.get(node) === dc).length >= computeMajority(count)
    );
  });
}

function describeMissingReplicas(
  ring: Ring,
  { name, replicas }: Keyspace,
  after: readonly RingNode[],
): string[] {
  const replicated = Object.entries(replicas).filter(([, count]) => count > 0);
  const countNodes = (nodes: readonly RingNode[], dc: string): number =>
    nodes.filter((it) => it.dc === dc).length;
  if (replicated.every(([dc]) => countNodes(after, dc) === 0)) {
    const advice = "add another node first";
    throw createChangeError(
      `keyspace ${name} would have no node left to hold a replica; ${advice}`,
    );
  }
  return replicated.flatMap(([dc, count]) => {
    const left = countNodes(after, dc);
    if (left >= Math.min(count, countNodes(ring.nodes, dc))) return [];
    const replicas = count === 1 ? "1 replica" : `${count} replicas`;
    return [`keyspace ${name} requires ${replicas} in ${dc}, but only ${left} would remain`];
  });
}
