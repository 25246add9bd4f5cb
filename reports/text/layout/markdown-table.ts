// Formats a table in GitHub Flavored Markdown.

import { escapeMarkdownLine } from "./plain-text.ts";
import { joinCell, type Table } from "./table.ts";

/**
 * Returns the lines of the table.
 *
 * @param toMarkdown converts a cell. Replace it only if all cells are trusted Markdown already.
 */
export function formatMarkdownTable(table: Table, toMarkdown = escapeMarkdownLine): string[] {
  const { head, rows, textColumns = [0] } = table;
  const titles = head.map((title) => [title].flat().join(" "));
  const rule = head.map((_, i) => (textColumns.includes(i) ? "---" : "--:"));
  return [titles, rule, ...rows].map((row) => {
    const cells = row.map((cell) => toMarkdown(joinCell(cell)));
    return `| ${cells.join(" | ")} |`;
  });
}
