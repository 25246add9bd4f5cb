import { expect, test } from "vitest";
import { html } from "../../reports/page/html/markup.ts";
import { renderTable } from "../../reports/page/html/table.ts";
import { formatMarkdownTable } from "../../reports/text/layout/markdown-table.ts";
import { formatPlainTable, type Table } from "../../reports/text/layout/table.ts";

const TABLE: Table = {
  head: ["store", ["p99", "<ms>"], "note"],
  rows: [
    ["a|b", { text: "1.5" }, "<i>\x1b"],
    ["c", "20", "*x*\ny"],
  ],
  textColumns: [0, 2],
};

const render = (table: Parameters<typeof renderTable>[0]) =>
  renderTable(table).text.replaceAll("\n<", "<");

test("one table is aligned and escaped for the terminal, Markdown and HTML", () => {
  expect(formatPlainTable(TABLE)).toEqual([
    "        p99",
    "store  <ms>  note",
    "a|b     1.5  <i>\\u001b",
    "c        20  *x* y",
  ]);
  expect(formatMarkdownTable(TABLE)).toEqual([
    "| store | p99 &lt;ms&gt; | note |",
    "| --- | --: | --- |",
    "| a\\|b | 1.5 | &lt;i&gt;\\\\u001b |",
    "| c | 20 | \\*x\\* y |",
  ]);
  expect(render(TABLE)).toBe(
    '<div class="scroll" tabindex="0"><table><thead>' +
      '<tr><th>store</th><th class="n">p99 <br>&lt;ms&gt;</th><th>note</th></tr></thead><tbody>' +
      '<tr><th scope="row">a|b</th><td>1.5</td><td class="t">&lt;i&gt;\\u001b</td></tr>' +
      '<tr><th scope="row">c</th><td>20</td><td class="t">*x*\ny</td></tr></tbody></table></div>',
  );
});

test("a table without titles has no head", () => {
  const table = { head: [], rows: [["a", "1"]] };
  expect(formatPlainTable(table)).toEqual(["a  1"]);
  expect(render(table)).not.toContain("<thead>");
});

test("cells keep the alignment of their column after groups and spans", () => {
  const first = [html`<b>a</b>`, { text: "none", colspan: 2 }, { text: "os", rowspan: 2 }];
  const rows = [{ class: "total", cells: first }, ["b", 0, { text: 2, tooltip: '"' }]];
  const table = render({
    caption: "<c>",
    head: ["store", "step", { text: "latency", titles: ["p50", "p99"] }, "level"],
    rows: [{ heading: "all", title: "lsm", rows }, { rows: [] }],
    textColumns: [0, 1, 4],
    scrolls: false,
  });
  expect(table).toBe(
    '<table><caption>&lt;c&gt;</caption><thead><tr><th rowspan="2">store</th>' +
      '<th rowspan="2">step</th><th class="span" colspan="2">latency</th>' +
      '<th rowspan="2">level</th></tr><tr><th class="n">p50</th><th class="n">p99</th></tr>' +
      '</thead><tbody><tr><th scope="rowgroup" colspan="5">all</th></tr>' +
      '<tr class="total"><th scope="rowgroup" rowspan="2">lsm</th><th scope="row"><b>a</b></th>' +
      '<td colspan="2">none</td><td class="t" rowspan="2">os</td></tr>' +
      '<tr><th scope="row">b</th><td>0</td><td title="&quot;">2</td></tr></tbody></table>',
  );
});
