// `ringbench charts RESULT`: exports the charts of a result's report as files for use in a paper.

import fs from "node:fs";
import path from "node:path";
import { Command } from "commander";
import { saveDerivedFile } from "../../../engines/storage/save-file.ts";
import {
  findMetric,
  METRICS,
  type Metric,
  SETTLED_OPS_PER_SEC,
} from "../../../reports/analysis/metrics.ts";
import { formatChartPointsCsv } from "../../../reports/files/chart-points.ts";
import { parseResult, type Result } from "../../../reports/model/result.ts";
import type { ChartPaths } from "../../../reports/model/written-files.ts";
import type { ChartSpec } from "../../../reports/page/chart-spec.ts";
import { createMetricCharts, reportCharts } from "../../../reports/page/report-page.ts";
import { quoteInput } from "../../../workloads/nearest.ts";
import { parseNumber } from "../../spec/numbers.ts";
import { checkFolder, resolveResultFile } from "../../system/folders.ts";
import { readInput } from "../../system/input-file.ts";
import { UsageError } from "../../system/usage.ts";
import type { CliContext } from "../context.ts";

const EXAMPLE = `
Examples:
  $ ringbench charts results/values --out paper/
  $ ringbench charts results/values --out paper/ --figure "Write amplification" --width 178mm

Each chart is written as SVG, PDF and CSV (line, setting, median, lowest, highest, problem).
In a two-column paper, a column is about 85 mm wide and the full page 178 mm.`;

interface ChartsFlags {
  readonly out: string;
  readonly width: string;
  /** Name or title of the metric to chart. */
  readonly figure?: string;
  readonly json?: true;
}

export function createChartsCommand(context: CliContext): Command {
  return new Command("charts")
    .argument("<result>", "a result folder, or its JSON file")
    .requiredOption("--out <dir>", "output folder")
    .option("--width <mm>", "width of each chart", "85mm")
    .option(
      "--figure <name>",
      'chart only this metric, by name or title: p99, "Write amplification"',
    )
    .option("--json", "print the file paths as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action((resultPath: string, flags: ChartsFlags) => writeCharts(context, resultPath, flags));
}

async function writeCharts(
  context: CliContext,
  resultPath: string,
  flags: ChartsFlags,
): Promise<void> {
  const widthMm = parseNumber("--width", flags.width.replace(/\s*mm$/, ""), { min: 40, max: 1000 });
  checkFolder("--out", flags.out);
  const file = resolveResultFile(resultPath);
  const result = parseResult(readInput(file), file);
  const all = reportCharts([result]);
  // Comparison charts are interactive (the reader picks the two sides), so they are not exported.
  const drawable = all.filter(({ kind }) => kind !== "compare");
  if (drawable.length === 0) {
    throw new UsageError(`${file} has no charts: it contains no measurements`);
  }
  const specs =
    flags.figure === undefined ? drawable : selectCharts(flags.figure, drawable, result);
  const { drawCharts } = await import("../../../reports/files/draw-charts.ts");
  const options = specs.map((spec) => {
    return "choices" in spec ? spec.choices.map(({ initial }) => initial) : [];
  });
  const drawn = await drawCharts(specs, options, widthMm);
  fs.mkdirSync(flags.out, { recursive: true });
  const paths = drawn.flatMap(({ svg, pdf }, i) => {
    const contents = { svg, pdf, csv: formatChartPointsCsv(specs[i]!, options[i]!) };
    return Object.entries(contents).flatMap(([extension, content]) => {
      if (content === undefined) return [];
      const target = path.join(flags.out, `${specs[i]!.id}.${extension}`);
      saveDerivedFile(target, content);
      return [target];
    });
  });
  const document: ChartPaths = { files: paths };
  context.out(flags.json ? `${JSON.stringify(document)}\n` : `${paths.join("\n")}\n`);
}

/**
 * Returns the charts of the metric `name`, with the name appended to their ids. Throws UsageError
 * if there are none.
 */
function selectCharts(name: string, specs: readonly ChartSpec[], result: Result): ChartSpec[] {
  const sweeps = specs.flatMap((spec) => (spec.kind === "sweep" ? [spec] : []));
  const titled = sweeps.flatMap((spec) => {
    const initial = spec.choices[0]!.options.indexOf(name);
    return initial < 0 ? [] : [{ ...spec, choices: [{ ...spec.choices[0]!, initial }] }];
  });
  const metric = findChartMetric(name);
  const found =
    titled.length > 0 || metric === undefined ? titled : createMetricCharts(result, metric);
  const suffix = name.toLowerCase().replace(/[^a-z\d]+/g, "-");
  if (found.length > 0) return found.map((spec) => ({ ...spec, id: `${spec.id}-${suffix}` }));
  const known = METRICS.filter((candidate) => createMetricCharts(result, candidate).length > 0);
  const all = known
    .map((candidate) => `${candidate.name} (${quoteInput(candidate.title)})`)
    .join(", ");
  throw new UsageError(`no chart shows the metric ${quoteInput(name)}: use one of ${all}`);
}

function findChartMetric(name: string): Metric | undefined {
  // This was the metric's title in earlier releases.
  if (name === "Operations per second, compacted") return SETTLED_OPS_PER_SEC;
  return METRICS.find(({ title }) => title === name) ?? findMetric(name);
}
