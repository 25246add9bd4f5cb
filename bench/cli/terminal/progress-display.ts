// Shows the progress of every command on standard error: a bar on a terminal, otherwise plain
// lines. Benchmarks send events, and other work shows a status. `--watch` adds metrics of the
// engine below the bar, or to the lines.
//
// The terminal's modes are never changed (hidden cursor, alternate screen), so it stays usable
// however the process ends.

import { styleText } from "node:util";
import { formatComputedValues } from "../../../reports/analysis/metrics/computed.ts";
import { isAllFailed, isSingleOperation } from "../../../reports/analysis/metrics/latencies.ts";
import {
  formatCount,
  formatNanoseconds,
  formatRate,
  formatRoughly,
} from "../../../reports/format.ts";
import type { Row } from "../../../reports/model/result.ts";
import {
  OVERLOADED,
  showsOverload,
  showsThroughput,
} from "../../../reports/text/quorum/simulated-values.ts";
import type { Progress } from "../../measure/progress.ts";
import type { LiveState } from "../../measure/record/watch.ts";
import type { BenchEvent } from "../../run/events.ts";
import { RemainingTime } from "../../run/time/remaining-time.ts";
import { type CliContext, sanitizeTerminalLine } from "../context.ts";
import { formatWatchLine, formatWatchLines } from "./watch-lines.ts";

/** Candidate widths of the bar; the first that fits is used. */
const BAR_CELLS = [24, 12];
/**
 * If a label would be cut to fewer characters than this, the details after it are dropped first.
 */
const LABEL_LENGTH_MIN = 24;
/** Minimum time between two progress lines in plain output. */
const PLAIN_INTERVAL_NS = 10e9;
/** With concurrent phases, the bar stays on one phase for at least this long. */
const SWITCH_AFTER_NS = 1e9;
const CLEAR_LINE = "\r\x1b[K";
const CLEAR_DOWN = "\r\x1b[J";

export interface DisplayOptions {
  /** Whether phases are hidden. Default: false. */
  readonly isQuiet?: boolean;
  /**
   * Whether to omit the lines for the start and the result of each phase, unless it failed. Plain
   * output then has one line every ten seconds. Default: false.
   */
  readonly isBrief?: boolean;
  /** Whether to show the metrics that `onState` receives. Default: false. */
  readonly isWatching?: boolean;
  /** Whether the work may end before its completed fraction reaches 1. Default: false. */
  readonly mayEndEarly?: boolean;
}

type Terminal = Pick<CliContext, "stderr" | "clock" | "colour" | "warn">;

/** The parts of a line of progress, which are shortened separately on a narrow terminal. */
interface Line {
  readonly label: string;
  /** The completed fraction, 0 to 1; without it, there is no bar. */
  readonly fraction?: number | undefined;
  readonly details?: string;
  readonly faults?: string | undefined;
}

interface Phase {
  readonly name: string;
  readonly isMeasured: boolean;
  /** From its last progress report. */
  faults?: string | undefined;
}

export class ProgressDisplay {
  readonly #terminal: Terminal;
  readonly #options: DisplayOptions;
  readonly #hasBar: boolean;
  /** The phases in progress. */
  readonly #phases = new Map<number, Phase>();
  #shown = { phase: 0, sinceNs: 0 };
  /** From the last progress report, since the states of `--watch` do not have the mark. */
  #withoutCosts = false;
  #runs: number | undefined;
  #endedRuns = 0;
  #remainingMs: number | undefined;
  /** Lines on the terminal that will be overwritten; the cursor is at their end or below them. */
  #drawn: readonly string[] = [];
  /** A table below those lines, and the height of both as they were last drawn. */
  #interimTable: readonly string[] = [];
  #height = 0;
  #printedNs: number;
  /** Whether an engine's output ended without a newline, leaving the cursor mid-line. */
  #isLineOpen = false;
  #status: { readonly estimator: RemainingTime; fraction: number } | undefined;

  constructor(terminal: Terminal, options: DisplayOptions = {}) {
    this.#terminal = terminal;
    this.#options = options;
    this.#hasBar = terminal.stderr.isTTY === true && options.isQuiet !== true;
    this.#printedNs = terminal.clock.now();
  }

  readonly onEvent = (event: BenchEvent): void => {
    if (event.type === "warning") this.warn(event.message);
    else if (event.type === "info") this.printLine(event.message);
    else if (event.type === "output") this.#printOutput(event.text);
    else if (event.type === "plan") this.#runs = event.runCount;
    else if (this.#options.isQuiet) return;
    else if (event.type === "interim-table") this.#showInterimTable(event.lines);
    else if (event.type === "estimate") this.#remainingMs = event.remainingMs;
    else if (event.type === "phase-start") this.#start(event.phase, event.label, event.isMeasured);
    else if (event.type === "phase-progress") this.#update(event.phase, event.progress);
    else if (event.type === "phase-end") this.#end(event.phase, event.row);
  };

  /** Shows the metrics of `--watch`; does nothing without it. */
  readonly onState = (state: LiveState): void => {
    const current = this.#phases.get(this.#shown.phase);
    if (current === undefined || !this.#options.isWatching) return;
    const progress = {
      ...state.progress,
      ...(this.#withoutCosts && { withoutCosts: true as const }),
    };
    const shown = { ...state, progress };
    if (this.#hasBar) this.#draw([this.#formatBar(current, progress), ...formatWatchLines(shown)]);
    else this.#printState(current, [formatDone(progress), current.faults, formatWatchLine(shown)]);
  };

  /**
   * Shows the status of work that has no phases. A terminal shows each change, and plain output
   * gets a line every ten seconds. Call `clear` at the end of the work.
   *
   * @param fraction the completed fraction, 0 to 1, which adds a bar and an estimate. A smaller
   *        value than the previous one resets the estimate.
   */
  showStatus(text: string, fraction?: number): void {
    this.#show(text, fraction, this.#terminal.clock.now() - this.#printedNs >= PLAIN_INTERVAL_NS);
  }

  /** Shows a status that plain output never omits. */
  showStep(text: string, fraction?: number): void {
    this.#show(text, fraction, true);
  }

  /** Prints a warning above the progress. */
  readonly warn = (message: string): void => this.print(() => this.#terminal.warn(message));

  /** Lets `write` print permanent lines above the progress. */
  print(write: () => void): void {
    const drawn = this.#drawn;
    this.clear();
    this.#closeLine();
    write();
    if (drawn.length > 0) this.#draw(drawn);
  }

  printLine(text: string): void {
    this.print(() => this.#terminal.stderr.write(`${sanitizeTerminalLine(text)}\n`));
  }

  clear(): void {
    if (this.#drawn.length === 0) return;
    this.#terminal.stderr.write(this.#eraseSequence());
    this.#drawn = [];
    this.#height = 0;
  }

  /** Plain output cannot replace a table, so it gets only the first. */
  #showInterimTable(lines: readonly string[]): void {
    if (!this.#hasBar && this.#interimTable.length === 0)
      for (const line of lines) this.printLine(line);
    this.#interimTable = lines;
  }

  #printOutput(text: string): void {
    const drawn = this.#drawn;
    this.clear();
    this.#terminal.stderr.write(text);
    if (text !== "") this.#isLineOpen = !text.endsWith("\n");
    if (drawn.length > 0 && !this.#isLineOpen) this.#draw(drawn);
  }

  /**
   * Terminates an engine's unfinished line, so that progress output neither erases nor extends it.
   */
  #closeLine(): void {
    if (this.#isLineOpen) this.#terminal.stderr.write("\n");
    this.#isLineOpen = false;
  }

  #show(text: string, fraction: number | undefined, isPlainDue: boolean): void {
    if (this.#options.isQuiet) return;
    this.#estimateFromFraction(fraction);
    if (this.#hasBar) {
      const line = this.#fit({ label: sanitizeTerminalLine(text), fraction });
      if (line !== this.#drawn[0]) this.#draw([line]);
    } else if (isPlainDue) {
      this.#printedNs = this.#terminal.clock.now();
      this.printLine(`${text}${this.#formatRemaining()}`);
    }
  }

  #estimateFromFraction(fraction: number | undefined): void {
    const isInProgress = fraction !== undefined && fraction < 1;
    if (!isInProgress || fraction < (this.#status?.fraction ?? 0)) {
      this.#status = undefined;
      this.#remainingMs = undefined;
    }
    if (!isInProgress) return;
    this.#status ??= {
      fraction,
      estimator: new RemainingTime(this.#terminal.clock, (event) => {
        this.#remainingMs = event.remainingMs;
      }),
    };
    this.#status.fraction = fraction;
    this.#status.estimator.updateFraction(fraction);
  }

  #start(phase: number, name: string, isMeasured: boolean): void {
    this.#phases.set(phase, { name, isMeasured });
    const label = this.#formatLabel({ name, isMeasured });
    const nowNs = this.#terminal.clock.now();
    this.#shown = { phase, sinceNs: nowNs };
    if (!this.#hasBar && this.#options.isBrief) {
      this.#printBriefly(label);
      return;
    }
    this.#printedNs = nowNs;
    if (this.#hasBar) this.#draw([this.#fit({ label, details: "..." })]);
    else this.printLine(`${label} ...`);
  }

  /** Concurrent runs end in any order, so the count is that of the next run to end. */
  #formatLabel({ name, isMeasured }: Phase): string {
    const runs = this.#runs ?? 0;
    const count = isMeasured && this.#endedRuns < runs ? `[${this.#endedRuns + 1}/${runs}] ` : "";
    return sanitizeTerminalLine(`${count}${name}`);
  }

  #printState(phase: Phase, parts: readonly (string | undefined)[], end = ""): void {
    this.printLine(`${this.#formatLabel(phase)}: ${parts.filter(Boolean).join(", ")}${end}`);
  }

  #printBriefly(label: string): void {
    const nowNs = this.#terminal.clock.now();
    if (nowNs - this.#printedNs < PLAIN_INTERVAL_NS) return;
    this.#printedNs = nowNs;
    this.printLine(`${label}${this.#formatRemaining()}`);
  }

  #update(phase: number, progress: Progress): void {
    const current = this.#phases.get(phase);
    if (current === undefined) return;
    this.#withoutCosts = progress.withoutCosts === true;
    // A fault may be over before the next line is due.
    const hasChanged = current.faults !== progress.faults;
    current.faults = progress.faults;
    const nowNs = this.#terminal.clock.now();
    if (phase !== this.#shown.phase && !hasChanged) {
      const isRecent = nowNs - this.#shown.sinceNs < SWITCH_AFTER_NS;
      if (isRecent && this.#phases.has(this.#shown.phase) && !this.#options.isWatching) return;
    }
    if (phase !== this.#shown.phase) this.#shown = { phase, sinceNs: nowNs };
    const isDue = hasChanged || nowNs - this.#printedNs >= PLAIN_INTERVAL_NS;
    if (this.#hasBar) {
      // With metrics below it, the bar is redrawn once a second together with them.
      if (this.#drawn.length <= 1) this.#draw([this.#formatBar(current, progress)]);
    } else if (this.#options.isBrief) this.#printBriefly(this.#formatLabel(current));
    else if (!this.#options.isWatching && isDue) {
      this.#printedNs = nowNs;
      const faults = current.faults ?? (hasChanged ? "fault ended" : undefined);
      const state = [formatDone(progress), formatSpeed(progress), faults];
      this.#printState(current, state, this.#formatRemaining());
    }
  }

  #end(phase: number, row: Row | undefined): void {
    const current = this.#phases.get(phase);
    if (current === undefined) return;
    const label = this.#formatLabel(current);
    this.#phases.delete(phase);
    if (current.isMeasured) this.#endedRuns++;
    if (phase === this.#shown.phase) this.clear();
    if (row === undefined) return;
    if (this.#options.isBrief && !row.invalid && row.errors === 0) return;
    this.print(() => this.#terminal.stderr.write(`${label}: ${this.#summarize(row)}\n`));
  }

  #summarize(row: Row): string {
    // Only rows that evaluate an algorithm without a store have `figures`, their computed metrics.
    if (row.figures !== undefined) return sanitizeTerminalLine(formatComputedValues(row));
    if (row.invalid) return this.#red(sanitizeTerminalLine(row.failure!));
    if (isAllFailed(row)) return this.#red(`all ${formatCount(row.operations)} operations failed`);
    if (isSingleOperation(row) && showsThroughput([row]))
      return formatNanoseconds(1e9 / row.opsPerSec);
    const parts = [
      showsThroughput([row]) && `${formatRate(row.opsPerSec)} ops/s`,
      showsOverload([row])
        ? OVERLOADED
        : row.latencyNs && `p99 ${formatNanoseconds(row.latencyNs.p99)}`,
      row.errors > 0 && this.#red(`${formatCount(row.errors)} errors`),
      row.partial && "partial",
    ];
    return parts.filter(Boolean).join(", ") || "done";
  }

  /** Draws a single line with the cursor at its end, or a block with the cursor below it. */
  #draw(lines: readonly string[]): void {
    const { stderr } = this.#terminal;
    // Lines that have scrolled away cannot be overwritten.
    const height = Math.max(1, (stderr.rows || 24) - 1);
    const cut = [...lines, ...this.#interimTable]
      .slice(0, height)
      .map((line) => sanitizeTerminalLine(line).slice(0, this.#width));
    this.#closeLine();
    stderr.write(this.#eraseSequence() + (cut.length === 1 ? cut[0]! : `${cut.join("\n")}\n`));
    this.#drawn = cut.slice(0, lines.length);
    this.#height = cut.length;
  }

  /** The last column is left empty. A terminal whose size was never set reports 0 columns. */
  get #width(): number {
    return (this.#terminal.stderr.columns || 80) - 1;
  }

  #eraseSequence(): string {
    return this.#height > 1 ? `\x1b[${this.#height}A${CLEAR_DOWN}` : CLEAR_LINE;
  }

  #formatBar(phase: Phase, progress: Progress): string {
    const { finished, total } = progress;
    const line = { label: this.#formatLabel(phase), faults: phase.faults };
    const speed = formatSpeed(progress);
    if (total > 0) return this.#fit({ ...line, fraction: finished / total, details: speed });
    return this.#fit({ ...line, details: `${formatCount(finished)} ops, ${speed}` });
  }

  /** Shortens the bar, the label and the details, in this order, but not faults or the estimate. */
  #fit({ label, fraction, details, faults }: Line): string {
    const done = fraction === undefined ? "" : ` ${formatPercentDone(fraction)}`;
    const kept = `${faults === undefined ? "" : `, ${faults}`}${this.#formatRemaining()}`;
    const short = `${done}${kept}`;
    const long = details === undefined ? short : `${done} ${details}${kept}`;
    const bars =
      fraction === undefined ? [] : BAR_CELLS.map((cells) => formatBarCells(fraction, cells));
    const withBar = bars.map((bar) => `${label} ${bar}${long}`);
    const fitting = withBar.find((line) => line.length <= this.#width);
    if (fitting !== undefined) return fitting;
    const hasSpace = this.#width - long.length >= Math.min(label.length, LABEL_LENGTH_MIN);
    const end = hasSpace ? long : short;
    return `${shorten(label, this.#width - end.length)}${end}`;
  }

  #formatRemaining(): string {
    if (this.#remainingMs === undefined) return "";
    const bound = this.#options.mayEndEarly ? "up to" : "about";
    return `, ${bound} ${formatRoughly(this.#remainingMs)} left`;
  }

  #red(text: string): string {
    return this.#terminal.colour ? styleText("red", text, { validateStream: false }) : text;
  }
}

/**
 * Cuts out the middle, since labels differ at both ends: they start with the engine and end with
 * the settings.
 */
function shorten(label: string, length: number): string {
  if (label.length <= length) return label;
  const kept = length - "...".length;
  if (kept < 2) return label.slice(0, Math.max(0, length));
  const tail = Math.floor(kept / 3);
  return `${label.slice(0, kept - tail)}...${label.slice(label.length - tail)}`;
}

function formatBarCells(fraction: number, cells: number): string {
  return `[${"#".repeat(Math.round(cells * Math.min(1, fraction))).padEnd(cells, ".")}]`;
}

function formatPercentDone(fraction: number): string {
  return `${Math.floor(100 * Math.min(1, fraction))} %`;
}

/** `more` is optional text that the phase appends to its throughput. */
function formatSpeed({ opsPerSec, more, withoutCosts }: Progress): string {
  if (withoutCosts) return more ?? "simulated";
  return `${formatRate(opsPerSec)} ops/s${more === undefined ? "" : `, ${more}`}`;
}

function formatDone({ finished, total }: Progress): string {
  return total > 0 ? formatPercentDone(finished / total) : `${formatCount(finished)} ops`;
}
