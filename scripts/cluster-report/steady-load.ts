// An open loop that runs until it is stopped, and afterwards gives the p99 of any period. The
// periods of the report end with events of the nodes, so they are not known in advance.

import { systemTimer } from "../../bench/measure/time/timer.ts";
import { nowSeconds, pollUntil } from "./waiting.ts";

/** A quick refusal must not improve the p99, so a failure takes at least the client's deadline. */
const FAILURE_SECONDS_MIN = 5;

export class SteadyLoad {
  /** The number of failed operations, by error code. */
  readonly failures: Record<string, number> = {};
  readonly #perSecond: number;
  readonly #operate: () => Promise<unknown>;
  readonly #startSeconds = nowSeconds();
  /** The index is the number of the operation, whose latency counts from its intended start. */
  readonly #latencySeconds: number[] = [];
  #openOperations = 0;
  #cancelTimer = (): void => {};

  constructor(perSecond: number, operate: () => Promise<unknown>) {
    this.#perSecond = perSecond;
    this.#operate = operate;
    this.#sendDue();
  }

  get operations(): number {
    return this.#latencySeconds.length;
  }

  /** Resolves when every operation has ended. */
  async stop(): Promise<void> {
    this.#cancelTimer();
    await pollUntil(() => this.#openOperations === 0);
  }

  /** Covers the operations that were due in the period, so it must be called after `stop`. */
  computeP99Ms(fromSeconds: number, toSeconds: number): number | undefined {
    const [from, to] = [fromSeconds, toSeconds].map((seconds) => this.#countDue(seconds));
    const sorted = Float64Array.from(this.#latencySeconds.slice(from, to)).sort();
    return sorted.length === 0 ? undefined : 1000 * sorted[Math.ceil(0.99 * sorted.length) - 1]!;
  }

  #countDue(seconds: number): number {
    return Math.max(0, Math.ceil((seconds - this.#startSeconds) * this.#perSecond));
  }

  #sendDue(): void {
    for (const due = this.#countDue(nowSeconds()); this.operations < due;) void this.#send();
    this.#cancelTimer = systemTimer.after(1e6, () => this.#sendDue());
  }

  async #send(): Promise<void> {
    const number = this.#latencySeconds.push(0) - 1;
    const intendedSeconds = this.#startSeconds + number / this.#perSecond;
    let leastSeconds = 0;
    this.#openOperations++;
    try {
      await this.#operate();
    } catch (error) {
      const { code = String(error) } = error as { readonly code?: string };
      this.failures[code] = (this.failures[code] ?? 0) + 1;
      leastSeconds = FAILURE_SECONDS_MIN;
    }
    this.#latencySeconds[number] = Math.max(leastSeconds, nowSeconds() - intendedSeconds);
    this.#openOperations--;
  }
}
