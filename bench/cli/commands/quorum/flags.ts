// The flags of `ringbench quorum`, and the questions that they ask: one for each combination of the
// values that were listed.

import { Command } from "commander";
import type { ConflictMode } from "../../../../cluster/keyspace.ts";
import { LEVELS, type Level } from "../../../../cluster/replication/consistency.ts";
import { workloadNamed } from "../../../../workloads/catalogue.ts";
import { CENTRE } from "../../../measure/centres.ts";
import type { QuorumWishes } from "../../../methods/quorum/advice.ts";
import { inOrder, type Quorum, whyImpossible } from "../../../methods/quorum/pairs.ts";
import { type Combination, onlyCombination, onlyRun } from "../../../plan/combinations.ts";
import { distinctRuns, type Factors } from "../../../plan/plan.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import { combineFlags } from "../../../spec/combine-lists.ts";
import { modelOf } from "../../../spec/latency-model.ts";
import {
  parseCentres,
  parseCount,
  parseDuration,
  parseNumber,
  parseTimeIn,
} from "../../../spec/numbers.ts";
import {
  LATENCY_MODEL_NAMES,
  type LatencyModel,
  PUBLISHED_MODELS,
} from "../../../staleness/latency-model.ts";
import { type MeasuredCluster, totalOf } from "../../../stores/measured-cluster.ts";
import { oneOf, parseList, UsageError } from "../../../system/usage.ts";
import { WITH_CODE } from "../../flags/repeatable.ts";
import { collect, SettingFlags } from "../../flags/setting-flags.ts";
import type { PredictFlags } from "./predict.ts";
import type { GivenLevels } from "./survey.ts";

const modelLine = ([name, { description }]: [string, LatencyModel]) =>
  `  ${name.padEnd(9)}  ${description}`;

const EXAMPLE = `
Examples:
  $ ringbench quorum --latency wan
  $ ringbench quorum --n 3 --latency lnkd-disk --p99 50 --staleness 0.001 --survive nodes=1
  $ ringbench quorum --n 5 --target process --engine lsm --workload workloada --out results/quorum
  $ ringbench quorum --dc eu:3,us:3,ap:3 --wan 40ms --staleness 0 --survive dc=1
  $ ringbench quorum --dc eu:3,us:3,ap:3 --wan 40ms --survive dc=1 --survive nodes=2 --durable
  $ ringbench quorum --dc eu:3,us:3 --wan 40ms --read-level LOCAL_QUORUM --write-level EACH_QUORUM
  $ ringbench quorum --clients 16,64 --value 100,10KiB --p99 50
  $ ringbench quorum --predict --latency lnkd-ssd
  $ ringbench quorum --predict --latency measured.csv --seed 7

Real nodes are asked with every R and W, in virtual time unless --target says otherwise; reads that
missed a write are counted, and stand beside what the model expects of the same latencies.
With --dc clients sit in every data centre, and levels are asked for instead of R and W; of their
pairs those are left out that cannot be the best.
Several values, as --clients 16,64, give one answer for each, and for each combination of them.
How to choose: docs/quorums.md. The model: docs/pbs.md.

Latencies:
  lan        machines in a rack
${[...PUBLISHED_MODELS].map(modelLine).join("\n")}
or a file of measured ones, sorted, each leg from quantile 0 to 1, one way in milliseconds:
  leg,quantile,latencyMs
  W,0,0.2
  W,0.999,3.1
  W,1,11.8
and so on for A, R and S (a write, its acknowledgement, a read, its response; or WA and RS:
round trips, which are halved).`;

const LIST = { isList: true } as const;
const SETTINGS = new SettingFlags({
  seed: {},
  memory: LIST,
  ...{ workload: LIST, "workload.warmup": false, "workload.time": false, "workload.trace": false },
  "workload.records": { default: "1000" },
  "workload.operations": { default: "20000" },
  "workload.value": { default: "100" },
  ...{ load: LIST, "load.rate": false, "load.arrivals": false, "load.cores": false },
  "load.clients": { default: "64" },
});

/** The command without its action. */
export function quorumCommand(): Command {
  return SETTINGS.addTo(
    new Command("quorum")
      .option("--n <n>", "replicas of a key; with --dc in each data centre", "3")
      .option("--dc <name:n,...>", "data centres with their nodes: levels instead of R and W")
      .option("--read-level <level,...>", "only these levels for reads: LOCAL_QUORUM")
      .option("--write-level <level,...>", "the same for writes")
      .option("--wan <time>", "one-way latency between data centres in virtual time (default: 0)")
      .option(
        "--target <target>",
        "sim: virtual time; process, processes; or HOST:PORT,... of a cluster that runs",
        "sim",
      )
      .option("--latency <name|file>", `${LATENCY_MODEL_NAMES.join(", ")}, or a file`, "lnkd-ssd")
      .option("--workload <name>", "as `engines --help --all` lists them", "write-read")
      .option("--engine <name>", "under every node", "memory")
      .option("--conflicts <mode>", "lww, dvv or vector-clock", "lww")
      .option("--p99 <ms>", "limit for the 99th percentile of reads and writes")
      .option("--read-p99 <ms>", "the same for reads only")
      .option("--write-p99 <ms>", "the same for writes only")
      .option("--staleness <fraction>", "maximum share of stale reads, 0 to 1")
      .option(
        "--survive <nodes=n|dc=n>",
        "failed replicas, or data centres, that requests must tolerate; repeatable",
        collect,
        [],
      )
      .option("--durable", "acknowledged writes must survive each loss of --survive too")
      .option("--save <file>", "save the command as an experiment file")
      .option(...WITH_CODE)
      .option("--out <dir>", "write a report there")
      .option("--predict", "use only the model, without a cluster")
      .option("--samples <n>", "with --predict (default: 1,000,000, fewer above 3 replicas)")
      .option("--json", "one JSON document on standard output")
      .option("--schema", "print the JSON Schema of that document, and nothing else")
      .addHelpText("after", EXAMPLE),
  );
}

export interface SweepFlags {
  readonly n: string;
  readonly dc?: string;
  readonly wan?: string;
  readonly target: string;
  readonly latency: string;
  readonly workload: string;
  readonly engine: string;
  readonly conflicts: string;
  readonly readLevel?: string;
  readonly writeLevel?: string;
  readonly p99?: string;
  readonly readP99?: string;
  readonly writeP99?: string;
  readonly staleness?: string;
  readonly survive: readonly string[];
  readonly durable?: true;
  readonly out?: string;
  readonly json?: true;
}

export interface QuorumFlags extends SweepFlags, Omit<PredictFlags, "seed"> {
  readonly predict?: true;
  readonly schema?: true;
}

/** Throws UsageError. */
export function seedOf(flags: QuorumFlags): number {
  return SETTINGS.read(flags, { workload: { name: flags.workload } }).seed;
}

/** All other flags have no effect with `--predict`. */
const OF_PREDICTIONS = ["predict", "n", "latency", "samples", "seed", "save", "json", "schema"];

/** Throws UsageError for a flag that would have no effect. */
export function checkUnused(flags: QuorumFlags, given: readonly string[]): void {
  const { predict, target, dc } = flags;
  const isGiven = (name: string) => given.includes(name);
  const unused = predict ? given.find((name) => !OF_PREDICTIONS.includes(name)) : undefined;
  if (unused !== undefined) {
    throw new UsageError(`--${unused} is for measuring, and --predict asks the model alone`);
  }
  if (isGiven("durable") && !isGiven("survive")) {
    throw new UsageError(
      "--durable needs the loss that writes must survive: add --survive nodes=1 or --survive dc=1",
    );
  }
  if (isGiven("wan") && dc === undefined) {
    throw new UsageError("--wan is the way between data centres: name them, as --dc eu:3,us:3");
  }
  if (target === "process" && dc !== undefined) {
    throw new UsageError("--target process has one data centre: give sim or processes with --dc");
  }
  if (target !== "sim" && isGiven("wan")) {
    throw new UsageError(`--wan is for virtual time: nobody is far on target ${target}`);
  }
  if (target !== "sim" && isGiven("latency")) {
    throw new UsageError(
      `--latency is for virtual time: target ${target} has latencies of its own`,
    );
  }
}

const REPLICAS_MAX = 9;
/** The range of `cluster.wan` in an experiment file, in milliseconds. */
const WAN_RANGE = { min: 0, max: 60_000 };
const CONFLICTS: readonly ConflictMode[] = ["lww", "dvv", "vector-clock"];
const TARGETS = ["sim", "process", "processes"] as const;
const ADDRESS = /^[^\s/,]+:\d+$/;

/** The quorums to measure with one value of each flag. */
export interface Question {
  readonly flags: SweepFlags;
  /** The flags in which it differs from other questions; empty for one alone. */
  readonly factors: Factors;
  readonly runOf: (quorum: Quorum) => PlannedRun;
  /** One of its runs, for what they have in common. */
  readonly run: PlannedRun;
  readonly cluster: MeasuredCluster;
  /** Undefined for R and W as counts. */
  readonly levels: GivenLevels | undefined;
  readonly wishes: QuorumWishes;
}

/** Combines one value of each flag with one of every other. Throws UsageError. */
export function questionsOf(flags: SweepFlags): Question[] {
  const all = distinctRuns(
    combineFlags(flags, isList).map(({ flags }) => {
      const { combination, runOf } = plan(flags);
      const run = runOf(ONE_OF_EACH);
      const cluster = run.cluster!;
      const [levels, wishes] = [levelsOf(flags, cluster), wishesOf(flags, cluster)];
      return { flags, combination, runOf, run, cluster, levels, wishes };
    }),
  );
  // There are as many nodes as --n or --dc say.
  return all.map(({ factors: { nodes: _, ...factors }, ...question }) => ({
    ...question,
    factors,
  }));
}

const LISTS: ReadonlySet<string> = new Set(["n", "workload", "conflicts"]);

function isList(name: string, text: string): boolean {
  // The name of a file may have a comma.
  const isModels = () => parseList("--latency", text).every((each) => MODELS.has(each));
  return LISTS.has(name) || SETTINGS.isList(name) || (name === "latency" && isModels());
}

const MODELS: ReadonlySet<string> = new Set(LATENCY_MODEL_NAMES);

const ONE_OF_EACH: Quorum = { read: { count: 1 }, write: { count: 1 } };

/** The run of a quorum, by the flags with one value each. */
function plan(flags: SweepFlags): Pick<Question, "runOf"> & { readonly combination: Combination } {
  const where = targetOf(flags);
  const part = SETTINGS.read(flags, { workload: { name: flags.workload } }, where.target);
  const asked = onlyRun(part);
  const workload = { ...asked.workload, warmupOperations: 0 };
  const { seed } = part;
  if (flags.dc !== undefined && flags.latency === "wan") {
    throw new UsageError("--latency wan has nodes that are far of its own: with --dc give --wan");
  }
  // Rejects an invalid model or workload before the first run.
  modelOf(flags.latency);
  const { trace: _, ...sizes } = workload;
  workloadNamed(flags.workload, { ...sizes, clients: asked.clients, seed });
  const n = parseCount("--n", flags.n, { min: 1, max: REPLICAS_MAX });
  const nodes = flags.dc === undefined ? { [CENTRE]: n } : parseCentres(flags.dc);
  const replicas = Object.fromEntries(
    Object.entries(nodes).map(([dc, count]) => [dc, Math.min(n, count)]),
  );
  const wanMs = flags.wan === undefined ? 0 : parseDuration("--wan", flags.wan, WAN_RANGE);
  const conflicts = oneOf("value of --conflicts", flags.conflicts, CONFLICTS);
  const runOf = (quorum: Quorum): PlannedRun => ({
    ...{ ...asked, index: 0, repeat: 1, seed, ...where, engine: flags.engine, workload },
    cluster: {
      ...{ nodes, replicas, ...quorum, conflicts, sloppy: false, wanMs },
      // The prediction beside the measured staleness applies only to such reads.
      ...{ fanOut: "all", repair: "off" },
      ...(where.target === "sim" ? { latency: flags.latency } : {}),
    },
  });
  return { runOf, combination: onlyCombination(part) };
}

/** Every R and W, ordered by R and then W. */
export function everyCount(n: number): Quorum[] {
  const counts = Array.from({ length: n }, (_, i) => ({ count: i + 1 }));
  return counts.flatMap((read) => counts.map((write) => ({ read, write })));
}

/** Undefined for R and W as counts. Throws UsageError for levels that cannot be. */
function levelsOf(
  { dc, readLevel, writeLevel }: SweepFlags,
  { replicas }: MeasuredCluster,
): GivenLevels | undefined {
  if (dc === undefined && readLevel === undefined && writeLevel === undefined) return undefined;
  const parse = (flag: string, text: string | undefined, operation: "read" | "write") => {
    if (text === undefined) return undefined;
    const levels = parseList(flag, text).map((name): Level => {
      const level = oneOf(`level in ${flag}`, name.toUpperCase(), LEVELS);
      const problem = whyImpossible(replicas, level, operation);
      if (problem !== undefined) throw new UsageError(`${flag} ${name}: ${problem}`);
      return level;
    });
    return inOrder([...new Set(levels)]);
  };
  return {
    reads: parse("--read-level", readLevel, "read"),
    writes: parse("--write-level", writeLevel, "write"),
  };
}

/** The name of a target, or the addresses of a running cluster. */
function targetOf({ target }: SweepFlags): Pick<PlannedRun, "target" | "addresses"> {
  const addresses = target.split(",").map((part) => part.trim());
  if (addresses.every((part) => ADDRESS.test(part))) return { target: "remote", addresses };
  const name = TARGETS.find((each) => each === target);
  if (name !== undefined) return { target: name };
  throw new UsageError(`--target ${target}: give ${TARGETS.join(", ")}, or HOST:PORT,... of nodes`);
}

/** Parses the requirements; absent flags require nothing. */
function wishesOf(flags: SweepFlags, cluster: MeasuredCluster): QuorumWishes {
  const { p99, readP99, writeP99, staleness, durable } = flags;
  const limits = [
    ["p99Ns", "--p99", p99],
    ["readP99Ns", "--read-p99", readP99],
    ["writeP99Ns", "--write-p99", writeP99],
  ] as const;
  const given = limits.flatMap(([name, flag, text]) => {
    return text === undefined ? [] : [[name, 1e6 * parseTimeIn("ms", flag, text, { min: 0 })]];
  });
  return {
    ...Object.fromEntries(given),
    ...(staleness === undefined ? {} : { staleness: stalenessOf(staleness) }),
    ...parseLosses(flags, cluster),
    ...(durable && { durable }),
  };
}

/** Each `--survive` must hold separately, so the largest loss of each kind decides. */
function parseLosses(flags: SweepFlags, cluster: MeasuredCluster): QuorumWishes {
  const losses = flags.survive.map((text) => survivalOf(text, flags, cluster));
  const largest = (["surviveNodes", "surviveCentres"] as const).flatMap((kind) => {
    const counts = losses.flatMap((loss) => loss[kind] ?? []);
    return counts.length === 0 ? [] : [[kind, Math.max(...counts)]];
  });
  return Object.fromEntries(largest);
}

/** A fraction, or as `0.1%`, which is how it is printed. */
function stalenessOf(text: string): number {
  const [, percent] = /^(.*?)\s*%$/.exec(text) ?? [];
  if (percent === undefined) return parseNumber("--staleness", text, { min: 0, max: 1 });
  return parseNumber("--staleness", percent, { min: 0, max: 100 }) / 100;
}

function survivalOf(
  survive: string,
  { dc }: SweepFlags,
  { replicas }: MeasuredCluster,
): QuorumWishes {
  if (survive.includes(",")) {
    const separate = survive.split(",").map((loss) => `--survive ${loss.trim()}`);
    throw new UsageError(`--survive ${survive} names several losses: write ${separate.join(" ")}`);
  }
  const [, what, digits] = /^(nodes|dc)=(\d+)$/.exec(survive) ?? [];
  const count = Number(digits);
  const counts = Object.values(replicas);
  const all = totalOf(replicas);
  if (what === "nodes" && count < all) return { surviveNodes: count };
  if (what === "dc" && dc !== undefined && count < counts.length) return { surviveCentres: count };
  const cure =
    dc === undefined
      ? "write nodes=1 or more, and fewer than --n"
      : `give nodes=1 to nodes=${all - 1}, or dc=1 and fewer than --dc has`;
  throw new UsageError(`--survive ${survive}: ${cure}`);
}
