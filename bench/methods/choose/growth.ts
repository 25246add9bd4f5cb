// Measures how memory use, disk use and opening time grow with the data. Running the same traffic
// on a smaller store provides a second data point for each.

import type { ChoiceRow, Growth } from "../../../reports/model/choice.ts";
import { stopAfter } from "../../run/scheduler.ts";
import { buildChoiceRow } from "./choice/choice.ts";
import type { EngineRecord } from "./engine-record.ts";
import { estimateGrowth, type SizedRows } from "./growth-slopes.ts";
import { SideBySide, type SideBySideOptions } from "./race/trials.ts";

/** The size of the smaller store, as a fraction of the records. */
export const SMALLER_STORE_FRACTION = 1 / 4;
/** With less data, the noise in a process's baseline usage exceeds what the data adds. */
export const GROWTH_DATA_BYTES_MIN = 128 * 2 ** 20;

/** Measured trials on the smaller store. With only two, the t-interval is too wide to be useful. */
export const GROWTH_ROUNDS = 3;

const STAGE = { stage: "smaller store", continuesStores: true, hidesInterimTable: true };

/** Returns one summary row for each trial (`starts`) of each engine. */
export function listTrialRows(records: readonly EngineRecord[], workload: string): ChoiceRow[] {
  return records.flatMap((record) => {
    return record.starts.map((trial) => buildChoiceRow({ ...record, starts: [trial] }, workload));
  });
}

/** Resolves to undefined after an interrupt, or if no engine has samples at both sizes. */
export async function measureGrowth(
  options: SideBySideOptions,
  full: SizedRows,
): Promise<Growth | undefined> {
  const workload = options.workloads[0]!;
  const records = Math.ceil(SMALLER_STORE_FRACTION * workload.records);
  const engines = options.engines.flatMap(({ kept: _, ...engine }) => {
    const row = full.rows.find((each) => each.engine === engine.name);
    return row?.diskBytes === undefined || engine.server ? [] : [engine];
  });
  const workloads = [{ ...workload, records }];
  await using run = new SideBySide({ ...options, engines, workloads, ...STAGE });
  await run.load();
  await run.runRounds(stopAfter(GROWTH_ROUNDS));
  const dataBytes = Math.round((full.dataBytes * records) / workload.records);
  const rows = run.records.map((record) => buildChoiceRow(record, workload.name));
  const trialRows = listTrialRows(run.records, workload.name);
  return estimateGrowth({ dataBytes, rows, trialRows }, full);
}
