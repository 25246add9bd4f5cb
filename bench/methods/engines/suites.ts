// The suites of `engines`: db_bench, YCSB's core workloads A to F, the other named workload
// patterns (workloads/catalogue.ts), and ageing. The benchmarks of a suite run as one sequence.

import { AGEING, AGEING_BENCHMARKS, AGEING_SIZES } from "../../../workloads/ageing/phases.ts";
import { PATTERNS } from "../../../workloads/catalogue.ts";
import { DB_BENCHMARK_NAMES } from "../../../workloads/db-bench/benchmarks.ts";
import { FEED } from "../../../workloads/patterns/mix.ts";
import { PRESETS } from "../../../workloads/ycsb/presets.ts";

export interface Suite {
  readonly name: string;
  /** All benchmarks in the order of `--help`. */
  readonly benchmarks: readonly string[];
  /** Benchmarks that run by default. */
  readonly defaults: readonly string[];
  readonly defaultValueBytes: number;
  /**
   * Describes which benchmarks are warmed up, and how. The text is stored in a result's `config`,
   * which is hashed into the page addresses of a published site, so it must not change.
   */
  readonly warmupScope: string;
}

export const dbBenchSuite: Suite = {
  name: "db_bench",
  benchmarks: DB_BENCHMARK_NAMES,
  defaults: ["fillrandom", "readrandom", "readseq"],
  defaultValueBytes: 100,
  warmupScope: "only before reads and seeks at random keys, which change nothing",
};

/** Creates a suite of these workloads, which all run by default. */
function createWorkloadSuite(name: string, workloads: readonly { readonly name: string }[]): Suite {
  const names = workloads.map((workload) => workload.name);
  const warmupScope = "the workload's own mix, its updates and inserts too";
  return { name, benchmarks: names, defaults: names, defaultValueBytes: 1000, warmupScope };
}

/** The suite of a comparison whose benchmarks are all workload files. No flag selects it. */
export const FILES_SUITE = createWorkloadSuite("workload files", []);

export const AGEING_SUITE: Suite = {
  name: AGEING,
  benchmarks: AGEING_BENCHMARKS,
  defaults: AGEING_BENCHMARKS,
  defaultValueBytes: AGEING_SIZES.valueBytes,
  warmupScope: "never, since each phase needs the store that the one before has left",
};

/** Adding these to a suite would change the seeds of its other benchmarks, and its baselines. */
const ON_REQUEST = ["multireadrandom", FEED.name];

/** Returns the benchmarks that `--suite` runs. */
export function listEntireSuite({ benchmarks }: Suite): string[] {
  return benchmarks.filter((name) => !ON_REQUEST.includes(name));
}

/** All suites, in the order of `--help`. */
export const SUITES: readonly Suite[] = [
  dbBenchSuite,
  createWorkloadSuite("ycsb", PRESETS),
  createWorkloadSuite("patterns", PATTERNS),
  AGEING_SUITE,
];
