// Reads selected columns from CSV text, row by row.
//
//  1. The delimiter is a comma, a semicolon or a tab: whichever makes one of the first rows a
//     header with all required columns. Other columns are ignored, columns may be in any order, and
//     lines above the header are skipped.
//  2. If the header is optional and missing, the required columns are taken to be the first ones,
//     in order, unless the rows match a known format.
//  3. Quoting, line endings and whitespace around cells follow the usual spreadsheet conventions.
//     Empty rows are skipped.

import { CsvError, parse } from "csv-parse/sync";
import { CsvRow } from "./csv-row.ts";
import { type Line, LineSplitter } from "./lines.ts";
import { quoteInput } from "./nearest.ts";

/** Number of rows that are searched for the header. */
const HEADER_SEARCH_ROWS = 20;
/** A quoted value that is still open after this many bytes is taken to be unterminated. */
const OPEN_ROW_BYTES_MAX = 64 * 2 ** 20;
const UNTERMINATED = "unterminated quoted value";
const DELIMITERS = [",", ";", "\t"] as const;
/** Matches a comment, or the line in which spreadsheets declare the delimiter. */
const COMMENT = /^(?:#|sep=)/;

export interface CsvTable {
  /** The names of the required columns. Case, whitespace and punctuation are ignored. */
  readonly columns: readonly string[];
  /**
   * Aliases for each column, in order of preference. They apply only if no column has the primary
   * name.
   */
  readonly aliases?: Readonly<Record<string, readonly string[]>>;
  /**
   * Optional columns. `RowReader` receives their cells after the required ones, with "" for a
   * missing column.
   */
  readonly optional?: readonly string[];
  /** Recognises the first row of a table that has no header. If omitted, a header is required. */
  readonly isFirstRow?: (cells: readonly string[]) => boolean;
  /**
   * If the first row matches a known headerless format, returns the column names of that format.
   */
  readonly recognizeHeader?: (cells: readonly string[]) => readonly string[] | undefined;
  /** Repairs a row with more cells than the header. Returns undefined if it cannot. */
  readonly joinCells?: (cells: readonly string[]) => readonly string[] | undefined;
  /** Whether comments may also appear between rows, not only above them. */
  readonly allowsComments?: boolean;
  /** Creates the error for a line that cannot be read. */
  readonly createError: (line: number, message: string) => Error;
}

/** Receives the selected cells in the order of `columns`. */
type RowReader = (cells: readonly string[], line: number) => void;

export interface CsvLayout {
  readonly delimiter: string;
  /**
   * The line number of the header, or of the last line before the first row; 0 if there is no such
   * line.
   */
  readonly headerLine: number;
  /** The index of each selected column; -1 for a missing optional column. */
  readonly columnIndexes: readonly number[];
  /** The names of all columns. If there is no header, a row may have any number of extra cells. */
  readonly header?: readonly string[];
}

interface CsvSummary {
  readonly delimiter: string;
  /** The line number of the last row. */
  readonly lastLine: number;
}

/**
 * @param text UTF-8, without a byte-order mark
 * @returns undefined if the text has no rows
 */
export function readCsv(
  text: Uint8Array | string,
  table: CsvTable,
  onRow: RowReader,
): CsvSummary | undefined {
  const layout = detectLayout(text, table);
  if (layout === undefined) return undefined;
  let lastLine = layout.headerLine;
  const reader = new CsvReader(layout, table, (row) => {
    lastLine = row.line;
    onRow(
      layout.columnIndexes.map((index) => row.getText(index)),
      row.line,
    );
  });
  const splitter = new LineSplitter((line) => reader.addLine(line));
  splitter.push(typeof text === "string" ? Buffer.from(text) : text);
  splitter.end();
  reader.end();
  return { delimiter: layout.delimiter, lastLine };
}

/** Reads the rows of a table line by line, so that the text need not fit in memory. */
export class CsvReader {
  readonly #layout: CsvLayout;
  readonly #table: CsvTable;
  readonly #onRow: (row: CsvRow) => void;
  readonly #onCutOff: ((line: number) => boolean) | undefined;
  readonly #row = new CsvRow();
  readonly #delimiterByte: number;
  readonly #cellsMin: number;
  /** Whether each column has a name or a value. */
  readonly #isUsed: boolean[];
  /** The lines so far of a row with an open quote, and the number of the first of them. */
  #openText = "";
  #openLine = 0;

  /**
   * @param onRow receives an object that is reused for the next row
   * @param onCutOff is called if the text ends within a row; returns true to skip that row
   */
  constructor(
    layout: CsvLayout,
    table: CsvTable,
    onRow: (row: CsvRow) => void,
    onCutOff?: (line: number) => boolean,
  ) {
    this.#layout = layout;
    this.#table = table;
    this.#onRow = onRow;
    this.#onCutOff = onCutOff;
    this.#delimiterByte = layout.delimiter.charCodeAt(0);
    this.#cellsMin = Math.max(...layout.columnIndexes.slice(0, table.columns.length)) + 1;
    this.#isUsed = (layout.header ?? []).map((name) => name !== "");
  }

  addLine(line: Line): void {
    const row = this.#row;
    row.line = line.number;
    row.isUnterminated = line.end === line.next;
    const isSplit = this.#openText === "" && row.split(line, this.#delimiterByte);
    if (!isSplit && !this.#parseUnusualLine(line)) return;
    if (row.line <= this.#layout.headerLine) return;
    if (this.#table.allowsComments && COMMENT.test(row.getText(0))) return;
    let filledCount = row.count;
    while (filledCount > 0 && row.isEmpty(filledCount - 1)) filledCount--;
    if (filledCount === 0) return;
    const { header, delimiter } = this.#layout;
    if (header !== undefined && filledCount > header.length && this.#joinCells()) {
      filledCount = header.length;
    }
    const isShort = row.count < this.#cellsMin;
    if (isShort && row.isUnterminated && this.#onCutOff?.(row.line)) return;
    if (isShort || (header !== undefined && filledCount > header.length)) {
      const width = (header ?? this.#table.columns).length;
      const count = `${row.count} ${row.count === 1 ? "value" : "values"}`;
      const advice = `quote any value that contains "${delimiter}"`;
      throw this.#table.createError(row.line, `expected ${width} columns, got ${count}; ${advice}`);
    }
    for (let i = 0; i < filledCount; i++) this.#isUsed[i] ||= !row.isEmpty(i);
    this.#onRow(row);
  }

  /** Throws if a quoted value is still open. */
  end(): void {
    if (this.#openText === "") return;
    const { line, isUnterminated } = this.#row;
    if (line === this.#openLine && isUnterminated && this.#onCutOff?.(line)) return;
    throw createQuoteError(this.#table, this.#openLine, UNTERMINATED);
  }

  /**
   * Returns the names of the columns that are neither selected nor in `otherIndexes`. An unnamed
   * column with values appears as, for example, `column 4`.
   */
  listIgnoredColumns(otherIndexes: readonly number[]): string[] {
    const { header, columnIndexes } = this.#layout;
    return this.#isUsed.flatMap((isUsed, i) => {
      const isIgnored = isUsed && !columnIndexes.includes(i) && !otherIndexes.includes(i);
      return isIgnored ? [header?.[i] || `column ${i + 1}`] : [];
    });
  }

  #joinCells(): boolean {
    const row = this.#row;
    const cells = this.#table.joinCells?.(
      Array.from({ length: row.count }, (_, i) => row.getText(i)),
    );
    if (cells !== undefined) row.setCells(cells);
    return cells !== undefined;
  }

  /** Returns false if the row continues on the next line. */
  #parseUnusualLine({ bytes, start, next, number }: Line): boolean {
    const text = bytes.toString("utf8", start, next);
    const isContinued = this.#openText !== "";
    if (!isContinued) this.#openLine = number;
    this.#openText += text;
    if (this.#openText.length > OPEN_ROW_BYTES_MAX)
      throw createQuoteError(this.#table, this.#openLine, UNTERMINATED);
    // Parsing the row again at every line would take quadratic time.
    if (isContinued && !text.replaceAll('""', "").includes('"')) return false;
    try {
      const [cells = []] = parse(this.#openText, createOptions(this.#layout.delimiter));
      this.#row.setCells(cells);
    } catch (error) {
      if (!(error instanceof CsvError)) throw error;
      if (error.code === "CSV_QUOTE_NOT_CLOSED") return false;
      throw createQuoteError(this.#table, this.#openLine, describeCsvError(error));
    }
    this.#openText = "";
    return true;
  }
}

/**
 * Detects the delimiter and the header from the start of a text. Returns undefined if the text has
 * no rows.
 */
export function detectLayout(text: Uint8Array | string, table: CsvTable): CsvLayout | undefined {
  const { columns, optional = [], isFirstRow, createError } = table;
  let first: { line: number; text: string } | undefined;
  let closestHeader: { line: number; missing: readonly string[] } | undefined;
  let parseError: Error | undefined;
  for (const delimiter of DELIMITERS) {
    const rows: { cells: string[]; line: number }[] = [];
    const add = (cells: string[], line: number) => rows.push({ cells, line });
    try {
      forEachFirstRow(text, delimiter, table, add);
    } catch (error) {
      // The quotes may be valid with another delimiter.
      parseError ??= error as Error;
    }
    const content = rows.filter(({ cells }) => !COMMENT.test(cells[0]!));
    const [row] = content;
    if (row === undefined) continue;
    first ??= { line: row.line, text: row.cells.join(delimiter) };
    if (isFirstRow?.(row.cells)) {
      const columnIndexes = [...columns.keys(), ...optional.map(() => -1)];
      return { delimiter, headerLine: row.line - 1, columnIndexes };
    }
    const known = table.recognizeHeader?.(row.cells);
    const headers = known === undefined ? content : [{ cells: known, line: row.line - 1 }];
    for (const { cells, line } of headers) {
      const given = cells.map(normaliseName);
      const columnIndexes = [...columns, ...optional].map((column) =>
        findColumn(column, given, table),
      );
      const missing = columns.filter((_, i) => columnIndexes[i] === -1);
      if (missing.length === 0) {
        const duplicate = columnIndexes.find(
          (index) => index !== -1 && given.lastIndexOf(given[index]!) !== index,
        );
        if (duplicate !== undefined) {
          throw createError(line, `two columns are named ${cells[duplicate]}; rename one of them`);
        }
        return { delimiter, headerLine: line, columnIndexes, header: cells };
      }
      const fewest = closestHeader?.missing.length ?? columns.length;
      if (missing.length < fewest) closestHeader = { line, missing };
    }
  }
  if (first === undefined && parseError !== undefined) throw parseError;
  if (first === undefined) return undefined;
  if (closestHeader !== undefined) {
    const { line, missing } = closestHeader;
    const subject =
      missing.length === 1 ? `column ${missing[0]} is` : `columns ${missing.join(", ")} are`;
    throw createError(line, `${subject} missing from the header; add or rename columns to match`);
  }
  const problem =
    isFirstRow === undefined ? "not a valid header" : "neither a header nor a data row";
  const advice = `add the header "${columns.join(",")}" above the rows`;
  throw createError(first.line, `${quoteInput(first.text)} is ${problem}; ${advice}`);
}

/** Returns the index of a column in a header, by its name or an alias; -1 if it is missing. */
function findColumn(column: string, given: readonly string[], { aliases }: CsvTable): number {
  const names = [column, ...(aliases?.[column] ?? [])].map(normaliseName);
  const name = names.find((candidate) => given.includes(candidate));
  return name === undefined ? -1 : given.indexOf(name);
}

/** Normalizes a column name: `Latency (ms)` becomes `latencyms`. */
export function normaliseName(name: string): string {
  return name.toLowerCase().replace(/[^\p{L}\p{N}]/gu, "");
}

/** Calls `onRow` for each non-empty row among those that are searched for the header. */
function forEachFirstRow(
  text: Uint8Array | string,
  delimiter: string,
  table: CsvTable,
  onRow: (cells: string[], line: number) => void,
): void {
  let lastLine = 0;
  let countedTwice = 0;
  try {
    parse(text as Buffer | string, {
      ...createOptions(delimiter),
      to: HEADER_SEARCH_ROWS,
      on_record: (cells: string[], { lines }) => {
        // Inside quotes, the parser counts a CRLF as two lines.
        for (const cell of cells) countedTwice += cell.split("\r\n").length - 1;
        lastLine = lines - countedTwice;
        if (cells.some((cell) => cell !== "")) onRow(cells, lastLine);
        return null;
      },
    });
  } catch (error) {
    if (!(error instanceof CsvError)) throw error;
    throw createQuoteError(table, lastLine + 1, describeCsvError(error));
  }
}

function createOptions(delimiter: string) {
  return {
    delimiter,
    record_delimiter: ["\r\n", "\n", "\r"],
    trim: true,
    relax_column_count: true,
    relax_quotes: true,
  };
}

function describeCsvError({ code }: CsvError): string {
  return code === "CSV_QUOTE_NOT_CLOSED" ? UNTERMINATED : "unexpected text after a closing quote";
}

function createQuoteError({ createError }: CsvTable, line: number, problem: string): Error {
  return createError(line, `${problem}; escape a quote inside a value as ""`);
}
