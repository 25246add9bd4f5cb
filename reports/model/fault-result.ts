// The document of `engines --suite faults`: what became of each engine's store after each fault.

import { z } from "zod";
import { alignCells, formatCount } from "../text/format.ts";
import { parseJson } from "./document.ts";
import { FAULT_NAMES } from "./fault-kinds.ts";
import { checkDocument, environmentSchema, type Result, resultSchema } from "./result.ts";

/** Outcomes that no engine should have; see the sentences below. */
export const LIES = ["wrongValue", "missingKey", "resurrected", "crash", "hang"] as const;

const count = z.int().nonnegative();
const faultRowSchema = z.object({
  engine: z.string(),
  engineVersion: z.string(),
  durability: z.enum(["memory", "os", "group", "sync"]),
  fault: z.enum(FAULT_NAMES),
  /**
   * How many were tried, and how many there are; absent where they have no end. Cases that turned
   * out to change nothing are in neither.
   */
  cases: count,
  possible: count.optional(),
  /** An error said so, or the store did not open. */
  detected: count,
  /** Everything was there. */
  recovered: count,
  /** The last writes are gone from the file that was being written when the process ended. */
  prefix: count,
  /** A value that was never written, or an old one. */
  wrongValue: count,
  /** A key without its value. */
  missingKey: count,
  /** A deleted key that is back. */
  resurrected: count,
  /** The process ended. */
  crash: count,
  /** No answer. */
  hang: count,
  /** How the cases were made, why there are none, or why not all were tried. */
  note: z.string().optional(),
  /** The first case with a lie, and the command that shows it again. */
  example: z.object({ what: z.string(), command: z.string() }).optional(),
});

export const faultResultSchema = z.object({
  schemaVersion: z.literal(1),
  kind: z.literal("faults"),
  title: z.string(),
  startedAt: z.string(),
  finishedAt: z.string(),
  partial: z.boolean(),
  command: z.array(z.string()),
  seed: z.int(),
  environment: environmentSchema,
  skipped: z.array(z.object({ engine: z.string(), reason: z.string() })),
  rows: z.array(faultRowSchema),
});

export type FaultRow = z.infer<typeof faultRowSchema>;
export type FaultResult = z.infer<typeof faultResultSchema>;

/**
 * Parses a document of this suite or of any other run.
 * @throws ReportError like `parseResult`
 */
export function parseDocument(text: string, source: string): Result | FaultResult {
  const value = parseJson(text, source);
  const isFaults = (value as { kind?: unknown } | null)?.kind === "faults";
  return isFaults
    ? checkDocument(value, faultResultSchema, source)
    : checkDocument(value, resultSchema, source);
}

export function liesOf(row: FaultRow): number {
  return LIES.reduce((sum, name) => sum + row[name], 0);
}

export const FAULT_COLUMNS = [
  ...(["cases", "detected", "recovered", "prefix", ...LIES] as const),
] as const;

export const COLUMN_TITLES: Readonly<Record<(typeof FAULT_COLUMNS)[number], string>> = {
  ...{ cases: "cases", detected: "detected", recovered: "recovered", prefix: "prefix" },
  ...{ wrongValue: "wrong value", missingKey: "missing key", resurrected: "resurrected" },
  ...{ crash: "crash", hang: "hang" },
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
