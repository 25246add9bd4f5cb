// The error that `quorum` assumes for the single run of each setting.

import { getModelError } from "../../../reports/analysis/metrics/model-error.ts";
import {
  computeWeightedLatencyNs,
  type ModelledValue,
} from "../../../reports/analysis/quorum/latency.ts";
import type { QuorumRow } from "../../../reports/model/commands/quorum.ts";
import type { ModelError } from "../../../reports/model/cost-profile.ts";
import { isSimulated } from "../../targets.ts";
import type { Question } from "./questions.ts";

/** One real run does not show its own variation, so this much is assumed. */
const SINGLE_RUN_ERROR: ModelError = { throughput: 0.1, p50: 0.1, p99: 0.3 };
const NO_ERROR: ModelError = { throughput: 0, p50: 0, p99: 0 };

export function getError({ costProfile }: QuorumRow, { run }: Pick<Question, "run">): ModelError {
  if (!isSimulated(run)) return SINGLE_RUN_ERROR;
  return costProfile === undefined ? NO_ERROR : getModelError(costProfile);
}

/** Returns the weighted median latency of a row with its error, as `isNearTie` takes them. */
export function estimateMedian(row: QuorumRow, question: Pick<Question, "run">): ModelledValue {
  return { value: computeWeightedLatencyNs(row), error: getError(row, question).p50 };
}

export function nameError({ run, repeats }: Pick<Question, "run" | "repeats">): string {
  if (isSimulated(run)) return "the model's error";
  return repeats > 1 ? "the assumed noise" : "the noise of a single run";
}
