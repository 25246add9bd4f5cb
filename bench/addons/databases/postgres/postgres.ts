// The store adapter for PostgreSQL, using its native protocol.
//
// Records are rows of one table, `ringbench_SPACE`, where SPACE is the name of the run's key space.
// The table's comment marks it as created by ringbench. The primary key index is sorted bytewise,
// so scans need no extra index.
//
// Consistency levels. Reads go to the `primary`, or to a `replica`, which may lag. The primary does
// not know the ports of its standbys, so the address must list them. The write levels are the
// values of synchronous_commit; labels.ts describes their guarantees.
//
// The address parameters are handled in connection.ts.

import { wallClockMs } from "../../../../engines/storage/machine.ts";
import type { Found, FoundRange, StoreClient } from "../../../measure/store-client.ts";
import { StoreError } from "../../../system/store-error.ts";
import { DatabaseClient, getKeyAfter, toDone } from "../client.ts";
import { loadDriver } from "../driver.ts";
import {
  OWNER_MARK,
  type ServedKind,
  type ServedSpace,
  type ServedStore,
} from "../served-store.ts";
import { Connection, closeAll, type Row, Servers } from "./connection.ts";
import { computePostgresLabels, type PostgresServerInfo } from "./labels.ts";

/** Each connection is a backend process on the server, which runs one request at a time. */
const CONNECTIONS_MAX = 64;
const STANDBY_TIMEOUT_MS = 5000;

export const postgresKind: ServedKind = {
  name: "postgres",
  schemes: ["postgres", "postgresql"],
  reads: ["primary", "replica"],
  writes: ["on", "local", "remote_write", "remote_apply", "off"],
  // An address may list several servers.
  members: true,
  async connect(address, use) {
    const driver = await loadDriver("pg", async () => (await import("pg")).default);
    const { read, write, isHurt: allowsDegraded = false } = use;
    const servers = new Servers(driver, address, write);
    const first = new Connection(() => servers.openPrimary());
    const opened = new Set([first]);
    try {
      if (!allowsDegraded) {
        await waitForStandbys(first, write);
        await servers.checkNoPooler(first);
      }
      const info = await fetchServerInfo(first);
      checkWrites(info, write, first.endpoint);
      if (read === "replica" && !allowsDegraded) await servers.checkReplicas();
      const count = Math.max(1, Math.min(use.clients, CONNECTIONS_MAX, info.freeConnections));
      const pairs = Array.from({ length: count }, (_, i): ConnectionPair => {
        const writer = i === 0 ? first : new Connection(() => servers.openPrimary());
        if (read === "primary") return { writer, reader: writer };
        return { writer, reader: new Connection(() => servers.openReplica(i)) };
      });
      for (const { writer, reader } of pairs) {
        opened.add(writer).add(reader);
        await writer.open();
        // After a fault, a replica may be unresponsive for a long time. Connect lazily, so that
        // only its readers wait.
        if (!allowsDegraded) await reader.open();
      }
      const { pipelines, replicas } = servers;
      const labels = computePostgresLabels(info, {
        read,
        write,
        pipelines,
        replicas: replicas.length,
      });
      const version = `PostgreSQL ${info.version}`;
      return { version, ...labels, ...createStore(`"ringbench_${use.space}"`, pairs) };
    } catch (error) {
      await closeAll(opened);
      throw error;
    }
  },
};

/** The connections used by the logical clients of one `StoreClient`. */
interface ConnectionPair {
  readonly writer: Connection;
  /** The same connection as `writer` if the read level is `primary`. */
  readonly reader: Connection;
}

/**
 * Unprivileged users cannot see the states of standbys, so hidden states are assumed to be
 * streaming and synchronous.
 * See https://www.postgresql.org/docs/current/monitoring-stats.html#MONITORING-STATS-VIEWS.
 */
const SERVER_INFO_SQL = `SELECT current_setting('server_version'), current_setting('fsync') = 'on',
  (SELECT count(*)::int FROM pg_stat_replication WHERE coalesce(state, 'streaming') = 'streaming'),
  (SELECT count(*)::int FROM pg_stat_replication
    WHERE coalesce(sync_state, 'sync') IN ('sync', 'quorum')),
  current_setting('synchronous_standby_names'),
  current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
    - (SELECT sum(numbackends)::int FROM pg_stat_database)`;

function fetchServerInfo(connection: Connection): Promise<PostgresServerInfo> {
  return connection.query({ text: SERVER_INFO_SQL }, [], ([row]) => {
    const [version, syncs, standbys, synchronous, names, freeConnections] = row as [
      ...[string, boolean, number, number],
      ...[string, number],
    ];
    // Parses the count in "ANY 2 (a, b, c)". A plain list of names means a count of 1.
    const [, count = "1"] = /^\s*(?:ANY|FIRST)?\s*(\d+)\s*\(/i.exec(names) ?? [];
    const waitsFor = names.trim() === "" ? 0 : Number(count);
    // Debian appends its package version after a space.
    return {
      version: version.split(" ")[0]!,
      syncs,
      standbys,
      synchronous,
      waitsFor,
      freeConnections,
    };
  });
}

/** @throws StoreError STORE_LEVEL */
function checkWrites({ waitsFor }: PostgresServerInfo, write: string, endpoint: string): void {
  if (waitsFor > 0 || !write.startsWith("remote")) return;
  const advice = "list a standby in synchronous_standby_names, or use a weaker write level";
  throw new StoreError(
    "STORE_LEVEL",
    `${endpoint} has no synchronous standby, which ${write} requires; ${advice}`,
  );
}

/**
 * Waits for enough synchronous standbys, and rejects with STORE_LEVEL if commits would block
 * forever. Standbys reconnect shortly after a failover, and count as synchronous only once they
 * have reported their WAL position.
 */
async function waitForStandbys(connection: Connection, write: string): Promise<void> {
  if (write === "local" || write === "off") return;
  for (const endMs = wallClockMs() + STANDBY_TIMEOUT_MS; ;) {
    const { synchronous, waitsFor } = await fetchServerInfo(connection);
    if (synchronous >= waitsFor) return;
    if (wallClockMs() >= endMs) {
      const wait = `synchronous_commit=${write} waits for ${waitsFor}`;
      const problem = `too few synchronous standbys: ${synchronous} connected, but ${wait}`;
      const advice = "start more standbys, or use the write level local";
      throw new StoreError("STORE_LEVEL", `${connection.endpoint}: ${problem}; ${advice}`);
    }
    await connection.query({ text: "SELECT pg_sleep(0.1)" }, [], () => {});
  }
}

function createStore(
  table: string,
  pairs: readonly ConnectionPair[],
): ServedSpace & Pick<ServedStore, "clients"> {
  const first = pairs[0]!.writer;
  const statements = createStatements(table);
  return {
    clients: pairs.map((pair) => new PostgresClient(pair, statements)),
    owner: () => {
      const text = "SELECT to_regclass($1)::text, obj_description(to_regclass($1), 'pg_class')";
      return first.query({ text }, [table], ([row]) => {
        const [found, comment] = row!;
        if (found === null) return "nobody";
        return comment === OWNER_MARK ? "ringbench" : "somebody else";
      });
    },
    /** The two statements run in one implicit transaction. */
    claim: () => {
      const create = `CREATE TABLE ${table} (key bytea PRIMARY KEY, value bytea NOT NULL)`;
      const text = `${create}; COMMENT ON TABLE ${table} IS '${OWNER_MARK}'`;
      return first.query({ text }, [], () => {});
    },
    // The records can always be scanned in key order.
    hasOrder: async () => true,
    clear: () => first.query({ text: `DROP TABLE IF EXISTS ${table}` }, [], () => {}),
    close: () => closeAll(new Set(pairs.flatMap(({ writer, reader }) => [writer, reader]))),
  };
}

type Statements = ReturnType<typeof createStatements>;

function createStatements(table: string) {
  const upsert = "ON CONFLICT (key) DO UPDATE SET value = EXCLUDED.value";
  return {
    get: { name: "get", text: `SELECT value FROM ${table} WHERE key = $1` },
    put: { name: "put", text: `INSERT INTO ${table} (key, value) VALUES ($1, $2) ${upsert}` },
    delete: { name: "delete", text: `DELETE FROM ${table} WHERE key = $1` },
    /** `replace` and `add` return a row only if they wrote it. */
    replace: {
      name: "replace",
      text: `UPDATE ${table} SET value = $2 WHERE key = $1 AND value = $3 RETURNING 1`,
    },
    add: {
      name: "add",
      text: `INSERT INTO ${table} (key, value) VALUES ($1, $2) ON CONFLICT DO NOTHING RETURNING 1`,
    },
    scan: {
      name: "scan",
      text: `SELECT key, value FROM ${table} WHERE key >= $1 ORDER BY key LIMIT $2`,
    },
  } as const;
}

class PostgresClient extends DatabaseClient implements StoreClient {
  readonly #writer: Connection;
  readonly #reader: Connection;
  readonly #statements: Statements;

  constructor({ writer, reader }: ConnectionPair, statements: Statements) {
    super();
    this.#writer = writer;
    this.#reader = reader;
    this.#statements = statements;
  }

  get(key: Uint8Array): Promise<Found> {
    return this.#reader.query(this.#statements.get, [key], toFound);
  }

  /** Reads from the primary, which has every write that any standby has. */
  getFromAll(key: Uint8Array): Promise<Found> {
    return this.#writer.query(this.#statements.get, [key], toFound);
  }

  put(key: Uint8Array, value: Uint8Array): Promise<Found> {
    return this.#writer.query(this.#statements.put, [key, value], toDone);
  }

  compareAndSet(
    key: Uint8Array,
    expected: Uint8Array | undefined,
    value: Uint8Array,
  ): Promise<boolean> {
    const { add, replace } = this.#statements;
    const isWritten = (rows: readonly Row[]) => rows.length === 1;
    return expected === undefined
      ? this.#writer.query(add, [key, value], isWritten)
      : this.#writer.query(replace, [key, value, expected], isWritten);
  }

  delete(key: Uint8Array): Promise<Found> {
    return this.#writer.query(this.#statements.delete, [key], toDone);
  }

  scan(from: Uint8Array, limit: number): Promise<FoundRange> {
    return this.#reader.query(this.#statements.scan, [from, limit], (rows) => {
      const entries = rows.map(([key, value]) => {
        return { key: key as Buffer, values: [value as Buffer] };
      });
      if (entries.length < limit) return { entries, next: undefined };
      return { entries, next: getKeyAfter(entries.at(-1)!.key) };
    });
  }
}

function toFound([row]: readonly Row[]): Found {
  return { values: row === undefined ? [] : [row[0] as Buffer], attempts: 1 };
}
