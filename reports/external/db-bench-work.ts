// Derives from a result line of db_bench which work was done. The messages are those of
// tools/db_bench_tool.cc in facebook/rocksdb, as version 7.8 prints them. They count the operations
// of one thread, whereas the totals before them count those of all threads.

import { describeMix } from "./conditions.ts";
import type { ResultLine } from "./db-bench-lines.ts";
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

/**
 * Returns the condition for `--threads`, which db_bench does not print. There is none for LevelDB,
 * which prints neither a total nor a rate.
 *
 * @param known the exact number for this benchmark, or else for another one of its process
 */
export function describeThreads(line: ResultLine, known: number | undefined): string[] {
  if (line.opsPerSec === undefined) return [];
  const estimate = estimateThreads(line);
  if (known !== undefined && known >= estimate) return [`threads: ${known}`];
  return [`threads: ${estimate < UNCERTAIN_THREADS_MIN ? "" : "about "}${estimate}`];
}
