// Checks, before anything runs, that the settings of a run are compatible: that the target supports
// them, and that requests can succeed.

import { ClusterError } from "../../cluster/errors.ts";
import { computeNodeKeyBytesMax, findMissingNodeCapability } from "../../cluster/node-engine.ts";
import { PARTITIONS_MAX } from "../../cluster/ring/fixed-partitions.ts";
import { restrictCapabilities } from "../../engines/drivers/description.ts";
import type { Capabilities } from "../../engines/engine.ts";
import { findAgeingPhase } from "../../workloads/ageing/phases.ts";
import { findDbBenchmark, isDbBenchmark } from "../../workloads/db-bench/benchmarks.ts";
import { WorkloadError } from "../../workloads/errors.ts";
import { describeUnknownName, quoteInput, suggestNames } from "../../workloads/nearest.ts";
import { OperationKind, type Workload } from "../../workloads/workload.ts";
import { VALUE_BYTES_MAX } from "../addons/databases/measured-store.ts";
import {
  LOCAL_KINDS,
  type LocalKind,
  normaliseServerCounts,
} from "../addons/databases/start-local.ts";
import { checkRival } from "../addons/rivals/plan.ts";
import { supportsThreads } from "../agents/generators.ts";
import { loadCostProfile } from "../costs/profile.ts";
import { findUnmetRequirement, getWorkloadRequirements } from "../measure/workload-requirements.ts";
import type { Computation } from "../spec/computed.ts";
import type { Path } from "../spec/experiment-error.ts";
import { LATENCY_MODEL_NAMES } from "../staleness/latency-model.ts";
import {
  checkQuorums,
  createMeasuredKeyspace,
  type MeasuredCluster,
  sumCentreCounts,
} from "../stores/cluster/measured-cluster.ts";
import { hasWorkloadFile, loadWorkloadFiles } from "../system/input/workload-file.ts";
import { UsageError } from "../system/usage.ts";
import type { TargetKind } from "../targets.ts";
import { findAccessProblem } from "./access.ts";
import { checkAgeing } from "./ageing-runs.ts";
import type { Combination, RunSettings } from "./combinations.ts";
import { isDbBenchRun } from "./db-bench-runs.ts";
import { describeEmptiedStore } from "./emptied-store.ts";
import {
  findBatchProblem,
  findColdStartProblem,
  findDurabilityProblem,
  findGeneratorProblem,
  findSizeProblem,
  listSizeRequirements,
} from "./engine-limits.ts";
import type { RunFault } from "./planned-run.ts";
import type { Incompatibility, SettingsValidator } from "./settings-validator.ts";

/**
 * Resolves to undefined when the settings are compatible.
 *
 * @param stores the capabilities of the engines by name, and of known databases by address
 */
export async function findIncompatibility(
  run: RunSettings,
  { faults, engine, load, cluster }: Combination,
  stores: ReadonlyMap<string, Capabilities>,
  validator: SettingsValidator,
): Promise<Incompatibility | undefined> {
  if (run.computed !== undefined) return checkComputation(run.computed);
  if (run.target === "sim" && cluster?.antiEntropy === true) {
    const fix = "use target processes, or remove antiEntropy";
    return { reason: `simulated nodes never run anti-entropy; ${fix}`, at: "antiEntropy" };
  }
  const misuse =
    checkAgeing(run) ?? checkSequence(run, load.highest !== undefined) ?? checkDbBench(run);
  if (misuse !== undefined) return misuse;
  if (run.rival !== undefined) return checkRival(run, load.highest !== undefined);
  const supports = restrictCapabilities(stores.get(engine)!, run.engineSettings);
  const server = stores.get(run.store?.address ?? "");
  return (
    (await checkWorkloadFile(run)) ??
    checkWorkload(run, supports, validator) ??
    checkEngine(run, supports) ??
    checkGenerators(run, supports) ??
    checkStore(run) ??
    (run.cluster === undefined ? undefined : checkCluster(run.cluster, run)) ??
    (faults === undefined ? undefined : checkFaults(run, faults.path)) ??
    (await validator.openEngine(run)) ??
    checkOperations(run, validator.makeWorkload(run) as Workload, server ?? supports, !!server) ??
    (await validator.probeBatches(run, supports))
  );
}

function checkSequence(
  { sequence, target, faults }: RunSettings,
  isRateSearched: boolean,
): Incompatibility | undefined {
  if (sequence === undefined) return undefined;
  const refuse = (reason: string) => ({ reason: `a sequence ${reason}`, at: "name" });
  if (target === "sim") return refuse("cannot run in virtual time; use target process");
  if (faults.length > 0) return refuse("is not checked for lost writes; remove it, or the faults");
  if (isRateSearched) return refuse("has no single highest rate; remove it, or `highest`");
  const [own, other] = [true, false].map((isOwn) => {
    return sequence.workloads.find((name) => isDbBenchmark(name) === isOwn && name !== "mixgraph");
  });
  if (own === undefined || other === undefined || findAgeingPhase(other)) return undefined;
  return refuse(`cannot have both ${own} and ${other}, because db_bench has its own keys`);
}

function checkDbBench(run: RunSettings): Incompatibility | undefined {
  const { workload, target } = run;
  const { name, properties } = workload;
  if (!isDbBenchRun(run)) return undefined;
  if (target !== "engine") {
    const fix = `on target ${target}, use a workload such as workloadc or mix`;
    return { reason: `${name} is a benchmark of db_bench for single engines; ${fix}`, at: "name" };
  }
  const [property] = Object.keys(properties);
  if (property === undefined) return undefined;
  return { reason: `${name} has no properties; remove ${property}`, at: property };
}

function checkComputation(computed: Computation): Incompatibility | undefined {
  if (computed.kind === "staleness") {
    const { n, r, w } = computed;
    const requested = Math.max(r, w);
    if (requested <= n) return undefined;
    const reason = `cannot wait for ${requested} of ${n} replicas; r and w must be at most ${n}`;
    return { reason, at: r === requested ? "r" : "w" };
  }
  if (computed.kind !== "placement" || computed.strategy !== "fixed-partitions") return undefined;
  const { nodes, tokens } = computed;
  if (nodes * tokens <= PARTITIONS_MAX) return undefined;
  const requested = `${nodes} nodes with ${tokens} partitions each`;
  return {
    reason: `${requested} exceed the ring's maximum of ${PARTITIONS_MAX} partitions`,
    at: "tokens",
    alternativeCause: "nodes",
  };
}

function checkEngine(run: RunSettings, supports: Capabilities): Incompatibility | undefined {
  const { target, engine, durability, cluster } = run;
  if (target === "remote" || target === "store") return undefined;
  const level = findDurabilityProblem(durability, supports, engine);
  if (level !== undefined) return { reason: level, at: "durability", alternativeCause: "engine" };
  const missing = cluster && findMissingNodeCapability(supports);
  if (missing !== undefined) {
    return {
      reason: `${engine} cannot be used in a cluster, which requires ${missing}`,
      at: "engine",
    };
  }
  const coldProblem = findColdStartProblem(run, supports, engine);
  if (coldProblem !== undefined)
    return { reason: coldProblem, at: "cold", alternativeCause: "engine" };
  return target === "sim" ? checkCosts(cluster!, engine) : undefined;
}

function checkCosts({ costs, slow }: MeasuredCluster, engine: string): Incompatibility | undefined {
  if (costs === undefined && slow !== undefined)
    return { reason: "nodes without costs take no CPU time; remove slow or costs", at: "slow" };
  try {
    loadCostProfile(costs, engine);
    return undefined;
  } catch (error) {
    if (!(error instanceof UsageError)) throw error;
    const isFile = costs !== undefined && costs !== "auto";
    return { reason: error.message, at: isFile ? "costs" : "engine" };
  }
}

function checkGenerators(run: RunSettings, supports: Capabilities): Incompatibility | undefined {
  const generatorProblem = findGeneratorProblem(run);
  if (generatorProblem !== undefined)
    return { reason: generatorProblem, at: "cores", alternativeCause: "clients" };
  const { target, engine, cores = 1, store, faults, workload } = run;
  if (cores === 1) return undefined;
  if (workload.trace !== undefined && target !== "engine") {
    const reason = "this target replays a trace with only one load generator; remove cores";
    return { reason, at: "cores" };
  }
  if (target === "store") {
    const isCustomAdapter = store?.address?.includes("#");
    const hasInjectedFaults = faults.some(({ kind }) => kind !== "command");
    if (isCustomAdapter) {
      const reason = "a custom adapter supports only one load generator; remove cores";
      return { reason, at: "cores" };
    }
    if (!hasInjectedFaults) return undefined;
    const reason = "injecting faults into a store supports only one load generator; remove cores";
    return { reason, at: "cores", alternativeCause: "faults" };
  }
  if (target === "sim" || target === "process") {
    return {
      reason: `target ${target} supports only one load generator; remove cores`,
      at: "cores",
    };
  }
  if (target !== "engine" || supportsThreads({ supports })) return undefined;
  return {
    reason: `${engine} can be used by only one thread at a time; remove cores`,
    at: "cores",
  };
}

/** Checks that the servers of an external store can be set up as the run requires. */
function checkStore({ store, faults, memoryBytes }: RunSettings): Incompatibility | undefined {
  if (store?.start === undefined) {
    if (store === undefined || memoryBytes === undefined) return undefined;
    const problem = "a memory limit requires a store that ringbench starts";
    return { reason: `${problem}; use start instead of address, or remove memory`, at: "memory" };
  }
  const { nodes, findIncompatibility }: LocalKind = LOCAL_KINDS[store.start];
  const counts = normaliseServerCounts(store.start, store);
  if (counts.nodes > nodes.max) {
    const reason = `${store.start} supports at most ${nodes.max} nodes here, got ${counts.nodes}`;
    return { reason, at: "nodes", alternativeCause: "replicas" };
  }
  // Whether the servers must be set up so that the network between them can be partitioned.
  const canCut = faults.some(({ kind }) => kind === "partition");
  const reason = findIncompatibility?.({ ...counts, canCut });
  return reason === undefined ? undefined : { reason, at: "nodes" };
}

/** Loads the workload's file, if it has one. */
async function checkWorkloadFile(run: RunSettings): Promise<Incompatibility | undefined> {
  if (!hasWorkloadFile(run)) return undefined;
  if (run.cores !== undefined) {
    return {
      reason: "a workload file supports only one load generator; remove cores",
      at: "cores",
    };
  }
  try {
    await loadWorkloadFiles([run.workload.name]);
    return undefined;
  } catch (error) {
    if (!(error instanceof WorkloadError)) throw error;
    return { reason: error.message, at: "name", error };
  }
}

function checkWorkload(
  run: RunSettings,
  supports: Capabilities,
  validator: SettingsValidator,
): Incompatibility | undefined {
  const { engine, workload, cluster, target } = run;
  const created = validator.makeWorkload(run);
  if ("reason" in created) return created;
  const operations = workload.operations + workload.warmupOperations;
  const emptied = describeEmptiedStore(created, workload.records, operations);
  // A time limit may end the run first.
  if (emptied !== undefined && workload.seconds === undefined) {
    const error = new WorkloadError("WORKLOAD_VALUE", emptied);
    return { reason: emptied, at: "deleteproportion", error };
  }
  const maxValueBytes = target === "engine" ? supports.maxValueBytes : VALUE_BYTES_MAX;
  const hasOwnNodes = cluster !== undefined && target !== "remote" && target !== "store";
  const maxKeyBytes = hasOwnNodes ? computeNodeKeyBytesMax(supports) : supports.maxKeyBytes;
  // The cached workload may have been created with a different value size.
  const demands = listSizeRequirements(workload, created, workload.valueBytes);
  const size = findSizeProblem({ ...supports, maxKeyBytes, maxValueBytes }, demands, engine);
  if (size !== undefined) return size;
  const isLinearizable = cluster?.conflicts === "linearizable";
  // The capabilities of an external store are known only once its servers are running.
  const capabilities = { comparesAndSets: isLinearizable, expires: false };
  const missing =
    target === "store"
      ? undefined
      : findUnmetRequirement(getWorkloadRequirements(created), capabilities);
  if (missing === undefined) return undefined;
  return { reason: `${engine}: ${missing.reason}`, at: missing.property, alternativeCause: "name" };
}

/** @param isServer whether `supports` is that of the run's database, which is otherwise unknown */
function checkOperations(
  run: RunSettings,
  created: Workload,
  supports: Capabilities,
  isServer: boolean,
): Incompatibility | undefined {
  const { engine, workload, cluster, target } = run;
  const { name } = workload;
  const refuse = (missing: string, subject = engine) => {
    const reason = `${name} requires ${missing}, which ${subject} does not support`;
    return { reason, at: "name", missing };
  };
  const store = cluster === undefined ? engine : `a cluster of ${engine} (target ${target})`;
  const batchProblem = findBatchProblem(run, created, supports, store);
  if (batchProblem !== undefined) {
    return { ...refuse("atomic batches"), reason: `${batchProblem}, which ${name} requires` };
  }
  const accessProblem = findAccessProblem(run, created, supports, store);
  if (accessProblem !== undefined) return accessProblem;
  const { shape, synced } = isDbBenchmark(name) ? findDbBenchmark(name) : {};
  if (shape === "compaction" && !supports.compact) return refuse("compaction");
  const { condition } = findAgeingPhase(name) ?? {};
  const needsSnapshot = condition === "snapshot" || condition === "released";
  if (needsSnapshot && !supports.snapshot) return refuse("snapshots");
  if (condition === "killed" && !supports.persistent) return refuse("reopening");
  if (synced && !supports.durability.includes("sync")) return refuse("durability sync");
  const isLinearizable = cluster?.conflicts === "linearizable";
  const isUnknown = target === "remote" || (target === "store" && !isServer);
  const canScan = !isLinearizable && (supports.scan || isUnknown);
  if (canScan || !created.kinds.includes(OperationKind.scan)) return undefined;
  return refuse("scans", isLinearizable ? "a linearizable keyspace" : engine);
}

function checkCluster(
  cluster: MeasuredCluster,
  { target, durability }: RunSettings,
): Incompatibility | undefined {
  const { nodes, replicas, sloppy, wanMs, latency } = cluster;
  for (const [dc, n] of Object.entries(replicas)) {
    const nodeCount = nodes[dc];
    if (nodeCount === undefined) {
      const known = suggestNames(dc, Object.keys(nodes));
      const reason = `no nodes in data centre ${quoteInput(dc)}; ${known}`;
      return { reason, at: "n" };
    }
    if (n > nodeCount)
      return { reason: `N ${n} requires at least ${n} nodes, got ${nodeCount}`, at: "n" };
  }
  if (cluster.hedge && cluster.fanOut === "all")
    return { reason: "a read of all replicas cannot be hedged; set fanOut: r", at: "hedge" };
  const centres = Object.keys(nodes).length;
  if (wanMs > 0 && centres === 1) {
    const reason = "WAN delay requires several data centres, such as nodes: {eu: 3, us: 3}";
    return { reason, at: "wan" };
  }
  if (wanMs > 0 && target !== "sim" && target !== "processes") {
    const fix = "use target sim or processes, or remove wan";
    return { reason: `WAN delay is not supported on target ${target}; ${fix}`, at: "wan" };
  }
  if (target === "process" && (centres > 1 || sloppy)) {
    const reason = "target process supports neither several data centres nor sloppy quorums";
    return { reason: `${reason}; use target sim`, at: centres > 1 ? "nodes" : "quorum" };
  }
  if (latency !== undefined && !LATENCY_MODEL_NAMES.includes(latency) && !/[./\\]/.test(latency)) {
    return {
      reason:
        `${describeUnknownName("model", latency, LATENCY_MODEL_NAMES)} ` +
        "(a file path is also accepted)",
      at: "latency",
    };
  }
  try {
    const keyspace = createMeasuredKeyspace("data", cluster, durability);
    return checkQuorumSizes(() => checkQuorums(keyspace, cluster), cluster);
  } catch (error) {
    return { reason: toReason(error), at: "conflicts" };
  }
}

/** Names R or W as the cause, depending on which is too large. */
function checkQuorumSizes(
  check: () => void,
  { read, write }: MeasuredCluster,
): Incompatibility | undefined {
  try {
    check();
    return undefined;
  } catch (error) {
    const reason = toReason(error);
    const [, primaries] = /^(P[RW]) /.exec(reason) ?? [];
    if (primaries !== undefined) return { reason, at: primaries.toLowerCase() };
    if (read.level !== undefined && read.level === write.level) return { reason, at: "level" };
    const isRead = reason.startsWith("R ") || reason.startsWith(`level ${read.level} `);
    return { reason, at: isRead ? "r" : "w" };
  }
}

/** Returns the error's message without the keyspace name, which does not appear in the file. */
function toReason(error: unknown): string {
  if (!(error instanceof ClusterError)) throw error;
  return error.message
    .replace(/^keyspace "data": /, "")
    .replace(/ (of|in) keyspace "data"/, "")
    .replace(/: use an integer from .*/, "");
}

const FAULTS_BY_TARGET: Readonly<Record<TargetKind, readonly RunFault["kind"][]>> = {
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

const CUSTOM_COMMAND = "a custom command (kind: command)";

/** @param path the path of the faults in the file */
function checkFaults(run: RunSettings, path: Path): Incompatibility | undefined {
  const { target, faults, workload, cluster } = run;
  if (faults.length === 0) return undefined;
  const centres = Object.keys(cluster?.nodes ?? {});
  const nodes = new Set(listNodeNames(run));
  for (const [i, fault] of faults.entries()) {
    if (!FAULTS_BY_TARGET[target].includes(fault.kind)) {
      const supportingTargets = Object.entries(FAULTS_BY_TARGET).filter(([, kinds]) =>
        kinds.includes(fault.kind),
      );
      const names = supportingTargets.map(([name]) => name).join(" or ");
      const or = FAULTS_BY_TARGET[target].includes("command") ? `, or ${CUSTOM_COMMAND}` : "";
      const reason =
        `fault ${fault.kind} is not supported on target ` + `${target}; use target ${names}${or}`;
      return { reason, at: path, within: [...path, i, "kind"] };
    }
    if (nodes.size === 0 && fault.kind !== "command") {
      const problem = `fault ${fault.kind} requires a store that ringbench starts`;
      const reason = `${problem}; use start instead of address, or use ${CUSTOM_COMMAND}`;
      return { reason, at: path, within: [...path, i, "kind"] };
    }
    const reason = fault.kind === "command" ? undefined : checkFaultTargets(fault, nodes, centres);
    if (reason !== undefined) return { reason, at: path, within: [...path, i, "of"] };
    if (fault.kind === "join") for (const newcomer of fault.of) nodes.add(newcomer);
    if (workload.seconds !== undefined && fault.atMs >= workload.seconds * 1000) {
      const cause = `the run ends after ${workload.seconds} s`;
      const reason = `the fault would never start, because ${cause}`;
      return { reason, at: path, within: [...path, i, "at"] };
    }
  }
  return undefined;
}

/** Returns the names of the cluster's nodes, or of the store's servers. */
function listNodeNames({ cluster, store }: RunSettings): string[] {
  const names = (prefix: string, length: number) => {
    return Array.from({ length }, (_, i) => `${prefix}${i + 1}`);
  };
  if (cluster !== undefined) return names("n", sumCentreCounts(cluster.nodes));
  if (store?.start === undefined) return [];
  const { nodes, replicas } = normaliseServerCounts(store.start, store);
  return names(`${store.start}-`, nodes * (1 + replicas));
}

/** Checks the names of the nodes or data centres that a fault affects (`of`). */
function checkFaultTargets(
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
  const label = kind === "dc-loss" ? "data centre" : "node";
  return `unknown ${label} ${quoteInput(unknown)}; ${suggestNames(unknown, known)}`;
}
