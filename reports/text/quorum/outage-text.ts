// Gives the outcome of an outage in one sentence, for the report, the terminal, CSV and sites.

import type { Group } from "../../analysis/groups.ts";
import {
  classifyOutage,
  isLinearizableRow,
  selectOutageRuns,
} from "../../analysis/quorum/recovery.ts";
import { formatCountWithNoun, formatDuration, formatNames } from "../../format.ts";
import type { Row } from "../../model/result.ts";
import type { Outage } from "../../model/row/recovery.ts";

export interface OutageSummary {
  /** The store, and the run if there are several. */
  readonly name: string;
  readonly text: string;
  readonly outage: Outage;
}

export function summarizeOutages(group: Group, rows = selectOutageRuns(group)): OutageSummary[] {
  return rows.flatMap((row) => {
    const name = `${group.subject.name}${group.rows.length > 1 ? `, run ${row.run}` : ""}`;
    const outages = row.recovery?.outages ?? [];
    return outages.map((outage) => ({ name, text: describeOutage(row, outage), outage }));
  });
}

/** Returns undefined unless one of the rows has a simulated recovery. */
export function describeSimulatedRecovery(rows: readonly Row[]): string | undefined {
  return rows.some(({ target, recovery }) => target === "sim" && recovery !== undefined)
    ? "Simulated nodes run neither gossip nor anti-entropy, so their recovery shows only hints " +
        "and read repairs. They have no time of detection, and no hash trees to compare."
    : undefined;
}

/** @param outage one of `row.recovery.outages` */
export function describeOutage(row: Row, outage: Outage): string {
  const clauses = [
    describeAbsence(row, outage) + describeReturn(row, outage),
    ...describeComparison(row, outage),
    ...describeHints(row, outage),
    ...describeMechanisms(row, outage),
    ...describeLostWrites(row),
  ];
  return `${clauses.join("; ")}.`;
}

const STATES = new Map([
  ["pause", "paused"],
  ["partition", "cut off"],
]);

function describeAbsence(row: Row, outage: Outage): string {
  const { kind, nodes, startMs, returnedMs } = outage;
  const isOne = nodes.length === 1;
  // The start distinguishes the outages of one run.
  const start = row.recovery!.outages.length > 1 ? `At ${formatSeconds(startMs)}, ` : "";
  const loss = kind === "disk-loss" ? ` lost ${isOne ? "its disk" : "their disks"},` : "";
  const state = `${isOne ? "was" : "were"} ${STATES.get(kind) ?? "down"}`;
  const duration = formatSeconds((returnedMs ?? outage.observedUntilMs) - startMs);
  const { startupMs = 0 } = outage;
  // A long startup explains why the outage is longer than its fault.
  const startup = startupMs >= 500 ? ` (including ${formatSeconds(startupMs)} to start)` : "";
  if (listKinds(outage).length > 1) {
    const faults = `${start === "" ? "O" : "o"}verlapping faults (${listKinds(outage).join(", ")})`;
    return `${start}${faults} affected ${formatNames(nodes)} for ${duration}${startup}`;
  }
  return `${start}${formatNames(nodes)}${loss} ${state} for ${duration}${startup}`;
}

function listKinds({ kind }: Outage): string[] {
  return kind.split("+");
}

function describeReturn(row: Row, outage: Outage): string {
  const { returnedMs, caughtUpMs, observedUntilMs } = outage;
  const kinds = listKinds(outage);
  const end = isCutShort(row, outage) ? "the next fault" : "the end of the run";
  if (returnedMs === undefined)
    return ` and had not ${kinds.length > 1 ? "ended" : "returned"} by ${end}`;
  if (isLinearizableRow(row)) return "";
  // Both sides of a partition miss writes, so its counts and its comparison concern all nodes.
  const ownSubject = kinds.length > 1 ? `, and ${formatNames(outage.nodes)}` : " and";
  const subject = kinds.includes("partition") ? ", and the cluster" : ownSubject;
  const repairs = listRepairs(row, outage) || "no hints or repairs";
  if (caughtUpMs !== undefined) {
    const source = listRepairs(row, outage) === "" ? "with" : "from";
    return `${subject} caught up ${formatBound(outage, caughtUpMs)}, ${source} ${repairs}`;
  }
  if (classifyOutage(outage) === "unknown") return `${subject} received ${repairs} by ${end}`;
  const elapsed = formatSeconds(Math.max(0, observedUntilMs - returnedMs));
  return `${subject} had not caught up when the run ended ${elapsed} later, after ${repairs}`;
}

/** Whether another fault on one of the nodes ended the observation of an open outage. */
function isCutShort({ recovery }: Row, { startMs, nodes }: Outage): boolean {
  return recovery!.outages.some((next) => {
    return next.startMs > startMs && next.nodes.some((node) => nodes.includes(node));
  });
}

function listRepairs({ recovery }: Row, outage: Outage): string {
  const rebuilds = listKinds(outage).includes("disk-loss") ? " or the rebuild" : "";
  const source = recovery!.schedulesAntiEntropy
    ? `anti-entropy${rebuilds}`
    : "rebuilds or ring changes";
  const counts = [
    [outage.deliveredHints, "hint", ""],
    [outage.readRepairs, "read repair", ""],
    [outage.antiEntropyRepairs, "repair", ` by ${source}`],
  ] as const;
  return formatNames(
    counts.flatMap(([count, noun, end]) =>
      count > 0 ? formatCountWithNoun(count, noun) + end : [],
    ),
  );
}

function describeComparison(row: Row, outage: Outage): string[] {
  const { nodes, keysBehind, isCheckIncomplete, skippedNodes = [] } = outage;
  if (isLinearizableRow(row)) {
    return ["a linearizable keyspace has no hints or read repair, and is not compared"];
  }
  const were = skippedNodes.length === 1 ? "was" : "were";
  const skipped = `the comparison left out ${formatNames(skippedNodes)}, which ${were} away`;
  const limits = skippedNodes.length > 0 ? [skipped] : [];
  const outcome = classifyOutage(outage);
  if (outcome === "caught-up") return [];
  if (outcome === "behind") {
    const keys = `${isCheckIncomplete ? "at least " : ""}${countSubjects(keysBehind!, "key")}`;
    const unit =
      nodes.length > 1 || listKinds(outage).includes("partition")
        ? ", counted once for each replica"
        : "";
    return [`${keys} behind${unit}`, ...limits];
  }
  if (isCheckIncomplete) return ["the comparison of the replicas did not finish", ...limits];
  if (keysBehind === 0) return ["a comparison found no key behind", ...limits];
  if (outage.returnedMs === undefined) return [];
  return [row.cluster?.n === 1 ? "no other replica exists" : "the replicas were not compared"];
}

function describeHints(row: Row, outage: Outage): string[] {
  const { pendingHints, deliveredHints, drainedMs, returnedMs, caughtUpMs } = outage;
  if (pendingHints > 0) return [`${countSubjects(pendingHints, "hint")} still pending`];
  const isNews = caughtUpMs === undefined && deliveredHints > 0 && !isLinearizableRow(row);
  if (!isNews || drainedMs === undefined || returnedMs === undefined) return [];
  return [`the hints were delivered ${formatBound(outage, drainedMs)}`];
}

/** Names what did not take part. For simulated nodes, `describeSimulatedRecovery` adds to this. */
function describeMechanisms(row: Row, { nodes, detectedMs }: Outage): string[] {
  const { storesHints, schedulesAntiEntropy } = row.recovery!;
  const isReal = row.target !== "sim";
  const undetected = `no other node saw ${nodes.length === 1 ? "it" : "all of them"} as down`;
  const clauses = isReal && detectedMs === undefined ? [undetected] : [];
  const isAntiEntropyOff = isReal && !schedulesAntiEntropy;
  if (isLinearizableRow(row)) return clauses;
  if (!storesHints) clauses.push(`hints ${isAntiEntropyOff ? "and anti-entropy " : ""}were off`);
  else if (isAntiEntropyOff) clauses.push("anti-entropy was off");
  return clauses;
}

/** Replicas also agree if all have lost a write. */
function describeLostWrites({ staleness }: Row): string[] {
  const lost = (staleness?.gone ?? 0) + (staleness?.goneEarlier ?? 0);
  return lost === 0 ? [] : [`the run lost ${formatCountWithNoun(lost, "acknowledged write")}`];
}

/** `1 key was`, `2 keys were`. */
function countSubjects(count: number, noun: string): string {
  return `${formatCountWithNoun(count, noun)} ${count === 1 ? "was" : "were"}`;
}

/** The nodes are polled, so a time is only an upper bound, which must not be rounded down. */
function formatBound({ nodes, returnedMs }: Outage, atMs: number): string {
  const boundMs = 100 * Math.max(1, Math.ceil((atMs - returnedMs!) / 100));
  return `within ${formatSeconds(boundMs)} of ${nodes.length === 1 ? "its" : "their"} return`;
}

function formatSeconds(ms: number): string {
  return ms > 0 && ms < 100 ? formatDuration(ms) : `${(ms / 1000).toFixed(1)} s`;
}
