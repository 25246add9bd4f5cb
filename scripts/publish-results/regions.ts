// Writes results into the marked regions of a page. A region lies between the lines
// `<!-- results: NAME -->` and `<!-- end -->`. NAME is an experiment, or `machine` for the
// conditions of the page's experiments.

import { buildLevelTables } from "../../bench/cli/terminal/level-table.ts";
import { listAgeingStudies } from "../../reports/analysis/ageing.ts";
import {
  buildComparisonSets,
  labelResults,
  listReportSubjects,
} from "../../reports/analysis/groups.ts";
import { compareVariants } from "../../reports/analysis/variants.ts";
import {
  formatBytes,
  formatCount,
  formatNanoseconds,
  joinWithConjunction,
} from "../../reports/format.ts";
import type { Result, Row } from "../../reports/model/result.ts";
import { buildAgeingTable } from "../../reports/text/ageing/table.ts";
import { formatMarkdownTable } from "../../reports/text/layout/markdown-table.ts";
import type { Table } from "../../reports/text/layout/table.ts";
import { shortenStoreNames } from "../../reports/text/names/store-names.ts";
import { composeLevelAnswer } from "../../reports/text/quorum/level-answer.ts";
import { findLeadingGrids } from "../../reports/text/quorum/level-grid.ts";
import { composeVariantAnswer } from "../../reports/text/variant-text.ts";
import type { PublishedData } from "./data-files.ts";
import { describeMachine, listDistinct } from "./machine.ts";
import { getEngineName } from "./result-ranking.ts";
import {
  EXPERIMENTS,
  getDataPath,
  getExperimentPath,
  type PublishedExperiment,
} from "./result-tables.ts";
import { buildShareTable } from "./share-table.ts";

const REGION = /^<!-- results: (\S+) -->\n[\s\S]*?^<!-- end -->$/gm;

/** Lists the experiments that have a region in the page. */
export function listPageExperiments(page: string): PublishedExperiment[] {
  return [...page.matchAll(REGION)].flatMap(({ 1: name }) => {
    if (name === "machine") return [];
    const experiment = EXPERIMENTS.find((each) => each.name === name);
    if (experiment === undefined) throw new Error(`a page has a region for the unknown ${name}`);
    return experiment;
  });
}

/** The page must be in `RESULTS_DIR`, to which the links are relative. */
export function fillRegions(
  page: string,
  readData: (experiment: PublishedExperiment) => PublishedData | undefined,
): string {
  const all = listPageExperiments(page).map((experiment) => {
    return { experiment, data: readData(experiment) };
  });
  return page.replaceAll(REGION, (_, name: string) => {
    const own = all.find(({ experiment }) => experiment.name === name);
    const text = own
      ? formatExperiment(own.experiment, own.data?.result)
      : describeMachine(all.flatMap(({ data }) => data ?? []));
    return `<!-- results: ${name} -->\n\n${text}\n\n<!-- end -->`;
  });
}

function formatExperiment(experiment: PublishedExperiment, result: Result | undefined): string {
  const file = `[experiment](${getExperimentPath(experiment)})`;
  if (result === undefined) return `This ${file} has not been measured.`;
  const links = `[Result](${getDataPath(experiment)}) and ${file}`;
  const source = `${links}${describeRuns(result.rows, experiment.table !== "ageing")}.`;
  const method = typeof experiment.table === "string" ? [] : describeMethod(result.rows);
  return [...formatBody(experiment, result), [source, ...method].join(" ")].join("\n\n");
}

/** Returns paragraphs. Except for the shares, they are what the terminal prints for the result. */
function formatBody({ table }: PublishedExperiment, result: Result): string[] {
  if (typeof table !== "string") return [formatTable(buildShareTable(table, result))];
  const subjects = shortenStoreNames(listReportSubjects([result], labelResults([result])));
  const sets = buildComparisonSets([result], subjects);
  if (table === "levels") {
    const grids = findLeadingGrids([result], sets, subjects);
    const sentences = composeLevelAnswer(grids)?.sentences ?? [];
    return [...buildLevelTables(grids).map(formatTable), formatList(sentences)];
  }
  if (table === "ageing") {
    const tables = listAgeingStudies([result], sets).flatMap((it) => buildAgeingTable(it) ?? []);
    return tables.flatMap((each) => [formatTable(each), each.legend]);
  }
  const { families, basis } = composeVariantAnswer(compareVariants(result, subjects, sets)!);
  return [formatList(families.flatMap(({ lines }) => lines)), basis.join(" ")];
}

/** The cells need no escapes, since their only text is from our own experiments. */
function formatTable(table: Table): string {
  return formatMarkdownTable(table, (cell) => cell).join("\n");
}

function formatList(sentences: readonly string[]): string {
  return sentences.map((sentence) => `- ${sentence}`).join("\n");
}

function describeRuns(all: readonly Row[], areTimed: boolean): string {
  const rows = all.filter(({ failure }) => failure === undefined);
  if (rows.length === 0) return "";
  const list = (format: (row: Row) => string) => listDistinct(rows.map(format), " and ");
  const records = list((row) => formatCount(row.records));
  const values = list((row) => formatBytes(row.valueBytes));
  const caches = list((row) => formatBytes(row.cacheBytes));
  const times = rows.map(({ elapsedNs }) => elapsedNs);
  const lengths = [Math.min(...times), Math.max(...times)].map((ns) => formatNanoseconds(ns));
  const runs = `${Math.max(...rows.map(({ run }) => run))} runs each`;
  const length = areTimed ? `, of ${listDistinct(lengths, " to ")}` : "";
  return `: ${records} records with values of ${values}, cache ${caches}; ${runs}${length}`;
}

/** Returns sentences on the runs that had no time slices, or whose rate was still changing. */
function describeMethod(rows: readonly Row[]): string[] {
  const unsliced = rows.filter(({ slices }) => slices === undefined || slices.contradicted);
  const unsteady = rows.filter((row) => row.unsteady?.includes("rate"));
  const describe = (own: readonly Row[]) => {
    if (own.length === rows.length) return "any run";
    const names = [...new Set(own.map((row) => `\`${getEngineName(row)}\``))].sort();
    return `${own.length} of the runs (${joinWithConjunction(names)})`;
  };
  return [
    ...(unsliced.length > 0 ? [`There were no time slices in ${describe(unsliced)}.`] : []),
    ...(unsteady.length > 0 ? [`The rate had not stabilised in ${describe(unsteady)}.`] : []),
  ];
}
