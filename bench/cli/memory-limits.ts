// Gets a command the permission to create control groups, before it measures with a memory limit.

import fs from "node:fs";
import { groupFor } from "../run/worker/trial-process.ts";
import { canLimitMemory, explainNoLimit } from "../system/memory-group.ts";
import { type Exit, UsageError } from "../system/usage.ts";
import { isLimited, startDelegated, startWithin } from "./restart.ts";

/**
 * Rejects with UsageError where limits cannot be set. Resolves to an exit code if the command was
 * started again with the right to set them, and has ended.
 */
export async function allowLimits(): Promise<Exit | undefined> {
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
  const exit = await allowLimits();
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
