// The output of `generate --json`.

import { z } from "zod";

export const generateSchema = z.object({
  distribution: z.string(),
  items: z.int(),
  seed: z.int(),
  /** Present if `--theta` was given. */
  theta: z.number().optional(),
  /**
   * How often each item was drawn. For `exponential`, an extra last element counts all draws beyond
   * the range.
   */
  counts: z.array(z.int()),
});

export type GenerateDocument = z.infer<typeof generateSchema>;
