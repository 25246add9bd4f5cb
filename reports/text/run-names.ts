// Names of individual runs, for use in messages.

import { levelWords, subjectsOf } from "../analysis/groups.ts";
import type { Result, Row } from "../model/result.ts";
import { isOfOthers, shortStoreNames } from "./store-names.ts";

/**
 * Returns a function that gives each run of the result a unique name: its engine, benchmark and run
 * number, plus the experiment settings that distinguish runs for which these are equal.
 */
export function runNames(result: Result): (row: Row) => string {
  const subjects = shortStoreNames(subjectsOf([result], [""]));
  const stores = new Map(subjects.flatMap(({ name, rows }) => [...rows].map((row) => [row, name])));
  const alike = Map.groupBy(result.rows, (row) => {
    const { engine, cluster, benchmark, run } = row;
    const hasSettings = / \w+=/.test(engine);
    const isShort = cluster === undefined ? hasSettings : !isOfOthers(row);
    const store = isShort ? stores.get(row)! : `${engine}${levelWords(cluster)}`;
    return `${store} ${benchmark} run ${run}`;
  });
  const names = new Map([...alike].flatMap(([name, same]) => named(name, same)));
  return (row) => names.get(row)!;
}

function named(name: string, same: readonly Row[]): [Row, string][] {
  const settings = [...new Set(same.flatMap(({ factors }) => Object.keys(factors ?? {})))];
  const telling = settings.filter((setting) => {
    return new Set(same.map(({ factors }) => factors?.[setting])).size > 1;
  });
  return same.map((row) => {
    const words = telling.flatMap((setting) => {
      const value = row.factors?.[setting];
      return value === undefined ? [] : [`${setting} ${value}`];
    });
    return [row, [name, ...words].join(", ")];
  });
}
