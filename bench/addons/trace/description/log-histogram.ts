// Counts whole numbers of any size in constant memory, with the bins of HdrHistogram. Each bin also
// keeps its largest value, so every reported value really occurred.

/** Values up to twice this have a bin each; above that, a bin is at most 0.2 % wide. */
const BINS_PER_DOUBLING = 512;
const EXACT_BITS = 10;
const BIN_COUNT = 64 * BINS_PER_DOUBLING;
const POWERS_OF_TWO = Float64Array.from({ length: 64 }, (_, exponent) => 2 ** exponent);

/** The percentiles are at most 0.2 % too high; the other values are exact. */
export interface ValueSummary {
  readonly count: number;
  readonly min: number;
  readonly p50: number;
  readonly mean: number;
  readonly p99: number;
  readonly max: number;
}

export class LogHistogram {
  count = 0;
  max = 0;
  min = Number.POSITIVE_INFINITY;
  private sum = 0;
  private readonly counts = new Uint32Array(BIN_COUNT);
  private readonly largest = new Float64Array(BIN_COUNT);

  record(value: number): void {
    const bin = findBin(value);
    this.counts[bin]!++;
    if (value > this.largest[bin]!) this.largest[bin] = value;
    if (value > this.max) this.max = value;
    if (value < this.min) this.min = value;
    this.sum += value;
    this.count++;
  }

  /** Returns a value that at least `rank` values do not exceed; null if there are fewer. */
  findValueAtRank(rank: number): number | null {
    let seen = 0;
    for (let bin = 0; bin < BIN_COUNT; bin++) {
      seen += this.counts[bin]!;
      if (seen >= rank) return this.largest[bin]!;
    }
    return null;
  }

  /** Counts the values up to `limit`, inclusive. Exact for a power of two, and for `max`. */
  countUpTo(limit: number): number {
    return this.counts.subarray(0, findBin(limit) + 1).reduce((sum, count) => sum + count, 0);
  }

  /** Returns null if there are no values. */
  summarize(): ValueSummary | null {
    const { count, min, max } = this;
    if (count === 0) return null;
    const findPercentile = (percent: number) => {
      return this.findValueAtRank(Math.ceil((percent * count) / 100))!;
    };
    const mean = this.sum / count;
    return { count, min, p50: findPercentile(50), mean, p99: findPercentile(99), max };
  }
}

/** A bin includes its upper end, so that every power of two ends one. */
function findBin(value: number): number {
  if (value <= 2 * BINS_PER_DOUBLING) return value;
  const below = value - 1;
  const bits = below < 2 ** 32 ? 32 - Math.clz32(below) : 64 - Math.clz32(below / 2 ** 32);
  const shift = bits - EXACT_BITS;
  return shift * BINS_PER_DOUBLING + Math.floor(below / POWERS_OF_TWO[shift]!) + 1;
}
