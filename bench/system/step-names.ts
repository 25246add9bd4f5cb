// Explains mistakes in the metrics of steps, `steps.NAME.STATISTIC`, for claims, gates and charts.

import {
  findMetric,
  STEP_STATISTIC_NAMES,
  splitStepMetricName,
} from "../../reports/analysis/metrics/metrics.ts";
import { describeUnknownName, quoteInput } from "../../workloads/nearest.ts";

/** Returns undefined unless the word begins with `steps.` and is not the name of a metric. */
export function explainStepSyntax(word: string): string | undefined {
  const parts = splitStepMetricName(word);
  if (parts === undefined || findMetric(word) !== undefined) return undefined;
  const { step, statistic } = parts;
  if (step !== "" && statistic !== "") {
    return describeUnknownName("statistic of a step", statistic, STEP_STATISTIC_NAMES);
  }
  const example = `steps.${step || "NAME"}.p99`;
  return `${quoteInput(word)} must name a step and a statistic, as in ${example}`;
}

/**
 * Returns undefined unless the word begins with `steps.` and is not a metric of one of these steps.
 */
export function explainStepMetric(word: string, steps: readonly string[]): string | undefined {
  const step = findMetric(word)?.step?.name;
  if (step === undefined) return explainStepSyntax(word);
  if (steps.includes(step)) return undefined;
  if (steps.length > 0) return describeUnknownName("step", step, steps);
  return `${word} is a metric of a workload file, and no run has one`;
}
