// The CPU time of the threads of this process. Only Linux reports that of other threads.

import fs from "node:fs";
import { tryRead } from "../../system/files.ts";

const TASKS_DIR = "/proc/self/task";

/** Part of the name of the threads that compile and collect garbage (Node's node_platform.cc). */
const HELPER_NAME = "V8Worker";

function readTaskFile(threadId: string, name: string): string | undefined {
  // The thread has ended, or the system has no such file.
  return tryRead(() => fs.readFileSync(`${TASKS_DIR}/${threadId}/${name}`, "utf8"));
}

/** Returns the IDs of the threads whose names contain `name`. */
export function listThreads(name: string): string[] {
  const ids = tryRead(() => fs.readdirSync(TASKS_DIR)) ?? [];
  return ids.filter((id) => readTaskFile(id, "comm")?.includes(name));
}

/**
 * On Linux, the time of a running thread advances only at scheduler ticks, unless the time of the
 * process is read first (`thread_group_cputime` in kernel/sched/cputime.c updates it).
 */
export function readOwnThreadCpuNs(): number {
  process.cpuUsage();
  return sumNs(process.threadCpuUsage());
}

function sumNs({ user, system }: NodeJS.CpuUsage): number {
  return 1000 * (user + system);
}

/**
 * The first field of `schedstat` is the time spent on a core, in nanoseconds.
 * https://docs.kernel.org/scheduler/sched-stats.html#proc-pid-schedstat
 */
export function readThreadCpuNs(threadId: string): number | undefined {
  const cpuNs = Number.parseInt(readTaskFile(threadId, "schedstat") ?? "", 10);
  return cpuNs > 0 ? cpuNs : undefined;
}

/** Reads the CPU time of the process, and of its threads other than this one and V8's helpers. */
export class BackgroundTimes {
  /** Node starts all helpers before any script runs, and never ends them. */
  readonly #helpers = listThreads(HELPER_NAME);

  /** The difference includes the threads that have ended, of which Linux keeps no other record. */
  read(): { readonly totalNs: number; readonly backgroundNs: number | undefined } {
    const helpersNs = this.#helpers.reduce((sum, id) => sum + (readThreadCpuNs(id) ?? 0), 0);
    const totalNs = sumNs(process.cpuUsage());
    if (this.#helpers.length === 0) return { totalNs, backgroundNs: undefined };
    return { totalNs, backgroundNs: totalNs - sumNs(process.threadCpuUsage()) - helpersNs };
  }
}
