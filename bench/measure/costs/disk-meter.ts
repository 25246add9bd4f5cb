// Measures the size of an engine on disk from its folder. Engines count file lengths, blocks or
// used pages, so their own numbers cannot be compared.

import type { EngineStats } from "../../../engines/engine.ts";
import { type Clock, systemClock } from "../../../engines/storage/machine.ts";
import { countReservedBytes } from "../../../engines/storage/mapped-tail.ts";
import { measureDiskUsage } from "../../system/data-files.ts";

/** Sampling may take 1 / COST_DIVISOR of the time, which is too little to affect the p99.9. */
const COST_DIVISOR = 2000;

export class DiskMeter {
  /** The most blocks that the files have had in any sample, in bytes. It includes the reserves. */
  peakBytes = 0;
  readonly #dir: string;
  readonly #clock: Clock;
  #nextNs = 0;

  constructor(dir: string, clock = systemClock) {
    this.#dir = dir;
    this.#clock = clock;
  }

  /** Updates the peak, unless the last sample was too costly for another one so soon. */
  sample(): void {
    if (this.#clock.now() >= this.#nextNs) this.#measureUsedBytes();
  }

  /** Replaces the engine's own size, unless it keeps nothing in its folder. */
  addSize(stats: EngineStats): EngineStats {
    const usedBytes = this.#measureUsedBytes();
    if (usedBytes === 0) return stats;
    const { reservedDiskBytes = countReservedBytes() } = stats;
    const diskBytes = Math.max(0, usedBytes - reservedDiskBytes);
    return { ...stats, diskBytes, ...(reservedDiskBytes > 0 && { reservedDiskBytes }) };
  }

  #measureUsedBytes(): number {
    const startNs = this.#clock.now();
    const { usedBytes, allocatedBytes } = measureDiskUsage(this.#dir);
    this.peakBytes = Math.max(this.peakBytes, allocatedBytes);
    this.#nextNs = startNs + COST_DIVISOR * (this.#clock.now() - startNs);
    return usedBytes;
  }
}
