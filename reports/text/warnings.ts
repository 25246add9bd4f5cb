// The warnings of a report: reasons why its numbers may be unreliable.

import { explainPartialRow } from "../analysis/groups.ts";
import { isShort } from "../analysis/latencies.ts";
import { OPS_PER_SEC } from "../analysis/metrics.ts";
import { hasSteps } from "../analysis/steps.ts";
import { findRowProblems, findWrongWork } from "../analysis/validity.ts";
import { formatCount, formatNames, formatNanoseconds } from "../format.ts";
import { listOmittedChecks } from "../model/checks.ts";
import { listIgnoredOptions } from "../model/library.ts";
import type { Result, Row } from "../model/result.ts";
import { formatRowFault, getConditionsKey } from "../stored/conditions.ts";
import { listNotesOfKind } from "../stored/rows.ts";
import { describeRowBindings } from "./bindings-text.ts";
import { listMergeWarnings } from "./merge-warnings.ts";
import { toSingleLine } from "./plain-text.ts";
import { createRunNamer } from "./run-names.ts";
import { NO_THROUGHPUT_NOTE, showsThroughput } from "./simulated-values.ts";
import { warnOfUnreachableNodes } from "./unreachable-nodes.ts";

type RowName = ReturnType<typeof createRunNamer>;

/** Begins the warning about a run that failed a check of its work. */
export const FAILED_CHECK_PREFIX = "A check failed for ";

/**
 * Returns all warnings of the report, most severe first. Each is one or two sentences of plain
 * text.
 *
 * @param omitsShortRuns whether the command has already warned about short runs
 */
export function listReportWarnings(
  results: readonly Result[],
  labels: readonly string[],
  omitsShortRuns = false,
): string[] {
  const warnings = new Set<string>();
  const add = (list: readonly string[]) => {
    for (const text of list) warnings.add(text);
  };
  const getPrefix = (index: number) => (results.length > 1 ? `${labels[index]}: ` : "");
  const names = results.map(createRunNamer);
  results.forEach((result, i) => {
    add(warnOfPartialRuns(result, names[i]!).map((text) => getPrefix(i) + text));
    add(warnOfFailedRuns(result, names[i]!).map((text) => getPrefix(i) + text));
  });
  results.forEach((result, i) => {
    add(warnOfUnreachableNodes(result.rows).map((text) => getPrefix(i) + text));
    add(warnOfInvalidRuns(result, names[i]!).map((text) => getPrefix(i) + text));
    add(warnOfIncomparableRuns(result, names[i]!).map((text) => getPrefix(i) + text));
    add(warnOfDifferentWork(result).map((text) => getPrefix(i) + text));
    add(warnOfLateFaults(result, names[i]!).map((text) => getPrefix(i) + text));
    add(warnOfUncheckedRuns(result).map((text) => getPrefix(i) + text));
    for (const { engine, checks } of result.rows)
      add(listOmittedChecks(checks).map((text) => `${getPrefix(i)}${engine}: ${text}.`));
    add(warnOfBottlenecks(result, names[i]!).map((text) => getPrefix(i) + text));
    add(warnOfErrors(result, names[i]!).map((text) => getPrefix(i) + text));
    if (!omitsShortRuns) add(warnOfShortRuns(result).map((text) => getPrefix(i) + text));
    add(warnOfUnsteadyRuns(result, names[i]!).map((text) => getPrefix(i) + text));
    add(warnOfTooFewFlushes(result).map((text) => getPrefix(i) + text));
    add(warnOfDurability(result).map((text) => getPrefix(i) + text));
    add(result.rows.flatMap(warnOfIgnoredOptions).map((text) => getPrefix(i) + text));
    add(listMergeWarnings(result).map((text) => getPrefix(i) + text));
    add(listWorkloadNotes(result).map((text) => getPrefix(i) + text));
  });
  add(warnOfDifferences(results));
  add(warnOfLogMapping(results));
  add(listClusterNotes(results));
  // The notes on a choice already name its bindings.
  add(describeRowBindings(results.flatMap(({ rows, choices }) => (choices ? [] : rows))));
  results.forEach((result, i) => {
    for (const { engine, reason } of result.skipped) {
      add([`${getPrefix(i)}${engine} was skipped: ${reason}`]);
    }
    add(result.environment.warnings.map((text) => getPrefix(i) + text));
  });
  return [...warnings];
}

/** Notes on how a trace or a workload file was run are warnings: they affect what was measured. */
function listWorkloadNotes({ rows }: Result): string[] {
  return listNotesOfKind(rows, "workload").map(({ text }) => text);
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

/** Returns one warning per reason, because a hundred runs may fail for the same reason. */
function warnOfFailedRuns(result: Result, rowName: RowName): string[] {
  const byReason = new Map<string, string[]>();
  for (const row of result.rows) {
    if (row.failure === undefined) continue;
    byReason.set(row.failure, [...(byReason.get(row.failure) ?? []), rowName(row)]);
  }
  return [...byReason].map(
    ([reason, names]) => `Failed and excluded from comparisons: ${names.join(", ")}: ${reason}`,
  );
}

/** Returns one warning per durability note, with the stores that it applies to. */
function warnOfDurability(result: Result): string[] {
  const byNote = new Map<string, Set<string>>();
  for (const { durabilityNote, engine } of result.rows) {
    if (durabilityNote === undefined) continue;
    byNote.set(durabilityNote, (byNote.get(durabilityNote) ?? new Set()).add(engine));
  }
  return [...byNote].map(([note, engines]) => `${[...engines].join(", ")}: ${note}`);
}

function warnOfIgnoredOptions(row: Row): string[] {
  const names = listIgnoredOptions(row).join(", ");
  const note = "ignores options that are retired and at their former defaults, or db_bench's own";
  return names === "" ? [] : [`${row.engine} ${note}: ${names}.`];
}

function warnOfInvalidRuns(result: Result, rowName: RowName): string[] {
  return result.rows.flatMap((row) => {
    if (row.loop.kind !== "open" || !row.loop.invalid) return [];
    const late = row.loop.latenessNs;
    const lateness =
      late === undefined ? "" : ` Requests were sent ${formatNanoseconds(late.p99)} late at p99.`;
    const reason = row.loop.invalidReason ?? "the load generator was the bottleneck";
    return [`Invalid: ${rowName(row)}: ${reason}. The values do not reflect the store.${lateness}`];
  });
}

function warnOfIncomparableRuns(result: Result, rowName: RowName): string[] {
  return result.rows.flatMap((row) => {
    const wrongWork = findWrongWork(row);
    if (wrongWork) return [`${FAILED_CHECK_PREFIX}${rowName(row)}: ${wrongWork}.`];
    const problem = findRowProblems(row, OPS_PER_SEC).find(({ kind }) => kind === "not comparable");
    if (problem === undefined) return [];
    return [`Not comparable: ${rowName(row)}: ${problem.reason.replace(`${problem.kind}: `, "")}.`];
  });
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
function warnOfUncheckedRuns({ rows }: Result): string[] {
  const notes = listNotesOfKind(rows, "unchecked");
  const count = notes.length;
  if (count === 0) return [];
  const runs = `${formatCount(count)} of ${formatCount(rows.length)} runs`;
  return [`In ${runs}, ${notes[0]!.text}. To check them, run without --agents and load.cores.`];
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

/** If a fault was never injected, the run wrongly looks as if the store had survived it. */
function warnOfLateFaults(result: Result, rowName: RowName): string[] {
  return result.rows.flatMap((row) => {
    const last = row.intervals.at(-1);
    if (last === undefined) return [];
    const late = (row.faults ?? []).filter(({ atMs }) => atMs > last.startMs + last.durationMs);
    return late.map(
      (fault) => `${rowName(row)} ended before this fault was injected: ${formatRowFault(fault)}.`,
    );
  });
}

function warnOfErrors(result: Result, rowName: RowName): string[] {
  const rows = result.rows.filter((row) => row.errors > 0);
  if (rows.length === 0) return [];
  const descriptions = rows.map((row) => {
    const [first] = row.errorSamples ?? [];
    const explanation = first === undefined ? "" : `, first error: ${toSingleLine(first)}`;
    return `${rowName(row)} (${formatCount(row.errors)}${explanation})`;
  });
  const old = rows.filter(({ succeeded }) => succeeded === undefined).map(rowName);
  const explanation = "their throughput and latencies include failed operations";
  return [
    `Operations failed: ${descriptions.join(", ")}.`,
    ...(old.length === 0
      ? []
      : [`Measured by an older release: ${old.join(", ")}; ${explanation}.`]),
  ];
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
 * recommendations (`choices`) itself.
 */
function isExempt(row: Row, { choices = {} }: Result): boolean {
  return row.target === "sim" || Object.hasOwn(choices, row.benchmark);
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

/** Explains the limitations of cluster measurements. */
function listClusterNotes(results: readonly Result[]): string[] {
  // Exclude external databases, which have their own consistency levels and processes.
  const isRingbenchCluster = ({ cluster }: Row) =>
    cluster !== undefined && cluster.reads === undefined;
  const rows = results.flatMap((result) => result.rows).filter(isRingbenchCluster);
  const targets = new Set(rows.map(({ target }) => target ?? "process"));
  const notes: string[] = [];
  if (targets.has("process")) {
    notes.push(
      "The nodes of an in-process cluster share one thread and have no network " +
        "between them. Higher R and W therefore cost only CPU time, without the " +
        "wait for the slowest of several machines.",
    );
  }
  if (targets.has("sim")) {
    notes.push(
      "In virtual time the network and the disks are simulated, so latencies come from those " +
        "models and do not reflect this machine.",
    );
  }
  if (!showsThroughput(rows)) notes.push(NO_THROUGHPUT_NOTE);
  return notes;
}

/**
 * A memory-mapped log can double the throughput of small writes, and whether it is used depends on
 * the Node version and the file system.
 */
function warnOfLogMapping(results: readonly Result[]): string[] {
  const rows = results.flatMap((result) => result.rows);
  const writing = rows.filter((row) => row.logMapped !== undefined && row.stats.writes !== 0);
  const rowsBySettings = Map.groupBy(writing, (row) =>
    JSON.stringify([row.engine, row.benchmark, row.durability, row.valueBytes, row.concurrency]),
  );
  const mixed = [...rowsBySettings.values()].filter((each) => {
    return each.some((row) => row.logMapped) && each.some((row) => !row.logMapped);
  });
  if (results.length < 2 || mixed.length === 0) return [];
  const names = [...new Set(mixed.map(([row]) => row!.engine))].join(", ");
  return [`The log of ${names} was memory-mapped in only some runs; mapping makes writes faster.`];
}

/** Warns of conditions that should be equal in compared results but differ. */
function warnOfDifferences(results: readonly Result[]): string[] {
  const differs = (read: (result: Result) => unknown) =>
    new Set(results.map((result) => JSON.stringify(read(result)) ?? "")).size > 1;
  const warnings: string[] = [];
  const hardware: [string, (result: Result) => unknown][] = [
    ["CPU", (result) => result.environment.cpuModel],
    ["number of cores", (result) => result.environment.cores],
    ["memory", (result) => Math.round(result.environment.memoryBytes / 1024 ** 3)],
    ["platform", (result) => result.environment.platform],
    ["file system", (result) => result.environment.fileSystem],
  ];
  const hardwareDifferences = hardware.filter(([, read]) => differs(read)).map(([name]) => name);
  if (hardwareDifferences.length > 0) {
    warnings.push(
      "The results come from different machines (differences: " +
        `${hardwareDifferences.join(", ")}), so stores are not ranked across results.`,
    );
  }
  if (results.length > 1) {
    warnings.push(
      "The results were measured one after the other, not interleaved, so any change on the " +
        "machine in between looks like a difference between the stores.",
    );
  }
  const software: [string, (result: Result) => unknown][] = [
    ["Node", (result) => result.environment.node],
    ["kernel", (result) => result.environment.kernel],
    ["CPU governor", (result) => result.environment.governor],
    ["huge pages", (result) => result.environment.hugePages],
    ["ringbench", (result) => result.environment.ringbench],
    ["git commit", (result) => result.environment.gitCommit],
    ["seed", (result) => result.seed],
  ];
  const softwareDifferences = software.filter(([, read]) => differs(read)).map(([name]) => name);
  if (softwareDifferences.length > 0) {
    warnings.push(`The results differ in more than the store: ${softwareDifferences.join(", ")}.`);
  }
  return warnings;
}
