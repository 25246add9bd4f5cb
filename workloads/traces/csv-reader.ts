// Reads a trace from a table (csv.ts) with these columns:
//
//   operation   one of KINDS
//   key         1 to 65,534 bytes
//   size        bytes of the value; for a scan, the number of records. It may be empty for a get or
//               a delete. A get of size 0 is a miss, as in Meta's and Twitter's traces, unless the
//               trace has written an empty value before.
//   op_count    optional: how often the operation was repeated
//   key_size    optional: bytes of the key before it was anonymized
//
// The optional columns for the time and the TTL are described in csv-times.ts.

import { type CsvLayout, CsvReader, type CsvTable, detectLayout } from "../csv.ts";
import type { CsvRow } from "../csv-row.ts";
import type { Line } from "../lines.ts";
import { describeUnknownName, quoteInput } from "../nearest.ts";
import { isWrite, OperationKind } from "../workload.ts";
import { CsvTimes } from "./csv-times.ts";
import { KeyTable } from "./key-table.ts";
import {
  createMalformedError,
  describeCutOff,
  type OperationTrace,
  sortCounts,
  UNKNOWN,
  VALUE_BYTES_MAX,
} from "./operation-trace.ts";

/**
 * Maps operation names to kinds. It includes the memcached operations in Twitter's traces (gets,
 * replace, cas), and the lease operations in Meta's traces, which CacheLib's own KVReplayGenerator
 * also replays as plain gets and sets.
 */
const KINDS: ReadonlyMap<string, OperationKind> = new Map([
  ["get", OperationKind.read],
  ["read", OperationKind.read],
  ["gets", OperationKind.read],
  ["get_lease", OperationKind.read],
  ["set", OperationKind.update],
  ["put", OperationKind.update],
  ["update", OperationKind.update],
  ["write", OperationKind.update],
  ["replace", OperationKind.update],
  ["cas", OperationKind.update],
  ["set_lease", OperationKind.update],
  ["add", OperationKind.insert],
  ["insert", OperationKind.insert],
  ["delete", OperationKind.delete],
  ["del", OperationKind.delete],
  ["scan", OperationKind.scan],
]);

/**
 * memcached operations that modify a stored value. They cannot be replayed, because traces do not
 * record the resulting size. They are left out of Twitter's files, and rejected in other tables.
 */
const IN_PLACE_UPDATES: ReadonlySet<string> = new Set(["append", "prepend", "incr", "decr"]);

/** The README of twitter/cache-trace describes these columns; its files have no header. */
const TWITTER_HEADER = [
  "timestamp",
  "key",
  "key_size",
  "value_size",
  "client_id",
  "operation",
  "ttl",
];
/** The order that CacheLib's KVReplayGenerator assumes for Meta's traces without a header. */
const META_HEADER = ["key", "op", "size", "op_count", "key_size", "ttl"];

function hasColumns(cells: readonly string[], operation: number, numbers: readonly number[]) {
  const name = cells[operation]?.toLowerCase() ?? "";
  return (
    (KINDS.has(name) || IN_PLACE_UPDATES.has(name)) &&
    numbers.every((i) => /^\d+(\.0)?$/.test(cells[i] ?? ""))
  );
}

function recognizeHeader(cells: readonly string[]): readonly string[] | undefined {
  const { length } = TWITTER_HEADER;
  const hasTwitterWidth = cells.length >= length && cells.slice(length).join("") === "";
  if (hasTwitterWidth && hasColumns(cells, 5, [0, 2, 3])) return TWITTER_HEADER;
  if (joinTwitterKey(cells) !== undefined) return TWITTER_HEADER;
  const isMeta = cells.length <= META_HEADER.length && hasColumns(cells, 1, [2, 3, 4]);
  return isMeta ? META_HEADER.slice(0, cells.length) : undefined;
}

/**
 * Twitter's files do not quote keys with commas, so the other columns are counted from the end.
 * Returns undefined if they do not fit, or if the row starts with a whole row, as it does where a
 * line ending is lost.
 */
function joinTwitterKey(cells: readonly string[]): string[] | undefined {
  const keyEnd = cells.findLastIndex((cell) => cell !== "") + 3 - TWITTER_HEADER.length;
  if (keyEnd <= 2 || hasColumns(cells, 5, [0, 2, 3])) return undefined;
  const joined = [cells[0]!, cells.slice(1, keyEnd).join(","), ...cells.slice(keyEnd)];
  return hasColumns(joined, 5, [0, 2, 3, 4, 6]) ? joined : undefined;
}

/** The positions of the required and optional columns of TABLE. */
const Column = { operation: 0, key: 1, size: 2, opCount: 3, keySize: 4 } as const;

const TABLE: CsvTable = {
  columns: ["operation", "key", "size"],
  aliases: {
    operation: ["op", "method", "command", "cmd", "verb", "action", "request", "type"],
    key_size: ["key_bytes", "key_length", "key_len"],
    key: ["anonymized key", "obj_id", "object_id"],
    size: [
      "value_size",
      "value_bytes",
      "value_length",
      "value_len",
      "obj_size",
      "object_size",
      "bytes",
    ],
  },
  optional: ["op_count", "key_size"],
  isFirstRow: ([name]) => KINDS.has(name!.toLowerCase()),
  recognizeHeader,
  createError: createMalformedError,
};

/** Adds the rows of a table to a trace. Throws WORKLOAD_VALUE at the first invalid line. */
export class CsvTraceReader {
  readonly #trace: OperationTrace;
  readonly #layout: CsvLayout;
  readonly #rows: CsvReader;
  readonly #times: CsvTimes;
  readonly #isTwitter: boolean;
  /** The spellings of operations seen so far, so that a row is read without making a string. */
  readonly #spellings = new KeyTable();
  readonly #names: string[] = [];
  readonly #kinds: (OperationKind | undefined)[] = [];
  readonly #leftOut = new Map<string, number>();

  /** Returns undefined if `head`, the first lines of the file, has no rows. */
  static create(trace: OperationTrace, head: Uint8Array): CsvTraceReader | undefined {
    const layout = detectLayout(head, TABLE);
    return layout && new CsvTraceReader(trace, layout);
  }

  private constructor(trace: OperationTrace, layout: CsvLayout) {
    this.#trace = trace;
    this.#layout = layout;
    this.#isTwitter = layout.header === TWITTER_HEADER;
    if (this.#isTwitter) trace.format = "Twitter cache trace";
    this.#times = new CsvTimes(trace, layout.header ?? [], this.#isTwitter);
    this.#rows = new CsvReader(
      layout,
      this.#isTwitter && layout.delimiter === "," ? { ...TABLE, joinCells: joinTwitterKey } : TABLE,
      (row) => this.#addRow(row),
      (line) => this.#skipCutOffLine(line),
    );
  }

  addLine(line: Line): void {
    this.#rows.addLine(line);
  }

  end(): void {
    this.#rows.end();
    this.#trace.leftOut = sortCounts(this.#leftOut);
    this.#trace.ignoredColumns = this.#rows.listIgnoredColumns(this.#times.end());
  }

  #addRow(row: CsvRow): void {
    if (row.isUnterminated && this.#isIncomplete(row) && this.#skipCutOffLine(row.line)) return;
    const trace = this.#trace;
    const { bytes, line } = row;
    const columns = this.#layout.columnIndexes;
    const count = parseOpCount(row, columns[Column.opCount]!);
    const spelling = this.#internSpelling(row, columns[Column.operation]!);
    const kind = this.#kinds[spelling];
    trace.recordedCount++;
    if (kind === undefined) {
      const name = this.#names[spelling]!;
      this.#leftOut.set(name, (this.#leftOut.get(name) ?? 0) + 1);
      return;
    }
    const amount = parseAmount(kind, row, columns[Column.size]!);
    const keySize = parseKeySize(row, columns[Column.keySize]!);
    const cell = columns[Column.key]!;
    const key = trace.addKeyBytes(bytes, row.getStart(cell), row.getEnd(cell), keySize, line);
    for (let i = 0; i < count; i++) trace.add(kind, key, amount, line);
    this.#times.addRow(row, count, isWrite(kind));
  }

  #internSpelling(row: CsvRow, cell: number): number {
    const spelling = this.#spellings.internBytes(row.bytes, row.getStart(cell), row.getEnd(cell));
    if (spelling < this.#names.length) return spelling;
    const text = row.getText(cell);
    const name = text.toLowerCase();
    const isLeftOut = this.#isTwitter && IN_PLACE_UPDATES.has(name);
    this.#kinds.push(isLeftOut ? undefined : parseKind(text, row.line));
    return this.#names.push(name) - 1;
  }

  /**
   * Returns whether a row is invalid in a way that more text could repair. A row that is valid as
   * it is counts as complete, since many programs omit the last line ending.
   */
  #isIncomplete(row: CsvRow): boolean {
    const last = row.count - 1;
    const columns = this.#layout.columnIndexes;
    const name = row.getText(columns[Column.operation]!).toLowerCase();
    const kind = KINDS.get(name);
    if (last === columns[Column.operation]) {
      const names = [...KINDS.keys(), ...IN_PLACE_UPDATES];
      return !names.includes(name) && names.some((each) => each.startsWith(name));
    }
    if (!row.isEmpty(last)) return false;
    const needsSize = kind !== undefined && (isWrite(kind) || kind === OperationKind.scan);
    return last === columns[Column.key] || (last === columns[Column.size] && needsSize);
  }

  /** An only row is not skipped, because the error about it is more helpful. */
  #skipCutOffLine(line: number): boolean {
    if (this.#trace.recordedCount === 0) return false;
    this.#trace.readerNotes.push(describeCutOff(line));
    return true;
  }
}

/** Returns 0 for an empty cell. */
function parseKeySize(row: CsvRow, cell: number): number {
  const bytes = row.isEmpty(cell) ? 0 : row.getInteger(cell);
  if (bytes >= 0) return bytes;
  throw createCellError(row, cell, "key_size must be a number of bytes");
}

function parseKind(name: string, line: number): OperationKind {
  const kind = KINDS.get(name.toLowerCase());
  if (kind !== undefined) return kind;
  if (IN_PLACE_UPDATES.has(name.toLowerCase())) {
    const reason = `cannot replay ${name}, because the size of the resulting value is missing`;
    throw createMalformedError(
      line,
      `${reason}; replace it with a set of that size, or remove such rows`,
    );
  }
  throw createMalformedError(line, describeUnknownName("operation", name, [...KINDS.keys()]));
}

function parseOpCount(row: CsvRow, cell: number): number {
  const count = row.isEmpty(cell) ? 1 : row.getInteger(cell);
  if (count >= 1) return count;
  throw createCellError(row, cell, "op_count must be a positive integer");
}

function parseAmount(kind: OperationKind, row: CsvRow, cell: number): number {
  const isScan = kind === OperationKind.scan;
  if (!isScan && !isWrite(kind) && row.isEmpty(cell)) return UNKNOWN;
  const amount = row.getInteger(cell);
  // Traces record size 0 for a delete because it carries no value, so 0 does not show whether the
  // key existed.
  if (kind === OperationKind.delete && amount === 0) return UNKNOWN;
  if (amount >= (isScan ? 1 : 0) && amount <= VALUE_BYTES_MAX) return amount;
  const expected = isScan
    ? "a record count of at least 1"
    : `a size in bytes from 0 to ${VALUE_BYTES_MAX}`;
  throw createCellError(row, cell, `expected ${expected}`);
}

function createCellError(row: CsvRow, cell: number, problem: string): Error {
  return createMalformedError(row.line, `${problem}, got ${quoteInput(row.getText(cell))}`);
}
