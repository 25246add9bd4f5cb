// Keeps track of the time of one `choose` command: it announces the total, and gives each question
// its part of the deadline, if there is one.

import { sum } from "../../../../engines/sum.ts";
import type { DeadlineNote } from "../../../../reports/model/choice.ts";
import type { PlanDescription, Session } from "../../../run/benchmark.ts";
import { Deadline } from "../../../run/time/deadline.ts";
import { estimateLoadMs } from "../../../run/time/estimate.ts";
import type { Cuts, PreparedQuestion } from "../answers.ts";
import { formatDeadlineFlag, parseDeadlineSeconds } from "../race/deadline.ts";
import { isLocal } from "../race/trials.ts";
import { buildDeadlineNote, formatDuration } from "./format-timing.ts";
import { estimateShortestMs, estimateTotalMs, fitQuestions, hasTailLimit } from "./timing.ts";

export class Timetable {
  /** The value of `--deadline`; infinite without one. */
  readonly #seconds: number = Number.POSITIVE_INFINITY;
  readonly #deadline: Deadline | undefined;
  #shortestMs = 0;

  /** Starts the deadline. Throws UsageError if it is not a valid duration. */
  constructor(session: Session, deadline: string | undefined) {
    if (deadline === undefined) return;
    this.#seconds = parseDeadlineSeconds(deadline);
    this.#deadline = Deadline.start(session, this.#seconds);
  }

  /** Returns the questions, shortened as far as the deadline requires. */
  fit(questions: readonly PreparedQuestion[]): readonly PreparedQuestion[] {
    if (this.#deadline === undefined) return questions;
    // A limit on the tail needs sustained runs of their full length.
    const estimate = (each: PreparedQuestion) => {
      return hasTailLimit(each) ? estimateTotalMs([each]) : estimateShortestMs(each);
    };
    this.#shortestMs = sum(questions.map(estimate));
    return fitQuestions(questions, this.#deadline.remainingMs);
  }

  /** @param questions at least one, as returned by `fit` */
  describe(questions: readonly PreparedQuestion[]): Omit<PlanDescription, "details"> {
    const limitMs = 1000 * this.#seconds;
    return {
      estimatedMs: Math.min(limitMs, estimateTotalMs(questions)),
      summary: [formatDuration(questions, limitMs), ...this.#warnIfTooShort()],
      reviewEstimate: (remainingMs) =>
        Math.min(remainingMs, this.#deadline?.remainingMs ?? remainingMs),
    };
  }

  /**
   * Starts the deadline of the first of the remaining questions. If the time is too short for all
   * of them, it goes to the first ones, since some answers are better than none.
   */
  startQuestion(remaining: readonly PreparedQuestion[]): Deadline | undefined {
    if (this.#deadline === undefined) return undefined;
    const question = remaining[0]!;
    const { remainingMs } = this.#deadline;
    const shareMs = (remainingMs * estimateTotalMs([question])) / estimateTotalMs(remaining);
    const ms = Math.min(remainingMs, Math.max(shareMs, estimateShortestMs(question)));
    // Removing the records from a server takes about as long as loading them.
    const servers = question.engines.filter((engine) => !isLocal(engine)).length;
    return this.#deadline.startPart(ms - servers * estimateLoadMs(question.workload));
  }

  /** Returns undefined if nothing was cut. */
  describeCuts(cuts: Cuts | undefined): DeadlineNote | undefined {
    if (cuts === undefined || cuts.clauses.length === 0) return undefined;
    const secondsNeeded = cuts.isIncomplete ? this.#suggestSeconds() : undefined;
    return buildDeadlineNote(this.#seconds, cuts.clauses, secondsNeeded);
  }

  /** @param names the questions without an answer; the only question of a command has no name */
  describeUnanswered(names: readonly string[]): string {
    const subject = names.join("") === "" ? "" : ` for ${names.join("; ")}`;
    return (
      `no answer${subject}: ${formatDeadlineFlag(this.#seconds)} is too short to load the data ` +
      `and run two trials of each engine; try ${formatDeadlineFlag(this.#suggestSeconds())}`
    );
  }

  #suggestSeconds(): number {
    return this.#deadline!.suggestSeconds(this.#shortestMs);
  }

  #warnIfTooShort(): string[] {
    if (this.#deadline === undefined || this.#shortestMs <= this.#deadline.remainingMs) return [];
    const flag = formatDeadlineFlag(this.#suggestSeconds());
    return [`this may be too short for a complete answer, which needs at least ${flag}`];
  }
}
