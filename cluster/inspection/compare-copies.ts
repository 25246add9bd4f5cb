// Turns the responses of all nodes into the report of a key.
//
// Invariants:
//  I1. A node is current only if it has every version that any node, replica or not, reported in
//      one of the two rounds, or a newer one.

import type { Keyspace } from "../keyspace.ts";
import type { Ownership } from "../ownership/ownership.ts";
import { topologyOf } from "../replication/topology.ts";
import { positionOf, RING_POSITIONS } from "../ring/position.ts";
import { activeList } from "../ring/preference-list.ts";
import type { NodeId } from "../runtime.ts";
import { findNodeCentre } from "../transport/wan.ts";
import { type CopyFormat, createCopyFormat } from "./copy-formats.ts";
import type { KeyCopy } from "./key-copy.ts";
import { type KeyReport, listKeyNotes, type ReplicaReport } from "./key-report.ts";

export interface MissingCopy {
  readonly state: "unreachable" | "unreadable";
  readonly reason?: string;
}

/** One round of responses, with an entry for each node of the ring. */
export type CopyRound = ReadonlyMap<NodeId, KeyCopy | MissingCopy>;

export interface InspectedKey {
  readonly key: string;
  readonly keyspace: Keyspace;
  readonly ownership: Ownership;
  readonly omitsValues: boolean;
}

const decodeText = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);

/** Reports the copies of the `latest` round, which may be the `first` one. */
export function compareCopies(
  target: InspectedKey,
  first: CopyRound,
  latest: CopyRound,
): KeyReport {
  const { key, keyspace, ownership, omitsValues } = target;
  const format = createCopyFormat(keyspace);
  const earlier = listRecords(first);
  const records = listRecords(latest);
  const describeNode = ({ node, role, standsInFor }: Placement): ReplicaReport => {
    const copy = latest.get(node)!;
    const placed = { node, dataCentre: findNodeCentre(ownership, node)!, role, standsInFor };
    if ("state" in copy) {
      return { ...placed, ...copy, epoch: null, clock: "", versions: [], hintsFor: [] };
    }
    const { record, epoch, hintsFor, isRebuilding } = copy;
    const described = format.describe([record], records);
    const versions = described.versions.map(({ clock, value }) => {
      const shown = value === undefined || omitsValues ? {} : { value: decodeText(value) };
      return { clock, isTombstone: value === undefined, ...shown };
    });
    const isCurrent = [earlier, records].some((all) => includesAll(format, record, all));
    const state = isRebuilding ? "rebuilding" : isCurrent ? "current" : findLag(record);
    return { ...placed, state, epoch, clock: described.clock, versions, hintsFor };
  };
  // A copy that another one includes is only behind, even if it is concurrent with a third.
  const findLag = (record: Uint8Array) =>
    records.some((other) => format.compare(record, other) === "before") ? "behind" : "conflict";
  const nodes = placeKey(target, latest).map(describeNode);
  const newest = format.describe(records, records);
  const values = newest.versions.flatMap(({ value }) => (value ? [decodeText(value)] : []));
  const notCompared = [...latest].flatMap(([node, copy]) => ("state" in copy ? [node] : []));
  const answered = nodes.filter(({ node }) => !notCompared.includes(node));
  const listAnswered = (role: ReplicaReport["role"]): string[] =>
    answered.filter((it) => it.role === role).map(({ node }) => node);
  const listClocks = (all: readonly Uint8Array[]): string =>
    format
      .describe(all, [...earlier, ...records])
      .versions.map(({ clock }) => clock)
      .join();
  const report = {
    key,
    values: omitsValues ? [] : values,
    context: newest.context,
    answeredBy: {
      primaries: listAnswered("primary"),
      fallbacks: listAnswered("stand-in"),
      dcs: [...new Set(answered.map(({ dataCentre }) => dataCentre))].sort(),
    },
    keyspace: keyspace.name,
    conflicts: keyspace.conflicts,
    quorum: keyspace.quorum,
    position: positionOf(Buffer.from(key)) / RING_POSITIONS,
    epoch: ownership.epoch,
    exists: values.length > 0,
    replicas: nodes.filter(({ role }) => role !== "stand-in"),
    standIns: nodes.filter(({ role }) => role === "stand-in"),
    notCompared,
    isChanging: listClocks(earlier) !== listClocks([...earlier, ...records]),
  };
  return { ...report, notes: listKeyNotes(report) };
}

function listRecords(round: CopyRound): Uint8Array[] {
  return [...round.values()].flatMap((copy) => ("state" in copy ? [] : [copy.record]));
}

function includesAll(format: CopyFormat, record: Uint8Array, all: readonly Uint8Array[]): boolean {
  return all.every((other) => ["equal", "after"].includes(format.compare(record, other)));
}

type Placement = Pick<ReplicaReport, "node" | "role" | "standsInFor">;

/** Lists the key's replicas, and then the other nodes that have a copy or would receive one. */
function placeKey({ key, keyspace, ownership }: InspectedKey, round: CopyRound): Placement[] {
  const topology = topologyOf(ownership, keyspace);
  const vnode = topology.vnodeOf(Buffer.from(key));
  const contacts = topology.contactsOf(vnode);
  const primaries = contacts.filter(({ role }) => role === "primary").map(({ node }) => node);
  const isUp = (node: NodeId): boolean => (round.get(node) as MissingCopy).state !== "unreachable";
  const active = activeList(topology.ring, vnode, { nodes: primaries, missing: [] }, isUp);
  const fallbacks = keyspace.quorum === "sloppy" ? active.replicas : [];
  const placed = contacts.map(({ node, role }): Placement => {
    return { node, role: role === "primary" ? role : "pending", standsInFor: [] };
  });
  for (const [node, copy] of round) {
    if (contacts.some((contact) => contact.node === node)) continue;
    const replaced = fallbacks.find((fallback) => fallback.node === node)?.standsInFor ?? [];
    const standsInFor = [...new Set([replaced, "state" in copy ? [] : copy.hintsFor].flat())];
    const hasCopy = !("state" in copy) && copy.record.length > 0;
    if (hasCopy || standsInFor.length > 0) placed.push({ node, role: "stand-in", standsInFor });
  }
  return placed;
}
