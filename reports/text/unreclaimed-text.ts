// The wording for a store that has not done the compactions that its writes call for.

import type { Group } from "../analysis/groups.ts";
import { findUnreclaimed, hidesDebt } from "../analysis/unreclaimed.ts";
import { formatBytes } from "../format.ts";
import type { Row } from "../model/result.ts";
import type { Unreclaimed } from "../model/row/unreclaimed.ts";

function formatFactor({ allocatedBytes, liveBytes }: Unreclaimed): string {
  const factor = allocatedBytes / liveBytes;
  return factor.toFixed(factor < 10 ? 1 : 0);
}

function describePlace({ inProbe }: Unreclaimed): string {
  return inProbe ? " in a separate test of overwrites" : "";
}

/** Returns the remark beside a rate. */
export function formatUnreclaimed(space: Unreclaimed): string {
  return `uncompacted: ${formatFactor(space)}× ${space.inProbe ? "in a test" : "its data"}`;
}

/** Returns the label below a plain rate: the rate with compactions, if these were made. */
export function labelSettledRate(rate: string, rows: readonly Row[]): string {
  const space = findUnreclaimed(rows);
  if (space === undefined && hidesDebt(rows)) return `${rate}, some compactions may be unpaid`;
  return space === undefined ? `${rate} with compaction` : `${rate}, ${formatUnreclaimed(space)}`;
}

/** Returns the note on a row. */
export function describeUnreclaimed(space: Unreclaimed): string {
  const { allocatedBytes, liveBytes } = space;
  const sizes = `${formatBytes(allocatedBytes)} on disk for ${formatBytes(liveBytes)} of data`;
  const fix = "enable its compactions or run for longer, and expect a lower rate once they run";
  return `its rate omits compactions: it left ${sizes}${describePlace(space)}; ${fix}`;
}

/** Returns the sentence of an answer. */
export function stateUnreclaimed(store: string, space: Unreclaimed): string {
  const cause = `it left ${formatFactor(space)} times its data on disk${describePlace(space)}`;
  return `The rate of ${store} omits compactions: ${cause}.`;
}

/** Returns that sentence for each store of the groups that has not reclaimed its space. */
export function listUnreclaimedGroups(groups: readonly Group[]): string[] {
  return [...Map.groupBy(groups, ({ subject }) => subject.name)].flatMap(([name, own]) => {
    const space = findUnreclaimed(own.flatMap(({ rows }) => rows));
    return space === undefined ? [] : stateUnreclaimed(name, space);
  });
}
