// The fields of `engines`, and the comparison that they ask for.

import { TRACE } from "../../../workloads/patterns/trace.ts";
import { parseClusters } from "../../plan/parse-clusters.ts";
import { dbBenchSuite } from "../../run/db-bench-suite.ts";
import type { Suite, SuiteSettings } from "../../run/suite.ts";
import { SUITES } from "../../run/suites.ts";
import { CLUSTER_SETTINGS, type ClusterSpec } from "../../spec/cluster-fields.ts";
import { parseEngines, parseSettingLists } from "../../spec/engine-list.ts";
import {
  type Field,
  type Spec,
  SpecFields,
  type TakenSettings,
  WITH_CODE,
} from "../../spec/fields.ts";
import { parseRate } from "../../spec/numbers.ts";
import type { AskedSettings } from "../../spec/table.ts";
import type { MeasuredCluster } from "../../stores/measured-cluster.ts";
import { oneOf, parseList, UsageError } from "../../system/usage.ts";
import { COUNT_FLAGS, explainDbBenchBenchmarks, isInteger } from "./db-bench-names.ts";
import { type NativeSpec, wantsDbBench, withReadsAfterWrites } from "./native-stores.ts";

const SUITE_NAMES = SUITES.map(({ name }) => name);
/** It measures no throughput, and so has a course and a document of its own (faults.ts). */
export const FAULTS = "faults";
/** The only benchmark with a concurrent writer. */
const CONCURRENT_WRITER = "readwhilewriting";

export const SUITE_FIELDS: readonly Field[] = [
  {
    flag: "--engines <name,...>",
    text: "which, separated by commas",
    default: "hashlog,lsm,memory,leveldb,rocksdb,lmdb,sqlite",
  },
  { flag: "--suite <name>", text: [...SUITE_NAMES, FAULTS].join(", "), default: "db_bench" },
  { flag: "--benchmarks <name,...>", text: "which, in this order (default: those of the suite)" },
];

export const DETAIL_FIELDS: readonly Field[] = [
  { flag: "--latency <on|off>", text: "off measures throughput alone", default: "on" },
  {
    flag: "--setting <engine.name=value>",
    text: "a setting of one engine, as `ringbench settings` lists them; repeatable",
    isRepeatable: true,
  },
  { flag: "--case <n>", text: "repeat one case of --suite faults" },
  {
    flag: "--write-rate <ops>",
    text: "puts per second during readwhilewriting (default: unlimited)",
  },
  { flag: "--db-bench", text: "RocksDB's own db_bench too, where it is installed; suite db_bench" },
  {
    flag: "--db-bench-cache <size,...>",
    text: "its cache: same (as --cache), default (its own), bytes; or several (default: same)",
  },
  {
    flag: "--rival <command>",
    text: "a program that takes db_bench's flags; repeatable",
    isRepeatable: true,
  },
  { flag: "--histogram", text: "latencies of each row in buckets, as db_bench prints them" },
  { flag: "--stats-interval-seconds <n>", text: "interval of progress lines on standard error" },
  { flag: "--watch", text: "print engine metrics every second on standard error" },
];

const LIST = { isList: true } as const;
const SETTINGS: TakenSettings = {
  seed: {},
  repeat: {},
  store: {},
  durability: LIST,
  cache: LIST,
  memory: LIST,
  workload: LIST,
  load: LIST,
  "workload.records": { default: "1000000" },
  "workload.operations": { otherwise: "as many as records" },
  // The name of a file may have a comma.
  "workload.trace": { isList: false },
  "workload.value": { otherwise: "1000, in suite db_bench 100" },
  "load.clients": { default: "1" },
};

const OWN_FIELDS = [...SUITE_FIELDS, ...DETAIL_FIELDS, WITH_CODE];

export const ENGINES_FIELDS = new SpecFields("engines", OWN_FIELDS, {
  ...SETTINGS,
  ...CLUSTER_SETTINGS,
});

/** Reads the settings of engines alone: `parseClusters` has other rules for those of clusters. */
export const FIELDS_WITHOUT_CLUSTER = new SpecFields("engines", OWN_FIELDS, SETTINGS);

/** A spec with its defaults, as far as it is not read as settings. */
export interface EnginesSpec extends NativeSpec, ClusterSpec {
  /** A list is taken as it is, so that a path in it may contain a comma. */
  readonly engines: string | readonly string[];
  readonly benchmarks?: string;
  readonly setting: readonly string[];
  readonly case?: string;
  readonly property: readonly string[];
  readonly trace?: string;
  readonly latency: string;
  readonly writeRate?: string;
  readonly rate?: string;
  readonly arrivals?: string;
  readonly store?: string;
  readonly reads?: string;
  readonly writes?: string;
  readonly cold?: true;
  readonly memory?: string;
  readonly histogram?: true;
  readonly withCode?: true;
}

export interface SuiteQuestion {
  readonly spec: EnginesSpec;
  readonly suite: Suite;
  /** The settings, as a part of an experiment file. */
  readonly part: AskedSettings;
  /** Each is measured with every engine, besides the engine alone. */
  readonly clusters: readonly MeasuredCluster[];
  /** What is the same for all stores and settings. */
  readonly common: Pick<SuiteSettings, "benchmarks" | "seed" | "latency" | "writerOpsPerSec">;
}

/** Throws UsageError, and ClusterError CLUSTER_SETTINGS for an impossible cluster. */
export function parseQuestion(given: Spec): SuiteQuestion {
  const spec = ENGINES_FIELDS.withDefaults<EnginesSpec>(given);
  if (spec.case !== undefined) throw new UsageError("--case is for --suite faults");
  const suite = SUITES[SUITE_NAMES.indexOf(oneOf("suite", spec.suite, SUITE_NAMES))]!;
  const isEntireSuite = wantsDbBench(spec) || given.suite !== undefined;
  const named =
    spec.benchmarks === undefined
      ? listDefaultBenchmarks(spec.trace, suite, isEntireSuite ? suite.benchmarks : suite.defaults)
      : parseBenchmarks(spec.benchmarks, suite);
  checkCountFields(spec);
  if (spec.arrivals !== undefined && spec.rate === undefined) {
    throw new UsageError("--arrivals needs --rate");
  }
  const engines = listEngines(spec);
  const engineSettings = parseSettingLists(spec.setting, engines);
  if (spec.trace === undefined && named.includes(TRACE.name)) {
    throw new UsageError("benchmark trace needs --trace FILE");
  }
  const part = FIELDS_WITHOUT_CLUSTER.readSettings(spec, {
    engine: engines.map((name) => ({ ...engineSettings.get(name), name })),
    workload: { name: named, value: suite.defaultValueBytes },
  });
  checkUnused(spec, suite, named);
  const common = {
    benchmarks: withReadsAfterWrites(spec, named),
    latency: oneOf("value of --latency", spec.latency, ["on", "off"]) === "on",
    seed: part.seed,
    ...(spec.writeRate !== undefined && {
      writerOpsPerSec: parseRate("--write-rate", spec.writeRate, { min: 0.001 }),
    }),
  };
  // The clusters must be possible at every durability.
  const clusters = part.durability.map((level) => parseClusters(spec, level))[0]!;
  return { spec, suite, part, clusters, common };
}

/** Throws UsageError. */
export function listEngines({ engines }: EnginesSpec): readonly string[] {
  return typeof engines === "string" ? parseEngines("--engines", engines) : engines;
}

/** Throws UsageError for a flag that would have no effect. */
function checkUnused(spec: EnginesSpec, suite: Suite, benchmarks: readonly string[]): void {
  const others = {
    store: spec.store,
    "db-bench": spec.dbBench,
    "db-bench-cache": spec.dbBenchCache,
    rival: spec.rival[0],
  };
  const refuse = (flag: "cold" | "memory", why: string, beside: object) => {
    const other = Object.entries(beside).find(([, given]) => given !== undefined);
    if (spec[flag] === undefined || other === undefined) return;
    throw new UsageError(`--${flag} is for engines${why}: leave --${other[0]} out, or --${flag}`);
  };
  refuse("cold", ", and clusters of --nodes", others);
  refuse("memory", " alone", { ...others, nodes: spec.nodes });
  for (const flag of ["nodes", "store"] as const) {
    if (spec[flag] === undefined || suite !== dbBenchSuite) continue;
    throw new UsageError(`--${flag} is for suites ycsb and patterns: add --suite ycsb`);
  }
  if (spec.property.length > 0 && suite === dbBenchSuite) {
    throw new UsageError("--property is for suites ycsb and patterns");
  }
  if (spec.histogram === true && spec.latency === "off") {
    throw new UsageError("--histogram needs latencies, and --latency off takes none");
  }
  if (spec.writeRate !== undefined && !benchmarks.includes(CONCURRENT_WRITER)) {
    const hint = `add it to --benchmarks, or leave --write-rate out`;
    throw new UsageError(
      `--write-rate is for ${CONCURRENT_WRITER}, which is not in this run; ${hint}`,
    );
  }
}

function parseBenchmarks(list: string, suite: Suite): string[] {
  const names = parseList("--benchmarks", list);
  const advice = explainDbBenchBenchmarks(names.filter((name) => !suite.benchmarks.includes(name)));
  if (advice !== undefined) throw new UsageError(advice);
  return names.map((name) => checkBenchmark(name, suite));
}

/** Throws UsageError for db_bench's `--reads=N` or `--writes=N`, which the parser accepts. */
function checkCountFields(spec: EnginesSpec): void {
  const name = COUNT_FLAGS.find((each) => isInteger(spec[each]));
  if (name === undefined || spec.store !== undefined) return;
  const what = `--${name} is the consistency level of a --store here`;
  throw new UsageError(`${what}; in a command from db_bench, replace --${name} with --operations`);
}

function checkBenchmark(name: string, suite: Suite): string {
  const other = SUITES.find((each) => each.benchmarks.includes(name));
  if (other === undefined || suite.benchmarks.includes(name))
    return oneOf("benchmark", name, suite.benchmarks);
  throw new UsageError(`benchmark ${name} is of --suite ${other.name}, not of ${suite.name}`);
}

/** The default benchmarks: `trace` is the only one with a file, and none without. */
function listDefaultBenchmarks(
  file: string | undefined,
  suite: Suite,
  unnamed: readonly string[],
): readonly string[] {
  if (file === undefined) return unnamed.filter((name) => name !== TRACE.name);
  if (suite.benchmarks.includes(TRACE.name)) return [TRACE.name];
  throw new UsageError("--trace is for suite patterns: add --suite patterns");
}
