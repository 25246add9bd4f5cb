// Divides a deadline between the screenings of `choose --try` and the proof that follows them.
//
//  1. The proof gets the time that it needs, since nothing is recommended without it.
//  2. A screening measures only as many profiles as can have three trials in its part of the rest.
//  3. If that would be none, the screening of a single engine gets all the time. Its table is then
//     the best answer. Several engines are compared with their defaults instead.

import type { Deadline } from "../../../run/time/deadline.ts";
import { estimateLoadMs } from "../../../run/time/estimate.ts";
import type { PreparedQuestion } from "../answers.ts";
import {
  ANSWER_ROUNDS_MIN,
  chooseScreeningShape,
  countStores,
  estimateStages,
  estimateStoreTrialMs,
  isTunedRace,
} from "./timing.ts";

/** The defaults and one profile. */
const STORES_MIN = 2;
/** The spare round allows for a slower machine. */
const SCREENING_ROUNDS = ANSWER_ROUNDS_MIN + 1;

export class ScreeningBudget {
  readonly #question: PreparedQuestion;
  readonly #deadline: Deadline;
  #storesLeft: number;

  constructor(question: PreparedQuestion, deadline: Deadline) {
    this.#question = question;
    this.#deadline = deadline;
    this.#storesLeft = countStores(question);
  }

  /** Returns the deadline of the next screening, and how many of its stores it may measure. */
  startScreening(stores: number): { readonly deadline: Deadline; readonly stores: number } {
    const question = this.#question;
    const trialMs = estimateStoreTrialMs(question, chooseScreeningShape(question));
    const storeMs = estimateLoadMs(question.workload) + SCREENING_ROUNDS * trialMs;
    const shareMs = (this.#computeScreeningsMs() * stores) / this.#storesLeft;
    this.#storesLeft -= stores;
    const takesAll = shareMs < STORES_MIN * storeMs && !isTunedRace(question);
    const deadline = this.#deadline.startPart(takesAll ? undefined : shareMs);
    const fitting = Math.floor(deadline.totalMs / storeMs);
    return { deadline, stores: fitting < STORES_MIN ? 0 : fitting };
  }

  /** The proof shares in any spare time, since noise may make it longer than planned. */
  #computeScreeningsMs(): number {
    const { loadMs, trialsMs, proofMs, sustainedMs } = estimateStages(this.#question);
    const screeningsMs = ((loadMs + trialsMs) * this.#storesLeft) / countStores(this.#question);
    const finalMs = proofMs + sustainedMs;
    const { remainingMs } = this.#deadline;
    return Math.min(remainingMs - finalMs, (remainingMs * screeningsMs) / (screeningsMs + finalMs));
  }
}
