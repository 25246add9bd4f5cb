// Groups rows into repeats, and the groups into sets that may be compared.
//
//  1. Each result gets a label, and each of its rows is assigned to a `Subject` (an engine with its
//     settings).
//  2. Rows of one subject that differ only in the run number are the repeats of one `Group`.
//  3. Groups with the same benchmark, conditions and hardware form one `ComparisonSet`. Nothing is
//     ever compared across sets.
//  4. Failed runs and rows with values computed from a model (`figures`) are not among the `rows`
//     of any group.
//
// The texts of conditions, subject names and set titles are stored in baselines and histories and
// compared there, so their wording must not change.

import type { ClusterSettings, Environment, Loop, Result, Row, RowFault } from "../model/result.ts";
import { assignSlots } from "../page/palette.ts";
import {
  formatBytes,
  formatCount,
  formatDuration,
  formatInstant,
  formatRate,
} from "../text/format.ts";
import { isAllFailed } from "./latencies.ts";
import { labelDifferingProfiles, listModelConditions } from "./model-conditions.ts";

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
  /** Whether the load was an open loop. */
  readonly open: boolean;
  /** Key of the machine; sets with equal keys may be compared. */
  readonly machine: string;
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
  for (const result of results) {
    const machine = getMachineKey(result.environment);
    for (const row of result.rows) {
      if (row.failure !== undefined || row.figures !== undefined) continue;
      const setKey = `${machine} ${getConditionsKey(row)}`;
      const groups = sets.get(setKey) ?? new Map();
      sets.set(setKey, groups);
      const subject = subjectByRow.get(row)!;
      const groupKey = JSON.stringify([subject.name, row.engineVersion]);
      const group = groups.get(groupKey) ?? { subject, rows: [] };
      groups.set(groupKey, group);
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
  return list.map((groups, index) =>
    toSet(groups, index, getEnvironment(groups), distinguishing.get(getBenchmark(groups))!),
  );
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
): ComparisonSet {
  const row = groups[0]!.rows[0]!;
  const conditions = listRowConditions(row);
  const labels = conditions.filter((text, i) => text !== "" && distinguishing.conditions[i]);
  // Only an experiment with several traces has this factor.
  const traces = new Set(groups.map(({ rows }) => rows[0]!.factors?.trace));
  if (traces.size === 1 && row.factors?.trace) labels.unshift(String(row.factors.trace));
  if (distinguishing.machine) labels.push(environment.cpuModel);
  return {
    id: `set-${index + 1}`,
    title: [row.benchmark, ...labels].join(" · "),
    benchmark: row.benchmark,
    conditions: formatConditions(conditions, groups),
    open: row.loop.kind === "open",
    machine: getMachineKey(environment),
    groups,
  };
}

/** Joins conditions for display, with the size that the values really had. */
export function formatConditions(conditions: readonly string[], groups: readonly Group[]): string {
  const size = formatValueSize(groups.flatMap(({ rows }) => rows));
  const shown = conditions.map((text) => {
    // A trace may write all its records itself.
    if (text === "0 records" && groups[0]!.rows[0]!.benchmark === "trace") return `${text} loaded`;
    return text.startsWith("values of ") ? size && `values of ${size}` : text;
  });
  return shown.filter(Boolean).join(" · ");
}

/**
 * Formats the size of the values in rows of one workload. Returns undefined for a workload file
 * whose rows do not record it.
 */
export function formatValueSize(rows: readonly Row[]): string | undefined {
  const { valueBytes, benchmark, storeCalls } = rows[0]!;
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
 * Returns a key for the hardware and system. Values are compared only between machines with equal
 * keys.
 */
export function getMachineKey(environment: Environment): string {
  const { cpuModel, cores, memoryBytes, platform, fileSystem } = environment;
  // The kernel reserves a varying amount at each boot, so memory is rounded to GiB.
  const memoryGiB = Math.round(memoryBytes / 1024 ** 3);
  return JSON.stringify([cpuModel, cores, memoryGiB, platform, fileSystem ?? null]);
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
  readonly resultIndex: number;
  /** Index of its colour in the palette. */
  readonly slot: number;
  readonly rows: ReadonlySet<Row>;
}

/** Name of the engine that responds immediately without storing anything. */
const NULL_ENGINE = "null";

/** Whether a subject measures the harness itself, the upper bound of what can be measured. */
export function measuresHarness(subject: Subject): boolean {
  // The name may be followed by settings.
  return subject.engine.split(" ")[0] === NULL_ENGINE;
}

/**
 * Lists the subjects of all results, ordered by first appearance of engine and setting, then by
 * result.
 */
export function listReportSubjects(
  results: readonly Result[],
  labels: readonly string[],
): Subject[] {
  const getStoreName = createStoreNamer(results);
  const found = results.flatMap((result, resultIndex) => {
    const stores = new Map<string, Set<Row>>();
    for (const row of result.rows) {
      const store = getStoreName(row);
      stores.set(store, (stores.get(store) ?? new Set<Row>()).add(row));
    }
    return [...stores].map(([store, rows]) => {
      const [{ engine }] = rows as unknown as [Row];
      return { store, rows, engine, resultIndex };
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

/**
 * Returns, for each index, whether the lists differ there. Requires at least one list, and all
 * lists must have the same length.
 */
export function findDifferingIndexes(lists: readonly (readonly string[])[]): boolean[] {
  return lists[0]!.map((text, i) => lists.some((other) => other[i] !== text));
}

/** What distinguishes the runs of one engine and benchmark, apart from their run numbers. */
export interface Setting {
  /** The engine, and those of its settings that differ: `lsm r1 w2`. */
  readonly setting: string;
  /** The conditions that differ between the runs of the benchmark: `8 clients, 1,000 records`. */
  readonly conditions: string;
}

export function createSettingDescriber(results: readonly Result[]): (row: Row) => Setting {
  const getStoreName = createStoreNamer(results);
  const byBenchmark = Map.groupBy(
    results.flatMap(({ rows }) => rows),
    ({ benchmark }) => benchmark,
  );
  const distinguishing = new Map(
    [...byBenchmark].map(([name, rows]) => [
      name,
      findDifferingIndexes(rows.map((row) => listRowConditions(row))),
    ]),
  );
  return (row) => {
    const differs = distinguishing.get(row.benchmark)!;
    const labels = listRowConditions(row).filter((text, i) => text !== "" && differs[i]);
    // Narrow no-break spaces become plain spaces, because this text is used by programs and in file
    // names.
    return { setting: getStoreName(row), conditions: labels.join(", ").replaceAll("\u202f", " ") };
  };
}

/**
 * Returns a function that names the store of a row: the engine, and those of its settings that
 * differ between rows.
 */
function createStoreNamer(results: readonly Result[]): (row: Row) => string {
  const rows = results.flatMap((result) => result.rows);
  const factors = listHiddenFactors(results);
  const labelProfile = labelDifferingProfiles(rows);
  const listLabels = (row: Row) => [...listSettingLabels(row, factors), labelProfile(row)];
  const labels = new Map(rows.map((row) => [row, listLabels(row)]));
  const byEngine = Map.groupBy(labels, ([{ engine }]) => engine);
  const distinguishing = new Map(
    [...byEngine].map(([engine, all]) => [
      engine,
      findDifferingIndexes(all.map(([, rowLabels]) => rowLabels)),
    ]),
  );
  return (row) => {
    const differs = distinguishing.get(row.engine)!;
    const shown = labels.get(row)!.filter((label, i) => differs[i] && label !== "");
    return [row.engine, ...shown].join(" ");
  };
}

/**
 * Formats the consistency levels of an external database, which are not part of its engine name.
 * The text begins with a space, followed by, for example, `reads ONE writes QUORUM`.
 */
export function formatExternalLevels(
  cluster: Pick<ClusterSettings, "reads" | "writes"> | undefined,
): string {
  const { reads, writes } = cluster ?? {};
  return reads === undefined ? "" : ` reads ${reads} writes ${writes}`;
}

/**
 * Factors whose values are descriptive names, and are therefore shown without the factor's name.
 */
const SELF_DESCRIBING_FACTORS: ReadonlySet<string> = new Set([
  "cluster",
  "keyspace",
  "consistency",
  "load",
]);

/**
 * Returns one label per setting, or "" if it is unset. A given index always refers to the same
 * setting.
 */
function listSettingLabels(row: Row, factors: readonly string[]): string[] {
  const { cluster } = row;
  const formatLabel = (name: string, value: string | number | undefined) =>
    value === undefined ? "" : `${name}${value}`;
  const centres = Object.entries(cluster?.centres ?? {}).map(([name, nodes]) => `${name}:${nodes}`);
  return [
    formatLabel("x", cluster?.nodes),
    centres.join("+"),
    formatLabel("n", cluster?.n),
    formatLabel("", cluster?.level),
    formatLabel("reads ", cluster?.reads),
    formatLabel("writes ", cluster?.writes),
    formatLabel("r", cluster?.r),
    formatLabel("w", cluster?.w),
    formatLabel("pr", cluster?.pr),
    formatLabel("pw", cluster?.pw),
    formatLabel("", cluster?.conflicts),
    formatLabel("fan-out ", cluster?.fanOut),
    formatLabel("repair ", cluster?.repair),
    cluster?.sloppy === true ? "sloppy" : "",
    cluster?.hedge === true ? "hedged" : "",
    cluster?.hints === false ? "no hints" : "",
    cluster?.antiEntropy === false ? "no anti-entropy" : "",
    ...factors.map((name) =>
      formatLabel(SELF_DESCRIBING_FACTORS.has(name) ? "" : `${name} `, row.factors?.[name]),
    ),
  ];
}

/** Names of factors that differ between rows which are otherwise equal. */
function listHiddenFactors(results: readonly Result[]): string[] {
  const hidden = new Set<string>();
  for (const { rows } of results) {
    if (rows.every(({ factors }) => factors === undefined)) continue;
    const first = new Map<string, Row>();
    for (const row of rows) {
      const key = JSON.stringify([
        row.engine,
        row.engineVersion,
        row.cluster,
        getConditionsKey(row),
      ]);
      const other = first.get(key);
      if (other === undefined) first.set(key, row);
      const names = Object.keys({ ...other?.factors, ...row.factors });
      if (other === undefined) continue;
      for (const name of names) {
        if (other.factors?.[name] !== row.factors?.[name]) hidden.add(name);
      }
    }
  }
  return [...hidden];
}

/**
 * Texts for the values of `target`; unknown values are shown unchanged. Baselines store these
 * texts, so they cannot be reworded. `remote` is a ringbench cluster that was already running.
 */
const TARGETS: Readonly<Record<string, string>> = {
  engine: "engine alone",
  sim: "virtual time",
  process: "in one process",
  processes: "a process for each node",
  remote: "a cluster that ran already",
  store: "another database",
};

/**
 * Lists the conditions under which a row was measured, as text. A given index always refers to the
 * same condition, and "" means that it is unset.
 */
export function listRowConditions(row: Row, cacheBytes = getKnownCacheBytes(row)): string[] {
  const { cluster } = row;
  return [
    `durability ${row.durability}`,
    row.concurrency === 1 ? "1 client" : `${formatCount(row.concurrency)} clients`,
    row.cores === undefined ? "" : `load from ${row.cores === 1 ? "1 core" : `${row.cores} cores`}`,
    `${formatCount(row.records)} records`,
    `values of ${formatBytes(row.valueBytes)}`,
    cacheBytes === undefined ? "" : `cache ${formatBytes(cacheBytes)}`,
    formatLoop(row.loop),
    row.target === undefined ? "" : formatRowTarget(row.target),
    cluster?.latency === undefined ? "" : `latencies of ${cluster.latency}`,
    cluster?.wanMs === undefined ? "" : `${cluster.wanMs} ms between data centres`,
    row.faults === undefined ? "" : row.faults.map(formatRowFault).join(", "),
    formatSettings(row.properties),
    row.cold ? "cold store" : "",
    row.waitForCompactions ? "writes wait for compactions" : "",
    row.memoryBytes === undefined ? "" : `memory ${formatBytes(row.memoryBytes)}`,
    formatSettings({ ...row.conditions, ...omitListedFactors(row.split) }),
    ...listModelConditions(row),
  ];
}

/** The factors that the name of a benchmark or one of its other conditions already shows. */
const LISTED_FACTORS: readonly string[] = [
  ...["workload", "durability", "clients", "cores", "records", "valueBytes", "cacheBytes"],
  ...["memoryBytes", "rate", "target"],
];

function omitListedFactors(factors: Row["split"] = {}): NonNullable<Row["split"]> {
  return Object.fromEntries(
    Object.entries(factors).filter(([name]) => !LISTED_FACTORS.includes(name)),
  );
}

/** Explains why a partial row does not cover its entire run. */
export function explainPartialRow({ lostAgents = [] }: Row): string {
  if (lostAgents.length === 0) return "interrupted";
  if (lostAgents.length === 1) return `the agent at ${lostAgents[0]} was lost`;
  return `the agents at ${lostAgents.join(", ")} were lost`;
}

/**
 * Returns the cache size. Undefined for running clusters and external databases, whose cache size
 * is unknown.
 */
export function getKnownCacheBytes({ target, cacheBytes }: Row): number | undefined {
  return target === "remote" || target === "store" ? undefined : cacheBytes;
}

/** Key of the conditions: rows may be compared only if their keys are equal. */
export function getConditionsKey(row: Row): string {
  const { loop, concurrency } = row;
  const rates = loop.kind === "closed" ? [] : [loop.ratePerSec, loop.change];
  if (loop.kind === "open" && loop.speed !== undefined) rates.push(loop.speed);
  return JSON.stringify([getKeyWithoutLoad(row), concurrency, ...rates]);
}

/** Like `getConditionsKey` without the load: equal for the points of a load curve. */
function getKeyWithoutLoad(row: Row): string {
  const { benchmark, durability, records, valueBytes, cacheBytes, loop, concurrency } = row;
  const load =
    loop.kind === "closed"
      ? ["closed", ...(loop.thinkMs === undefined ? [] : [loop.thinkMs])]
      : ["open", loop.speed === undefined ? loop.arrivals : "recorded", concurrency];
  const key: unknown[] = [benchmark, durability, records, valueBytes, cacheBytes, ...load];
  key.push(row.cores ?? 1, row.target ?? "", row.cluster?.latency ?? "", row.cluster?.wanMs ?? 0);
  key.push(row.faults ?? [], formatSettings(row.properties));
  if (row.cold) key.push("cold");
  if (row.waitForCompactions) key.push("waits");
  if (row.memoryBytes !== undefined) key.push(row.memoryBytes);
  if (row.conditions !== undefined) key.push(formatSettings(row.conditions));
  if (row.split !== undefined) key.push(row.split);
  key.push(...listModelConditions(row).filter(Boolean));
  return JSON.stringify(key);
}

/** Formats settings in sorted order, so that the text does not depend on their order. */
function formatSettings(
  settings: Readonly<Record<string, string | number | boolean>> = {},
): string {
  const labels = Object.entries(settings).map(([name, value]) => `${name} ${value}`);
  return labels.sort().join(", ");
}

export function formatRowTarget(target: string): string {
  return Object.hasOwn(TARGETS, target) ? TARGETS[target]! : target;
}

/** Formats a fault, such as `kill n2 at 5.00 s for 10.0 s`. `of` lists the affected nodes. */
export function formatRowFault({ kind, atMs, forMs, of }: RowFault): string {
  const duration = forMs === undefined ? "" : ` for ${formatDuration(forMs)}`;
  return `${[kind, ...of].join(" ")} at ${formatDuration(atMs)}${duration}`;
}

function formatLoop(loop: Loop): string {
  if (loop.kind === "closed") {
    const { thinkMs } = loop;
    return `closed loop${thinkMs === undefined ? "" : `, ${formatDuration(thinkMs)} think time`}`;
  }
  const { arrivals, ratePerSec, change, speed } = loop;
  if (speed !== undefined) {
    return `open loop, recorded times at speed ${speed}, mean ${formatRate(ratePerSec)} ops/s`;
  }
  const steps = change?.steps === undefined ? "" : ` in ${change.steps} steps`;
  const rates =
    change === undefined
      ? formatRate(ratePerSec)
      : `${formatRate(ratePerSec)} to ${formatRate(change.toPerSec)}`;
  const over = change === undefined ? "" : ` over ${formatDuration(change.overMs)}${steps}`;
  return `open loop, ${arrivals} arrivals, ${rates} ops/s offered${over}`;
}
