// Declares the fields of `engines`, and parses them into the comparison to run.

import { AGEING_SIZES } from "../../../workloads/ageing/phases.ts";
import { isCatalogueName } from "../../../workloads/catalogue.ts";
import { findDbBenchmark } from "../../../workloads/db-bench/benchmarks.ts";
import { TRACE } from "../../../workloads/patterns/trace.ts";
import { insertExpiryDeletes } from "../../../workloads/traces/expiries.ts";
import { OperationKind } from "../../../workloads/workload.ts";
import { parseClusters, readClusterSettings } from "../../plan/parse-clusters.ts";
import { findTimingProblem } from "../../plan/trace-timing.ts";
import { CLUSTER_SETTINGS, type ClusterSpec } from "../../spec/cluster-fields.ts";
import { listDurabilities } from "../../spec/default-durability.ts";
import { parseSettingLists, parseVariants } from "../../spec/engine-list.ts";
import { DB_BENCH } from "../../spec/external-stores.ts";
import {
  type AcceptedSettings,
  type Field,
  type Spec,
  SpecFields,
  WITH_CODE,
  WORKLOAD,
} from "../../spec/fields.ts";
import { parseBytes, parseRate } from "../../spec/numbers.ts";
import type { CommandSettings } from "../../spec/table.ts";
import { DATA_FIELD, TRAFFIC_FIELDS } from "../../spec/traffic-fields.ts";
import { readModelSize, TraceCache } from "../../system/input/trace-source.ts";
import { isWorkloadFile } from "../../system/input/workload-file.ts";
import { parseChoice, parseList, UsageError } from "../../system/usage.ts";
import { explainDbBenchBenchmarks } from "./db-bench-names.ts";
import {
  AGEING_SUITE,
  dbBenchSuite,
  FILES_SUITE,
  listEntireSuite,
  SUITES,
  type Suite,
} from "./suites.ts";

const SUITE_NAMES = SUITES.map(({ name }) => name);
/**
 * The fault suite measures no throughput, so it has its own procedure and result format (see
 * faults.ts).
 */
export const FAULTS = "faults";
/** The only benchmark with a concurrent writer. */
const CONCURRENT_WRITER = "readwhilewriting";

export const SUITE_FIELDS: readonly Field[] = [
  {
    flag: "--engines <name,...>",
    text: 'engines, such as "fjall@3.1.9,lsm compress=false", or groups: go, rust, c, native',
    default: "hashlog,lsm,memory,leveldb,rocksdb,lmdb,sqlite",
  },
  WORKLOAD,
  {
    flag: "--suite <name>",
    text: [...SUITE_NAMES, FAULTS].join(", "),
    default: "db_bench",
    choices: [...SUITE_NAMES, FAULTS],
  },
  { flag: "--benchmarks <name,...>", text: "benchmarks or workload files (default: the suite's)" },
];

export const DETAIL_FIELDS: readonly Field[] = [
  ...TRAFFIC_FIELDS,
  DATA_FIELD,
  { flag: "--latency <on|off>", text: "off measures throughput only", default: "on" },
  {
    flag: "--setting <engine.name=value>",
    text: "a setting of one engine (see `ringbench settings`); repeatable",
    isRepeatable: true,
  },
  { flag: "--case <n>", text: "rerun one case of --suite faults" },
  {
    flag: "--write-rate <ops>",
    text: "puts per second during readwhilewriting (default: unlimited)",
  },
  { flag: "--db-bench", text: "also run RocksDB's db_bench, if installed; needs suite db_bench" },
  {
    flag: "--db-bench-cache <size,...>",
    text: "db_bench's cache sizes: same (as --cache), default (its own) or bytes (default: same)",
    choices: ["same", "default"],
  },
  {
    flag: "--rival <command>",
    text: "also run a program that accepts db_bench's flags; repeatable",
    isRepeatable: true,
  },
  { flag: "--histogram", text: "print a latency histogram for each row, as db_bench does" },
  { flag: "--stats-interval-seconds <n>", text: "interval of progress lines on standard error" },
  { flag: "--watch", text: "print engine metrics every second on standard error" },
];

const LIST = { isList: true } as const;
const SETTINGS: AcceptedSettings = {
  seed: {},
  repeat: {},
  store: {},
  durability: LIST,
  cache: LIST,
  memory: LIST,
  workload: LIST,
  load: LIST,
  "workload.records": { default: "1000000" },
  "workload.operations": {
    defaultDescription: "the number of records, the whole trace, or as many as fit in --time",
  },
  // A file name may contain a comma.
  "workload.trace": { isList: false },
  "workload.value": { defaultDescription: "1000; 100 in suite db_bench, and 400 in ageing" },
  "load.clients": { default: "1" },
};

const OWN_FIELDS = [...SUITE_FIELDS, ...DETAIL_FIELDS, WITH_CODE];

export const ENGINES_FIELDS = new SpecFields("engines", OWN_FIELDS, {
  ...SETTINGS,
  ...CLUSTER_SETTINGS,
});

/**
 * Reads the engine settings only. `parseClusters` reads the cluster settings, with different rules.
 */
export const FIELDS_WITHOUT_CLUSTER = new SpecFields("engines", OWN_FIELDS, SETTINGS);

/** The fields of a spec that are read directly instead of as settings, with defaults applied. */
export interface EnginesSpec extends ClusterSpec {
  readonly suite: string;
  readonly dbBench?: true;
  readonly dbBenchCache?: string;
  readonly rival: readonly string[];
  /** An array is not split at commas, so a path in it may contain one. */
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
  readonly speed?: string;
  readonly store?: string;
  /** Whether to measure with a cold page cache. */
  readonly cold?: true;
  readonly memory?: string;
  readonly histogram?: true;
  /** Whether to embed the source of the user's modules in the result. */
  readonly withCode?: true;
}

export interface SuiteRequest {
  readonly spec: EnginesSpec;
  readonly suite: Suite;
  /** The settings, in the form of one part of an experiment file. */
  readonly part: CommandSettings;
  /** Each of these clusters is measured with every engine, in addition to the engine alone. */
  readonly clusters: Pick<CommandSettings, "cluster" | "keyspace" | "consistency"> | undefined;
  /** The workloads that run on each store, in order. */
  readonly benchmarks: readonly string[];
  /** The same, without those that `withReadsAfterWrites` has added. */
  readonly named: readonly string[];
  /** The traces that have been read so far. */
  readonly traces: TraceCache;
}

/** A trace has concurrent requests, which one client would have to send one after another. */
const REPLAY_CLIENTS = "16";

/** Adds the defaults that `--trace`, `--speed` and the suite imply. */
export function withImpliedDefaults(spec: Spec): Spec {
  if (spec.suite === AGEING_SUITE.name) return { records: String(AGEING_SIZES.records), ...spec };
  if (spec.trace === undefined) return spec;
  const hasClients = (spec.clients ?? spec.threads) !== undefined;
  const model = readModelSize(String(spec.trace));
  return {
    ...spec,
    suite: spec.suite ?? "patterns",
    ...(model && {
      records: spec.records ?? String(model.records),
      operations: spec.operations ?? String(model.operations),
    }),
    ...(spec.speed !== undefined && !hasClients && { clients: REPLAY_CLIENTS }),
  };
}

/** Throws UsageError, and ClusterError CLUSTER_SETTINGS for an impossible cluster. */
export function parseSuiteRequest(given: Spec): SuiteRequest {
  const spec = ENGINES_FIELDS.withDefaults<EnginesSpec>(given);
  if (spec.case !== undefined) throw new UsageError("--case requires --suite faults");
  const suite = selectSuite(spec);
  const isEntireSuite = isDbBenchRequested(spec) || given.suite !== undefined;
  const named =
    spec.benchmarks === undefined
      ? listDefaultBenchmarks(
          spec.trace,
          suite,
          isEntireSuite ? listEntireSuite(suite) : suite.defaults,
        )
      : parseBenchmarks(spec.benchmarks, suite);
  if (spec.arrivals !== undefined && spec.rate === undefined) {
    throw new UsageError("--arrivals requires --rate");
  }
  const engine = listEngineEntries(spec);
  if (spec.trace === undefined && named.includes(TRACE.name)) {
    throw new UsageError('benchmark "trace" requires --trace FILE');
  }
  if (spec.speed !== undefined && named.some((name) => name !== TRACE.name)) {
    const fix = "add --trace FILE and run no other benchmark, or use --rate";
    throw new UsageError(`--speed replays a trace at its recorded times; ${fix}`);
  }
  const benchmarks = withReadsAfterWrites(spec, named);
  const isLatencyOn = parseChoice("value of --latency", spec.latency, ["on", "off"]) === "on";
  const writeRate = spec.writeRate && parseRate("--write-rate", spec.writeRate, { min: 0.001 });
  const rival = listRivals(spec);
  const part = FIELDS_WITHOUT_CLUSTER.readSettings(spec, {
    engine,
    ...(rival.length > 0 && { rival }),
    workload: { name: benchmarks, sequence: true, value: suite.defaultValueBytes },
    load: { recordLatency: isLatencyOn, ...(writeRate && { writeRate }) },
  });
  checkUnused(spec, suite, named);
  if (named.some(isWorkloadFile) && part.load.some(({ cores }) => cores?.some((n) => n > 1))) {
    throw new UsageError("a workload file supports only one load generator; remove --cores");
  }
  // The cluster settings must be valid for every durability level.
  for (const level of listDurabilities(part, "process")) parseClusters(spec, level);
  const { cluster, keyspace, consistency } = readClusterSettings(spec);
  const clusters = spec.nodes === undefined ? undefined : { cluster, keyspace, consistency };
  const traces = new TraceCache();
  const complete = withWholeTrace(part, given, traces);
  return { spec, suite, part: complete, clusters, benchmarks, named, traces };
}

function isDbBenchRequested(spec: EnginesSpec): boolean {
  return spec.dbBench === true || spec.dbBenchCache !== undefined;
}

/** Returns the entries of the setting `rival`. Throws UsageError. */
function listRivals(spec: EnginesSpec): { command: string; cache?: string }[] {
  const hasDbBench = isDbBenchRequested(spec);
  if ((hasDbBench || spec.rival.length > 0) && spec.suite !== dbBenchSuite.name) {
    throw new UsageError(`${hasDbBench ? "--db-bench" : "--rival"} requires --suite db_bench`);
  }
  const caches = hasDbBench ? parseList("--db-bench-cache", spec.dbBenchCache ?? "same") : [];
  const own = [...new Set(caches)].map((cache) => {
    if (cache === "same") return { command: DB_BENCH };
    if (cache !== "default") parseBytes("--db-bench-cache", cache, { min: 0 });
    return { command: DB_BENCH, cache };
  });
  return [...own, ...spec.rival.map((command) => ({ command }))];
}

/**
 * Inserts `readafterwrites` before each `readrandom` that follows writes, if `--rival` is given. An
 * LSM tree reads more slowly while it is still compacting, so reads are measured both during and
 * after compaction.
 */
function withReadsAfterWrites(
  { rival, suite }: EnginesSpec,
  benchmarks: readonly string[],
): readonly string[] {
  if (rival.length === 0 || suite !== dbBenchSuite.name) return benchmarks;
  return benchmarks.flatMap((name, i, all) => {
    const previous = i === 0 ? undefined : findDbBenchmark(all[i - 1]!);
    const isWriting =
      previous?.kind === OperationKind.insert || previous?.kind === OperationKind.update;
    const isAfterWrites = isWriting && previous.shape !== "compaction";
    return name === "readrandom" && isAfterWrites ? ["readafterwrites", name] : [name];
  });
}

/**
 * Raises the default number of operations to the length of the trace. Throws UsageError if the
 * trace cannot be replayed at the requested speed.
 */
function withWholeTrace(part: CommandSettings, given: Spec, traces: TraceCache): CommandSettings {
  const workload = part.workload[0]!;
  const [file] = workload.trace ?? [];
  if (file === undefined || workload.name.some((name) => name !== TRACE.name)) return part;
  const isTimed = given.speed !== undefined;
  if (!isTimed && workload.operations !== undefined) return part;
  const trace = traces.open(file);
  const problem = isTimed ? findTimingProblem(trace, file) : undefined;
  if (problem !== undefined) throw new UsageError(`--speed: ${problem}`);
  // Without a speed, an explicit `--records` sets the operations, as for every other benchmark.
  if (workload.operations !== undefined || (!isTimed && given.records !== undefined)) return part;
  const operations = isTimed
    ? trace.length
    : Math.max(insertExpiryDeletes(trace).length, workload.records[0]!);
  return { ...part, workload: [{ ...workload, operations: [operations] }] };
}

/** Workload files can join the other suites, but not db_bench, whose benchmarks share one store. */
function selectSuite(spec: EnginesSpec): Suite {
  const suite = SUITES[SUITE_NAMES.indexOf(parseChoice("suite", spec.suite, SUITE_NAMES))]!;
  const names = spec.benchmarks === undefined ? [] : parseList("--benchmarks", spec.benchmarks);
  const file = names.find(isWorkloadFile);
  if (suite !== dbBenchSuite || file === undefined) return suite;
  if (isDbBenchRequested(spec) || spec.rival.length > 0) {
    throw new UsageError(`other programs cannot run ${file}; remove --db-bench and --rival`);
  }
  if (names.every(isWorkloadFile)) return FILES_SUITE;
  const advice = "run it alone, or with --suite ycsb or patterns";
  throw new UsageError(`${file} cannot run beside the benchmarks of db_bench; ${advice}`);
}

/** Returns the engines as an experiment file lists them. Throws UsageError. */
function listEngineEntries({ engines, setting }: EnginesSpec) {
  const variants = parseVariants(engines);
  const shared = parseSettingLists(setting, [...new Set(variants.map(({ engine }) => engine))]);
  return variants.map(({ engine: name, settings, label }) => {
    return { ...shared.get(name), ...settings, name, ...(label && { as: label }) };
  });
}

/** Throws UsageError for a flag that would have no effect. */
function checkUnused(spec: EnginesSpec, suite: Suite, benchmarks: readonly string[]): void {
  const externalStoreFlags = {
    store: spec.store,
    "db-bench": spec.dbBench,
    "db-bench-cache": spec.dbBenchCache,
    rival: spec.rival[0],
  };
  const refuse = (flag: "cold" | "memory", qualifier: string, conflictingFlags: object) => {
    const other = Object.entries(conflictingFlags).find(([, given]) => given !== undefined);
    if (spec[flag] === undefined || other === undefined) return;
    throw new UsageError(
      `--${flag} is supported only for engines${qualifier}; remove ` +
        `either --${other[0]} or --${flag}`,
    );
  };
  refuse("cold", " and --nodes clusters", externalStoreFlags);
  refuse("memory", " that run standalone, db_bench and rivals", {
    store: spec.store,
    nodes: spec.nodes,
  });
  for (const flag of ["nodes", "store"] as const) {
    if (spec[flag] === undefined || suite !== dbBenchSuite) continue;
    const fix =
      spec.benchmarks === undefined
        ? "add --suite ycsb"
        : "db_bench's benchmarks run only on single engines, so use a workload such as workloadc";
    throw new UsageError(`--${flag} requires suite ycsb or patterns; ${fix}`);
  }
  if (spec.property.length > 0 && suite === dbBenchSuite) {
    throw new UsageError("--property requires suite ycsb or patterns");
  }
  if (spec.histogram === true && spec.latency === "off") {
    throw new UsageError("--histogram requires latencies, which --latency off does not record");
  }
  if (spec.writeRate !== undefined && !benchmarks.includes(CONCURRENT_WRITER)) {
    const advice = "add it to --benchmarks, or remove --write-rate";
    throw new UsageError(
      `--write-rate applies only to ${CONCURRENT_WRITER}, which is not in this run; ${advice}`,
    );
  }
}

function parseBenchmarks(list: string, suite: Suite): string[] {
  const names = parseList("--benchmarks", list);
  const unknown = names.filter((name) => !suite.benchmarks.includes(name) && !isWorkloadFile(name));
  const advice = explainDbBenchBenchmarks(unknown);
  if (advice !== undefined) throw new UsageError(advice);
  return names.map((name) => (isWorkloadFile(name) ? name : checkBenchmark(name, suite)));
}

function checkBenchmark(name: string, suite: Suite): string {
  if (suite !== dbBenchSuite && isCatalogueName(name)) return name;
  const other = SUITES.find((candidate) => candidate.benchmarks.includes(name));
  if (other === undefined || suite.benchmarks.includes(name))
    return parseChoice("benchmark", name, suite.benchmarks);
  throw new UsageError(`benchmark ${name} belongs to --suite ${other.name}, not to ${suite.name}`);
}

/**
 * Returns the default benchmarks: only `trace` if a trace file is given, and otherwise the defaults
 * without `trace`.
 */
function listDefaultBenchmarks(
  file: string | undefined,
  suite: Suite,
  defaults: readonly string[],
): readonly string[] {
  if (file === undefined) return defaults.filter((name) => name !== TRACE.name);
  if (suite.benchmarks.includes(TRACE.name)) return [TRACE.name];
  throw new UsageError("--trace requires suite patterns; remove --suite");
}
