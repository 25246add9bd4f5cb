// Describes when the operations of a trace arrived: their rate, bursts and pauses.

const WINDOWS_US = [1e6, 1e5, 1e4, 1e3];
/** A window must be this many times the resolution, unless it is an exact multiple. */
const RESOLUTIONS_PER_WINDOW_MIN = 10;
const INTERVALS_MAX = 240;

export interface Arrivals {
  /** From the first timestamp to the last. */
  readonly durationUs: number;
  /** The greatest common divisor of the times. */
  readonly resolutionUs: number;
  readonly meanPerSec: number;
  /** The busiest window of each length that the resolution and the duration allow. */
  readonly peaks: { readonly windowUs: number; readonly perSec: number }[];
  readonly longestPause: { readonly startUs: number; readonly durationUs: number };
  readonly intervalUs: number;
  /** The rate in each interval. The last one also includes the remainder of the trace. */
  readonly intervalsPerSec: number[];
}

/** Returns null if all times are equal. The times ascend from 0. */
export function describeArrivals(timesUs: Float64Array): Arrivals | null {
  const durationUs = timesUs.at(-1)!;
  if (durationUs < 1) return null;
  let resolutionUs = 0;
  let pauseUs = 0;
  let pauseStartUs = 0;
  for (let i = 1; i < timesUs.length; i++) {
    const gapUs = timesUs[i]! - timesUs[i - 1]!;
    if (resolutionUs !== 1) resolutionUs = findCommonDivisor(Math.round(gapUs), resolutionUs);
    if (gapUs <= pauseUs) continue;
    pauseUs = gapUs;
    pauseStartUs = timesUs[i - 1]!;
  }
  resolutionUs ||= 1;
  // A timestamp stands for a period: the seconds 0 to 9 are ten seconds of traffic.
  const spanUs = durationUs + resolutionUs;
  const windowsUs = WINDOWS_US.filter((windowUs) => {
    const ratio = windowUs / resolutionUs;
    return windowUs <= spanUs && (Number.isInteger(ratio) || ratio >= RESOLUTIONS_PER_WINDOW_MIN);
  });
  const intervalUs = resolutionUs * roundUpToStep(spanUs / resolutionUs / INTERVALS_MAX);
  return {
    durationUs,
    resolutionUs,
    meanPerSec: (1e6 * timesUs.length) / spanUs,
    peaks: windowsUs.map((windowUs) => {
      return { windowUs, perSec: (1e6 * countPeak(timesUs, windowUs)) / windowUs };
    }),
    longestPause: { startUs: pauseStartUs, durationUs: pauseUs },
    intervalUs,
    intervalsPerSec: listRates(timesUs, intervalUs, spanUs),
  };
}

function findCommonDivisor(a: number, b: number): number {
  return b === 0 ? a : findCommonDivisor(b, a % b);
}

/** Rounds up to 1, 2, 5, 10, 20, ... */
function roundUpToStep(value: number): number {
  const power = 10 ** Math.floor(Math.log10(Math.max(1, value)));
  return power * ([1, 2, 5].find((digit) => digit * power >= value) ?? 10);
}

/** The window slides, since fixed windows could cut a burst in two. */
function countPeak(timesUs: Float64Array, windowUs: number): number {
  let peak = 1;
  for (let i = 1; i < timesUs.length; i++) {
    if (timesUs[i]! - timesUs[i - peak]! < windowUs) peak++;
  }
  return peak;
}

function listRates(timesUs: Float64Array, intervalUs: number, spanUs: number): number[] {
  const last = Math.floor(spanUs / intervalUs) - 1;
  const counts = new Uint32Array(last + 1);
  for (let i = 0; i < timesUs.length; i++) {
    counts[Math.min(last, Math.floor(timesUs[i]! / intervalUs))]!++;
  }
  return Array.from(counts, (count, i) => {
    return (1e6 * count) / (i === last ? spanUs - last * intervalUs : intervalUs);
  });
}
