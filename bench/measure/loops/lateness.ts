// Decides whether an open-loop run measured the store or the load generator.
//
// The rule compares the 99th percentiles of the generator's own lateness and of the response time,
// which includes that lateness:
//
//  1. Lateness up to LATENESS_SHARE_MAX of the response time is noise.
//  2. Lateness above that, but within RESOLUTION_NS, is the time that a thread waits for its core
//     on a machine with other load (on two shared cores, a thread that only reads the clock sees
//     about 250 gaps of 100 to 500 us per second). The generator kept the rate, but cannot resolve
//     such short response times, and the row gets a note.
//  3. Beyond both, the lateness is an uncertainty of the latencies, for which every verdict allows
//     (reports/analysis/metrics/late-generator.ts).
//  4. If most operations were late, or the generator fell behind by a part of the whole run, it was
//     the bottleneck: the results describe the generator, and the run is invalid.
//
// Stores that are ranked side by side get the pauses of a machine alike, and their comparison
// allows for that noise. For them, rule 3 does not apply, and rule 4 looks only at the median.
//
// A generator that sleeps is woken late when other processes use the core, like any client on that
// machine. This is part of the response time and gets a note, but is not caused by the generator.
//
// The generator's own lateness is the delay that an operation would have if the store took no time
// at all. It follows the recursion of a queue whose only server is the generator:
//
//   work(i)     = sent(i) - max(due(i), client free, thread given back by the store)
//   ideal(i)    = max(due(i), ideal(i - 1)) + work(i)
//   lateness(i) = ideal(i) - due(i)
//
// So a generator that cannot keep the rate is detected even when its clients are always busy, and a
// store that blocks the thread, or every client, is not blamed on the generator. Work of a store on
// this thread outside of calls and their microtasks cannot be told from the generator's here; a
// control run charges an engine with it (run/checks/generator-control.ts).

import { formatNanoseconds } from "../../../reports/format.ts";
import { Histogram } from "../../../reports/hdr/histogram.ts";
import type { Latency } from "../../../reports/model/result.ts";

/** Largest acceptable lateness, as a fraction of the response time. */
const LATENESS_SHARE_MAX = 0.1;
const RESOLUTION_NS = 1e5;
/** A generator that is behind by this fraction of the run has lowered the rate. */
const BEHIND_SHARE_MAX = 0.05;

export interface LatenessVerdict {
  readonly latenessNs?: Latency;
  readonly generatorLatenessNs?: Latency;
  readonly invalid: boolean;
  readonly invalidReason?: string;
  /** Caveat for a valid row. */
  readonly note?: string;
}

/** Records the lateness of a generator in nanoseconds. */
export class Lateness {
  readonly histogram = new Histogram();
  #idealNs = 0;

  /** @param earliestNs the earliest time at which the generator could have started the operation */
  add(dueNs: number, earliestNs: number, sentNs: number): void {
    this.#idealNs = Math.max(dueNs, this.#idealNs) + Math.max(0, sentNs - earliestNs);
    this.histogram.record(this.#idealNs - dueNs);
  }
}

export interface GeneratorLateness {
  /** Lateness of every operation in nanoseconds. */
  readonly lateness: Histogram;
  /** Lateness without delayed wake-ups; the same histogram if the generator does not sleep. */
  readonly workLateness: Histogram;
}

/**
 * Applies the rule described at the top of this file.
 *
 * @param generator the lateness of an open loop; undefined in closed loop
 * @param run its `latencyNs` has the overall response times, unless nothing was recorded
 * @param toleratesPauses whether the store is ranked only against others that ran side by side
 */
export function evaluateLateness(
  generator: GeneratorLateness | undefined,
  {
    latencyNs: response,
    elapsedNs,
  }: { readonly latencyNs?: Latency | undefined; readonly elapsedNs: number },
  toleratesPauses = false,
): LatenessVerdict {
  if (generator === undefined || generator.lateness.totalCount === 0) return { invalid: false };
  const { lateness, workLateness } = generator;
  const latenessNs = lateness.summary();
  if (response === undefined) return { latenessNs, invalid: false };
  if (latenessNs.p99 / response.p99 <= LATENESS_SHARE_MAX) return { latenessNs, invalid: false };
  const workNs = workLateness.valueAtPercentile(99);
  const fraction = workNs / response.p99;
  const isMostlyLate = workLateness.valueAtPercentile(50) > RESOLUTION_NS;
  const isPause = toleratesPauses && !isMostlyLate;
  if (isPause || !isLatenessSignificant(workNs, response.p99)) {
    const late = formatNanoseconds(latenessNs.p99);
    const note =
      `response times below about ${late} are not meaningful: that is the load generator's ` +
      "own p99 lateness, which is included in response times but not in service times";
    return { latenessNs, invalid: false, note };
  }
  if (!isMostlyLate && workNs <= BEHIND_SHARE_MAX * elapsedNs) {
    return { latenessNs, generatorLatenessNs: workLateness.summary(), invalid: false };
  }
  const own = formatNanoseconds(workNs);
  const [actual, allowed] = [fraction, LATENESS_SHARE_MAX].map(
    (value) => `${Math.round(value * 100)} %`,
  );
  const invalidReason =
    `the load generator was the bottleneck: its own lateness (p99 ${own}) is ${actual} of the ` +
    `response time (p99 ${formatNanoseconds(response.p99)}), more than ${allowed}`;
  return { latenessNs, invalid: true, invalidReason };
}

/** Whether a lateness is beyond rules 1 and 2. Both arguments are 99th percentiles. */
export function isLatenessSignificant(latenessNs: number, responseNs: number): boolean {
  return latenessNs > LATENESS_SHARE_MAX * responseNs && latenessNs > RESOLUTION_NS;
}
