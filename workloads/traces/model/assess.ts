// Compares a model with its trace.

import { z } from "zod";
import type { OperationTrace } from "../operation-trace.ts";
import type { TraceModel } from "./model.ts";

export const modelAssessmentSchema = z.object({
  isPoor: z.boolean(),
  hitRatioErrorPoints: z.number(),
  driftPoints: z.number().nullable(),
});
export type ModelAssessment = z.infer<typeof modelAssessmentSchema>;

export function assessModel(_trace: OperationTrace, _model: TraceModel): ModelAssessment {
  return { isPoor: true, hitRatioErrorPoints: 100, driftPoints: null };
}

/** Returns sentences for the terminal and the report, one a line. */
export function describeAssessment(_assessment: ModelAssessment): string[] {
  return ["The model is not assessed yet; replay the trace instead."];
}
