// `--stats-interval-seconds`: periodically prints the operations since the last line and since the
// start, like db_bench's option of that name.

import type { Row } from "../../../reports/model/result.ts";
import { formatCount, formatRate } from "../../../reports/text/format.ts";
import type { Progress, RunProgress } from "../../measure/progress.ts";
import type { ProgressLines } from "./progress.ts";

/** Progress arrives every 100 ms, so a line may be up to half of that early. */
const SLACK_NS = 5e7;

export class IntervalLines implements RunProgress {
  readonly #view: ProgressLines;
  readonly #intervalNs: number;
  #label = "";
  #timed = false;
  #finished = 0;
  #succeeded = 0;
  #elapsedNs = 0;

  /** @param view receives the progress and prints the lines. */
  constructor(view: ProgressLines, intervalSeconds: number) {
    this.#view = view;
    this.#intervalNs = intervalSeconds * 1e9;
  }

  apart(): IntervalLines {
    return new IntervalLines(this.#view.apart(), this.#intervalNs / 1e9);
  }

  begin(label: string, timed: boolean): void {
    this.#label = label;
    this.#timed = timed;
    this.#finished = 0;
    this.#succeeded = 0;
    this.#elapsedNs = 0;
    this.#view.begin(label, timed);
  }

  update(progress: Progress): void {
    this.#view.update(progress);
    const { finished, succeeded = finished, elapsedNs } = progress;
    const sinceNs = elapsedNs - this.#elapsedNs;
    if (!this.#timed || sinceNs + SLACK_NS < this.#intervalNs) return;
    const now = finished - this.#finished;
    const since = succeeded - this.#succeeded;
    const rates = [(since * 1e9) / sinceNs, (succeeded * 1e9) / elapsedNs].map(formatRate);
    this.#view.line(
      `${this.#label}: ${(elapsedNs / 1e9).toFixed(1)} s: ` +
        `${formatCount(now)} operations, ${rates[0]} ops/s; ` +
        `${formatCount(finished)} since the start, ${rates[1]} ops/s`,
    );
    this.#finished = finished;
    this.#succeeded = succeeded;
    this.#elapsedNs = elapsedNs;
  }

  end(row: Row | undefined): void {
    this.#view.end(row);
  }

  leftOut(line: string): void {
    this.#view.leftOut(line);
  }
}
