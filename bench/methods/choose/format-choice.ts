// Formats a `Choice`, the outcome of `ringbench choose`, as text: the recommendation, a row per
// engine, and the reason why each other engine was not recommended.

import {
  type ChoiceColumn,
  listChoiceColumns,
  TRIALS_COLUMN,
} from "../../../reports/analysis/choice-metrics.ts";
import {
  findFasterUndecided,
  findRivalEngines,
  listPossibleBest,
  listTrialCounts,
} from "../../../reports/analysis/choice-rivals.ts";
import { P99 } from "../../../reports/analysis/metrics.ts";
import { ABSENT, formatBytes, formatNanoseconds, formatRate } from "../../../reports/format.ts";
import type { Choice, ChoiceRow } from "../../../reports/model/choice.ts";
import {
  BOUND_LEGEND,
  describeCandidates,
  statesBound,
  summariseCandidates,
} from "../../../reports/text/choice-candidates.ts";
import { buildGrowthTable } from "../../../reports/text/choice-growth.ts";
import {
  formatEngineLabel,
  listChoiceReasons,
  listRecommendationNotes,
} from "../../../reports/text/choice-sentences.ts";
import {
  formatLegend,
  formatTable,
  type Mark,
  type Table,
  type TextLine,
  type ValueCell,
  withStyle,
} from "../../../reports/text/table.ts";

/** @param width the number of characters that a table may take */
export function formatChoice(choice: Choice, width?: number): TextLine[] {
  const { answer, rows, harness, starts: trials } = choice;
  const all = harness === undefined ? rows : [...rows, { ...harness, engine: "(null)" }];
  // The first column is the throughput. All columns together would be too wide for a terminal.
  const [rate, ...others] = listChoiceColumns(all);
  const costs = others.filter(({ metric }) => metric?.kind === "cost");
  const speeds =
    rate === undefined ? [] : [rate, ...others.filter((each) => !costs.includes(each))];
  const ranking = speeds.find(({ metric }) => metric === P99) ?? rate;
  const buildTable = (columns: readonly ChoiceColumn[]): Table => ({
    head: ["Engine", ...columns.map(({ title }) => title)],
    rows: all.map((row) => [
      formatEngineLabel(row.engine, all),
      ...columns.map((column) => {
        if (column === ranking) return buildRankingCell(choice, row);
        const value = column.read(row);
        return value === undefined ? ABSENT : column.format(value);
      }),
    ]),
  });
  const hasEqualTrials = new Set(listTrialCounts(choice)).size <= 1;
  const speedTable = buildTable(hasEqualTrials ? speeds : [...speeds, TRIALS_COLUMN]);
  const hasGaps = [...speeds, ...costs].some(({ read }) =>
    all.some((row) => read(row) === undefined),
  );
  const notes = [
    ...(hasEqualTrials ? [`Each engine ran ${listTrialCounts(choice)[0] ?? trials} trials.`] : []),
    ...(harness === undefined ? [] : ["(null) is the overhead of the harness alone."]),
    ...(hasGaps ? [`${ABSENT} marks a value that is not available.`] : []),
  ];
  return [
    withStyle("bold", answer.text),
    ...listRecommendationNotes([choice]),
    "",
    ...formatTable(speedTable, width),
    ...formatLegend([speedTable], describeMarks([choice])),
    ...(statesBound(choice) ? [BOUND_LEGEND] : []),
    "",
    ...(costs.length === 0 ? [] : [...formatTable(buildTable(costs)), ""]),
    ...listChoiceReasons(choice),
    ...(notes.length === 0 ? [] : [notes.join(" ")]),
    ...formatMemoryCurve(choice),
    ...formatGrowth(choice),
  ];
}

/** The row of the harness is not among the rows of the choice, and gets neither mark nor bar. */
function buildRankingCell(choice: Choice, row: ChoiceRow): ValueCell {
  const { p99Ns, opsPerSec } = row;
  const text = p99Ns === undefined ? formatRate(opsPerSec) : formatNanoseconds(p99Ns);
  if (!choice.rows.includes(row) || row.notMeasured || row.shortfall) return { text };
  return { text, bar: p99Ns ?? opsPerSec, mark: chooseMark(choice, row.engine) };
}

/** As in the answer, an engine is recommended only if no other engine may be as fast. */
function chooseMark(choice: Choice, engine: string): Mark | undefined {
  const { engines } = choice.answer;
  if (engines.length === 0 || choice.rows.length === 1) return undefined;
  const faster = findFasterUndecided(choice.rows, engines[0]);
  const rivals = [...findRivalEngines(choice, engines[0]), ...faster];
  if (rivals.length === 0) return engines.includes(engine) ? "best" : undefined;
  if (engine === engines[0]) return "ahead";
  const peers = choice.candidates
    ? [...listPossibleBest(choice, engines[0]!), ...faster]
    : [...engines, ...rivals];
  return peers.includes(engine) ? "rival" : undefined;
}

function describeMarks(choices: readonly Choice[]): Record<Mark, string> {
  // `wishes` are the user's requirements, which a faster engine may have failed.
  const hasLimits = choices.some(({ rows }) => rows.some(({ wishes }) => wishes !== undefined));
  const scope = hasLimits ? " within the limits" : "";
  const top = choices[0]?.ratePerSec === undefined ? "highest" : "lowest p99";
  return {
    best: `best${scope}, or equivalent to it`,
    ahead: `${top}${scope} in these runs (not a verdict)`,
    rival: "may be as fast",
  };
}

/** Formats throughput by engine and memory limit. The answer applies to the first limit. */
function formatMemoryCurve({ curve = [], rows, ratePerSec }: Choice): TextLine[] {
  if (curve.length === 0) return [];
  const engines = Map.groupBy(curve, ({ engine }) => engine);
  const sizes = [...new Set(curve.map(({ memoryBytes }) => memoryBytes))];
  const lines = [...engines].map(([engine, points]) => [
    formatEngineLabel(engine, rows),
    ...sizes.map((size) => {
      const point = points.find(({ memoryBytes }) => memoryBytes === size);
      return ratePerSec ? formatNanoseconds(point?.p99Ns) : formatRate(point?.settledOpsPerSec);
    }),
  ]);
  const shown = ratePerSec
    ? "The p99 response time, where the rate was sustained"
    : "Operations/s including compactions";
  const note =
    `${shown}. The recommendation applies to the first memory ` +
    "limit; the other columns are rough estimates from two trials each.";
  return ["", ...formatTable({ head: ["Memory", ...sizes.map(formatBytes)], rows: lines }), note];
}

function formatGrowth(choice: Choice): TextLine[] {
  const growth = buildGrowthTable(choice);
  if (growth === undefined) return [];
  const [head = [], ...rows] = growth.cells;
  return ["", ...formatTable({ head, rows }), growth.note];
}

// Several workloads: a small table for each, followed by the notes that they share.

/** @param choices the choices by the title of their workload */
export function formatChoices(
  choices: Readonly<Record<string, Choice>>,
  width?: number,
): TextLine[] {
  const all = Object.values(choices);
  const tables = all.map(buildWorkloadTable);
  const sections = Object.entries(choices).flatMap(([title, choice], i) => [
    withStyle("bold", title),
    describeCandidates(choice, choice.answer.engines[0]) ?? choice.answer.text,
    ...formatTable(tables[i]!, width),
    ...choice.rows.flatMap(({ engine, failure }) => {
      return failure === undefined ? [] : [`${engine} is excluded from ${title}: ${failure}`];
    }),
    "",
  ]);
  const rows = all.flatMap((choice) => choice.rows);
  const durabilityNotes = rows.flatMap(({ engine, durability, durabilityNote }) => {
    if (durability === undefined) return durabilityNote ? [`${engine}: ${durabilityNote}.`] : [];
    const reason = "because a weaker level could lose flushed data";
    return [`${engine} runs at durability ${durability}, ${reason}.`];
  });
  const summary = summariseCandidates(all);
  return [
    ...sections,
    ...(summary === undefined ? [] : [withStyle("bold", summary), ""]),
    ...formatLegend(tables, describeMarks(all)),
    ...(all.some(statesBound) ? [BOUND_LEGEND] : []),
    ...listRecommendationNotes(all),
    ...new Set(durabilityNotes),
  ];
}

function buildWorkloadTable(choice: Choice): Table {
  const { rows } = choice;
  const latencies = [
    { title: "read p99", values: rows.map(({ readP99Ns }) => readP99Ns) },
    { title: "write p99", values: rows.map(({ writeP99Ns }) => writeP99Ns) },
  ].filter(({ values }) => values.some((value) => value !== undefined));
  return {
    head: ["engine", "ops/s", ...latencies.map(({ title }) => title), "trials"],
    rows: rows.map((row, i) => [
      formatEngineLabel(row.engine, rows),
      buildRankingCell(choice, row),
      ...latencies.map(({ values }) => formatNanoseconds(values[i])),
      String(row.trials ?? ABSENT),
    ]),
  };
}
