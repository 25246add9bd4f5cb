// The adapter for Cassandra, and for ScyllaDB, which uses the same protocol.
//
// Each space (the namespace of a run's records) is a separate keyspace with one table, whose
// comment marks it as created by ringbench. Keys are ordered by their hash, so scans are not
// supported.
//
// Consistency levels are Cassandra's own (cassandra-levels.ts). Conflicting writes are resolved by
// last-write-wins, with timestamps from the driver. Retries and speculative execution are disabled,
// so that a run observes every failure.
//
// Durability depends on the nodes' configuration (cassandra-log.ts).

import type { Client, ClientOptions, Host, QueryOptions } from "cassandra-driver";
import type { Found, StoreClient } from "../../measure/store-client.ts";
import { STORE_ERRORS, StoreError } from "../../system/store-error.ts";
import { cassandraError } from "./cassandra-errors.ts";
import {
  canReach,
  codeOfLevel,
  countReplicas,
  READS,
  type Replicas,
  seesWrites,
  TRANSACTIONS,
  WRITES,
} from "./cassandra-levels.ts";
import { commitLog } from "./cassandra-log.ts";
import { bufferOf, loadDriver } from "./driver.ts";
import {
  MEMBERS,
  type ServedKind,
  type ServedSpace,
  type ServedStore,
  type StoreUse,
} from "./served-store.ts";
import { type ServerLog, weakestOf } from "./server-log.ts";

const PORT = "9042";
const CONNECT_MS_MAX = 5000;
/** Longer than the nodes' own request timeouts, so that their error responses arrive first. */
const SILENT_MS_MAX = 12_000;
/**
 * Schema changes are slow: all nodes must agree on them, and each node flushes a table before
 * dropping it.
 */
const TABLE_MS_MAX = 60_000;
/**
 * Maximum requests in flight per connection, slightly below the protocol's number of stream IDs.
 */
const REQUESTS_MAX = 32_000;
const REPLICAS_MAX = 3;
const MARK = "made by ringbench";

type CassandraDriver = typeof import("cassandra-driver");

export const cassandraKind: ServedKind = {
  name: "cassandra",
  schemes: ["cassandra"],
  reads: READS,
  writes: WRITES,
  members: true,
  async connect(address, use) {
    const place = `${address.hostname}:${address.port || PORT}`;
    if (use.scans) throw noScans(place);
    const options = {
      contactPoints: [place, ...(address.searchParams.get(MEMBERS)?.split(",") ?? [])],
      // The driver discovers the addresses of the other nodes, but not their ports.
      protocolOptions: { port: Number(address.port || PORT) },
      ...credentialsOf(address),
    };
    const driver = await loadDriver("cassandra-driver", () => import("cassandra-driver"));
    let client: Client | undefined;
    try {
      const near = await nearCentre(driver, options);
      client = clientOf(driver, { ...options, localDataCenter: near });
      await client.connect();
      return await openStore({ client, place, near, use });
    } catch (error) {
      await client?.shutdown();
      throw cassandraError(error, place);
    }
  },
};

function noScans(place: string): StoreError {
  const why = "Cassandra orders keys by their hash, and cannot scan them in key order";
  return new StoreError("STORE_UNSUPPORTED", `${place}: ${why}: use a workload without scans`);
}

function credentialsOf({ username, password }: URL): Pick<ClientOptions, "credentials"> {
  if (username === "") return {};
  try {
    const [name, secret] = [decodeURIComponent(username), decodeURIComponent(password)];
    return { credentials: { username: name, password: secret } };
  } catch {
    const cure = "encode % as %25";
    throw new StoreError("STORE_ADDRESS", `invalid % escape in the user name or password: ${cure}`);
  }
}

function clientOf({ Client, policies }: CassandraDriver, options: ClientOptions): Client {
  return new Client({
    ...options,
    policies: { retry: new policies.retry.FallthroughRetryPolicy(), ...options.policies },
    pooling: { maxRequestsPerConnection: REQUESTS_MAX },
    socketOptions: { connectTimeout: CONNECT_MS_MAX, readTimeout: SILENT_MS_MAX },
  });
}

/**
 * Finds the data centre of the contact point. The driver only uses nodes of one data centre, and
 * requires its name before connecting.
 */
async function nearCentre(driver: CassandraDriver, options: ClientOptions): Promise<string> {
  const loadBalancing = new driver.policies.loadBalancing.RoundRobinPolicy();
  const client = clientOf(driver, { ...options, policies: { loadBalancing } });
  try {
    await client.connect();
    // The first host is the node from which the driver discovered the others.
    return client.hosts.values()[0]!.datacenter;
  } finally {
    await client.shutdown();
  }
}

interface CassandraParts {
  readonly client: Client;
  readonly place: string;
  /** The data centre of the contact point. */
  readonly near: string;
  readonly use: StoreUse;
}

async function openStore(parts: CassandraParts): Promise<ServedStore> {
  const { client, place, near, use } = parts;
  if (use.read === "EACH_QUORUM") {
    // ScyllaDB supports EACH_QUORUM only for writes, and rejects such a read of any table, so fail
    // early.
    const consistency = codeOfLevel(use.read);
    await client.execute("SELECT key FROM system.local", [], { consistency });
  }
  const replication = (await replicationOf(client, use.space)) ?? planReplication(client);
  const { version, durability, log } = await factsOf(parts);
  const replicas: Replicas = { near: replication[near] ?? 0, each: Object.values(replication) };
  for (const level of [use.read, use.write]) {
    if (canReach(level, replicas)) continue;
    const has = `each record has ${countReplicas(replicas)} replica(s)`;
    throw new StoreError(
      "STORE_LEVEL",
      `${place}: ${has}, too few for ${level}: use a lower consistency level`,
    );
  }
  const isFresh = seesWrites(use.read, use.write, replicas);
  const isVoted = use.read === "SERIAL" && use.write === "LWT";
  const promise = isFresh ? "see the last acknowledged write" : "may be stale";
  return {
    clients: [new CassandraClient(client, place, use)],
    version,
    copies: countReplicas(replicas),
    durability,
    promise: isVoted ? "linearizable" : isFresh ? "fresh" : "eventual",
    notes: [
      `reads at ${use.read} ${promise}; writes at ${use.write}; last write wins`,
      `commit log: ${log}`,
    ],
    ...spaceOn(parts, replication),
  };
}

function spaceOn({ client, place, use }: CassandraParts, replication: Replication): ServedSpace {
  const name = keyspaceOf(use.space);
  const ask = async (query: string, values: readonly string[] = []) => {
    try {
      const options = { prepare: values.length > 0, readTimeout: TABLE_MS_MAX };
      return (await client.execute(query, [...values], options)).rows;
    } catch (error) {
      throw cassandraError(error, place);
    }
  };
  return {
    async owner() {
      const query = "SELECT comment FROM system_schema.tables WHERE keyspace_name = ?";
      const tables = await ask(query, [name]);
      const areOurs = tables.length > 0 && tables.every(({ comment }) => comment === MARK);
      if (areOurs) return "ringbench";
      const keyspace = "SELECT * FROM system_schema.keyspaces WHERE keyspace_name = ?";
      // Even an empty keyspace counts as foreign, since ringbench did not choose its replication
      // settings.
      return (await ask(keyspace, [name])).length === 0 ? "nobody" : "somebody else";
    },
    async claim() {
      const centres = Object.entries(replication).map(([name, count]) => [quote(name), count]);
      const each = centres.map(([name, count]) => `, ${name}: ${count}`).join("");
      const placed = `{'class': 'NetworkTopologyStrategy'${each}}`;
      await ask(`CREATE KEYSPACE "${name}" WITH replication = ${placed}`);
      const columns = "(key blob PRIMARY KEY, value blob)";
      await ask(`CREATE TABLE "${name}".records ${columns} WITH comment = ${quote(MARK)}`);
    },
    hasOrder: async () => false,
    /** Nodes keep a snapshot of the dropped data, unless they are configured not to. */
    clear: async () => void (await ask(`DROP KEYSPACE IF EXISTS "${name}"`)),
    close: () => client.shutdown(),
  };
}

/**
 * Keyspace names cannot contain "-". Space names cannot contain "_", so the mapping is unambiguous.
 */
function keyspaceOf(space: string): string {
  return `ringbench_${space.replaceAll("-", "_")}`;
}

function quote(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

/** The replication factor of each data centre. */
type Replication = Readonly<Record<string, number>>;

/**
 * Reads the replication of the space's keyspace. Returns undefined if the keyspace does not exist.
 */
async function replicationOf(client: Client, space: string): Promise<Replication | undefined> {
  const query = "SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?";
  const { rows } = await client.execute(query, [keyspaceOf(space)], { prepare: true });
  if (rows.length === 0) return undefined;
  const { class: _, ...centres } = rows[0]!.replication as Record<string, string>;
  return Object.fromEntries(Object.entries(centres).map(([name, count]) => [name, Number(count)]));
}

function planReplication(client: Client): Replication {
  const counts: Record<string, number> = {};
  for (const { datacenter } of client.hosts.values()) {
    counts[datacenter] = Math.min(REPLICAS_MAX, (counts[datacenter] ?? 0) + 1);
  }
  return counts;
}

interface ServerFacts extends ServerLog {
  readonly version: string;
}

/**
 * Reads the server version, and the weakest commit log setting among the live nodes of the local
 * data centre.
 */
async function factsOf({ client, near, use }: CassandraParts): Promise<ServerFacts> {
  const ask = async (query: string, host?: Host): Promise<string | undefined> => {
    const options = host === undefined ? {} : { host };
    const result = await client.execute(query, [], options).catch(() => undefined);
    return result?.rows[0]?.values()[0];
  };
  // Only ScyllaDB has this table.
  const scylla = await ask("SELECT version FROM system.versions");
  const isScylla = scylla !== undefined;
  const settings = isScylla ? "system.config" : "system_views.settings";
  const query = `SELECT value FROM ${settings} WHERE name = 'commitlog_sync'`;
  const nodes = client.hosts.values().filter((host) => host.datacenter === near && host.isUp());
  const logs = nodes.map(async (host) => {
    const sync = (await ask(query, host))?.replaceAll('"', "");
    return commitLog({ isScylla, write: use.write, sync });
  });
  return {
    version: isScylla
      ? `ScyllaDB ${scylla}`
      : `Cassandra ${await ask("SELECT release_version FROM system.local")}`,
    ...weakestOf(await Promise.all(logs)),
  };
}

const DONE: Found = { values: [], attempts: 1 };

class CassandraClient implements StoreClient {
  readonly wantsContext = false;
  readonly expires = true;
  readonly compareAndSet?: NonNullable<StoreClient["compareAndSet"]>;
  readonly codeOf = STORE_ERRORS.codeOf;
  readonly isFatal = STORE_ERRORS.isFatal;
  readonly #client: Client;
  readonly #place: string;
  readonly #statementsFor: (expireSeconds: number) => Statements;
  #statements: Statements;
  readonly #reading: QueryOptions;
  readonly #readingAll: QueryOptions;
  readonly #writing: QueryOptions;

  constructor(client: Client, place: string, { space, read, write }: StoreUse) {
    this.#client = client;
    this.#place = place;
    const table = `"${keyspaceOf(space)}".records`;
    this.#statementsFor = (seconds) => statementsOf(table, write === TRANSACTIONS, seconds);
    this.#statements = this.#statementsFor(0);
    this.#reading = { prepare: true, consistency: codeOfLevel(read) };
    this.#readingAll = { prepare: true, consistency: codeOfLevel("ALL") };
    const serialConsistency = codeOfLevel("SERIAL");
    this.#writing = { prepare: true, consistency: codeOfLevel(write), serialConsistency };
    // Compare-and-set requires that all writes are lightweight transactions, because plain writes
    // mixed with them can be lost.
    if (write !== TRANSACTIONS) return;
    this.compareAndSet = (key, expected, value, expireSeconds = 0) => {
      const { add, replace } = this.#lasting(expireSeconds);
      const values = [bufferOf(value), bufferOf(key)];
      return expected === undefined
        ? this.#write(add, values)
        : this.#write(replace, [...values, bufferOf(expected)]);
    };
  }

  get(key: Uint8Array): Promise<Found> {
    return this.#read(key, this.#reading);
  }

  getFromAll(key: Uint8Array): Promise<Found> {
    return this.#read(key, this.#readingAll);
  }

  async put(
    key: Uint8Array,
    value: Uint8Array,
    _context?: Uint8Array,
    expireSeconds = 0,
  ): Promise<Found> {
    const values = [bufferOf(value), bufferOf(key)];
    const { puts } = this.#lasting(expireSeconds);
    // With lightweight transactions, either the update of an existing key or the insert of a new
    // key applies, unless another client intervenes between the two. In that case, retry.
    for (;;) {
      for (const statement of puts) {
        if (await this.#write(statement, values)) return DONE;
      }
    }
  }

  async delete(key: Uint8Array): Promise<Found> {
    await this.#write(this.#statements.delete, [bufferOf(key)]);
    return DONE;
  }

  async scan(): Promise<never> {
    throw noScans(this.#place);
  }

  /**
   * Returns the statements for this TTL. They are cached, since the TTL is constant during a run.
   */
  #lasting(expireSeconds: number): Statements {
    if (expireSeconds !== this.#statements.expireSeconds) {
      this.#statements = this.#statementsFor(expireSeconds);
    }
    return this.#statements;
  }

  async #read(key: Uint8Array, options: QueryOptions): Promise<Found> {
    try {
      const { rows } = await this.#client.execute(this.#statements.get, [bufferOf(key)], options);
      return { values: rows.map(({ value }) => value), attempts: 1 };
    } catch (error) {
      throw cassandraError(error, this.#place);
    }
  }

  /**
   * Resolves to whether the write was applied, which can be false only for a lightweight
   * transaction.
   */
  async #write(statement: string, values: Buffer[]): Promise<boolean> {
    try {
      return (await this.#client.execute(statement, values, this.#writing)).wasApplied();
    } catch (error) {
      throw cassandraError(error, this.#place);
    }
  }
}

interface Statements {
  readonly expireSeconds: number;
  readonly get: string;
  /** Statements to try in order until one is applied. Parameters: value, key. */
  readonly puts: readonly string[];
  /** Inserts only if the key has no value. Parameters: value, key. */
  readonly add: string;
  /** Updates only if the key has the expected value. Parameters: new value, key, expected value. */
  readonly replace: string;
  readonly delete: string;
}

function statementsOf(table: string, areTransactions: boolean, expireSeconds: number): Statements {
  const lasting = expireSeconds === 0 ? "" : ` USING TTL ${expireSeconds}`;
  const insert = `INSERT INTO ${table} (value, key) VALUES (?, ?)`;
  const update = `UPDATE ${table}${lasting} SET value = ? WHERE key = ?`;
  const remove = `DELETE FROM ${table} WHERE key = ?`;
  const add = `${insert} IF NOT EXISTS${lasting}`;
  return {
    expireSeconds,
    get: `SELECT value FROM ${table} WHERE key = ?`,
    puts: areTransactions ? [`${update} IF EXISTS`, add] : [insert + lasting],
    add,
    replace: `${update} IF value = ?`,
    delete: areTransactions ? `${remove} IF EXISTS` : remove,
  };
}
