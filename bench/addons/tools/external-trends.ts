// Finds the trends of a history that has outputs of other tools, whose order and conditions are
// less certain than those of ringbench's results.

import { describeUnknownThreads } from "../../../reports/addons/tools/db-bench-work.ts";
import type { TrendVerdict } from "../../../reports/model/commands/gate.ts";
import type { StoredMetric } from "../../methods/gate/history/run-history.ts";
import {
  addDoubt,
  isPassing,
  listTrends,
  markUnchecked,
  type Trend,
  type TrendOptions,
  withholdVerdict,
} from "../../methods/gate/history/trend.ts";
import { FORMAT_SETTING } from "../../methods/gate/run-set.ts";
import { listExternalDefaults } from "./external-run-set.ts";
import { alignHistory, alignMachines } from "./external-series.ts";
import { listLabelChanges, removeLogLabels } from "./history-labels.ts";
import { orderHistory } from "./history-order.ts";

export function findExternalTrends(
  stored: readonly StoredMetric[],
  options: TrendOptions,
): Trend[] {
  const rules: TrendOptions["rules"] = {
    listDefaults: listExternalDefaults,
    qualify: (trend, series) => checkSameWork(trend, series, options.recent),
  };
  const analyze = (ordered: readonly StoredMetric[]) =>
    listTrends(alignHistory(removeLogLabels(alignMachines(ordered))), { ...options, rules });
  const { metrics, others, isSettled } = orderHistory(stored);
  const rivals = others.map((other) => ({ ...other, trends: analyze(other.metrics) }));
  const trends = analyze(metrics).map((trend, _, all) => {
    if (!isPassing(trend)) return trend;
    const count = (list: readonly Trend[], verdict: TrendVerdict) =>
      list.filter((each) => each.isCurrent && each.name === trend.name && each.verdict === verdict)
        .length;
    const worse = rivals.find(({ trends }) => count(trends, "regressed") > count(all, "regressed"));
    const rival =
      worse ?? rivals.find(({ trends }) => count(trends, "improved") < count(all, "improved"));
    if (rival === undefined) return trend;
    const outcome = worse ? "regressed" : "did not improve";
    const problem = `it ${outcome} in the order of ${rival.evidence}`;
    const doubt = `the files may be out of order, and ${problem}`;
    return worse && !isSettled
      ? withholdVerdict(trend, `${doubt}; ${ORDER_ADVICE}`)
      : addDoubt(trend, doubt);
  });
  return markUnchecked(trends, metrics, options.recent);
}

const ORDER_ADVICE =
  "give the files their true times (touch -d), and add them to a new history, oldest first";

/** Qualifies a verdict on results of another tool that may have done different work. */
function checkSameWork(trend: Trend, metrics: readonly StoredMetric[], recent: number): Trend {
  const { verdict, points, changes, configuration, conditions } = trend;
  if (!trend.isCurrent || verdict === "insufficient") return trend;
  if (JSON.parse(configuration)[FORMAT_SETTING] === "db_bench") {
    const assumptions = describeUnknownThreads(JSON.parse(conditions));
    return { ...trend, notes: [...trend.notes, ...assumptions] };
  }
  const change = verdict === "unchanged" ? undefined : changes.at(-1);
  const first = change ? points.indexOf(change.after) : Math.max(0, points.length - recent - 1);
  const advice = "if it is a setting, put it in the benchmark's name";
  return listLabelChanges(metrics, first).reduce((result, { key, values, isErratic }) => {
    const from = values[first];
    const to = change && values[points.indexOf(change.until)];
    if (verdict === "improved" && !isErratic && from && to && from !== to) {
      const problem = `"${key}" changed from ${from} to ${to} with the improvement`;
      return withholdVerdict(result, `${problem}, so the work may differ; ${advice}`);
    }
    if (isErratic && verdict !== "improved") return result;
    return addDoubt(result, `results with different values of "${key}" are pooled; ${advice}`);
  }, trend);
}
