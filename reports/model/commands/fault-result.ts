// The output of `engines --suite faults`: the state of each engine's store after each fault.

import { z } from "zod";
import { environmentSchema } from "../environment.ts";
import { FAULT_NAMES } from "../fault-kinds.ts";

/** The outcomes that count as incorrect behaviour in any engine. */
export const INCORRECT_OUTCOMES = [
  "wrongValue",
  "missingKey",
  "resurrected",
  "crash",
  "hang",
] as const;

const countSchema = z.int().nonnegative();
const faultRowSchema = z.object({
  engine: z.string(),
  engineVersion: z.string(),
  durability: z.enum(["memory", "os", "group", "sync"]),
  fault: z.enum(FAULT_NAMES),
  /**
   * `cases` is the number of cases tried. `possible` is the number that exist, and is absent if it
   * is unbounded. Neither includes cases that turned out to change nothing.
   */
  cases: countSchema,
  possible: countSchema.optional(),
  /** The engine reported an error, or the store failed to open. */
  detected: countSchema,
  /** All data was intact. */
  recovered: countSchema,
  /**
   * Only the last writes were lost, from the file that was being written when the process ended.
   */
  prefix: countSchema,
  /** A read returned a stale value, or a value that was never written. */
  wrongValue: countSchema,
  /** A key that should exist was not found. */
  missingKey: countSchema,
  /** A deleted key reappeared. */
  resurrected: countSchema,
  /** The process crashed. */
  crash: countSchema,
  /** The engine stopped responding. */
  hang: countSchema,
  /**
   * The incorrect outcomes that break what the engine declares: its durability level, or
   * `verifiesReads`. Absent in older results.
   */
  violations: countSchema.optional(),
  /** How the cases were generated, why there are none, or why not all were tried. */
  note: z.string().optional(),
  /**
   * The first of the most serious cases with an incorrect outcome: its description (`what`), and
   * the command that reproduces it.
   */
  example: z.object({ what: z.string(), command: z.string() }).optional(),
});

export const faultResultSchema = z.object({
  schemaVersion: z.literal(1),
  kind: z.literal("faults"),
  title: z.string(),
  startedAt: z.string(),
  finishedAt: z.string(),
  partial: z.boolean(),
  command: z.array(z.string()),
  seed: z.int(),
  environment: environmentSchema,
  skipped: z.array(z.object({ engine: z.string(), reason: z.string() })),
  rows: z.array(faultRowSchema),
});

export type FaultRow = z.infer<typeof faultRowSchema>;
export type FaultResult = z.infer<typeof faultResultSchema>;

export function hasViolations({ violations = 0 }: FaultRow): boolean {
  return violations > 0;
}

export function countIncorrectOutcomes(row: FaultRow): number {
  return INCORRECT_OUTCOMES.reduce((sum, name) => sum + row[name], 0);
}
