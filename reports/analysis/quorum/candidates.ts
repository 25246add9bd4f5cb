// Reduces each quorum setting to the few values that decide between the settings: throughput, p99,
// stale reads, and how it fared against the requirements, if the result has stored that.

import type { CheckedSetting } from "../../model/quorum-advice.ts";
import type { Result, Row, Staleness } from "../../model/result.ts";
import { computeSpread } from "../groups.ts";
import { getRowRate } from "../metrics/latencies.ts";
import { readShownValue } from "../metrics/summary.ts";
import { isOverloaded } from "../overload.ts";
import { isSimulatedWithoutCosts } from "../validity.ts";
import { findQuorumOverlap } from "./acknowledgements.ts";
import { computeRowLatencyNs } from "./latency.ts";
import {
  findDominantLatency,
  PARTITIONED_STALE_SHARE,
  QUORUM_READ_OPERATIONS,
  QUORUM_WRITE_OPERATIONS,
  type QuorumLine,
} from "./quorums.ts";

export interface QuorumCandidate {
  readonly line: QuorumLine;
  readonly name: string;
  /** Undefined without requirements, or if the result has no `quorumAdvice`. */
  readonly checked: CheckedSetting | undefined;
  /** Undefined for a simulation without a cost profile. */
  readonly opsPerSec: number | undefined;
  /** An overloaded setting has no p99. */
  readonly isOverloaded: boolean;
  readonly readP99Ns: number | undefined;
  readonly writeP99Ns: number | undefined;
  /** Undefined if no read was checked. */
  readonly stale: WorstStaleness | undefined;
}

/** The highest percentage of stale reads that is known for a setting, and where it comes from. */
export interface WorstStaleness {
  readonly percent: number;
  /** `guaranteed`: no read was stale, and none can be. */
  readonly source: "guaranteed" | "observed" | "partition" | "predicted";
}

export function listQuorumCandidates(
  lines: readonly QuorumLine[],
  results: readonly Result[],
  nameLine: (line: QuorumLine, all: readonly QuorumLine[]) => string,
): QuorumCandidate[] {
  const checkedByRow = mapCheckedSettings(results);
  return lines.map((line) => {
    const checked = checkedByRow.get(line.rows[0]);
    const hasOverload = checked?.client?.isOverloaded ?? line.rows.some(isOverloaded);
    const findP99 = (stored: { p99: number } | undefined, operations: readonly string[]) => {
      if (hasOverload) return undefined;
      // The stored p99 is 0 if the workload has no such operation.
      return stored?.p99 || computeMedian(line, (row) => findDominantLatency(row, operations)?.p99);
    };
    return {
      line,
      name: nameLine(line, lines),
      checked,
      opsPerSec: line.rows.some(isSimulatedWithoutCosts)
        ? undefined
        : (checked?.client?.opsPerSec ?? computeMedian(line, getRowRate)),
      isOverloaded: hasOverload,
      readP99Ns: findP99(checked?.readLatencyNs, QUORUM_READ_OPERATIONS),
      writeP99Ns: findP99(checked?.writeLatencyNs, QUORUM_WRITE_OPERATIONS),
      stale: findWorstStaleness(line, checked),
    };
  });
}

/** Returns the stored advice on each setting, by the first of its rows. */
export function mapCheckedSettings(results: readonly Result[]) {
  // The settings of different results were not checked against the same requirements.
  const { rows = [], quorumAdvice = [] } = results.length === 1 ? results[0]! : {};
  const settings = quorumAdvice.flatMap((advice) => advice.settings);
  return new Map(settings.map((setting) => [rows[setting.row], setting]));
}

export function computeLineLatencyNs(line: QuorumLine): number | undefined {
  return computeMedian(line, computeRowLatencyNs);
}

export function isContradictedByModel({ rows }: QuorumLine): boolean {
  return rows.some(({ staleness }) => staleness !== undefined && isFarFromPrediction(staleness));
}

function findWorstStaleness(
  line: QuorumLine,
  checked: CheckedSetting | undefined,
): WorstStaleness | undefined {
  if (line.stale === undefined) return undefined;
  const known = checked?.client ? listClientStaleness(checked.client) : listStaleness(line);
  const worst = known.reduce((a, b) => (b.percent > a.percent ? b : a));
  const isNeverStale = worst.percent === 0 && line.rows.every((row) => !row.staleness?.staleReads);
  const isPromised = checked?.promisesFresh ?? findQuorumOverlap(line.rows[0]!) === "yes";
  return isNeverStale && isPromised ? { percent: 0, source: "guaranteed" } : worst;
}

function listStaleness(line: QuorumLine): WorstStaleness[] {
  const partitioned = readShownValue(line.rows, PARTITIONED_STALE_SHARE) ?? 0;
  return [
    { percent: line.stale!.median, source: "observed" },
    { percent: 100 * partitioned, source: "partition" },
    { percent: isContradictedByModel(line) ? (line.predicted ?? 0) : 0, source: "predicted" },
  ];
}

function listClientStaleness(client: NonNullable<CheckedSetting["client"]>): WorstStaleness[] {
  return [
    { percent: 100 * (client.staleFraction ?? 0), source: "observed" },
    { percent: 100 * (client.partitionedStaleFraction ?? 0), source: "partition" },
  ];
}

/** Returns a note for the values of a setting that was checked with a client of its own. */
export function describeClient({ checked }: QuorumCandidate): string | undefined {
  return checked?.client && `with ${checked.client.name}`;
}

function computeMedian(
  { rows }: QuorumLine,
  read: (row: Row) => number | undefined,
): number | undefined {
  return computeSpread(rows.map(read))?.median;
}

/** The model is approximate, and reads of the same write are not independent samples. */
const PREDICTION_TOLERANCE = 1.25;

/**
 * Returns whether the prediction is well outside the 95 % confidence interval of the measured
 * fraction of stale reads.
 */
export function isFarFromPrediction({
  interval: [low, high],
  predicted,
}: Pick<Staleness, "interval" | "predicted">): boolean {
  if (predicted === undefined) return false;
  const { staleFraction } = predicted;
  return staleFraction > high * PREDICTION_TOLERANCE || staleFraction < low / PREDICTION_TOLERANCE;
}
