// The values of the db_bench workloads: consecutive views into a pool of compressible bytes.
//
// Only a few large values fit into a pool, and they would often overwrite themselves. The values of
// a run therefore go through the pool in several laps, each of which starts one piece further on.
// Consecutive values still do not overlap, so they compress as those of a single lap do.

import { CompressiblePool, computePoolBytes, LARGE_VALUE_BYTES, PIECE_BYTES } from "../buffers.ts";
import { Random } from "../random.ts";

/**
 * The maximum number of views into a pool. Each view is an object of a few hundred bytes at most.
 */
const VIEWS_MAX = 65_536;
/** The minimum number of different large values in a run. */
const LARGE_VIEWS_MIN = 4096;

export interface ValueSettings {
  readonly seed: number;
  readonly compressionRatio: number;
  readonly valueBytes: number;
}

let cached: { readonly key: string; readonly values: Values } | undefined;

/**
 * Returns the values for these settings, and caches the most recent result. A suite runs many
 * benchmarks in a row with the same settings, and filling a pool takes longer than a short run.
 */
export function getCachedValues(settings: ValueSettings, phase: "load" | "run"): Values {
  const { seed, compressionRatio, valueBytes } = settings;
  // Kept stores are recognized by the values of their load, so only a run has laps.
  const hasLaps = phase === "run" && valueBytes > LARGE_VALUE_BYTES;
  const key = [seed, compressionRatio, valueBytes, hasLaps].join(" ");
  if (cached?.key !== key) {
    const random = new Random(seed).split(hasLaps ? "large values" : "values");
    cached = { key, values: new Values(random, settings, hasLaps ? LARGE_VIEWS_MIN : 1) };
  }
  return cached.values;
}

/**
 * Consecutive values from a pool, created on demand. A short run needs few values, and creating all
 * of them would take longer than the run.
 */
export class Values {
  /** The number of different values. */
  readonly count: number;
  private readonly views: Uint8Array[] = [];
  private readonly pool: CompressiblePool;
  private readonly valueBytes: number;
  private readonly valuesPerLap: number;

  constructor(random: Random, { compressionRatio, valueBytes }: ValueSettings, countMin: number) {
    const lapBytes = computePoolBytes(valueBytes);
    this.valueBytes = valueBytes;
    this.valuesPerLap = Math.min(VIEWS_MAX, Math.floor(lapBytes / Math.max(1, valueBytes)));
    const laps = Math.ceil(countMin / this.valuesPerLap);
    this.count = laps * this.valuesPerLap;
    this.pool = new CompressiblePool(random, compressionRatio, lapBytes + (laps - 1) * PIECE_BYTES);
  }

  /** Creates the first `count` values, or all of them if there are fewer. */
  prepare(count: number): void {
    const { views, valueBytes, valuesPerLap } = this;
    const wanted = Math.min(count, this.count);
    for (let i = views.length; i < wanted; i++) {
      const start = (i % valuesPerLap) * valueBytes + Math.floor(i / valuesPerLap) * PIECE_BYTES;
      this.pool.fillTo(start + valueBytes);
      views.push(this.pool.bytes.subarray(start, start + valueBytes));
    }
  }

  /** Wraps around after the last value. */
  get(position: number): Uint8Array {
    const index = position < this.count ? position : position % this.count;
    if (index >= this.views.length) this.prepare(2 * index + 1);
    return this.views[index]!;
  }

  getFilledPool(): Uint8Array {
    this.pool.fillTo(this.pool.bytes.length);
    return this.pool.bytes;
  }
}
