// How throughput depends on the size of the memory, beside what was read from the device: so that
// everybody sees whether the disk was measured. And how the costs grow with the data.

import type { Subject } from "../analysis/groups.ts";
import type { Choice, CurvePoint } from "../model/choice.ts";
import { growthTable } from "../text/choice-growth.ts";
import { chartFigure } from "./chart-figure.ts";
import type { LineChart } from "./chart-spec.ts";
import { html, type Markup } from "./markup.ts";
import { sweepChart } from "./sweep-section.ts";

interface MemorySection {
  readonly markup: Markup;
  readonly charts: readonly LineChart[];
}

/** Empty for choices under a single bound, and with one size of the data. */
export function memorySections(
  subjects: readonly Subject[],
  choices: Readonly<Record<string, Choice>> = {},
): MemorySection {
  const charts = Object.entries(choices).flatMap(([name, { curve = [] }], i) => {
    const title = Object.keys(choices).length === 1 ? "" : `, ${name}`;
    return curve.length === 0 ? [] : [chartOf(curve, subjects, `memory${i || ""}`, title)];
  });
  const caption =
    "The memory holds the engine and the pages of its files. Where nothing was read " +
    "from the device, the disk was not measured. Rates of writes include compactions.";
  const sections = charts.map((chart) => html`<section>${chartFigure(chart, caption)}</section>`);
  const grown = Object.entries(choices).map(([name, choice]) => {
    return growthSection(choice, Object.keys(choices).length === 1 ? "" : `, ${name}`);
  });
  return { markup: html`${sections}${grown}`, charts };
}

function growthSection(choice: Choice, title: string): Markup | undefined {
  const table = growthTable(choice);
  if (table === undefined) return undefined;
  const [[first, ...titles] = [], ...lines] = table.cells;
  const rows = lines.map(([engine, ...cells]) => {
    const figures = cells.map((cell) => html`<td class="n">${cell}</td>`);
    return html`<tr><th scope="row">${engine}</th>${figures}</tr>`;
  });
  return html`<section><h2>With more data${title}</h2>
<div class="scroll" tabindex="0"><table>
<thead><tr><th>${first}</th>${titles.map((each) => html`<th class="n">${each}</th>`)}</tr></thead>
<tbody>${rows}</tbody></table></div><p>${table.note}</p></section>`;
}

function chartOf(
  curve: readonly CurvePoint[],
  subjects: readonly Subject[],
  id: string,
  title: string,
): LineChart {
  const once = (value: number | undefined) => {
    return value === undefined ? undefined : { median: value, min: value, max: value, count: 1 };
  };
  return sweepChart({
    id,
    title: `By limit of the memory${title}`,
    setting: "memoryBytes",
    initial: 0,
    figures: [
      { name: "Operations per second", unit: "rate" },
      { name: "Read from the device per operation", unit: "bytes" },
    ],
    lines: [...Map.groupBy(curve, ({ engine }) => engine)].map(([engine, own]) => ({
      label: engine,
      slot: subjects.find(({ name }) => name === engine)?.slot ?? -1,
      points: own
        .toSorted((a, b) => a.memoryBytes - b.memoryBytes)
        .map(({ memoryBytes, opsPerSec, deviceBytesRead }) => {
          return { x: memoryBytes, figures: [once(opsPerSec), once(deviceBytesRead)] };
        }),
    })),
  });
}
