// Fits the cost profile of an engine on this machine.
//
//  1. Three nodes start as processes, and are warmed up.
//  2. They run the loads to which the costs are fitted (fit.ts).
//  3. They are slowed down (cpu-meter.ts), and run these loads again. A node that sleeps loses its
//     caches, so it now takes more CPU time for the same work: the sleep factor.
//  4. They run other loads, still slowed. Steps 2 to 4 are repeated, so that a change in the
//     machine's speed affects all alike.
//  5. The other loads run on simulated nodes that are as slow. The differences are the error.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { type Clock, nodeFileSystem } from "../../../engines/storage/machine.ts";
import { computeSpread } from "../../../reports/analysis/groups.ts";
import {
  CALIBRATED_VALUE_BYTES,
  COST_PROFILE_FORMAT,
  type CostProfile,
} from "../../../reports/model/cost-profile.ts";
import { probeProcessorUs } from "../../costs/speed-probe.ts";
import { identifyFittedCode } from "../../plan/fitted-code.ts";
import { readLatencies } from "../../staleness/latency-file.ts";
import {
  type PlainLoadOutcome,
  runPlainLoad,
  writeRecords,
} from "../../stores/cluster/plain-load.ts";
import { DataDir } from "../../system/data-dir.ts";
import { createVirtualTarget } from "../../targets/virtual-target.ts";
import { LOOPBACK_LATENCIES, SLOWNESS, toSimulatedRun } from "./cluster-run.ts";
import { fitCosts, fitFactor, fitSpread, roundToThreeDigits } from "./fit.ts";
import {
  MeteredCluster,
  type MeteredClusterOptions,
  type MeteredLoad,
  planLoad,
  type QuorumLoad,
} from "./metered-cluster.ts";

const QUORUM = { r: 2, w: 2, valueBytes: 100 };
/** Each has reads and writes, because a node that runs the code of only one of them is faster. */
export const FITTED_LOADS: readonly QuorumLoad[] = [
  { ...QUORUM, readFraction: 0.5, clients: 1, pauseMs: 4 },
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
export const WARMUP_LOADS = ALL_LOADS.filter(({ pauseMs }) => pauseMs === undefined);
const ROUND = [
  ...FITTED_LOADS.map((load) => ({ load, slowness: 1 })),
  ...ALL_LOADS.map((load) => ({ load, slowness: SLOWNESS })),
];
const SCHEDULE = [...WARMUP_LOADS.map((load) => ({ load, slowness: 1 })), ...ROUND, ...ROUND];
export const LOAD_MS = 1200;
/** An error of 100 % or more would allow any lead, and is stored as this. */
const ERROR_MAX = 0.99;
const SYNCS = 200;
const SYNC_QUANTILES = 20;

export interface CalibrationOptions extends MeteredClusterOptions {
  /** The parent of the nodes' temporary folder, on the disk whose syncs are measured. */
  readonly dataParent: string;
  readonly onProgress: (text: string, fraction: number) => void;
  /** The duration of one load. Default: 1.2 s. */
  readonly loadMs?: number;
}

/** Resolves to undefined after an interrupt. Rejects with ClusterError or EngineError. */
export async function calibrateCosts(
  options: CalibrationOptions,
): Promise<CostProfile | undefined> {
  const { signal, onProgress } = options;
  // The code is read first, since the user may edit it while the nodes run.
  const fitted = identifyFittedCode(options.engine);
  using dataDir = new DataDir(options.dataParent);
  const measured = await meterNodes(options, dataDir.emptyDir("nodes"));
  if (signal.aborted) return undefined;
  const profile = fitProfile(options, measured, dataDir.path);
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
  return { ...profile, ...fitted, error: { throughput: throughput!, p50: p50!, p99: p99! } };
}

/**
 * Returns a profile whose error is still 0.
 *
 * @param measured each fitted load at least once, both at full speed and slowed
 * @param dir a folder on the disk whose syncs are measured
 */
export function fitProfile(
  { engine, clock }: MeteredClusterOptions,
  measured: readonly MeteredLoad[],
  dir: string,
): CostProfile {
  const listSteps = (slowness: number) => {
    return FITTED_LOADS.map((load) => {
      const same = measured.filter((each) => each.load === load && each.slowness === slowness);
      return same.flatMap(({ steps }) => steps);
    });
  };
  const steps = listSteps(1);
  const costs = fitCosts(steps);
  return {
    format: COST_PROFILE_FORMAT,
    engine,
    cpu: os.cpus()[0]?.model.trim() ?? "unknown",
    probeUs: probeProcessorUs(clock),
    ...costs,
    sleepFactor: fitFactor(listSteps(SLOWNESS), costs),
    error: { throughput: 0, p50: 0, p99: 0 },
    spread: fitSpread(steps.flat(), costs),
    syncUs: measureSyncs(clock, path.join(dir, "sync")),
  };
}

/** Performs steps 1 to 4. */
async function meterNodes(options: CalibrationOptions, dir: string): Promise<MeteredLoad[]> {
  const { signal, onProgress, loadMs = LOAD_MS } = options;
  onProgress("starting three nodes", 0);
  await using cluster = await MeteredCluster.start(options, dir);
  const measured: MeteredLoad[] = [];
  for (const [i, { load, slowness }] of SCHEDULE.entries()) {
    if (signal.aborted) break;
    const isWarmup = i < WARMUP_LOADS.length;
    const text = isWarmup ? "warming up" : "measuring real nodes";
    onProgress(text, 0.04 + (0.86 * i) / SCHEDULE.length);
    const metered = await cluster.run(load, slowness, loadMs);
    if (!isWarmup) measured.push(metered);
  }
  return measured;
}

async function simulateLoad(
  { engine, signal, loadMs = LOAD_MS }: CalibrationOptions,
  load: QuorumLoad,
  profile: CostProfile,
): Promise<PlainLoadOutcome> {
  const run = toSimulatedRun(planLoad(engine, load), profile);
  const target = await createVirtualTarget(run, readLatencies(LOOPBACK_LATENCIES), profile);
  return target.runInVirtualTime!(async () => {
    const { client } = target.checked!;
    const records = await writeRecords(client, load.valueBytes);
    target.injectFaults([]);
    const limits = { signal, durationMsMax: loadMs, operationsMax: Number.POSITIVE_INFINITY };
    return runPlainLoad(client, { ...load, ...limits, records, clock: target.clock });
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
    fs.rmSync(name);
  }
}
