// Removes what killed experiments have left in their folders.

import fs from "node:fs";
import path from "node:path";
import { EngineError } from "../../../engines/errors.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import type { HostContext } from "../../run/context.ts";
import { Journal } from "../../run/journal.ts";
import { leftoverDataDirs } from "../../system/data-dir.ts";

/**
 * Removes leftovers of killed experiments in this folder and in those next to it: data, and nodes
 * that were paused and so did not end with their run. A folder whose lock is held belongs to an
 * active run, even if its process is not visible from here.
 */
export async function removeDeadRuns(context: HostContext, out: string): Promise<void> {
  for (const data of leftoverDataDirs(path.dirname(path.resolve(out)))) {
    const home = path.dirname(data);
    if (!Journal.isIn(nodeFileSystem, home)) continue;
    const name = path.relative("", data);
    try {
      const lock = nodeFileSystem.lockSync(home);
      try {
        await removeData(context, data);
      } finally {
        lock.release();
      }
      context.warn(`removed what a run that was killed has left: ${name}`);
    } catch (error) {
      if (error instanceof EngineError && error.code === "ENGINE_LOCKED") continue;
      // The data may belong to another user, and does not interfere.
      context.warn(`cannot remove ${name} of a run that was killed: ${(error as Error).message}`);
    }
  }
}

async function removeData(context: HostContext, data: string): Promise<void> {
  const inside = fs.readdirSync(data).map((name) => path.join(data, name));
  // Loading gRPC takes longer than an experiment needs to begin, and most have no cluster to stop.
  const { isCluster, stopAll } = await import("../../stores/process-cluster.ts");
  const sleep = (ms: number) => new Promise<void>((end) => void context.timer.after(ms * 1e6, end));
  for (const dir of inside.filter(isCluster)) await stopAll(dir, sleep, "SIGKILL");
  fs.rmSync(data, { recursive: true, force: true });
}
