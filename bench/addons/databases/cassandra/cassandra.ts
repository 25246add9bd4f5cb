// The adapter for Cassandra, and for ScyllaDB, which uses the same protocol.
//
// Each space (the namespace of a run's records) is a separate keyspace with one table, whose
// comment marks it as created by ringbench. Keys are ordered by their hash, so scans are not
// supported.
//
// Consistency levels are Cassandra's own (levels.ts). Conflicting writes are resolved by
// last-write-wins, with timestamps from the driver. Retries and speculative execution are disabled,
// so that a run observes every failure.
//
// Durability depends on the nodes' configuration (log.ts).

import type * as cassandraDriver from "cassandra-driver";
import type { Client, ClientOptions, Host, QueryOptions } from "cassandra-driver";
import type { Found, StoreClient } from "../../../measure/store-client.ts";
import { StoreError } from "../../../system/store-error.ts";
import { DatabaseClient, DONE } from "../client.ts";
import { loadDriver, wrapInBuffer } from "../driver.ts";
import { parseLogin } from "../login.ts";
import {
  MEMBERS_PARAMETER,
  OWNER_MARK,
  type ServedKind,
  type ServedSpace,
  type ServedStore,
  type StoreUse,
} from "../served-store.ts";
import { findWeakestLog, type ServerLog } from "../server-log.ts";
import { translateCassandraError } from "./errors.ts";
import {
  CASSANDRA_READ_LEVELS,
  CASSANDRA_WRITE_LEVELS,
  countReplicas,
  getLevelCode,
  hasEnoughReplicas,
  LWT_LEVEL,
  type Replicas,
  seesWrites,
} from "./levels.ts";
import { describeCommitLog } from "./log.ts";

const DEFAULT_PORT = "9042";
const CONNECT_TIMEOUT_MS = 5000;
/** Longer than the nodes' own request timeouts, so that their error responses arrive first. */
const REQUEST_TIMEOUT_MS = 12_000;
/**
 * Schema changes are slow: all nodes must agree on them, and each node flushes a table before
 * dropping it.
 */
const SCHEMA_TIMEOUT_MS = 60_000;
/**
 * Maximum requests in flight per connection, slightly below the protocol's number of stream IDs.
 */
const REQUESTS_MAX = 32_000;
const REPLICAS_MAX = 3;

type CassandraDriver = typeof cassandraDriver;

export const cassandraKind: ServedKind = {
  name: "cassandra",
  schemes: ["cassandra"],
  reads: CASSANDRA_READ_LEVELS,
  writes: CASSANDRA_WRITE_LEVELS,
  // The address may list several nodes.
  members: true,
  async connect(address, use) {
    const hostPort = `${address.hostname}:${address.port || DEFAULT_PORT}`;
    if (use.scans) throw createNoScansError(hostPort);
    const { name, password } = parseLogin(address);
    const options = {
      contactPoints: [hostPort, ...(address.searchParams.get(MEMBERS_PARAMETER)?.split(",") ?? [])],
      // The driver discovers the addresses of the other nodes, but not their ports.
      protocolOptions: { port: Number(address.port || DEFAULT_PORT) },
      ...(name !== "" && { credentials: { username: name, password } }),
    };
    const driver = await loadDriver("cassandra-driver", () => import("cassandra-driver"));
    let client: Client | undefined;
    try {
      const localCentre = await findLocalCentre(driver, options);
      client = createClient(driver, { ...options, localDataCenter: localCentre });
      await client.connect();
      return await openStore({ client, address: hostPort, near: localCentre, use });
    } catch (error) {
      await client?.shutdown();
      throw translateCassandraError(error, hostPort);
    }
  },
};

function createNoScansError(hostPort: string): StoreError {
  const why = "Cassandra orders keys by their hash, and cannot scan them in key order";
  return new StoreError("STORE_UNSUPPORTED", `${hostPort}: ${why}: use a workload without scans`);
}

function createClient({ Client, policies }: CassandraDriver, options: ClientOptions): Client {
  return new Client({
    ...options,
    policies: { retry: new policies.retry.FallthroughRetryPolicy(), ...options.policies },
    pooling: { maxRequestsPerConnection: REQUESTS_MAX },
    socketOptions: { connectTimeout: CONNECT_TIMEOUT_MS, readTimeout: REQUEST_TIMEOUT_MS },
  });
}

/**
 * Finds the data centre of the contact point. The driver only uses nodes of one data centre, and
 * requires its name before connecting.
 */
async function findLocalCentre(driver: CassandraDriver, options: ClientOptions): Promise<string> {
  const loadBalancing = new driver.policies.loadBalancing.RoundRobinPolicy();
  const client = createClient(driver, { ...options, policies: { loadBalancing } });
  try {
    await client.connect();
    // The first host is the node from which the driver discovered the others.
    return client.hosts.values()[0]!.datacenter;
  } finally {
    await client.shutdown();
  }
}

interface CassandraConnection {
  readonly client: Client;
  readonly address: string;
  /** The data centre of the contact point. */
  readonly near: string;
  readonly use: StoreUse;
}

async function openStore(connection: CassandraConnection): Promise<ServedStore> {
  const { client, address: hostPort, near: localCentre, use } = connection;
  if (use.read === "EACH_QUORUM") {
    // ScyllaDB supports EACH_QUORUM only for writes, and rejects such a read of any table, so fail
    // early.
    const consistency = getLevelCode(use.read);
    await client.execute("SELECT key FROM system.local", [], { consistency });
  }
  const replication = (await readReplication(client, use.space)) ?? planReplication(client);
  const { version, durability, log } = await readServerInfo(connection);
  const replicas: Replicas = {
    near: replication[localCentre] ?? 0,
    perCentre: Object.values(replication),
  };
  for (const level of [use.read, use.write]) {
    if (hasEnoughReplicas(level, replicas)) continue;
    const replicaCount = `each record has ${countReplicas(replicas)} replica(s)`;
    throw new StoreError(
      "STORE_LEVEL",
      `${hostPort}: ${replicaCount}, too few for ${level}: use a lower consistency level`,
    );
  }
  const isFresh = seesWrites(use.read, use.write, replicas);
  const usesPaxos = use.read === "SERIAL" && use.write === "LWT";
  const freshness = isFresh ? "see the last acknowledged write" : "may be stale";
  return {
    clients: [new CassandraClient(client, hostPort, use)],
    version,
    copies: countReplicas(replicas),
    replication,
    durability,
    // The consistency guarantee. "fresh" means that a read sees the last acknowledged write.
    promise: usesPaxos ? "linearizable" : isFresh ? "fresh" : "eventual",
    notes: [
      `reads at ${use.read} ${freshness}; writes at ${use.write}; last write wins`,
      `commit log: ${log}`,
    ],
    ...createSpace(connection, replication),
  };
}

function createSpace(
  { client, address: hostPort, use }: CassandraConnection,
  replication: Replication,
): ServedSpace {
  const name = toKeyspaceName(use.space);
  const execute = async (query: string, values: readonly string[] = []) => {
    try {
      const options = { prepare: values.length > 0, readTimeout: SCHEMA_TIMEOUT_MS };
      return (await client.execute(query, [...values], options)).rows;
    } catch (error) {
      throw translateCassandraError(error, hostPort);
    }
  };
  return {
    async owner() {
      const query = "SELECT comment FROM system_schema.tables WHERE keyspace_name = ?";
      const tables = await execute(query, [name]);
      const areOurs = tables.length > 0 && tables.every(({ comment }) => comment === OWNER_MARK);
      if (areOurs) return "ringbench";
      const keyspace = "SELECT * FROM system_schema.keyspaces WHERE keyspace_name = ?";
      // Even an empty keyspace counts as foreign, since ringbench did not choose its replication
      // settings.
      return (await execute(keyspace, [name])).length === 0 ? "nobody" : "somebody else";
    },
    async claim() {
      const centres = Object.entries(replication).map(([name, count]) => [quote(name), count]);
      const factors = centres.map(([name, count]) => `, ${name}: ${count}`).join("");
      const strategy = `{'class': 'NetworkTopologyStrategy'${factors}}`;
      await execute(`CREATE KEYSPACE "${name}" WITH replication = ${strategy}`);
      const columns = "(key blob PRIMARY KEY, value blob)";
      await execute(
        `CREATE TABLE "${name}".records ${columns} WITH comment = ${quote(OWNER_MARK)}`,
      );
    },
    // Whether the space supports scans in key order.
    hasOrder: async () => false,
    /** Nodes keep a snapshot of the dropped data, unless they are configured not to. */
    clear: async () => void (await execute(`DROP KEYSPACE IF EXISTS "${name}"`)),
    close: () => client.shutdown(),
  };
}

/**
 * Keyspace names cannot contain "-". Space names cannot contain "_", so the mapping is unambiguous.
 */
function toKeyspaceName(space: string): string {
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
async function readReplication(client: Client, space: string): Promise<Replication | undefined> {
  const query = "SELECT replication FROM system_schema.keyspaces WHERE keyspace_name = ?";
  const { rows } = await client.execute(query, [toKeyspaceName(space)], { prepare: true });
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

interface ServerInfo extends ServerLog {
  readonly version: string;
}

/**
 * Reads the server version, and the weakest commit log setting among the live nodes of the local
 * data centre.
 */
async function readServerInfo({
  client,
  near: localCentre,
  use,
}: CassandraConnection): Promise<ServerInfo> {
  const execute = async (query: string, host?: Host): Promise<string | undefined> => {
    const options = host === undefined ? {} : { host };
    const result = await client.execute(query, [], options).catch(() => undefined);
    return result?.rows[0]?.values()[0];
  };
  // Only ScyllaDB has this table.
  const scylla = await execute("SELECT version FROM system.versions");
  const isScylla = scylla !== undefined;
  const settings = isScylla ? "system.config" : "system_views.settings";
  const query = `SELECT value FROM ${settings} WHERE name = 'commitlog_sync'`;
  const nodes = client.hosts
    .values()
    .filter((host) => host.datacenter === localCentre && host.isUp());
  const logs = nodes.map(async (host) => {
    const sync = (await execute(query, host))?.replaceAll('"', "");
    return describeCommitLog({ isScylla, write: use.write, sync });
  });
  return {
    version: isScylla
      ? `ScyllaDB ${scylla}`
      : `Cassandra ${await execute("SELECT release_version FROM system.local")}`,
    ...findWeakestLog(await Promise.all(logs)),
  };
}

class CassandraClient extends DatabaseClient implements StoreClient {
  /** Records can be written with an expiry time. */
  readonly expires = true;
  readonly compareAndSet?: NonNullable<StoreClient["compareAndSet"]>;
  readonly #client: Client;
  readonly #address: string;
  readonly #createStatements: (expireSeconds: number) => Statements;
  #statements: Statements;
  readonly #readOptions: QueryOptions;
  readonly #readAllOptions: QueryOptions;
  readonly #writeOptions: QueryOptions;

  constructor(client: Client, hostPort: string, { space, read, write }: StoreUse) {
    super();
    this.#client = client;
    this.#address = hostPort;
    const table = `"${toKeyspaceName(space)}".records`;
    this.#createStatements = (seconds) => buildStatements(table, write === LWT_LEVEL, seconds);
    this.#statements = this.#createStatements(0);
    this.#readOptions = { prepare: true, consistency: getLevelCode(read) };
    this.#readAllOptions = { prepare: true, consistency: getLevelCode("ALL") };
    const serialConsistency = getLevelCode("SERIAL");
    this.#writeOptions = { prepare: true, consistency: getLevelCode(write), serialConsistency };
    // Compare-and-set requires that all writes are lightweight transactions, because plain writes
    // mixed with them can be lost.
    if (write !== LWT_LEVEL) return;
    this.compareAndSet = (key, expected, value, expireSeconds = 0) => {
      const { add, replace } = this.#getStatements(expireSeconds);
      const values = [wrapInBuffer(value), wrapInBuffer(key)];
      return expected === undefined
        ? this.#write(add, values)
        : this.#write(replace, [...values, wrapInBuffer(expected)]);
    };
  }

  get(key: Uint8Array): Promise<Found> {
    return this.#read(key, this.#readOptions);
  }

  getFromAll(key: Uint8Array): Promise<Found> {
    return this.#read(key, this.#readAllOptions);
  }

  async put(
    key: Uint8Array,
    value: Uint8Array,
    _context?: Uint8Array,
    expireSeconds = 0,
  ): Promise<Found> {
    const values = [wrapInBuffer(value), wrapInBuffer(key)];
    const { puts } = this.#getStatements(expireSeconds);
    // With lightweight transactions, either the update of an existing key or the insert of a new
    // key applies, unless another client intervenes between the two. In that case, retry.
    for (;;) {
      for (const statement of puts) {
        if (await this.#write(statement, values)) return DONE;
      }
    }
  }

  async delete(key: Uint8Array): Promise<Found> {
    await this.#write(this.#statements.delete, [wrapInBuffer(key)]);
    return DONE;
  }

  async scan(): Promise<never> {
    throw createNoScansError(this.#address);
  }

  /**
   * Returns the statements for this TTL. They are cached, since the TTL is constant during a run.
   */
  #getStatements(expireSeconds: number): Statements {
    if (expireSeconds !== this.#statements.expireSeconds) {
      this.#statements = this.#createStatements(expireSeconds);
    }
    return this.#statements;
  }

  async #read(key: Uint8Array, options: QueryOptions): Promise<Found> {
    try {
      const { rows } = await this.#client.execute(
        this.#statements.get,
        [wrapInBuffer(key)],
        options,
      );
      return { values: rows.map(({ value }) => value), attempts: 1 };
    } catch (error) {
      throw translateCassandraError(error, this.#address);
    }
  }

  /**
   * Resolves to whether the write was applied, which can be false only for a lightweight
   * transaction.
   */
  async #write(statement: string, values: Buffer[]): Promise<boolean> {
    try {
      return (await this.#client.execute(statement, values, this.#writeOptions)).wasApplied();
    } catch (error) {
      throw translateCassandraError(error, this.#address);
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

function buildStatements(table: string, usesLwt: boolean, expireSeconds: number): Statements {
  const ttlClause = expireSeconds === 0 ? "" : ` USING TTL ${expireSeconds}`;
  const insert = `INSERT INTO ${table} (value, key) VALUES (?, ?)`;
  const update = `UPDATE ${table}${ttlClause} SET value = ? WHERE key = ?`;
  const remove = `DELETE FROM ${table} WHERE key = ?`;
  const add = `${insert} IF NOT EXISTS${ttlClause}`;
  return {
    expireSeconds,
    get: `SELECT value FROM ${table} WHERE key = ?`,
    puts: usesLwt ? [`${update} IF EXISTS`, add] : [insert + ttlClause],
    add,
    replace: `${update} IF value = ?`,
    delete: usesLwt ? `${remove} IF EXISTS` : remove,
  };
}
