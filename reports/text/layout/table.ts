// Lays out the tables that the measuring commands print, with marks and bars. Colours are returned
// beside the text instead of as escape sequences in it, so that all text can still be escaped.

import { toSingleLine } from "./plain-text.ts";

export type TextStyle = "bold" | "dim" | "green" | "yellow" | "cyan";

export interface Span {
  readonly text: string;
  readonly style?: TextStyle | undefined;
}

/** A line of output, without its line break. */
export type TextLine = string | readonly Span[];

/**
 * `best` is a verdict of the comparison. `ahead` is only the best value that was observed, and
 * `rival` is a value that the comparison could not distinguish from it.
 */
export type Mark = "best" | "ahead" | "rival";

const MARKS: Readonly<Record<Mark, Span>> = {
  best: { text: "*", style: "green" },
  ahead: { text: "+", style: "yellow" },
  rival: { text: "?", style: "yellow" },
};

export interface ValueCell {
  readonly text: string;
  readonly mark?: Mark | undefined;
  /** Follows the text and its mark, so that the values of a column stay aligned. */
  readonly remark?: string | undefined;
  /** The value that the bar after the cell shows, at least 0. Only one column may have bars. */
  readonly bar?: number | undefined;
}

export type TableCell = string | ValueCell;

/**
 * The model of every table. `formatTable`, `formatMarkdownTable` and `renderTable` (HTML) accept
 * it, but only the first shows marks and bars. The parameters let a page use richer cells.
 */
export interface Table<
  Title = string | readonly string[],
  Rows = readonly (readonly TableCell[])[],
> {
  /** The title of each column, or none. A title of several lines keeps its column narrow. */
  readonly head: readonly Title[];
  readonly rows: Rows;
  /** The indexes of the columns that are aligned to the left. Default: the first. */
  readonly textColumns?: readonly number[];
}

/** The width of output that does not go to a terminal, in characters. */
export const PLAIN_WIDTH = 100;

const BAR_WIDTH = { min: 6, max: 24 };
const GAP = "  ";
/** Blocks that fill one to eight eighths of a character, from the left. */
const BLOCKS = "▏▎▍▌▋▊▉█";

/**
 * Aligns text to the left, and the other columns to the right. The bars take the space that is
 * left of `width`, and are omitted if that is too little, or if there is only one.
 */
export function formatTable(table: Table, width = PLAIN_WIDTH): Span[][] {
  const { head, rows, textColumns = [0] } = table;
  const titles = layOutTitles(head);
  const cells = [...titles, ...rows].map((row) => row.map(toValueCell));
  const columns = (cells[0] ?? []).map((_, i) => ({
    width: Math.max(...cells.map((row) => row[i]!.text.length)),
    hasMarks: cells.some((row) => row[i]!.mark !== undefined),
    remarkWidth: Math.max(...cells.map((row) => row[i]!.remark?.length ?? 0)),
    hasBars: cells.filter((row) => row[i]!.bar !== undefined).length > 1,
  }));
  const used = columns.reduce((sum, column) => {
    const extra = (column.hasMarks ? 2 : 0) + (column.remarkWidth && column.remarkWidth + 1);
    return sum + column.width + extra + GAP.length;
  }, 0);
  const barWidth = Math.min(BAR_WIDTH.max, width - used);
  const largest = cells.flat().reduce((max, { bar = 0 }) => Math.max(max, bar), 0);
  return cells.map((row, rowIndex) => {
    const spans = row.flatMap(({ text, mark, remark = "", bar = 0 }, i): Span[] => {
      const column = columns[i]!;
      const padded = text[textColumns.includes(i) ? "padEnd" : "padStart"](column.width);
      const aligned = i === 0 ? padded : GAP + padded;
      const { text: symbol = " ", style } = mark === undefined ? {} : MARKS[mark];
      const blocks = drawBar(largest > 0 ? bar / largest : 0, barWidth);
      return [
        { text: aligned, style: rowIndex < titles.length ? "bold" : style },
        ...(column.hasMarks ? [{ text: ` ${symbol}`, style }] : []),
        ...(column.remarkWidth > 0 ? [{ text: ` ${remark.padEnd(column.remarkWidth)}` }] : []),
        ...(column.hasBars && barWidth >= BAR_WIDTH.min
          ? [{ text: GAP + blocks.padEnd(barWidth), style: style ?? "cyan" }]
          : []),
      ];
    });
    return trimEnd(spans);
  });
}

/** Returns the lines of `formatTable` without their styles. */
export function formatPlainTable(table: Table): string[] {
  return formatTable(table).map((spans) => spans.map(({ text }) => text).join(""));
}

/** Returns one line that explains the marks that occur in the tables, or none if there are none. */
export function formatLegend(
  tables: readonly Table[],
  meanings: Readonly<Partial<Record<Mark, string>>>,
): TextLine[] {
  const cells = tables.flatMap(({ rows }) => rows.flat().map(toValueCell));
  const spans = (["best", "ahead", "rival"] as const)
    .filter((mark) => cells.some((cell) => cell.mark === mark))
    .flatMap((mark) => [MARKS[mark], { text: ` ${meanings[mark]}   ` }]);
  return spans.length === 0 ? [] : [trimEnd(spans)];
}

export function withStyle(style: TextStyle, text: string): TextLine {
  return [{ text, style }];
}

/**
 * Returns the spans of a line. Narrow no-break spaces are replaced, because users search for plain
 * spaces.
 */
export function listSpans(line: TextLine): Span[] {
  const spans = typeof line === "string" ? [{ text: line }] : line;
  return spans.map((span) => ({ ...span, text: span.text.replaceAll("\u202f", " ") }));
}

/** Returns the lines without their styles. Each ends with a line break. */
export function toPlainText(lines: readonly TextLine[]): string {
  const spans = lines.flatMap((line) => [...listSpans(line), { text: "\n" }]);
  return spans.map(({ text }) => text).join("");
}

/** Returns the text of a cell with its remark, for outputs that align nothing. */
export function joinCell(cell: TableCell): string {
  if (typeof cell === "string") return cell;
  return cell.remark ? `${cell.text} ${cell.remark}` : cell.text;
}

function toValueCell(cell: TableCell): ValueCell {
  const given = typeof cell === "string" ? { text: cell } : cell;
  return { ...given, text: toSingleLine(given.text) };
}

/** Converts the titles to rows, aligned to the bottom. */
function layOutTitles(head: Table["head"]): string[][] {
  const titles = head.map((title) => [title].flat());
  const height = Math.max(...titles.map(({ length }) => length));
  return Array.from({ length: height }, (_, row) => {
    return titles.map((lines) => lines[row - height + lines.length] ?? "");
  });
}

/** Any value above zero is visible, so that it cannot be mistaken for a missing one. */
function drawBar(fraction: number, width: number): string {
  if (fraction <= 0 || width <= 0) return "";
  const eighths = Math.max(1, Math.round(8 * width * fraction));
  return BLOCKS[7]!.repeat(Math.floor(eighths / 8)) + (BLOCKS[(eighths % 8) - 1] ?? "");
}

function trimEnd(spans: readonly Span[]): Span[] {
  const last = spans.findLastIndex(({ text }) => text.trim() !== "");
  return spans
    .slice(0, last + 1)
    .map((span, i) => (i === last ? { ...span, text: span.text.trimEnd() } : span));
}
