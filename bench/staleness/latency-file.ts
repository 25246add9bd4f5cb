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
import { quoteInput } from "../../workloads/nearest.ts";
import type { LatencyModel, Trip } from "./latency-model.ts";
import { TableLeg } from "./leg.ts";

const HEADER = "leg,quantile,latencyMs";
const LEGS = ["W", "A", "R", "S", "WA", "RS"] as const;
type LegName = (typeof LEGS)[number];
const NUMBER = /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i;
/** A number such as "1,234", whose separator could be a decimal or a thousands separator. */
const AMBIGUOUS_NUMBER = /^([1-9]\d{0,2})([.,])(\d{3})$/;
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
  const createError = (line: number, message: string) => new LatencyFileError(line, message);
  const table = { columns: HEADER.split(","), allowsComments: true, createError };
  const read = readCsv(text.replace(/^\uFEFF/, ""), table, ([leg, quantile, latencyMs], line) => {
    rows.push({ leg: leg!, quantile: quantile!, latencyMs: latencyMs!, line });
  });
  if (read === undefined) {
    throw new LatencyFileError(1, `the file is empty: add the header "${HEADER}" and rows`);
  }
  const tables = new Map<LegName, Table>();
  const separators = findDecimalSeparators(rows, read.delimiter);
  for (const row of rows) addRow(tables, row, separators);
  return buildModel(tables, read.lastLine);
}

function buildModel(tables: ReadonlyMap<LegName, Table>, lastLine: number): LatencyModel {
  for (const [leg, table] of tables) checkEnd(leg, table);
  const write = buildTrip(tables, ["W", "A", "WA"], lastLine);
  const read = buildTrip(tables, ["R", "S", "RS"], lastLine);
  const halved = [
    ...(write.back === undefined ? ["writes"] : []),
    ...(read.back === undefined ? ["reads"] : []),
  ];
  const how =
    halved.length === 0
      ? "one-way latencies"
      : `with each one-way latency of ${halved.join(" and ")} taken as half of the round trip`;
  return { description: `measured, ${how}`, write, read, remoteMs: 0 };
}

/**
 * Returns the decimal separators that the file uses unambiguously: "0,5" implies a decimal comma,
 * whereas "1.234" is ambiguous. A comma-separated file defaults to a decimal point.
 */
function findDecimalSeparators(
  rows: readonly LatencyRow[],
  delimiter: string,
): ReadonlySet<string> {
  const separators = new Set<string>();
  for (const cell of rows.flatMap(({ quantile, latencyMs }) => [quantile, latencyMs])) {
    const separator = /[.,]/.exec(cell)?.[0];
    if (separator !== undefined && !AMBIGUOUS_NUMBER.test(cell)) separators.add(separator);
  }
  if (separators.size === 0 && delimiter === ",") separators.add(".");
  return separators;
}

function addRow(
  tables: Map<LegName, Table>,
  row: LatencyRow,
  separators: ReadonlySet<string>,
): void {
  const { line } = row;
  const leg = LEGS.find((name) => name === row.leg);
  if (leg === undefined) {
    const problem = row.leg === "" ? "the leg is missing" : `unknown leg ${quoteInput(row.leg)}`;
    throw new LatencyFileError(line, `${problem}: expected one of ${LEGS.join(", ")}`);
  }
  const inMs = `milliseconds from 0 to ${LATENCY_MAX_MS}`;
  const quantile = parseNumber("quantile", row, 1, "a fraction from 0 to 1", separators);
  const latencyMs = parseNumber("latencyMs", row, LATENCY_MAX_MS, inMs, separators);
  const table = tables.get(leg);
  if (table === undefined) {
    if (quantile !== 0) {
      const problem = `leg ${leg} begins at quantile ${quantile}`;
      throw new LatencyFileError(line, `${problem}: add its minimum latency first, at quantile 0`);
    }
    tables.set(leg, { quantiles: [quantile], latenciesMs: [latencyMs], lastLine: line });
    return;
  }
  const quantileBefore = table.quantiles.at(-1)!;
  if (quantile <= quantileBefore) {
    const problem =
      `quantile ${quantile} of leg ${leg} is not greater than the ` +
      `previous quantile, ${quantileBefore}`;
    throw new LatencyFileError(
      line,
      `${problem}: sort the rows of each leg by quantile, without duplicates`,
    );
  }
  const latencyBefore = table.latenciesMs.at(-1)!;
  if (latencyMs < latencyBefore) {
    const problem =
      `latencyMs ${latencyMs} of leg ${leg} is less than the ` +
      `previous latency, ${latencyBefore}`;
    throw new LatencyFileError(
      line,
      `${problem}: latencies must not decrease as the quantile increases`,
    );
  }
  table.quantiles.push(quantile);
  table.latenciesMs.push(latencyMs);
  table.lastLine = line;
}

/** @param expected describes the valid values, 0 to `max` inclusive. */
function parseNumber(
  column: "quantile" | "latencyMs",
  { [column]: cell, line }: LatencyRow,
  max: number,
  expected: string,
  separators: ReadonlySet<string>,
): number {
  if (cell === "") throw new LatencyFileError(line, `${column} is missing: expected ${expected}`);
  const [, integerPart, separator, rest] = AMBIGUOUS_NUMBER.exec(cell) ?? [];
  if (separator !== undefined && !(separators.size === 1 && separators.has(separator))) {
    const problem =
      `${column} ${quoteInput(cell)} could mean ` +
      `${integerPart}.${rest} or ${integerPart}${rest}`;
    throw new LatencyFileError(
      line,
      `${problem}: write ${integerPart}.${rest}0 or ${integerPart}${rest}`,
    );
  }
  const text = cell.replace(",", ".");
  const value = NUMBER.test(text) ? Number(text) : Number.NaN;
  const refuse = (problem: string) => {
    const message = `${column} ${quoteInput(cell)} is ${problem}: expected ${expected}`;
    return new LatencyFileError(line, message);
  };
  if (Number.isNaN(value)) throw refuse("not a number");
  if (value < 0) throw refuse("negative");
  if (value > max) throw refuse("too large");
  return value;
}

function checkEnd(leg: LegName, { quantiles, lastLine }: Table): void {
  const last = quantiles.at(-1)!;
  if (last === 1) return;
  const problem = `leg ${leg} ends at quantile ${last}`;
  throw new LatencyFileError(lastLine, `${problem}: add its maximum latency, at quantile 1`);
}

/**
 * Builds a round trip from its two one-way legs, or from the round-trip table. The file must not
 * have both.
 */
function buildTrip(
  tables: ReadonlyMap<LegName, Table>,
  [outName, backName, roundName]: readonly [LegName, LegName, LegName],
  lastLine: number,
): Trip {
  const out = tables.get(outName);
  const back = tables.get(backName);
  const round = tables.get(roundName);
  if (round !== undefined) {
    const extra = out ?? back;
    if (extra === undefined) return { out: buildLeg(round, 0.5), back: undefined };
    const name = extra === out ? outName : backName;
    const problem = `the file has both the round trip ${roundName} and its leg ${name}`;
    throw new LatencyFileError(
      Math.max(round.lastLine, extra.lastLine),
      `${problem}: remove one of them`,
    );
  }
  if (out !== undefined && back !== undefined)
    return { out: buildLeg(out, 1), back: buildLeg(back, 1) };
  const missing = [...(out ? [] : [outName]), ...(back ? [] : [backName])].join(" and ");
  const advice = `add the missing rows, or provide only the round trip ${roundName}`;
  throw new LatencyFileError(lastLine, `the file has no rows for leg ${missing}: ${advice}`);
}

function buildLeg({ quantiles, latenciesMs }: Table, scale: number): TableLeg {
  return new TableLeg(
    quantiles,
    latenciesMs.map((ms) => ms * scale),
  );
}
