// The document of `engines --suite faults`: what became of each engine's store after each fault.

import { z } from "zod";
import { parseJson } from "./document.ts";
import { FAULT_NAMES } from "./fault-kinds.ts";
import { checkDocument, environmentSchema, type Result, resultSchema } from "./result.ts";

/** Outcomes that no engine should have. */
export const LIES = ["wrongValue", "missingKey", "resurrected", "crash", "hang"] as const;

const count = z.int().nonnegative();
const faultRowSchema = z.object({
  engine: z.string(),
  engineVersion: z.string(),
  durability: z.enum(["memory", "os", "group", "sync"]),
  fault: z.enum(FAULT_NAMES),
  /**
   * How many were tried, and how many there are; absent where they have no end. Cases that turned
   * out to change nothing are in neither.
   */
  cases: count,
  possible: count.optional(),
  /** An error said so, or the store did not open. */
  detected: count,
  /** Everything was there. */
  recovered: count,
  /** The last writes are gone from the file that was being written when the process ended. */
  prefix: count,
  /** A value that was never written, or an old one. */
  wrongValue: count,
  /** A key without its value. */
  missingKey: count,
  /** A deleted key that is back. */
  resurrected: count,
  /** The process ended. */
  crash: count,
  /** No answer. */
  hang: count,
  /** How the cases were made, why there are none, or why not all were tried. */
  note: z.string().optional(),
  /** The first case with a lie, and the command that shows it again. */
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

/**
 * Parses a document of this suite or of any other run.
 * @throws ReportError like `parseResult`
 */
export function parseDocument(text: string, source: string): Result | FaultResult {
  const value = parseJson(text, source);
  const isFaults = (value as { kind?: unknown } | null)?.kind === "faults";
  return isFaults
    ? checkDocument(value, faultResultSchema, source)
    : checkDocument(value, resultSchema, source);
}

export function liesOf(row: FaultRow): number {
  return LIES.reduce((sum, name) => sum + row[name], 0);
}
