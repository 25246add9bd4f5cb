// Divides the error rate and the time of a measurement among its stages and looks. A spending
// function returns the fraction of the error rate that may be used up at a progress from 0 to 1.

/** A stage of a race spends this fraction of the error rate that is left; another may follow. */
export const STAGE_ERROR_FRACTION = 0.85;
/** The length of a further stage, as a fraction of the first. */
export const EXTRA_TIME_FRACTION = 1 / 2;
/** Two trials of each engine show which are far behind. */
export const FIRST_LOOK = 2;
/** No interim look is planned later, so that the last look has two thirds of the error rate. */
const LOOKING_PROGRESS_MAX = 0.7;

/** The first rounds are short, but each still counts as this much progress. */
const ROUND_PROGRESS = 1 / 12;

/** Early looks get little of the error rate, since they can only decide what is obvious anyway. */
export function spendInRace(progress: number, rounds = 0): number {
  return Math.min(Math.max(progress, ROUND_PROGRESS * rounds), LOOKING_PROGRESS_MAX) ** 3;
}

/** A stage of `--try` has one interim look, halfway through, with a fifth of the error rate. */
export function spendHalfway(progress: number): number {
  return progress < 1 / 2 ? 0 : 0.2;
}
