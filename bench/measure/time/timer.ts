// The timer abstraction: the ways to schedule a callback, from the soonest to the latest.
//
// The load loops receive a Timer as an argument, so that tests can run in virtual time.

import { RAW_REFERENCE, type ReferenceClocks } from "./stopwatch.ts";

/** A loop that sends without callbacks of a timer, so that holding them back cannot pause it. */
export interface Pausable {
  /** Stops sending. Resolves when no request is in flight, or when `resume` is called. */
  pause(): Promise<void>;
  resume(): void;
}

/** Schedules callbacks, each of which runs once. */
export interface Timer {
  /** How late `after` may fire, in nanoseconds. The default is a little over a millisecond. */
  readonly slackNs?: number;
  /** Real-time clocks against which measurements check their own clock; absent in virtual time. */
  readonly reference?: ReferenceClocks | undefined;
  /** Returns the total time for which the event loop has been idle; absent in virtual time. */
  readonly readIdleNs?: (() => number) | undefined;
  /** For a timer that can be paused, the timer that keeps running. */
  readonly underlying?: Timer;
  /** Runs the callback in this event-loop tick, after the microtasks that are already queued. */
  microtask(callback: () => void): void;
  /** Runs the callback in the next event-loop tick, after I/O, like `setImmediate`. */
  nextTurn(callback: () => void): void;
  /**
   * Runs the callback after `delayNs`, at most `slackNs` late. Returns a function that cancels it.
   */
  after(delayNs: number, callback: () => void): () => void;
  /**
   * Registers a function that counts a loop's requests in flight, so that a pausable timer can stop
   * the clock when there are none. A count of Infinity prevents pausing. Returns a function that
   * unregisters it.
   */
  trackInFlight?(countInFlight: () => number, loop?: Pausable): () => void;
}

/** 24.8 days; for longer delays `setTimeout` calls back immediately. */
const TIMEOUT_MS_MAX = 2 ** 31 - 1;

// `queueMicrotask` wraps its callback in an AsyncResource, which costs five times as much as a
// continuation of a resolved promise.
const resolvedPromise = Promise.resolve();

export const systemTimer: Timer = {
  reference: RAW_REFERENCE,
  readIdleNs: () => 1e6 * performance.nodeTiming.idleTime,
  microtask(callback: () => void): void {
    void resolvedPromise.then(callback);
  },
  nextTurn(callback: () => void): void {
    setImmediate(callback);
  },
  after(delayNs: number, callback: () => void): () => void {
    const delayMs = Math.max(1, Math.floor(delayNs / 1e6));
    if (delayMs > TIMEOUT_MS_MAX) return scheduleLongDelay(delayMs, callback);
    const handle = setTimeout(callback, delayMs);
    return () => clearTimeout(handle);
  },
};

/** Splits the delay into steps that `setTimeout` supports. */
function scheduleLongDelay(delayMs: number, callback: () => void): () => void {
  let leftMs = delayMs;
  let handle: NodeJS.Timeout;
  const wait = (): void => {
    const stepMs = Math.min(leftMs, TIMEOUT_MS_MAX);
    leftMs -= stepMs;
    handle = setTimeout(leftMs > 0 ? wait : callback, stepMs);
  };
  wait();
  return () => clearTimeout(handle);
}

/** Resolves after `delayNs`, or as soon as the signal aborts. */
export function sleep(
  timer: Pick<Timer, "after">,
  delayNs: number,
  signal?: AbortSignal,
): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      cancel();
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const cancel = timer.after(delayNs, signal === undefined ? resolve : end);
    signal?.addEventListener("abort", end);
  });
}
