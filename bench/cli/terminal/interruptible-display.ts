// The progress of a command that Ctrl-C ends early.

import type { CliContext } from "../context.ts";
import { Interrupt } from "./interrupt.ts";
import { type DisplayOptions, ProgressDisplay } from "./progress-display.ts";

export class InterruptibleDisplay extends ProgressDisplay {
  readonly #interrupt: Interrupt;

  constructor(context: CliContext, options?: DisplayOptions) {
    super(context, options);
    this.#interrupt = new Interrupt({ clock: context.clock, warn: this.warn });
  }

  /** Aborted by the first Ctrl-C. */
  get signal(): AbortSignal {
    return this.#interrupt.signal;
  }

  [Symbol.dispose](): void {
    this.clear();
    this.#interrupt.close();
  }
}
