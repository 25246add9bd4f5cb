// The documents of `publish`, and the files of a site other than its results (published.ts).

import { z } from "zod";

/** Takes a result out of the tables. It is a file of its own, since a result never changes. */
export const noticeSchema = z.object({
  /** ISO 8601, UTC. */
  at: z.string(),
  by: z.string().optional(),
  reason: z.string(),
  /** The address of the result that takes its place; absent if it is withdrawn. */
  correctedBy: z.string().optional(),
});

export type Notice = z.infer<typeof noticeSchema>;

/** `site.json`. */
export const settingsSchema = z.object({ title: z.string(), licence: z.string() });

export type SiteSettings = z.infer<typeof settingsSchema>;

const checkedSchema = z.object({
  file: z.string(),
  /** Whether it has no problems. */
  isSound: z.boolean(),
  problems: z.array(z.string()).readonly(),
  /** What would make the result more useful. */
  missing: z.array(z.string()).readonly(),
  /** Whether CI may repeat it, and if not, why. */
  isRepeatable: z.boolean(),
  whyNotRepeatable: z.string().optional(),
});

export const publishSchema = z.union([
  z.object({
    /** The path of the front page. */
    index: z.string(),
    /** The number of results on the site. */
    count: z.int(),
    /** The results that this command added, corrected or withdrew. */
    results: z.array(z.object({ address: z.string(), page: z.string() })),
  }),
  /** With `--check`. */
  z.object({ results: z.array(checkedSchema) }),
]);

export type Checked = z.infer<typeof checkedSchema>;
export type PublishDocument = z.infer<typeof publishSchema>;
