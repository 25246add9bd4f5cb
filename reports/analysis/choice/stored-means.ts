// Earlier releases stored a choice with the geometric means of its trials, whereas a page shows
// medians. This is no part of the upgrade of a result, since `publish` checks a verdict against the
// values on which it was based.

import type { Choice, ChoiceRow } from "../../model/choice.ts";
import type { Result, Row } from "../../model/result.ts";
import { isRateStated } from "../../stored/answers.ts";
import { isBasedOn, listChoiceTrials, summarizeRuns } from "./metrics.ts";

/** Replaces such means with medians. The verdicts and the answer stay as they were stored. */
export function withMedianChoices(result: Result): Result {
  if (result.choices === undefined) return result;
  const choices = Object.entries(result.choices).map(([workload, choice]) => {
    return [workload, convertToMedians(choice, listChoiceTrials(result.rows, workload))];
  });
  return { ...result, choices: Object.fromEntries(choices) };
}

const STORED_RATE_NOTE = "That rate is the geometric mean of the trials; the tables show medians.";

function convertToMedians(choice: Choice, trials: readonly Row[]): Choice {
  const getTrials = ({ engine }: ChoiceRow) => trials.filter((row) => row.engine === engine);
  const measured = choice.rows.filter(({ opsPerSec }) => opsPerSec !== undefined);
  const hasTrials = measured.every((row) => isBasedOn(choice, row, getTrials(row)));
  if (choice.aggregation === "median" || !hasTrials) return choice;
  const rows = choice.rows.map((row) => {
    return measured.includes(row) ? { ...row, ...summarizeRuns(getTrials(row)) } : row;
  });
  const findRow = (name?: string) => rows.find(({ engine }) => engine === name);
  const text = choice.answer.text + (isRateStated(choice) ? ` ${STORED_RATE_NOTE}` : "");
  // The points under the first memory limit come from the same trials.
  const curve = choice.curve?.map((point, _, [first]) => {
    const row = point.memoryBytes === first!.memoryBytes ? findRow(point.engine) : undefined;
    const { opsPerSecBusy: opsPerSec, deviceBytesReadPerOperation: deviceBytesRead } = row ?? {};
    return {
      ...point,
      ...(opsPerSec && { opsPerSec }),
      ...(deviceBytesRead && { deviceBytesRead }),
    };
  });
  return { ...choice, aggregation: "median", answer: { ...choice.answer, text }, rows, curve };
}
