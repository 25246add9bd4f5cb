// The rule by which a process holds back datagrams, so that more of them share a frame.

/**
 * The range of queued datagrams in which sending is delayed to batch more. Fewer than `min` do not
 * indicate load, and `max` already fill their frames well.
 */
const BATCH_DATAGRAMS = { min: 4, max: 128 };
const BATCH_TICKS_MAX = 3;

/**
 * Returns whether to wait for another event-loop tick before sending.
 *
 * @param count the datagrams that are queued now
 * @param previousCount the datagrams that were queued one tick ago
 * @param ticks how long sending has been delayed so far
 */
export function shouldKeepBatching(count: number, previousCount: number, ticks: number): boolean {
  const isGrowing = count >= BATCH_DATAGRAMS.min && count > previousCount;
  return isGrowing && count < BATCH_DATAGRAMS.max && ticks < BATCH_TICKS_MAX;
}
