// Stores the runs of many commits in one SQLite file.
//
// Invariants:
//  I1. A result is identified by its start time, commit, machine and configuration. Adding it again
//      has no effect. A copy changes the time of another tool's output, so its content and its name
//      identify it too.
//  I2. A damaged file, or a file that is not a history, is rejected and left unchanged.
//  I3. Several results are added atomically. Concurrent writers wait.

import path from "node:path";
import { DatabaseSync } from "node:sqlite";
import {
  dependsOnSlices,
  type MetricDefinition,
} from "../../../../reports/analysis/metrics/revisions.ts";
import {
  inferSlicedSubjects,
  isTraceSubject,
  TRACE_SETTING,
} from "../../../../reports/stored/gate-keys.ts";
import { isSameRedacted } from "../../../system/redaction.ts";
import { GateError } from "../gate-error.ts";
import { findStoredMetric, getMetric, isExternalSet, type RunSet } from "../run-set.ts";
import { alignTrace } from "../traces.ts";

/** The application id in the SQLite header: "ring" in ASCII. */
const APPLICATION_ID = 0x72696e67;
const FORMAT_VERSION = 1;
/** The maximum time to wait for another writer. A write normally takes milliseconds. */
const BUSY_TIMEOUT_MS = 10_000;

const SQLITE_BUSY = 5;
const SQLITE_CORRUPT = 11;
const SQLITE_NOT_A_DATABASE = 26;

/** `subject` is the store and benchmark, `figure` the metric's name, `runs` its values as JSON. */
const METRIC_COLUMNS = `(
    result INTEGER NOT NULL REFERENCES results (id),
    position INTEGER NOT NULL,
    subject TEXT NOT NULL,
    figure TEXT NOT NULL,
    conditions TEXT NOT NULL,
    runs TEXT NOT NULL,
    PRIMARY KEY (result, position)
  ) STRICT, WITHOUT ROWID`;

/** Earlier releases have put all metrics other than throughput and latency into this table. */
const OTHER_METRICS = `other_metrics ${METRIC_COLUMNS}`;
const ALL_METRICS = "(SELECT * FROM metrics UNION ALL SELECT * FROM other_metrics)";

/** The paths of the outputs of other tools. Outputs that earlier releases added are not in it. */
const SAVED_OUTPUTS = `saved_outputs (
    id INTEGER PRIMARY KEY REFERENCES results (id),
    file TEXT NOT NULL
  ) STRICT`;

/** The `adapters` of a result as JSON, if it has any. */
const ADAPTERS = `adapters (
    id INTEGER PRIMARY KEY REFERENCES results (id),
    revisions TEXT NOT NULL
  ) STRICT`;

/** The metrics of a result that are only lower bounds. */
const HELD_UP_METRICS = `held_up (
    result INTEGER NOT NULL REFERENCES results (id),
    position INTEGER NOT NULL,
    PRIMARY KEY (result, position)
  ) STRICT, WITHOUT ROWID`;

const TABLES = `
  CREATE TABLE results (
    id INTEGER PRIMARY KEY,
    started_at TEXT NOT NULL,
    commit_id TEXT NOT NULL,
    machine TEXT NOT NULL,
    configuration TEXT NOT NULL,
    UNIQUE (started_at, commit_id, machine, configuration)
  ) STRICT;
  CREATE TABLE metrics ${METRIC_COLUMNS};
  PRAGMA application_id = ${APPLICATION_ID};
  PRAGMA user_version = ${FORMAT_VERSION};`;

/** These conditions give a metric's definition. */
const DEFINITIONS: ReadonlyMap<string, MetricDefinition> = new Map([
  ["second definition", { revision: 2 }],
  ["third definition", { revision: 3 }],
  ["in time slices", { isSliced: true }],
  ["uninterrupted", { isSliced: false }],
]);

/** One metric of a result, for one store and benchmark. */
export interface StoredMetric extends MetricDefinition {
  readonly startedAt: string;
  /** Empty when the result has no commit. */
  readonly commit: string;
  /** Set for the output of another tool. `id` grows in the order of adding. */
  readonly output?: { readonly id: number; readonly file: string };
  /** JSON with sorted keys, so that equal machines have equal texts. */
  readonly machine: string;
  readonly configuration: string;
  readonly conditions: string;
  /** The store and benchmark, such as `hashlog readrandom`. */
  readonly subject: string;
  /** Stored in the column `figure`. */
  readonly metricName: string;
  readonly runs: readonly number[];
  readonly adapters?: RunSet["adapters"];
  readonly isHeldUp?: true;
  /** Why earlier results of the benchmark are not in its series, which cannot pass if short. */
  readonly gap?: string;
}

/** `file` is the path of another tool's output. Default: the title. */
export type AddedSet = RunSet & { readonly file?: string };

/** Creates the file if necessary. Returns the number of new results (I1). */
export function addToHistory(file: string, sets: readonly AddedSet[]): number {
  return withDatabase(file, { readOnly: false }, (database) => {
    // I3: this locks out other writers before the first read. After an error, closing rolls back.
    database.exec("BEGIN IMMEDIATE");
    if (readPragma(database, "schema_version") === 0) database.exec(TABLES);
    checkHistoryFile(file, database);
    addMissingTables(database, "main");
    const added = sets.filter((set) => insert(database, set));
    database.exec("COMMIT");
    return added.length;
  });
}

/** Returns all metrics, ordered by the start time of their result, then by their position in it. */
export function readHistory(file: string): StoredMetric[] {
  return withDatabase(file, { readOnly: true }, (database) => {
    checkHistoryFile(file, database);
    addMissingTables(database, "temp");
    const select = `
      SELECT started_at AS startedAt, commit_id AS "commit", machine, configuration, conditions,
        subject, figure AS metricName, runs, result AS id, file, revisions,
        (result, position) IN held_up AS isHeldUp
      FROM ${ALL_METRICS} JOIN results ON results.id = result
        LEFT JOIN saved_outputs AS outputs ON outputs.id = result
        LEFT JOIN adapters ON adapters.id = result
      ORDER BY started_at, results.id, position`;
    const rows = database.prepare(select).all() as unknown as (Omit<
      StoredMetric,
      "runs" | "isHeldUp"
    > & {
      readonly runs: string;
      readonly id: number;
      readonly isHeldUp: 0 | 1;
      readonly revisions: string | null;
      readonly file: string | null;
    })[];
    const metricNames = [...new Set(rows.map(({ metricName }) => metricName))];
    const known = new Set(metricNames.filter(findStoredMetric));
    const texts = [...new Set(rows.map(({ configuration }) => configuration))];
    const configurations = texts.map((text) => JSON.parse(text));
    const inferred = new Map(
      [...Map.groupBy(rows, ({ id }) => id)].map(([id, own]) => [id, inferSlices(own)]),
    );
    return rows
      .filter(({ metricName }) => known.has(metricName))
      .map(({ id, file, revisions, isHeldUp, ...row }) => ({
        ...row,
        ...(inferred.get(id)!.has(row.subject) &&
          dependsOnSlices(getMetric(row)) && { isSliced: true }),
        // A recorded definition replaces the inferred one.
        ...splitDefinition(row.conditions),
        configuration: alignStoredTrace(row, configurations),
        runs: JSON.parse(row.runs) as number[],
        ...(file !== null && { output: { id, file } }),
        ...(revisions !== null && { adapters: JSON.parse(revisions) }),
        ...(isHeldUp === 1 && { isHeldUp: true as const }),
      }));
  });
}

/**
 * Gives an older file today's tables. A reader adds them to `temp`, which lasts only as long as its
 * connection, and so leaves the file unchanged.
 */
function addMissingTables(database: DatabaseSync, schema: "main" | "temp"): void {
  for (const table of [OTHER_METRICS, SAVED_OUTPUTS, ADAPTERS, HELD_UP_METRICS]) {
    const [name] = table.split(" ");
    if (readPragma(database, `table_list(${name})`) === undefined)
      database.exec(`CREATE TABLE ${schema}.${table}`);
  }
}

function inferSlices(result: readonly Pick<StoredMetric, "subject" | "conditions">[]): Set<string> {
  const texts = [...new Map(result.map(({ subject, conditions }) => [subject, conditions]))];
  return inferSlicedSubjects(new Map(texts.map(([subject, text]) => [subject, JSON.parse(text)])));
}

function splitDefinition(stored: string): MetricDefinition & Pick<StoredMetric, "conditions"> {
  const texts: string[] = JSON.parse(stored);
  const conditions = JSON.stringify(texts.filter((text) => !DEFINITIONS.has(text)));
  return Object.assign({ conditions }, ...texts.map((text) => DEFINITIONS.get(text)));
}

function formatDefinition({ revision, isSliced }: MetricDefinition): string[] {
  return [...DEFINITIONS].flatMap(([text, part]) => {
    const applies = part.revision ? part.revision === revision : part.isSliced === isSliced;
    return applies ? text : [];
  });
}

/** A trace begins a new series only for the benchmark that replays it. */
function alignStoredTrace(
  { subject, configuration }: Pick<StoredMetric, "subject" | "configuration">,
  all: readonly RunSet["configuration"][],
): string {
  if (isTraceSubject(subject)) return toSortedJson(alignTrace(JSON.parse(configuration), all));
  if (!configuration.includes(TRACE_SETTING)) return configuration;
  const { [TRACE_SETTING]: _, ...others } = JSON.parse(configuration);
  return toSortedJson(others);
}

/** Returns whether the result is new. */
function insert(database: DatabaseSync, set: AddedSet): boolean {
  const { startedAt, commit = "", machine, configuration, file = set.title } = set;
  if (isExternalSet(set) ? isCopy(database, set) : hasUnredacted(database, set)) return false;
  const { changes, lastInsertRowid } = database
    .prepare(
      `INSERT OR IGNORE INTO results (started_at, commit_id, machine, configuration)
        VALUES (?, ?, ?, ?)`,
    )
    .run(startedAt, commit, toSortedJson(machine), toSortedJson(configuration));
  if (Number(changes) === 0) return false;
  if (isExternalSet(set)) {
    database.prepare("INSERT INTO saved_outputs VALUES (?, ?)").run(lastInsertRowid, file);
  }
  if (set.adapters !== undefined) {
    const revisions = JSON.stringify(set.adapters);
    database.prepare("INSERT INTO adapters VALUES (?, ?)").run(lastInsertRowid, revisions);
  }
  const insertMetric = database.prepare("INSERT INTO metrics VALUES (?, ?, ?, ?, ?, ?)");
  const metrics = set.metrics.filter(({ values }) => values.length > 0);
  for (const [position, runs] of metrics.entries()) {
    const { of: subject, metricName, conditions, values, failed, isHeldUp } = runs;
    // `failed` says how the values account for failed operations. The extra condition separates
    // results that exclude them from the results of older versions, which include them in the
    // throughput.
    const extraConditions = failed === "left out" ? ["failed operations left out"] : [];
    extraConditions.push(...formatDefinition(runs));
    const texts = [JSON.stringify([...conditions, ...extraConditions]), JSON.stringify(values)];
    insertMetric.run(lastInsertRowid, position, subject, metricName, ...texts);
    if (isHeldUp)
      database.prepare("INSERT INTO held_up VALUES (?, ?)").run(lastInsertRowid, position);
  }
  return true;
}

/** Whether an earlier release has added this result, with its secrets and full paths (I1). */
function hasUnredacted(database: DatabaseSync, set: RunSet): boolean {
  const { startedAt, commit = "", machine, configuration } = set;
  return database
    .prepare(
      "SELECT configuration FROM results WHERE started_at = ? AND commit_id = ? AND machine = ?",
    )
    .all(startedAt, commit, toSortedJson(machine))
    .some((row) => isSameRedacted(JSON.parse(row.configuration as string), configuration));
}

/**
 * Whether the history has this output with another time (I1). Its time ends in a hash of the
 * content, which is too short to be unique, so the values are compared too. Earlier releases did
 * not store the name.
 */
function isCopy(database: DatabaseSync, { startedAt, commit = "", title, metrics }: RunSet) {
  const candidates = database
    .prepare(
      `SELECT id, file FROM results LEFT JOIN saved_outputs USING (id)
        WHERE commit_id = ? AND substr(started_at, -7) = substr(?, -7)`,
    )
    .all(commit, startedAt) as { id: number; file: string | null }[];
  const texts = new Set(metrics.map(({ values }) => JSON.stringify(values)));
  const selectRuns = database.prepare(`SELECT runs FROM ${ALL_METRICS} WHERE result = :id`);
  return candidates.some(({ id, file }) => {
    if (file !== null && path.basename(file) !== title) return false;
    return selectRuns.all({ id }).every(({ runs }) => texts.has(runs as string));
  });
}

/** Throws GateError when the file is damaged or not a history (I2). */
function checkHistoryFile(file: string, database: DatabaseSync): void {
  if (readPragma(database, "application_id") !== APPLICATION_ID) throw createNotHistoryError(file);
  const version = readPragma(database, "user_version");
  if (version !== FORMAT_VERSION) {
    const problem =
      `${file} has format version ${version}, but this version of ` +
      `ringbench reads ${FORMAT_VERSION}`;
    throw new GateError(
      "GATE_HISTORY_FOREIGN",
      `${problem}; use the version of ringbench that wrote the file`,
    );
  }
  if (readPragma(database, "quick_check") !== "ok") throw createDamagedError(file);
}

function readPragma(database: DatabaseSync, name: string): unknown {
  return Object.values(database.prepare(`PRAGMA ${name}`).get() ?? {})[0];
}

/**
 * Opens the database, runs `work` and closes it again. SQLite errors become GateErrors with advice.
 */
function withDatabase<T>(
  file: string,
  options: { readonly readOnly: boolean },
  work: (database: DatabaseSync) => T,
): T {
  let database: DatabaseSync | undefined;
  try {
    database = new DatabaseSync(file, { ...options, timeout: BUSY_TIMEOUT_MS });
    return work(database);
  } catch (error) {
    const { errcode, message } = error as { readonly errcode?: number; readonly message: string };
    if (errcode === undefined) throw error;
    // The low byte is the primary result code; the upper bytes only add detail.
    const code = errcode & 0xff;
    if (code === SQLITE_NOT_A_DATABASE) throw createNotHistoryError(file);
    if (code === SQLITE_CORRUPT) throw createDamagedError(file);
    const isBusy = code === SQLITE_BUSY;
    const advice = isBusy
      ? "another process has locked the file, so try again"
      : "check the file's permissions and the disk";
    throw new GateError("GATE_HISTORY_FAILED", `cannot use ${file}: ${message}; ${advice}`);
  } finally {
    database?.close();
  }
}

function createNotHistoryError(file: string): GateError {
  const problem = `${file} is not a ringbench history and was left unchanged`;
  return new GateError("GATE_HISTORY_FOREIGN", `${problem}; use a different file`);
}

function createDamagedError(file: string): GateError {
  const problem = `${file} is damaged and was left unchanged`;
  const advice = "restore it from a backup, or start a new file and add the results again";
  return new GateError("GATE_HISTORY_FAILED", `${problem}; ${advice}`);
}

/** Serialises a record with sorted keys, so that equal records produce equal strings. */
export function toSortedJson(record: Readonly<Record<string, string>>): string {
  const entries = Object.entries(record).sort(([a], [b]) => (a < b ? -1 : 1));
  return JSON.stringify(Object.fromEntries(entries));
}
