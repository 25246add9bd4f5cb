// The checks by which a row proves that its store did the work that it is credited with.

import { z } from "zod";

const checkSchema = z.object({
  verdict: z.enum(["passed", "failed", "not checked"]),
  /** One example of what was wrong, or why nothing was checked. It has none of the user's data. */
  reason: z.string().optional(),
});

/** Absent for `null`, for other programs, and in partial rows and those of earlier releases. */
export const checksSchema = z.object({
  /** Whether a sample of the reads returned what had been written. */
  results: checkSchema.optional(),
  /** Whether a user's engine keeps its acknowledged writes as the row's durability requires. */
  durability: checkSchema.optional(),
});

/** The part of `checks.durability` that applies to all rows with the same `id`. */
export const engineCheckSchema = checkSchema.extend({
  /** Identifies a user's engine with its settings and its durability. */
  id: z.string(),
});

export type RowCheck = z.infer<typeof checkSchema>;
export type EngineCheck = z.infer<typeof engineCheckSchema>;

/** Describes the checks that could not be made, as phrases without a full stop. */
export function listOmittedChecks(checks: z.infer<typeof checksSchema> = {}): string[] {
  return Object.entries(checks).flatMap(([name, check]) => {
    return check?.verdict === "not checked" ? [`${name} not checked: ${check.reason}`] : [];
  });
}
