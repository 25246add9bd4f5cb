// The output of `conform --json`.

import { z } from "zod";
import { resultSchema } from "../result.ts";

const caseSchema = z.object({
  name: z.string(),
  /**
   * The rule that the case tests: R1 to R9 of the engine contract (engines/engine.ts), P1 to P4 for
   * compaction policies (engines/lsm/policy.ts), or the method, claim or setting that documents it.
   */
  rule: z.string(),
  /** The text of the rule. */
  ruleText: z.string(),
  /**
   * The capabilities from the engine's manifest that the case tests, such as "scanIsolation" or
   * "durability sync".
   */
  claims: z.array(z.string()),
  outcome: z.enum(["passed", "failed", "not-applicable"]),
  /** Expected and observed behaviour, for failed cases. */
  message: z.string().optional(),
  /** Reason why the case does not apply. */
  reason: z.string().optional(),
  /** The command that reproduces a failed case. */
  repeat: z.string().optional(),
});

export const conformSchema = z.object({
  schemaVersion: z.literal(1),
  module: z.string(),
  /** The name of the tested engine. It is `lsm` if the module is a compaction policy. */
  engine: z.string(),
  /** The name of the compaction policy, if the module is one. */
  policy: z.string().optional(),
  version: z.string(),
  description: z.string(),
  /** The capabilities that the engine declares. */
  supports: z.record(z.string(), z.unknown()),
  seed: z.int(),
  /** Whether every case that ran passed. */
  conforms: z.boolean(),
  passed: z.int(),
  failed: z.int(),
  notApplicable: z.int(),
  /** Whether the command was interrupted before it had run all cases. */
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
