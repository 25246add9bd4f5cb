// Obtains permission to create cgroups, before a command measures with a memory limit.

import fs from "node:fs";
import { createMemoryGroup } from "../run/worker/trial-process.ts";
import { canLimitMemory, explainNoLimit } from "../system/process/memory-group.ts";
import { type Exit, UsageError } from "../system/usage.ts";
import { canStartDelegated, isLimited, restartInCgroup, startDelegated } from "./restart.ts";

/**
 * Rejects with UsageError if memory limits cannot be set. If the command had to be restarted to
 * gain that permission, resolves to the exit code of the restarted process.
 */
export async function enableMemoryLimits(): Promise<Exit | undefined> {
  const exit = await startDelegated();
  if (exit === undefined && !canLimitMemory()) throw new UsageError(explainNoLimit());
  return exit as Exit | undefined;
}

/** Throws the UsageError with which `enableMemoryLimits` would reject, but restarts nothing. */
export function checkCanEnableMemoryLimits(): void {
  if (!canLimitMemory() && !canStartDelegated()) throw new UsageError(explainNoLimit());
}

/**
 * Applies a memory limit to a store that runs inside this process, by restarting the command in a
 * cgroup. Resolves to the exit code of the restarted process, or to undefined if there is no limit
 * or it is already in force.
 *
 * @param dir the store's folder, if it has one
 */
export async function restartWithMemoryLimit(
  memoryBytes: number | undefined,
  dir: string | undefined,
): Promise<Exit | undefined> {
  if (memoryBytes === undefined || isLimited()) return undefined;
  const exit = await enableMemoryLimits();
  if (exit !== undefined) return exit;
  const storeExists = dir !== undefined && fs.existsSync(dir);
  const existingStore = storeExists ? { dir, changes: { inserted: 0, deleted: 0 } } : undefined;
  const group = createMemoryGroup(memoryBytes, existingStore)!;
  try {
    return (await restartInCgroup(group)) as Exit;
  } finally {
    group.close();
  }
}
