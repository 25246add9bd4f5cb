// Cleans up the folders of experiments that were killed.

import fs from "node:fs";
import path from "node:path";
import { EngineError } from "../../../engines/errors.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import type { HostContext } from "../../run/context.ts";
import { Journal } from "../../run/journal/journal.ts";
import { findLeftoverDataDirs } from "../../system/data-dir.ts";

/**
 * Cleans up after killed experiments in this folder and its siblings: deletes their data, and kills
 * nodes that were paused and therefore outlived their run. A locked folder belongs to an active run
 * and is skipped, even if that run's process is not visible to this one.
 *
 * @param isPart whether to leave the siblings alone. They have the parts of the plan that other
 *        machines measure, and not every shared file system makes their locks visible here.
 */
export async function removeDeadRuns(
  context: HostContext,
  out: string,
  isPart: boolean,
): Promise<void> {
  for (const data of findLeftoverDataDirs(path.resolve(out, isPart ? "." : ".."))) {
    const runDir = path.dirname(data);
    if (!Journal.isIn(nodeFileSystem, runDir)) continue;
    const name = path.relative("", data);
    try {
      const lock = nodeFileSystem.lockSync(runDir);
      try {
        await removeData(context, data);
      } finally {
        lock.release();
      }
      context.warn(`removed data left behind by a killed run: ${name}`);
    } catch (error) {
      if (error instanceof EngineError && error.code === "ENGINE_LOCKED") continue;
      // The data may belong to another user. It does not interfere with this run, so only warn.
      context.warn(
        `cannot remove ${name}, left behind by a killed run: ${(error as Error).message}`,
      );
    }
  }
}

async function removeData(context: HostContext, data: string): Promise<void> {
  const subdirs = fs.readdirSync(data).map((name) => path.join(data, name));
  // Imported lazily: loading gRPC takes longer than starting an experiment, and most experiments
  // have no cluster to stop.
  const { isCluster, stopAll } = await import("../../stores/cluster/process-cluster.ts");
  for (const dir of subdirs.filter(isCluster)) await stopAll(dir, context.timer, "SIGKILL");
  fs.rmSync(data, { recursive: true, force: true });
}
