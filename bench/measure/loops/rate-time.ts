// Finds the time on which the throughput of a cluster or a database is based. A run ends with its
// slowest response, and that wait would weigh more, the shorter the run is.

import type { Recorder } from "../record/recorder.ts";

/** Follows a loop through its measured part. */
export interface RateTime {
  /** Returns a time of at most `elapsedNs`, by which the successful operations are divided. */
  computeNs(elapsedNs: number): number;
}

/**
 * In a closed loop, it is the mean time for which a client was active. The throughput is then the
 * number of clients divided by their mean cycle time, and a stall counts for each client that it
 * holds up. But clients that finish early leave their share of a saturated store to the others, so
 * the throughput is limited to the highest that the store had reached when a client finished.
 */
export class ClosedRateTime implements RateTime {
  readonly #recorder: Recorder;
  readonly #clients: number;
  readonly #startNs: number;
  readonly #succeededBefore: number;
  #finishedClients = 0;
  #activeNs = 0;
  #highestPerNs = 0;

  /** Create it when the measurement begins. */
  constructor(recorder: Recorder, clients: number) {
    this.#recorder = recorder;
    this.#clients = clients;
    this.#startNs = recorder.partStartNs;
    this.#succeededBefore = recorder.succeeded;
  }

  /** @param thinkNs the pause that would complete the client's last cycle */
  onClientFinished(nowNs: number, thinkNs: number): void {
    const passedNs = nowNs - this.#startNs;
    this.#finishedClients++;
    this.#activeNs += passedNs + thinkNs;
    if (passedNs > 0) this.#highestPerNs = Math.max(this.#highestPerNs, this.#succeeded / passedNs);
  }

  computeNs(elapsedNs: number): number {
    if (this.#highestPerNs === 0) return elapsedNs;
    const unfinishedNs = (this.#clients - this.#finishedClients) * elapsedNs;
    const meanNs = (this.#activeNs + unfinishedNs) / this.#clients;
    return Math.min(elapsedNs, Math.max(meanNs, this.#succeeded / this.#highestPerNs));
  }

  get #succeeded(): number {
    return this.#recorder.succeeded - this.#succeededBefore;
  }
}

/** Fewer responses say too little about their rate. */
const RESPONSES_MIN = 32;

/**
 * In an open loop, the throughput is the rate of the responses while load was offered: from the
 * first response to the last request, or to the time limit.
 */
export class OpenRateTime implements RateTime {
  readonly #recorder: Recorder;
  #firstResponseNs = Number.NEGATIVE_INFINITY;
  #offeredUntilNs = 0;
  #responses = 0;

  constructor(recorder: Recorder) {
    this.#recorder = recorder;
  }

  onOffered(nowNs: number): void {
    this.#offeredUntilNs = nowNs;
    this.#responses = this.#recorder.operations;
  }

  onResponse(nowNs: number): void {
    if (this.#firstResponseNs === Number.NEGATIVE_INFINITY) this.#firstResponseNs = nowNs;
  }

  computeNs(elapsedNs: number): number {
    const { partStartNs, operations } = this.#recorder;
    const windowNs = this.#offeredUntilNs - Math.max(partStartNs, this.#firstResponseNs);
    if (this.#responses < RESPONSES_MIN || windowNs <= 0) return elapsedNs;
    // After a stall at the start, responses arrive faster than the requests were offered.
    const offeredNs = this.#offeredUntilNs - partStartNs;
    return Math.min(elapsedNs, Math.max(offeredNs, (windowNs * operations) / this.#responses));
  }
}
