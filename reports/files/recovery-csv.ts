// Exports the recovery of clusters from faults as CSV. What was not measured is an empty cell.

import {
  measuresCount,
  measuresDetection,
  type RecoveryCount,
} from "../analysis/quorum/recovery.ts";
import type { Result, Row } from "../model/result.ts";
import type { Recovery } from "../model/row/recovery.ts";
import { describeOutage } from "../text/quorum/outage-text.ts";
import { type Line, listRunLines, RUN_COLUMNS, toCsv } from "./csv.ts";

const COUNTS = ["pendingHints", "deliveredHints", "readRepairs", "antiEntropyRepairs"] as const;
const CONTEXT_COLUMNS = ["setting", "conditions", "target", "storesHints", "schedulesAntiEntropy"];
const OUTAGE_COLUMNS = [
  ...[
    "kind",
    "nodes",
    "startMs",
    "detectedMs",
    "returnedMs",
    "startupMs",
    "drainedMs",
    "caughtUpMs",
  ],
  ...["observedUntilMs", "keysBehind", "isCheckIncomplete", "skippedNodes", ...COUNTS, "outcome"],
];

/** Formats recovery.csv: one line per sample of the hints and repairs of each run. */
export function formatRecoveryCsv(results: readonly Result[], labels: readonly string[]): string {
  return formatLines(results, labels, ["atMs", ...COUNTS], (row, { samples }) => {
    const unmeasured = blankUnmeasuredCounts(row);
    return samples.map((sample) => ({ ...sample, ...unmeasured }));
  });
}

/** Formats outages.csv: one line per outage of each run. */
export function formatOutagesCsv(results: readonly Result[], labels: readonly string[]): string {
  return formatLines(results, labels, OUTAGE_COLUMNS, (row, { outages }) =>
    outages.map((outage) => ({
      ...outage,
      ...blankUnmeasuredCounts(row),
      nodes: outage.nodes.join(" "),
      skippedNodes: outage.skippedNodes?.join(" "),
      detectedMs: measuresDetection(row) ? outage.detectedMs : undefined,
      drainedMs: row.recovery!.storesHints ? outage.drainedMs : undefined,
      outcome: describeOutage(row, outage),
    })),
  );
}

function blankUnmeasuredCounts(row: Row): Partial<Record<RecoveryCount, undefined>> {
  const names = COUNTS.filter((name) => !measuresCount(row, name));
  return Object.fromEntries(names.map((name) => [name, undefined]));
}

function formatLines(
  results: readonly Result[],
  labels: readonly string[],
  columns: readonly string[],
  buildLines: (row: Row, recovery: Recovery) => Line[],
): string {
  const lines = listRunLines(results, labels, (row) => {
    const { target, recovery } = row;
    if (recovery === undefined) return [];
    const { storesHints, schedulesAntiEntropy } = recovery;
    const context = { target, storesHints, schedulesAntiEntropy };
    return buildLines(row, recovery).map((line) => ({ ...line, ...context }));
  });
  return toCsv(lines, [...RUN_COLUMNS, ...CONTEXT_COLUMNS, ...columns]);
}
