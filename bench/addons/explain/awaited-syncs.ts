// Finds the asynchronous syncs that writes waited for, and how long they certainly took.
//
// - A sync was awaited if a write that was in progress completes in the turn of the event loop in
//   which the sync ends. A sync in the background releases no write, and is ignored.
// - The end of a sync is seen only when the event loop polls. If the loop was idle just before, the
//   sync woke it. Otherwise the thread was busy, and the sync may have ended at any time since the
//   previous poll; that time is not counted, or slow code would appear as a slow device.

import type { Clock } from "../../../engines/storage/machine.ts";
import type { PauseLog } from "./intervals.ts";
import type { PauseProbes } from "./pause-probes.ts";

/** A poll that finds an event at once also counts as idle for a few microseconds. */
const IDLE_NS_MIN = 2e4;

type EventLoop = Pick<PauseProbes, "readIdleNs" | "afterTurn">;

export class AwaitedSyncs {
  readonly #clock: Clock;
  readonly #loop: EventLoop;
  readonly #log: PauseLog;
  /** The syncs that ended in this turn. */
  #ended: { startNs: number; endNs: number; seenNs: number }[] = [];
  #runningCount = 0;
  #isFollowingTurns = false;
  #turnEndNs = 0;
  #earlierTurnEndNs = 0;
  #idleAtTurnEndNs = 0;

  constructor(clock: Clock, loop: EventLoop, log: PauseLog) {
    this.#clock = clock;
    this.#loop = loop;
    this.#log = log;
  }

  /** Notes the start of a sync, and returns the function to call at its end. */
  begin(): () => void {
    const startNs = this.#clock.now();
    this.#runningCount++;
    if (!this.#isFollowingTurns) this.#followTurn();
    return () => {
      this.#runningCount--;
      const seenNs = this.#clock.now();
      const wasIdle = this.#loop.readIdleNs() - this.#idleAtTurnEndNs >= IDLE_NS_MIN;
      this.#ended.push({ startNs, endNs: wasIdle ? seenNs : this.#earlierTurnEndNs, seenNs });
    };
  }

  onWriteDone(sentNs: number): void {
    while (this.#ended.length > 0 && sentNs < this.#ended.at(-1)!.seenNs) {
      const { startNs, endNs } = this.#ended.pop()!;
      this.#log.add(startNs, endNs);
    }
  }

  #followTurn(): void {
    this.#isFollowingTurns = true;
    this.#idleAtTurnEndNs = this.#loop.readIdleNs();
    this.#loop.afterTurn(this.#endTurn);
  }

  readonly #endTurn = (): void => {
    this.#ended = [];
    this.#earlierTurnEndNs = this.#turnEndNs;
    this.#turnEndNs = this.#clock.now();
    this.#isFollowingTurns = false;
    if (this.#runningCount > 0) this.#followTurn();
  };
}
