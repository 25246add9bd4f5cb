// Warns about runs that were too short to include a flush, a compaction or a change of the machine.

import { formatNanoseconds } from "../../../reports/format.ts";
import type { Row } from "../../../reports/model/result.ts";
import { createNote, type Note } from "../../../reports/model/row/row-notes.ts";
import { isSteadyWorkload } from "../../../workloads/catalogue.ts";

const RUN_NS_MIN = 1e9;

/**
 * Returns at most one note.
 * @param fixes what lengthens a workload that can run for any time, and one that fills a store
 */
export function describeShortRuns(
  rows: readonly Row[],
  fixes: { readonly steady: string; readonly fixed: string },
): Note[] {
  const timed = rows.filter(({ measuredAt, partial, failure, ageing }) => {
    // A phase of ageing is about the state that a fixed number of operations leaves.
    return measuredAt !== undefined && !partial && failure === undefined && !ageing;
  });
  const short = timed.filter(({ elapsedNs }) => elapsedNs < RUN_NS_MIN);
  if (short.length === 0) return [];
  const shortest = formatNanoseconds(Math.min(...short.map(({ elapsedNs }) => elapsedNs)));
  const needed = short.map(({ benchmark }) => {
    if (benchmark === "trace") return "replay more of the trace, or record a longer one";
    return isSteadyWorkload(benchmark) ? fixes.steady : fixes.fixed;
  });
  const advice = [...new Set(needed)].join(", and ");
  const runs = `${short.length} of ${timed.length} runs lasted under 1 s, down to ${shortest}`;
  return [createNote("short-run", `${runs}, which is too short to mean much: ${advice}`)];
}
