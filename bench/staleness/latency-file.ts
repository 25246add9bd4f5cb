// Reads measured latencies from a CSV file with a table of quantiles for each leg of a request.
//
//     # milliseconds; from a run of three nodes
//     leg,quantile,latencyMs
//     W,0,0.21
//     W,0.5,0.4
//     W,0.999,3.1
//     W,1,11.8
//     A,0,0.19
//     ...
//
// Columns, separators and quotes are those of workloads/csv.ts; decimals may have a comma. Legs are
// W (a write to a replica), A (its acknowledgement), R (a read to a replica) and S (its response);
// or the round trips WA and RS, of which each way takes half. Every leg must have quantile 0, the
// minimum, and 1, the maximum, since nothing is extrapolated.

import { readCsv } from "../../workloads/csv.ts";
import { quoted } from "../../workloads/nearest.ts";
import type { LatencyModel, Trip } from "./latency-model.ts";
import { TableLeg } from "./leg.ts";

const HEAD = "leg,quantile,latencyMs";
const LEGS = ["W", "A", "R", "S", "WA", "RS"] as const;
type LegName = (typeof LEGS)[number];
const NUMBER = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;
/** A number such as "1,234", whose separator could be a decimal or a thousands separator. */
const GROUPED = /^([1-9]\d{0,2})([.,])(\d{3})$/;
/** About 12 days; larger values must be in another unit. */
const LATENCY_MAX_MS = 1e9;

export class LatencyFileError extends Error {
  readonly code = "PBS_LATENCY_FILE";
  /** 1-based line number. */
  readonly line: number;

  /** @param message the problem and how to fix it, in one line. */
  constructor(line: number, message: string) {
    super(`line ${line}: ${message}`);
    this.name = "LatencyFileError";
    this.line = line;
  }
}

interface Table {
  readonly quantiles: number[];
  readonly latenciesMs: number[];
  lastLine: number;
}

interface LatencyRow {
  readonly leg: string;
  readonly quantile: string;
  readonly latencyMs: string;
  readonly line: number;
}

/** Parses a latency model; throws LatencyFileError for the first invalid line. */
export function readLatencies(text: string): LatencyModel {
  const rows: LatencyRow[] = [];
  const errorOf = (line: number, message: string) => new LatencyFileError(line, message);
  const table = { columns: HEAD.split(","), hasRemarks: true, errorOf };
  const read = readCsv(text.replace(/^\uFEFF/, ""), table, ([leg, quantile, latencyMs], line) => {
    rows.push({ leg: leg!, quantile: quantile!, latencyMs: latencyMs!, line });
  });
  if (read === undefined) {
    throw new LatencyFileError(1, `the file is empty: add the header "${HEAD}" and rows`);
  }
  const tables = new Map<LegName, Table>();
  const signs = decimalSigns(rows, read.delimiter);
  for (const row of rows) addRow(tables, row, signs);
  return modelOf(tables, read.lastLine);
}

function modelOf(tables: ReadonlyMap<LegName, Table>, lastLine: number): LatencyModel {
  for (const [leg, table] of tables) checkEnd(leg, table);
  const write = tripOf(tables, ["W", "A", "WA"], lastLine);
  const read = tripOf(tables, ["R", "S", "RS"], lastLine);
  const halved = [
    ...(write.back === undefined ? ["writes"] : []),
    ...(read.back === undefined ? ["reads"] : []),
  ];
  const how = halved.length === 0 ? "one way" : `round trips of ${halved.join(" and ")}, halved`;
  return { description: `measured, ${how}`, write, read, remoteMs: 0 };
}

/**
 * Returns the decimal separators that the file uses unambiguously: "0,5" implies a decimal comma,
 * whereas "1.234" is ambiguous. A comma-separated file defaults to a decimal point.
 */
function decimalSigns(rows: readonly LatencyRow[], delimiter: string): ReadonlySet<string> {
  const signs = new Set<string>();
  for (const cell of rows.flatMap(({ quantile, latencyMs }) => [quantile, latencyMs])) {
    const sign = /[.,]/.exec(cell)?.[0];
    if (sign !== undefined && !GROUPED.test(cell)) signs.add(sign);
  }
  if (signs.size === 0 && delimiter === ",") signs.add(".");
  return signs;
}

function addRow(tables: Map<LegName, Table>, row: LatencyRow, signs: ReadonlySet<string>): void {
  const { line } = row;
  const leg = LEGS.find((name) => name === row.leg);
  if (leg === undefined) {
    const fault = row.leg === "" ? "the leg is missing" : `unknown leg ${quoted(row.leg)}`;
    throw new LatencyFileError(line, `${fault}: expected one of ${LEGS.join(", ")}`);
  }
  const inMs = `milliseconds from 0 to ${LATENCY_MAX_MS}`;
  const quantile = numberOf("quantile", row, 1, "a fraction from 0 to 1", signs);
  const latencyMs = numberOf("latencyMs", row, LATENCY_MAX_MS, inMs, signs);
  const table = tables.get(leg);
  if (table === undefined) {
    if (quantile !== 0) {
      const fault = `leg ${leg} begins at quantile ${quantile}`;
      throw new LatencyFileError(line, `${fault}: add its minimum latency first, at quantile 0`);
    }
    tables.set(leg, { quantiles: [quantile], latenciesMs: [latencyMs], lastLine: line });
    return;
  }
  const quantileBefore = table.quantiles.at(-1)!;
  if (quantile <= quantileBefore) {
    const fault =
      `quantile ${quantile} of leg ${leg} is not greater than the ` +
      `previous quantile, ${quantileBefore}`;
    throw new LatencyFileError(
      line,
      `${fault}: sort the rows of each leg by quantile, without duplicates`,
    );
  }
  const latencyBefore = table.latenciesMs.at(-1)!;
  if (latencyMs < latencyBefore) {
    const fault =
      `latencyMs ${latencyMs} of leg ${leg} is less than the ` +
      `previous latency, ${latencyBefore}`;
    throw new LatencyFileError(
      line,
      `${fault}: latencies must not decrease as the quantile increases`,
    );
  }
  table.quantiles.push(quantile);
  table.latenciesMs.push(latencyMs);
  table.lastLine = line;
}

/** @param expected describes the valid values, 0 to `max` inclusive. */
function numberOf(
  column: "quantile" | "latencyMs",
  { [column]: cell, line }: LatencyRow,
  max: number,
  takes: string,
  signs: ReadonlySet<string>,
): number {
  if (cell === "") throw new LatencyFileError(line, `${column} is missing: expected ${takes}`);
  const [, whole, sign, rest] = GROUPED.exec(cell) ?? [];
  if (sign !== undefined && !(signs.size === 1 && signs.has(sign))) {
    const fault = `${column} ${quoted(cell)} could mean ${whole}.${rest} or ${whole}${rest}`;
    throw new LatencyFileError(line, `${fault}: write ${whole}.${rest}0 or ${whole}${rest}`);
  }
  const text = cell.replace(",", ".");
  const value = NUMBER.test(text) ? Number(text) : Number.NaN;
  if (Number.isNaN(value)) {
    throw new LatencyFileError(
      line,
      `${column} ${quoted(cell)} is not a number: expected ${takes}`,
    );
  }
  if (value < 0) {
    throw new LatencyFileError(line, `${column} ${quoted(cell)} is negative: expected ${takes}`);
  }
  if (value > max) {
    throw new LatencyFileError(line, `${column} ${quoted(cell)} is too large: expected ${takes}`);
  }
  return value;
}

function checkEnd(leg: LegName, { quantiles, lastLine }: Table): void {
  const last = quantiles.at(-1)!;
  if (last === 1) return;
  const fault = `leg ${leg} ends at quantile ${last}`;
  throw new LatencyFileError(lastLine, `${fault}: add its maximum latency, at quantile 1`);
}

/**
 * Builds a round trip from its two one-way legs, or from the round-trip table. The file must not
 * have both.
 */
function tripOf(
  tables: ReadonlyMap<LegName, Table>,
  [outName, backName, roundName]: readonly [LegName, LegName, LegName],
  lastLine: number,
): Trip {
  const out = tables.get(outName);
  const back = tables.get(backName);
  const round = tables.get(roundName);
  if (round !== undefined) {
    const extra = out ?? back;
    if (extra === undefined) return { out: legOf(round, 0.5), back: undefined };
    const name = extra === out ? outName : backName;
    const fault = `the file has both the round trip ${roundName} and its leg ${name}`;
    throw new LatencyFileError(
      Math.max(round.lastLine, extra.lastLine),
      `${fault}: remove one of them`,
    );
  }
  if (out !== undefined && back !== undefined) return { out: legOf(out, 1), back: legOf(back, 1) };
  const missing = [...(out ? [] : [outName]), ...(back ? [] : [backName])].join(" and ");
  const cure = `add the missing rows, or provide only the round trip ${roundName}`;
  throw new LatencyFileError(lastLine, `the file has no rows for leg ${missing}: ${cure}`);
}

function legOf({ quantiles, latenciesMs }: Table, share: number): TableLeg {
  return new TableLeg(
    quantiles,
    latenciesMs.map((ms) => ms * share),
  );
}
