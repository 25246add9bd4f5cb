// The JSON output of `publish`, and the files of a site other than its results (see published.ts).

import { z } from "zod";

/**
 * A notice that withdraws or corrects a result, which removes it from the site's tables. It is a
 * separate file, since a published result never changes.
 */
export const noticeSchema = z.object({
  /** ISO 8601, UTC. */
  at: z.string(),
  by: z.string().optional(),
  reason: z.string(),
  /** The site address of the result that replaces this one; absent if the result is withdrawn. */
  correctedBy: z.string().optional(),
});

export type Notice = z.infer<typeof noticeSchema>;

/** The contents of `site.json`. */
export const settingsSchema = z.object({ title: z.string(), licence: z.string() });

export type SiteSettings = z.infer<typeof settingsSchema>;

const checkedSchema = z.object({
  file: z.string(),
  /** Whether `problems` is empty. */
  isSound: z.boolean(),
  problems: z.array(z.string()).readonly(),
  /** Optional additions that would make the result more useful. */
  missing: z.array(z.string()).readonly(),
  /** Whether CI may rerun the result. If not, `whyNotRepeatable` gives the reason. */
  isRepeatable: z.boolean(),
  whyNotRepeatable: z.string().optional(),
  /** The user's files whose text the result contains; absent if there are none. */
  codePaths: z.array(z.string()).optional(),
});

export const publishSchema = z.union([
  z.object({
    /** The path of the front page. */
    index: z.string(),
    /** The number of results on the site. */
    count: z.int(),
    /** The results that this command added, corrected or withdrew. */
    results: z.array(
      z.object({
        address: z.string(),
        page: z.string(),
        /** Whether the site has the result's code; absent if the result has none. */
        code: z.enum(["published", "omitted"]).optional(),
      }),
    ),
  }),
  /** With `--check`. */
  z.object({ results: z.array(checkedSchema) }),
]);

export type CheckedResultFile = z.infer<typeof checkedSchema>;
export type PublishDocument = z.infer<typeof publishSchema>;
