// Groups rows into repeats, and the groups into sets that may be compared.
//
//  1. Each result gets a label, and each of its rows is assigned to a `Subject` (an engine with its
//     settings).
//  2. Rows of one subject that differ only in the run number are the repeats of one `Group`.
//  3. Groups with the same benchmark, conditions and hardware form one `ComparisonSet`. Nothing is
//     ever compared across sets. Rows whose clients ran differently get their own.
//  4. Failed runs and rows with values computed from a model (`figures`) are not among the `rows`
//     of any group.
//
// Baselines and histories store a subject's `store` and a set's `title` (see reports/stored/).

import { formatBytes, formatInstant } from "../format.ts";
import type { Environment, Result, Row } from "../model/result.ts";
import { listUnlikeFormerRows, UNLIKE_ROWS_LABEL } from "../stored/client-method.ts";
import {
  findDifferingIndexes,
  formatSettings,
  getConditionsKey,
  getMachineKey,
  listRowConditions,
  type NamedConditions,
  nameRowConditions,
} from "../stored/conditions.ts";
import { getStore } from "../stored/rows.ts";
import { createKeyLabeller, formatStoreKey, type KeyLabels } from "../stored/store-keys.ts";
import { sum } from "../sum.ts";
import { assignSlots } from "./colour-slots.ts";
import { findMeasuredBy, type MeasuredBy, type ResultOrigin } from "./measured-by.ts";
import { isAllFailed } from "./metrics/latencies.ts";
import { estimateRepeatSeconds } from "./practical-time.ts";
import { formatProperties } from "./properties.ts";

/** The repeats of one benchmark of one subject, sorted by run; never empty. */
export interface Group {
  readonly subject: Subject;
  readonly engineVersion: string;
  readonly rows: readonly Row[];
  /**
   * The repeats that failed. They have no values, and they make the values of the other repeats
   * unusable.
   */
  readonly failed: readonly Row[];
}

/** Groups whose values may be compared with each other. */
export interface ComparisonSet {
  /** Anchor in the page: `set-1`, `set-2`, ... */
  readonly id: string;
  /** The benchmark, and whatever distinguishes this set from others of the same benchmark. */
  readonly title: string;
  readonly benchmark: string;
  /** The durability, clients, records and load, as text. */
  readonly conditions: string;
  /** The parts of `conditions`. */
  readonly conditionList: readonly string[];
  /** The part of `conditions` with the workload's properties; "" if `title` has them. */
  readonly untitledProperties: string;
  /** Whether the load was an open loop. */
  readonly open: boolean;
  /** Key of the machine; sets with equal keys may be compared. */
  readonly machine: string;
  /** How long one more repeat of the commands that measured it would take, with all their sets. */
  readonly repeatSeconds: number;
  readonly groups: readonly Group[];
}

/** The median and range of a metric over repeats. */
export interface Spread {
  readonly median: number;
  readonly min: number;
  readonly max: number;
  /** The number of repeats that have a value; at least 1. */
  readonly count: number;
}

/** Median and range of the values that are present; absent when none is. */
export function computeSpread(values: readonly (number | undefined)[]): Spread | undefined {
  const sorted = values.filter((v) => v !== undefined && Number.isFinite(v)) as number[];
  if (sorted.length === 0) return undefined;
  sorted.sort((a, b) => a - b);
  const middle = sorted.length >> 1;
  const upper = sorted[middle]!;
  const median = sorted.length % 2 === 1 ? upper : (sorted[middle - 1]! + upper) / 2;
  return { median, min: sorted[0]!, max: sorted[sorted.length - 1]!, count: sorted.length };
}

/**
 * The repeat with the median throughput; the lower of the middle two for an even number. Runs in
 * which all operations failed have no throughput and count only if all runs failed.
 */
export function findMedianRun(group: Group): Row {
  const successful = group.rows.filter((row) => !isAllFailed(row));
  const rows = successful.length > 0 ? successful : group.rows;
  const sorted = [...rows].sort((a, b) => a.opsPerSec - b.opsPerSec);
  return sorted[(sorted.length - 1) >> 1]!;
}

/**
 * Returns a label for each result: the given one, or else its title and start time. Duplicates are
 * numbered.
 */
export function labelResults(results: readonly Result[], given: readonly string[] = []): string[] {
  const labels = results.map(
    (result, i) => given[i] ?? `${result.title}, ${formatInstant(result.startedAt)}`,
  );
  const counts = new Map<string, number>();
  return labels.map((label) => {
    const count = (counts.get(label) ?? 0) + 1;
    counts.set(label, count);
    return count === 1 ? label : `${label} (${count})`;
  });
}

/** Groups all rows into sets by first appearance; groups within a set are in order of subjects. */
export function buildComparisonSets(
  results: readonly Result[],
  subjects: readonly Subject[],
): ComparisonSet[] {
  const subjectByRow = new Map(
    subjects.flatMap((subject) => [...subject.rows].map((row) => [row, subject])),
  );
  const sets = new Map<string, Map<string, { subject: Subject; rows: Row[] }>>();
  const former = findUnlikeFormerRows(results);
  for (const result of results) {
    const machine = getMachineKey(result.environment);
    for (const row of result.rows) {
      if (row.failure !== undefined || row.figures !== undefined) continue;
      const setKey = `${machine} ${getConditionsKey(row)} ${former.has(row)}`;
      const groups = sets.getOrInsert(setKey, new Map());
      const subject = subjectByRow.get(row)!;
      const groupKey = JSON.stringify([subject.name, row.engineVersion]);
      const group = groups.getOrInsert(groupKey, { subject, rows: [] });
      group.rows.push(row);
    }
  }
  const indexBySubject = new Map(subjects.map((subject, index) => [subject, index]));
  const order = (group: Group): number => indexBySubject.get(group.subject)!;
  const failed = Map.groupBy(
    results.flatMap(({ rows }) => rows.filter(({ failure }) => failure !== undefined)),
    (row) => subjectByRow.get(row),
  );
  const list = [...sets.values()].map((groups) =>
    [...groups.values()]
      .map((found) => toGroup(found, failed.get(found.subject) ?? []))
      .sort((a, b) => order(a) - order(b)),
  );
  const getEnvironment = ([group]: readonly Group[]) =>
    results[group!.subject.resultIndex]!.environment;
  const byBenchmark = Map.groupBy(list, getBenchmark);
  const distinguishing = new Map(
    [...byBenchmark].map(([name, siblingSets]) => [
      name,
      findDifferences(siblingSets, getEnvironment),
    ]),
  );
  const secondsByResult = results.map(estimateRepeatSeconds);
  return list.map((groups, index) => {
    const own = new Set(groups.map(({ subject }) => subject.resultIndex));
    const repeatSeconds = sum([...own], (i) => secondsByResult[i]!);
    const differences = distinguishing.get(getBenchmark(groups))!;
    const set = { ...toSet(groups, index, getEnvironment(groups), differences), repeatSeconds };
    const isFormer = former.has(groups[0]!.rows[0]!);
    return isFormer ? { ...set, title: `${set.title} · ${UNLIKE_ROWS_LABEL}` } : set;
  });
}

/** Finds the rows that have the conditions of newer ones, but whose clients ran differently. */
export function findUnlikeFormerRows(results: readonly Result[]): Set<Row> {
  // A result never mixes them, because its journal does not.
  if (results.length < 2) return new Set();
  const measured = results.flatMap(({ rows }) => rows.filter((row) => row.failure === undefined));
  const byConditions = Map.groupBy(measured, getConditionsKey);
  return new Set([...byConditions.values()].flatMap(listUnlikeFormerRows));
}

function getBenchmark([group]: readonly Group[]): string {
  return group!.rows[0]!.benchmark;
}

function toGroup(found: { subject: Subject; rows: Row[] }, failed: readonly Row[]): Group {
  const rows = [...found.rows].sort((a, b) => a.run - b.run);
  const first = rows[0]!;
  return {
    subject: found.subject,
    engineVersion: first.engineVersion,
    rows,
    failed: failed.filter((row) => isFailedRepeat(row, first)),
  };
}

/**
 * Whether a failed row is a repeat of another row. A run that failed before measuring is missing
 * some conditions, so it is matched by its factors.
 */
export function isFailedRepeat(row: Row, reference: Row): boolean {
  const hasSameFactors = formatSettings(row.factors) === formatSettings(reference.factors);
  const cluster = row.cluster && { ...row.cluster, costProfile: reference.cluster?.costProfile };
  const completed =
    row.operations === 0 && hasSameFactors ? { ...reference, ...row, cluster } : row;
  return getConditionsKey(completed) === getConditionsKey(reference);
}

function toSet(
  groups: readonly Group[],
  index: number,
  environment: Environment,
  distinguishing: Differences,
): Omit<ComparisonSet, "repeatSeconds"> {
  const row = groups[0]!.rows[0]!;
  const conditions = listRowConditions(row);
  const labels = conditions.filter((text, i) => text !== "" && distinguishing.conditions[i]);
  // Only an experiment with several traces has this factor.
  const traces = new Set(groups.map(({ rows }) => rows[0]!.factors?.trace));
  if (traces.size === 1 && row.factors?.trace) labels.unshift(String(row.factors.trace));
  if (distinguishing.machine) labels.push(environment.cpuModel);
  const named = nameRowConditions(row);
  return {
    id: `set-${index + 1}`,
    title: [row.benchmark, ...labels].join(" · "),
    benchmark: row.benchmark,
    ...formatConditions(named, groups),
    untitledProperties: labels.includes(named.properties) ? "" : formatProperties(row),
    open: row.loop.kind === "open",
    machine: getMachineKey(environment),
    groups,
  };
}

/** Formats conditions for display, with the size that the values really had. */
export function formatConditions(
  named: NamedConditions,
  groups: readonly Group[],
): Pick<ComparisonSet, "conditions" | "conditionList"> {
  const rows = groups.flatMap((group) => group.rows);
  const size = formatValueSize(rows);
  // A trace may write all its records itself.
  const isUnloadedTrace = rows[0]!.records === 0 && rows[0]!.benchmark === "trace";
  const records = isUnloadedTrace ? `${named.records} loaded` : named.records;
  const values = size === undefined ? "" : `values of ${size}`;
  const shown = { ...named, records, values, properties: formatProperties(rows[0]!) };
  const conditionList = Object.values(shown).flat().filter(Boolean);
  return { conditions: conditionList.join(" · "), conditionList };
}

/**
 * Formats the size of the values in rows of one workload. Returns undefined for a workload file
 * whose rows do not record it.
 */
function formatValueSize(rows: readonly Row[]): string | undefined {
  const { valueBytes, benchmark, storeCalls, properties } = rows[0]!;
  // The property states the sizes, of which `valueBytes` is only the largest.
  if (properties?.valuesize?.includes(":")) return undefined;
  const mean = computeSpread(rows.map(({ meanValueBytes }) => meanValueBytes))?.median;
  if (mean === valueBytes) return formatBytes(mean);
  const average = mean === undefined ? undefined : `${formatBytes(Math.round(mean))} on average`;
  // A workload file does not declare its largest value, but a trace does.
  if (storeCalls !== undefined) return average;
  if (average !== undefined) return `up to ${formatBytes(valueBytes)}, ${average}`;
  return `${benchmark === "trace" ? "up to " : ""}${formatBytes(valueBytes)}`;
}

/**
 * The properties that differ among the sets of one benchmark, and are therefore shown in their
 * titles.
 */
interface Differences {
  /** Whether each condition differs, indexed like the result of `listRowConditions`. */
  readonly conditions: readonly boolean[];
  readonly machine: boolean;
}

function findDifferences(
  siblingSets: readonly (readonly Group[])[],
  getEnvironment: (groups: readonly Group[]) => Environment,
): Differences {
  return {
    conditions: findDifferingIndexes(
      siblingSets.map(([group]) => listRowConditions(group!.rows[0]!)),
    ),
    machine: new Set(siblingSets.map((groups) => getMachineKey(getEnvironment(groups)))).size > 1,
  };
}

/**
 * The unit of comparison: an engine within a result. If an engine was measured in clusters with
 * several settings, each setting is a subject. A subject keeps its name and colour throughout a
 * report.
 *
 *  1. Cluster settings appear in the name as short labels (`n3 r1 w2`), but only if they differ
 *     between the rows of the engine.
 *  2. An experiment factor that appears in no other field adds another label, because rows that
 *     differ in it are not repeats of each other.
 */
export interface Subject {
  /** Engine and setting, followed by the label of the result when there are several results. */
  readonly name: string;
  /** Engine and setting; the same in all results. */
  readonly store: string;
  readonly engine: string;
  /** What `store` adds to `engine`. */
  readonly labels: KeyLabels;
  /** The parts with which `name` begins, if it is the short name of a cluster. */
  readonly parts?: readonly string[];
  readonly resultIndex: number;
  readonly measuredBy: MeasuredBy;
  /** Whether its result is from `choose` or `start`. */
  readonly hasChoices?: true;
  /** Index of its colour in the palette. */
  readonly slot: number;
  readonly rows: ReadonlySet<Row>;
}

/** Name of the engine that responds immediately without storing anything. */
const NULL_ENGINE = "null";

/** Whether a subject measures the harness itself, the upper bound of what can be measured. */
export function measuresHarness(subject: Subject): boolean {
  const [row] = subject.rows;
  return getStore(row!).engine === NULL_ENGINE && row!.external === undefined;
}

/**
 * Lists the subjects of all results, ordered by first appearance of engine and setting, then by
 * result.
 */
export function listReportSubjects(
  results: readonly (ResultOrigin & Pick<Result, "rows">)[],
  labels: readonly string[],
): Subject[] {
  const getLabels = createKeyLabeller(results);
  const found = results.flatMap((result, resultIndex) => {
    const stores = new Map<string, Set<Row>>();
    for (const row of result.rows) {
      const store = formatStoreKey(row, getLabels(row));
      stores.set(store, (stores.get(store) ?? new Set<Row>()).add(row));
    }
    const measuredBy = findMeasuredBy(result);
    const origin = {
      resultIndex,
      measuredBy,
      ...(result.choices && { hasChoices: true as const }),
    };
    return [...stores].map(([store, rows]) => {
      const [row] = rows as unknown as [Row];
      return { store, labels: getLabels(row), rows, engine: row.engine, ...origin };
    });
  });
  const slots = assignSlots(found.map((subject) => subject.engine));
  const stores = new Map([...new Set(found.map(({ store }) => store))].map((name, i) => [name, i]));
  const subjects = found.map((subject, index) => ({
    ...subject,
    name: results.length > 1 ? `${subject.store} · ${labels[subject.resultIndex]}` : subject.store,
    slot: slots[index]!,
  }));
  return subjects.sort((a, b) => stores.get(a.store)! - stores.get(b.store)!);
}

/** Explains why a partial row does not cover its entire run. */
export function explainPartialRow({ lostAgents = [] }: Row): string {
  if (lostAgents.length === 0) return "interrupted";
  if (lostAgents.length === 1) return `the agent at ${lostAgents[0]} was lost`;
  return `the agents at ${lostAgents.join(", ")} were lost`;
}
