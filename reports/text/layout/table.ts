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
  return formatTables([table], width)[0]!;
}

/**
 * Like `formatTable`, for tables with the same columns, which get the same widths in all of them.
 * The bars of each table have a scale of their own, and follow the last column that has any.
 */
export function formatTables(tables: readonly Table[], width = PLAIN_WIDTH): Span[][][] {
  const grids = tables.map(({ head, rows, textColumns = [0] }) => {
    const titles = layOutTitles(head);
    const cells = [...titles, ...rows].map((row) => row.map(toValueCell));
    const bars = cells.flat().flatMap(({ bar }) => bar ?? []);
    return { cells, titleCount: titles.length, textColumns, bars: bars.length > 1 ? bars : [] };
  });
  const all = grids.flatMap(({ cells }) => cells);
  const columns = (all[0] ?? []).map((_, i) => ({
    width: Math.max(...all.map((row) => row[i]!.text.length)),
    hasMarks: all.some((row) => row[i]!.mark !== undefined),
    remarkWidth: Math.max(...all.map((row) => row[i]!.remark?.length ?? 0)),
  }));
  const used = columns.reduce((sum, column) => {
    const extra = (column.hasMarks ? 2 : 0) + (column.remarkWidth && column.remarkWidth + 1);
    return sum + column.width + extra + GAP.length;
  }, 0);
  const barWidth = Math.min(BAR_WIDTH.max, width - used);
  const barred = grids.flatMap(({ cells, bars }) => (bars.length > 0 ? cells : []));
  const barColumn = columns.findLastIndex((_, i) =>
    barred.some((row) => row[i]!.bar !== undefined),
  );
  return grids.map(({ cells, titleCount, textColumns, bars }) => {
    const largest = bars.reduce((max, bar) => Math.max(max, bar), 0);
    return cells.map((row, rowIndex) => {
      const { bar = 0, mark: barMark } = row.find((cell) => cell.bar !== undefined) ?? {};
      const blocks = drawBar(largest > 0 ? bar / largest : 0, barWidth).padEnd(barWidth);
      const barStyle = barMark === undefined ? "cyan" : MARKS[barMark].style;
      const spans = row.flatMap(({ text, mark, remark = "" }, i): Span[] => {
        const column = columns[i]!;
        const padded = text[textColumns.includes(i) ? "padEnd" : "padStart"](column.width);
        const aligned = i === 0 ? padded : GAP + padded;
        const { text: symbol = " ", style } = mark === undefined ? {} : MARKS[mark];
        return [
          { text: aligned, style: rowIndex < titleCount ? "bold" : style },
          ...(column.hasMarks ? [{ text: ` ${symbol}`, style }] : []),
          ...(column.remarkWidth > 0 ? [{ text: ` ${remark.padEnd(column.remarkWidth)}` }] : []),
          ...(i === barColumn && barWidth >= BAR_WIDTH.min
            ? [{ text: GAP + blocks, style: barStyle }]
            : []),
        ];
      });
      return trimEnd(spans);
    });
  });
}

/** Whether no line is longer than `width`. */
export function fitsWidth(lines: readonly TextLine[], width: number): boolean {
  return lines.every((line) => toPlainText([line]).trimEnd().length <= width);
}

/** Returns the lines of `formatTable` without their styles. */
export function formatPlainTable(table: Table): string[] {
  return formatTable(table).map((spans) => spans.map(({ text }) => text).join(""));
}

/** Explains the marks that occur in the tables: on one line if that fits, or else one on each. */
export function formatLegend(
  tables: readonly Table[],
  meanings: Readonly<Partial<Record<Mark, string>>>,
  width = PLAIN_WIDTH,
): TextLine[] {
  const cells = tables.flatMap(({ rows }) => rows.flat().map(toValueCell));
  const entries = (["best", "ahead", "rival"] as const)
    .filter((mark) => cells.some((cell) => cell.mark === mark))
    .map((mark) => [MARKS[mark], { text: ` ${meanings[mark]}   ` }]);
  const isSingle = entries.length > 0 && fitsWidth([entries.flat()], width);
  return (isSingle ? [entries.flat()] : entries).map(trimEnd);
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
