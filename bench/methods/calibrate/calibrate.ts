// Fits the cost profile of an engine on this machine.
//
//  1. Three nodes start as processes, and are warmed up.
//  2. They run the loads to which the costs are fitted (fit.ts).
//  3. They are slowed down (cpu-meter.ts), and run these loads again. A node that sleeps loses its
//     caches, so it now takes more CPU time for the same work: the sleep factor.
//  4. They run other loads, still slowed. Steps 2 to 4 are repeated, so that a change in the
//     machine's speed affects all alike.
//  5. The other loads run on simulated nodes that are as slow. The differences are the error.

import os from "node:os";
import path from "node:path";
import { type Clock, nodeFileSystem } from "../../../engines/storage/machine.ts";
import { computeSpread } from "../../../reports/analysis/groups.ts";
import {
  CALIBRATED_VALUE_BYTES,
  COST_PROFILE_FORMAT,
  type CostProfile,
} from "../../../reports/model/cost-profile.ts";
import type { MeteredStep } from "../../costs/cpu-meter.ts";
import { NodeMeters } from "../../costs/node-meters.ts";
import { probeProcessorUs } from "../../costs/speed-probe.ts";
import type { Timer } from "../../measure/timer.ts";
import { readLatencies } from "../../staleness/latency-file.ts";
import { ClusterStoreClient } from "../../stores/cluster-client.ts";
import { connectClients } from "../../stores/cluster-clients.ts";
import { createMeasuredKeyspace } from "../../stores/measured-cluster.ts";
import { type PlainLoad, type PlainLoadOutcome, runPlainLoad } from "../../stores/plain-load.ts";
import { DataDir } from "../../system/data-dir.ts";
import { MemoryGroups } from "../../system/memory-group.ts";
import { TemporaryCluster } from "../../targets/temporary-cluster.ts";
import { createVirtualTarget } from "../../targets/virtual-target.ts";
import { LOOPBACK_LATENCIES, planClusterRun, SLOWNESS, toSimulatedRun } from "./cluster-run.ts";
import { fitCosts, fitFactor, fitSpread, roundToThreeDigits } from "./fit.ts";

interface QuorumLoad extends PlainLoad {
  readonly r: number;
  readonly w: number;
}

const QUORUM = { r: 2, w: 2, valueBytes: 100 };
/** Each has reads and writes, because a node that runs the code of only one of them is faster. */
const FITTED_LOADS: readonly QuorumLoad[] = [
  { ...QUORUM, readFraction: 0.8, clients: 4 },
  { ...QUORUM, readFraction: 0.4, clients: 24 },
  { ...QUORUM, readFraction: 0.9, clients: 96 },
  { ...QUORUM, readFraction: 0.2, clients: 96 },
  { ...QUORUM, readFraction: 0.5, clients: 32, valueBytes: CALIBRATED_VALUE_BYTES },
];
const CHECKED_LOADS: readonly QuorumLoad[] = [
  { ...QUORUM, readFraction: 0.5, clients: 64 },
  { r: 1, w: 1, readFraction: 0.5, clients: 32, valueBytes: 100 },
  { r: 3, w: 3, readFraction: 0.5, clients: 16, valueBytes: 1000 },
  { r: 1, w: 3, readFraction: 0.95, clients: 64, valueBytes: 100 },
  { r: 3, w: 1, readFraction: 0.8, clients: 8, valueBytes: 1000 },
];
const ALL_LOADS = [...FITTED_LOADS, ...CHECKED_LOADS];
const ROUND = [
  ...FITTED_LOADS.map((load) => ({ load, isSlowed: false, isWarmup: false })),
  ...ALL_LOADS.map((load) => ({ load, isSlowed: true, isWarmup: false })),
];
const SCHEDULE = [
  ...ALL_LOADS.map((load) => ({ load, isSlowed: false, isWarmup: true })),
  ...ROUND,
  ...ROUND,
];
/** An error of 100 % or more would allow any lead, and is stored as this. */
const ERROR_MAX = 0.99;
const SYNCS = 200;
const SYNC_QUANTILES = 20;

export interface CalibrationOptions {
  readonly engine: string;
  readonly clock: Clock;
  readonly timer: Timer;
  /** The parent of the nodes' temporary folder, on the disk whose syncs are measured. */
  readonly dataParent: string;
  readonly signal: AbortSignal;
  readonly onProgress: (text: string, fraction: number) => void;
  /** The duration of one load. Default: 1.2 s. */
  readonly loadMs?: number;
}

interface MeteredLoad extends PlainLoadOutcome {
  readonly load: QuorumLoad;
  readonly isSlowed: boolean;
  readonly steps: readonly MeteredStep[];
}

/** Resolves to undefined after an interrupt. Rejects with ClusterError or EngineError. */
export async function calibrateCosts(
  options: CalibrationOptions,
): Promise<CostProfile | undefined> {
  const { engine, signal, onProgress } = options;
  const dataDir = new DataDir(options.dataParent);
  try {
    const syncUs = measureSyncs(options.clock, path.join(dataDir.path, "sync"));
    const measured = await meterNodes(options, dataDir.emptyDir("nodes"));
    if (signal.aborted) return undefined;
    const listSteps = (load: QuorumLoad, isSlowed: boolean) => {
      const rounds = measured.filter((each) => each.load === load && each.isSlowed === isSlowed);
      return rounds.flatMap(({ steps }) => steps);
    };
    const steps = FITTED_LOADS.map((load) => listSteps(load, false));
    const costs = fitCosts(steps);
    const slowedSteps = FITTED_LOADS.map((load) => listSteps(load, true));
    const profile: CostProfile = {
      format: COST_PROFILE_FORMAT,
      engine,
      cpu: os.cpus()[0]?.model.trim() ?? "unknown",
      probeUs: probeProcessorUs(options.clock),
      ...costs,
      sleepFactor: fitFactor(slowedSteps, costs),
      error: { throughput: 0, p50: 0, p99: 0 },
      spread: fitSpread(steps.flat(), costs),
      syncUs,
    };
    const pairs: [PlainLoadOutcome, PlainLoadOutcome][] = [];
    for (const [i, load] of CHECKED_LOADS.entries()) {
      onProgress("checking the fit in virtual time", 0.9 + (0.1 * i) / CHECKED_LOADS.length);
      const simulated = await simulateLoad(options, load, profile);
      if (signal.aborted) return undefined;
      for (const real of measured) if (real.load === load) pairs.push([simulated, real]);
    }
    const computeError = (metric: keyof PlainLoadOutcome) => {
      const errors = pairs.map(([simulated, real]) => simulated[metric] / real[metric] - 1);
      return Math.min(ERROR_MAX, roundToThreeDigits(computeSpread(errors.map(Math.abs))!.median));
    };
    const [throughput, p50, p99] = (["opsPerSec", "p50Ns", "p99Ns"] as const).map(computeError);
    return { ...profile, error: { throughput: throughput!, p50: p50!, p99: p99! } };
  } finally {
    dataDir.close();
  }
}

function planLoad(engine: string, load: QuorumLoad) {
  // The run only describes the cluster, so its workload and its time are not used.
  return planClusterRun({ ...load, engine, workload: "mix" }, 0);
}

function getLimits({ signal, loadMs = 1200 }: CalibrationOptions) {
  return { signal, durationMsMax: loadMs, operationsMax: Number.POSITIVE_INFINITY };
}

/** Performs steps 1 to 4. */
async function meterNodes(options: CalibrationOptions, dir: string): Promise<MeteredLoad[]> {
  const { engine, clock, timer, signal, onProgress } = options;
  const { cluster, durability, cacheBytes } = planLoad(engine, FITTED_LOADS[0]!);
  const keyspace = createMeasuredKeyspace("data", cluster!, durability);
  const layout = { nodes: cluster!.nodes, wanMs: 0, cacheBytes: cacheBytes / 3 };
  const meters = new NodeMeters();
  onProgress("starting three nodes", 0);
  const started = await TemporaryCluster.start(
    dir,
    { ...layout, engine, engineSettings: {}, keyspaces: [keyspace] },
    { timer, meters, groups: new MemoryGroups(undefined) },
  );
  try {
    const [connection] = (await connectClients(options, started.addresses)).connections;
    using _closing = { [Symbol.dispose]: connection!.close };
    const measured: MeteredLoad[] = [];
    for (const [i, { load, isSlowed, isWarmup }] of SCHEDULE.entries()) {
      if (signal.aborted) break;
      const text = isWarmup ? "warming up" : "measuring real nodes";
      onProgress(text, 0.04 + (0.86 * i) / SCHEDULE.length);
      const settings = planLoad(engine, load).cluster!;
      const client = new ClusterStoreClient(connection!.client, keyspace, settings);
      await meters.reset(() => (isSlowed ? SLOWNESS : 1), true);
      const outcome = await runPlainLoad(client, { ...load, ...getLimits(options), clock });
      const steps = await meters.reset(() => 1);
      if (!isWarmup) measured.push({ ...outcome, load, isSlowed, steps });
    }
    return measured;
  } finally {
    await started.close();
  }
}

async function simulateLoad(
  options: CalibrationOptions,
  load: QuorumLoad,
  profile: CostProfile,
): Promise<PlainLoadOutcome> {
  const run = toSimulatedRun(planLoad(options.engine, load), profile);
  const target = await createVirtualTarget(run, readLatencies(LOOPBACK_LATENCIES), profile);
  return target.runInVirtualTime!(() => {
    target.injectFaults([]);
    const { clock, checked } = target;
    return runPlainLoad(checked!.client, { ...load, ...getLimits(options), clock });
  });
}

/** Times syncs of a preallocated file, as the engines' logs are. Returns their quantiles. */
function measureSyncs(clock: Clock, name: string): number[] {
  const record = new Uint8Array(1024).fill(1);
  const file = nodeFileSystem.openSync(name, "create");
  try {
    file.expectAppends?.(true, true);
    const durationsUs = Array.from({ length: SYNCS }, (_, i) => {
      file.writeSync(record, 0, record.length, i * record.length);
      const startNs = clock.now();
      file.syncSync();
      return Math.round((clock.now() - startNs) / 1000);
    }).sort((a, b) => a - b);
    // The extremes are left out, because interpolation would make a rare pause a frequent one.
    return Array.from({ length: SYNC_QUANTILES }, (_, i) => {
      return durationsUs[Math.floor((SYNCS * (i + 0.5)) / SYNC_QUANTILES)]!;
    });
  } finally {
    file.closeSync();
  }
}
