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
import { quoteInput } from "./nearest.ts";

/** Number of rows that are searched for the header. */
const HEADER_SEARCH_ROWS = 20;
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
  /** Whether comments may also appear between rows, not only above them. */
  readonly allowsComments?: boolean;
  /** Creates the error for a line that cannot be read. */
  readonly createError: (line: number, message: string) => Error;
}

/** Receives the selected cells in the order of `columns`. The array is reused for the next row. */
type RowReader = (cells: readonly string[], line: number) => void;

interface Layout {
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
  /**
   * The names of the columns that were not read. An unnamed column with values appears as, for
   * example, `column 4`.
   */
  readonly ignoredColumns: readonly string[];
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
  const { delimiter, headerLine, columnIndexes, header } = layout;
  const width = header?.length ?? table.columns.length;
  /** Whether each column has a name or a value. */
  const isUsed = (header ?? []).map((name) => name !== "");
  const needed = Math.max(...columnIndexes.slice(0, table.columns.length)) + 1;
  const selectedCells: string[] = [];
  let lastLine = headerLine;
  forEachRow(text, delimiter, table, (cells, line) => {
    if (line <= headerLine || (table.allowsComments && COMMENT.test(cells[0]!))) return;
    lastLine = line;
    const isWider =
      header !== undefined &&
      cells.length > width &&
      cells.slice(width).some((cell) => cell !== "");
    if (cells.length < needed || isWider) {
      const count = `${cells.length} ${cells.length === 1 ? "value" : "values"}`;
      const advice = `quote any value that contains "${delimiter}"`;
      throw table.createError(line, `expected ${width} columns, got ${count}; ${advice}`);
    }
    for (let i = 0; i < cells.length; i++) isUsed[i] ||= cells[i] !== "";
    for (let i = 0; i < columnIndexes.length; i++)
      selectedCells[i] = cells[columnIndexes[i]!] ?? "";
    onRow(selectedCells, line);
  });
  const ignoredColumns = isUsed.flatMap((used, i) => {
    return used && !columnIndexes.includes(i) ? [header?.[i] || `column ${i + 1}`] : [];
  });
  return { delimiter, lastLine, ignoredColumns };
}

/** Detects the delimiter and the header. Returns undefined if the text has no rows. */
function detectLayout(text: Uint8Array | string, table: CsvTable): Layout | undefined {
  const { columns, optional = [], isFirstRow, createError } = table;
  let first: { line: number; text: string } | undefined;
  let closestHeader: { line: number; missing: readonly string[] } | undefined;
  let parseError: Error | undefined;
  for (const delimiter of DELIMITERS) {
    const rows: { cells: string[]; line: number }[] = [];
    const add = (cells: string[], line: number) => rows.push({ cells, line });
    try {
      forEachRow(text, delimiter, table, add, HEADER_SEARCH_ROWS);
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
function normaliseName(name: string): string {
  return name.toLowerCase().replace(/[^\p{L}\p{N}]/gu, "");
}

/**
 * Calls `onRow` for each non-empty row.
 *
 * @param rowsMax the maximum number of rows to parse
 */
function forEachRow(
  text: Uint8Array | string,
  delimiter: string,
  { createError }: CsvTable,
  onRow: (cells: string[], line: number) => void,
  rowsMax?: number,
): void {
  let lastLine = 0;
  let countedTwice = 0;
  try {
    parse(text as Buffer | string, {
      delimiter,
      record_delimiter: ["\r\n", "\n", "\r"],
      trim: true,
      relax_column_count: true,
      relax_quotes: true,
      ...(rowsMax === undefined ? {} : { to: rowsMax }),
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
    const isOpen = error.code === "CSV_QUOTE_NOT_CLOSED";
    const problem = isOpen ? "unterminated quoted value" : "unexpected text after a closing quote";
    throw createError(lastLine + 1, `${problem}; escape a quote inside a value as ""`);
  }
}
