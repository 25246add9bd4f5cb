// Renders a chart in the page: its canvas, its controls, and a placeholder for its data table.

import type { ChartSpec, LineChart } from "../chart-spec.ts";
import { formatBarLabel, wrapLabel } from "../client/label-lines.ts";
import { html, type Markup } from "../html/markup.ts";

/**
 * @param caption a sentence that describes what the chart shows and how it was made, or the id of
 *   a text that describes several charts.
 * @param hasControls false if the chart is driven by shared controls elsewhere on the page.
 */
export function renderChart(
  spec: ChartSpec,
  caption: string | Markup | { readonly sharedId: string },
  hasControls = true,
): Markup {
  const isShared = typeof caption === "object" && "sharedId" in caption;
  const captionId = isShared ? caption.sharedId : `${spec.id}-text`;
  const choices = hasControls && "choices" in spec ? renderChartControls([spec]) : undefined;
  return html`<figure class="chart">
<div class="chart-head"><h3>${spec.title}</h3>${choices}
<button type="button" data-save="${spec.id}" title="Save as SVG"
aria-label="Save ${spec.title} as SVG">SVG</button></div>
<div class="canvas ${spec.kind}" style="${formatSizeProperties(spec)}">
<canvas id="${spec.id}" role="img" aria-label="${spec.title}"
aria-describedby="${captionId}"></canvas></div>
${isShared ? undefined : html`<figcaption id="${captionId}">${caption}</figcaption>`}
${renderTablePlaceholder(spec)}
</figure>`;
}

/**
 * A heat map has no table, since it has too many cells; the interval logs contain its data. A
 * trade-off chart stands beside the table of its data.
 */
function renderTablePlaceholder(spec: ChartSpec): Markup | undefined {
  if (spec.kind === "heat" || spec.kind === "tradeoff") return undefined;
  const placeholder = html`<div class="scroll" tabindex="0" id="${spec.id}-table"></div>`;
  if (spec.kind === "compare") return placeholder;
  return html`<details class="figures"><summary>Data as a table</summary>${placeholder}</details>`;
}

/** The number of characters in one line of a label on a phone. */
const NARROW_CHARS = 18;

/** Returns the CSS custom properties from which the style sheet computes the chart's height. */
function formatSizeProperties(spec: ChartSpec): string {
  if (spec.kind === "bars") {
    const wide = spec.margin !== undefined ? 19 : spec.bars.length > 12 ? 24 : 36;
    const lines = spec.bars.map((bar) => wrapLabel(formatBarLabel(bar), NARROW_CHARS).length);
    const narrow = Math.max(wide, 8 + 15 * Math.max(...lines));
    const height = (bar: number) => `${74 + bar * spec.bars.length}px`;
    return `--wide:${height(wide)};--narrow:${height(narrow)}`;
  }
  if (!("views" in spec)) return "";
  const lines = Math.max(...Object.values(spec.views).map((shown) => shown.length));
  return `--lanes:${computeLanesHeight(spec)}px;--legend:${Math.max(0, lines - 4)}`;
}

/** Returns the maximum height of a chart's event lanes in pixels, or 0 if it has no events. */
function computeLanesHeight(spec: LineChart): number {
  const counts = Object.values(spec.lanes?.views ?? {}).map((shown) => shown.length);
  const maxLanes = Math.max(0, ...counts);
  return maxLanes === 0 ? 0 : 6 + 18 * maxLanes;
}

type ControlledChart = Extract<ChartSpec, { choices: unknown }>;

/** Renders the choice of the run for charts that have no other choice. */
export function renderRunControl(specs: readonly LineChart[]): Markup {
  return html`<div class="controls">${renderSelects(specs)}</div>`;
}

function renderSelects(specs: readonly ControlledChart[]): (Markup | undefined)[] {
  const [spec] = specs as [(typeof specs)[number]];
  const ids = specs.map(({ id }) => id).join(" ");
  const stackIds = "stack" in spec ? spec.stack?.ids : undefined;
  return spec.choices.map((choice, index) => {
    const sharedBy = choice.name === "Run" ? stackIds : undefined;
    if (sharedBy !== undefined && sharedBy[0] !== spec.id) return undefined;
    const targets = sharedBy?.join(" ") ?? ids;
    const options = choice.options.map((name, i) => {
      const selected = i === choice.initial ? html` selected` : undefined;
      return html`<option value="${i}"${selected}>${name}</option>`;
    });
    return html`<label>${choice.name}
<select data-chart="${targets}" data-choice="${index}">${options}</select></label>`;
  });
}

/** Renders one set of controls for the given charts, which must all offer the same choices. */
export function renderChartControls(specs: readonly ControlledChart[]): Markup {
  const spec = specs[0]!;
  const ids = specs.map(({ id }) => id).join(" ");
  const selects = renderSelects(specs);
  // A log scale is not useful for percentages, and a heat map's axis is fixed to its bands.
  if (spec.kind === "heat" || spec.y === "percent") {
    return html`<div class="controls">${selects}</div>`;
  }
  const checked = spec.yLog ? html` checked` : undefined;
  const log = html`<label>
<input type="checkbox" data-chart="${ids}" data-choice="log"${checked}> log scale</label>`;
  return html`<div class="controls">${selects}${log}</div>`;
}
