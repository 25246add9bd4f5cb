// Renders a table as HTML. Every `Table` can be rendered, and a page may add markup, spans and
// groups of rows. Text is escaped.

import type { Table } from "../../text/layout/table.ts";
import { html, Markup } from "./markup.ts";

type Content = Markup | string | number | undefined;

interface Cell {
  readonly text: Content;
  /** Replaces the class that aligns the column: `t` for text cells, `n` for titles of numbers. */
  readonly class?: string | undefined;
  readonly tooltip?: string | undefined;
  readonly colspan?: number;
  /** Only for the last cells of a row. The rows below leave them out. */
  readonly rowspan?: number;
}

export type PageCell = Content | Cell;

/** A cell, the lines of a title, or a title above those of several columns. */
type Title = PageCell | readonly string[] | TitleGroup;

interface TitleGroup {
  readonly text: string;
  readonly titles: readonly string[];
}

export type PageRow =
  | readonly PageCell[]
  | {
      readonly cells: readonly PageCell[];
      readonly class?: string | undefined;
      readonly [name: `data-${string}`]: string;
    };

/** Rows that belong together. A group without rows is omitted. */
export interface RowGroup {
  /** Fills the first column of all rows, so their cells begin in the second. */
  readonly title?: Content;
  /** A line above the rows. */
  readonly heading?: Content;
  readonly rows: readonly PageRow[];
}

interface PageTable extends Table<Title, readonly PageRow[] | readonly RowGroup[]> {
  readonly caption?: string;
  readonly class?: string;
  readonly id?: string;
  /** The name that screen readers give the scrolling area. */
  readonly label?: string;
  /** Whether the first cell of each row is its header. Default: true. */
  readonly hasRowHeaders?: boolean;
  /** Whether the table scrolls sideways if it is too wide. Default: true. */
  readonly scrolls?: boolean;
}

export function renderTable(table: PageTable): Markup {
  const { rows, id, label, scrolls = true } = table;
  const caption = table.caption && html`<caption>${table.caption}</caption>`;
  const bodies = isGrouped(rows) ? rows.filter((group) => group.rows.length > 0) : [{ rows }];
  const markup = html`<table${renderAttributes({ class: table.class, id })}>${caption}
${renderHead(table)}${bodies.map((group) => renderBody(group, table))}</table>`;
  const name = renderAttributes({ role: label && "group", "aria-label": label });
  return scrolls ? html`<div class="scroll" tabindex="0"${name}>${markup}</div>` : markup;
}

function renderHead({ head, textColumns = [0] }: PageTable): Markup | undefined {
  if (head.length === 0) return undefined;
  const hasGroups = head.some(isTitleGroup);
  let column = 0;
  const renderTitle = (title: PageCell, span?: { rowspan: number }) => {
    const alignment = textColumns.includes(column++) ? undefined : "n";
    const cell = { class: alignment, ...span, ...toCell(title) };
    // A header without text would mean nothing to a screen reader.
    return renderCell(cell.text === undefined ? "td" : "th", cell);
  };
  const lower: Markup[] = [];
  const upper = head.map((title) => {
    if (!isTitleGroup(title)) {
      const cell = isList(title) ? joinLines(title) : title;
      return renderTitle(cell, hasGroups ? { rowspan: 2 } : undefined);
    }
    lower.push(...title.titles.map((each) => renderTitle(each)));
    return renderCell("th", { text: title.text, class: "span", colspan: title.titles.length });
  });
  return html`<thead><tr>${upper}</tr>${hasGroups ? html`<tr>${lower}</tr>` : ""}</thead>`;
}

function renderBody({ title, heading, rows }: RowGroup, table: PageTable): Markup {
  const { head, textColumns = [0], hasRowHeaders = true } = table;
  const lines = rows.map((row, rowIndex) => {
    const { cells, ...attributes } = isList(row) ? { cells: row } : row;
    let column = title === undefined ? 0 : 1;
    const rendered = cells.map(toCell).map((cell, i) => {
      const alignment = textColumns.includes(column) ? "t" : undefined;
      column += cell.colspan ?? 1;
      return hasRowHeaders && i === 0
        ? renderCell("th", cell, "row")
        : renderCell("td", { class: alignment, ...cell });
    });
    if (rowIndex === 0 && title !== undefined)
      rendered.unshift(renderCell("th", { text: title, rowspan: rows.length }, "rowgroup"));
    return html`<tr${renderAttributes(attributes)}>${rendered}</tr>\n`;
  });
  const colspan = head.flatMap((each) => (isTitleGroup(each) ? each.titles : "")).length;
  const top = heading && html`<tr>${renderCell("th", { text: heading, colspan }, "rowgroup")}</tr>`;
  return html`<tbody>${top}${lines}</tbody>`;
}

function renderCell(tag: "th" | "td", cell: Cell, scope?: string): Markup {
  const { text, tooltip: title, colspan, rowspan } = cell;
  const attributes = renderAttributes({ scope, class: cell.class, title, colspan, rowspan });
  return html`<${tag}${attributes}>${text}</${tag}>`;
}

/** Omits attributes that are undefined or empty. */
function renderAttributes(attributes: Record<string, string | number | undefined>): Markup[] {
  return Object.entries(attributes).flatMap(([name, value]) => {
    return value ? html` ${name}="${value}"` : [];
  });
}

function joinLines([first, ...more]: readonly string[]): Markup {
  return html`${first}${more.map((line) => html` <br>${line}`)}`;
}

function toCell(cell: PageCell): Cell {
  return typeof cell === "object" && !(cell instanceof Markup) ? cell : { text: cell };
}

/** `Array.isArray` does not narrow to read-only arrays. */
function isList(value: unknown): value is readonly unknown[] {
  return Array.isArray(value);
}

function isTitleGroup(title: Title): title is TitleGroup {
  return typeof title === "object" && "titles" in title;
}

function isGrouped(rows: PageTable["rows"]): rows is readonly RowGroup[] {
  return rows.some((row) => "rows" in row);
}
