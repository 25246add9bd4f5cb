// Expands the spec of `quorum` into questions. A question is one combination of the values that the
// spec lists, for which the command finds the best quorum.

import type { ConflictMode } from "../../../cluster/keyspace.ts";
import { LEVELS, type Level } from "../../../cluster/replication/consistency.ts";
import { formatCountWithNoun } from "../../../reports/format.ts";
import { redactPasswords } from "../../../reports/redaction/commands.ts";
import { DEFAULT_CENTRE } from "../../measure/loops/centres.ts";
import { deduplicateRuns, type Factors } from "../../plan/factors.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { combineFlags } from "../../spec/combine-lists.ts";
import {
  formatVariant,
  markVersion,
  parseUnlabelledVariant,
  splitEngineName,
} from "../../spec/engine-list.ts";
import { loadLatencyModel } from "../../spec/latency-model.ts";
import {
  parseCount,
  parseDataCentres,
  parseDuration,
  parseNumber,
  parseTimeIn,
  parseValues,
} from "../../spec/numbers.ts";
import { isCassandraAddress } from "../../spec/store-addresses.ts";
import { findWorkloadKind, type WorkloadSource } from "../../spec/workload-source.ts";
import { LATENCY_MODEL_NAMES } from "../../staleness/latency-model.ts";
import { type MeasuredCluster, sumCentreCounts } from "../../stores/cluster/measured-cluster.ts";
import { TraceCache } from "../../system/input/trace-source.ts";
import { parseChoice, parseList, UsageError } from "../../system/usage.ts";
import { isSimulated } from "../../targets.ts";
import type { QuorumRequirements } from "./advice.ts";
import { assignCosts } from "./costs.ts";
import { explainImpossibleLevel, type Quorum, sortLevels } from "./pairs.ts";
import { OWN_CLUSTERS, QUORUM_FIELDS, type QuorumValues } from "./spec.ts";
import { planWorkload } from "./workload.ts";

const REPLICAS_MAX = 9;
const REPEATS_MAX = 100;
/** At the default sizes, this many combinations take hours. */
const COMBINATIONS_MAX = 256;
/** The range of `cluster.wan` in an experiment file, in milliseconds. */
const WAN_RANGE = { min: 0, max: 60_000 };
const CONFLICTS: readonly ConflictMode[] = ["lww", "dvv", "vector-clock"];
const ADDRESS = /^[^\s/,]+:\d+$/;

/** The consistency levels that the user gave, weakest first. An absent list means all levels. */
export interface GivenLevels {
  readonly reads?: readonly Level[] | undefined;
  readonly writes?: readonly Level[] | undefined;
  /** Whether reads and writes always have the same level, so that the two lists are equal. */
  readonly isTied?: true;
}

/** One combination of field values, for which the quorums are measured and compared. */
export interface Question {
  readonly values: QuorumValues;
  /** The settings that distinguish this question from the others; empty if it is the only one. */
  readonly factors: Factors;
  readonly source: WorkloadSource;
  readonly planRun: (quorum: Quorum) => PlannedRun;
  /** A representative run, for reading the settings that all runs of the question share. */
  readonly run: PlannedRun;
  readonly cluster: MeasuredCluster;
  /** Undefined if R and W are replica counts instead of levels. */
  readonly levels: GivenLevels | undefined;
  readonly requirements: QuorumRequirements;
  /** The number of fresh clusters on which each setting is measured. */
  readonly repeats: number;
  /** At a fixed rate: the number of clients that would not limit the load. */
  readonly clientsNeeded: number | undefined;
}

/**
 * Returns one question for each combination of field values. Rejects with UsageError.
 *
 * @param redirect adapts each run to a database that has the same replicas
 */
export async function parseQuestions(
  values: QuorumValues,
  redirect = (run: PlannedRun) => run,
): Promise<Question[]> {
  const combinations = combineFlags(values, isList, COMBINATIONS_MAX);
  const repeats = parseCount("--repeat", values.repeat ?? "1", { min: 1, max: REPEATS_MAX });
  const traces = new TraceCache();
  const variants = parseList("--engine", values.engine).map(parseUnlabelledVariant);
  const engines = [...new Set(variants.map(({ engine }) => engine))];
  const costs = isSimulated(values)
    ? await assignCosts(values.costs ?? "auto", engines)
    : undefined;
  const names = new Set(parseList("--workload", values.workload));
  const hasFiles = names.size > 1 && [...names].some((name) => findWorkloadKind(name) !== "name");
  const parsing = combinations.map(async ({ flags }) => {
    const { engine } = parseUnlabelledVariant(flags.engine);
    const values = { ...flags, ...(costs && { costs: costs.get(engine)! }) };
    const planned = await planCombination(values, traces);
    const planRun = (quorum: Quorum) => redirect(markVersion(planned.planRun(quorum), engines));
    const run = planRun(R1_W1);
    const cluster = run.cluster!;
    const levels = parseLevels(values, cluster);
    const requirements = parseRequirements(values, cluster);
    // The name of a file stands for all the settings that come from it.
    const alias = hasFiles && { "workload.as": values.workload };
    const combination = { ...planned.combination, ...alias };
    return { ...planned, planRun, combination, values, run, cluster, levels, requirements };
  });
  const all = deduplicateRuns(await Promise.all(parsing));
  // The factor `engine` has the settings already.
  const settings = variants.flatMap(({ engine, settings }) => {
    return Object.keys(settings).map((name) => `${splitEngineName(engine).engine}.${name}`);
  });
  const derived = [...listDerivedFactors(values), ...settings];
  return all.map((question) => {
    const own = Object.entries(question.factors).filter(([name]) => !derived.includes(name));
    return { ...question, repeats, factors: Object.fromEntries(own) };
  });
}

/** Returns the factors that the questions of one answer share (sizing.ts). */
export function getSharedFactors({ factors }: Question): Factors {
  const { engine: _, nodes: __, ...shared } = factors;
  return shared;
}

/** Returns the name of the engine, with the settings that the user gave it. */
export function nameEngine({ run }: Question): string {
  return run.as ?? run.engine;
}

export function countNodes({ cluster }: Question): number {
  return sumCentreCounts(cluster.nodes);
}

/** Returns the settings that vary only as a consequence of others. */
function listDerivedFactors(values: QuorumValues): string[] {
  const lists = findLists(values);
  const hasClients = lists.some((name) => ["clients", "threads"].includes(name));
  const sizes = ["operations", "records", ...(hasClients ? [] : ["clients"])];
  const unlisted = ["nodes", ...(values.rate === undefined ? [] : sizes)];
  return ["costs", ...unlisted.filter((name) => !lists.includes(name))];
}

/** Returns the name and the number of values of each field that has several. */
function findLists(values: QuorumValues): string[] {
  return Object.entries(values).flatMap(([name, text]) => {
    if (typeof text !== "string" || !isList(name, text)) return [];
    const { size } = new Set(parseValues(`--${name}`, text));
    return size > 1 ? [name] : [];
  });
}

const LIST_FIELDS: ReadonlySet<string> = new Set(["n", "workload", "engine", "conflicts"]);

function isList(name: string, text: string): boolean {
  // A file name may contain a comma.
  const isModelList = () => parseList("--latency", text).every((model) => MODELS.has(model));
  return (
    LIST_FIELDS.has(name) || QUORUM_FIELDS.isList(name) || (name === "latency" && isModelList())
  );
}

const MODELS: ReadonlySet<string> = new Set(LATENCY_MODEL_NAMES);

const R1_W1: Quorum = { read: { count: 1 }, write: { count: 1 } };

/** Plans the runs of a question, whose fields have one value each. */
async function planCombination(values: QuorumValues, traces: TraceCache) {
  const targetSettings = parseTarget(values);
  const { target } = targetSettings;
  if (values.dc !== undefined && values.latency === "wan") {
    throw new UsageError(
      "--latency wan already models distant nodes and cannot be " +
        "combined with --dc; use --wan instead",
    );
  }
  // Rejects an invalid model before the first run.
  const { remoteMs } = loadLatencyModel(values.latency);
  const wanMs = values.wan === undefined ? 0 : parseDuration("--wan", values.wan, WAN_RANGE);
  const limitsMs = Object.values(parseLimits(values)).map((ns) => ns / 1e6);
  const expectedMs = Math.max(2 * (wanMs + remoteMs), ...limitsMs);
  const context = { target, traces, expectedMs };
  const { baseRun, seed, part, ...planned } = await planWorkload(values, context);
  const n = parseCount("--n", values.n, { min: 1, max: REPLICAS_MAX });
  const [{ nodes: counts, slow: [slow = 1] = [] }] = part.cluster as [(typeof part.cluster)[0]];
  const nodeCount = values.nodes === undefined ? n : (counts[0] as number);
  if (nodeCount < n) {
    throw new UsageError(
      `--nodes ${nodeCount} is fewer than the ${n} replicas of a key; add nodes, or lower --n`,
    );
  }
  const nodes =
    values.dc === undefined
      ? { [DEFAULT_CENTRE]: nodeCount }
      : parseDataCentres(values.dc, values.nodes === undefined ? undefined : nodeCount);
  const replicas = Object.fromEntries(
    Object.entries(nodes).map(([dc, count]) => [dc, Math.min(n, count)]),
  );
  const { costs = "none" } = values;
  const conflicts = parseChoice("value of --conflicts", values.conflicts, CONFLICTS);
  const variant = parseUnlabelledVariant(values.engine);
  const as = formatVariant(variant);
  const planRun = (quorum: Quorum): PlannedRun => ({
    ...baseRun,
    index: 0,
    repeat: 1,
    seed,
    ...targetSettings,
    engine: variant.engine,
    engineSettings: variant.settings,
    ...(as !== variant.engine && { as }),
    cluster: {
      nodes,
      replicas,
      ...quorum,
      conflicts,
      sloppy: false,
      wanMs,
      // The prediction that is shown next to the measured staleness assumes a read of all replicas
      // without repair. Such a read cannot be hedged.
      fanOut: values.hedge === undefined ? "all" : "r",
      repair: values.repair === undefined ? "off" : part.consistency[0]!.repair[0]!,
      ...(isSimulated(target) && { latency: values.latency }),
      ...(costs !== "none" && { costs }),
      ...(slow > 1 && { slow }),
      ...(part.consistency[0]!.hedge?.[0] && { hedge: true }),
    },
  });
  return { ...planned, planRun };
}

/** Returns undefined if R and W are replica counts. Throws UsageError for impossible levels. */
function parseLevels(
  { dc, level, readLevel, writeLevel }: QuorumValues,
  { replicas }: MeasuredCluster,
): GivenLevels | undefined {
  if ((dc ?? level ?? readLevel ?? writeLevel) === undefined) return undefined;
  const parse = (flag: string, text: string | undefined, operation: "read" | "write") => {
    if (text === undefined) return undefined;
    const levels = parseList(flag, text).map((name): Level => {
      const level = parseChoice(`level in ${flag}`, name.toUpperCase(), LEVELS);
      const problem = explainImpossibleLevel(replicas, level, operation);
      if (problem !== undefined) throw new UsageError(`${flag} ${name}: ${problem}`);
      return level;
    });
    return sortLevels([...new Set(levels)]);
  };
  // Every level of reads is also one of writes.
  const tied = parse("--level", level, "read");
  if (tied !== undefined) return { reads: tied, writes: tied, isTied: true };
  return {
    reads: parse("--read-level", readLevel, "read"),
    writes: parse("--write-level", writeLevel, "write"),
  };
}

/** Parses `--target`: the name of a target, or the addresses of a running cluster. */
function parseTarget({ target }: QuorumValues): Pick<PlannedRun, "target" | "addresses"> {
  if (isCassandraAddress(target)) return { target: "store" };
  const addresses = target.split(",").map((part) => part.trim());
  if (addresses.every((part) => ADDRESS.test(part))) return { target: "remote", addresses };
  if (OWN_CLUSTERS.includes(target)) return { target };
  throw new UsageError(
    `--target must be ${OWN_CLUSTERS.join(", ")}, node addresses (HOST:PORT,...) or ` +
      `cassandra://HOST:PORT, got "${redactPasswords(target)}"`,
  );
}

/** Parses the requirements; absent fields require nothing. */
function parseRequirements(values: QuorumValues, cluster: MeasuredCluster): QuorumRequirements {
  const { staleness, durable } = values;
  return {
    ...parseLimits(values),
    ...(staleness === undefined ? {} : { staleness: parseStaleness(staleness) }),
    ...parseLosses(values, cluster),
    ...(durable && { durable }),
  };
}

/** Parses the limits on the p99, in nanoseconds. */
function parseLimits({ p99, readP99, writeP99 }: QuorumValues): Record<string, number> {
  const limits = [
    ["p99Ns", "--p99", p99],
    ["readP99Ns", "--read-p99", readP99],
    ["writeP99Ns", "--write-p99", writeP99],
  ] as const;
  const given = limits.flatMap(([name, flag, text]) => {
    return text === undefined ? [] : [[name, 1e6 * parseTimeIn("ms", flag, text, { min: 0 })]];
  });
  return Object.fromEntries(given);
}

/** Each `--survive` must hold separately, so the largest loss of each kind decides. */
function parseLosses(values: QuorumValues, cluster: MeasuredCluster): QuorumRequirements {
  const losses = values.survive.map((text) => parseLoss(text, values, cluster));
  const largest = (["surviveNodes", "surviveCentres"] as const).flatMap((kind) => {
    const counts = losses.flatMap((loss) => loss[kind] ?? []);
    return counts.length === 0 ? [] : [[kind, Math.max(...counts)]];
  });
  return Object.fromEntries(largest);
}

/** Parses a fraction, or a percentage such as `0.1%`, which is how staleness is printed. */
function parseStaleness(text: string): number {
  const [, percent] = /^(.*?)\s*%$/.exec(text) ?? [];
  if (percent === undefined) return parseNumber("--staleness", text, { min: 0, max: 1 });
  return parseNumber("--staleness", percent, { min: 0, max: 100 }) / 100;
}

function parseLoss(
  survive: string,
  { dc, target }: QuorumValues,
  { replicas }: MeasuredCluster,
): QuorumRequirements {
  if (survive.includes(",")) {
    const separate = survive.split(",").map((loss) => `--survive ${loss.trim()}`);
    throw new UsageError(
      `--survive accepts one loss at a time, got "${survive}"; use ${separate.join(" ")}`,
    );
  }
  const [, kind, digits] = /^(nodes|dc)=(\d+)$/.exec(survive.toLowerCase()) ?? [];
  const count = Number(digits);
  const counts = Object.values(replicas);
  const totalReplicas = sumCentreCounts(replicas);
  if (kind === "nodes" && count < totalReplicas) return { surviveNodes: count };
  if (kind === "dc" && dc !== undefined && count < counts.length) return { surviveCentres: count };
  if (kind !== undefined && isCassandraAddress(target)) {
    const replicaCount = formatCountWithNoun(totalReplicas, "replica");
    const centres = formatCountWithNoun(counts.length, "data centre");
    throw new UsageError(
      `--survive ${survive}: Cassandra keeps only ${replicaCount} of a key, in ${centres}; ` +
        "lower or remove it",
    );
  }
  const fix =
    dc === undefined
      ? "use nodes=K, where K is at least 1 and less than --n, or dc=K together with --dc"
      : `use nodes=1 to nodes=${totalReplicas - 1}, or dc=K, where K is at least 1 and less ` +
        "than the number of data centres in --dc";
  throw new UsageError(`invalid --survive ${survive}; ${fix}`);
}
