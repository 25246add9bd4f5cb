// The panel "What each quorum costs and gives": one line per setting with its cost in throughput
// and latency, and its benefit in fresh reads, kept writes and answered requests.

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
  /** The value in a sentence, for when all settings share it. */
  readonly shared?: (text: string) => string;
}

const primaries = (name: "pr" | "pw"): Column => ({
  name: name.toUpperCase(),
  text: ({ cluster }) => String(cluster![name] ?? ABSENT),
  shared: (count) => `${name.toUpperCase()} ${count}`,
});

/** Shown as columns behind the figures where they differ, else in a sentence above the table. */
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
    shared: (policy) => `conflicts by ${policy}`,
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
    name: "Clients in",
    text: ({ cluster }) => {
      const seats = Object.entries(cluster!.clients ?? {});
      return seats.map(([dc, count]) => `${dc} ${formatCount(count)}`).join(", ") || ABSENT;
    },
    shared: (seats) => `clients in ${seats}`,
  },
  {
    name: "Offered, ops/s",
    text: ({ loop }) => (loop.kind === "open" ? formatRate(loop.ratePerSec) : ABSENT),
    shared: (rate) => `${rate} ops/s offered`,
  },
  { name: "Ran", text: ({ target }) => (target === undefined ? ABSENT : targetText(target)) },
  {
    name: "Network",
    text: ({ cluster }) => cluster!.latency ?? ABSENT,
    shared: (model) => `network latencies of ${model}`,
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
  name: "Stale for, p50",
  read: of((each) => each.behindMs?.p50),
  format: formatDuration,
};
const WITH_LOSS: Figure = {
  name: "Stale with a loss",
  read: of(({ withLoss }) => {
    return withLoss?.reads ? (100 * withLoss.staleReads) / withLoss.reads : undefined;
  }),
  format: percent,
};
const WITH_LOSS_FOR: Figure = {
  name: "for, p50",
  read: of(({ withLoss }) => withLoss?.behindMs?.p50),
  format: formatDuration,
};
const ANSWERED: Figure = {
  name: "Available",
  read: ({ availability }) => (availability === undefined ? undefined : 100 * availability),
  format: percent,
};

/** Figures about what reads missed, shown in a separate table. */
const MISSED: readonly Figure[] = [
  { name: "Reads judged", read: of((each) => each.reads), format: formatCount },
  { name: "Stale", read: of((each) => each.staleReads), format: formatCount },
  { name: "Writes behind, at worst", read: of((s) => s.versionsBehindMax), format: formatCount },
  { name: "Out of date for, p50", read: of((s) => s.behindMs?.p50), format: formatDuration },
  { name: "p99", read: of((each) => each.behindMs?.p99), format: formatDuration },
  { name: "longest", read: of((each) => each.behindMs?.max), format: formatDuration },
  { name: "Writes acknowledged", read: of((each) => each.writes), format: formatCount },
  { name: "of them missed by a read", read: of((s) => s.writesMissed), format: formatCount },
  { name: "Own writes missed", read: of((each) => each.ownWritesMissed), format: formatCount },
  { name: "Reads gone back", read: of((each) => each.readsGoneBack), format: formatCount },
];

/** Stale reads in percent by data centre of the reader; none with a single data centre. */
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
  /** The fastest setting without stale reads; absent where there is none to name. */
  readonly answer: string | undefined;
  /** A line for each setting. */
  readonly table: Markup;
  /** What goes below it. */
  readonly more: Markup;
  readonly charts: readonly ChartSpec[];
}

/**
 * Absent when no cluster had its reads judged.
 * @param shown sentences that the page already has, and that are not repeated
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
  const where = isForAll ? "for all" : "wherever it applies";
  const shared = same
    .map(({ shared: say, ...column }) => ({ say, text: valuesOf(column, lines)[0] }))
    .filter((each): each is { say: Column["shared"]; text: string } => each.text !== undefined)
    .map(({ say, text }) => say?.(text) ?? text);
  const runs = lines.flatMap(({ subject: { name }, rows }) => rows.map((row) => ({ name, row })));
  const warnings = listQuorumWarnings(runs).filter((warning) => !shown.includes(warning));
  const paragraphs = warnings.map((warning) => html`<p>${warning}</p>`);
  const table = html`${paragraphs}${figure}<div id="quorums">
<p class="conditions">The same ${where}: ${shared.join(" · ")}</p>
<p class="legend-text">Median over the runs, lowest to highest run below it; of stale reads the
range is that of their 95 % intervals. Stale: the read missed a write that was acknowledged before
it began.</p>
${costTable(lines)}</div>`;
  const more = html`${missedTable(lines)}`;
  return { answer: answer(lines), table, more, charts: chart === undefined ? [] : [chart] };
}

/** Acknowledged writes that the store lost, over all runs of a setting. */
function goneOf({ rows }: QuorumLine): number {
  return rows.reduce((sum, { staleness }) => sum + (staleness?.gone ?? 0), 0);
}

function isContradicted({ rows }: QuorumLine): boolean {
  return rows.some(({ staleness }) => staleness !== undefined && isFarFromPrediction(staleness));
}

/** The fastest setting that missed and lost nothing, beside the fastest of all. */
function answer(lines: readonly QuorumLine[]): string | undefined {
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
    ...(gone > 0 ? [`${formatCount(gone)} acknowledged writes were gone at the end`] : []),
  ].join(", and ");
  const isAhead = ranking.compare(fastest.group, sound.group).verdict === "better";
  const isFaster = isRanked ? isAhead : sound !== fastest;
  const more = isFaster ? ` The fastest of all: ${told(fastest)}, but ${but}.` : "";
  const lost = judged.some((line) => goneOf(line) > 0) ? " or lost writes" : "";
  const first = `The fastest without stale reads${lost}: ${told(sound)}.${more}`;
  if (!isRanked && sorted.length > 1) {
    return `${first} This order may be chance: a ranking needs ${RANKING_RUNS_MIN} runs of each.`;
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
  return `No leader without stale reads${lost}: ${told(sound)}, is ${ties.join(", and ")}.${more}`;
}

/** How old the values of stale reads were. */
function ageText({ rows }: QuorumLine): string {
  const median = spread(rows.map(({ staleness }) => staleness?.behindMs?.p50))?.median;
  return median === undefined ? "" : `, half of them by more than ${formatDuration(median)}`;
}

function chartCaption(lines: readonly QuorumLine[]): string {
  const error = predictionError(lines);
  const measured = "Bar: measured, with its 95 % interval.";
  if (error === undefined) return `${measured} Nothing was predicted for these settings.`;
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

/** The different values of those that have the setting: a store without it differs in nothing. */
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
failed: no figures</td>${cells}</tr>`;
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
  return html`<details class="figures"><summary>What reads missed, in full</summary>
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
