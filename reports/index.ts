// The entry point of reports: it turns a result into a report.

export { writeReport } from "./files/write.ts";
export { parseResult, resultJsonSchema } from "./model/result.ts";
export { type FigureTrend, trendHtml } from "./page/trend-page.ts";
