// The quorum section of the report: one table row per quorum setting, with its cost (throughput and
// latency) and its benefit (fewer stale reads, fewer lost writes, higher availability).

import { overlapOf } from "../analysis/acknowledgements.ts";
import { describeRunsNeeded, EQUIVALENT } from "../analysis/comparison-text.ts";
import { faultText, type Spread, spread, targetText } from "../analysis/groups.ts";
import { rateOf } from "../analysis/latencies.ts";
import { OPS_PER_SEC } from "../analysis/metrics.ts";
import { SPEED_METRICS } from "../analysis/problems.ts";
import {
  kindLatency,
  predictionError,
  type QuorumLine,
  READS,
  stalenessChart,
  WRITES,
} from "../analysis/quorums.ts";
import { RANKING_RUNS_MIN, rankGroups } from "../analysis/verdict.ts";
import type { Latency, Row, Staleness } from "../model/result.ts";
import { listOf } from "../text/choice-sentences.ts";
import {
  ABSENT,
  formatCount,
  formatDigits,
  formatDuration,
  formatNanoseconds,
  formatRate,
} from "../text/format.ts";
import { isFarFromPrediction, listQuorumWarnings } from "../text/quorum-warnings.ts";
import { isOfOthers } from "../text/store-names.ts";
import { chartFigure } from "./chart-figure.ts";
import type { ChartSpec } from "./chart-spec.ts";
import { html, type Markup, subjectName } from "./markup.ts";
import { problemNote } from "./problem-note.ts";

interface Column {
  readonly name: string;
  readonly text: (row: Row) => string;
  /** Formats the value for the sentence above the table, used when all settings have that value. */
  readonly shared?: (text: string) => string;
}

const primaries = (name: "pr" | "pw"): Column => ({
  name: name.toUpperCase(),
  text: ({ cluster }) => String(cluster![name] ?? ABSENT),
  shared: (count) => `${name.toUpperCase()} ${count}`,
});

/**
 * A parameter that differs between the settings gets a column after the metrics. The rest are
 * listed in a sentence above the table.
 */
const SETTINGS: readonly Column[] = [
  { name: "N", text: ({ cluster }) => String(cluster!.n), shared: (n) => `N ${n}` },
  {
    name: "R",
    text: ({ cluster }) => {
      const { reads, r, level, readLevel } = cluster!;
      return String(reads ?? r ?? level ?? readLevel ?? ABSENT);
    },
    shared: (count) => `R ${count}`,
  },
  {
    name: "W",
    text: ({ cluster }) => {
      const { writes, w, level, writeLevel } = cluster!;
      return String(writes ?? w ?? level ?? writeLevel ?? ABSENT);
    },
    shared: (count) => `W ${count}`,
  },
  {
    name: "R+W>N",
    text: (row) => overlapOf(row) ?? ABSENT,
    shared: (answer) => `R+W>N: ${answer}`,
  },
  { name: "Benchmark", text: (row) => row.benchmark },
  { name: "Engine", text: (row) => row.engine.split(" ")[0]!, shared: (name) => `engine ${name}` },
  { name: "Nodes", text: ({ cluster }) => String(cluster!.nodes), shared: (n) => `${n} nodes` },
  {
    name: "Conflicts",
    text: (row) => (isOfOthers(row) ? ABSENT : row.cluster!.conflicts),
    shared: (policy) => `conflict resolution ${policy}`,
  },
  {
    name: "Quorum",
    text: (row) => {
      if (isOfOthers(row)) return ABSENT;
      return row.cluster!.sloppy === true ? "sloppy" : "strict";
    },
    shared: (kind) => `${kind} quorums`,
  },
  primaries("pr"),
  primaries("pw"),
  {
    name: "Reads sent to",
    text: ({ cluster }) => cluster!.fanOut ?? ABSENT,
    shared: (whom) => `reads sent to ${whom}`,
  },
  {
    name: "Read repair",
    text: ({ cluster }) => cluster!.repair ?? ABSENT,
    shared: (how) => `read repair ${how}`,
  },
  {
    name: "Clients",
    text: (row) => formatCount(row.concurrency),
    shared: (count) => `${count} clients`,
  },
  {
    name: "Clients by data centre",
    text: ({ cluster }) => {
      const seats = Object.entries(cluster!.clients ?? {});
      return seats.map(([dc, count]) => `${dc} ${formatCount(count)}`).join(", ") || ABSENT;
    },
    shared: (seats) => `clients in ${seats}`,
  },
  {
    name: "Offered load, ops/s",
    text: ({ loop }) => (loop.kind === "open" ? formatRate(loop.ratePerSec) : ABSENT),
    shared: (rate) => `${rate} ops/s offered`,
  },
  { name: "Target", text: ({ target }) => (target === undefined ? ABSENT : targetText(target)) },
  {
    name: "Network",
    text: ({ cluster }) => cluster!.latency ?? ABSENT,
    shared: (model) => `network latency model ${model}`,
  },
  {
    name: "Faults",
    text: ({ faults }) => faults?.map(faultText).join(", ") || "none",
    shared: (faults) => `faults: ${faults}`,
  },
];

interface Figure {
  readonly name: string;
  readonly read: (row: Row) => number | undefined;
  readonly format: (value: number) => string;
}

const COSTS: readonly Figure[] = [
  { name: "ops/s", read: rateOf, format: formatRate },
  ...latencyFigures("Read", READS, ["p50", "p99", "p999"]),
  ...latencyFigures("Write", WRITES, ["p50", "p99"]),
];
const LOST: Figure = { name: "Lost updates", read: of((s) => s.lostUpdates), format: formatCount };
const STALE_FOR: Figure = {
  name: "Staleness, p50",
  read: of((each) => each.behindMs?.p50),
  format: formatDuration,
};
const WITH_LOSS: Figure = {
  name: "Stale reads in a partition",
  read: of(({ withLoss }) => {
    return withLoss?.reads ? (100 * withLoss.staleReads) / withLoss.reads : undefined;
  }),
  format: percent,
};
const WITH_LOSS_FOR: Figure = {
  name: "Staleness in a partition, p50",
  read: of(({ withLoss }) => withLoss?.behindMs?.p50),
  format: formatDuration,
};
const ANSWERED: Figure = {
  name: "Availability",
  read: ({ availability }) => (availability === undefined ? undefined : 100 * availability),
  format: percent,
};

/** Detailed staleness metrics, shown in a separate table. */
const MISSED: readonly Figure[] = [
  { name: "Reads checked", read: of((each) => each.reads), format: formatCount },
  { name: "Stale", read: of((each) => each.staleReads), format: formatCount },
  { name: "Versions behind, max", read: of((s) => s.versionsBehindMax), format: formatCount },
  {
    name: "Staleness, p50",
    read: of((s) => s.behindMs?.p50),
    format: formatDuration,
  },
  { name: "p99", read: of((each) => each.behindMs?.p99), format: formatDuration },
  { name: "max", read: of((each) => each.behindMs?.max), format: formatDuration },
  { name: "Writes acknowledged", read: of((each) => each.writes), format: formatCount },
  { name: "Writes missed by a read", read: of((s) => s.writesMissed), format: formatCount },
  {
    name: "Read-your-writes violations",
    read: of((each) => each.ownWritesMissed),
    format: formatCount,
  },
  {
    name: "Monotonic-reads violations",
    read: of((each) => each.readsGoneBack),
    format: formatCount,
  },
];

/**
 * Returns one column per data centre with the percentage of its clients' reads that were stale.
 * Empty if there is only one data centre.
 */
function staleByCentre(lines: readonly QuorumLine[]): Figure[] {
  const named = lines.flatMap(({ rows }) => {
    return rows.flatMap(({ staleness }) => Object.keys(staleness?.centres ?? {}));
  });
  return [...new Set(named)].map((dc) => ({
    name: `Stale in ${dc}`,
    read: of(({ centres }) => {
      const centre = centres?.[dc];
      return centre?.reads ? (100 * centre.staleReads) / centre.reads : undefined;
    }),
    format: percent,
  }));
}

interface QuorumSection {
  /**
   * The text that names the fastest setting without stale reads; undefined if there is no such
   * setting or the settings are not comparable.
   */
  readonly answer: string | undefined;
  /** The main table, with one row per setting. */
  readonly table: Markup;
  /** The staleness details shown below the main table. */
  readonly more: Markup;
  readonly charts: readonly ChartSpec[];
}

/**
 * Returns undefined if no cluster had its reads checked for staleness.
 * @param shown warnings that already appear on the page and must not be repeated
 */
export function quorumSection(
  lines: readonly QuorumLine[],
  shown: readonly string[] = [],
): QuorumSection | undefined {
  if (lines.length === 0) return undefined;
  const chart = stalenessChart(lines);
  const figure = chart && chartFigure(chart, chartCaption(lines));
  const same = SETTINGS.filter((column) => !differs(column, lines));
  const isForAll = same.every(({ text }) => {
    return new Set(lines.map((line) => text(firstRow(line)))).size === 1;
  });
  const where = isForAll ? "for all settings" : "for all settings that have the parameter";
  const shared = same
    .map(({ shared: say, ...column }) => ({ say, text: valuesOf(column, lines)[0] }))
    .filter((each): each is { say: Column["shared"]; text: string } => each.text !== undefined)
    .map(({ say, text }) => say?.(text) ?? text);
  const runs = lines.flatMap(({ subject: { name }, rows }) => rows.map((row) => ({ name, row })));
  const warnings = listQuorumWarnings(runs).filter((warning) => !shown.includes(warning));
  const paragraphs = warnings.map((warning) => html`<p>${warning}</p>`);
  const table = html`${paragraphs}${figure}<div id="quorums">
<p class="conditions">The same ${where}: ${shared.join(" · ")}</p>
<p class="legend-text">Each cell shows the median over the runs, with the min–max range below it.
For stale reads, the range spans the 95 % confidence intervals. A read is stale if it missed a write
that was acknowledged before the read began.</p>
${costTable(lines)}</div>`;
  const more = html`${missedTable(lines)}`;
  return {
    answer: describeBestSetting(lines),
    table,
    more,
    charts: chart === undefined ? [] : [chart],
  };
}

/** Counts the acknowledged writes that the store lost, over all runs of a setting. */
function goneOf({ rows }: QuorumLine): number {
  return rows.reduce((sum, { staleness }) => sum + (staleness?.gone ?? 0), 0);
}

function isContradicted({ rows }: QuorumLine): boolean {
  return rows.some(({ staleness }) => staleness !== undefined && isFarFromPrediction(staleness));
}

/**
 * Names the fastest setting without stale reads or lost writes, and the fastest setting overall if
 * that is a different one.
 */
function describeBestSetting(lines: readonly QuorumLine[]): string | undefined {
  const judged = lines.filter(({ stale }) => stale !== undefined);
  if (new Set(judged.map(({ set }) => set)).size !== 1) return undefined;
  const rate = ({ rows }: QuorumLine) => spread(rows.map(rateOf))?.median ?? 0;
  const { groups } = judged[0]!.set!;
  const ranking = rankGroups(groups, OPS_PER_SEC);
  const sorted = ranking.places.flat().flatMap((group) => {
    return judged.filter(({ rows }) => rows === group.rows).map((line) => ({ ...line, group }));
  });
  const [sound, ...rivals] = sorted.filter((line) => {
    return line.stale!.median === 0 && goneOf(line) === 0 && !isContradicted(line);
  });
  if (sound === undefined) return undefined;
  const fastest = sorted[0]!;
  const isRanked = sorted.every(({ rows }) => rows.length >= RANKING_RUNS_MIN);
  const told = (line: QuorumLine) => `${line.subject.name}, ${formatRate(rate(line))} ops/s`;
  const stale = fastest.stale!.median;
  const gone = goneOf(fastest);
  const but = [
    ...(stale > 0 ? [`${percent(stale)} of its reads were stale${ageText(fastest)}`] : []),
    ...(stale === 0 && isContradicted(fastest) ? ["the model predicts stale reads for it"] : []),
    ...(gone > 0 ? [`${formatCount(gone)} acknowledged writes were lost`] : []),
  ].join(", and ");
  const isAhead = ranking.compare(fastest.group, sound.group).verdict === "better";
  const isFaster = isRanked ? isAhead : sound !== fastest;
  const more = isFaster ? ` Fastest overall: ${told(fastest)}, but ${but}.` : "";
  const lost = judged.some((line) => goneOf(line) > 0) ? " or lost writes" : "";
  const first = `Fastest setting without stale reads${lost}: ${told(sound)}.${more}`;
  if (!isRanked && sorted.length > 1) {
    return (
      `${first} This order may be due to chance: a ranking ` +
      `requires ${RANKING_RUNS_MIN} runs each.`
    );
  }
  const pairs = rivals.map(({ subject, group }) => {
    return { name: subject.name, ...ranking.compare(sound.group, group) };
  });
  const ties = (["equivalent", "inconclusive"] as const).flatMap((verdict) => {
    const tied = pairs.filter((pair) => pair.verdict === verdict);
    const names = listOf(tied.map(({ name }) => name));
    if (tied.length === 0) return [];
    if (verdict === "equivalent") return [`${EQUIVALENT} to ${names}`];
    return [`inconclusive against ${names}; ${describeRunsNeeded(tied)}`];
  });
  if (ties.length === 0) return first;
  return (
    `No clear winner without stale reads${lost}: ${told(sound)}, is ` +
    `${ties.join(", and ")}.${more}`
  );
}

/** Describes how far out of date the stale reads were, as a clause to append to a sentence. */
function ageText({ rows }: QuorumLine): string {
  const median = spread(rows.map(({ staleness }) => staleness?.behindMs?.p50))?.median;
  return median === undefined ? "" : `, half of them by more than ${formatDuration(median)}`;
}

function chartCaption(lines: readonly QuorumLine[]): string {
  const error = predictionError(lines);
  const measured = "Bar: measured value, with its 95 % confidence interval.";
  if (error === undefined) return `${measured} There is no prediction for these settings.`;
  const sources = lines.flatMap(({ rows }) => rows.map((row) => row.staleness?.predicted?.from));
  const from = [...new Set(sources)].filter((source) => source !== undefined).join("; ");
  const off = `Predictions are off by ${formatDigits(error)} percentage points (RMSE)`;
  return `${measured} Diamond: predicted from ${from}. ${off}.`;
}

function firstRow({ rows, failed }: QuorumLine): Row {
  return rows[0] ?? failed[0]!;
}

function differs(column: Column, lines: readonly QuorumLine[]): boolean {
  return valuesOf(column, lines).length > 1;
}

/** Returns the distinct values of a parameter, ignoring stores that do not have the parameter. */
function valuesOf({ text }: Column, lines: readonly QuorumLine[]): string[] {
  return [...new Set(lines.map((line) => text(firstRow(line))))].filter(
    (value) => value !== ABSENT,
  );
}

function costTable(lines: readonly QuorumLine[]): Markup {
  const settings = SETTINGS.filter((column) => differs(column, lines));
  const isPredicted = lines.some(({ predicted }) => predicted !== undefined);
  const ages = [STALE_FOR, WITH_LOSS, WITH_LOSS_FOR].filter(({ read }) => {
    return lines.some(({ rows }) => rows.some((row) => read(row) !== undefined));
  });
  const costs = [...COSTS, ...ages];
  const figures = [...costs.map(({ name }) => name), "Stale reads"];
  const after = [...(isPredicted ? ["Predicted"] : []), LOST.name, ANSWERED.name];
  const head = [
    ...[...figures, ...after].map((name) => html`<th class="n">${name}</th>`),
    ...settings.map(({ name }) => html`<th>${name}</th>`),
  ];
  const rows = lines.map((line) => {
    const first = firstRow(line);
    const cells = settings.map(({ text }) => html`<td class="t">${text(first)}</td>`);
    const notes = [failures(line), problemNote({ rows: line.rows, failed: [] }, SPEED_METRICS)];
    const name = html`<th scope="row">${subjectName(line.subject)}${notes}</th>`;
    if (line.rows.length === 0) {
      return html`<tr>${name}<td class="t" colspan="${figures.length + after.length}">
failed: no results</td>${cells}</tr>`;
    }
    const { stale, predicted } = line;
    const expected = html`<td>${predicted === undefined ? ABSENT : percent(predicted)}</td>`;
    return html`<tr>${name}${costs.map((figure) => figureCell(line, figure))}
${spreadCell(stale, percent)}${isPredicted ? expected : undefined}
${figureCell(line, LOST)}${figureCell(line, ANSWERED)}${cells}</tr>`;
  });
  return html`<div class="scroll" tabindex="0">
<table class="quorums"><thead><tr><th>Setting</th>${head}</tr>
</thead><tbody>${rows}</tbody></table></div>`;
}

function failures({ rows, failed }: QuorumLine): Markup | undefined {
  if (failed.length === 0) return undefined;
  const reasons = [...new Set(failed.map(({ failure }) => failure!))].join("; ");
  const count = `${failed.length} of ${rows.length + failed.length} runs failed`;
  return html`<small class="failed">${count}: ${reasons}</small>`;
}

function missedTable(lines: readonly QuorumLine[]): Markup {
  const judged = lines.filter(({ stale }) => stale !== undefined);
  const figures = [...MISSED, ...staleByCentre(judged)];
  const head = figures.map(({ name }) => html`<th class="n">${name}</th>`);
  const rows = judged.map(
    (line) => html`<tr><th scope="row">${subjectName(line.subject)}</th>
${figures.map((figure) => figureCell(line, figure))}</tr>`,
  );
  return html`<details class="figures"><summary>Staleness details</summary>
<div class="scroll" tabindex="0">
<table class="quorums"><thead><tr><th>Setting</th>${head}</tr></thead>
<tbody>${rows}</tbody></table></div></details>`;
}

function figureCell({ rows }: QuorumLine, { read, format }: Figure): Markup {
  return spreadCell(spread(rows.map(read)), format);
}

function spreadCell(figure: Spread | undefined, format: Figure["format"]): Markup {
  if (figure === undefined) return html`<td>${ABSENT}</td>`;
  const [low, high] = [format(figure.min), format(figure.max)];
  const range = low === high ? undefined : html`<small class="range">${low}–${high}</small>`;
  return html`<td>${format(figure.median)}${range}</td>`;
}

function of(read: (staleness: Staleness) => number | undefined): Figure["read"] {
  return ({ staleness }) => (staleness === undefined ? undefined : read(staleness));
}

function latencyFigures(
  what: string,
  operations: readonly string[],
  names: readonly (keyof Latency)[],
): Figure[] {
  return names.map((name) => ({
    name: `${what} ${name === "p999" ? "p99.9" : name}`,
    read: (row) => kindLatency(row, operations)?.[name],
    format: formatNanoseconds,
  }));
}

function percent(value: number): string {
  return `${formatDigits(value)} %`;
}
