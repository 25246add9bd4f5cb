// Keeps track of the time of one `choose` command: it announces the total, corrects it if it was
// far too low, and gives each question its part of the deadline, if there is one.

import { sum } from "../../../../engines/sum.ts";
import type { DeadlineNote } from "../../../../reports/model/choice.ts";
import type { PlanDescription, Session } from "../../../run/benchmark.ts";
import { Deadline } from "../../../run/time/deadline.ts";
import { estimateLoadMs } from "../../../run/time/estimate.ts";
import type { Cuts, PreparedQuestion } from "../answers.ts";
import { formatDeadlineFlag, parseDeadlineSeconds } from "../race/deadline.ts";
import type { LoadDelay } from "../race/load-watch.ts";
import { formatTime } from "../race/rounds.ts";
import { isLocal } from "../race/trials.ts";
import { PROOF_ROUNDS_MAX } from "../tuning/tuning.ts";
import { buildDeadlineNote, explainFit, formatDuration } from "./format-timing.ts";
import { estimateShortestMs, estimateTotalMs, fitQuestions, hasTailLimit } from "./timing.ts";

/** The announced total is corrected once the expected one exceeds it by both of these. */
const CORRECTION = { factor: 1.5, ms: 30_000 };

export class Timetable {
  readonly #session: Session;
  /** The value of `--deadline`; infinite without one. */
  readonly #seconds: number = Number.POSITIVE_INFINITY;
  readonly #deadline: Deadline | undefined;
  #shortestMs = 0;
  #plannedMs = 0;
  #announcedMs = 0;

  /** Starts the deadline. Throws UsageError if it is not a valid duration. */
  constructor(session: Session, deadline: string | undefined) {
    this.#session = session;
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
    this.#plannedMs = estimateTotalMs(questions);
    this.#announcedMs = Math.min(limitMs, estimateTotalMs(questions, PROOF_ROUNDS_MAX));
    return {
      estimatedMs: Math.min(limitMs, this.#plannedMs),
      summary: [formatDuration(questions, limitMs), ...this.#explain(questions)],
      reviewEstimate: (remainingMs) =>
        Math.min(remainingMs, this.#deadline?.remainingMs ?? remainingMs),
    };
  }

  /** Corrects the announced total if a load has made it far too low. The loads run side by side. */
  readonly onLoad = ({ engine, excessMs }: LoadDelay): void => {
    const totalMs = Math.min(1000 * this.#seconds, this.#plannedMs + excessMs);
    const announcedMs = this.#announcedMs;
    if (totalMs <= Math.max(CORRECTION.factor * announcedMs, announcedMs + CORRECTION.ms)) return;
    this.#announcedMs = totalMs;
    const cause = `${engine.name} loads more slowly than assumed`;
    const message = `${cause}: about ${formatTime(totalMs)} in total`;
    this.#session.emit({ type: "info", message });
  };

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

  #explain(questions: readonly PreparedQuestion[]): string[] {
    if (this.#deadline === undefined) return [];
    const lines = explainFit(questions, this.#seconds);
    if (this.#shortestMs <= this.#deadline.remainingMs) return lines;
    const flag = formatDeadlineFlag(this.#suggestSeconds());
    return [...lines, `this may be too short for a complete answer, which needs at least ${flag}`];
  }
}
