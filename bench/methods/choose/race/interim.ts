// Describes a comparison while it is running. The table has medians, and no verdicts.

import { findDriverShare } from "../../../../reports/analysis/metrics/driver-share.ts";
import { P99, readMedian } from "../../../../reports/analysis/metrics/metrics.ts";
import { formatNanoseconds, formatRate } from "../../../../reports/format.ts";
import { formatDriverShare } from "../../../../reports/text/driver-share-text.ts";
import { formatPlainTable } from "../../../../reports/text/layout/table.ts";
import { labelWorkload } from "../../../../reports/text/names/workload-names.ts";
import { getTrialMetric } from "../choice/choice.ts";
import type { EngineRecord } from "../engine-record.ts";
import { getTitle } from "../questions/experiment.ts";

/** Returns a line for each engine with a trial, below a heading with the workloads. */
export function formatInterimTable(
  records: readonly EngineRecord[],
  workloads: readonly string[],
): string[] {
  const measured = records.filter(({ starts, failure }) => starts.length > 0 && !failure);
  if (measured.length === 0) return [];
  const metric = getTrialMetric([...measured[0]!.starts[0]!.rows.values()]);
  const format = metric === P99 ? formatNanoseconds : formatRate;
  const lines = measured.map(({ engine, starts }) => {
    const values = workloads.map((name) => {
      const trials = starts.flatMap(({ rows }) => rows.get(name) ?? []);
      const remark = formatDriverShare(findDriverShare(trials, metric));
      return { text: format(readMedian(trials, metric)), remark };
    });
    return [getTitle(engine), ...values, `${starts.length}`];
  });
  const columns = workloads.length === 1 ? ["median"] : workloads.map(labelWorkload);
  const heading = [`${metric === P99 ? "p99" : "ops/s"} so far`, ...columns, "trials"];
  return formatPlainTable({ head: heading, rows: lines });
}
