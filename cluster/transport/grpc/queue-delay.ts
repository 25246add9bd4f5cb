// Measures how long datagrams wait in queues, without synchronized clocks: the one-way delay, minus
// the smallest one-way delay of the last few minutes. This is the queuing delay of LEDBAT (RFC
// 6817, sections 2.3 and 2.4.2).

/**
 * The base delay is the minimum over the current and the previous window. Older samples expire
 * because clocks drift apart.
 */
const WINDOW_MS = 5 * 60_000;

export class QueueDelay {
  #windowEndMs = Number.NEGATIVE_INFINITY;
  #baseMs = Number.POSITIVE_INFINITY;
  #earlierBaseMs = Number.POSITIVE_INFINITY;

  /**
   * @param sentMs the send time, by the sender's clock
   * @param nowMs the receive time, by the local clock
   * @returns the queuing delay in ms, at least 0
   */
  measure(sentMs: number, nowMs: number): number {
    if (nowMs >= this.#windowEndMs) {
      this.#windowEndMs = nowMs + WINDOW_MS;
      this.#earlierBaseMs = this.#baseMs;
      this.#baseMs = Number.POSITIVE_INFINITY;
    }
    const delayMs = nowMs - sentMs;
    if (delayMs < this.#baseMs) this.#baseMs = delayMs;
    return delayMs - Math.min(this.#baseMs, this.#earlierBaseMs);
  }
}
