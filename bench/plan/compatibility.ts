// Checks, before anything runs, that the settings of a run are compatible: that the target supports
// them, and that requests can succeed.

import { ClusterError } from "../../cluster/errors.ts";
import type { Keyspace } from "../../cluster/keyspace.ts";
import { computeNodeKeyBytesMax, findMissingNodeCapability } from "../../cluster/node-engine.ts";
import { restrictCapabilities } from "../../engines/drivers/description.ts";
import type { Capabilities } from "../../engines/engine.ts";
import { findAgeingPhase } from "../../workloads/ageing/phases.ts";
import { findDbBenchmark, isDbBenchmark } from "../../workloads/db-bench/benchmarks.ts";
import { WorkloadError } from "../../workloads/errors.ts";
import { describeUnknownName, quoteInput, suggestNames } from "../../workloads/nearest.ts";
import { OperationKind, type Workload } from "../../workloads/workload.ts";
import { loadRivals } from "../addon-stores.ts";
import { supportsThreads } from "../agents/generators.ts";
import { loadCostProfile } from "../costs/profile.ts";
import { findUnmetRequirement, getWorkloadRequirements } from "../measure/workload-requirements.ts";
import type { Path } from "../spec/experiment-error.ts";
import { findClientCentreProblem, findPairProblem } from "../spec/topology.ts";
import { LATENCY_MODEL_NAMES } from "../staleness/latency-model.ts";
import {
  checkQuorums,
  createMeasuredKeyspace,
  type MeasuredCluster,
  sumCentreCounts,
} from "../stores/cluster/measured-cluster.ts";
import { SERVED_VALUE_BYTES_MAX } from "../stores/external-store.ts";
import { hasWorkloadFile, loadWorkloadFiles } from "../system/input/workload-file.ts";
import { UsageError } from "../system/usage.ts";
import {
  getStoreTarget,
  getTarget,
  hasSeparateNodes,
  isAttached,
  isDatabase,
  isEmbedded,
  isForeign,
  isSimulated,
  listTargets,
} from "../targets.ts";
import { findAccessProblem } from "./access.ts";
import { checkAgeing } from "./ageing-runs.ts";
import type { Combination, RunSettings } from "./combinations.ts";
import { isDbBenchRun } from "./db-bench-runs.ts";
import { describeEmptiedStore } from "./emptied-store.ts";
import {
  findBatchProblem,
  findDurabilityProblem,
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
  const target = getTarget(run.target);
  if (target.store === "none") return target.findProblem?.(run);
  if (isSimulated(run) && cluster?.antiEntropy === true) {
    const fix = "use target processes, or remove antiEntropy";
    return { reason: `simulated nodes never run anti-entropy; ${fix}`, at: "antiEntropy" };
  }
  const misuse =
    checkAgeing(run) ?? checkSequence(run, load.highest !== undefined) ?? checkDbBench(run);
  if (misuse !== undefined) return misuse;
  if (run.rival !== undefined)
    return (await loadRivals()).checkRival(run, load.highest !== undefined);
  const supports = restrictCapabilities(stores.get(engine)!, run.engineSettings);
  const server = stores.get(run.store?.address ?? "");
  return (
    (await checkWorkloadFile(run)) ??
    checkWorkload(run, supports, validator) ??
    checkEngine(run, supports) ??
    checkGenerators(run, supports) ??
    (run.cluster === undefined ? undefined : checkCluster(run.cluster, run)) ??
    (await target.findProblem?.(run)) ??
    (faults && (await checkFaults(run, faults.path))) ??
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
  if (isSimulated(target)) return refuse("cannot run in virtual time; use target process");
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
  if (!isEmbedded(target)) {
    const fix = `on target ${target}, use a workload such as workloadc or mix`;
    return { reason: `${name} is a benchmark of db_bench for single engines; ${fix}`, at: "name" };
  }
  const [property] = Object.keys(properties);
  if (property === undefined) return undefined;
  return { reason: `${name} has no properties; remove ${property}`, at: property };
}

function checkEngine(run: RunSettings, supports: Capabilities): Incompatibility | undefined {
  const { target, engine, durability, cluster } = run;
  if (isForeign(target)) return undefined;
  const level = findDurabilityProblem(durability, supports, engine);
  if (level !== undefined) return { reason: level, at: "durability", alternativeCause: "engine" };
  const missing = cluster && findMissingNodeCapability(supports);
  if (missing !== undefined) {
    return {
      reason: `${engine} cannot be used in a cluster, which requires ${missing}`,
      at: "engine",
    };
  }
  if (run.cold && !supports.persistent) {
    const problem = `${engine} does not store data in files, so a cold start is not supported`;
    return { reason: `${problem}; remove cold`, at: "cold", alternativeCause: "engine" };
  }
  return isSimulated(target) ? checkCosts(cluster!, engine) : undefined;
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
  const { target, engine, cores = 1, clients, workload } = run;
  if (cores > clients) {
    const reason = `${cores} load generators require at least ${cores} clients, got ${clients}`;
    return { reason, at: "cores", alternativeCause: "clients" };
  }
  if (cores === 1) return undefined;
  if (workload.trace !== undefined && !isEmbedded(target)) {
    const reason = "this target replays a trace with only one load generator; remove cores";
    return { reason, at: "cores" };
  }
  if (!getStoreTarget(target).hasSeveralGenerators) {
    return {
      reason: `target ${target} supports only one load generator; remove cores`,
      at: "cores",
    };
  }
  if (!isEmbedded(target) || supportsThreads({ supports })) return undefined;
  return {
    reason: `${engine} can be used by only one thread at a time; remove cores`,
    at: "cores",
  };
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
  const maxValueBytes = isEmbedded(target) ? supports.maxValueBytes : SERVED_VALUE_BYTES_MAX;
  const hasOwnNodes = cluster !== undefined && !isForeign(target);
  const maxKeyBytes = hasOwnNodes ? computeNodeKeyBytesMax(supports) : supports.maxKeyBytes;
  // The cached workload may have been created with a different value size.
  const demands = listSizeRequirements(workload, created, workload.valueBytes);
  const size = findSizeProblem({ ...supports, maxKeyBytes, maxValueBytes }, demands, engine);
  if (size !== undefined) return size;
  const isLinearizable = cluster?.conflicts === "linearizable";
  // The capabilities of an external store are known only once its servers are running.
  const capabilities = { comparesAndSets: isLinearizable, expires: false };
  const missing = isDatabase(target)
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
  const isUnknown = isForeign(target) && !isServer;
  const canScan = !isLinearizable && (supports.scan || isUnknown);
  if (canScan || !created.kinds.includes(OperationKind.scan)) return undefined;
  return refuse("scans", isLinearizable ? "a linearizable keyspace" : engine);
}

function checkCluster(
  cluster: MeasuredCluster,
  { target, durability }: RunSettings,
): Incompatibility | undefined {
  const { nodes, replicas, wanMs, latency } = cluster;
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
  const unpaired = cluster.wanPairsMs && findPairProblem(cluster.wanPairsMs, Object.keys(nodes));
  if (unpaired !== undefined) return { reason: unpaired, at: "wan" };
  // Only a running cluster knows its data centres.
  const misplaced = !isAttached(target) && findClientCentreProblem(cluster.clientCentres, replicas);
  if (misplaced) return { reason: misplaced, at: "clientDc" };
  if (wanMs > 0 && centres === 1) {
    const reason = "WAN delay requires several data centres, such as nodes: {eu: 3, us: 3}";
    return { reason, at: "wan" };
  }
  if (wanMs > 0 && !hasSeparateNodes(target)) {
    const fix = `use target ${listTargets().filter(hasSeparateNodes).join(" or ")}, or remove wan`;
    return { reason: `WAN delay is not supported on target ${target}; ${fix}`, at: "wan" };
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
    return checkQuorumSizes(createMeasuredKeyspace("data", cluster, durability), cluster);
  } catch (error) {
    return { reason: toReason(error), at: "conflicts" };
  }
}

/** Names R or W as the cause, depending on which is too large. */
function checkQuorumSizes(keyspace: Keyspace, cluster: MeasuredCluster) {
  const { read, write } = cluster;
  try {
    checkQuorums(keyspace, cluster);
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

const CUSTOM_COMMAND = "a custom command (kind: command)";

/** @param path the path of the faults in the file */
async function checkFaults(run: RunSettings, path: Path): Promise<Incompatibility | undefined> {
  const { target, faults, workload, cluster } = run;
  if (faults.length === 0) return undefined;
  const centres = Object.keys(cluster?.nodes ?? {});
  const { faults: supported = [], listServers } = getStoreTarget(target);
  const nodes = new Set((await listServers?.(run)) ?? listNodeNames(cluster));
  for (const [i, fault] of faults.entries()) {
    if (!supported.includes(fault.kind)) {
      const names = listTargets((other) => {
        return other.store !== "none" && other.faults?.includes(fault.kind) === true;
      }).join(" or ");
      const or = supported.includes("command") ? `, or ${CUSTOM_COMMAND}` : "";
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

function listNodeNames(cluster: MeasuredCluster | undefined): string[] {
  return Array.from({ length: sumCentreCounts(cluster?.nodes ?? {}) }, (_, i) => `n${i + 1}`);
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
