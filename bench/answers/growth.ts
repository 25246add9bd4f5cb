// How memory, disk and the time to open grow with the data: the same traffic on a smaller store
// gives a second point of each.

import type { Growth } from "../../reports/choice.ts";
import { growthOf, type SizedRows } from "../../reports/choice-growth.ts";
import { rowOf } from "./choice.ts";
import { SideBySide, type SideBySideOptions } from "./starts.ts";

/** The part of the records that the smaller store has. */
export const SMALLER_SHARE = 1 / 4;
/** With less data, what a process needs by itself varies by more than the data add. */
export const GROWTH_DATA_BYTES_MIN = 128 * 2 ** 20;

/** Undefined after an interrupt, and if no engine has figures at both sizes. */
export async function measureGrowth(
  options: SideBySideOptions,
  whole: SizedRows,
): Promise<Growth | undefined> {
  const workload = options.workloads[0]!;
  const records = Math.ceil(SMALLER_SHARE * workload.records);
  const engines = options.engines.flatMap(({ kept: _, ...engine }) => {
    const row = whole.rows.find((each) => each.engine === engine.name);
    return row?.diskBytes === undefined ? [] : [engine];
  });
  const run = new SideBySide({
    ...{ ...options, engines, workloads: [{ ...workload, records }] },
    onProgress: (what, part) => options.onProgress(`a smaller store: ${what}`, part),
  });
  try {
    await run.load();
    await run.start();
  } finally {
    run.close();
  }
  const dataBytes = Math.round((whole.dataBytes * records) / workload.records);
  const rows = run.records.map((record) => rowOf(record, workload.name));
  return growthOf({ dataBytes, rows }, whole);
}
