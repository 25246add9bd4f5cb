// Renders the top of the page: the conclusion in a sentence or two, and one table that fits on a
// screen.
//
//  1. With several workloads, the table has a row per engine and a column per workload. With one
//     workload, a chart shows the ranking metric next to a table of the metrics that the user set
//     requirements for. The other metrics follow below.
//  2. A quorum result already contains its own recommendation, which is shown instead.
//  3. The marks (best, led, as fast, undecided) are text, so nothing depends on colour. They come
//     from the result's stored choice if it has one, and otherwise from the verdict over the runs.

import { type ChoiceFigure, figuresIn, isInQuestion } from "../analysis/choice-metrics.ts";
import { costFigures } from "../analysis/costs.ts";
import {
  type ComparisonSet,
  type Group,
  measuresHarness,
  type Subject,
  spread,
} from "../analysis/groups.ts";
import { measuredOperations, rateOf } from "../analysis/latencies.ts";
import {
  METRICS,
  type Metric,
  mergeP99,
  OPS_PER_SEC,
  SETTLED_OPS_PER_SEC,
} from "../analysis/metrics.ts";
import { findGroupProblem, SPEED_METRICS } from "../analysis/problems.ts";
import {
  chooseRankingMetric,
  listContenders,
  overallVerdict,
  rankingFigure,
  type SetVerdict,
} from "../analysis/verdict.ts";
import type { Choice, ChoiceRow } from "../model/choice.ts";
import type { Result, Row } from "../model/result.ts";
import {
  answerNotes,
  choiceReasons,
  choicesAnswer,
  isOpen,
  labelOf,
  rivalsOf,
} from "../text/choice-sentences.ts";
import { ABSENT, formatNanoseconds, formatRate } from "../text/format.ts";
import { chartFigure } from "./chart-figure.ts";
import type { Bar, BarChart, ChartProblem } from "./chart-spec.ts";
import { html, type Markup, subjectName } from "./markup.ts";
import { problemNote } from "./problem-note.ts";

const MARKS = {
  best: "the fastest",
  led: "the fastest in these runs, but its lead is inconclusive",
  "as fast": "equivalent to the fastest (within 5 %)",
  undecided: "inconclusive: more runs are needed to decide whether it is the fastest",
  "ruled out": "does not meet a requirement",
} as const;

type Mark = keyof typeof MARKS;

/** The result of one engine in one workload. */
interface Place {
  readonly engine: string;
  readonly mark?: Mark | undefined;
  readonly isHarness?: boolean;
  /** The value of the ranking metric; absent if it was not measured. */
  readonly value?: number | undefined;
  /** All metrics of the engine. */
  readonly figures: ChoiceRow;
  /**
   * The engine's runs, and why they are not ranked. Absent for a stored choice, which has its own
   * marks.
   */
  readonly group?: Group;
  readonly problem?: ChartProblem | undefined;
}

interface Workload {
  readonly title: string;
  /** The measurements of the workload; absent if every engine failed. */
  readonly set: ComparisonSet | undefined;
  readonly places: readonly Place[];
}

/** The content of the top section, whether or not the result has stored choices. */
interface Answer {
  readonly text: string;
  /** Paragraphs shown below `text`. */
  readonly notes: readonly string[];
  readonly reasons: readonly string[];
  readonly workloads: readonly Workload[];
}

/** Returns the stored engine recommendation for a set's workload, if there is one. */
export function choiceOf(result: Result, { benchmark }: ComparisonSet): Choice | undefined {
  const choices = result.choices ?? {};
  return Object.hasOwn(choices, benchmark) ? choices[benchmark] : undefined;
}

/** The content that a page about clusters substitutes in the top section. */
interface ClusterAnswer {
  /** Replaces the verdict; undefined keeps it. */
  readonly text: string | undefined;
  /** Replaces the table and its legend. */
  readonly table: Markup;
}

export function answerSection(
  results: readonly Result[],
  verdicts: readonly SetVerdict[],
  subjects: readonly Subject[],
  clusters?: ClusterAnswer,
): { readonly markup: Markup; readonly charts: readonly BarChart[] } {
  const { text, notes, reasons, workloads } = answerOf(results, verdicts, clusters?.text);
  const alone = workloads.length === 1 && clusters === undefined ? workloads[0] : undefined;
  const bars = alone && barsOf(alone, subjects);
  const table = alone ? askedTable(alone, subjects, bars) : workloadTable(workloads, subjects);
  const lines = reasons.map((line) => html`<li>${line}</li>`);
  const markup = html`<div class="verdict" id="verdict"><p class="answer">${unbroken(text)}</p>
${notes.map((note) => html`<p>${note}</p>`)}
${clusters?.table ?? html`${table}${legend(workloads)}`}
${lines.length === 0 ? undefined : html`<ul class="reasons">${lines}</ul>`}
${alone && otherFigures(alone, subjects)}</div>`;
  return { markup, charts: bars === undefined ? [] : [bars] };
}

/** Keeps each flag on one line, because a browser may break a line after a hyphen. */
function unbroken(text: string): (Markup | string)[] {
  const parts = text.split(/(--[\w-]+)/);
  return parts.map((part, i) => (i % 2 === 1 ? html`<span class="flag">${part}</span>` : part));
}

function answerOf(
  results: readonly Result[],
  verdicts: readonly SetVerdict[],
  ofClusters: string | undefined,
): Answer {
  const told = results.length === 1 ? results[0]!.answer : undefined;
  // Choices of different results were not measured side by side.
  const choices = new Map(results.length === 1 ? Object.entries(results[0]!.choices ?? {}) : []);
  const chosen = [...choices].map(([title, choice]) => {
    const found = verdicts.find(({ set }) => set.benchmark === title);
    return { title, set: found?.set, places: placesOfChoice(choice) };
  });
  if (told !== undefined) {
    // Drop the marks: for settings profiles, only the confirmation stage determines the best one.
    const workloads = chosen.map(({ places, ...others }) => {
      return { ...others, places: places.map(({ mark: _, ...place }) => place) };
    });
    return { text: told.text, notes: told.about, reasons: told.others, workloads };
  }
  if (choices.size === 0) {
    const workloads = comparable(verdicts).map(workloadOfVerdict);
    return { text: ofClusters ?? overallVerdict(verdicts), notes: [], reasons: [], workloads };
  }
  return {
    text: choicesAnswer(choices),
    notes: answerNotes([...choices.values()]),
    reasons: choices.size === 1 ? [...choices.values()].flatMap(choiceReasons) : [],
    workloads: chosen,
  };
}

function placesOfChoice(choice: Choice): Place[] {
  const { answer, rows, undecided, harness } = choice;
  const [best = ""] = answer.engines;
  const first = rivalsOf(choice, best).length === 0 ? "best" : "led";
  const markOf = (row: ChoiceRow): Mark | undefined => {
    const { engine, misses, failure } = row;
    if (failure !== undefined) return undefined;
    if (misses !== undefined) return "ruled out";
    if (isOpen(row)) return "undecided";
    if (answer.engines.includes(engine)) return engine === best ? first : "as fast";
    const isRival = undecided.some((pair) => pair.includes(engine) && pair.includes(best));
    return isRival ? "undecided" : undefined;
  };
  const places = rows.map((row) => {
    return { engine: row.engine, mark: markOf(row), value: row.opsPerSec, figures: row };
  });
  if (harness === undefined) return places;
  const { engine, opsPerSec: value } = harness;
  return [...places, { engine, isHarness: true, value, figures: harness }];
}

/** Returns the sets that share a store with another set, or the first set if none do. */
function comparable(verdicts: readonly SetVerdict[]): readonly SetVerdict[] {
  const stores = ({ set }: SetVerdict) => set.groups.map(({ subject }) => subject);
  const shared = verdicts.filter((verdict) =>
    verdicts.some(
      (other) =>
        other !== verdict && stores(other).some((subject) => stores(verdict).includes(subject)),
    ),
  );
  return shared.length > 0 ? shared : verdicts.slice(0, 1);
}

/** Returns the mark of a group that is in first place and unbeaten, otherwise undefined. */
function markGroup(verdict: SetVerdict, group: Group): Mark | undefined {
  const contenders = listContenders(verdict);
  if (!contenders.includes(group)) return undefined;
  const rivals = contenders.filter((other) => other !== group);
  const verdicts = rivals.map((other) => verdict.compare(group, other)!.verdict);
  if (verdicts.includes("inconclusive")) return "undecided";
  return verdicts.includes("equivalent") ? "as fast" : "best";
}

function workloadOfVerdict(verdict: SetVerdict): Workload {
  const { set } = verdict;
  const places = set.groups.map((group) => {
    const mark = markGroup(verdict, group);
    const value = rankingFigure(set, group)?.median;
    const isHarness = measuresHarness(group.subject);
    // As in choices, the rate includes compactions where it ranks the stores.
    const rates = set.open ? {} : { opsPerSec: value };
    const figures = { ...figuresOf(group), ...rates };
    const problem = findGroupProblem(group, verdict.metric);
    return { engine: group.subject.name, mark, isHarness, value, figures, group, problem };
  });
  return { title: set.title, set, places };
}

/** Builds a choice row from the medians of a group's rows, omitting unavailable metrics. */
function figuresOf({ subject, rows }: Group): ChoiceRow {
  const median = (read: (row: Row) => number | undefined) => spread(rows.map(read))?.median;
  const figures = {
    opsPerSec: median(rateOf),
    opsPerSecBusy: median(rateOf),
    readP99Ns: median((row) => mergeP99([row], "reads")),
    writeP99Ns: median((row) => mergeP99([row], "writes")),
    peakMemoryBytes: median((row) => costFigures(row).peakAnonymousBytes),
    cpuNsPerOperation: median((row) => costFigures(row).cpuNsPerOperation),
    writeAmplification: median((row) => costFigures(row).deviceWriteAmplification),
    diskBytes: median(({ stats: { diskBytes } }) => {
      return typeof diskBytes === "number" ? diskBytes : undefined;
    }),
  };
  const known = Object.entries(figures).filter(([, value]) => value !== undefined);
  return { engine: subject.name, ...Object.fromEntries(known) };
}

// Several workloads

/** With more workloads than this, the table is transposed so that it fits. */
const COLUMNS_MAX = 8;

function workloadTable(workloads: readonly Workload[], subjects: readonly Subject[]): Markup {
  const engines = enginesOf(workloads, subjects);
  const figures = workloads.flatMap(({ places }) => places.map((place) => place.figures));
  const names = engines.map((engine) => nameOf(engine, subjects, figures));
  const titles = workloads.map(({ title, set }) => {
    if (set === undefined) return html`${title}`;
    return html`<a href="#${set.id}">${title}</a><small>${mixText(set)}</small>`;
  });
  const cell = (workload: Workload, engine: string) => rateCell(workload, engine, subjects);
  const isWide = workloads.length > COLUMNS_MAX;
  const head = (isWide ? names : titles).map((title) => html`<th class="n">${title}</th>`);
  const rows = isWide
    ? workloads.map((workload, i) => {
        const cells = engines.map((engine) => cell(workload, engine));
        return html`<tr><th scope="row">${titles[i]}</th>${cells}</tr>`;
      })
    : engines.map((engine, i) => {
        const cells = workloads.map((workload) => cell(workload, engine));
        return html`<tr><th scope="row">${names[i]}</th>${cells}</tr>`;
      });
  return html`<div class="scroll" tabindex="0"><table class="overview" id="overview">
<thead><tr><th>${isWide ? "Workload" : "Engine"}</th>${head}</tr></thead>
<tbody>${rows}</tbody></table></div>`;
}

/** Lists the engines in the order of the page, with the harness last. */
function enginesOf(workloads: readonly Workload[], subjects: readonly Subject[]): string[] {
  const all = workloads.flatMap(({ places }) => places.map(({ engine }) => engine));
  const place = (engine: string) => {
    const subject = subjectOf(engine, subjects);
    const isLast = subject === undefined || measuresHarness(subject);
    return isLast ? subjects.length : subjects.indexOf(subject);
  };
  return [...new Set(all)].sort((a, b) => place(a) - place(b));
}

function rateCell({ set, places }: Workload, engine: string, subjects: readonly Subject[]): Markup {
  const found = places.find((place) => place.engine === engine);
  if (found?.figures.failure !== undefined) return html`<td>failed</td>`;
  if (found?.value === undefined) return html`<td>${ABSENT}</td>`;
  const text = set?.open ? formatNanoseconds(found.value) : formatRate(found.value);
  const subject = subjectOf(engine, subjects);
  // The bars compare stores, so the harness has no bar and does not affect their scale.
  const stores = places.filter(({ isHarness, problem }) => !isHarness && problem === undefined);
  const share = found.value / Math.max(...stores.map(({ value = 0 }) => value));
  const percent = Number.isFinite(share) ? Math.max(1, Math.round(100 * share)) : 1;
  const bar =
    subject === undefined || found.isHarness === true
      ? undefined
      : html`<span class="share c${subject.slot}" style="width:${percent}%"></span>`;
  const { problem } = found;
  const note = problem && html`<small class="failed">Unusable: ${problem.reason}</small>`;
  return html`<td>${markOf(found)}${text}${note ?? bar}</td>`;
}

/** The display name of each kind of operation. */
const KINDS: readonly (readonly [operation: string, text: string])[] = [
  ["READ", "reads"],
  ["UPDATE", "updates"],
  ["INSERT", "inserts"],
  ["SCAN", "scans"],
  ["DELETE", "deletes"],
  ["READ-MODIFY-WRITE", "read-modify-writes"],
];

/** Describes the measured mix, such as `95 % reads, 5 % updates`. Other operations are ignored. */
export function mixText({ groups }: ComparisonSet): string {
  const rows = groups.flatMap((group) => group.rows);
  const counts = new Map<string, number>();
  for (const row of rows) {
    const of = (name: string) => {
      return row.perOperation.find(({ operation }) => operation === name)?.count ?? 0;
    };
    const sum = KINDS.reduce((total, [name]) => total + of(name), 0);
    // YCSB counts a read-modify-write also as its read and its update.
    const twice = sum > measuredOperations(row) * 1.001 + 1 ? of("READ-MODIFY-WRITE") : 0;
    for (const [name] of KINDS) {
      const own = of(name) - (name === "READ" || name === "UPDATE" ? twice : 0);
      counts.set(name, (counts.get(name) ?? 0) + Math.max(0, own));
    }
  }
  const all = [...counts.values()].reduce((total, count) => total + count, 0);
  const shares = KINDS.map(([name, text]) => {
    return [Math.round((100 * counts.get(name)!) / all), text] as const;
  });
  const used = shares.filter(([share]) => share > 0).sort((a, b) => b[0] - a[0]);
  return used.map(([share, text]) => `${share} % ${text}`).join(", ");
}

// One workload

/** Charts the ranking metric with its range over the runs; undefined if no store has a value. */
function barsOf({ set, places }: Workload, subjects: readonly Subject[]): BarChart | undefined {
  const stores = places.filter(({ isHarness }) => isHarness !== true);
  const figures = stores.map(({ figures }) => figures);
  const bars = stores.flatMap(({ engine, value, problem }): Bar[] => {
    if (value === undefined) return [];
    const subject = subjectOf(engine, subjects);
    const group = set?.groups.find((each) => each.subject === subject);
    const { min = value, max = value, count = 1 } = (group && rankingFigure(set!, group)) ?? {};
    const slot = subject?.slot ?? -1;
    const range = { low: Math.min(min, value), high: Math.max(max, value) };
    const label = shortLabel(engine, subject, figures);
    return [{ label, slot, value, ...range, runs: count, ...(problem && { problem }) }];
  });
  if (bars.length === 0) return undefined;
  const isOpen = set?.open === true;
  const rate = isSettled(set) ? SETTLED_OPS_PER_SEC : OPS_PER_SEC;
  return {
    kind: "bars",
    id: "answer-bars",
    bars,
    title: isOpen ? "Response time, p99" : rate.title,
    y: isOpen ? "nanoseconds" : "rate",
    // An exported image of the chart has no title, so the axis carries this caveat.
    axis: isSettled(set) ? "compactions included" : "",
  };
}

function isSettled(set: ComparisonSet | undefined): boolean {
  return set !== undefined && chooseRankingMetric(set) === SETTLED_OPS_PER_SEC;
}

function askedTable(
  workload: Workload,
  subjects: readonly Subject[],
  bars: BarChart | undefined,
): Markup {
  const rows = workload.places.map(({ figures }) => figures);
  const [first, ...others] = figuresIn(rows);
  const asked = others.filter((figure) => isInQuestion(figure, rows));
  const table = html`<div id="overview">
${figureTable(workload, subjects, [...(first ? [first] : []), ...asked], SPEED_METRICS)}</div>`;
  if (bars === undefined) return table;
  const isRepeated = bars.bars.some(({ runs }) => runs > 1);
  const caption = isRepeated ? "Whiskers show the lowest and the highest run." : "One run each.";
  return html`<div class="decides">${table}${chartFigure(bars, caption)}</div>`;
}

function otherFigures(workload: Workload, subjects: readonly Subject[]): Markup | undefined {
  const rows = workload.places.map(({ figures }) => figures);
  const others = figuresIn(rows)
    .slice(1)
    .filter((figure) => !isInQuestion(figure, rows));
  return others.length === 0 ? undefined : figureTable(workload, subjects, others, METRICS);
}

function figureTable(
  { places }: Workload,
  subjects: readonly Subject[],
  shown: readonly ChoiceFigure[],
  checked: readonly Metric[],
): Markup {
  const all = places.map(({ figures }) => figures);
  const head = shown.map(({ title: [first, ...more] }) => {
    return html`<th class="n">${first}${more.map((line) => html`<br>${line}`)}</th>`;
  });
  const rows = places.map((place) => {
    const cells = shown.map(({ read, format }) => {
      const value = read(place.figures);
      return html`<td>${value === undefined ? ABSENT : format(value)}</td>`;
    });
    const name = html`<th scope="row">${nameOf(place.engine, subjects, all)} ${markOf(place)}
${place.group && problemNote(place.group, checked)}</th>`;
    return html`<tr>${name}${cells}</tr>`;
  });
  return html`<div class="scroll" tabindex="0"><table class="overview figures">
<thead><tr><th>Engine</th>${head}</tr></thead><tbody>${rows}</tbody></table></div>`;
}

// Shared helpers

/** Finds a subject by its display name, or else by its engine with settings, as choices name it. */
function subjectOf(engine: string, subjects: readonly Subject[]): Subject | undefined {
  const named = subjects.find(({ name }) => name === engine);
  return named ?? subjects.find((subject) => subject.engine === engine);
}

function shortLabel(
  engine: string,
  subject: Subject | undefined,
  figures: readonly ChoiceRow[],
): string {
  return (subject?.name ?? engine) + labelOf(engine, figures).slice(engine.length);
}

function nameOf(
  engine: string,
  subjects: readonly Subject[],
  figures: readonly ChoiceRow[],
): Markup {
  const subject = subjectOf(engine, subjects);
  const label = shortLabel(engine, subject, figures);
  return subject === undefined
    ? html`<span class="subject">${label}</span>`
    : subjectName({ ...subject, name: label });
}

function markOf({ mark }: Place): Markup | undefined {
  if (mark === undefined) return undefined;
  return html`<span class="mark${mark === "best" ? " best" : ""}">${mark}</span>`;
}

/** Renders a legend that explains the marks in use and the conditions common to all workloads. */
function legend(workloads: readonly Workload[]): Markup | undefined {
  const [first] = workloads;
  if (first === undefined) return undefined;
  const places = workloads.flatMap((workload) => workload.places);
  const used = (Object.keys(MARKS) as Mark[]).filter((name) => {
    return places.some(({ mark }) => mark === name);
  });
  const marks = used.map((name) => html`<b>${name}</b>: ${MARKS[name]}. `);
  const settled = workloads.filter(({ set }) => isSettled(set)).map(({ title }) => title);
  const where = settled.length === workloads.length ? "" : ` in ${settled.join(", ")}`;
  const rate = `Operations/s${settled.length === 0 ? "" : `, compactions included${where}`}`;
  const figure = workloads.some(({ set }) => set?.open)
    ? `${rate}; p99 response time for open-loop workloads. `
    : `${rate}. `;
  const harness = places.some(({ isHarness }) => isHarness === true)
    ? "The null engine stores nothing, so it shows the overhead of the harness. "
    : "";
  const conditions = first.set?.conditions;
  const isSame = workloads.every(({ set }) => set?.conditions === conditions);
  const measured =
    conditions === undefined || !isSame
      ? undefined
      : `Measured with ${conditions.replaceAll(" · ", ", ")}.`;
  return html`<p class="legend-text">${workloads.length > 1 ? figure : undefined}${marks}${harness}
${measured}</p>`;
}
