// Describes the consistency that each store promises and the anomalies that were observed, for the
// report page and the terminal. In `Staleness`, `gone` counts the acknowledged writes that were
// lost, `goneEarlier` the lost writes from before the measurement, and `keepsWrites` means that the
// store promises never to lose one.

import { formatCount } from "../../format.ts";
import type { Result, Staleness, StorePromise } from "../../model/result.ts";
import { createRunNamer } from "../names/run-names.ts";

export interface ConsistencySummary {
  readonly name: string;
  /** The promised consistency and the observations, as sentences. */
  readonly text: string;
  /** The shortest history that shows the anomaly, with one line per event. */
  readonly example: readonly string[];
  /** Whether nothing was lost, no read was stale, and all guarantees held. */
  readonly isSound: boolean;
}

const GUARANTEE_TEXTS: Readonly<Record<StorePromise, string>> = {
  linearizable: "Promised: reads and writes are linearizable under any failure",
  fresh: "Promised: reads see every acknowledged write",
  "fresh until failover": "Promised: reads see every acknowledged write until a failover",
  eventual: "No guarantee: reads may be stale",
};

/** The wording for stores that have weak read guarantees but never lose an acknowledged write. */
const DURABLE_GUARANTEE_TEXTS: Readonly<Partial<Record<StorePromise, string>>> = {
  "fresh until failover":
    "Promised: no acknowledged write is lost, and reads see every such write until a failover",
  eventual: "Promised: no acknowledged write is lost, but reads may be stale",
};

/**
 * Returns a summary for each run whose store states a guarantee. If any run lost a write, includes
 * every run whose reads were checked.
 */
export function summariseConsistency(result: Result): ConsistencySummary[] {
  const { rows } = result;
  const getRunName = createRunNamer(result);
  const hasLostWrites = rows.some(({ staleness }) => (staleness?.gone ?? 0) > 0);
  return rows.flatMap((row) => {
    const { staleness } = row;
    if (staleness === undefined || (staleness.promise === undefined && !hasLostWrites)) return [];
    const text = describeConsistency(staleness);
    const example = pickExample(staleness);
    return [{ name: getRunName(row), text, example, isSound: isClean(staleness) }];
  });
}

function describeConsistency(staleness: Staleness): string {
  const { promise, linearizable, keepsWrites } = staleness;
  const durableText =
    keepsWrites && promise !== undefined ? DURABLE_GUARANTEE_TEXTS[promise] : undefined;
  const promised = promise === undefined ? "" : `${durableText ?? GUARANTEE_TEXTS[promise]}. `;
  const prefix =
    promise !== undefined && isViolated(staleness, promise) ? "Violated: " : "Observed: ";
  const order = linearizable === undefined ? "" : `; ${describeLinearizability(linearizable)}`;
  return `${promised}${prefix}${describeObservations(staleness)}${order}.`;
}

/**
 * Returns whether the observed anomalies violate the guarantee, so that a failover cannot explain
 * them.
 */
function isViolated(staleness: Staleness, promise: StorePromise): boolean {
  const { linearizable, staleReads, gone = 0, goneEarlier = 0, keepsWrites } = staleness;
  if (keepsWrites && gone + goneEarlier > 0) return true;
  if (promise !== "linearizable" && promise !== "fresh") return false;
  // The counters come first, because the linearizability check may cover only some records or may
  // time out.
  if (staleReads + gone + goneEarlier > 0) return true;
  return promise === "linearizable" && linearizable?.verdict === false;
}

function isClean(staleness: Staleness): boolean {
  const { promise, staleReads, gone = 0, goneEarlier = 0, unread = 0 } = staleness;
  const isUpheld = promise === undefined || !isViolated(staleness, promise);
  return isUpheld && staleReads + gone + goneEarlier + unread === 0;
}

function describeObservations(staleness: Staleness): string {
  const { reads, staleReads, writes, gone = 0, unread = 0, lostUpdates } = staleness;
  const { goneEarlier = 0 } = staleness;
  const { ownWritesMissed, readsGoneBack } = staleness;
  const count = (n: number) => (n === 0 ? "none" : formatCount(n));
  const more = [
    { total: unread, label: "records that could not be read at the end" },
    { total: goneEarlier, label: "writes from before the measurement also lost" },
    {
      total: lostUpdates - gone - goneEarlier,
      label: "updates overwritten by clients that had not seen them",
    },
    { total: ownWritesMissed, label: "reads that missed their own client's write" },
    { total: readsGoneBack, label: "reads older than their client's previous read" },
  ];
  return [
    `${count(gone)} of ${formatCount(writes)} acknowledged writes lost`,
    `${count(staleReads)} of ${formatCount(reads)} reads stale`,
    ...more
      .filter(({ total }) => total > 0)
      .map(({ total, label }) => `${formatCount(total)} ${label}`),
  ].join(", ");
}

function describeLinearizability({
  verdict,
  operations,
  keys,
}: NonNullable<Staleness["linearizable"]>): string {
  const subject = `the ${formatCount(operations)} operations on ${formatCount(keys)} records`;
  if (verdict === "unknown") {
    return `the linearizability check of ${subject} is inconclusive: its search reached the limit`;
  }
  return `${subject} are ${verdict ? "" : "not "}linearizable`;
}

/**
 * Prefers the example of a lost write, which is more informative than a read that missed the write.
 */
function pickExample({ goneExample, linearizable }: Staleness): readonly string[] {
  return goneExample ?? linearizable?.example ?? [];
}
