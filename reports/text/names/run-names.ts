// Names of individual runs, for use in messages.

import { listReportSubjects } from "../../analysis/groups.ts";
import type { Result, Row } from "../../model/result.ts";
import { formatExternalLevels } from "../../stored/store-keys.ts";
import { isExternalDatabase, shortenStoreNames } from "./store-names.ts";

/**
 * Returns a function that gives each run of the result a unique name: its engine, benchmark and run
 * number. If several runs would get the same name, the experiment settings in which they differ are
 * appended.
 */
export function createRunNamer(result: Result): (row: Row) => string {
  const subjects = shortenStoreNames(listReportSubjects([result], [""]));
  const stores = new Map(subjects.flatMap(({ name, rows }) => [...rows].map((row) => [row, name])));
  const rowsByName = Map.groupBy(result.rows, (row) => {
    const { engine, cluster, benchmark, run } = row;
    const store = isExternalDatabase(row)
      ? engine + formatExternalLevels(cluster)
      : stores.get(row);
    return `${store} ${benchmark} run ${run}`;
  });
  const names = new Map([...rowsByName].flatMap(([name, rows]) => disambiguate(name, rows)));
  return (row) => names.get(row)!;
}

function disambiguate(name: string, rows: readonly Row[]): [Row, string][] {
  const settings = [...new Set(rows.flatMap(({ factors }) => Object.keys(factors ?? {})))];
  const distinguishing = settings.filter((setting) => {
    return new Set(rows.map(({ factors }) => factors?.[setting])).size > 1;
  });
  return rows.map((row) => {
    const suffixes = distinguishing.flatMap((setting) => {
      const value = row.factors?.[setting];
      return value === undefined ? [] : [`${setting} ${value}`];
    });
    return [row, [name, ...suffixes].join(", ")];
  });
}
