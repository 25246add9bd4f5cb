// Shows how throughput depends on the memory limit, together with the bytes read from the device,
// so that readers can see whether the benchmark reached the disk. Also shows how costs grow with
// the data size.

import { removeBindingMarks } from "../../analysis/bindings.ts";
import type { Subject } from "../../analysis/groups.ts";
import { mayOweCompactions } from "../../analysis/unreclaimed.ts";
import type { Choice } from "../../model/choice.ts";
import { buildGrowthTable } from "../../text/choice/growth.ts";
import type { LineChart } from "../chart-spec.ts";
import { renderChart } from "../charts/chart-markup.ts";
import { html, type Markup } from "../html/markup.ts";
import { renderTable } from "../html/table.ts";
import { createSweepChart } from "./sweep-section.ts";

interface MemorySection {
  readonly markup: Markup;
  readonly charts: readonly LineChart[];
}

/**
 * Renders the charts and tables of each workload's engine recommendation (`choices`). Renders
 * nothing for a workload that was measured with a single memory limit and data size.
 */
export function renderMemorySections(
  subjects: readonly Subject[],
  choices: Readonly<Record<string, Choice>> = {},
): MemorySection {
  const charts = Object.entries(choices).flatMap(([name, choice], i) => {
    const title = Object.keys(choices).length === 1 ? "" : `, ${name}`;
    const id = `memory${i || ""}`;
    return choice.curve?.length ? [createMemoryChart(choice, subjects, id, title)] : [];
  });
  const caption =
    "The memory limit covers the engine and the page cache for its files. " +
    "Where nothing was read from the device, disk performance was not " +
    "measured.";
  const sections = charts.map((chart) => html`<section>${renderChart(chart, caption)}</section>`);
  const growthSections = Object.entries(choices).map(([name, choice]) => {
    return renderGrowthSection(choice, Object.keys(choices).length === 1 ? "" : `, ${name}`);
  });
  return { markup: html`${sections}${growthSections}`, charts };
}

function renderGrowthSection(choice: Choice, title: string): Markup | undefined {
  const table = buildGrowthTable(choice);
  if (table === undefined) return undefined;
  const [head = [], ...rows] = table.cells;
  return html`<section><h2>Growth with data size${title}</h2>
${renderTable({ head, rows })}<p>${table.note}</p></section>`;
}

function createMemoryChart(
  { curve = [], ratePerSec, rows }: Choice,
  subjects: readonly Subject[],
  id: string,
  title: string,
): LineChart {
  const isFixedRate = ratePerSec !== undefined;
  const toSingleRunSpread = (value: number | undefined) => {
    return value === undefined ? undefined : { median: value, min: value, max: value, count: 1 };
  };
  // All points of a chart must have the same kind of rate.
  const isSettled = curve.every(({ settledOpsPerSec }) => settledOpsPerSec !== undefined);
  const settledScope = mayOweCompactions(rows) ? "after settling" : "compactions included";
  const scope = isSettled ? settledScope : "without compactions";
  const findSubject = (engine: string) =>
    subjects.find(({ name }) => removeBindingMarks(name) === engine);
  return createSweepChart({
    id,
    title: `By memory limit${title}`,
    setting: "memoryBytes",
    initial: 0,
    metrics: [
      isFixedRate
        ? { name: "Response time, p99, where the rate was sustained", unit: "nanoseconds" }
        : { name: `Operations per second, ${scope}`, unit: "rate" },
      { name: "Device reads per operation", unit: "bytes" },
    ],
    lines: [...Map.groupBy(curve, ({ engine }) => engine)].map(([engine, enginePoints]) => ({
      label: findSubject(engine)?.name ?? engine,
      slot: findSubject(engine)?.slot ?? -1,
      points: enginePoints
        .toSorted((a, b) => a.memoryBytes - b.memoryBytes)
        .map(
          ({ memoryBytes, opsPerSec, settledOpsPerSec, p99Ns, deviceBytesRead, driverShare }) => {
            const rate = isSettled ? settledOpsPerSec : opsPerSec;
            return {
              x: memoryBytes,
              driverShares: [driverShare],
              metrics: [
                toSingleRunSpread(isFixedRate ? p99Ns : rate),
                toSingleRunSpread(deviceBytesRead),
              ],
            };
          },
        ),
    })),
  });
}
