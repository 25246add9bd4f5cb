// Detects a backlog that grows through an open loop.
//
//  1. A sample of the operations is divided into four quarters, by the time at which they were due.
//     In this order, a slow tail and a long distance affect all quarters alike.
//  2. The backlog grows if the median response time rises through the first three quarters, and
//     stays high in the last, which no longer competes with new arrivals. So it does if the 90th
//     percentile rises, because one overloaded node delays only some operations.
//  3. A queue that is served exactly as fast as it is filled wanders by about the square root of
//     the number of arrivals. The rise must exceed that, and the uncertainty of the percentiles.
//  4. If the store answered as fast as it did when idle, the backlog only waited for free clients.
//  5. Timeouts and shed requests put a limit on the backlog. They count if the idle store had none.
//  6. So does the number of clients. Such a queue no longer grows, but for most of the run it keeps
//     the slower operations far above all of the first ones.
//  7. Simulated nodes account for their time, so no trend is needed. By the utilization law, a node
//     is saturated if its time per operation, multiplied by the rate, leaves it no idle time.

import { mean } from "../../../reports/analysis/statistics/noise.ts";
import type { Backlog } from "../../../reports/model/row/loop.ts";

const SAMPLES_MAX = 8192;
/** With fewer operations, no backlog is found. */
export const SAMPLES_MIN = 40;
const QUANTILES = [0.5, 0.9];
/** The rise is measured between quantiles that are this much less in its favour. */
const QUANTILE_MARGIN = 0.04;
/** Both steps must have this share of the rise. A single stall has one large step. */
const STEP_SHARE_MIN = 0.1;
const WANDERING_FACTOR = 1.5;
/** This many first operations find an almost idle store. */
const IDLE_OPERATIONS_MAX = 8;
const IDLE_SLOWDOWN_MAX = 1.2;
const FAILED_FRACTION_MAX = 0.01;
/** The slowest of this many first operations stands for the tail of a store without a queue. */
const FIRST_OPERATIONS = 50;
const QUEUED_QUANTILE = 0.9;
/** Below capacity, batching adds some tens of milliseconds. */
const QUEUED_NS_MIN = 100e6;
const QUEUED_SLICES = 24;
/** If its queue holds up all clients, a node stays at 0.97 or more: it must also send frames. */
const UTILIZATION_MAX = 0.96;
/** Too few clients leave a node idle. Its batches are then small, so they overstate its demand. */
const BUSY_FRACTION_MIN = 0.9;

interface Timing {
  readonly dueNs: number;
  readonly serviceNs: number;
  readonly responseNs: number;
}

export class BacklogDetector {
  readonly #idleOperations: number;
  readonly #idleServiceNs: number[] = [];
  #idleUntilNs = 0;
  #firstUntilNs = 0;
  #firstServiceMaxNs = 0;
  #sent = 0;
  #firstSentNs = 0;
  #lastSentNs = 0;
  #samples: Timing[] = [];
  #measured = 0;
  #stride = 1;
  #failed = 0;
  #hasFailedWhenIdle = false;

  constructor(clients: number) {
    this.#idleOperations = Math.min(clients, IDLE_OPERATIONS_MAX);
  }

  onSent(sentNs: number): void {
    if (this.#sent === 0) this.#firstSentNs = sentNs;
    this.#lastSentNs = sentNs;
    if (this.#sent < FIRST_OPERATIONS) this.#firstUntilNs = sentNs;
    if (this.#sent++ < this.#idleOperations) this.#idleUntilNs = sentNs;
  }

  onFailure(sentNs: number, isMeasured: boolean): void {
    if (isMeasured) this.#failed++;
    if (sentNs <= this.#idleUntilNs) this.#hasFailedWhenIdle = true;
  }

  onResponse(dueNs: number, sentNs: number, doneNs: number, isMeasured: boolean): void {
    if (sentNs <= this.#idleUntilNs) this.#idleServiceNs.push(doneNs - sentNs);
    if (sentNs <= this.#firstUntilNs)
      this.#firstServiceMaxNs = Math.max(this.#firstServiceMaxNs, doneNs - sentNs);
    if (!isMeasured || this.#measured++ % this.#stride !== 0) return;
    this.#samples.push({ dueNs, serviceNs: doneNs - sentNs, responseNs: doneNs - dueNs });
    if (this.#samples.length < SAMPLES_MAX) return;
    // An odd stride samples both kinds of operation if a workload alternates them.
    this.#samples = this.#samples.filter((_, i) => i % 3 === 0);
    this.#stride *= 3;
  }

  /** @param demandNs the time that the operations took on the busiest node, if that is known */
  evaluate(ratePerSec: number, demandNs = 0): Backlog {
    const sorted = this.#samples.toSorted((a, b) => a.dueNs - b.dueNs);
    if (sorted.length < SAMPLES_MIN) return "steady";
    const isBusy = demandNs > BUSY_FRACTION_MIN * (this.#lastSentNs - this.#firstSentNs);
    if (isBusy && (demandNs / this.#sent) * ratePerSec > 1e9 * UTILIZATION_MAX) return "saturated";
    const size = Math.floor(sorted.length / 4);
    const quarters = [0, 1, 2, 3].map((i) => sorted.slice(i * size, (i + 1) * size));
    const responsesNs = quarters.map((all) => Float64Array.from(all, (t) => t.responseNs).sort());
    const read = (quarter: number, quantile: number) =>
      responsesNs[quarter]![Math.floor(quantile * size)]!;
    const wanderingNs = (WANDERING_FACTOR * Math.sqrt(this.#measured) * 1e9) / ratePerSec;
    const isGrowing = QUANTILES.some((q) => {
      const peak = read(3, q) > read(2, q) ? 3 : 2;
      const stepMinNs = STEP_SHARE_MIN * (read(peak, q) - read(0, q));
      const isSteadyRise = [1, 2].every((i) => read(i, q) - read(i - 1, q) > stepMinNs);
      const riseNs = read(peak, q - QUANTILE_MARGIN) - read(0, q + QUANTILE_MARGIN);
      return isSteadyRise && read(3, q) > read(1, q) && riseNs > wanderingNs;
    });
    const isFailing =
      !this.#hasFailedWhenIdle && this.#failed > FAILED_FRACTION_MAX * this.#measured;
    const limitNs = this.#firstServiceMaxNs + Math.max(QUEUED_NS_MIN, 2 * wanderingNs);
    if (!isGrowing)
      return isFailing || isQueued(sorted.slice(size), limitNs) ? "failing" : "steady";
    const serviceNs = mean(quarters[3]!.map((timing) => timing.serviceNs));
    const isAsFastAsIdle = serviceNs <= IDLE_SLOWDOWN_MAX * mean(this.#idleServiceNs);
    const isWaiting = read(3, 0.5) > IDLE_SLOWDOWN_MAX * serviceNs;
    return isAsFastAsIdle && isWaiting ? "too few clients" : "growing";
  }
}

/** Whether the slower operations exceed the limit in two thirds of the time, unlike in stalls. */
function isQueued(timings: readonly Timing[], limitNs: number): boolean {
  const size = Math.floor(timings.length / QUEUED_SLICES);
  const slices = Array.from({ length: QUEUED_SLICES }, (_, i) => {
    return timings.slice(i * size, (i + 1) * size).filter(({ serviceNs }) => serviceNs > limitNs);
  });
  const delayed = slices.filter(({ length }) => length > (1 - QUEUED_QUANTILE) * size);
  return delayed.length >= (2 / 3) * QUEUED_SLICES;
}
