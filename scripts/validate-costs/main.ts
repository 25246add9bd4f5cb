// Prints the tables of docs/results/quorums.md that compare simulated nodes with real ones:
// `npm run -s costs:validate`. It takes 50 minutes, and needs an idle machine. With the argument
// `held-out` or `development`, it runs only these cases.
//
// Each case runs on processes and in virtual time, in each of three rounds. On both sides all nodes
// are slowed down, so that the processes behave as if each had a core. A shared machine changes its
// speed within seconds, so the slowed loads of the calibration run just before and after each case.

import path from "node:path";
import { SILENT_PROGRESS } from "../../bench/measure/progress.ts";
import { systemTimer } from "../../bench/measure/time/timer.ts";
import {
  FITTED_LOADS,
  fitProfile,
  LOAD_MS,
  WARMUP_LOADS,
} from "../../bench/methods/calibrate/calibrate.ts";
import {
  LOOPBACK_LATENCIES,
  planClusterRun,
  SLOWNESS,
  toSimulatedRun,
} from "../../bench/methods/calibrate/cluster-run.ts";
import { MeteredCluster, type QuorumLoad } from "../../bench/methods/calibrate/metered-cluster.ts";
import type { PlannedRun } from "../../bench/plan/planned-run.ts";
import { createRunExecutor } from "../../bench/run/executor.ts";
import { DataDir } from "../../bench/system/data-dir.ts";
import { systemClock } from "../../engines/storage/machine.ts";
import { saveFile } from "../../engines/storage/save-file.ts";
import { isOverloaded } from "../../reports/analysis/overload.ts";
import { GROUPS, HELD_OUT_GROUPS } from "./cases.ts";
import { describeLoad, formatTables, type MeasuredCase, type Metrics } from "./tables.ts";

const SECONDS = 4;
const ROUNDS = 3;
const REWARM_MS = 150;

const sets = { development: GROUPS, "held-out": HELD_OUT_GROUPS };
const [only] = process.argv.slice(2);
if (only !== undefined && !(only in sets))
  throw new Error(`the argument must be ${Object.keys(sets).join(" or ")}, got ${only}`);

const cases = Object.entries(sets).flatMap(([set, groups]) => {
  if (only !== undefined && set !== only) return [];
  return groups.flatMap((group) => {
    const { quorums, ...load } = group;
    return quorums.map(([r, w]): MeasuredCase => {
      return { set, group, load: { ...load, r, w }, simulated: [], real: [] };
    });
  });
});

const dataDir = new DataDir("results");
const [latency, costs] = ["loopback.csv", "costs.json"].map((name) => {
  return path.join(dataDir.path, name);
}) as [string, string];
const context = { clock: systemClock, timer: systemTimer, warn: console.error };
const execute = createRunExecutor(context, { dataParent: dataDir.path });
const { signal } = new AbortController();

async function measure(run: PlannedRun): Promise<Metrics> {
  const row = await execute(run, { signal, progress: SILENT_PROGRESS });
  if (row.errors > 0 || isOverloaded(row)) console.error("  had errors, or was overloaded");
  const { opsPerSec, latencyNs, staleness, loop } = row;
  return {
    throughput: loop.kind === "closed" ? opsPerSec : undefined,
    p50: latencyNs!.p50 / 1e6,
    p99: latencyNs!.p99 / 1e6,
    stale: staleness!.staleReads / staleness!.reads,
  };
}

async function measureEngine(engine: string, own: readonly MeasuredCase[], seed: number) {
  const options = { ...context, engine, signal };
  await using cluster = await MeteredCluster.start(options, dataDir.emptyDir("calibration"));
  const meter = async (loads: readonly QuorumLoad[], slowness: number, durationMs: number) => {
    const measured = [];
    for (const load of loads) measured.push(await cluster.run(load, slowness, durationMs));
    return measured;
  };
  await meter(WARMUP_LOADS, 1, LOAD_MS);
  const unslowed = await meter(FITTED_LOADS, 1, LOAD_MS);
  const slowed = [await meter(FITTED_LOADS, SLOWNESS, LOAD_MS / 2)];
  const plan = ({ load }: MeasuredCase) => ({ ...planClusterRun(load, SECONDS), seed });
  for (const each of own) {
    console.error(`round ${seed} of ${ROUNDS}: ${describeLoad(each.load)}`);
    each.real.push(await measure(plan(each)));
    // Nodes that were idle meanwhile take a quarter more CPU time than the case's warm nodes.
    await meter(WARMUP_LOADS, 1, REWARM_MS);
    slowed.push(await meter(FITTED_LOADS, SLOWNESS, LOAD_MS / 2));
  }
  for (const [i, each] of own.entries()) {
    const measured = [unslowed, ...slowed.slice(i, i + 2)].flat();
    const profile = fitProfile(options, measured, dataDir.path);
    saveFile(costs, JSON.stringify(profile));
    const run = toSimulatedRun(plan(each), profile);
    each.simulated.push(await measure({ ...run, cluster: { ...run.cluster!, latency, costs } }));
  }
}

try {
  saveFile(latency, LOOPBACK_LATENCIES);
  for (let seed = 1; seed <= ROUNDS; seed++) {
    for (const [engine, own] of Map.groupBy(cases, ({ load }) => load.engine))
      await measureEngine(engine, own, seed);
  }
  console.log(formatTables(cases).join("\n"));
} finally {
  dataDir.close();
}
