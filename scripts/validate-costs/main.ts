// Prints the tables of docs/results/quorums.md that compare simulated nodes with real ones:
// `npm run -s costs:validate`. It takes twelve minutes, and needs an idle machine.
//
// Each case runs once in virtual time with the built-in profile, and twice on processes. On both
// sides all nodes are slowed down, so that the processes behave as if each had a core.

import path from "node:path";
import { loadCostProfile } from "../../bench/costs/profile.ts";
import { SILENT_PROGRESS } from "../../bench/measure/progress.ts";
import { systemTimer } from "../../bench/measure/timer.ts";
import {
  type ClusterLoad,
  LOOPBACK_LATENCIES,
  planClusterRun,
  toSimulatedRun,
} from "../../bench/methods/calibrate/cluster-run.ts";
import { createRunExecutor } from "../../bench/run/executor.ts";
import { DataDir } from "../../bench/system/data-dir.ts";
import { systemClock } from "../../engines/storage/machine.ts";
import { saveFile } from "../../engines/storage/save-file.ts";
import { computeSpread } from "../../reports/analysis/groups.ts";
import { isOverloaded } from "../../reports/analysis/overload.ts";
import { formatDigits } from "../../reports/format.ts";
import type { Row } from "../../reports/model/result.ts";
import { GROUPS, HELD_OUT_GROUPS } from "./cases.ts";

const SECONDS = 4;
/** Below this share, a few reads decide the ratio. */
const STALE_SHARE_MIN = 0.01;

/** A metric is undefined where it does not apply. */
type Metrics = Record<"relative" | "throughput" | "p50" | "p99" | "stale", number | undefined>;

const dataDir = new DataDir("results");
const latency = path.join(dataDir.path, "loopback.csv");
saveFile(latency, LOOPBACK_LATENCIES);
const context = { clock: systemClock, timer: systemTimer, warn: console.error };
const execute = createRunExecutor(context, { dataParent: dataDir.path });
const observer = { signal: new AbortController().signal, progress: SILENT_PROGRESS };

const cases = [...GROUPS, ...HELD_OUT_GROUPS].flatMap(({ quorums, ...group }) => {
  return quorums.map(([r, w], place) => ({ load: { ...group, r, w }, place }));
});

async function measureAll(target: "sim" | "processes", seed: number): Promise<Metrics[]> {
  const rows: Row[] = [];
  for (const { load } of cases) {
    console.error(`${target}, seed ${seed}: ${describeLoad(load)}`);
    const real = { ...planClusterRun(load, SECONDS), seed };
    const withLatency = { ...real, cluster: { ...real.cluster!, latency } };
    const simulated = toSimulatedRun(withLatency, loadCostProfile("auto", load.engine)!);
    const row = await execute(target === "sim" ? simulated : real, observer);
    if (row.errors > 0 || isOverloaded(row)) console.error("  had errors, or was overloaded");
    rows.push(row);
  }
  return rows.map(({ opsPerSec, latencyNs, staleness, loop }, i) => {
    const { place } = cases[i]!;
    return {
      relative: place === 0 ? undefined : opsPerSec / rows[i - place]!.opsPerSec,
      throughput: loop.kind === "closed" ? opsPerSec : undefined,
      p50: latencyNs!.p50 / 1e6,
      p99: latencyNs!.p99 / 1e6,
      stale: staleness!.staleReads / staleness!.reads,
    };
  });
}

function describeLoad({ engine, workload, r, w, cluster, ...load }: ClusterLoad): string {
  const settings = Object.entries({ ...load, ...cluster });
  const others = settings.map(([name, value]) => `${name} ${JSON.stringify(value)}`);
  return [`${engine} ${workload} R=${r} W=${w}`, ...others].join(", ").replaceAll('"', "");
}

/** Formats the median and the worst error: in percent, or for stale reads as a factor. */
function formatErrors(metric: keyof Metrics, values: Metrics[], references: Metrics[]): string {
  const errors = values.flatMap(({ [metric]: value }, i) => {
    const reference = references[i]![metric];
    if (value === undefined || reference === undefined) return [];
    if (metric !== "stale") return [100 * Math.abs(value / reference - 1)];
    const [low, high] = [Math.min(value, reference), Math.max(value, reference)];
    return high < STALE_SHARE_MIN ? [] : [high / low];
  });
  const digits = metric === "stale" ? 1 : 0;
  const [median, worst] = [computeSpread(errors)!.median, Math.max(...errors)];
  return `${errors.length} | ${median.toFixed(digits)} | ${worst.toFixed(digits)}`;
}

try {
  const simulated = await measureAll("sim", 1);
  const [first, second] = [await measureAll("processes", 1), await measureAll("processes", 2)];
  const metrics = Object.keys(simulated[0]!) as (keyof Metrics)[];
  const real = first.map((one, i) => {
    const means = metrics.map((name) => [name, one[name] && (one[name] + second[i]![name]!) / 2]);
    return Object.fromEntries(means) as Metrics;
  });
  console.log(`| simulated; real; real | ${metrics.join(" | ")} |\n|${"---|".repeat(6)}`);
  for (const [i, { load }] of cases.entries()) {
    const cells = metrics.map((name) => {
      const values = [simulated, first, second].flatMap((all) => all[i]![name] ?? []);
      return values.map((value) => formatDigits(value)).join("; ");
    });
    console.log(`| ${describeLoad(load)} | ${cells.join(" | ")} |`);
  }
  const columns = "cases | median | worst";
  console.log(`\n| error | simulated against real: ${columns} | real against real: ${columns} |`);
  console.log(`|${"---|".repeat(7)}`);
  for (const name of metrics) {
    const cells = [formatErrors(name, simulated, real), formatErrors(name, second, first)];
    console.log(`| ${name} | ${cells.join(" | ")} |`);
  }
} finally {
  dataDir.close();
}
