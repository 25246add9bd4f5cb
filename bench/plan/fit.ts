// Checks, before anything runs, that the settings of a run are compatible: that the target supports
// them, and that requests can succeed.

import { ClusterError } from "../../cluster/errors.ts";
import { PARTITIONS_MAX } from "../../cluster/ring/fixed-partitions.ts";
import type { Capabilities } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import { workloadNamed } from "../../workloads/catalogue.ts";
import { WorkloadError } from "../../workloads/errors.ts";
import { knownNames, quoted, unknownName } from "../../workloads/nearest.ts";
import { type OperationTrace, TRACE } from "../../workloads/patterns/trace.ts";
import { OperationKind, type Workload } from "../../workloads/workload.ts";
import { canShare } from "../agents/generators.ts";
import { openOnce } from "../measure/store.ts";
import { lackOf, wishesOf } from "../measure/wishes.ts";
import type { Computation } from "../spec/computed.ts";
import type { Path } from "../spec/experiment-error.ts";
import { hasEffect } from "../spec/idle.ts";
import type { TargetKind } from "../spec/targets.ts";
import { LATENCY_MODEL_NAMES } from "../staleness/latency-model.ts";
import {
  checkQuorums,
  keyspaceOf,
  type MeasuredCluster,
  totalOf,
} from "../stores/measured-cluster.ts";
import { VALUE_BYTES_MAX } from "../stores/served/measured-store.ts";
import { countsOf, LOCAL_KINDS, type LocalKind } from "../stores/served/start-local.ts";
import { readTrace } from "../system/trace-file.ts";
import { UsageError } from "../system/usage.ts";
import type { Combination, RunSettings } from "./combinations.ts";
import {
  coldLimit,
  demandsOf,
  durabilityLimit,
  generatorLimit,
  sizeLimit,
} from "./engine-limits.ts";
import type { RunFault } from "./planned-run.ts";

/** A reason why a combination of settings cannot run. */
export interface Misfit {
  readonly reason: string;
  /** The cause: the name of a setting, or the path of a value in the file. */
  readonly at: string | Path;
  /** A more precise path, inside `at`, at which to report the error. */
  readonly within?: Path;
  /**
   * Other settings that conflict with `at`. If the value of `at` works in another combination and
   * one of these never does, the error is reported at that setting instead.
   */
  readonly against?: readonly string[];
  /** An alternative cause, which is reported if the file does not set `at` explicitly. */
  readonly or?: string;
}

/** Engines that can run on a simulated disk. */
export const SIMULATED: readonly string[] = ["hashlog", "lsm", "memory"];

/** Resolves to undefined when the settings are compatible. */
export async function misfitOf(
  run: RunSettings,
  { faults }: Combination,
  supports: Capabilities,
  trials: Trials,
): Promise<Misfit | undefined> {
  if (run.computed !== undefined) return computationMisfit(run.computed);
  return (
    workloadMisfit(run, supports, trials) ??
    engineMisfit(run, supports) ??
    coresMisfit(run, supports) ??
    storeMisfit(run) ??
    (run.cluster === undefined ? undefined : clusterMisfit(run.cluster, run)) ??
    (faults === undefined ? undefined : faultMisfit(run, faults.path)) ??
    (await trials.openEngine(run))
  );
}

function computationMisfit(computed: Computation): Misfit | undefined {
  if (computed.kind === "staleness") {
    const { n, r, w } = computed;
    const asked = Math.max(r, w);
    if (asked <= n) return undefined;
    const reason = `cannot wait for ${asked} of ${n} replicas; r and w must be at most ${n}`;
    return { reason, at: r === asked ? "r" : "w" };
  }
  if (computed.kind !== "placement" || computed.strategy !== "fixed-partitions") return undefined;
  const { nodes, tokens } = computed;
  if (nodes * tokens <= PARTITIONS_MAX) return undefined;
  const asked = `${nodes} nodes with ${tokens} partitions each`;
  return {
    reason: `${asked} exceed the ring's maximum of ${PARTITIONS_MAX} partitions`,
    at: "tokens",
    or: "nodes",
  };
}

function engineMisfit(run: RunSettings, supports: Capabilities): Misfit | undefined {
  const { target, engine, durability, cluster } = run;
  if (target === "remote" || target === "store") return undefined;
  const level = durabilityLimit(durability, supports, engine);
  if (level !== undefined) return { reason: level, at: "durability", or: "engine" };
  if (cluster !== undefined && (!supports.persistent || !supports.scan)) {
    return {
      reason: `${engine} cannot be used in a cluster, which requires persistence and scans`,
      at: "engine",
    };
  }
  const warm = coldLimit(run, supports, engine);
  if (warm !== undefined) return { reason: warm, at: "cold", or: "engine" };
  if (target === "sim" && !SIMULATED.includes(engine)) {
    const which = SIMULATED.join(", ");
    return { reason: `${engine} cannot run in virtual time; use one of ${which}`, at: "engine" };
  }
  return undefined;
}

function coresMisfit(run: RunSettings, supports: Capabilities): Misfit | undefined {
  const few = generatorLimit(run);
  if (few !== undefined) return { reason: few, at: "cores", or: "clients" };
  const { target, engine, cores = 1, store, faults, workload } = run;
  if (cores === 1) return undefined;
  if (workload.trace !== undefined && target !== "engine") {
    const reason = "this target replays a trace with only one load generator; remove cores";
    return { reason, at: "cores" };
  }
  if (target === "store") {
    const isOwn = store?.address?.includes("#");
    const isHurt = faults.some(({ kind }) => kind !== "command");
    if (isOwn) {
      const reason = "a custom adapter supports only one load generator; remove cores";
      return { reason, at: "cores" };
    }
    if (!isHurt) return undefined;
    const reason = "injecting faults into a store supports only one load generator; remove cores";
    return { reason, at: "cores", or: "faults" };
  }
  if (target === "sim" || target === "process") {
    return {
      reason: `target ${target} supports only one load generator; remove cores`,
      at: "cores",
    };
  }
  if (target !== "engine" || canShare({ supports })) return undefined;
  return {
    reason: `${engine} can be used by only one thread at a time; remove cores`,
    at: "cores",
  };
}

/** Checks that the servers of an external store can be set up as the run requires. */
function storeMisfit({ store, faults, memoryBytes }: RunSettings): Misfit | undefined {
  if (store?.start === undefined) {
    if (store === undefined || memoryBytes === undefined) return undefined;
    const what = "a memory limit requires a store that ringbench starts";
    return { reason: `${what}; use start instead of address, or remove memory`, at: "memory" };
  }
  const { nodes, misfit }: LocalKind = LOCAL_KINDS[store.start];
  const counts = countsOf(store.start, store);
  if (counts.nodes > nodes.max) {
    const reason = `${store.start} supports at most ${nodes.max} nodes here, got ${counts.nodes}`;
    return { reason, at: "nodes", or: "replicas" };
  }
  const canCut = faults.some(({ kind }) => kind === "partition");
  const reason = misfit?.({ ...counts, canCut });
  return reason === undefined ? undefined : { reason, at: "nodes" };
}

function workloadMisfit(
  run: RunSettings,
  supports: Capabilities,
  trials: Trials,
): Misfit | undefined {
  const { engine, workload, cluster, target } = run;
  const tried = trials.makeWorkload(run);
  if ("reason" in tried) return tried;
  const maxValueBytes = target === "engine" ? supports.maxValueBytes : VALUE_BYTES_MAX;
  // The cached workload may have been created with a different value size.
  const demands = demandsOf(workload, tried, workload.valueBytes);
  const size = sizeLimit({ ...supports, maxValueBytes }, demands, engine);
  if (size !== undefined) return size;
  const isLinearizable = cluster?.conflicts === "linearizable";
  // The capabilities of an external store are known only once its servers are running.
  const can = { comparesAndSets: isLinearizable, expires: false };
  const lack = target === "store" ? undefined : lackOf(wishesOf(tried), can);
  if (lack !== undefined) {
    return { reason: `${engine}: ${lack.reason}`, at: lack.property, or: "name" };
  }
  const canScan = !isLinearizable && (supports.scan || target === "remote" || target === "store");
  if (canScan || !tried.kinds.includes(OperationKind.scan)) return undefined;
  const who = isLinearizable ? "a linearizable keyspace" : engine;
  return { reason: `${workload.name} requires scans, which ${who} does not support`, at: "name" };
}

function clusterMisfit(
  cluster: MeasuredCluster,
  { target, durability }: RunSettings,
): Misfit | undefined {
  const { nodes, replicas, sloppy, wanMs, latency } = cluster;
  for (const [dc, n] of Object.entries(replicas)) {
    const there = nodes[dc];
    if (there === undefined) {
      const known = knownNames(dc, Object.keys(nodes));
      const reason = `no nodes in data centre ${quoted(dc)}; ${known}`;
      return { reason, at: "n" };
    }
    if (n > there) return { reason: `N ${n} requires at least ${n} nodes, got ${there}`, at: "n" };
  }
  const centres = Object.keys(nodes).length;
  if (wanMs > 0 && centres === 1) {
    const reason = "WAN delay requires several data centres, such as nodes: {eu: 3, us: 3}";
    return { reason, at: "wan" };
  }
  if (wanMs > 0 && target !== "sim") {
    return {
      reason: `WAN delay is not supported on target ${target}; use target sim, or remove wan`,
      at: "wan",
    };
  }
  if (target === "process" && (centres > 1 || sloppy)) {
    const reason = "target process supports neither several data centres nor sloppy quorums";
    return { reason: `${reason}; use target sim`, at: centres > 1 ? "nodes" : "quorum" };
  }
  if (latency !== undefined && !LATENCY_MODEL_NAMES.includes(latency) && !/[./\\]/.test(latency)) {
    return {
      reason:
        `${unknownName("model", latency, LATENCY_MODEL_NAMES)} ` + "(a file path is also accepted)",
      at: "latency",
    };
  }
  try {
    const keyspace = keyspaceOf("data", cluster, durability);
    return quorumMisfit(() => checkQuorums(keyspace, cluster), cluster);
  } catch (error) {
    return { reason: plainReason(error), at: "conflicts" };
  }
}

/** Names R or W as the cause, depending on which is too large. */
function quorumMisfit(check: () => void, { read, write }: MeasuredCluster): Misfit | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    const reason = plainReason(error);
    const [, primaries] = /^(P[RW]) /.exec(reason) ?? [];
    if (primaries !== undefined) return { reason, at: primaries.toLowerCase() };
    if (read.level !== undefined && read.level === write.level) return { reason, at: "level" };
    const isRead = reason.startsWith("R ") || reason.startsWith(`level ${read.level} `);
    return { reason, at: isRead ? "r" : "w" };
  }
}

/** Returns the error's message without the keyspace name, which does not appear in the file. */
function plainReason(error: unknown): string {
  if (!(error instanceof ClusterError)) throw error;
  return error.message
    .replace(/^keyspace "data": /, "")
    .replace(/ (of|in) keyspace "data"/, "")
    .replace(/: give an integer from .*/, "");
}

const KINDS: Readonly<Record<TargetKind, readonly RunFault["kind"][]>> = {
  engine: [],
  sim: ["kill", "restart", "pause", "partition", "slow", "dc-loss", "disk-loss"],
  process: [],
  processes: [
    ...(["kill", "restart", "pause", "partition", "dc-loss", "disk-loss"] as const),
    ...(["join", "leave", "command"] as const),
  ],
  remote: ["command"],
  store: ["kill", "restart", "pause", "partition", "promote", "command"],
  computed: [],
};

const OWN_COMMAND = "a custom command (kind: command)";

/** @param path the path of the faults in the file */
function faultMisfit(run: RunSettings, path: Path): Misfit | undefined {
  const { target, faults, workload, cluster } = run;
  if (faults.length === 0) return undefined;
  const centres = Object.keys(cluster?.nodes ?? {});
  const nodes = new Set(namesOf(run));
  for (const [i, fault] of faults.entries()) {
    if (!KINDS[target].includes(fault.kind)) {
      const able = Object.entries(KINDS).filter(([, kinds]) => kinds.includes(fault.kind));
      const names = able.map(([name]) => name).join(" or ");
      const or = KINDS[target].includes("command") ? `, or ${OWN_COMMAND}` : "";
      const reason =
        `fault ${fault.kind} is not supported on target ` + `${target}; use target ${names}${or}`;
      return { reason, at: path, within: [...path, i, "kind"] };
    }
    if (nodes.size === 0 && fault.kind !== "command") {
      const what = `fault ${fault.kind} requires a store that ringbench starts`;
      const reason = `${what}; use start instead of address, or use ${OWN_COMMAND}`;
      return { reason, at: path, within: [...path, i, "kind"] };
    }
    const reason = fault.kind === "command" ? undefined : whomMisfit(fault, nodes, centres);
    if (reason !== undefined) return { reason, at: path, within: [...path, i, "of"] };
    if (fault.kind === "join") for (const newcomer of fault.of) nodes.add(newcomer);
    if (workload.seconds !== undefined && fault.atMs >= workload.seconds * 1000) {
      const reason =
        "the fault would never start, because the run ends " + `after ${workload.seconds} s`;
      return { reason, at: path, within: [...path, i, "at"] };
    }
  }
  return undefined;
}

/** Returns the names of the cluster's nodes, or of the store's servers. */
function namesOf({ cluster, store }: RunSettings): string[] {
  const names = (prefix: string, length: number) => {
    return Array.from({ length }, (_, i) => `${prefix}${i + 1}`);
  };
  if (cluster !== undefined) return names("n", totalOf(cluster.nodes));
  if (store?.start === undefined) return [];
  const { nodes, replicas } = countsOf(store.start, store);
  return names(`${store.start}-`, nodes * (1 + replicas));
}

function whomMisfit(
  { kind, of }: RunFault,
  nodes: ReadonlySet<string>,
  centres: readonly string[],
): string | undefined {
  if (kind === "join") {
    const wrong = of.find((each, i) => each !== `n${nodes.size + i + 1}`);
    return wrong === undefined
      ? undefined
      : `the next node to join must be n${nodes.size + 1}, got ${wrong}`;
  }
  const known = kind === "dc-loss" ? centres : [...nodes, ...(kind === "partition" ? centres : [])];
  const unknown = of.find((each) => !known.includes(each));
  if (unknown === undefined) return;
  const what = kind === "dc-loss" ? "data centre" : "node";
  return `unknown ${what} ${quoted(unknown)}; ${knownNames(unknown, known)}`;
}

/**
 * Caps the records during validation, since the setup time of some key distributions grows with the
 * record count. The cap does not affect which errors are found.
 */
const RECORDS_TRIED = 100_000;

type WorkloadTrial = Misfit | Workload;
type EngineTrial = Promise<Misfit | undefined>;

/**
 * Validates settings by creating each workload once and opening each engine once with the settings
 * of its run, since only workloads and engines can validate their own settings. Results are cached,
 * because creating a workload takes 100 ms.
 */
export class Trials {
  readonly #dataParent: string;
  readonly #workloads = new Map<string, WorkloadTrial>();
  readonly #engines = new Map<string, EngineTrial>();
  readonly #traces = new Map<string, OperationTrace | Misfit>();

  /** @param dataParent parent of a temporary folder for the engines' data. */
  constructor(dataParent: string) {
    this.#dataParent = dataParent;
  }

  /** Derives the record and operation counts from the trace, if the workload replays one. */
  readTrace(combination: Combination): { combination: Combination; misfit?: Misfit } {
    const { trace: file, ...workload } = combination.workload;
    if (workload.name !== TRACE.name) return { combination: { ...combination, workload } };
    if (file === undefined) {
      const reason = "the trace workload requires a file: {name: trace, trace: operations.csv}";
      return { combination, misfit: { reason, at: "name" } };
    }
    if (!hasEffect("workload.trace", combination.target)) {
      const reason = `target ${combination.target} cannot replay a trace`;
      return { combination, misfit: { reason, at: "trace" } };
    }
    const trace = this.#traces.get(file) ?? tryTrace(file);
    this.#traces.set(file, trace);
    if ("reason" in trace) return { combination, misfit: trace };
    const { operations = workload.time === undefined ? trace.kinds.length : undefined } = workload;
    const records = trace.keysToLoad(combination.load.clients).length;
    const numbers = { records, ...(operations && { operations }) };
    return { combination: { ...combination, workload: { ...workload, ...numbers, trace: file } } };
  }

  makeWorkload({ workload, clients, cores = 1 }: RunSettings): WorkloadTrial {
    // The remaining sizes are valid for every workload, so they are not part of the cache key.
    const { name, properties, compressionRatio, records, trace: file = "" } = workload;
    const key = JSON.stringify([
      name,
      properties,
      compressionRatio,
      clients > records,
      cores > 1,
      file,
    ]);
    const trace = this.#traces.get(file) as OperationTrace | undefined;
    const known = this.#workloads.get(key) ?? tryWorkload(workload, clients, cores, trace);
    this.#workloads.set(key, known);
    return known;
  }

  /** Resolves to an incompatibility if the engine rejects its settings; rethrows other errors. */
  async openEngine(run: RunSettings): EngineTrial {
    const { engine, engineSettings, durability, cacheBytes, cluster } = run;
    if (Object.keys(engineSettings).length === 0) return;
    const nodes = cluster === undefined ? 1 : totalOf(cluster.nodes);
    const options = { durability, cacheBytes: Math.floor(cacheBytes / nodes) };
    const key = JSON.stringify([engine, engineSettings, options]);
    const known = this.#engines.get(key) ?? this.#open(engine, engineSettings, options);
    this.#engines.set(key, known);
    return known;
  }

  async #open(
    name: string,
    settings: RunSettings["engineSettings"],
    options: Pick<RunSettings, "durability" | "cacheBytes">,
  ): EngineTrial {
    try {
      await openOnce(name, this.#dataParent, { ...options, settings });
      return undefined;
    } catch (error) {
      if (!(error instanceof EngineError) || error.code !== "ENGINE_OPTION") throw error;
      // The first setting that the message names is the cause. Any further settings either conflict
      // with it or are part of the advice.
      const words = error.message.split(/\W+/);
      const [at = "engine", ...against] = words.filter((word) => Object.hasOwn(settings, word));
      return { reason: error.message, at, against };
    }
  }
}

function tryTrace(file: string): OperationTrace | Misfit {
  try {
    return readTrace(file);
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    return { reason: error.message, at: "trace" };
  }
}

function tryWorkload(
  workload: RunSettings["workload"],
  clients: number,
  cores: number,
  trace: OperationTrace | undefined,
): WorkloadTrial {
  const { name, records, operations, warmupOperations, valueBytes, properties } = workload;
  try {
    return workloadNamed(name, {
      records: Math.min(records, RECORDS_TRIED),
      operations: operations + warmupOperations,
      valueBytes,
      properties,
      clients,
      seed: 1,
      lane: { index: 0, count: cores },
      trace,
      compressionRatio: workload.compressionRatio,
    });
  } catch (error) {
    if (!(error instanceof WorkloadError)) throw error;
    const at = error.code === "WORKLOAD_VALUE" ? "records" : (error.property ?? "name");
    return { reason: error.message, at };
  }
}
