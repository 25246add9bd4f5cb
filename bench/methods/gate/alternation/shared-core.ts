// Measures two versions at the same time on one core. The kernel switches between them every few
// milliseconds, so that other load on the machine slows both alike.
//
// On a shared machine the rate of single runs varied by a factor of three within minutes, but the
// ratio of two concurrent ones by only 4 %.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { runChild } from "../child.ts";
import { GateError } from "../gate-error.ts";
import type { MeasurePair, Side } from "../round.ts";
import { getMetric, type RunSet, summarizeRuns } from "../run-set.ts";
import type { MetricVerdict } from "../verdict/comparison.ts";
import { type MeasuredRunOptions, measureRun } from "../versions.ts";
import { hasFlag, hasOwnLength } from "./run-length.ts";

/** Returns the last core that this process may use; undefined if processes cannot be pinned. */
function findSharedCore(): number | undefined {
  if (spawnSync("taskset", ["--version"]).error !== undefined) return undefined;
  try {
    const status = fs.readFileSync("/proc/self/status", "utf8");
    const core = /^Cpus_allowed_list:.*?(\d+)$/m.exec(status)?.[1];
    return core === undefined ? undefined : Number(core);
  } catch {
    return undefined;
  }
}

/** @throws GateError GATE_RUN where processes cannot be bound to a core */
export function requireSharedCore(): number {
  const core = findSharedCore();
  if (core !== undefined) return core;
  const advice = "remove --together, or install util-linux (Linux only)";
  const problem = "cannot pin both versions to one core, because taskset is not available";
  throw new GateError("GATE_RUN", `${problem}; ${advice}`);
}

export function createConcurrentMeasurer(
  sides: Readonly<Record<Side, MeasuredRunOptions>>,
  core: number,
): MeasurePair {
  return async () => {
    const measure = (side: Side) => measureRun({ ...sides[side], core });
    const runs = [measure("base"), measure("head")];
    const finished = new AbortController();
    const occupy = () => occupyCore(core, finished.signal);
    const occupied = Promise.race(runs).then(occupy, () => {});
    try {
      const [base, head] = await Promise.all(runs);
      return base && head && { base, head };
    } finally {
      finished.abort();
      await occupied;
    }
  };
}

/** Stands in for the version that has ended, since the other would have the core to itself. */
async function occupyCore(core: number, signal: AbortSignal): Promise<void> {
  const args = ["-c", String(core), "sh", "-c", "while :; do :; done"];
  await runChild("taskset", args, { cwd: process.cwd(), signal });
}

/**
 * Makes the runs of `engines` end by time, unless the user set their length. The slower version
 * would otherwise finish alone on the core, and look faster than it is.
 */
export function addTimeLimit(args: readonly string[], seconds = 1): readonly string[] {
  if (hasOwnLength(args)) return args;
  const warmup = hasFlag(args, "warmup") ? [] : ["--warmup", "1000"];
  return [...args, "--operations", "100000000", ...warmup, "--time", `${seconds}s`];
}

/** Linux's default slice on two cores (`sysctl_sched_base_slice` in kernel/sched/fair.c). */
const KERNEL_SLICE_NS = 1.5e6;

/**
 * Returns why a shared core would distort a metric, or undefined if it would not.
 *
 * @param head the runs of head with the machine to itself
 */
export function explainDistortion(metric: MetricVerdict, head: RunSet): string | undefined {
  const { kind, name } = getMetric(metric.head);
  if (kind !== "latency" && kind !== "rate") return undefined;
  if (metric.limits?.length) return `${metric.name} has an absolute limit`;
  if (kind === "rate" || name.endsWith("mean")) return undefined;
  // An operation that is under way when the kernel switches waits for the other version's slice.
  const mean = head.metrics.find((runs) => runs.name === `${metric.head.of} mean`);
  const delayedShare = ((mean && summarizeRuns(mean)) ?? 0) / KERNEL_SLICE_NS;
  const percentile = Number(`0.${/p(\d+)$/i.exec(name)?.[1] ?? "9999999"}`);
  if (delayedShare < (1 - percentile) / 2) return undefined;
  return `${metric.name} would measure the wait for the core`;
}
