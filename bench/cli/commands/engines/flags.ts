// The flags of `ringbench engines`, and what they ask for.

import { Command } from "commander";
import { engineNames } from "../../../../engines/registry.ts";
import { FAULT_NAMES } from "../../../../reports/model/fault-kinds.ts";
import { PATTERNS } from "../../../../workloads/catalogue.ts";
import { findDbBenchmark } from "../../../../workloads/db-bench/benchmarks.ts";
import { TRACE } from "../../../../workloads/patterns/trace.ts";
import { dbBenchSuite } from "../../../run/db-bench-suite.ts";
import { KEEP } from "../../../run/kept-folder.ts";
import type { Suite, SuiteSettings } from "../../../run/suite.ts";
import { SUITES } from "../../../run/suites.ts";
import { parseEngines, parseSettingLists } from "../../../spec/engine-list.ts";
import { parseRate } from "../../../spec/numbers.ts";
import type { AskedSettings } from "../../../spec/table.ts";
import { oneOf, parseList, UsageError } from "../../../system/usage.ts";
import { addClusterFlags, type ClusterFlags } from "../../flags/cluster-flags.ts";
import { COUNT_FLAGS, explainDbBenchBenchmarks, isInteger } from "../../flags/db-bench-names.ts";
import { WITH_CODE } from "../../flags/repeatable.ts";
import { collect, SettingFlags } from "../../flags/setting-flags.ts";
import type { FaultFlags } from "./fault-suite.ts";
import { type NativeFlags, withReadsAfterWrites } from "./native-stores.ts";

const SUITE_NAMES = SUITES.map(({ name }) => name);
/** Has no throughput, and so is no suite like the others. */
export const FAULTS = "faults";
const FAULT_FLAGS: ReadonlySet<string> = new Set([
  ...["suite", "engines", "benchmarks", "durability", "setting", "seed", "time", "case"],
  ...["maxTime", "dir", "save", "out", "json", "schema"],
]);

/** The only benchmark with a concurrent writer. */
const WRITER_BESIDE = "readwhilewriting";
const DEFAULT_ENGINES = "hashlog,lsm,memory,leveldb,rocksdb,lmdb,sqlite";

const LIST = { isList: true } as const;
const SETTINGS = new SettingFlags({
  ...{ seed: {}, repeat: {}, store: {}, durability: LIST, cache: LIST, memory: LIST },
  ...{ workload: LIST, load: LIST },
  "workload.records": { default: "1000000" },
  "workload.operations": { otherwise: "as many as records" },
  // The name of a file may have a comma.
  "workload.trace": { isList: false },
  "workload.value": { otherwise: "1000, in suite db_bench 100" },
  "load.clients": { default: "1" },
});

const EXAMPLE = `
Examples:
  $ ringbench engines --engines hashlog,leveldb --benchmarks fillrandom,readrandom,readseq
  $ ringbench engines --suite ycsb --benchmarks workloada,workloadc --repeat 3 --out results/ab
  $ ringbench engines --engines lmdb --durability group --clients 64 --json
  $ ringbench engines --engines lsm,hashlog --suite ycsb --value 400,1KiB --clients 1,16
  $ ringbench engines --engines memory --suite ycsb --rate 20000 --arrivals poisson
  $ ringbench engines --engines hashlog --benchmarks overwrite --records 5000000 --watch
  $ ringbench engines --engines hashlog,rocksdb --suite db_bench --db-bench --repeat 3
  $ ringbench engines --benchmarks fillrandom,readrandom --db-bench-cache same,default,1GiB
  $ ringbench engines --engines lsm --rival "/tmp/rivals/rival --engine=fjall" --repeat 3
  $ ringbench engines --benchmarks overwrite --histogram --stats-interval-seconds 5
  $ ringbench engines --suite patterns --benchmarks queue --property peeklength=100
  $ ringbench engines --engines memory,lsm --suite ycsb --nodes 3 --r 1,2 --w 1,2 --clients 64

Engines: ${engineNames().join(", ")}, or the path or package of your own.
${SUITES.map((suite) => `Benchmarks of ${suite.name}: ${suite.benchmarks.join(", ")}.`).join("\n")}
${PATTERNS.map(({ name, description }) => `  ${name}: ${description}`).join("\n")}
Benchmarks of faults: ${FAULT_NAMES.join(", ")}.
Benchmarks can be listed twice: readrandom,readrandom gives readrandom and readrandom#2. To repeat
all runs use --repeat.
Without --suite and --db-bench only ${dbBenchSuite.defaults.join(", ")} run.
With --rival, a readrandom after writes is also measured during compactions (readafterwrites).
Engine null stores nothing, and measures the harness.
With --nodes every engine also runs as a cluster in this process; not in suite db_bench.
Sources and properties of the workloads: docs/workloads.md.
Settings of the engines, and their defaults: \`ringbench settings\`, or docs/settings.md.
Most settings take several values, as --value 400,1KiB; all combinations are measured.`;

export interface EnginesFlags extends NativeFlags, ClusterFlags, Omit<FaultFlags, "benchmarks"> {
  readonly benchmarks?: string;
  readonly property: readonly string[];
  readonly trace?: string;
  readonly latency: string;
  readonly keep?: string;
  readonly writeRate?: string;
  readonly rate?: string;
  readonly arrivals?: string;
  readonly store?: string;
  readonly reads?: string;
  readonly writes?: string;
  readonly cold?: true;
  readonly memory?: string;
  readonly histogram?: true;
  readonly statsIntervalSeconds?: string;
  readonly watch?: true;
}

/** The command without its action. */
export function enginesCommand(): Command {
  const command = new Command("engines")
    .option("--engines <name,...>", "which, separated by commas", DEFAULT_ENGINES)
    .option("--suite <name>", [...SUITE_NAMES, FAULTS].join(", "), "db_bench")
    .option("--benchmarks <name,...>", "which, in this order (default: those of the suite)");
  SETTINGS.addTo(command)
    .option("--latency <on|off>", "off measures throughput alone", "on")
    .option(
      "--setting <engine.name=value>",
      "a setting of one engine, as `ringbench settings` lists them; repeatable",
      collect,
      [],
    )
    .option("--case <n>", "repeat one case of --suite faults")
    .option("--write-rate <ops>", "puts per second during readwhilewriting (default: unlimited)")
    .option("--db-bench", "RocksDB's own db_bench too, where it is installed; suite db_bench")
    .option(
      "--db-bench-cache <size,...>",
      "its cache: same (as --cache), default (its own), bytes; or several (default: same)",
    )
    .option("--rival <command>", "a program that takes db_bench's flags; repeatable", collect, [])
    .option("--histogram", "latencies of each row in buckets, as db_bench prints them")
    .option("--stats-interval-seconds <n>", "interval of progress lines on standard error")
    .option("--watch", "print engine metrics every second on standard error")
    .option("--dir <dir>", "where the data goes, removed at the end (default: --out, or results)")
    .option(...KEEP)
    .option("--save <file>", "save the command as an experiment file")
    .option(...WITH_CODE)
    .option("--out <dir>", "write the report there")
    .option("--json", "one JSON document on standard output")
    .option("--schema", "print the JSON Schema of the document of --suite faults");
  return addClusterFlags(command).addHelpText("after", EXAMPLE);
}

/** Throws UsageError for a flag that would have no effect. */
export function checkFaultFlags(command: Command): void {
  const given = command.options.filter((option) => {
    return command.getOptionValueSource(option.attributeName()) === "cli";
  });
  const idle = given.find((option) => !FAULT_FLAGS.has(option.attributeName()));
  if (idle !== undefined) throw new UsageError(`${idle.long} has no effect in --suite faults`);
}

/** Throws UsageError for a flag that would have no effect. */
function checkUnused(flags: EnginesFlags, suite: Suite, benchmarks: readonly string[]): void {
  const others = {
    ...{ store: flags.store, "db-bench": flags.dbBench, "db-bench-cache": flags.dbBenchCache },
    rival: flags.rival[0],
  };
  const refuse = (flag: "cold" | "memory", why: string, beside: object) => {
    const other = Object.entries(beside).find(([, given]) => given !== undefined);
    if (flags[flag] === undefined || other === undefined) return;
    throw new UsageError(`--${flag} is for engines${why}: leave --${other[0]} out, or --${flag}`);
  };
  refuse("cold", ", and clusters of --nodes", others);
  refuse("memory", " alone", { ...others, nodes: flags.nodes });
  for (const flag of ["nodes", "store"] as const) {
    if (flags[flag] === undefined || suite !== dbBenchSuite) continue;
    throw new UsageError(`--${flag} is for suites ycsb and patterns: add --suite ycsb`);
  }
  if (flags.property.length > 0 && suite === dbBenchSuite) {
    throw new UsageError("--property is for suites ycsb and patterns");
  }
  const isFilled = suite !== dbBenchSuite || findDbBenchmark(benchmarks[0]!).store === "filled";
  if (flags.keep !== undefined && !isFilled) {
    const what = `--keep is for loaded records, and ${benchmarks[0]} begins without any`;
    throw new UsageError(`${what}: name others in --benchmarks, or leave --keep out`);
  }
  if (flags.histogram === true && flags.latency === "off") {
    throw new UsageError("--histogram needs latencies, and --latency off takes none");
  }
  if (flags.writeRate !== undefined && !benchmarks.includes(WRITER_BESIDE)) {
    const cure = `add it to --benchmarks, or leave --write-rate out`;
    throw new UsageError(`--write-rate is for ${WRITER_BESIDE}, which is not in this run; ${cure}`);
  }
}

// The suite and its settings

/** Throws UsageError with the nearest name for a suite that does not exist. */
function suiteOf(given: string): Suite {
  return SUITES[SUITE_NAMES.indexOf(oneOf("suite", given, SUITE_NAMES))]!;
}

export interface AskedSuite {
  readonly suite: Suite;
  /** What the flags of settings ask for, as a part of an experiment file. */
  readonly part: AskedSettings;
  /** What the others ask for, which is the same for each run. */
  readonly common: Pick<SuiteSettings, "benchmarks" | "seed" | "latency" | "writerOpsPerSec">;
}

/** Throws UsageError. @param all runs the whole suite, and not its defaults, if none are named. */
export function askedSuite(flags: EnginesFlags, all: boolean): AskedSuite {
  const suite = suiteOf(flags.suite);
  const unnamed = all ? suite.benchmarks : suite.defaults;
  const named =
    flags.benchmarks === undefined
      ? unnamedOf(flags.trace, suite, unnamed)
      : parseBenchmarks(flags.benchmarks, suite);
  checkCountFlags(flags);
  if (flags.arrivals !== undefined && flags.rate === undefined) {
    throw new UsageError("--arrivals needs --rate");
  }
  const engines = parseEngines("--engines", flags.engines);
  const engineSettings = parseSettingLists(flags.setting, engines);
  if (flags.trace === undefined && named.includes(TRACE.name)) {
    throw new UsageError("benchmark trace needs --trace FILE");
  }
  const part = SETTINGS.read(flags, {
    engine: engines.map((name) => ({ ...engineSettings.get(name), name })),
    workload: { name: named, value: suite.defaultValueBytes },
  });
  checkUnused(flags, suite, named);
  const common = {
    benchmarks: withReadsAfterWrites(flags, named),
    latency: oneOf("value of --latency", flags.latency, ["on", "off"]) === "on",
    seed: part.seed,
    ...(flags.writeRate === undefined
      ? {}
      : { writerOpsPerSec: parseRate("--write-rate", flags.writeRate, { min: 0.001 }) }),
  };
  return { suite, part, common };
}

/** Throws UsageError. */
export function askedOfFaults(flags: EnginesFlags): AskedSettings {
  const part = SETTINGS.read(flags, { workload: { name: FAULTS } });
  const { time = [] } = part.workload[0]!;
  if (part.durability.length === 1 && time.length < 2) return part;
  throw new UsageError("--suite faults takes one --durability, and one --time");
}

function parseBenchmarks(list: string, suite: Suite): string[] {
  const names = parseList("--benchmarks", list);
  const advice = explainDbBenchBenchmarks(names.filter((name) => !suite.benchmarks.includes(name)));
  if (advice !== undefined) throw new UsageError(advice);
  return names.map((name) => benchmarkOf(name, suite));
}

/** Throws UsageError for db_bench's `--reads=N` or `--writes=N`, which the parser accepts. */
function checkCountFlags(flags: EnginesFlags): void {
  const name = COUNT_FLAGS.find((each) => isInteger(flags[each]));
  if (name === undefined || flags.store !== undefined) return;
  const what = `--${name} is the consistency level of a --store here`;
  throw new UsageError(`${what}; in a command from db_bench, replace --${name} with --operations`);
}

function benchmarkOf(name: string, suite: Suite): string {
  const other = SUITES.find((each) => each.benchmarks.includes(name));
  if (other === undefined || suite.benchmarks.includes(name))
    return oneOf("benchmark", name, suite.benchmarks);
  throw new UsageError(`benchmark ${name} is of --suite ${other.name}, not of ${suite.name}`);
}

/** The default benchmarks: `trace` is the only one with a file, and none without. */
function unnamedOf(
  file: string | undefined,
  suite: Suite,
  unnamed: readonly string[],
): readonly string[] {
  if (file === undefined) return unnamed.filter((name) => name !== TRACE.name);
  if (suite.benchmarks.includes(TRACE.name)) return [TRACE.name];
  throw new UsageError("--trace is for suite patterns: add --suite patterns");
}
