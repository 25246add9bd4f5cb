// Detects a worker whose thread is blocked by a step of a workload file, for example in an endless
// loop. The worker's own time limit cannot fire then, because it needs the event loop.

import { createTimeoutError } from "../../measure/steps/step-target.ts";
import { systemTimer } from "../../measure/time/timer.ts";
import { onAbort } from "../../system/on-abort.ts";
import type { RunObserver, StepLimit } from "../run-observer.ts";
import { dispatchRunNote, type RunNote } from "./trial-messages.ts";

/** Gives the worker's own limit time to fire first, since its message names the step. */
const MARGIN_MS = 5000;

export class StepWatchdog {
  readonly #observer: RunObserver;
  /** Present while the worker runs steps, during which it reports progress ten times a second. */
  #limit: StepLimit | undefined;

  constructor(observer: RunObserver) {
    this.#observer = observer;
  }

  /** The namespace that the worker leaves in its database if it ends now, in a step. */
  get temporarySpace(): string | undefined {
    return this.#limit?.temporarySpace;
  }

  /**
   * Settles like the request, or rejects with WORKLOAD_TIMEOUT. Then end the worker.
   *
   * @param request sends a request to the worker, and passes all its notes to the callback,
   *        which delivers them to the observer
   */
  async supervise<T>(request: (onNote: (note: RunNote) => void) => Promise<T>): Promise<T> {
    const { signal } = this.#observer;
    const blocked = Promise.withResolvers<never>();
    let cancel = () => {};
    const restart = (): void => {
      cancel();
      const limit = this.#limit;
      if (limit === undefined) return;
      const silenceMs = MARGIN_MS + (signal.aborted ? 0 : limit.timeoutMs);
      cancel = systemTimer.after(silenceMs * 1e6, () => {
        // If this process was suspended or busy, the worker's notes are still waiting to be read.
        cancel = systemTimer.after(1e8, () => {
          blocked.reject(createTimeoutError(limit, "a step that blocks its thread"));
        });
      });
    };
    restart();
    using _listener = onAbort(signal, restart);
    try {
      const response = request((note) => {
        if (note.kind === "steps") this.#limit = note.limit;
        restart();
        dispatchRunNote(note, this.#observer);
      });
      return await Promise.race([response, blocked.promise]);
    } finally {
      cancel();
    }
  }
}
