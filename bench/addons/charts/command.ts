// `ringbench charts RESULT`: exports the charts of a result's report as files for use in a paper.

import fs from "node:fs";
import path from "node:path";
import { Command } from "commander";
import { saveDerivedFile } from "../../../engines/storage/save-file.ts";
import {
  createPaperChart,
  listInitialOptions,
  listSeriesNames,
} from "../../../reports/addons/charts/chart-labels.ts";
import { nameCharts } from "../../../reports/addons/charts/chart-names.ts";
import { formatChartPointsCsv } from "../../../reports/addons/charts/chart-points.ts";
import type { DrawnChart } from "../../../reports/addons/charts/draw-charts.ts";
import type { Metric } from "../../../reports/analysis/metrics/metric.ts";
import { findMetric, listStepMetrics, METRICS } from "../../../reports/analysis/metrics/metrics.ts";
import { listStepNames } from "../../../reports/analysis/metrics/steps.ts";
import type { ChartPaths } from "../../../reports/model/commands/written-files.ts";
import type { Result } from "../../../reports/model/result.ts";
import type { ChartSpec } from "../../../reports/page/chart-spec.ts";
import { createMetricCharts, reportCharts } from "../../../reports/page/report-page.ts";
import { parseResult } from "../../../reports/stored/read.ts";
import { quoteInput } from "../../../workloads/nearest.ts";
import { guardCommandOutputs } from "../../cli/command-outputs.ts";
import type { CliContext } from "../../cli/context.ts";
import { parseNumber } from "../../spec/numbers.ts";
import { checkFolder, resolveResultFile } from "../../system/folders.ts";
import { readResultInput } from "../../system/input/input-file.ts";
import { FILE_KINDS } from "../../system/output/file-kinds.ts";
import { shareResult } from "../../system/redaction.ts";
import { explainStepMetric } from "../../system/step-names.ts";
import { UsageError } from "../../system/usage.ts";

const EXAMPLE = `
Examples:
  $ ringbench charts results/values --out paper/
  $ ringbench charts results/values --out paper/ --figure "Write amplification" --width 178mm
  $ ringbench charts results/values --out paper/ --only percentile --label "lsm=Our engine"

Each chart is written as SVG, PDF and CSV (line, setting, median, lowest, highest, problem).
Each file has a name that says what it shows, and a copy with a short name such as sweep-1.pdf.
In a two-column paper, a column is about 85 mm wide and the full page 178 mm.`;

interface ChartsFlags {
  readonly out: string;
  readonly width: string;
  readonly height?: string;
  /** Name or title of the metric to chart. */
  readonly figure?: string;
  readonly only?: string;
  readonly xLabel?: string;
  readonly yLabel?: string;
  readonly label?: string[];
  readonly font?: string;
  readonly json?: true;
}

interface NamedChart {
  readonly spec: ChartSpec;
  /** The file name, without an extension. */
  readonly name: string;
}

export function createChartsCommand(context: CliContext): Command {
  return new Command("charts")
    .argument("<result>", "a result folder, or its JSON file")
    .requiredOption("--out <dir>", "output folder")
    .option(
      "--figure <name>",
      'chart only this metric, by name or title: p99, "Write amplification"',
    )
    .option("--only <text>", "write only the charts whose file name contains this text")
    .option("--width <mm>", "width of each chart", "85mm")
    .option("--height <mm>", "height of each chart (default: as its content needs)")
    .option("--x-label <text>", "title of the horizontal axis")
    .option("--y-label <text>", "title of the vertical axis")
    .option(
      "--label <name=text>",
      "label of a line or bar; may be repeated",
      (value: string, previous: string[] = []) => [...previous, value],
    )
    .option("--font <family>", "an installed font (default: Helvetica, Arial or Liberation Sans)")
    .option("--json", "print the file paths as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action((resultPath: string, _, command: Command) => writeCharts(context, resultPath, command));
}

const EXTENSIONS = ["svg", "pdf", "csv"] as const;

async function writeCharts(
  context: CliContext,
  resultPath: string,
  command: Command,
): Promise<void> {
  const flags = command.opts<ChartsFlags>();
  const widthMm = parseMillimetres("--width", flags.width, 40);
  const heightMm =
    flags.height === undefined ? undefined : parseMillimetres("--height", flags.height, 20);
  checkFolder("--out", flags.out);
  const charts = listCharts(resolveResultFile(resultPath), flags);
  const stems = new Set(charts.flatMap(({ spec, name }) => [spec.id, name]));
  const entries = [...stems].flatMap((stem) =>
    EXTENSIONS.map((extension) => ({ name: `${stem}.${extension}`, kind: FILE_KINDS[extension] })),
  );
  await guardCommandOutputs(command, [{ label: "--out", dir: flags.out, entries }]);
  const series = parseSeriesLabels(flags.label ?? [], charts);
  const labels = { xTitle: flags.xLabel, yTitle: flags.yLabel, series };
  const drawing = await import("../../../reports/addons/charts/draw-charts.ts");
  const { font } = flags;
  if (font !== undefined && !(await drawing.isFontInstalled(font))) {
    const hint = "install it, or name an installed family (`fc-list : family` lists them)";
    throw new UsageError(`--font ${quoteInput(font)} is not installed: ${hint}`);
  }
  const labelled = charts.map(({ spec }) => createPaperChart(spec, labels));
  const drawn = await drawing.drawCharts(labelled, { widthMm, heightMm, font });
  const paths = saveCharts(flags.out, charts, drawn);
  const lines = flags.json ? [JSON.stringify(paths)] : [...paths.files, ...paths.namedFiles];
  context.out(`${lines.join("\n")}\n`);
  for (const warning of listWarnings(charts, drawn, drawing.PLOT_SHARE_MIN)) context.warn(warning);
}

function parseMillimetres(flag: string, text: string, min: number): number {
  return parseNumber(flag, text.replace(/\s*mm$/, ""), { min, max: 1000 });
}

/** Returns the charts that the flags select. Throws UsageError if there are none. */
function listCharts(file: string, { figure, only = "" }: ChartsFlags): NamedChart[] {
  const result = shareResult(parseResult(readResultInput(file), file));
  // Comparison charts are interactive (the reader picks the two sides), so they are not exported.
  const drawable = reportCharts([result]).filter(({ kind }) => kind !== "compare");
  if (drawable.length === 0) {
    throw new UsageError(`${file} has no charts: it contains no measurements`);
  }
  const specs = figure === undefined ? drawable : selectCharts(figure, drawable, result);
  const names = nameCharts(specs, result);
  const charts = specs.map((spec, index) => ({ spec, name: names[index]! }));
  const selected = charts.filter(({ spec, name }) => {
    return [name, spec.id].some((fileName) => fileName.includes(only.toLowerCase()));
  });
  if (selected.length > 0) return selected;
  const hint = `use a part of ${names.join(", ")}`;
  throw new UsageError(`--only ${quoteInput(only)} matches no chart: ${hint}`);
}

/** A name may contain `=` itself, so each argument is matched against the known names. */
function parseSeriesLabels(args: readonly string[], charts: readonly NamedChart[]) {
  const names = [...new Set(charts.flatMap(({ spec }) => listSeriesNames(spec)))];
  const longestFirst = names.toSorted((a, b) => b.length - a.length);
  const labels = args.map((arg) => {
    const name = longestFirst.find((candidate) => arg.startsWith(`${candidate}=`));
    if (name !== undefined) return [name, arg.slice(name.length + 1)] as const;
    const hint = `write NAME=TEXT, where NAME is one of ${JSON.stringify(names).slice(1, -1)}`;
    throw new UsageError(`--label ${quoteInput(arg)} names no line or bar: ${hint}`);
  });
  return new Map(labels);
}

/** Writes each file twice, under a short name and under one that says what it shows. */
function saveCharts(
  dir: string,
  charts: readonly NamedChart[],
  drawn: readonly DrawnChart[],
): ChartPaths {
  const paths = { files: [] as string[], namedFiles: [] as string[] };
  fs.mkdirSync(dir, { recursive: true });
  for (const [index, { spec, name }] of charts.entries()) {
    const { svg, pdf } = drawn[index]!;
    const csv = formatChartPointsCsv(spec, listInitialOptions(spec));
    for (const [extension, content] of Object.entries({ svg, pdf, csv })) {
      if (content === undefined) continue;
      const file = path.join(dir, `${spec.id}.${extension}`);
      const namedFile = path.join(dir, `${name}.${extension}`);
      saveDerivedFile(file, content);
      saveDerivedFile(namedFile, content);
      paths.files.push(file);
      paths.namedFiles.push(namedFile);
    }
  }
  return paths;
}

function listWarnings(
  charts: readonly NamedChart[],
  drawn: readonly DrawnChart[],
  plotShareMin: number,
): string[] {
  const warnings: string[] = [];
  const warn = (isAffected: (chart: DrawnChart) => boolean, problem: string, hint: string) => {
    const [first, ...others] = charts.filter((_, index) => isAffected(drawn[index]!));
    const more = others.length === 0 ? "" : ` and ${others.length} more`;
    if (first !== undefined) warnings.push(`warning: ${problem} in ${first.name}${more}: ${hint}`);
  };
  const missing = [...new Set(drawn.flatMap((chart) => chart.missingCharacters))].map((text) => {
    return `${text} (U+${text.codePointAt(0)!.toString(16).toUpperCase().padStart(4, "0")})`;
  });
  const labelFlags = "--label, --x-label or --y-label";
  warn(
    ({ missingCharacters }) => missingCharacters.length > 0,
    `the font lacks ${missing.join(", ")}`,
    `install a font that has them and name it with --font, or replace them with ${labelFlags}`,
  );
  warn(
    ({ isShortened }) => isShortened,
    "text was shortened",
    `set shorter text with ${labelFlags}, or raise --width or --height`,
  );
  warn(
    ({ plotShare }) => plotShare < plotShareMin,
    `the plot has less than ${100 * plotShareMin} % of the area`,
    `raise --width or --height, or set shorter text with ${labelFlags}`,
  );
  return warnings;
}

/**
 * Returns the charts of the metric `name`, with the name appended to their ids. Throws UsageError
 * if there are none.
 */
function selectCharts(name: string, specs: readonly ChartSpec[], result: Result): ChartSpec[] {
  const sweeps = specs.flatMap((spec) => {
    return spec.kind === "sweep" && spec.choices.length > 0 ? [spec] : [];
  });
  const titled = sweeps.flatMap((spec) => {
    const initial = spec.choices[0]!.options.indexOf(name);
    return initial < 0 ? [] : [{ ...spec, choices: [{ ...spec.choices[0]!, initial }] }];
  });
  const metric = findChartMetric(name, result);
  const found =
    titled.length > 0 || metric === undefined ? titled : createMetricCharts(result, metric);
  const suffix = name.toLowerCase().replace(/[^a-z\d]+/g, "-");
  if (found.length > 0) return found.map((spec) => ({ ...spec, id: `${spec.id}-${suffix}` }));
  const stepProblem = explainStepMetric(name, listStepNames(result.rows));
  if (stepProblem !== undefined) throw new UsageError(stepProblem);
  const known = [...METRICS, ...listStepMetrics(result.rows, ["p99"])].filter((candidate) => {
    return createMetricCharts(result, candidate).length > 0;
  });
  const all = known
    .map((candidate) => `${candidate.name} (${quoteInput(candidate.title)})`)
    .join(", ");
  throw new UsageError(`no chart shows the metric ${quoteInput(name)}: use one of ${all}`);
}

function findChartMetric(name: string, { rows }: Result): Metric | undefined {
  return (
    [...METRICS, ...listStepMetrics(rows)].find(({ title }) => title === name) ?? findMetric(name)
  );
}
