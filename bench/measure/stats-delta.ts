// Computes the engine statistics of one result row. Engines count from the time they were opened,
// which may span several rows. Counters are therefore the difference between the end and the start
// of the row, including the warm-up, and ratios are computed from these differences. Gauges (bytes
// on disk, keys, memory) are the values at the end. A metric that an engine does not report is
// absent, never 0.

import { type EngineStats, STATS_COUNTERS } from "../../engines/engine.ts";

type Counts = Readonly<Record<string, number>>;

/** The read categories that serve client requests. All other reads are background work. */
const READ_FOR_USERS = ["get", "scan"] as const;

export function statsDelta(before: EngineStats, after: EngineStats): EngineStats {
  const { writeAmplification: _write, readAmplification: _read, ...rest } = after;
  const delta: { -readonly [K in keyof EngineStats]: EngineStats[K] } = { ...rest };
  for (const name of STATS_COUNTERS) {
    const end = after[name];
    if (end !== undefined) delta[name] = end - (before[name] ?? 0);
  }
  const written = countsDelta(before.bytesWritten, after.bytesWritten);
  const read = countsDelta(before.bytesRead, after.bytesRead);
  if (written !== undefined) delta.bytesWritten = written;
  if (read !== undefined) delta.bytesRead = read;
  const writeRatio = ratio(sumOf(written), delta.userBytesWritten);
  const readRatio = ratio(sumOf(read, READ_FOR_USERS), delta.userBytesRead);
  if (writeRatio !== undefined) delta.writeAmplification = writeRatio;
  if (readRatio !== undefined) delta.readAmplification = readRatio;
  return delta;
}

function countsDelta(before: Counts | undefined, after: Counts | undefined): Counts | undefined {
  if (after === undefined) return undefined;
  const deltas = Object.entries(after).map(([name, end]) => [name, end - (before?.[name] ?? 0)]);
  return Object.fromEntries(deltas);
}

/**
 * Sums the counts with these names (default: all). Returns undefined if none of them is present.
 */
function sumOf(counts: Counts | undefined, names?: readonly string[]): number | undefined {
  if (counts === undefined) return undefined;
  const wanted = Object.keys(counts).filter((name) => names?.includes(name) ?? true);
  if (wanted.length === 0) return undefined;
  return wanted.reduce((sum, name) => sum + counts[name]!, 0);
}

/** Returns undefined if either count is unknown, or clients transferred no bytes. */
function ratio(bytes: number | undefined, userBytes: number | undefined): number | undefined {
  if (bytes === undefined || userBytes === undefined || userBytes <= 0) return undefined;
  return bytes / userBytes;
}
