// The JSON output of `report` and `charts`: the paths of the files that they wrote.

import { z } from "zod";

const pathsSchema = z.array(z.string()).readonly();

/** The page and the medians of other tools' output. Without a result, `html` is this page too. */
const externalPathsSchema = z.object({ externalHtml: z.string(), externalCsv: z.string() });

/** The report of `engines --suite faults`, or of other tools alone, has only these files. */
const pagePathsSchema = z.object({
  html: z.string(),
  results: pathsSchema,
  ...externalPathsSchema.partial().shape,
});

const allPathsSchema = pagePathsSchema.extend({
  rowsCsv: z.string(),
  mediansCsv: z.string(),
  intervalsCsv: z.string(),
  eventsCsv: z.string(),
  samplesCsv: z.string(),
  recoveryCsv: z.string(),
  outagesCsv: z.string(),
  /** HdrHistogram interval logs, and percentile distributions. */
  hlogs: pathsSchema,
  hgrms: pathsSchema,
});

export const reportPathsSchema = z.union([allPathsSchema, pagePathsSchema]);
export const chartPathsSchema = z.object({
  /** Named by the chart's place in the report: `sweep-1.pdf`. */
  files: pathsSchema,
  /** The same files in the same order, named by what they show. */
  namedFiles: pathsSchema,
});

/** Each path begins with the output directory. */
export type ReportPaths = z.infer<typeof allPathsSchema>;
export type ReportDocument = z.infer<typeof reportPathsSchema>;
export type ExternalPaths = z.infer<typeof externalPathsSchema>;
export type ChartPaths = z.infer<typeof chartPathsSchema>;
