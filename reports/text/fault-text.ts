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

/** The text of a cell. Cases are "40 of 8,802" where they have an end. */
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
    ...(partial ? ["interrupted before all was tried"] : []),
    ...notesOf(rows),
    ...skipped.map(({ engine, reason }) => `${engine} was left out: ${reason}`),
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

/** One line for each reason, with the engines and faults that it holds for. */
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
  if (engines.length === 0) return "No case was tried.";
  const liars = engines.filter((name) => {
    return rows.some((row) => row.engine === name && liesOf(row) > 0);
  });
  const honest = engines.filter((name) => !liars.includes(name));
  const one = (names: readonly string[]) => names.join(", ");
  if (liars.length === 0) return `No lie, crash or hang of ${one(honest)} in these cases.`;
  const rest = honest.length === 0 ? "" : ` Of ${one(honest)}: none.`;
  return `Wrong or missing data without an error, a crash or a hang: ${one(liars)}.${rest}`;
}
