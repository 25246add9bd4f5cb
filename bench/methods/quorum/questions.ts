// Expands the spec of `quorum` into questions. A question is one combination of the values that the
// spec lists, for which the command finds the best quorum.

import type { ConflictMode } from "../../../cluster/keyspace.ts";
import { LEVELS, type Level } from "../../../cluster/replication/consistency.ts";
import { workloadNamed } from "../../../workloads/catalogue.ts";
import { CENTRE } from "../../measure/centres.ts";
import { type Combination, onlyCombination, onlyRun } from "../../plan/combinations.ts";
import { distinctRuns, type Factors } from "../../plan/plan.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { combineFlags } from "../../spec/combine-lists.ts";
import { modelOf } from "../../spec/latency-model.ts";
import {
  parseCentres,
  parseCount,
  parseDuration,
  parseNumber,
  parseTimeIn,
} from "../../spec/numbers.ts";
import { LATENCY_MODEL_NAMES } from "../../staleness/latency-model.ts";
import { type MeasuredCluster, totalOf } from "../../stores/measured-cluster.ts";
import { oneOf, parseList, UsageError } from "../../system/usage.ts";
import type { QuorumRequirements } from "./advice.ts";
import { inOrder, type Quorum, whyImpossible } from "./pairs.ts";
import { QUORUM_FIELDS, type QuorumValues } from "./spec.ts";

const REPLICAS_MAX = 9;
/** The range of `cluster.wan` in an experiment file, in milliseconds. */
const WAN_RANGE = { min: 0, max: 60_000 };
const CONFLICTS: readonly ConflictMode[] = ["lww", "dvv", "vector-clock"];
const TARGETS = ["sim", "process", "processes"] as const;
const ADDRESS = /^[^\s/,]+:\d+$/;

/** The consistency levels that the user gave, weakest first. An absent list means all levels. */
export interface GivenLevels {
  readonly reads?: readonly Level[] | undefined;
  readonly writes?: readonly Level[] | undefined;
}

/** One combination of field values, for which the quorums are measured and compared. */
export interface Question {
  readonly values: QuorumValues;
  /** The settings that distinguish this question from the others; empty if it is the only one. */
  readonly factors: Factors;
  readonly planRun: (quorum: Quorum) => PlannedRun;
  /** A representative run, for reading the settings that all runs of the question share. */
  readonly run: PlannedRun;
  readonly cluster: MeasuredCluster;
  /** Undefined if R and W are replica counts instead of levels. */
  readonly levels: GivenLevels | undefined;
  readonly requirements: QuorumRequirements;
}

/** Returns one question for each combination of field values. Throws UsageError. */
export function parseQuestions(values: QuorumValues): Question[] {
  const all = distinctRuns(
    combineFlags(values, isList).map(({ flags: values }) => {
      const { combination, planRun } = plan(values);
      const run = planRun(ONE_OF_EACH);
      const cluster = run.cluster!;
      const [levels, requirements] = [
        parseLevels(values, cluster),
        parseRequirements(values, cluster),
      ];
      return { values, combination, planRun, run, cluster, levels, requirements };
    }),
  );
  // The number of nodes follows from --n or --dc, so it is not a separate factor.
  return all.map(({ factors: { nodes: _, ...factors }, ...question }) => ({
    ...question,
    factors,
  }));
}

const LISTS: ReadonlySet<string> = new Set(["n", "workload", "conflicts"]);

function isList(name: string, text: string): boolean {
  // A file name may contain a comma.
  const isModels = () => parseList("--latency", text).every((each) => MODELS.has(each));
  return LISTS.has(name) || QUORUM_FIELDS.isList(name) || (name === "latency" && isModels());
}

const MODELS: ReadonlySet<string> = new Set(LATENCY_MODEL_NAMES);

const ONE_OF_EACH: Quorum = { read: { count: 1 }, write: { count: 1 } };

/** Plans the runs of a question, whose fields have one value each. */
function plan(
  values: QuorumValues,
): Pick<Question, "planRun"> & { readonly combination: Combination } {
  const where = parseTarget(values);
  const part = QUORUM_FIELDS.readSettings(
    values,
    { workload: { name: values.workload } },
    where.target,
  );
  const asked = onlyRun(part);
  const workload = { ...asked.workload, warmupOperations: 0 };
  const { seed } = part;
  if (values.dc !== undefined && values.latency === "wan") {
    throw new UsageError(
      "--latency wan already models distant nodes and cannot be " +
        "combined with --dc; use --wan instead",
    );
  }
  // Rejects an invalid model or workload before the first run.
  modelOf(values.latency);
  const { trace: _, ...sizes } = workload;
  workloadNamed(values.workload, { ...sizes, clients: asked.clients, seed });
  const n = parseCount("--n", values.n, { min: 1, max: REPLICAS_MAX });
  const nodes = values.dc === undefined ? { [CENTRE]: n } : parseCentres(values.dc);
  const replicas = Object.fromEntries(
    Object.entries(nodes).map(([dc, count]) => [dc, Math.min(n, count)]),
  );
  const wanMs = values.wan === undefined ? 0 : parseDuration("--wan", values.wan, WAN_RANGE);
  const conflicts = oneOf("value of --conflicts", values.conflicts, CONFLICTS);
  const planRun = (quorum: Quorum): PlannedRun => ({
    ...asked,
    index: 0,
    repeat: 1,
    seed,
    ...where,
    engine: values.engine,
    workload,
    cluster: {
      nodes,
      replicas,
      ...quorum,
      conflicts,
      sloppy: false,
      wanMs,
      // The prediction that is shown next to the measured staleness assumes these settings.
      fanOut: "all",
      repair: "off",
      ...(where.target === "sim" ? { latency: values.latency } : {}),
    },
  });
  return { planRun, combination: onlyCombination(part) };
}

/** Returns undefined if R and W are replica counts. Throws UsageError for impossible levels. */
function parseLevels(
  { dc, readLevel, writeLevel }: QuorumValues,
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

/** Parses `--target`: the name of a target, or the addresses of a running cluster. */
function parseTarget({ target }: QuorumValues): Pick<PlannedRun, "target" | "addresses"> {
  const addresses = target.split(",").map((part) => part.trim());
  if (addresses.every((part) => ADDRESS.test(part))) return { target: "remote", addresses };
  const name = TARGETS.find((each) => each === target);
  if (name !== undefined) return { target: name };
  throw new UsageError(
    `--target must be ${TARGETS.join(", ")}, or node addresses (HOST:PORT,...), got "${target}"`,
  );
}

/** Parses the requirements; absent fields require nothing. */
function parseRequirements(values: QuorumValues, cluster: MeasuredCluster): QuorumRequirements {
  const { p99, readP99, writeP99, staleness, durable } = values;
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
    ...(staleness === undefined ? {} : { staleness: parseStaleness(staleness) }),
    ...parseLosses(values, cluster),
    ...(durable && { durable }),
  };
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
  { dc }: QuorumValues,
  { replicas }: MeasuredCluster,
): QuorumRequirements {
  if (survive.includes(",")) {
    const separate = survive.split(",").map((loss) => `--survive ${loss.trim()}`);
    throw new UsageError(
      `--survive accepts one loss at a time, got "${survive}"; use ${separate.join(" ")}`,
    );
  }
  const [, what, digits] = /^(nodes|dc)=(\d+)$/.exec(survive) ?? [];
  const count = Number(digits);
  const counts = Object.values(replicas);
  const all = totalOf(replicas);
  if (what === "nodes" && count < all) return { surviveNodes: count };
  if (what === "dc" && dc !== undefined && count < counts.length) return { surviveCentres: count };
  const fix =
    dc === undefined
      ? "use nodes=K, where K is at least 1 and less than --n"
      : `use nodes=1 to nodes=${all - 1}, or dc=K, where K is at least 1 and less than the ` +
        "number of data centres in --dc";
  throw new UsageError(`invalid --survive ${survive}; ${fix}`);
}
