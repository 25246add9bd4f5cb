// Spreads the progress of a flush over its whole duration, since waiting writers follow it
// (back-pressure.ts).
//
// A flush reports its steps, but none while it builds the filter and syncs the table. For a large
// memtable that takes a tenth of a second, which one write would wait. So a part of the progress is
// held back, and handed out in ever smaller pieces whenever the reports pause.

/** Starts a timer, and returns a function that cancels it. */
type StartTimer = (delayMs: number, onElapsed: () => void) => () => void;

const HELD_FRACTION = 1 / 4;
const PAUSE_MS = 2;
/** After a pause of 100 ms, a fifth of the held bytes is left. */
const PIECE_FRACTION = 1 / 32;

export class FlushProgress {
  readonly #onProgress: (bytes: number) => void;
  readonly #startTimer: StartTimer;
  #heldBytes = 0;
  #cancelTimer = (): void => {};

  constructor(onProgress: (bytes: number) => void, startTimer: StartTimer) {
    this.#onProgress = onProgress;
    this.#startTimer = startTimer;
  }

  readonly add = (bytes: number): void => {
    const heldBytes = Math.floor(HELD_FRACTION * bytes);
    this.#heldBytes += heldBytes;
    this.#cancelTimer();
    this.#cancelTimer = this.#startTimer(PAUSE_MS, this.#onPause);
    this.#onProgress(bytes - heldBytes);
  };

  /** Hands out the rest. */
  readonly end = (): void => {
    this.#cancelTimer();
    this.#release(this.#heldBytes);
  };

  readonly #onPause = (): void => {
    if (this.#heldBytes > 0) this.#cancelTimer = this.#startTimer(PAUSE_MS, this.#onPause);
    this.#release(Math.ceil(PIECE_FRACTION * this.#heldBytes));
  };

  #release(bytes: number): void {
    this.#heldBytes -= bytes;
    if (bytes > 0) this.#onProgress(bytes);
  }
}
