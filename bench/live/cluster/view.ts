// Builds the view of the cluster's page: its current state, and the totals of the last two minutes.
//
// Invariants:
//  I1. A view has only current values. What a node does not report now is undefined, never zero and
//      never its last value.
//  I2. A rate comes from two recent replies of the same process, because a restart resets counters.

import type { NodeActivity } from "../../../cluster/activity.ts";
import type { Keyspace } from "../../../cluster/keyspace.ts";
import type { Ownership } from "../../../cluster/ownership/ownership.ts";
import type { StatusResponse } from "../../../cluster/transport/grpc/admin-service.ts";

export const HISTORY_MS = 120_000;
/** Samples that are further apart had no open page between them. */
export const SAMPLE_GAP_MS_MAX = 6000;

/** A `silent` node may have a process, but does not respond: it is frozen, starting or cut off. */
export type NodeState = "up" | "down" | "silent" | "unknown";

export interface NodeReport {
  readonly state: NodeState;
  readonly address: string;
  readonly reply?: { readonly status: StatusResponse; readonly atMs: number };
}

export interface ClusterSample {
  readonly ownership: Ownership;
  readonly keyspaces: readonly Pick<Keyspace, "name" | "replicas">[];
  readonly reports: ReadonlyMap<string, NodeReport>;
  /** The node whose own view this is. Undefined if every node was asked. */
  readonly viewer?: string;
  /** Says why the status cannot be read, and what to do. */
  readonly problem?: string | undefined;
}

export interface NodeView extends Omit<NodeReport, "reply"> {
  readonly id: string;
  readonly dc: string;
  readonly rack: string;
  readonly move: "joining" | "leaving" | undefined;
  readonly status: StatusResponse | undefined;
  readonly requestsPerSecond: number | undefined;
}

export interface ClusterTotals {
  readonly atMs: number;
  readonly requestsPerSecond: number | undefined;
  readonly pendingHints: number | undefined;
}

export interface ClusterView extends Omit<ClusterSample, "reports"> {
  /** The members and the joining nodes, sorted by data centre and name. */
  readonly nodes: readonly NodeView[];
  /** The statuses of the nodes that respond. */
  readonly statuses: readonly StatusResponse[];
  /** The last entry is the current one. */
  readonly history: readonly ClusterTotals[];
}

type RatedReply = NonNullable<NodeReport["reply"]> & { readonly rate: number | undefined };

const { compare: compareNames } = new Intl.Collator("en", { numeric: true });

export class ViewBuilder {
  #replies = new Map<string, RatedReply>();
  #history: readonly ClusterTotals[] = [];

  build({ reports, ...sample }: ClusterSample, nowMs: number): ClusterView {
    const earlier = this.#replies;
    this.#replies = new Map();
    for (const [id, { reply }] of reports) {
      if (reply) this.#replies.set(id, { ...reply, rate: computeRate(earlier.get(id), reply) });
    }
    const { ring, change } = sample.ownership;
    const current = ring.nodes;
    const next = (change?.ring ?? ring).nodes;
    const joining = next.filter(({ id }) => !current.some((node) => node.id === id));
    const nodes = [...current, ...joining].map(({ id, dc, rack }, i): NodeView => {
      const { state = "unknown", address = "" } = reports.get(id) ?? {};
      const { status, rate: requestsPerSecond } = this.#replies.get(id) ?? {};
      const stays = next.some((node) => node.id === id);
      const move = i >= current.length ? "joining" : stays ? undefined : "leaving";
      return { id, dc, rack, state, address, move, status, requestsPerSecond };
    });
    nodes.sort((a, b) => compareNames(a.dc, b.dc) || compareNames(a.id, b.id));
    const statuses = nodes.flatMap(({ status }) => status ?? []);
    const totals = {
      atMs: nowMs,
      requestsPerSecond: sumKnown(nodes.map((node) => node.requestsPerSecond)),
      pendingHints: sumKnown(statuses.map((status) => status.pendingHints)),
    };
    this.#history = [...this.#history.filter(({ atMs }) => nowMs - atMs < HISTORY_MS), totals];
    return { ...sample, nodes, statuses, history: this.#history };
  }
}

function computeRate(earlier: RatedReply | undefined, reply: Omit<RatedReply, "rate">) {
  const before = earlier?.status.activity;
  const after = reply.status.activity;
  if (!earlier || !before || !after || before.startedMs !== after.startedMs) return undefined;
  const elapsedMs = reply.atMs - earlier.atMs;
  if (elapsedMs === 0) return earlier.rate;
  if (elapsedMs > SAMPLE_GAP_MS_MAX) return undefined;
  return (1000 * (after.clientRequests - before.clientRequests)) / elapsedMs;
}

/** Returns undefined if no value is known. */
export function sumKnown(values: readonly (number | undefined)[]): number | undefined {
  const known = values.filter((value) => value !== undefined);
  return known.length === 0 ? undefined : known.reduce((sum, value) => sum + value);
}

/** Returns what a node has counted for a member. */
export function findMemberActivity(
  { activity }: StatusResponse,
  member: string,
): NodeActivity["members"][number] | undefined {
  return activity?.members.find(({ id }) => id === member);
}
