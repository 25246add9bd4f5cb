// Computes the engine statistics of one result row. Engines count from the time they were opened,
// which may span several rows. Counters are therefore the difference between the end and the start
// of the row, without the warm-up, and ratios are computed from these differences. Gauges (bytes
// on disk, keys, memory) are the values at the end. A metric that an engine does not report is
// absent, never 0.

import { type EngineStats, STATS_COUNTERS } from "../../../engines/engine.ts";
import { sum } from "../../../engines/sum.ts";

type Counts = Readonly<Record<string, number>>;

/** The read categories that serve client requests. All other reads are background work. */
const CLIENT_READ_CATEGORIES = ["get", "scan"] as const;

export function computeStatsDelta(before: EngineStats, after: EngineStats): EngineStats {
  return combineStats(before, after, -1);
}

/** Returns the statistics of two parts of a measurement together. */
export function addStatsDeltas(earlier: EngineStats, later: EngineStats): EngineStats {
  return combineStats(earlier, later, 1);
}

/** Adds the counters of `before` to those of `after`, or subtracts them. */
function combineStats(before: EngineStats, after: EngineStats, sign: 1 | -1): EngineStats {
  const { writeAmplification: _write, readAmplification: _read, ...rest } = after;
  const delta: { -readonly [K in keyof EngineStats]: EngineStats[K] } = { ...rest };
  for (const name of STATS_COUNTERS) {
    const end = after[name];
    if (end !== undefined) delta[name] = end + sign * (before[name] ?? 0);
  }
  // The parts may come from different opens, each with its own measures.
  if (before.measures !== undefined) delta.measures = { ...before.measures, ...after.measures };
  const written = combineCounts(before.bytesWritten, after.bytesWritten, sign);
  const read = combineCounts(before.bytesRead, after.bytesRead, sign);
  if (written !== undefined) delta.bytesWritten = written;
  if (read !== undefined) delta.bytesRead = read;
  const clientReads = CLIENT_READ_CATEGORIES.flatMap((name) => read?.[name] ?? []);
  const writeRatio = computeAmplification(Object.values(written ?? {}), delta.userBytesWritten);
  const readRatio = computeAmplification(clientReads, delta.userBytesRead);
  if (writeRatio !== undefined) delta.writeAmplification = writeRatio;
  if (readRatio !== undefined) delta.readAmplification = readRatio;
  return delta;
}

function combineCounts(before: Counts | undefined, after: Counts | undefined, sign: 1 | -1) {
  if (after === undefined) return undefined;
  const counts = Object.entries(after).map(([name, end]) => {
    return [name, end + sign * (before?.[name] ?? 0)] as const;
  });
  return Object.fromEntries(counts);
}

/** Returns undefined if the bytes are unknown, or clients transferred none. */
function computeAmplification(bytes: readonly number[], userBytes = 0): number | undefined {
  return bytes.length === 0 || userBytes <= 0 ? undefined : sum(bytes) / userBytes;
}
