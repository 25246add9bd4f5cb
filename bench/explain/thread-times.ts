// The CPU time of other threads of this process, which only Linux reports.

import fs from "node:fs";

const TASKS_DIR = "/proc/self/task";

/** The name of V8's sampler threads, from V8's src/profiler/cpu-profiler.cc. */
const SAMPLER_NAME = "v8:ProfEvntProc";

function readTaskFile(threadId: string, name: string): string | undefined {
  try {
    return fs.readFileSync(`${TASKS_DIR}/${threadId}/${name}`, "utf8");
  } catch {
    // The thread has ended, or the system has no such file.
    return undefined;
  }
}

/**
 * The first field of `schedstat` is the time spent on a core, in nanoseconds.
 * https://docs.kernel.org/scheduler/sched-stats.html#proc-pid-schedstat
 */
export function readThreadCpuNs(threadId: string): number | undefined {
  const cpuNs = Number.parseInt(readTaskFile(threadId, "schedstat") ?? "", 10);
  return cpuNs > 0 ? cpuNs : undefined;
}

/** Adds up the CPU time of V8's sampler threads, of which each profiled thread has one. */
export class SamplerTimes {
  readonly #cpuNsById = new Map<string, number>();

  /** Must be called after a thread has started its profiler. */
  findThreads(): void {
    let ids: string[];
    try {
      ids = fs.readdirSync(TASKS_DIR);
    } catch {
      return;
    }
    for (const id of ids) {
      if (this.#cpuNsById.has(id)) continue;
      if (readTaskFile(id, "comm")?.trim() === SAMPLER_NAME) this.#cpuNsById.set(id, 0);
    }
  }

  /** A sampler that has ended counts with its last reading. */
  readTotalNs(): number {
    let totalNs = 0;
    for (const [id, previousNs] of this.#cpuNsById) {
      const cpuNs = readThreadCpuNs(id) ?? previousNs;
      this.#cpuNsById.set(id, cpuNs);
      totalNs += cpuNs;
    }
    return totalNs;
  }
}
