// The store adapter for PostgreSQL, using its native protocol.
//
// Records are rows of one table, `ringbench_SPACE`, whose comment marks it as created by ringbench.
// The primary key index is sorted bytewise, so scans need no extra index.
//
// Consistency levels. Reads go to the `primary`, or to a `replica`, which may lag. The primary does
// not know the ports of its standbys, so the address must list them. The write levels are the
// values of synchronous_commit; postgres-labels.ts describes their guarantees.
//
// The address parameters are handled in postgres-connection.ts.

import { wallClockMs } from "../../../engines/storage/machine.ts";
import type { Found, FoundRange, StoreClient } from "../../measure/store-client.ts";
import { STORE_ERRORS, StoreError } from "../../system/store-error.ts";
import { loadDriver } from "./driver.ts";
import { Connection, closeAll, type Row, Servers } from "./postgres-connection.ts";
import { labelsOf, type ServerFacts } from "./postgres-labels.ts";
import type { ServedKind, ServedSpace, ServedStore } from "./served-store.ts";

/** Each connection is a backend process on the server, which runs one request at a time. */
const CONNECTIONS_MAX = 64;
const STANDBY_MS_MAX = 5000;
const MARK = "made by ringbench";

export const postgresKind: ServedKind = {
  name: "postgres",
  schemes: ["postgres", "postgresql"],
  reads: ["primary", "replica"],
  writes: ["on", "local", "remote_write", "remote_apply", "off"],
  members: true,
  async connect(address, use) {
    const driver = await loadDriver("pg", async () => (await import("pg")).default);
    const { read, write, isHurt = false } = use;
    const servers = new Servers(driver, address, write);
    const first = new Connection(() => servers.openPrimary());
    const opened = new Set([first]);
    try {
      if (!isHurt) {
        await waitForStandbys(first, write);
        await servers.refusePooler(first);
      }
      const facts = await factsOf(first);
      checkWrites(facts, write, first.place);
      if (read === "replica" && !isHurt) await servers.checkReplicas();
      const count = Math.max(1, Math.min(use.clients, CONNECTIONS_MAX, facts.free));
      const ways = Array.from({ length: count }, (_, i): Ways => {
        const writer = i === 0 ? first : new Connection(() => servers.openPrimary());
        if (read === "primary") return { writer, reader: writer };
        return { writer, reader: new Connection(() => servers.openReplica(i)) };
      });
      for (const { writer, reader } of ways) {
        opened.add(writer).add(reader);
        await writer.open();
        // After a fault, a replica may be unresponsive for a long time. Connect lazily, so that
        // only its readers wait.
        if (!isHurt) await reader.open();
      }
      const { pipelines, replicas } = servers;
      const labels = labelsOf(facts, { read, write, pipelines, replicas: replicas.length });
      const version = `PostgreSQL ${facts.version}`;
      return { version, ...labels, ...storeOn(`"ringbench_${use.space}"`, ways) };
    } catch (error) {
      await closeAll(opened);
      throw error;
    }
  },
};

/** The connections used by the logical clients of one `StoreClient`. */
interface Ways {
  readonly writer: Connection;
  /** The same connection as `writer` if the read level is `primary`. */
  readonly reader: Connection;
}

/**
 * Unprivileged users cannot see the states of standbys, so hidden states are assumed to be
 * streaming and synchronous.
 */
const FACTS = `SELECT current_setting('server_version'), current_setting('fsync') = 'on',
  (SELECT count(*)::int FROM pg_stat_replication WHERE coalesce(state, 'streaming') = 'streaming'),
  (SELECT count(*)::int FROM pg_stat_replication
    WHERE coalesce(sync_state, 'sync') IN ('sync', 'quorum')),
  current_setting('synchronous_standby_names'),
  current_setting('max_connections')::int - current_setting('superuser_reserved_connections')::int
    - (SELECT sum(numbackends)::int FROM pg_stat_database)`;

function factsOf(connection: Connection): Promise<ServerFacts> {
  return connection.ask({ text: FACTS }, [], ([row]) => {
    const [version, syncs, standbys, synchronous, names, free] = row as [
      ...[string, boolean, number, number],
      ...[string, number],
    ];
    // Parses the count in "ANY 2 (a, b, c)". A plain list of names means a count of 1.
    const [, count = "1"] = /^\s*(?:ANY|FIRST)?\s*(\d+)\s*\(/i.exec(names) ?? [];
    const waitsFor = names.trim() === "" ? 0 : Number(count);
    // Debian appends its package version after a space.
    return { version: version.split(" ")[0]!, syncs, standbys, synchronous, waitsFor, free };
  });
}

/** @throws StoreError STORE_LEVEL */
function checkWrites({ waitsFor }: ServerFacts, write: string, place: string): void {
  if (waitsFor > 0 || !write.startsWith("remote")) return;
  const cure = "list a standby in synchronous_standby_names, or use a weaker write level";
  throw new StoreError(
    "STORE_LEVEL",
    `${place} has no synchronous standby, which ${write} requires; ${cure}`,
  );
}

/**
 * Waits for enough synchronous standbys, and rejects with STORE_LEVEL if commits would block
 * forever. Standbys reconnect shortly after a failover, and count as synchronous only once they
 * have reported their WAL position.
 */
async function waitForStandbys(connection: Connection, write: string): Promise<void> {
  if (write === "local" || write === "off") return;
  for (const endMs = wallClockMs() + STANDBY_MS_MAX; ; ) {
    const { synchronous, waitsFor } = await factsOf(connection);
    if (synchronous >= waitsFor) return;
    if (wallClockMs() >= endMs) {
      const wait = `synchronous_commit=${write} waits for ${waitsFor}`;
      const what = `too few synchronous standbys: ${synchronous} connected, but ${wait}`;
      const cure = "start more standbys, or use the write level local";
      throw new StoreError("STORE_LEVEL", `${connection.place}: ${what}; ${cure}`);
    }
    await connection.ask({ text: "SELECT pg_sleep(0.1)" }, [], () => {});
  }
}

function storeOn(table: string, ways: readonly Ways[]): ServedSpace & Pick<ServedStore, "clients"> {
  const first = ways[0]!.writer;
  const statements = statementsOn(table);
  return {
    clients: ways.map((each) => new PostgresClient(each, statements)),
    owner: () => {
      const text = "SELECT to_regclass($1)::text, obj_description(to_regclass($1), 'pg_class')";
      return first.ask({ text }, [table], ([row]) => {
        const [found, comment] = row!;
        if (found === null) return "nobody";
        return comment === MARK ? "ringbench" : "somebody else";
      });
    },
    /** The two statements run in one implicit transaction. */
    claim: () => {
      const create = `CREATE TABLE ${table} (key bytea PRIMARY KEY, value bytea NOT NULL)`;
      const text = `${create}; COMMENT ON TABLE ${table} IS '${MARK}'`;
      return first.ask({ text }, [], () => {});
    },
    hasOrder: async () => true,
    clear: () => first.ask({ text: `DROP TABLE IF EXISTS ${table}` }, [], () => {}),
    close: () => closeAll(new Set(ways.flatMap(({ writer, reader }) => [writer, reader]))),
  };
}

type Statements = ReturnType<typeof statementsOn>;

function statementsOn(table: string) {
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

const DONE: Found = { values: [], attempts: 1 };

class PostgresClient implements StoreClient {
  readonly wantsContext = false;
  readonly codeOf = STORE_ERRORS.codeOf;
  readonly isFatal = STORE_ERRORS.isFatal;
  readonly #writer: Connection;
  readonly #reader: Connection;
  readonly #statements: Statements;

  constructor({ writer, reader }: Ways, statements: Statements) {
    this.#writer = writer;
    this.#reader = reader;
    this.#statements = statements;
  }

  get(key: Uint8Array): Promise<Found> {
    return this.#reader.ask(this.#statements.get, [key], foundOf);
  }

  /** Reads from the primary, which has every write that any standby has. */
  getFromAll(key: Uint8Array): Promise<Found> {
    return this.#writer.ask(this.#statements.get, [key], foundOf);
  }

  put(key: Uint8Array, value: Uint8Array): Promise<Found> {
    return this.#writer.ask(this.#statements.put, [key, value], doneOf);
  }

  compareAndSet(
    key: Uint8Array,
    expected: Uint8Array | undefined,
    value: Uint8Array,
  ): Promise<boolean> {
    const { add, replace } = this.#statements;
    const isWritten = (rows: readonly Row[]) => rows.length === 1;
    return expected === undefined
      ? this.#writer.ask(add, [key, value], isWritten)
      : this.#writer.ask(replace, [key, value, expected], isWritten);
  }

  delete(key: Uint8Array): Promise<Found> {
    return this.#writer.ask(this.#statements.delete, [key], doneOf);
  }

  scan(from: Uint8Array, limit: number): Promise<FoundRange> {
    return this.#reader.ask(this.#statements.scan, [from, limit], (rows) => {
      const entries = rows.map(([key, value]) => {
        return { key: key as Buffer, values: [value as Buffer] };
      });
      if (entries.length < limit) return { entries, next: undefined };
      return { entries, next: Buffer.concat([entries.at(-1)!.key, Buffer.alloc(1)]) };
    });
  }
}

const doneOf = (): Found => DONE;

function foundOf([row]: readonly Row[]): Found {
  return { values: row === undefined ? [] : [row[0] as Buffer], attempts: 1 };
}
