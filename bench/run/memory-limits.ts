// Rejects, before anything is measured, a memory limit that is too low for an engine to open.

import { formatMegabytes } from "../../engines/quantity.ts";
import { formatBytes } from "../../reports/format.ts";
import { getReplaySpeed } from "../measure/loops/load-model.ts";
import { SILENT_PROGRESS } from "../measure/progress.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import { readJobMemory } from "../system/process/job-memory.ts";
import { UsageError } from "../system/usage.ts";
import { isEmbedded } from "../targets.ts";
import type { ExecuteRun } from "./execute-run.ts";

const PROBE_RECORDS = 100_000;
const PROBE_SECONDS = 0.2;

/** Rejects with UsageError for a limit under which an engine could not open. */
export async function checkMemoryLimits(
  runs: readonly Omit<PlannedRun, "index" | "repeat">[],
  execute: ExecuteRun,
): Promise<void> {
  const spareBytes = (run: (typeof runs)[number]) =>
    (run.memoryBytes ?? Number.POSITIVE_INFINITY) - run.cacheBytes;
  const engines = runs.filter(isEmbedded);
  const [tightest] = engines.toSorted((a, b) => spareBytes(a) - spareBytes(b));
  if (tightest?.memoryBytes === undefined) return;
  const { memoryBytes, cold: _, finds: __, isLoad: ___, rival: ____, ...run } = tightest;
  // Measure the memory of the harness alone, with the `null` engine, which stores nothing.
  const probe = { engine: "null", engineSettings: {}, durability: "memory" } as const;
  const { costs } = await execute(toPlainReads({ ...run, ...probe, index: 0, repeat: 1 }), {
    signal: new AbortController().signal,
    progress: SILENT_PROGRESS,
  });
  const harnessBytes = costs?.peakAnonymousBytes ?? 0;
  const { cacheBytes } = run;
  checkMemoryLimit({
    memoryBytes,
    cacheBytes,
    isCacheProportional: false,
    harnessBytes,
    engines: 1,
  });
}

/** Replaces the workload of a run with brief reads, which `null` can always serve. */
export function toPlainReads(run: PlannedRun): PlannedRun {
  const { records, valueBytes } = run.workload;
  return {
    ...run,
    // Only a trace has recorded times.
    ...(getReplaySpeed(run.offer) !== undefined && { offer: { kind: "closed" } }),
    workload: {
      name: "workloadc",
      records: Math.min(records, PROBE_RECORDS),
      valueBytes,
      properties: {},
      operations: 0,
      warmupOperations: 0,
      seconds: PROBE_SECONDS,
    },
  };
}

interface Limit {
  readonly memoryBytes: number;
  readonly cacheBytes: number;
  /** Whether the cache size is derived from the memory limit. */
  readonly isCacheProportional: boolean;
  /** The memory that the benchmark harness uses without an engine. */
  readonly harnessBytes: number;
  /** The number of engines that run at the same time, each with this limit. */
  readonly engines: number;
}

/** The default fraction of the memory limit that is used for the cache. */
export const CACHE_MEMORY_FRACTION = 1 / 4;
/** A factor that allows for an engine's allocations in addition to the harness and the cache. */
const HEADROOM = 1.25;

/** Throws UsageError, suggesting a limit that would work, if the limit is too low or too high. */
export function checkMemoryLimit(limit: Limit): void {
  const { memoryBytes, cacheBytes, isCacheProportional, harnessBytes, engines } = limit;
  const baseBytes = HEADROOM * harnessBytes;
  if (memoryBytes < baseBytes + cacheBytes) {
    const requiredBytes = isCacheProportional
      ? baseBytes / (1 - CACHE_MEMORY_FRACTION)
      : baseBytes + cacheBytes;
    // A number without a unit is in bytes, and would be rounded to 0MB.
    const given = memoryBytes < 2 ** 20 ? formatBytes(memoryBytes) : formatMegabytes(memoryBytes);
    throw new UsageError(
      `--memory ${given} is less than an engine needs to open; use at least ` +
        `--memory ${formatMegabytes(requiredBytes + 2 ** 20)}`,
    );
  }
  const allBytes = memoryBytes * engines;
  const { usableBytes, isLimited } = readJobMemory();
  if (allBytes <= usableBytes) return;
  const largestLimit = formatMegabytes(usableBytes / engines);
  const available = isLimited ? "job is limited to" : "machine has";
  throw new UsageError(
    `--memory: ${engines} engines need ${formatMegabytes(allBytes)} at once, but this ` +
      `${available} ${formatMegabytes(usableBytes)}; use at most --memory ${largestLimit}`,
  );
}
