// Warnings about the reliability of a cluster's measured staleness, shared by the terminal output,
// the JSON output and the report.

import type { MeasuredBy } from "../../analysis/measured-by.ts";
import { findQuorumOverlap } from "../../analysis/quorum/acknowledgements.ts";
import { isFarFromPrediction } from "../../analysis/quorum/candidates.ts";
import { formatCount, formatDigits, formatDuration } from "../../format.ts";
import type { Row } from "../../model/result.ts";
import { advise } from "../advice.ts";
import { warnOfUnreachableNodes } from "./unreachable-nodes.ts";

/**
 * The fewest round trips between distant replicas that a run must span. A shorter run mostly
 * measures its initial phase, when no write is in transit.
 */
export const ROUND_TRIPS_MIN = 10;

export interface NamedRow {
  /** The name of the row's setting, such as `R=1 W=1`. */
  readonly name: string;
  readonly row: Row;
}

/** Returns whether the run spanned too few round trips between its distant replicas. */
export function isTooShort({ elapsedNs, staleness }: Row): boolean {
  return elapsedNs / 1e6 < ROUND_TRIPS_MIN * 2 * (staleness?.oneWayMs ?? 0);
}

/** Returns the distinct warnings of `quorum`. Warnings about the topology come first. */
export function listQuorumWarnings(runs: readonly NamedRow[]): string[] {
  const unreachable = warnOfUnreachableNodes(runs.map(({ row }) => row));
  const staleness = warnOfStaleness(runs, { command: "quorum" });
  const paced = describePacedRuns(runs);
  return [...unreachable, ...staleness, ...(paced === undefined ? [] : [paced])];
}

export function warnOfStaleness(runs: readonly NamedRow[], by: MeasuredBy): string[] {
  const checked = runs.filter(
    ({ row }) => row.cluster !== undefined && row.staleness !== undefined,
  );
  const warnings = [
    ...checked.flatMap(({ row }) => [warnOfZeroDistance(row, by), warnOfMissingClients(row, by)]),
    ...checked.map(warnOfPrediction),
    warnOfShortRuns(checked, by),
  ];
  return [...new Set(warnings.filter((warning) => warning !== undefined))];
}

function warnOfZeroDistance({ cluster, target }: Row, by: MeasuredBy): string | undefined {
  // An existing cluster has real latencies between its data centres.
  if (target !== "sim" && target !== "processes") return undefined;
  // `quorum` demands a distance, so there a 0 is the user's own.
  if (by.command === "quorum") return undefined;
  if (cluster!.centres === undefined || cluster!.wanMs !== undefined) return undefined;
  const fix = advise(by, (name) => ` Set the one-way latency, as in ${name("wan", "40ms")}.`);
  return `The data centres are 0 ms apart, so latency and staleness are underestimated.${fix}`;
}

function warnOfMissingClients({ cluster }: Row, by: MeasuredBy): string | undefined {
  const empty = Object.entries(cluster!.clients ?? {}).filter(([, clients]) => clients === 0);
  if (empty.length === 0) return undefined;
  const names = empty.map(([dc]) => dc).join(", ");
  const fix = advise(by, (name) => ` Increase ${name("clients")}.`);
  return `There are no clients in ${names}, so reads there were not measured.${fix}`;
}

function warnOfPrediction({ name, row }: NamedRow): string | undefined {
  const staleness = row.staleness!;
  if (!isFarFromPrediction(staleness)) return undefined;
  const measured = formatDigits((100 * staleness.staleReads) / staleness.reads);
  const predicted = formatDigits(100 * staleness.predicted!.staleFraction);
  return (
    `For ${name} the measurement is far from the prediction: ${measured} % of ` +
    `the reads were stale, and ${predicted} % were predicted. The higher ` +
    "percentage is used to evaluate this setting."
  );
}

function warnOfShortRuns(runs: readonly NamedRow[], by: MeasuredBy): string | undefined {
  const short = runs.filter(({ row }) => {
    return (
      isTooShort(row) && row.staleness!.pacedRun === undefined && findQuorumOverlap(row) !== "yes"
    );
  });
  if (short.length === 0) return undefined;
  const names = [...new Set(short.map(({ name }) => name))].join(", ");
  const fix = advise(
    by,
    (name) => ` Set ${name("think-time")}, or increase ${name("operations")}.`,
  );
  return (
    `The runs of ${names} lasted fewer than ${ROUND_TRIPS_MIN} round trips between distant ` +
    `replicas, so their staleness is underestimated.${fix}`
  );
}

/** A paced run is a second run whose clients pause between operations, so that it lasts longer. */
export function describePacedRuns(runs: readonly NamedRow[]): string | undefined {
  const paced = runs.filter(({ row }) => row.staleness?.pacedRun !== undefined);
  if (paced.length === 0) return undefined;
  const pauses = paced.map(({ row }) => formatDuration(row.staleness!.pacedRun!.thinkMs));
  const clients = paced.map(({ row }) => formatCount(row.staleness!.pacedRun!.clients));
  const joinAlternatives = (values: string[]) => [...new Set(values)].join(" or ");
  const limit = paced.some(({ row }) => isTooShort(row))
    ? " A long run at full speed may have a higher fraction of stale reads."
    : "";
  return (
    `To make the runs last ${ROUND_TRIPS_MIN} round trips between distant replicas, ` +
    `staleness was also measured with ${joinAlternatives(clients)} clients that pause ` +
    `${joinAlternatives(pauses)} between operations. The worse result is used.${limit}`
  );
}
