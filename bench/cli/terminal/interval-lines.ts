// `--stats-interval-seconds`: periodically prints the operations since the last line and since the
// start, like db_bench's option of that name.

import { formatCount, formatRate } from "../../../reports/format.ts";
import type { Progress } from "../../measure/progress.ts";
import type { BenchEvent } from "../../run/events.ts";
import type { ProgressDisplay } from "./progress-display.ts";

/** Progress arrives every 100 ms, so a line may be printed up to 50 ms early. */
const SLACK_NS = 5e7;

/** The counters of a phase when its last line was printed. */
interface PhaseSnapshot {
  readonly label: string;
  readonly finished: number;
  readonly succeeded: number;
  readonly elapsedNs: number;
}

export class IntervalLines {
  readonly #intervalNs: number;
  /** The measured phases in progress. */
  readonly #phases = new Map<number, PhaseSnapshot>();

  constructor(intervalSeconds: number) {
    this.#intervalNs = intervalSeconds * 1e9;
  }

  onEvent(event: BenchEvent, display: ProgressDisplay): void {
    if (event.type === "phase-start" && event.isMeasured) {
      this.#phases.set(event.phase, {
        label: event.label,
        finished: 0,
        succeeded: 0,
        elapsedNs: 0,
      });
    } else if (event.type === "phase-progress") this.#update(event.phase, event.progress, display);
    else if (event.type === "phase-end") this.#phases.delete(event.phase);
  }

  #update(phase: number, progress: Progress, display: ProgressDisplay): void {
    const last = this.#phases.get(phase);
    if (last === undefined) return;
    const { finished, succeeded = finished, elapsedNs } = progress;
    const sinceNs = elapsedNs - last.elapsedNs;
    if (sinceNs + SLACK_NS < this.#intervalNs) return;
    const rate = formatRate(((succeeded - last.succeeded) * 1e9) / sinceNs);
    const meanRate = formatRate((succeeded * 1e9) / elapsedNs);
    display.printLine(
      `${last.label}: ${(elapsedNs / 1e9).toFixed(1)} s: ` +
        `${formatCount(finished - last.finished)} operations, ${rate} ops/s; ` +
        `${formatCount(finished)} since the start, ${meanRate} ops/s`,
    );
    this.#phases.set(phase, { label: last.label, finished, succeeded, elapsedNs });
  }
}
