// The result of `engines --suite faults` as a table and sentences.

import { formatCount } from "../format.ts";
import {
  countIncorrectOutcomes,
  type FaultResult,
  type FaultRow,
  hasViolations,
  INCORRECT_OUTCOMES,
} from "../model/commands/fault-result.ts";
import { formatPlainTable } from "./layout/table.ts";

/** The number of cases, then their outcomes. `prefix` means that only the last writes were lost. */
export const FAULT_COLUMNS = [
  "cases",
  "detected",
  "recovered",
  "prefix",
  ...INCORRECT_OUTCOMES,
] as const;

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
export function formatFaultCell(row: FaultRow, column: (typeof FAULT_COLUMNS)[number]): string {
  const count = formatCount(row[column]);
  const hasTotal = column === "cases" && row.possible !== undefined;
  return hasTotal ? `${count} of ${formatCount(row.possible)}` : count;
}

export function formatFaultResult(result: FaultResult): string {
  const { rows, seed, partial } = result;
  const head = ["engine", "fault", ...FAULT_COLUMNS.map((name) => COLUMN_TITLES[name])];
  const tried = rows.filter(({ cases }) => cases > 0);
  const cells = tried.map((row) => {
    return [row.engine, row.fault, ...FAULT_COLUMNS.map((name) => formatFaultCell(row, name))];
  });
  const examples = tried.flatMap(({ engine, fault, example }) => {
    return example === undefined
      ? []
      : [`${engine}, ${fault}: ${example.what}`, `  ${example.command}`];
  });
  const notes = [
    ...(partial ? ["interrupted before all cases had run"] : []),
    ...listFaultNotes(result),
  ];
  const parts = [
    cells.length === 0 ? [] : formatPlainTable({ head, rows: cells }),
    [describeFaultVerdict(rows), `Seed: ${seed}`],
    examples,
    notes.map((note) => `Note: ${note}`),
  ];
  const text = parts.filter((lines) => lines.length > 0).map((lines) => lines.join("\n"));
  return `${text.join("\n\n")}\n`;
}

/** Returns one line per distinct note, with the engines and faults that it applies to. */
export function listFaultNotes({ rows, skipped }: FaultResult): string[] {
  const noted = rows.filter(({ note }) => note !== undefined);
  const notes = [...Map.groupBy(noted, ({ note }) => note!)].map(([note, notedRows]) => {
    const joinUnique = (names: readonly string[]) => [...new Set(names)].join(", ");
    const engineNames = joinUnique(notedRows.map(({ engine }) => engine));
    return `${engineNames}: ${joinUnique(notedRows.map(({ fault }) => fault))}: ${note}`;
  });
  return [...notes, ...skipped.map(({ engine, reason }) => `${engine} was skipped: ${reason}`)];
}

export function describeFaultVerdict(rows: readonly FaultRow[]): string {
  const tried = rows.filter(({ cases }) => cases > 0);
  const engines = [...new Set(tried.map(({ engine }) => engine))];
  if (engines.length === 0) return "No cases were run.";
  const failing = engines.filter((name) => {
    return rows.some((row) => row.engine === name && countIncorrectOutcomes(row) > 0);
  });
  const passing = engines.filter((name) => !failing.includes(name));
  const joinNames = (names: readonly string[]) => names.join(", ");
  // The suite permits this loss, but the engine reports no error for it either.
  const hasLostLastWrites = tried.some((row) => passing.includes(row.engine) && row.prefix > 0);
  const exception = hasLostLastWrites
    ? ", apart from the permitted loss of the last writes (prefix)"
    : "";
  if (failing.length === 0) {
    const problems = "No crash, hang, or undetected wrong or missing data";
    return `${problems} in these cases${exception}: ${joinNames(passing)}.`;
  }
  const rest = passing.length === 0 ? "" : ` None of these${exception}: ${joinNames(passing)}.`;
  return (
    "Crashed, hung, or returned wrong or missing data without an error: " +
    `${joinNames(failing)}.${rest}${describeViolations(tried)}`
  );
}

/** Returns a sentence to append; empty for older results, which do not count violations. */
function describeViolations(rows: readonly FaultRow[]): string {
  if (rows.some(({ violations }) => violations === undefined)) return "";
  const byEngine = Map.groupBy(rows.filter(hasViolations), ({ engine }) => engine);
  if (byEngine.size === 0) return " No engine broke a guarantee that it declares.";
  const engines = [...byEngine].map(([engine, broken]) => {
    const counts = broken.map(({ fault, violations }) => `${fault}: ${formatCount(violations!)}`);
    return `${engine} (${counts.join(", ")})`;
  });
  return ` Cases that break a declared guarantee: ${engines.join("; ")}.`;
}
