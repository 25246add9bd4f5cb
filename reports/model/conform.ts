// The document of `conform --json`.

import { z } from "zod";
import { resultSchema } from "./result.ts";

const caseSchema = z.object({
  name: z.string(),
  /**
   * R1 to R9 of the engine contract, P1 to P4 of compaction policies, or the method, claim or
   * setting that documents the rule.
   */
  rule: z.string(),
  /** The rule in words. */
  ruleText: z.string(),
  /** Claims of the manifest that the case tests: "scanIsolation", "durability sync". */
  claims: z.array(z.string()),
  outcome: z.enum(["passed", "failed", "not-applicable"]),
  /** Expected and observed behaviour, for failed cases. */
  message: z.string().optional(),
  /** Reason why the case does not apply. */
  reason: z.string().optional(),
  /** Command that repeats a failed case. */
  repeat: z.string().optional(),
});

export const conformSchema = z.object({
  schemaVersion: z.literal(1),
  module: z.string(),
  /** `lsm` for a compaction policy. */
  engine: z.string(),
  /** The name of the compaction policy, if the module is one. */
  policy: z.string().optional(),
  version: z.string(),
  description: z.string(),
  supports: z.record(z.string(), z.unknown()),
  seed: z.int(),
  /** Whether every case that ran passed. */
  conforms: z.boolean(),
  passed: z.int(),
  failed: z.int(),
  notApplicable: z.int(),
  /** Whether cases are missing because of an interrupt. */
  partial: z.boolean(),
  /** Distinct rules of the failed cases. */
  brokenRules: z.array(z.string()),
  cases: z.array(caseSchema),
  /** Rows of a short `engines` run, which show that the engine works but not how it compares. */
  benchmark: z
    .object({
      indicative: z.literal(true),
      records: z.int(),
      rows: z.array(resultSchema.shape.rows.element),
    })
    .optional(),
});

export type ConformDocument = z.infer<typeof conformSchema>;
