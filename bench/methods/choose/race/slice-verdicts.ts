// Applies the rule for time slices (slice-agreement.ts) to the trials of a comparison. A
// contradiction concerns all engines of the workload, since a rate without a pause is not
// comparable with one in slices.

import { findContradiction, listSuspects } from "../../../../reports/analysis/slice-agreement.ts";
import { findWrongWork } from "../../../../reports/analysis/validity.ts";
import { formatDigits } from "../../../../reports/format.ts";
import { CHOICE_ERROR_RATE } from "../../../../reports/model/choice.ts";
import type { EngineRecord } from "../engine-record.ts";
import { getTitle } from "../questions/experiment.ts";

/**
 * Returns why the slices of a workload do not count; undefined if nothing contradicts them.
 *
 * @param workloadCount the workloads of the comparison, which share the rate of false alarms
 */
export function explainContradiction(
  records: readonly EngineRecord[],
  workload: string,
  workloadCount: number,
) {
  const errorRate = CHOICE_ERROR_RATE / workloadCount;
  const found = findContradiction(collectRows(records, workload), { errorRate });
  if (found === undefined) return undefined;
  const title = getTitle(found.store.engine);
  const ratio = formatDigits(found.ratio);
  return found.rival === undefined
    ? `in them ${title} had ${ratio} times the rate that it has without a pause`
    : `they favoured ${title} over ${getTitle(found.rival.engine)} by a factor of ${ratio}`;
}

/** Whether the next round of a workload must do without slices, to check those of an engine. */
export function needsPlainRound(records: readonly EngineRecord[], workload: string): boolean {
  return listSuspects(collectRows(records, workload)).some(({ store, verdict }) => {
    return verdict === "open" && !store.stopped?.has(workload);
  });
}

/** Lets the engine run the workload again. A failed check stands, since a repeat might miss it. */
export function discardSlicedRows(record: EngineRecord, workload: string): void {
  const kept = record.starts.splice(0).map((sample) => {
    const rows = [...sample.rows].filter(([name, row]) => {
      return name !== workload || row.slices === undefined || findWrongWork(row) !== undefined;
    });
    return { ...sample, rows: new Map(rows) };
  });
  record.starts.push(...kept.filter(({ rows }) => rows.size > 0));
  record.stopped &&= new Set([...record.stopped].filter((name) => name !== workload));
}

function collectRows(records: readonly EngineRecord[], workload: string) {
  const list = ({ starts }: EngineRecord) => starts.flatMap(({ rows }) => rows.get(workload) ?? []);
  return new Map(records.map((record) => [record, list(record)]));
}
