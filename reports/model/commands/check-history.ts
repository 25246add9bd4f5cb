// The output of `check-history --json`.

import { z } from "zod";

const fileResultSchema = z.object({
  file: z.string(),
  linearizable: z.union([z.boolean(), z.literal("unknown")]),
  /** Number of invocations, including failed ones. */
  operations: z.int(),
  milliseconds: z.number(),
  /** Number of configurations that the search visited. */
  states: z.int(),
  /** Evidence of violations; `events` are line numbers of the file. */
  violations: z.array(z.object({ key: z.string(), message: z.string(), events: z.array(z.int()) })),
  /** The keys whose search was stopped by --max-states. */
  undecided: z.array(z.string()),
  /** Number of failed compare-and-sets with an unknown error, which are treated as not executed. */
  unknownErrors: z.int(),
});

export const checkHistorySchema = z.union([
  z.object({ schemaVersion: z.literal(1), ...fileResultSchema.shape }),
  z.object({
    schemaVersion: z.literal(1),
    results: z.array(fileResultSchema),
    /** The files that do not contain a valid history, with the reason; absent if there are none. */
    refused: z.array(z.object({ file: z.string(), message: z.string() })).optional(),
    /** Set if the command was interrupted before it had checked all files. */
    partial: z.literal(true).optional(),
  }),
]);

export type FileResult = z.infer<typeof fileResultSchema>;
export type CheckHistoryDocument = z.infer<typeof checkHistorySchema>;
