// Finds spikes in a series whose level may change. One spike inflates the variance of a t-test so
// much that it hides a real step, and two in a row can pass for a new level.
//
// 1. Each value is compared with the median of the values before it and of those after it. Its
//    excess is the distance to the nearer one. Up to half of the distance between the two, it is
//    part of a step or a ramp.
// 2. A value is a spike if its excess is far beyond the noise around it, unless its neighbours go
//    the same way for long enough to be a level.
// 3. The largest spike of each neighbourhood is removed and the others are checked again, since a
//    spike can make the normal values next to it look isolated.
// 4. Spikes in the same direction that lie close together are kept. They are an uneven level or a
//    steep ramp, such as a regression that gets worse with each commit.
// 5. If several spikes reach values that the rest of the series has too, the series alternates
//    between two modes. These spikes are kept: without them, a chance run of a few such values
//    would look like a significant change.

interface OutlierSettings {
  /** This many consecutive values form a level rather than outliers. */
  readonly minSegment: number;
  /** A smaller excess, relative to the level, is never an outlier. */
  readonly minMagnitude: number;
}

/** Number of values around a value from which its noise is estimated, on each side. */
const NOISE_VALUES = 20;
/**
 * Minimum excess of a spike, in multiples of the median distance from the level. This is about five
 * standard deviations of normal noise.
 */
const SPIKE_DISTANCES = 9;
/**
 * One spike may reach a level of the series by chance; this many indicate a second mode (step 5).
 */
const RECURRING_SPIKES = 2;

interface Spike {
  readonly index: number;
  readonly excess: number;
  /** 1 above the level, -1 below it. */
  readonly side: number;
}

/** Returns the indexes of the outliers in ascending order. */
export function findOutliers(values: readonly number[], settings: OutlierSettings): number[] {
  const candidates: Spike[] = [];
  let remaining = values.map((_, index) => index);
  for (;;) {
    const found = findLargestSpikes(
      remaining.map((index) => values[index]!),
      settings,
    );
    if (found.length === 0) break;
    for (const spike of found) candidates.push({ ...spike, index: remaining[spike.index]! });
    const removed = new Set(found.map(({ index }) => index));
    remaining = remaining.filter((_, index) => !removed.has(index));
  }
  const spikes = candidates.filter((spike) => !isClustered(spike, candidates, settings));
  const levels = values.filter((_, index) => !spikes.some((spike) => spike.index === index));
  const lowest = levels.reduce((a, b) => Math.min(a, b), Infinity);
  const highest = levels.reduce((a, b) => Math.max(a, b), -Infinity);
  const isExtreme = ({ index, excess }: Spike) => {
    return Math.max(lowest - values[index]!, values[index]! - highest) > excess / 2;
  };
  const isRecurring = spikes.filter((spike) => !isExtreme(spike)).length >= RECURRING_SPIKES;
  const outliers = isRecurring ? spikes.filter(isExtreme) : spikes;
  return outliers.map(({ index }) => index).sort((a, b) => a - b);
}

/**
 * Whether spikes in the same direction are the majority of some window that contains this spike
 * (step 4).
 */
function isClustered(spike: Spike, all: readonly Spike[], settings: OutlierSettings): boolean {
  const windowLength = 2 * settings.minSegment - 1;
  const sameSide = all.filter(({ side }) => side === spike.side).map(({ index }) => index);
  return sameSide.some((first) => {
    const inside = sameSide.filter((index) => index >= first && index < first + windowLength);
    return inside.length >= settings.minSegment && inside.includes(spike.index);
  });
}

/** Performs one iteration of steps 1 to 3. */
function findLargestSpikes(values: readonly number[], settings: OutlierSettings): Spike[] {
  const { minSegment, minMagnitude } = settings;
  if (values.length < 2 * minSegment) return [];
  // The median of this many values is unaffected by the longest possible run of spikes.
  const radius = 2 * minSegment - 1;
  const levels = values.map((_, i) => {
    const sides = [values.slice(Math.max(0, i - radius), i), values.slice(i + 1, i + 1 + radius)];
    return sides.filter((side) => side.length >= minSegment).map(median);
  });
  const nearest = levels.map((both, i) => {
    return both.reduce((a, b) => (Math.abs(values[i]! - a) <= Math.abs(values[i]! - b) ? a : b));
  });
  const distances = values.map((value, i) => Math.abs(value - nearest[i]!));
  const excesses = distances.map((excess, i) => {
    const step = Math.max(...levels[i]!) - Math.min(...levels[i]!);
    if (excess <= Math.max(step / 2, minMagnitude * Math.abs(nearest[i]!))) return 0;
    if (countRunLength(values, i, nearest[i]!, minSegment) >= minSegment) return 0;
    return excess > SPIKE_DISTANCES * estimateNoise(distances, i) ? excess : 0;
  });
  return excesses.flatMap((excess, index) => {
    const around = excesses.slice(Math.max(0, index - radius), index + 1 + radius);
    const side = Math.sign(values[index]! - nearest[index]!);
    return excess > 0 && excess === Math.max(...around) ? [{ index, excess, side }] : [];
  });
}

/** Counts the adjacent values that are at least half as far from `level` on the same side. */
function countRunLength(
  values: readonly number[],
  index: number,
  level: number,
  max: number,
): number {
  const isSimilar = (i: number) => {
    return i >= 0 && i < values.length && (values[i]! - level) / (values[index]! - level) >= 0.5;
  };
  let length = 1;
  for (let i = index - 1; length < max && isSimilar(i); i--) length++;
  for (let i = index + 1; length < max && isSimilar(i); i++) length++;
  return length;
}

/**
 * Returns the median distance on the noisier side of `index`, since the noise may change with the
 * level.
 */
function estimateNoise(distances: readonly number[], index: number): number {
  const lastStart = Math.max(0, distances.length - NOISE_VALUES);
  const sides = [index - NOISE_VALUES, index + 1].map((idealStart) => {
    const start = Math.min(Math.max(0, idealStart), lastStart);
    return median(distances.slice(start, start + NOISE_VALUES));
  });
  return Math.max(...sides);
}

function median(values: readonly number[]): number {
  const sorted = values.toSorted((a, b) => a - b);
  return (sorted[(sorted.length - 1) >> 1]! + sorted[sorted.length >> 1]!) / 2;
}
