// The result of `engines --suite faults` as a table and sentences.

import { type FaultResult, type FaultRow, LIES, liesOf } from "../model/fault-result.ts";
import { alignCells, formatCount } from "./format.ts";

export const FAULT_COLUMNS = ["cases", "detected", "recovered", "prefix", ...LIES] as const;

export const COLUMN_TITLES: Readonly<Record<(typeof FAULT_COLUMNS)[number], string>> = {
  cases: "cases",
  detected: "detected",
  recovered: "recovered",
  prefix: "prefix",
  wrongValue: "wrong value",
  missingKey: "missing key",
  resurrected: "resurrected",
  crash: "crash",
  hang: "hang",
};

/** Formats a table cell. If the number of possible cases is finite, cases read "40 of 8,802". */
export function cellOf(row: FaultRow, column: (typeof FAULT_COLUMNS)[number]): string {
  const count = formatCount(row[column]);
  const isOfMany = column === "cases" && row.possible !== undefined;
  return isOfMany ? `${count} of ${formatCount(row.possible)}` : count;
}

export function faultText({ rows, skipped, seed, partial }: FaultResult): string {
  const head = ["engine", "fault", ...FAULT_COLUMNS.map((name) => COLUMN_TITLES[name])];
  const tried = rows.filter(({ cases }) => cases > 0);
  const cells = tried.map((row) => {
    return [row.engine, row.fault, ...FAULT_COLUMNS.map((name) => cellOf(row, name))];
  });
  const examples = tried.flatMap(({ engine, fault, example }) => {
    return example === undefined
      ? []
      : [`${engine}, ${fault}: ${example.what}`, `  ${example.command}`];
  });
  const notes = [
    ...(partial ? ["interrupted before all cases had run"] : []),
    ...notesOf(rows),
    ...skipped.map(({ engine, reason }) => `${engine} was skipped: ${reason}`),
  ];
  const parts = [
    cells.length === 0 ? [] : alignCells([head, ...cells]),
    [verdictOf(rows), `Seed: ${seed}`],
    examples,
    notes.map((note) => `Note: ${note}`),
  ];
  const text = parts.filter((lines) => lines.length > 0).map((lines) => lines.join("\n"));
  return `${text.join("\n\n")}\n`;
}

/** Returns one line per distinct note, with the engines and faults that it applies to. */
export function notesOf(rows: readonly FaultRow[]): string[] {
  const noted = rows.filter(({ note }) => note !== undefined);
  return [...Map.groupBy(noted, ({ note }) => note!)].map(([note, its]) => {
    const all = (names: readonly string[]) => [...new Set(names)].join(", ");
    const who = all(its.map(({ engine }) => engine));
    return `${who}: ${all(its.map(({ fault }) => fault))}: ${note}`;
  });
}

export function verdictOf(rows: readonly FaultRow[]): string {
  const tried = rows.filter(({ cases }) => cases > 0);
  const engines = [...new Set(tried.map(({ engine }) => engine))];
  if (engines.length === 0) return "No cases were run.";
  const liars = engines.filter((name) => {
    return rows.some((row) => row.engine === name && liesOf(row) > 0);
  });
  const honest = engines.filter((name) => !liars.includes(name));
  const one = (names: readonly string[]) => names.join(", ");
  if (liars.length === 0)
    return `No silent data loss, wrong data, crash or hang in these cases: ${one(honest)}.`;
  const rest = honest.length === 0 ? "" : ` Not affected: ${one(honest)}.`;
  return `Crashed, hung, or returned wrong or missing data without an error: ${one(liars)}.${rest}`;
}
