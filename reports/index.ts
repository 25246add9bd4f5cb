// The entry point of the reports package, which turns results into reports.

export { writeReport } from "./files/write.ts";
export { resultJsonSchema } from "./model/result.ts";
export { type MetricTrend, renderTrendPage } from "./page/trend-page.ts";
export { parseResult } from "./stored/read.ts";
