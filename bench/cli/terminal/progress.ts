// Progress on standard error: a bar on a terminal, otherwise plain lines. `--watch` adds figures of
// the engine below the bar, or to the lines.
//
// The terminal's modes are never changed (hidden cursor, alternate screen), so it stays usable
// however the process ends.

import { type Clock, systemClock } from "../../../engines/storage/machine.ts";
import { figuresText } from "../../../reports/analysis/computed.ts";
import { isAllFailed } from "../../../reports/analysis/latencies.ts";
import type { Row } from "../../../reports/model/result.ts";
import {
  formatCount,
  formatDuration,
  formatNanoseconds,
  formatRate,
} from "../../../reports/text/format.ts";
import type { Progress, RunProgress } from "../../measure/progress.ts";
import type { LiveState } from "../../measure/watch.ts";
import { type ProgressStream, terminalLine } from "../context.ts";
import { watchLine, watchLines } from "./watch-lines.ts";

const BAR_CELLS = 24;
/** Minimum nanoseconds between two plain lines of one phase. */
export const PLAIN_EVERY_NS = 10e9;
const CLEAR_LINE = "\r\x1b[K";
const CLEAR_DOWN = "\r\x1b[J";

export interface ProgressOptions {
  readonly stream: ProgressStream;
  /** Expected number of phases; 0 if unknown. */
  readonly phases: number;
  /** Whether to print only the lines passed to `line`. */
  readonly quiet: boolean;
  readonly colour: boolean;
  /** Whether to show the figures that `onState` receives about once a second. */
  readonly watch?: boolean;
  readonly clock?: Clock;
}

/** Progress that also takes lines to print. */
export interface ProgressLines extends RunProgress {
  /** Prints a permanent line above the progress. */
  line(text: string): void;
  apart(): ProgressLines;
}

/** The work whose progress is shown. */
interface Shown {
  readonly label: string;
  readonly beganNs: number;
}

export class ProgressView implements ProgressLines {
  readonly #stream: ProgressStream;
  readonly #options: ProgressOptions;
  readonly #bar: boolean;
  readonly #clock: Clock;
  #shown: Shown = { label: "", beganNs: 0 };
  #phase = 0;
  /** Lines on the terminal that will be overwritten; the cursor is behind or below them. */
  #drawn: readonly string[] = [];
  #printedNs = 0;

  constructor(options: ProgressOptions) {
    this.#stream = options.stream;
    this.#options = options;
    this.#bar = options.stream.isTTY === true && !options.quiet;
    this.#clock = options.clock ?? systemClock;
  }

  begin(label: string, timed: boolean): void {
    if (timed) this.#phase++;
    const { phases } = this.#options;
    const count = timed && phases > 0 ? `[${this.#phase}/${phases}] ` : "";
    this.#printedNs = this.#clock.now();
    this.#shown = { label: terminalLine(`${count}${label}`), beganNs: this.#printedNs };
    if (this.#options.quiet) return;
    if (this.#bar) this.#draw([`${this.#shown.label} ...`]);
    else this.#stream.write(`${this.#shown.label} ...\n`);
  }

  update(progress: Progress): void {
    if (this.#options.quiet) return;
    if (this.#bar) {
      // With figures below it, the bar is redrawn once a second together with them.
      if (this.#drawn.length <= 1) this.#draw([this.#barLine(progress)]);
      return;
    }
    if (this.#options.watch) return;
    const nowNs = this.#clock.now();
    if (nowNs - this.#printedNs < PLAIN_EVERY_NS) return;
    this.#printedNs = nowNs;
    const left = remaining(shareOf(progress), nowNs - this.#shown.beganNs);
    this.#stream.write(`${this.#shown.label}: ${doneOf(progress)}, ${rateOf(progress)}${left}\n`);
  }

  /** Shows the figures of `--watch`; does nothing without it. */
  readonly onState = (state: LiveState): void => {
    if (this.#options.quiet || !this.#options.watch) return;
    const { progress } = state;
    if (this.#bar) this.#draw([this.#barLine(progress), ...watchLines(state)]);
    else {
      const figures = terminalLine(watchLine(state));
      this.#stream.write(`${this.#shown.label}: ${doneOf(progress)}, ${figures}\n`);
    }
  };

  end(row: Row | undefined): void {
    this.#clear();
    if (this.#options.quiet || row === undefined) return;
    if (row.figures !== undefined) {
      this.#stream.write(`${this.#shown.label}: ${figuresText(row)}\n`);
      return;
    }
    if (row.invalid) {
      this.#stream.write(`${this.#shown.label}: ${this.#red(row.failure!)}\n`);
      return;
    }
    if (isAllFailed(row)) {
      const all = `all ${formatCount(row.operations)} operations failed`;
      this.#stream.write(`${this.#shown.label}: ${this.#red(all)}\n`);
      return;
    }
    const latency =
      row.latencyNs === undefined ? "" : `, p99 ${formatNanoseconds(row.latencyNs.p99)}`;
    const errors = row.errors === 0 ? "" : `, ${this.#red(`${formatCount(row.errors)} errors`)}`;
    const partial = row.partial ? ", partial" : "";
    this.#stream.write(
      `${this.#shown.label}: ${formatRate(row.opsPerSec)} ops/s${latency}${errors}${partial}\n`,
    );
  }

  leftOut(line: string): void {
    if (!this.#options.quiet) this.line(line);
  }

  apart(): ProgressLines {
    let shown = this.#shown;
    const asShown = (tell: () => void) => {
      this.#shown = shown;
      tell();
    };
    return {
      begin: (label, timed) => {
        this.begin(label, timed);
        shown = this.#shown;
      },
      update: (progress) => asShown(() => this.update(progress)),
      end: (row) => asShown(() => this.end(row)),
      leftOut: (line) => this.leftOut(line),
      line: (text) => this.line(text),
      apart: () => this.apart(),
    };
  }

  line(text: string): void {
    const drawn = this.#drawn;
    this.#clear();
    this.#stream.write(`${terminalLine(text)}\n`);
    // The bar is redrawn every 100 ms anyway, a block only once a second.
    if (drawn.length > 1) this.#draw(drawn);
  }

  /** Prints a permanent line in the format of a context's `warn`. */
  readonly warn = (text: string): void => this.line(`ringbench: ${text}`);

  /** Draws a bar with the cursor behind it, or a block with the cursor below it. */
  #draw(lines: readonly string[]): void {
    const width = (this.#stream.columns ?? 80) - 1;
    // Lines that scrolled away cannot be overwritten.
    const height = Math.max(1, (this.#stream.rows ?? 24) - 1);
    const cut = lines.slice(0, height).map((line) => terminalLine(line).slice(0, width));
    this.#stream.write(this.#clearing() + (cut.length === 1 ? cut[0]! : `${cut.join("\n")}\n`));
    this.#drawn = cut;
  }

  #clear(): void {
    if (this.#drawn.length === 0) return;
    this.#stream.write(this.#clearing());
    this.#drawn = [];
  }

  #clearing(): string {
    const { length } = this.#drawn;
    return length > 1 ? `\x1b[${length}A${CLEAR_DOWN}` : CLEAR_LINE;
  }

  #barLine(progress: Progress): string {
    const { total } = progress;
    // Others may have been measured in between.
    const elapsedNs = this.#clock.now() - this.#shown.beganNs;
    const share = shareOf(progress);
    const bar = total > 0 ? `${barOf(share!)} ${percent(share!)}` : doneOf(progress);
    const rate = rateOf(progress);
    return `${this.#shown.label} ${bar} ${rate}${remaining(share, elapsedNs)}`;
  }

  #red(text: string): string {
    return this.#options.colour ? `\x1b[31m${text}\x1b[39m` : text;
  }
}

function rateOf({ opsPerSec, more }: Progress): string {
  return `${formatRate(opsPerSec)} ops/s${more === undefined ? "" : `, ${more}`}`;
}

/** Completed share, 0 to 1; undefined if the total is unknown. */
function shareOf({ finished, total }: Progress): number | undefined {
  return total > 0 ? Math.min(1, finished / total) : undefined;
}

function doneOf(progress: Progress): string {
  const share = shareOf(progress);
  return share === undefined ? formatCount(progress.finished) : percent(share);
}

function barOf(share: number): string {
  const full = Math.round(share * BAR_CELLS);
  return `[${"#".repeat(full)}${".".repeat(BAR_CELLS - full)}]`;
}

function percent(share: number): string {
  return `${Math.floor(share * 100)} %`;
}

/** The time that is left at this pace; nothing before there is one. */
export function remaining(share: number | undefined, elapsedNs: number): string {
  if (share === undefined || share < 0.02) return "";
  return `, ${formatDuration((elapsedNs / 1e6) * (1 / share - 1))} left`;
}
