// Derives from a result line of db_bench which work was done. The messages are those of
// tools/db_bench_tool.cc in facebook/rocksdb, as version 7.8 prints them. They count the operations
// of one thread, whereas the totals before them count those of all threads.

import { describeAmount, describeMix, parseConditions } from "./conditions.ts";
import type { NativeHistogram, ResultLine } from "./db-bench-lines.ts";
import type { ExternalRun } from "./reader.ts";

/** The operations that a message counts, as in `( reads:90 writes:10 total:100 found:90)`. */
const OPERATIONS = /^(?:reads|writes|merges|updates|gets?|puts?|del|seek)$/;
/** The printed rate and mean are rounded, so their product may exceed the threads by this much. */
const ROUNDING_THREADS = 0.1;
/** Below this number, an estimate of the threads is as good as a count. */
const UNCERTAIN_THREADS_MIN = 5;

export interface Work extends Pick<ExternalRun, "foundReads"> {
  /** The condition, if the benchmark has several kinds of operations. */
  readonly mix: readonly string[];
  /** The exact number, if the line proves it. */
  readonly threads: number | undefined;
}

/** @param entries the number of records in the header, which each thread writes by default */
export function readWork(line: ResultLine, entries: number): Work {
  const fields = [...line.message.matchAll(/\b(\w+): ?(\d+)/g)];
  const counts = new Map(fields.map(([, name, count]) => [name!.toLowerCase(), Number(count)]));
  const mix = new Map([...counts].filter(([name]) => OPERATIONS.test(name)));
  const { hits, reads = 0 } = findHits(line.message, counts);
  const perThread = [...mix.values()].reduce((sum, count) => sum + count, 0) || reads;
  const ratio = (line.totals?.operations ?? 0) / (perThread || entries);
  const estimate = estimateThreads(line);
  // With `--writes`, a single thread too may perform a multiple of the entries.
  const isPlausible = ratio >= estimate && (perThread > 0 || ratio === 1 || estimate > 1);
  return {
    mix: mix.size > 1 ? describeMix(mix) : [],
    threads: Number.isInteger(ratio) && isPlausible ? ratio : undefined,
    ...(hits !== undefined && reads > 0 && { foundReads: hits / reads }),
  };
}

/** Below this rate, the one decimal of the MB/s is too coarse. */
const SCAN_BYTES_PER_SEC_MIN = 2 ** 19;

/** db_bench does not print `--seek_nexts`, but its MB/s count the records that a seek visits. */
export function describeScanLength({ name, bytesPerSec = 0, opsPerSec = 0 }: ResultLine): string[] {
  const isCoarse = bytesPerSec > 0 && bytesPerSec < SCAN_BYTES_PER_SEC_MIN;
  if (!name.startsWith("seekrandom") || isCoarse) return [];
  return describeAmount("bytes per seek", bytesPerSec / opsPerSec);
}

function findHits(message: string, counts: ReadonlyMap<string, number>) {
  // Mixgraph prints `79 in 86 found`, for its gets and seeks together.
  const [, hits, reads] = /(\d+) (?:of|in) (\d+) found/.exec(message) ?? [];
  if (hits !== undefined) return { hits: Number(hits), reads: Number(reads) };
  return {
    hits: counts.get("found") ?? counts.get("hits"),
    reads: counts.get("reads") ?? counts.get("get") ?? counts.get("updates"),
  };
}

/** Little's law gives the mean number of running threads, which is lower if some end early. */
function estimateThreads({ meanNs, opsPerSec = 0 }: ResultLine): number {
  return Math.max(1, Math.ceil((opsPerSec * meanNs) / 1e9 - ROUNDING_THREADS));
}

/** In these benchmarks, each thread of LevelDB writes the entries that the header describes. */
const PLAIN_WRITE = /^(?:fillseq|fillrandom|fillbatch|overwrite)$/;

/**
 * Returns the threads of LevelDB if the benchmark reveals them. It prints neither a total nor a
 * rate of operations. But its histogram counts those of all threads, and its MB/s refer to the
 * elapsed time, whereas micros/op add up the times of the threads (`Stats::Report` and `DoWrite` in
 * benchmarks/db_bench.cc of google/leveldb).
 */
export function inferLevelDbThreads(
  line: ResultLine,
  histograms: readonly NativeHistogram[],
  conditions: readonly string[] = [],
): number | undefined {
  const { name, opsPerSec, bytesPerSec = Number.NaN } = line;
  if (opsPerSec !== undefined || !PLAIN_WRITE.test(name)) return undefined;
  const header = parseConditions(conditions);
  const readNumber = (key: string) => Number.parseInt(header.get(key) ?? "", 10);
  const counted = (histograms[0]?.count ?? 0) / readNumber("Entries");
  if (counted > 0 && Number.isInteger(counted)) return counted;
  // The MB/s have one decimal, and their rounding must not add a thread.
  const rate = (bytesPerSec - 0.05 * 2 ** 20) / (readNumber("Keys") + readNumber("Values"));
  return Number.isFinite(rate) ? estimateThreads({ ...line, opsPerSec: rate }) : undefined;
}

/** Returns the assumption that a comparison under these conditions rests on, if there is one. */
export function describeUnknownThreads(conditions: readonly string[] = []): string[] {
  if (conditions.some((condition) => condition.startsWith("threads: "))) return [];
  return [
    "the output does not show the number of threads, so the verdicts assume that it is the same " +
      "in all runs; LevelDB reveals it only with a write such as fillseq in --benchmarks",
  ];
}

/**
 * Returns the condition for `--threads`, which db_bench does not print.
 *
 * @param known the number for this benchmark, or else for another one of its process
 */
export function describeThreads(line: ResultLine, known: number | undefined): string[] {
  if (line.opsPerSec === undefined) return known === undefined ? [] : [formatEstimate(known)];
  const estimate = estimateThreads(line);
  if (known !== undefined && known >= estimate) return [`threads: ${known}`];
  return [formatEstimate(estimate)];
}

function formatEstimate(threads: number): string {
  return `threads: ${threads < UNCERTAIN_THREADS_MIN ? "" : "about "}${threads}`;
}
