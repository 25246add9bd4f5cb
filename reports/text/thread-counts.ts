// States that compared engines were called from different numbers of threads.

import type { MeasuredBy } from "../analysis/measured-by.ts";
import { formatCountRange, formatNames, joinWithConjunction } from "../format.ts";
import type { Row } from "../model/result.ts";
import { getEngineLabel, getStore } from "../stored/rows.ts";
import { advise } from "./advice.ts";

/** Returns at most one sentence, which covers all comparisons with unequal counts. */
export function warnOfUnequalThreads(all: readonly Row[], by: MeasuredBy): string[] {
  const counted = all.filter((row) => {
    const isHarness = getStore(row).engine === "null" && !row.external;
    return row.threads !== undefined && row.failure === undefined && !isHarness;
  });
  const comparisons = Map.groupBy(counted, ({ benchmark, concurrency, cores = 1 }) => {
    return JSON.stringify([benchmark, concurrency, cores]);
  });
  const rows = [...comparisons.values()]
    .filter((same) => same.some(({ threads }) => threads !== same[0]!.threads))
    .flat()
    .sort((a, b) => b.threads! - a.threads!);
  const engines = [...Map.groupBy(rows, getEngineLabel)].map(([name, own]) => {
    return { name, range: formatCountRange(own.map(({ threads }) => threads!)) };
  });
  const byRange = Map.groupBy(engines, ({ range }) => range);
  if (byRange.size < 2) return [];
  const clauses = [...byRange].map(([range, own], i) => {
    const names = joinWithConjunction(own.map(({ name }) => name));
    if (i > 0) return `${names} from ${range}`;
    return `${names} ${own.length === 1 ? "was" : "were"} called from ${range} threads`;
  });
  const limited = rows.filter((row) => !row.nativeClients && row.threads! < row.concurrency);
  const names = formatNames([...new Set(limited.map(getEngineLabel))]);
  const fix = names === "" ? "" : advise(by, (name) => `; ${name("cores")} gives ${names} more`);
  return [`${clauses.slice(0, -1).join(", ")}, and ${clauses.at(-1)}${fix}.`];
}
