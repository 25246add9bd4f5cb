// Expands the spec of `quorum` into questions. A question is one combination of the values that the
// spec lists, for which the command finds the best quorum.

import { CONFLICT_MODES } from "../../../cluster/keyspace.ts";
import { CLUSTER_DEFAULTS } from "../../../cluster/node-defaults.ts";
import { LEVELS, type Level } from "../../../cluster/replication/consistency.ts";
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
import { parseCount, parseDataCentres, parseValues } from "../../spec/numbers.ts";
import { isCassandraAddress } from "../../spec/store-addresses.ts";
import {
  type Distances,
  findClientCentreProblem,
  findPairProblem,
  parseWanFlag,
  toWan,
} from "../../spec/topology.ts";
import { isTrafficList } from "../../spec/traffic-fields.ts";
import { findWorkloadKind, type WorkloadSource } from "../../spec/workload-source.ts";
import { LATENCY_MODEL_NAMES } from "../../staleness/latency-model.ts";
import {
  createMeasuredKeyspace,
  type MeasuredCluster,
  sumCentreCounts,
  toClientCentres,
} from "../../stores/cluster/measured-cluster.ts";
import { TraceCache } from "../../system/input/trace-source.ts";
import { parseChoice, parseList, UsageError } from "../../system/usage.ts";
import { hasSeparateNodes, isAttached, isSimulated } from "../../targets.ts";
import type { QuorumRequirements } from "./advice.ts";
import { assignCosts } from "./costs.ts";
import { explainImpossibleLevel, type GivenLevels, type Quorum, sortLevels } from "./pairs.ts";
import { parseLimits, parseRequirements } from "./requirements.ts";
import { OWN_CLUSTERS, QUORUM_FIELDS, type QuorumValues } from "./spec.ts";
import { CONSENSUS_LEVEL } from "./summary.ts";
import { planWorkload } from "./workload.ts";

const REPLICAS_MAX = 9;
const REPEATS_MAX = 100;
/** At the default sizes, this many combinations take hours. */
const COMBINATIONS_MAX = 256;
const ADDRESS = /^[^\s/,]+:\d+$/;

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
  const hasPolicies = findLists(values).includes("conflicts");
  const parsing = combinations.map(async ({ flags }) => {
    const { engine } = parseUnlabelledVariant(flags.engine);
    const values = { ...flags, ...(costs && { costs: costs.get(engine)! }) };
    const planned = await planCombination(values, traces);
    const planRun = (quorum: Quorum) => redirect(markVersion(planned.planRun(quorum), engines));
    const run = planRun(R1_W1);
    const cluster = run.cluster!;
    // Rejects a policy that needs a stronger durability.
    if (!isAttached(run)) createMeasuredKeyspace("data", cluster, run.durability);
    const given = parseLevels(withFileLevels(values, planned.source), cluster);
    const isConsensus = cluster.conflicts === "linearizable";
    const levels = isConsensus ? getConsensusLevels(given, hasPolicies) : given;
    const requirements = parseRequirements(values, { ...planned, cluster, levels, hasPolicies });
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
  const { engine: _, nodes: __, conflicts: ___, ...shared } = factors;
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
  if (name === "latency") return isModelList();
  return LIST_FIELDS.has(name) || QUORUM_FIELDS.isList(name) || isTrafficList(name, text);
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
  const distances = values.wan === undefined ? 0 : parseWanFlag(values.wan);
  const limitsMs = Object.values(parseLimits(values)).map((ns) => ns / 1e6);
  const expectedMs = Math.max(2 * (toWan(distances, []).wanMs + remoteMs), ...limitsMs);
  const context = { target, traces, expectedMs };
  const { baseRun, seed, part, ...planned } = await planWorkload(values, context);
  const [{ nodes: counts, slow: [slow = 1] = [] }] = part.cluster as [(typeof part.cluster)[0]];
  const topology = parseTopology(values, counts[0] as number, distances);
  const { costs = "none" } = values;
  const conflicts = parseChoice("value of --conflicts", values.conflicts, CONFLICT_MODES);
  const { repair, hedge } = part.consistency[0]!;
  // A read of all replicas cannot be hedged, and a linearizable read has no mode.
  const isModeFixed = conflicts === "linearizable";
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
      ...topology,
      ...quorum,
      conflicts,
      sloppy: false,
      fanOut: values.hedge === undefined || isModeFixed ? "all" : "r",
      repair: isModeFixed ? CLUSTER_DEFAULTS.repair : repair[0]!,
      ...(isSimulated(target) && { latency: values.latency }),
      ...(costs !== "none" && { costs }),
      ...(slow > 1 && { slow }),
      ...(hedge?.[0] && !isModeFixed && { hedge: true }),
    },
  });
  return { ...planned, planRun };
}

/** @param givenNodes the value of `--nodes`, if the user has set it */
function parseTopology(values: QuorumValues, givenNodes: number, distances: Distances) {
  const { dc, wan, clientDc, target } = values;
  const n = parseCount("--n", values.n, { min: 1, max: REPLICAS_MAX });
  const nodeCount = values.nodes === undefined ? n : givenNodes;
  if (nodeCount < n) {
    throw new UsageError(
      `--nodes ${nodeCount} is fewer than the ${n} replicas of a key; add nodes, or lower --n`,
    );
  }
  const nodes =
    dc === undefined ? { [DEFAULT_CENTRE]: nodeCount } : parseDataCentres(dc, nodeCount);
  const centres = Object.keys(nodes);
  const replicas = Object.fromEntries(centres.map((name) => [name, Math.min(n, nodes[name]!)]));
  if (centres.length > 1 && wan === undefined && hasSeparateNodes(target)) {
    const fix = "add the one-way latency, such as --wan 40ms, or --wan 0";
    throw new UsageError(`the distance between the data centres decides their latency; ${fix}`);
  }
  if (centres.length === 1 && wan !== undefined)
    throw new UsageError(`--dc ${dc} is one data centre, and --wan needs two, such as --dc eu,us`);
  const unpaired = typeof distances !== "number" && findPairProblem(distances, centres);
  if (unpaired) throw new UsageError(`--wan: ${unpaired}`);
  const given =
    clientDc === undefined ? undefined : [...new Set(parseList("--client-dc", clientDc))];
  // Without `--dc`, the cluster is running, and knows its own data centres.
  const misplaced = dc !== undefined && findClientCentreProblem(given, replicas);
  if (misplaced) throw new UsageError(`--client-dc: ${misplaced}`);
  return { nodes, replicas, ...toWan(distances, centres), ...toClientCentres(given, replicas) };
}

/** Throws UsageError for levels that a linearizable keyspace would ignore. */
function getConsensusLevels(given: GivenLevels | undefined, hasPolicies: boolean): GivenLevels {
  const other = [given?.reads, given?.writes].flat().find((it) => it && it !== CONSENSUS_LEVEL);
  if (other !== undefined && !hasPolicies) {
    const problem = `a linearizable keyspace always waits for a majority, and has no ${other}`;
    throw new UsageError(`${problem}; remove the level, or change --conflicts`);
  }
  return { reads: [CONSENSUS_LEVEL], writes: [CONSENSUS_LEVEL], isTied: true };
}

/** The levels of a YCSB file apply unless the user has given others. */
function withFileLevels(values: QuorumValues, { levels }: WorkloadSource): QuorumValues {
  const { read, write } = levels ?? {};
  if (values.level !== undefined) return values;
  return { ...(read && { readLevel: read }), ...(write && { writeLevel: write }), ...values };
}

/** Returns undefined if R and W are replica counts. Throws UsageError for impossible levels. */
function parseLevels(
  { dc, level, readLevel, writeLevel }: QuorumValues,
  cluster: MeasuredCluster,
): GivenLevels | undefined {
  if ((dc ?? level ?? readLevel ?? writeLevel) === undefined) return undefined;
  const parse = (flag: string, text: string | undefined, operation: "read" | "write") => {
    if (text === undefined) return undefined;
    const levels = parseList(flag, text).map((name): Level => {
      const level = parseChoice(`level in ${flag}`, name.toUpperCase(), LEVELS);
      const problem = explainImpossibleLevel(cluster, level, operation);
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
