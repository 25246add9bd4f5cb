// One line on standard error that a terminal redraws, and that other outputs get now and then.

import { formatBytes } from "../../../reports/text/format.ts";
import type { CliContext } from "../context.ts";

const REDRAWN_EVERY_NS = 0.2e9;
const PRINTED_EVERY_NS = 10e9;
const CLEAR_LINE = "\r\x1b[K";

export class StatusLine {
  readonly #context: CliContext;
  readonly #isRedrawn: boolean;
  #shownNs: number;
  #isDrawn = false;

  constructor(context: CliContext) {
    this.#context = context;
    this.#isRedrawn = context.stderr.isTTY === true;
    this.#shownNs = context.clock.now();
  }

  /** @param isNews shows it also if the last one has just been shown */
  show(textOf: () => string, isNews = false): void {
    const nowNs = this.#context.clock.now();
    const pauseNs = this.#isRedrawn ? REDRAWN_EVERY_NS : PRINTED_EVERY_NS;
    if (!isNews && nowNs - this.#shownNs < pauseNs) return;
    this.#shownNs = nowNs;
    const text = textOf();
    this.#context.stderr.write(this.#isRedrawn ? `${CLEAR_LINE}${text}` : `${text}\n`);
    this.#isDrawn = this.#isRedrawn;
  }

  /** Shows how much of a data folder was read. */
  showRead(bytesRead: number, bytesThere: number): void {
    this.show(() => `read ${formatBytes(bytesRead)}; the folder has ${formatBytes(bytesThere)}`);
  }

  clear(): void {
    if (this.#isDrawn) this.#context.stderr.write(CLEAR_LINE);
    this.#isDrawn = false;
  }
}
