// Shows events on standard error: a bar on a terminal, otherwise plain lines. `--watch` adds metrics
// of the engine below the bar, or to the lines.
//
// The terminal's modes are never changed (hidden cursor, alternate screen), so it stays usable
// however the process ends.

import { figuresText } from "../../../reports/analysis/computed.ts";
import { isAllFailed } from "../../../reports/analysis/latencies.ts";
import type { Row } from "../../../reports/model/result.ts";
import { formatCount, formatNanoseconds, formatRate } from "../../../reports/text/format.ts";
import type { Progress } from "../../measure/loop.ts";
import type { LiveState } from "../../measure/watch.ts";
import type { BenchEvent } from "../../run/events.ts";
import { type CliContext, terminalLine } from "../context.ts";
import { watchLine, watchLines } from "./watch-lines.ts";

const BAR_CELLS = 24;
/** The least time between two plain lines about progress. */
const PLAIN_EVERY_NS = 10e9;
/** Of concurrent phases, the bar shows one for at least this time. */
const SWITCH_AFTER_NS = 1e9;
/** Plain output reports a new estimate that differs by this share of it, and by this time. */
const CORRECTION_SHARE = 0.3;
const CORRECTION_MS_MIN = 10_000;
const CLEAR_LINE = "\r\x1b[K";
const CLEAR_DOWN = "\r\x1b[J";

export interface DisplayOptions {
  /** Whether phases are hidden. Default: false. */
  readonly isQuiet?: boolean;
  /** Whether to show the metrics that `onState` receives. Default: false. */
  readonly isWatching?: boolean;
}

type Terminal = Pick<CliContext, "stderr" | "clock" | "colour" | "warn">;

export class ProgressDisplay {
  readonly #terminal: Terminal;
  readonly #options: DisplayOptions;
  readonly #hasBar: boolean;
  /** The labels of the phases in progress. */
  readonly #labels = new Map<number, string>();
  #shown = { phase: 0, sinceNs: 0 };
  #runs: number | undefined;
  #startedRuns = 0;
  #remainingMs: number | undefined;
  /** The end that the user was last given, on the clock. */
  #announcedEndMs: number | undefined;
  /** Lines on the terminal that will be overwritten; the cursor is behind or below them. */
  #drawn: readonly string[] = [];
  #printedNs = 0;

  constructor(terminal: Terminal, options: DisplayOptions = {}) {
    this.#terminal = terminal;
    this.#options = options;
    this.#hasBar = terminal.stderr.isTTY === true && options.isQuiet !== true;
  }

  readonly onEvent = (event: BenchEvent): void => {
    const { stderr, warn } = this.#terminal;
    if (event.type === "warning") this.print(() => warn(event.message));
    else if (event.type === "info") this.printLine(event.message);
    else if (event.type === "output") this.print(() => stderr.write(event.text));
    else if (event.type === "plan") this.#runs = event.runs;
    else if (this.#options.isQuiet) return;
    else if (event.type === "estimate") this.#updateEstimate(event.remainingMs);
    else if (event.type === "phase-start") this.#start(event.phase, event.label, event.isMeasured);
    else if (event.type === "phase-progress") this.#update(event.phase, event.progress);
    else if (event.type === "phase-end") this.#end(event.phase, event.row);
  };

  /** Shows the metrics of `--watch`; does nothing without it. */
  readonly onState = (state: LiveState): void => {
    const label = this.#labels.get(this.#shown.phase);
    if (label === undefined || !this.#options.isWatching) return;
    const { progress } = state;
    if (this.#hasBar) this.#draw([this.#formatBar(label, progress), ...watchLines(state)]);
    else this.printLine(`${label}: ${formatDone(progress)}, ${watchLine(state)}`);
  };

  /** Lets `write` print permanent text above the progress. */
  print(write: () => void): void {
    const drawn = this.#drawn;
    this.clear();
    write();
    // The bar is redrawn every 100 ms anyway, but a block only once a second.
    if (drawn.length > 1) this.#draw(drawn);
  }

  printLine(text: string): void {
    this.print(() => this.#terminal.stderr.write(`${terminalLine(text)}\n`));
  }

  clear(): void {
    if (this.#drawn.length === 0) return;
    this.#terminal.stderr.write(this.#eraseSequence());
    this.#drawn = [];
  }

  #start(phase: number, name: string, isMeasured: boolean): void {
    if (isMeasured) this.#startedRuns++;
    const runs = this.#runs ?? 0;
    const count = isMeasured && this.#startedRuns <= runs ? `[${this.#startedRuns}/${runs}] ` : "";
    const label = terminalLine(`${count}${name}`);
    this.#labels.set(phase, label);
    this.#printedNs = this.#terminal.clock.now();
    this.#shown = { phase, sinceNs: this.#printedNs };
    if (this.#hasBar) this.#draw([`${label} ...${this.#formatRemaining()}`]);
    else this.#terminal.stderr.write(`${label} ...\n`);
  }

  #update(phase: number, progress: Progress): void {
    const label = this.#labels.get(phase);
    if (label === undefined) return;
    const nowNs = this.#terminal.clock.now();
    if (phase !== this.#shown.phase) {
      const isRecent = nowNs - this.#shown.sinceNs < SWITCH_AFTER_NS;
      if (isRecent && this.#labels.has(this.#shown.phase) && !this.#options.isWatching) return;
      this.#shown = { phase, sinceNs: nowNs };
    }
    if (this.#hasBar) {
      // With metrics below it, the bar is redrawn once a second together with them.
      if (this.#drawn.length <= 1) this.#draw([this.#formatBar(label, progress)]);
    } else if (!this.#options.isWatching && nowNs - this.#printedNs >= PLAIN_EVERY_NS) {
      this.#printedNs = nowNs;
      const state = `${formatDone(progress)}, ${formatSpeed(progress)}`;
      this.#terminal.stderr.write(`${label}: ${state}${this.#formatRemaining()}\n`);
    }
  }

  #end(phase: number, row: Row | undefined): void {
    const label = this.#labels.get(phase);
    this.#labels.delete(phase);
    this.clear();
    if (row !== undefined) this.#terminal.stderr.write(`${label}: ${this.#summarize(row)}\n`);
  }

  #updateEstimate(remainingMs: number): void {
    this.#remainingMs = remainingMs;
    const endMs = this.#terminal.clock.now() / 1e6 + remainingMs;
    // The summary of the plan has given the first estimate.
    this.#announcedEndMs ??= endMs;
    const toleranceMs = Math.max(CORRECTION_MS_MIN, CORRECTION_SHARE * remainingMs);
    const isNews = Math.abs(endMs - this.#announcedEndMs) >= toleranceMs;
    if (this.#hasBar || !isNews || remainingMs < CORRECTION_MS_MIN) return;
    this.#announcedEndMs = endMs;
    this.printLine(`about ${formatRoughly(remainingMs)} left`);
  }

  #summarize(row: Row): string {
    if (row.figures !== undefined) return figuresText(row);
    if (row.invalid) return this.#red(row.failure!);
    if (isAllFailed(row)) return this.#red(`all ${formatCount(row.operations)} operations failed`);
    const latency =
      row.latencyNs === undefined ? "" : `, p99 ${formatNanoseconds(row.latencyNs.p99)}`;
    const errors = row.errors === 0 ? "" : `, ${this.#red(`${formatCount(row.errors)} errors`)}`;
    return `${formatRate(row.opsPerSec)} ops/s${latency}${errors}${row.partial ? ", partial" : ""}`;
  }

  /** Draws a bar with the cursor behind it, or a block with the cursor below it. */
  #draw(lines: readonly string[]): void {
    const { stderr } = this.#terminal;
    const width = (stderr.columns ?? 80) - 1;
    // Lines that have scrolled away cannot be overwritten.
    const height = Math.max(1, (stderr.rows ?? 24) - 1);
    const cut = lines.slice(0, height).map((line) => terminalLine(line).slice(0, width));
    stderr.write(this.#eraseSequence() + (cut.length === 1 ? cut[0]! : `${cut.join("\n")}\n`));
    this.#drawn = cut;
  }

  #eraseSequence(): string {
    const { length } = this.#drawn;
    return length > 1 ? `\x1b[${length}A${CLEAR_DOWN}` : CLEAR_LINE;
  }

  #formatBar(label: string, progress: Progress): string {
    const full = Math.round(BAR_CELLS * Math.min(1, progress.finished / progress.total));
    const bar = progress.total > 0 ? `[${"#".repeat(full).padEnd(BAR_CELLS, ".")}] ` : "";
    return `${label} ${bar}${formatDone(progress)} ${formatSpeed(progress)}${this.#formatRemaining()}`;
  }

  #formatRemaining(): string {
    const ms = this.#remainingMs;
    return ms === undefined ? "" : `, about ${formatRoughly(ms)} left`;
  }

  #red(text: string): string {
    return this.#terminal.colour ? `\x1b[31m${text}\x1b[39m` : text;
  }
}

/** Rounds an estimate up to a step that matches its precision, and never to zero. */
export function formatRoughly(ms: number): string {
  const seconds = 5 * Math.max(1, Math.ceil(ms / 5000));
  if (seconds <= 90) return `${seconds} s`;
  const minutes = Math.round(seconds / 60);
  return minutes <= 90 ? `${minutes} min` : `${(minutes / 60).toFixed(1)} h`;
}

function formatSpeed({ opsPerSec, more }: Progress): string {
  return `${formatRate(opsPerSec)} ops/s${more === undefined ? "" : `, ${more}`}`;
}

function formatDone({ finished, total }: Progress): string {
  return total > 0 ? `${Math.floor(100 * Math.min(1, finished / total))} %` : formatCount(finished);
}
