// The notes that follow from the rows of one result: reasons why its numbers may be unreliable.

import { listScratchOnly } from "../analysis/choice/rivals.ts";
import { explainPartialRow, listReportSubjects } from "../analysis/groups.ts";
import { findMeasuredBy } from "../analysis/measured-by.ts";
import { getGeneratorLateness } from "../analysis/metrics/late-generator.ts";
import { isShort } from "../analysis/metrics/latencies.ts";
import { OPS_PER_SEC } from "../analysis/metrics/metrics.ts";
import { hasSteps } from "../analysis/metrics/steps.ts";
import { listLateFaults } from "../analysis/quorum/recovery.ts";
import { findRowProblems, findWrongWork } from "../analysis/validity.ts";
import { formatCount, formatCountWithNoun, formatNames, formatNanoseconds } from "../format.ts";
import type { Result, Row } from "../model/result.ts";
import { listOmittedChecks } from "../model/row/checks.ts";
import { listIgnoredOptions } from "../model/row/library.ts";
import { createNote, type Note, type NoteKind } from "../model/row/row-notes.ts";
import { formatRowFault, getConditionsKey } from "../stored/conditions.ts";
import { listNotesOfKind } from "../stored/rows.ts";
import { formatNoteWithFix, nameSetting } from "./advice.ts";
import { toSingleLine } from "./layout/plain-text.ts";
import { listMergeWarnings } from "./merge-warnings.ts";
import { createRunNamer } from "./names/run-names.ts";
import { shortenStoreNames } from "./names/store-names.ts";
import { warnOfUnreachableNodes } from "./quorum/unreachable-nodes.ts";
import { warnOfCountedFailures } from "./unlike-rows.ts";

type RowName = ReturnType<typeof createRunNamer>;

/** A row's notes of these kinds are about its store, and are shown with the store's name. */
const STORE_NOTE_KINDS: readonly NoteKind[] = [
  "memory-budget",
  "slow-library",
  "no-threads",
  "page-cache",
  "unchecked-cold",
  "driver",
  "scope",
  "unsliced",
];

/** @param showsAnswers whether the answers of the result's choices are shown beside the notes */
export function listRunNotes(result: Result, showsAnswers = true): Note[] {
  const { rows, skipped, choices = {}, typedNotes = [] } = result;
  const rowName = createRunNamer(result);
  const excluded = Object.values(choices).flatMap((choice) => choice.rows.map((it) => it.failure));
  const listTexts = (own: readonly Row[], kind: NoteKind) =>
    listNotesOfKind(own, kind).map((note) => formatNoteWithFix(note, findMeasuredBy(result)));
  // The answer of ageing has the times of single operations, which the generator does not change.
  const explainHeldUpClients = (row: Row) => listTexts(row.ageing ? [] : [row], "bottleneck")[0];
  const hasShortRunNote = typedNotes.some(({ kind }) => kind === "short-run");
  const explainDurability = ({ benchmark, stats, durabilityNote }: Row) => {
    const isInAnswer = showsAnswers && listScratchOnly(choices[benchmark]?.rows ?? []).length > 0;
    // The note is about writes, so it says nothing about a row without any.
    return isInAnswer || stats.writes === 0 ? [] : (durabilityNote ?? []);
  };
  const byKind: readonly (readonly [NoteKind, readonly string[]])[] = [
    ["partial", warnOfPartialRuns(result, rowName)],
    ["failure", warnOfFailedRuns(result, rowName)],
    [
      "failed-check",
      result.choices ? [] : describeRuns(result, rowName, "A check failed for", findWrongWork),
    ],
    ["unreachable-nodes", warnOfUnreachableNodes(rows)],
    ["invalid", describeRuns(result, rowName, "Invalid:", explainInvalidRun)],
    ["not-comparable", describeRuns(result, rowName, "Not comparable:", explainIncomparableRun)],
    ["not-comparable", warnOfDifferentWork(result)],
    ["missed-fault", describeRuns(result, rowName, "Too short:", findLateFault)],
    ["durability", describeStores(result, explainDurability)],
    ["unchecked", warnOfUncheckedRuns(result)],
    ["unchecked", describeStores(result, ({ checks }) => listOmittedChecks(checks))],
    ["bottleneck", describeRuns(result, rowName, "The load generator was late in", explainLateRun)],
    ["bottleneck", describeRuns(result, rowName, "The rate is too low in", explainHeldUpClients)],
    ["bottleneck", warnOfBottlenecks(result, rowName)],
    ["errors", warnOfErrors(result, rowName)],
    ["short-run", hasShortRunNote ? [] : warnOfShortRuns(result)],
    ["short-run", warnOfTooFewFlushes(result)],
    ["unsteady", warnOfUnsteadyRuns(result, rowName)],
    ["workload", listTexts(rows, "workload")],
    ["machine", listMergeWarnings(result)],
    ["method", rows.flatMap(warnOfIgnoredOptions)],
    ["method", describePassedChecks(result)],
    ...STORE_NOTE_KINDS.map((kind) => {
      const texts = describeStores(result, (row) => listTexts([row], kind));
      return [kind, texts] as const;
    }),
  ];
  // The notes on a choice name the engines that it has excluded.
  const skips = skipped.flatMap(({ engine, reason, isOnlyLoss }) => {
    if (excluded.includes(reason)) return [];
    return createNote(isOnlyLoss ? "failure" : "skipped", `${engine} was skipped: ${reason}`);
  });
  const notes = byKind.flatMap(([kind, texts]) => texts.map((text) => createNote(kind, text)));
  return [...notes, ...skips];
}

/** The author of an engine wants to know that it was checked, even if nothing was found. */
function describePassedChecks(result: Result): string[] {
  const hasPassed = ({ checks }: Row) =>
    checks?.results?.verdict === "passed" && checks.durability?.verdict === "passed";
  const doubted = new Set(result.rows.filter((row) => !hasPassed(row)).map(({ engine }) => engine));
  return describeStores(result, ({ engine }) =>
    doubted.has(engine) ? [] : "passed the checks of its results and its durability",
  );
}

/** Returns one sentence for each remark, with the stores that it applies to. */
function describeStores(
  result: Result,
  listRemarks: (row: Row) => string | readonly string[],
): string[] {
  const subjects = shortenStoreNames(listReportSubjects([result], [""]));
  const remarks = subjects.flatMap(({ name, rows }) => {
    return [...new Set([...rows].flatMap(listRemarks))].map((text) => ({ name, text }));
  });
  return [...Map.groupBy(remarks, ({ text }) => text)].map(([text, own]) => {
    return `${formatNames(own.map(({ name }) => name))}: ${text}.`;
  });
}

/** Returns one sentence for each store with such runs, since these notes are never hidden. */
function describeRuns(
  { rows }: Result,
  rowName: RowName,
  opening: string,
  explain: (row: Row) => string | undefined,
): string[] {
  const affected = rows.filter((row) => explain(row) !== undefined);
  return [...Map.groupBy(affected, ({ engine }) => engine).values()].map(([row, ...others]) => {
    const more =
      others.length === 0 ? "" : ` and ${formatCountWithNoun(others.length, "other run")}`;
    return `${opening} ${rowName(row!)}${more}: ${explain(row!)}.`;
  });
}

function explainInvalidRun({ loop }: Row): string | undefined {
  if (loop.kind !== "open" || !loop.invalid) return undefined;
  const { latenessNs: late, invalidReason = "the load generator was the bottleneck" } = loop;
  const lateness = late ? `. Requests were sent ${formatNanoseconds(late.p99)} late at p99` : "";
  return `${invalidReason}. The values do not reflect the store${lateness}`;
}

function explainLateRun(row: Row): string | undefined {
  const lateness = getGeneratorLateness(row);
  return lateness && `up to ${formatNanoseconds(lateness.p99)} of the p99 may not be the store's`;
}

function explainIncomparableRun(row: Row): string | undefined {
  if (findWrongWork(row) !== undefined) return undefined;
  const problem = findRowProblems(row, OPS_PER_SEC).find(({ kind }) => kind === "not comparable");
  return problem?.cause;
}

/** If a fault was never injected, the run wrongly looks as if the store had survived it. */
function findLateFault(row: Row): string | undefined {
  const late = listLateFaults(row);
  if (late.length === 0) return undefined;
  return `it ended before this fault was injected: ${late.map(formatRowFault).join(", ")}`;
}

function warnOfPartialRuns(result: Result, rowName: RowName): string[] {
  const partial = result.rows.filter((row) => row.partial);
  const rows = partial.filter((row) => row.lostAgents === undefined);
  const losses = partial.flatMap((row) => {
    const { lostAgents, generators = [], cores } = row;
    if (lostAgents === undefined) return [];
    const rest = `The values cover ${generators.length} of ${cores} load generators.`;
    return [`Partial result: ${rowName(row)}: ${explainPartialRow(row)}. ${rest}`];
  });
  const { missingBlockCount = 0, blockCount } = result.merge ?? {};
  if (missingBlockCount > 0) {
    const missing = `${missingBlockCount} of ${blockCount} blocks`;
    return [`Partial result: no shard finished ${missing}, so no verdict is final.`, ...losses];
  }
  if (rows.length === 0 && (losses.length > 0 || !result.partial)) return losses;
  const interrupted = rows.length === 0 ? "" : ` Interrupted: ${rows.map(rowName).join(", ")}.`;
  return [`Partial result: ${describeEarlyEnd(result)}.${interrupted}`, ...losses];
}

export function describeEarlyEnd({ skipped }: Result): string {
  const failed = new Set(skipped.flatMap(({ engine, isOnlyLoss }) => (isOnlyLoss ? engine : [])));
  if (failed.size === 0) return "the benchmark was stopped early";
  return `${formatNames([...failed])} failed, but nothing else is missing`;
}

const FAILURE_REASONS_MAX = 3;

/** Returns one warning per reason, because a hundred runs may fail for the same reason. */
function warnOfFailedRuns(result: Result, rowName: RowName): string[] {
  const byReason = new Map<string, string[]>();
  for (const row of result.rows) {
    if (row.failure === undefined) continue;
    byReason.getOrInsert(row.failure, []).push(rowName(row));
  }
  const opening = "Failed and excluded from comparisons:";
  // Reasons that contain measured values all differ, and these notes are never hidden.
  if (byReason.size > FAILURE_REASONS_MAX)
    return describeRuns(result, rowName, opening, (row) => row.failure);
  return [...byReason].map(([reason, names]) => `${opening} ${names.join(", ")}: ${reason}`);
}

function warnOfIgnoredOptions(row: Row): string[] {
  const names = listIgnoredOptions(row).join(", ");
  const note = "ignores options that are retired and at their former defaults, or never used";
  return names === "" ? [] : [`${row.engine} ${note}: ${names}.`];
}

/** Chance hardly causes such a difference between runs of at least STEPS_MIN steps. */
const WORK_DIFFERENCE_MAX = 0.25;
const STEPS_MIN = 1000;

/** The steps of a workload file may depend on the store's responses, and so do different work. */
function warnOfDifferentWork({ rows }: Result): string[] {
  const usable = rows.filter((row) => hasSteps(row) && !row.errors && row.operations >= STEPS_MIN);
  return [...Map.groupBy(usable, getConditionsKey).values()].flatMap((same) => {
    const stores = [...Map.groupBy(same, ({ engine }) => engine)].map(([engine, runs]) => {
      const perStep = runs.map(({ storeCalls: calls, operations }) => {
        const { keysRead: _, ...counts } = calls!;
        return Object.values(counts).reduce((sum, count) => sum + count, 0) / operations;
      });
      return { engine, least: Math.min(...perStep), most: Math.max(...perStep) };
    });
    const light = stores.toSorted((a, b) => a.most - b.most)[0]!;
    const heavy = stores.toSorted((a, b) => b.least - a.least)[0]!;
    if (light.most >= (1 - WORK_DIFFERENCE_MAX) * heavy.least) return [];
    const work = `fewer calls, or found fewer keys, on ${light.engine} than on ${heavy.engine}`;
    return [`The steps of ${same[0]!.benchmark} made ${work}, so these did different work.`];
  });
}

/** A table omits lost writes if there are none, so an unchecked run would look like a clean one. */
function warnOfUncheckedRuns(result: Result): string[] {
  const { rows } = result;
  const notes = listNotesOfKind(rows, "unchecked");
  const count = notes.length;
  if (count === 0) return [];
  const runs = `${formatCount(count)} of ${formatCount(rows.length)} runs`;
  const by = findMeasuredBy(result);
  const causes = [nameSetting(by, "agents"), nameSetting(by, "cores")].filter(Boolean);
  const fix = causes.length === 0 ? "" : ` To check them, run without ${causes.join(" and ")}.`;
  return [`In ${runs}, ${notes[0]!.text}.${fix}`];
}

/** Warns of saturated load generators, with their number in each run, as in "2 of 2". */
function warnOfBottlenecks(result: Result, rowName: RowName): string[] {
  const descriptions = result.rows.flatMap((row) => {
    const { generators = [] } = row;
    const limiting = generators.filter(({ isBottleneck }) => isBottleneck).length;
    return limiting === 0 ? [] : [`${rowName(row)} (${limiting} of ${generators.length})`];
  });
  if (descriptions.length === 0) return [];
  const explanation = "Load generators were saturated, so the store may be faster with more cores";
  return [`${explanation}: ${descriptions.join(", ")}.`];
}

function warnOfErrors(result: Result, rowName: RowName): string[] {
  const rows = result.rows.filter((row) => row.errors > 0);
  if (rows.length === 0) return [];
  const descriptions = rows.map((row) => {
    const [first] = row.errorSamples ?? [];
    const explanation = first === undefined ? "" : `, first error: ${toSingleLine(first)}`;
    return `${rowName(row)} (${formatCount(row.errors)}${explanation})`;
  });
  const failed = `Operations failed: ${descriptions.join(", ")}.`;
  return [failed, ...warnOfCountedFailures(rows, rowName)];
}

function warnOfShortRuns(result: Result): string[] {
  const rows = result.rows.filter(
    (row) => isShort(row) && !row.partial && row.failure === undefined && !isExempt(row, result),
  );
  if (rows.length === 0) return [];
  const total = result.rows.length;
  const count = total === 1 ? "The run" : `${rows.length} of ${total} runs`;
  return [`${count} took less than a quarter of a second, which is too short for stable results.`];
}

/**
 * Returns whether a row is exempt from the warnings about short or unstable runs. A simulated run
 * has no timing noise from the machine, and the `choose` command reports the uncertainty of its
 * recommendations (`choices`) itself. A phase of ageing is meant to change the store.
 */
function isExempt(row: Row, { choices = {} }: Result): boolean {
  return row.target === "sim" || row.ageing !== undefined || Object.hasOwn(choices, row.benchmark);
}

const NAMED_MAX = 4;

function warnOfUnsteadyRuns(result: Result, rowName: RowName): string[] {
  const rows = result.rows.filter((row) => row.steady === false && !isExempt(row, result));
  if (rows.length === 0) return [];
  const named = rows
    .slice(0, NAMED_MAX)
    .map((row) => `${rowName(row)} (${row.unsteady!.join(", ")})`);
  const more = rows.length > NAMED_MAX ? `, and ${rows.length - NAMED_MAX} more` : "";
  return [
    `Some metrics had not stabilised by the end of these runs: ${named.join(", ")}${more}. ` +
      "Longer runs may give different results.",
  ];
}

/** With fewer flushed memtables, hardly any compaction happens under any policy. */
const MEMTABLES_MIN = 30;

function warnOfTooFewFlushes({ rows }: Result): string[] {
  const getPolicy = ({ factors }: Row) => factors?.["lsm.compaction"];
  const written = rows.filter((row) => {
    return getPolicy(row) !== undefined && typeof row.stats.writeAmplification === "number";
  });
  const policies = new Set(written.map(getPolicy));
  const memtables = written.map(({ events = [] }) => {
    const flushes = events.filter(({ kind }) => kind === "flush");
    return flushes.reduce((sum, { count = 1 }) => sum + count, 0);
  });
  const maxFlushes = Math.max(...memtables);
  if (policies.size < 2 || maxFlushes >= MEMTABLES_MIN) return [];
  return [
    "Too little data was written to compare compaction policies: they start to differ after " +
      `about ${MEMTABLES_MIN} memtable flushes, and no run had more than ${maxFlushes}. Write ` +
      "more data, or set a smaller memtableBytes.",
  ];
}
