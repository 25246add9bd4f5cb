// The error that `quorum` assumes for the single run of each setting.

import { getModelError } from "../../../reports/analysis/metrics/model-error.ts";
import {
  computeWeightedLatencyNs,
  type ModelledValue,
} from "../../../reports/analysis/quorum/latency.ts";
import type { QuorumRow } from "../../../reports/model/commands/quorum.ts";
import type { ModelError } from "../../../reports/model/cost-profile.ts";
import { isSimulated } from "../../targets.ts";
import { type CheckedQuorum, getP99LimitNs, getRecommendedValues, isUndecided } from "./advice.ts";
import type { Question } from "./questions.ts";

/** One real run does not show its own variation, so this much is assumed. */
const SINGLE_RUN_ERROR: ModelError = { throughput: 0.1, p50: 0.1, p99: 0.3 };
const NO_ERROR: ModelError = { throughput: 0, p50: 0, p99: 0 };

/** Clients turn away from a late node, so a longer queue no longer shows the excess load. */
const GROWING_QUEUE_NS_MAX = 250e6;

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

/** Whether the setting may meet all requirements if its values are off by their usual error. */
export function missesWithinError(checked: CheckedQuorum, question: Question): boolean {
  const row = getRecommendedValues(checked.row);
  const { requirements, run } = question;
  const error = getError(row, question);
  return checked.shortfalls.every((shortfall) => {
    if (isUndecided({ row, shortfalls: [shortfall] }, requirements)) return true;
    if (shortfall.kind === "p99")
      return shortfall.ns * (1 - error.p99) <= getP99LimitNs(shortfall.of, requirements);
    if (shortfall.kind !== "overloaded" || run.offer.kind === "closed") return false;
    // Clients turn away from a slow node, so the completed rate does not show its capacity.
    if (question.cluster.slow !== undefined) return false;
    const { failedRequests, opsPerSec } = shortfall;
    const { ratePerSec } = run.offer;
    if (failedRequests || opsPerSec * (1 + error.throughput) < ratePerSec) return false;
    // One saturated node hardly lowers the completed rate, so its queue must be short too. A load
    // that is 10 % beyond its capacity delays the last requests by 10 % of the run.
    const excessNs = (1e9 * error.throughput * run.workload.operations!) / ratePerSec;
    const queueNs = Math.min(excessNs, GROWING_QUEUE_NS_MAX);
    const speed = row.duringLoss?.find(({ of }) => of === shortfall.without) ?? row;
    const isNear = (side: "reads" | "writes", { p99 }: { p99: number }) => {
      return p99 <= queueNs && p99 * (1 - error.p99) <= getP99LimitNs(side, requirements);
    };
    return isNear("reads", speed.readLatencyNs) && isNear("writes", speed.writeLatencyNs);
  });
}
