// Expands the lists of settings in an experiment file into individual runs.
//
//  1. For each target, build the Cartesian product of the lists. Lists that do not apply to the
//     target are skipped, so that no two runs are identical: a single engine has no quorums, and a
//     running cluster has fixed settings.
//  2. Convert each combination to a run, filling in all derived settings.

import { CLUSTER_DEFAULTS } from "../../cluster/node-defaults.ts";
import type { Consistency } from "../../cluster/replication/consistency.ts";
import type { Durability } from "../../engines/engine.ts";
import { parseEngineSetting } from "../../engines/quantity.ts";
import { COMPUTATIONS } from "../../reports/analysis/metrics/computed.ts";
import { findAgeingPhase } from "../../workloads/ageing/phases.ts";
import { getDefaultCompressionRatio, isSteadyWorkload } from "../../workloads/catalogue.ts";
import { isDbBenchmark } from "../../workloads/db-bench/benchmarks.ts";
import { DEFAULT_CENTRE } from "../measure/loops/centres.ts";
import {
  computeOfferedRate,
  createClosedLoadModel,
  type LoadModel,
} from "../measure/loops/load-model.ts";
import type { Computation } from "../spec/computed.ts";
import { listDurabilities } from "../spec/default-durability.ts";
import type { Path } from "../spec/experiment-error.ts";
import type { OneOfEach } from "../spec/kinds.ts";
import { parseScheme } from "../spec/store-addresses.ts";
import type { PartSettings } from "../spec/table.ts";
import { toWan } from "../spec/topology.ts";
import { hasEffect } from "../spec/unused-settings.ts";
import { applyValueSize } from "../spec/value-size.ts";
import {
  type ByCentre,
  type MeasuredCluster,
  toClientCentres,
} from "../stores/cluster/measured-cluster.ts";
import type { TargetKind } from "../targets.ts";
import {
  isAttached,
  isCalculated,
  isForeign,
  isSimulated,
  startsNodeProcesses,
} from "../targets.ts";
import { omitDefaultAccess } from "./access.ts";
import type {
  Conditions,
  PlannedLoad,
  PlannedRival,
  PlannedRun,
  PlannedStore,
  RunFault,
  RunWorkload,
  SequencePosition,
} from "./planned-run.ts";
import { PlanSizeError } from "./run-count.ts";

type Groups = PartSettings;
type Unnamed<Entry> = Omit<Entry, "as">;
type Timeline = Extract<Groups["faults"], readonly unknown[]>;
type WorkloadLists = Unnamed<Groups["workload"][number]>;
type LoadLists = Unnamed<Groups["load"][number]>;
type StoreLists = Unnamed<NonNullable<Groups["store"]>[number]>;

/** The groups of settings, other than engines, whose entries can have an alias (`as`). */
export const NAMED_GROUPS = ["cluster", "keyspace", "consistency", "workload", "load"] as const;

/** The aliases of the chosen entries, keyed by their path in the file. */
type EntryNames = {
  readonly [Key in `${(typeof NAMED_GROUPS)[number] | "store"}.as`]?: string;
};

export interface Combination extends EntryNames {
  readonly target: TargetKind;
  readonly engine: string;
  /** The alias of the engine's entry in the file. */
  readonly as?: string;
  readonly engineSettings: Readonly<Record<string, string | number | boolean>>;
  readonly durability: Durability;
  readonly cache: number;
  readonly memory?: number;
  readonly workload: OneOfEach<Omit<WorkloadLists, "properties" | "sequence">>;
  /** Present if the workload is one of several that run on one store. */
  readonly sequence?: SequencePosition;
  readonly properties: Readonly<Record<string, string | number | boolean>>;
  readonly load: OneOfEach<Omit<LoadLists, "highest">> & Pick<LoadLists, "highest">;
  readonly store?: PlannedStore;
  readonly rival?: PlannedRival;
  /**
   * For target `computed`: the algorithm to evaluate, without a store. If present, all other fields
   * are ignored.
   */
  readonly computed?: Computation;
  /** The following four fields are absent for a single engine; a database has only `faults`. */
  readonly cluster?: OneOfEach<Unnamed<Groups["cluster"][number]>>;
  readonly keyspace?: OneOfEach<Unnamed<Groups["keyspace"][number]>>;
  readonly consistency?: OneOfEach<Unnamed<Groups["consistency"][number]>>;
  readonly faults?: {
    readonly name: string;
    readonly timeline: Timeline;
    /** Path of the faults in the file. */
    readonly path: Path;
  };
}

export function listCombinations(
  target: SettingChoice<TargetKind>,
  settings: PartSettings,
): SettingChoice<Combination>[] {
  const named = [{ value: { target: target.value }, paths: target.paths }];
  const lists = listDimensions(target.value, settings);
  return lists.reduce(
    (some, others) => crossJoin(some, others),
    named,
  ) as SettingChoice<Combination>[];
}

function listDimensions(target: TargetKind, settings: PartSettings): SettingChoice<object>[][] {
  const { engine, cache, cluster, keyspace, consistency, workload, load } = settings;
  const durability = listDurabilities(settings, target);
  const memory = hasEffect("memory", target) ? settings.memory : undefined;
  const accepts = (group: string) => hasEffect(group, target);
  // Of a list that cannot change the store, only the first value is used.
  const limit = <T>(isFixed: boolean, choices: readonly T[]) =>
    choices.slice(0, isFixed ? 1 : undefined);
  const isFixed = isAttached(target) || isCalculated(target);
  const lacksEngine = isForeign(target) || isCalculated(target);
  const nodes = () => [
    limit(isFixed, expandGroup("cluster", cluster, combine)),
    limit(isFixed, expandGroup("keyspace", keyspace, combine)),
    expandGroup("consistency", consistency, combine),
  ];
  return [
    limit(
      lacksEngine,
      engine.flatMap((entry, i) => expandEngine(entry, ["engine", i])),
    ),
    limit(isFixed, combine({ durability, cache: limit(lacksEngine, cache), memory }, [])),
    ...(accepts("store") ? [expandGroup("store", settings.store ?? [], expandStores)] : []),
    ...(accepts("cluster") ? nodes() : []),
    ...(accepts("faults") ? [expandFaultTimelines(settings.faults)] : []),
    ...(isCalculated(target) ? [expandComputations(settings)] : []),
    ...expandWorkloadsAndLoads(workload, load),
  ];
}

function expandWorkloadsAndLoads(
  workload: Groups["workload"],
  load: Groups["load"],
): SettingChoice<object>[][] {
  return [
    workload.flatMap(({ as, ...lists }, i) => {
      const named = [{ value: toAliasField("workload", as), paths: [] }];
      return crossJoin(named, expandWorkload(lists, ["workload", i]));
    }),
    expandGroup("load", load, ({ highest, ...others }, path) =>
      combine({ ...others, ...(highest === undefined ? {} : { highest: [highest] }) }, path),
    ),
  ];
}

function expandComputations(settings: PartSettings): SettingChoice<object>[] {
  const { placement = [], detection = [], staleness = [] } = settings;
  const expand = (kind: Computation["kind"], all: readonly Lists[]) => {
    const choices = all.flatMap((lists, i) => combine(lists, [kind, i]));
    return mapChoices(choices, (value) => ({ computed: { kind, ...value } }));
  };
  return [
    ...expand("placement", placement),
    ...expand("detection", detection),
    ...expand("staleness", staleness),
  ];
}

function expandStores({ address, start, ...lists }: StoreLists, path: Path) {
  const location = { ...(address === undefined ? {} : { address }), ...(start && { start }) };
  return mapChoices(combine(lists, path), (value) => ({ ...location, ...value }));
}

function expandGroup<T extends { readonly as?: string }, Value>(
  name: string,
  list: readonly T[],
  choose: (lists: Unnamed<T>, path: Path) => SettingChoice<Value>[],
): SettingChoice<object>[] {
  return list.flatMap(({ as, ...lists }, i) => {
    const named = toAliasField(name, as);
    return mapChoices(choose(lists, [name, i]), (value) => ({ [name]: value, ...named }));
  });
}

function toAliasField(group: string, as: string | undefined): EntryNames {
  return as === undefined ? {} : { [`${group}.as`]: as };
}

/** `own` holds the engine-specific settings. */
function expandEngine(
  { name, own, as }: Groups["engine"][number],
  path: Path,
): SettingChoice<object>[] {
  const named = { engine: name, ...(as !== undefined && { as }) };
  return combine(own, path).map(({ value, paths }) => {
    return { value: { ...named, engineSettings: value }, paths: [path, ...paths] };
  });
}

function expandWorkload(
  { properties, sequence, ...lists }: WorkloadLists,
  path: Path,
): SettingChoice<object>[] {
  // A sequence is a single choice, which its first workload stands for until it is expanded.
  const name = sequence ? lists.name.slice(0, 1) : lists.name;
  const first = sequence && { sequence: { workloads: lists.name, position: 0 } };
  return crossJoin(
    mapChoices(combine({ ...lists, name }, path), (value) => ({ workload: value, ...first })),
    mapChoices(combine(properties, [...path, "properties"]), (value) => ({ properties: value })),
  );
}

function expandFaultTimelines(faults: PartSettings["faults"]): SettingChoice<object>[] {
  const named: [string, Timeline, Path][] = Array.isArray(faults)
    ? [[faults.length === 0 ? "none" : "all", faults, ["faults"]]]
    : Object.entries(faults).map(([name, timeline]) => [name, timeline, ["faults", name]]);
  return named.map(([name, timeline, path]) => {
    return { value: { faults: { name, timeline, path } }, paths: [path] };
  });
}

// Step 2: converting a combination to a run.

/** A run without the fields in which its repeats differ. */
export type RunSettings = Omit<PlannedRun, "index" | "repeat" | "seed">;

const DEFAULT_OPERATIONS = 100_000;
const DEFAULT_SLOW_FACTOR = 10;

export function makeRun(combination: Combination, addresses: readonly string[] | undefined) {
  const { target, durability, cache, memory, load, store, rival, sequence, computed } = combination;
  if (computed !== undefined) return makeComputedRun(target, computed);
  const engine = store === undefined ? combination.engine : getStoreName(store);
  const as = store === undefined ? combination.as : combination["store.as"];
  const cluster = buildCluster(combination);
  const run: RunSettings = {
    target,
    ...(addresses && hasEffect("addresses", target) && { addresses }),
    engine,
    ...(as !== undefined && { as }),
    engineSettings: isForeign(target) ? {} : parseEngineSettings(combination),
    ...(store && { store }),
    ...(rival && { rival }),
    durability,
    cacheBytes: cache,
    ...(memory !== undefined && { memoryBytes: memory }),
    ...(cluster === undefined ? {} : { cluster }),
    workload: buildWorkload(combination),
    // The checks for stale reads and lost writes must see the load, which later workloads lack.
    ...(sequence && { sequence, isJudged: false }),
    ...buildLoad(load, target),
    ...(isCold(combination) && { cold: true }),
    faults: (combination.faults?.timeline ?? []).map(buildFault),
  };
  return run;
}

/** Creates the run for a computation. The store and workload fields hold placeholders. */
function makeComputedRun(target: TargetKind, computed: Computation): RunSettings {
  const none = { records: 0, operations: 0, warmupOperations: 0, valueBytes: 0, properties: {} };
  return {
    target,
    computed,
    engine: COMPUTATIONS[computed.kind].source,
    engineSettings: {},
    cacheBytes: 0,
    durability: "memory",
    workload: { name: computed.kind, ...none },
    faults: [],
    clients: 1,
    offer: createClosedLoadModel(),
  };
}

/** Only some targets support a cold start; the rest have no files that ringbench can reopen. */
function isCold({ target, workload }: Combination): boolean {
  return workload.cold === true && hasEffect("workload.cold", target);
}

/** Alternative URL schemes, mapped to the store that they refer to. */
const SCHEME_ALIASES: Readonly<Record<string, string>> = {
  rediss: "redis",
  etcds: "etcd",
  postgresql: "postgres",
};

/** Returns the name of a store in reports: its kind, regardless of whether it uses TLS. */
function getStoreName({ address = "", start, nodes = 1 }: PlannedStore): string {
  if (start === "redis" && nodes > 1) return "redis-cluster";
  const scheme = parseScheme(address);
  return start ?? SCHEME_ALIASES[scheme] ?? scheme;
}

function parseEngineSettings({ engineSettings }: Combination): RunSettings["engineSettings"] {
  const values = Object.entries(engineSettings).map(([name, value]) => {
    return [name, typeof value === "string" ? parseEngineSetting(name, value) : value];
  });
  return Object.fromEntries(values);
}

function buildCluster({
  target,
  cluster,
  keyspace,
  consistency,
}: Combination): MeasuredCluster | undefined {
  if (cluster === undefined || keyspace === undefined || consistency === undefined) return;
  const { conflicts } = keyspace;
  const nodes = expandPerDataCentre(cluster.nodes, [DEFAULT_CENTRE]);
  const replicas =
    keyspace.n === undefined
      ? Object.fromEntries(
          Object.entries(nodes).map(([dc, n]) => [dc, Math.min(CLUSTER_DEFAULTS.replicas, n)]),
        )
      : expandPerDataCentre(keyspace.n, Object.keys(nodes));
  // Linearizable keys go through consensus, so R, W and read repair do not apply.
  const requests: Partial<typeof consistency> = conflicts === "linearizable" ? {} : consistency;
  const { level, r, w, pr, pw, fanOut = "all", hedge, digests } = requests;
  const { repair = CLUSTER_DEFAULTS.repair } = requests;
  const accepts = (name: string) => hasEffect(`cluster.${name}`, target);
  return {
    nodes,
    replicas,
    conflicts,
    sloppy: keyspace.quorum === "sloppy",
    read: toConsistency(r ?? level, pr),
    write: toConsistency(w ?? level, pw),
    fanOut,
    repair,
    ...toWan(cluster.wan, Object.keys(nodes)),
    ...toClientCentres(cluster.clientDc, replicas),
    ...(accepts("latency") && cluster.latency !== undefined && { latency: cluster.latency }),
    ...(accepts("costs") && cluster.costs !== "none" && { costs: cluster.costs }),
    ...(accepts("slow") && (cluster.slow ?? 1) > 1 && { slow: cluster.slow! }),
    ...(accepts("hints") && cluster.hints === false && { hints: false }),
    ...(startsNodeProcesses(target) && cluster.antiEntropy === false && { antiEntropy: false }),
    ...(hedge && { hedge: true }),
    ...(digests !== undefined && { digests }),
  };
}

function toConsistency(
  requested: number | Consistency["level"] = "QUORUM",
  primaries = 0,
): Consistency {
  const size = typeof requested === "number" ? { count: requested } : { level: requested };
  return primaries === 0 ? size : { ...size, primaries };
}

function expandPerDataCentre(
  given: number | ByCentre,
  centres: readonly string[],
): Record<string, number> {
  if (typeof given !== "number") return given;
  return Object.fromEntries(centres.map((dc) => [dc, given]));
}

/** The warm-up is 5 % of the operations, capped at what the JIT compiler needs. */
const WARMUP_FRACTION = 0.05;
const WARMUP_OPERATIONS_MAX = 20_000;

function computeDefaultWarmup(operations: number): number {
  return Math.min(WARMUP_OPERATIONS_MAX, Math.floor(operations * WARMUP_FRACTION));
}

/** Returns the operations to measure, 0 for as many as fit into the time, and to warm up. */
function findDefaultLengths({ target, workload, load, sequence, faults }: Combination) {
  const { name, records, time } = workload;
  // As in db_bench, a fill writes each record once, and only steady workloads run for a time.
  const isLikeDbBench = sequence !== undefined || (isDbBenchmark(name) && name !== "mixgraph");
  const isTimed = time !== undefined && (!isLikeDbBench || isSteadyWorkload(name));
  const count = isLikeDbBench || findAgeingPhase(name) ? records : DEFAULT_OPERATIONS;
  const operations = workload.operations ?? (isTimed ? 0 : count);
  // The start of a trace that is replayed in time is as much a part of it as the rest.
  if (load.speed !== undefined) return { operations, warmup: 0 };
  if (operations > 0) return { operations, warmup: computeDefaultWarmup(operations) };
  const offer = buildLoadModel(load);
  // Faults and changes of the rate keep their times, so a warm-up would hide the early ones.
  const changes = Boolean(faults?.timeline.length) || (offer.kind === "open" && offer.change);
  const isSteady = isSteadyWorkload(name) && !changes && !isSimulated(target);
  if (!isLikeDbBench && !isSteady) return { operations, warmup: 0 };
  // A closed loop without think time offers an infinite rate, and so gets the longest warm-up.
  const ratePerSec = computeOfferedRate(offer, load.clients);
  return { operations, warmup: computeDefaultWarmup((ratePerSec * time!) / 1000) };
}

function buildWorkload(combination: Combination): RunWorkload {
  const { target, workload, properties } = combination;
  const { name, records, time, value, warmup, cold: _, ...others } = workload;
  const defaults = findDefaultLengths(combination);
  const { operations = defaults.operations, compressionRatio, ...more } = others;
  // Omit a ratio that equals the default, so that the run counts as identical to one without a
  // ratio when a benchmark is resumed, a loaded store is reused, or results are compared.
  const isDefault =
    compressionRatio === undefined || compressionRatio === getDefaultCompressionRatio(name);
  const applicable = keepApplicable(target, "workload", {
    ...omitDefaultAccess(name, more),
    ...(!isDefault && { compressionRatio }),
  });
  const { warmupTime, ...settings } = applicable;
  const { trace: __, ...conditions } = settings;
  const isTimed = warmupTime !== undefined && !isCold(combination);
  const texts = Object.entries(properties).map(([key, each]) => [key, String(each)]);
  return {
    name,
    records,
    operations,
    warmupOperations: isCold(combination)
      ? 0
      : (warmup ?? Math.max(defaults.warmup, isTimed ? 1 : 0)),
    ...(isTimed && { warmupSeconds: warmupTime / 1000 }),
    ...(time === undefined ? {} : { seconds: time / 1000 }),
    ...applyValueSize(value, Object.fromEntries(texts)),
    ...settings,
    ...toConditionsField(conditions),
  };
}

/**
 * Copies settings into `conditions`, which rows record generically, so that a new setting does not
 * need its own row field.
 */
function toConditionsField(conditions: Conditions): { readonly conditions?: Conditions } {
  return Object.keys(conditions).length === 0 ? {} : { conditions };
}

/** Drops the settings that the target ignores, so that rows do not list them as conditions. */
function keepApplicable<Values extends object>(
  target: TargetKind,
  group: "workload" | "load",
  values: Values,
): Values {
  const applicable = Object.entries(values).filter(([name, value]) => {
    return value !== undefined && value !== false && hasEffect(`${group}.${name}`, target);
  });
  return Object.fromEntries(applicable) as Values;
}

/**
 * Returns the only engine run for settings in which every list has exactly one value.
 *
 * @param target the target whose default durability applies
 */
export function getSingleRun(part: PartSettings, target: TargetKind = "engine"): RunSettings {
  const durability = listDurabilities(part, target);
  return makeRun(getSingleCombination({ ...part, durability }), undefined);
}

export function getSingleLoad(part: PartSettings): PlannedLoad {
  return buildLoad(getSingleCombination(part).load, "engine");
}

export function getSingleCombination(part: PartSettings): Combination {
  return listCombinations({ value: "engine", paths: [] }, part)[0]!.value;
}

/** In the result, `offer` is the load model: a closed loop, or an open loop with its rate. */
function buildLoad(load: Combination["load"], target: TargetKind): PlannedLoad {
  const { rate, arrivals, highest, thinkTime, speed, writeRate, recordLatency, ...others } = load;
  const applicable = keepApplicable(target, "load", others);
  const { clients: _, cores: __, waitForCompactions: ___, ...conditions } = applicable;
  return {
    ...applicable,
    ...toConditionsField(conditions),
    ...(writeRate !== undefined && { writerOpsPerSec: writeRate }),
    ...(recordLatency !== undefined && { latency: recordLatency }),
    offer: buildLoadModel(load),
  };
}

function buildLoadModel(load: Combination["load"]): LoadModel {
  const { rate, arrivals, highest, thinkTime, speed } = load;
  if (speed !== undefined) {
    // `fitToTrace` sets the rate, once the trace has been read.
    return { kind: "open", arrivals: "constant", schedule: "shared", ratePerSec: 1, speed };
  }
  const first = highest?.from ?? rate;
  if (first === undefined) return createClosedLoadModel(thinkTime);
  const open = { kind: "open", arrivals, schedule: "shared" } as const;
  if (typeof first === "number") return { ...open, ratePerSec: first };
  const { from, to, over, steps } = first;
  const change = { toPerSec: to, overMs: over, ...(steps === undefined ? {} : { steps }) };
  return { ...open, ratePerSec: from, change };
}

type FileFault = NonNullable<Combination["faults"]>["timeline"][number];

/** `of` names the affected nodes or data centres. */
function buildFault({ kind, of = [], at, for: forMs, factor, run, undo }: FileFault): RunFault {
  return {
    kind,
    atMs: at,
    ...(forMs === undefined ? {} : { forMs }),
    of,
    ...(kind === "slow" ? { factor: factor ?? DEFAULT_SLOW_FACTOR } : {}),
    ...(run && { run }),
    ...(undo && { undo }),
  };
}

// Step 1: combining lists. Each choice keeps the paths of its values in the file, so that an error
// can point to them.

export interface SettingChoice<T> {
  readonly value: T;
  /** Paths of the chosen values in the file. */
  readonly paths: readonly Path[];
}

type Lists = Readonly<Record<string, unknown>>;

/** More combinations than this are almost certainly an error, and would exhaust memory. */
const CHOICES_MAX = 100_000;

/** Converts the value of each choice, and keeps its paths. */
function mapChoices<T, U>(choices: readonly SettingChoice<T>[], convert: (value: T) => U) {
  return choices.map(({ value, paths }): SettingChoice<U> => ({ value: convert(value), paths }));
}

/** Returns the Cartesian product of the lists. Undefined lists are omitted. */
function combine<T extends Lists>(lists: T, path: Path): SettingChoice<OneOfEach<T>>[] {
  let choices: SettingChoice<object>[] = [{ value: {}, paths: [] }];
  for (const [name, values] of Object.entries(lists)) {
    if (values === undefined) continue;
    const named = (values as readonly unknown[]).map((value, i) => {
      return { value: { [name]: value }, paths: [[...path, name, i]] };
    });
    choices = crossJoin(choices, named);
  }
  return choices as SettingChoice<OneOfEach<T>>[];
}

/**
 * Returns the Cartesian product of two lists of choices, with the second varying fastest. Throws
 * PlanSizeError if it would exceed CHOICES_MAX.
 */
function crossJoin<A, B>(
  left: readonly SettingChoice<A>[],
  right: readonly SettingChoice<B>[],
): SettingChoice<A & B>[] {
  if (left.length * right.length > CHOICES_MAX) {
    const problem = `the experiment has more than ${CHOICES_MAX} combinations`;
    throw new PlanSizeError(`${problem}; remove some values from the lists`);
  }
  return left.flatMap((a) =>
    right.map((b) => ({
      value: { ...a.value, ...b.value },
      paths: [...a.paths, ...b.paths],
    })),
  );
}
