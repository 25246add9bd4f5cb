// Watches the node processes of `cluster up`.

import { sleep } from "../../../measure/time/timer.ts";
import { isNodeResponding } from "../../../stores/cluster/cluster-ready.ts";
import { findNodePid, isStopped, readNodeList } from "../../../stores/cluster/process-cluster.ts";
import { isRunning } from "../../../system/data-dir.ts";
import type { CliContext } from "../../context.ts";
import { adviseOnLocalNode, listFolderMembers } from "./folder.ts";

const WATCH_INTERVAL_MS = 200;

/** Reports nodes that exit or come back up. It does not restart them. */
export async function watchNodes(
  context: CliContext,
  dir: string,
  ids: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const down = new Set<string>();
  /** Nodes that have been seen running. A node that is being added is listed before it starts. */
  const started = new Set(ids);
  /** Process ids of running nodes, cached since looking up a process is slow on some systems. */
  const pids = new Map<string, number>();
  while (!signal.aborted) {
    await sleep(context.timer, WATCH_INTERVAL_MS * 1e6, signal);
    if (signal.aborted || isStopped(dir)) return;
    for (const { id, address } of readNodeList(dir)) {
      const known = pids.get(id);
      if (known !== undefined && isRunning(known)) continue;
      const pid = findNodePid(dir, id);
      const isDown = pid === undefined;
      // A process exists before it has opened its store, and its start may still fail.
      if (!isDown && down.has(id) && !(await isNodeResponding(dir, id, address))) continue;
      if (!isDown) {
        pids.set(id, pid);
        started.add(id);
      }
      if (isDown === down.has(id) || !started.has(id) || signal.aborted) continue;
      if (isDown) down.add(id);
      else down.delete(id);
      if (!isDown) context.warn(`${id} is running again`);
      else if (listFolderMembers(dir).some((node) => node.id === id)) {
        context.warn(`${id} has exited; ${adviseOnLocalNode(context.program, dir, id)}`);
      } else context.warn(`${id} is out of the ring, and has stopped`);
    }
  }
}
