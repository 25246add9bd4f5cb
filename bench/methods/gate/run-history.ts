// Stores the runs of many commits in one SQLite file.
//
//  I1. A result is identified by start, commit, machine and configuration; adding it again has no
//  effect.
//  I2. A damaged file, or one that is not a history, is refused and left unchanged.
//  I3. Several results are added atomically. Concurrent writers wait.

import { DatabaseSync } from "node:sqlite";
import { GateError } from "./gate-error.ts";
import { findStoredMetric, isSpeed, type RunSet } from "./run-set.ts";

/** Application id in the head of the file: "ring". */
const APPLICATION_ID = 0x72696e67;
const FORMAT_VERSION = 1;
/** Maximum wait for another writer; each takes milliseconds. */
const BUSY_TIMEOUT_MS = 10_000;

const SQLITE_BUSY = 5;
const SQLITE_CORRUPT = 11;
const SQLITE_NOT_A_DATABASE = 26;

const METRIC_COLUMNS = `(
    result INTEGER NOT NULL REFERENCES results (id),
    position INTEGER NOT NULL,
    subject TEXT NOT NULL,
    figure TEXT NOT NULL,
    conditions TEXT NOT NULL,
    runs TEXT NOT NULL,
    PRIMARY KEY (result, position)
  ) STRICT, WITHOUT ROWID`;

/**
 * The table of all metrics but those of speed. Earlier releases ignore it, and would take such a
 * metric in `metrics` for a latency. Their files lack it until a result is added.
 */
const OTHER_METRICS = "other_metrics";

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

/** One metric of a result, for one store and benchmark. */
export interface StoredMetric {
  readonly startedAt: string;
  /** Empty when the result has no commit. */
  readonly commit: string;
  /** JSON with sorted keys, so that equal machines have equal texts. */
  readonly machine: string;
  readonly configuration: string;
  readonly conditions: string;
  /** Store and benchmark, as text. */
  readonly subject: string;
  readonly figure: string;
  readonly runs: readonly number[];
}

/** Creates the file if necessary. Returns the number of new results (I1). */
export function addToHistory(file: string, sets: readonly RunSet[]): number {
  return withDatabase(file, { readOnly: false }, (database) => {
    return transaction(database, () => {
      if (pragma(database, "schema_version") === 0) database.exec(TABLES);
      check(file, database);
      database.exec(`CREATE TABLE IF NOT EXISTS ${OTHER_METRICS} ${METRIC_COLUMNS}`);
      return sets.filter((set) => insert(database, set)).length;
    });
  });
}

/** Ordered by the start of the results, then as in each result. */
export function readHistory(file: string): StoredMetric[] {
  return withDatabase(file, { readOnly: true }, (database) => {
    check(file, database);
    const hasOthers = pragma(database, `table_list(${OTHER_METRICS})`) !== undefined;
    const others = hasOthers ? `UNION ALL SELECT * FROM ${OTHER_METRICS}` : "";
    const select = `
      SELECT started_at AS startedAt, commit_id AS "commit", machine, configuration, conditions,
        subject, figure, runs
      FROM (SELECT * FROM metrics ${others}) JOIN results ON results.id = result
      ORDER BY started_at, results.id, position`;
    const rows = database.prepare(select).all() as unknown as (Omit<StoredMetric, "runs"> & {
      readonly runs: string;
    })[];
    const figures = [...new Set(rows.map(({ figure }) => figure))];
    const known = new Set(figures.filter(findStoredMetric));
    return rows
      .filter(({ figure }) => known.has(figure))
      .map((row) => ({ ...row, runs: JSON.parse(row.runs) as number[] }));
  });
}

/** Returns whether the result is new. */
function insert(database: DatabaseSync, set: RunSet): boolean {
  const { startedAt, commit = "", machine, configuration } = set;
  const { changes, lastInsertRowid } = database
    .prepare(
      `INSERT OR IGNORE INTO results (started_at, commit_id, machine, configuration)
        VALUES (?, ?, ?, ?)`,
    )
    .run(startedAt, commit, sortedJson(machine), sortedJson(configuration));
  if (Number(changes) === 0) return false;
  const [speed, others] = ["metrics", OTHER_METRICS].map((table) => {
    return database.prepare(`INSERT INTO ${table} VALUES (?, ?, ?, ?, ?, ?)`);
  });
  const metrics = set.metrics.filter(({ values }) => values.length > 0);
  for (const [position, { of, figure, conditions, values, failed }] of metrics.entries()) {
    // Apart from results of older versions, which count them as speed.
    const more = failed === "left out" ? ["failed operations left out"] : [];
    const texts = [JSON.stringify([...conditions, ...more]), JSON.stringify(values)];
    (isSpeed(figure) ? speed : others)!.run(lastInsertRowid, position, of, figure, ...texts);
  }
  return true;
}

/** Throws GateError when the file is damaged or not a history (I2). */
function check(file: string, database: DatabaseSync): void {
  if (pragma(database, "application_id") !== APPLICATION_ID) throw foreign(file);
  const version = pragma(database, "user_version");
  if (version !== FORMAT_VERSION) {
    const what = `${file} has format ${version}, and this ringbench reads ${FORMAT_VERSION}`;
    throw new GateError("GATE_HISTORY_FOREIGN", `${what}: use the ringbench that wrote it`);
  }
  if (pragma(database, "quick_check") !== "ok") throw damaged(file);
}

function pragma(database: DatabaseSync, name: string): unknown {
  return Object.values(database.prepare(`PRAGMA ${name}`).get() ?? {})[0];
}

/** Locks out other writers before the first read (I3). */
function transaction<T>(database: DatabaseSync, work: () => T): T {
  database.exec("BEGIN IMMEDIATE");
  try {
    const done = work();
    database.exec("COMMIT");
    return done;
  } catch (error) {
    if (database.isTransaction) database.exec("ROLLBACK");
    throw error;
  }
}

/** Opens and closes the file, and adds remedies to SQLite's errors. */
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
    // The upper bytes only add details.
    const code = errcode & 0xff;
    if (code === SQLITE_NOT_A_DATABASE) throw foreign(file);
    if (code === SQLITE_CORRUPT) throw damaged(file);
    const isBusy = code === SQLITE_BUSY;
    const cure = isBusy ? "another process holds it: try again" : "see to its rights and its disk";
    throw new GateError("GATE_HISTORY_FAILED", `${file} cannot be used (${message}): ${cure}`);
  } finally {
    database?.close();
  }
}

function foreign(file: string): GateError {
  const what = `${file} is no history of ringbench, and stays as it is`;
  return new GateError("GATE_HISTORY_FOREIGN", `${what}: name another file`);
}

function damaged(file: string): GateError {
  const what = `${file} is damaged, and stays as it is`;
  const cure = "take a copy from before, or begin a new file and add the results again";
  return new GateError("GATE_HISTORY_FAILED", `${what}: ${cure}`);
}

/** Equal records give equal texts, whatever the order of their keys. */
function sortedJson(record: Readonly<Record<string, string>>): string {
  const entries = Object.entries(record).sort(([a], [b]) => (a < b ? -1 : 1));
  return JSON.stringify(Object.fromEntries(entries));
}
