// `--db-bench` and `--rival`: adds external programs that accept db_bench's flags to the
// comparison. A "rival" is such a program that the user names with `--rival`.

import { findDbBenchmark } from "../../../workloads/db-bench/benchmarks.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import {
  type BenchmarkProgram,
  findDbBench,
  findRival,
  readDbBenchCacheBytes,
} from "../../db-bench/program.ts";
import { DbBenchStore } from "../../db-bench/store.ts";
import type { ExternalStore } from "../../run/suite.ts";
import type { SkippedEngine } from "../../spec/engine-list.ts";
import { parseBytes } from "../../spec/numbers.ts";
import { parseList, UsageError } from "../../system/usage.ts";

export interface NativeSpec {
  readonly suite: string;
  readonly dbBench?: true;
  readonly dbBenchCache?: string;
  readonly rival: readonly string[];
}

interface NativeStores {
  /** One store for each `--rival` program, and one for each cache size of db_bench. */
  readonly stores: readonly ExternalStore[];
  /** Skipped stores with the reason. */
  readonly skipped: readonly SkippedEngine[];
  readonly programs: readonly BenchmarkProgram[];
}

const NAME = "db_bench";
const NOT_ON_PATH = "db_bench is not on the PATH (Debian package: rocksdb-tools)";
const UNKNOWN_CACHE_SIZE = "db_bench does not report its default cache size";

export function isDbBenchRequested(spec: NativeSpec): boolean {
  return spec.dbBench === true || spec.dbBenchCache !== undefined;
}

/**
 * Finds the programs for `--db-bench` and `--rival`. Throws UsageError for incompatible flags, and
 * for a rival program that does not respond.
 *
 * @param engines the engines in the same comparison, whose names a rival must not reuse
 */
export function findNativeStores(
  spec: NativeSpec,
  engines: readonly { readonly name: string }[],
): NativeStores {
  const givenFlags = [
    ...(isDbBenchRequested(spec) ? ["--db-bench"] : []),
    ...spec.rival.map(() => "--rival"),
  ];
  if (givenFlags.length > 0 && spec.suite !== NAME) {
    throw new UsageError(`${givenFlags[0]} requires --suite ${NAME}`);
  }
  const dbBench = isDbBenchRequested(spec)
    ? findDbBenchStores(spec)
    : { stores: [], skipped: [], programs: [] };
  const taken = [NAME, ...[...engines, ...dbBench.stores].map(({ name }) => name)];
  const rivals = spec.rival.map((command) => {
    const program = findRival(command);
    if (typeof program === "string") throw new UsageError(`--rival "${command}" ${program}`);
    return program;
  });
  return {
    stores: [...dbBench.stores, ...nameRivals(rivals, taken)],
    skipped: dbBench.skipped,
    programs: [...dbBench.programs, ...rivals],
  };
}

function findDbBenchStores(spec: NativeSpec): NativeStores {
  const caches = parseList("--db-bench-cache", spec.dbBenchCache ?? "same");
  const named = [...new Set(caches)].map((cache) => parseCache(cache));
  const program = findDbBench();
  if (program === undefined) {
    const skipped = named.map(({ name }) => ({
      engine: name,
      reason: NOT_ON_PATH,
      isAbsent: true,
    }));
    return { stores: [], skipped, programs: [] };
  }
  const stores: ExternalStore[] = [];
  const skipped: SkippedEngine[] = [];
  for (const { name, bytes } of named) {
    const cacheBytes = bytes?.();
    const isKnown = bytes === undefined || cacheBytes !== undefined;
    if (isKnown) stores.push(new DbBenchStore({ name, program, cacheBytes }));
    else skipped.push({ engine: name, reason: UNKNOWN_CACHE_SIZE, isAbsent: false });
  }
  return { stores, skipped, programs: [program] };
}

interface NamedCache {
  /** Engine name for the rows. */
  readonly name: string;
  /** Returns the cache size. If absent, db_bench gets the same cache size as the engines. */
  readonly bytes?: () => number | undefined;
}

function parseCache(cache: string): NamedCache {
  if (cache === "same") return { name: NAME };
  if (cache === "default") return { name: `${NAME}-default`, bytes: readDbBenchCacheBytes };
  const given = parseBytes("--db-bench-cache", cache, { min: 0 });
  return { name: `${NAME}-${cache}`, bytes: () => given };
}

// Rivals

/** @param taken the names of the other stores; a rival whose name is taken gets a numeric suffix */
function nameRivals(
  programs: readonly BenchmarkProgram[],
  taken: readonly string[],
): ExternalStore[] {
  const names = new Set(taken);
  return programs.map((program) => {
    let name = program.name;
    for (let number = 2; names.has(name); number++) name = `${program.name}#${number}`;
    names.add(name);
    return new DbBenchStore({ name, program });
  });
}

/**
 * Inserts `readafterwrites` before each `readrandom` that follows writes, if `--rival` is given. An
 * LSM tree reads more slowly while it is still compacting, so reads are measured both during and
 * after compaction.
 */
export function withReadsAfterWrites(
  { rival, suite }: NativeSpec,
  benchmarks: readonly string[],
): readonly string[] {
  if (rival.length === 0 || suite !== NAME) return benchmarks;
  return benchmarks.flatMap((name, i, all) => {
    const previous = i === 0 ? undefined : findDbBenchmark(all[i - 1]!);
    const isWriting =
      previous?.kind === OperationKind.insert || previous?.kind === OperationKind.update;
    const isAfterWrites = isWriting && previous.shape !== "compaction";
    return name === "readrandom" && isAfterWrites ? ["readafterwrites", name] : [name];
  });
}
