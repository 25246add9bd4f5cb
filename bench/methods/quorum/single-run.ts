// The error that `quorum` assumes for the single run of each setting.

import { getModelError } from "../../../reports/analysis/model-error.ts";
import type { ModelError } from "../../../reports/model/cost-profile.ts";
import type { QuorumRow } from "../../../reports/model/quorum.ts";
import type { Question } from "./questions.ts";

/** One real run does not show its own variation, so this much is assumed. */
const SINGLE_RUN_ERROR: ModelError = { throughput: 0.1, p50: 0.1, p99: 0.3 };
const NO_ERROR: ModelError = { throughput: 0, p50: 0, p99: 0 };

export function getError({ costProfile }: QuorumRow, { run }: Pick<Question, "run">): ModelError {
  if (run.target !== "sim") return SINGLE_RUN_ERROR;
  return costProfile === undefined ? NO_ERROR : getModelError(costProfile);
}

export function nameError({ run }: Pick<Question, "run">): string {
  return run.target === "sim" ? "the model's error" : "the noise of a single run";
}
