// The CPU time that the profiler itself uses, which is not that of the store.

import { listThreads, readThreadCpuNs } from "../../measure/costs/thread-times.ts";

/** The name of V8's sampler threads, from V8's src/profiler/cpu-profiler.cc. */
const SAMPLER_NAME = "v8:ProfEvntProc";

/** Adds up the CPU time of V8's sampler threads, of which each profiled thread has one. */
export class SamplerTimes {
  readonly #cpuNsById = new Map<string, number>();

  /** Must be called after a thread has started its profiler. */
  findThreads(): void {
    for (const id of listThreads(SAMPLER_NAME))
      if (!this.#cpuNsById.has(id)) this.#cpuNsById.set(id, 0);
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
