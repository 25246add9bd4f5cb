// What commands with a limit of memory do before they measure: they get the right to make control
// groups, and refuse a limit that is less than an engine needs to open.

import fs from "node:fs";
import os from "node:os";
import { SILENT } from "../measure/progress.ts";
import type { PlannedRun } from "../plan/planned-run.ts";
import type { ExecuteRun } from "../run/execute-run.ts";
import { groupFor } from "../run/worker/trial-process.ts";
import {
  canLimitMemory,
  explainNoLimit,
  isLimited,
  startDelegated,
  startWithin,
} from "../system/memory-group.ts";
import { type Exit, UsageError } from "../system/usage.ts";
import { megabytes } from "./commands/choose/limits.ts";

/**
 * Rejects with UsageError where limits cannot be set. Resolves to an exit code if the command was
 * started again with the right to set them, and has ended.
 */
export async function allowLimits(
  runs: readonly { readonly memoryBytes?: number | undefined }[],
): Promise<Exit | undefined> {
  if (runs.every(({ memoryBytes }) => memoryBytes === undefined)) return undefined;
  const exit = await startDelegated();
  if (exit === undefined && !canLimitMemory()) throw new UsageError(explainNoLimit());
  return exit as Exit | undefined;
}

/**
 * Limits a store in the process of the command, which is started again for that. Resolves to its
 * exit code, or to undefined where there is no limit, or it holds already.
 *
 * @param dir of the store, if it has one
 */
export async function limitCommand(
  memoryBytes: number | undefined,
  dir: string | undefined,
): Promise<Exit | undefined> {
  if (memoryBytes === undefined || isLimited()) return undefined;
  const exit = await allowLimits([{ memoryBytes }]);
  if (exit !== undefined) return exit;
  const isThere = dir !== undefined && fs.existsSync(dir);
  const left = isThere ? { dir, changes: { inserted: 0, deleted: 0 } } : undefined;
  const group = groupFor(memoryBytes, left)!;
  try {
    return (await startWithin(group)) as Exit;
  } finally {
    group.close();
  }
}

const RECORDS_TRIED = 100_000;
const TRIED_SECONDS = 0.2;

/** Rejects with UsageError for a limit under which an engine could not open. */
export async function checkLimits(
  runs: readonly Omit<PlannedRun, "index" | "repeat">[],
  execute: ExecuteRun,
): Promise<void> {
  const roomOf = ({
    memoryBytes = Number.POSITIVE_INFINITY,
    cacheBytes,
  }: (typeof runs)[number]) => {
    return memoryBytes - cacheBytes;
  };
  const engines = runs.filter(({ target }) => target === "engine");
  const [tightest] = engines.toSorted((a, b) => roomOf(a) - roomOf(b));
  if (tightest?.memoryBytes === undefined) return;
  const { memoryBytes, cold: _, finds: __, isLoad: ___, workload, ...run } = tightest;
  const { valueBytes } = workload;
  const records = Math.min(workload.records, RECORDS_TRIED);
  const { costs } = await execute(
    {
      ...{ ...run, engine: "null", engineSettings: {}, durability: "memory", index: 0, repeat: 1 },
      workload: {
        ...{ name: "workloadc", records, valueBytes, properties: {} },
        ...{ operations: 0, warmupOperations: 0, seconds: TRIED_SECONDS },
      },
    },
    { signal: new AbortController().signal, progress: SILENT },
  );
  const harnessBytes = costs?.peakAnonymousBytes ?? 0;
  const { cacheBytes } = run;
  checkLimit({ memoryBytes, cacheBytes, isCacheShare: false, harnessBytes, engines: 1 });
}

interface Limit {
  readonly memoryBytes: number;
  readonly cacheBytes: number;
  /** Whether the size of the cache follows from that of the memory. */
  readonly isCacheShare: boolean;
  /** Memory of the program that measures, without an engine. */
  readonly harnessBytes: number;
  readonly engines: number;
}

/** Part of the memory that is for the cache, unless the user says otherwise. */
export const CACHE_SHARE = 1 / 4;
/** Room for what an engine allocates beyond the harness and its cache, as a factor. */
const LIMIT_ROOM = 1.25;

/** Throws UsageError with the limit that would do. */
export function checkLimit(limit: Limit): void {
  const { memoryBytes, cacheBytes, isCacheShare, harnessBytes, engines } = limit;
  const own = LIMIT_ROOM * harnessBytes;
  if (memoryBytes < own + cacheBytes) {
    const enough = isCacheShare ? own / (1 - CACHE_SHARE) : own + cacheBytes;
    throw new UsageError(
      `--memory ${megabytes(memoryBytes)} is less than an engine needs to open: ` +
        `--memory ${megabytes(enough + 2 ** 20)} would do`,
    );
  }
  const allBytes = memoryBytes * engines;
  if (allBytes <= os.totalmem()) return;
  const fits = megabytes(os.totalmem() / engines);
  throw new UsageError(
    `--memory: ${engines} engines need ${megabytes(allBytes)} at once, and this machine has ` +
      `${megabytes(os.totalmem())}: --memory ${fits} would do`,
  );
}
