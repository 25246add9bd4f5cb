// The store adapter for Redis and compatible servers: Valkey, KeyDB, Dragonfly, Garnet and Kvrocks.
//
// Each record is one string, stored under its key with the prefix `ringbench:SPACE:`, where SPACE
// is the name of the run's key space. Scans need ordered keys, which Redis provides only in sorted
// sets, so if the workload scans, each write also updates a sorted set of all keys.
//
// Consistency levels. Reads go to the `primary`, or to a `replica`, which may lag. An `async` write
// is acknowledged by the primary alone, and a `WAIT n` write once n replicas also have it. If fewer
// replicas respond in time, the write does not count as acknowledged.
//
// Durability depends on the server's configuration (log.ts).

import type { Found, FoundRange, StoreClient } from "../../../measure/store-client.ts";
import { StoreError } from "../../../system/store-error.ts";
import { DatabaseClient, getKeyAfter, toDone } from "../client.ts";
import { loadDriver, wrapInBuffer } from "../driver.ts";
import {
  OWNER_MARK,
  type ServedKind,
  type ServedSpace,
  type ServedStore,
  type StoreUse,
} from "../served-store.ts";
import {
  type BytesClient,
  buildCompareAndSetArgs,
  Connections,
  checkAcknowledgements,
  checkPrimary,
  countRedisConnections,
  countRequiredReplicas,
  createSpaceNames,
  describeRedisStore,
  fetchRedisServerInfo,
  getMarkerOwner,
  REDIS_LEVELS,
  REPLICA_WAIT_TIMEOUT_MS,
  type SpaceNames,
  scanRecordKeys,
  toExpiryOptions,
  toFound,
  toRedisStoreError,
} from "./server.ts";

export const redisKind: ServedKind = {
  name: "redis",
  schemes: ["redis", "rediss"],
  ...REDIS_LEVELS,
  async connect(address, use) {
    const driver = await loadDriver("redis", () => import("redis"));
    const connections = new Connections(driver, address);
    try {
      return await openStore(connections, use);
    } catch (error) {
      connections.close();
      throw toRedisStoreError(error, connections.endpoint);
    }
  },
};

async function openStore(connections: Connections, use: StoreUse): Promise<ServedStore> {
  const first = await connections.open();
  const info = await fetchRedisServerInfo(first);
  const { endpoint } = connections;
  if (info.isInCluster) {
    const advice = `use redis-cluster://${endpoint}`;
    throw new StoreError("STORE_ADDRESS", `${endpoint} is part of a Redis Cluster; ${advice}`);
  }
  if (info.primary !== undefined) {
    const advice = `use the address of its primary, ${info.primary}`;
    throw new StoreError(
      "STORE_READ_ONLY",
      `${endpoint} is a replica and does not accept writes; ${advice}`,
    );
  }
  checkPrimary(use, info, endpoint);
  const names = createSpaceNames(use.space);
  const clients: StoreClient[] = [];
  const requiredReplicas = countRequiredReplicas(use);
  for (let i = 0; i < countRedisConnections(use); i++) {
    const writer = i === 0 ? first : await connections.open();
    const replica = info.replicas[i % info.replicas.length];
    let reader: BytesClient | undefined = writer;
    if (use.read === "replica") {
      reader = replica === undefined ? undefined : await connections.open(replica);
    }
    clients.push(
      new RedisClient({ writer, reader, requiredReplicas, names, endpoint, scans: use.scans }),
    );
  }
  return { clients, ...describeRedisStore(use, [info]), ...createSpace(connections, first, names) };
}

function createSpace(
  connections: Connections,
  client: BytesClient,
  names: SpaceNames,
): ServedSpace {
  const { marker, index } = names;
  /** Rejects with StoreError. */
  const withStoreErrors = <T>(work: () => Promise<T>): Promise<T> =>
    work().catch((error) => {
      throw toRedisStoreError(error, connections.endpoint);
    });
  return {
    owner: () =>
      withStoreErrors(async () => {
        const markerValue = await client.get(marker);
        if (markerValue !== null) return getMarkerOwner(markerValue);
        if ((await client.exists(index)) === 1) return "somebody else";
        for await (const keys of scanRecordKeys(client, names)) {
          if (keys.length > 0) return "somebody else";
        }
        return "nobody";
      }),
    claim: () => withStoreErrors(async () => void (await client.set(marker, OWNER_MARK))),
    // The records can be scanned only if the sorted set of keys exists.
    hasOrder: () => withStoreErrors(async () => (await client.exists(index)) === 1),
    clear: () =>
      withStoreErrors(async () => {
        for await (const keys of scanRecordKeys(client, names)) {
          if (keys.length > 0) await client.unlink(keys);
        }
        // Delete the marker last, so that an interrupted clear can be retried.
        await client.unlink([index, marker]);
      }),
    close: async () => connections.close(),
  };
}

interface ClientDeps {
  readonly writer: BytesClient;
  /** Undefined if reads should go to a replica but no replica is available. */
  readonly reader: BytesClient | undefined;
  readonly requiredReplicas: number;
  readonly names: SpaceNames;
  readonly endpoint: string;
  readonly scans: boolean;
}

class RedisClient extends DatabaseClient implements StoreClient {
  /** Records can be written with an expiry time. */
  readonly expires = true;
  readonly #deps: ClientDeps;
  readonly #prefix: Buffer;

  constructor(deps: ClientDeps) {
    super();
    this.#deps = deps;
    this.#prefix = Buffer.from(deps.names.records);
  }

  get(key: Uint8Array): Promise<Found> {
    const { reader } = this.#deps;
    if (reader === undefined) return Promise.reject(this.#createNoReplicaError());
    return reader.get(this.#toStoreKey(key)).then(toFound, this.#throwStoreError);
  }

  /** Reads from the primary, which has every write that any replica has. */
  getFromAll(key: Uint8Array): Promise<Found> {
    return this.#deps.writer.get(this.#toStoreKey(key)).then(toFound, this.#throwStoreError);
  }

  put(
    key: Uint8Array,
    value: Uint8Array,
    _context?: Uint8Array,
    expireSeconds = 0,
  ): Promise<Found> {
    const done = this.#deps.writer.set(
      this.#toStoreKey(key),
      wrapInBuffer(value),
      toExpiryOptions(expireSeconds),
    );
    return this.#awaitAcknowledgement(this.#addToIndex(key, done));
  }

  async compareAndSet(
    key: Uint8Array,
    expected: Uint8Array | undefined,
    value: Uint8Array,
    expireSeconds = 0,
  ): Promise<boolean> {
    const args = buildCompareAndSetArgs(this.#toStoreKey(key), expected, value, expireSeconds);
    const reply = this.#deps.writer.sendCommand(args);
    await this.#awaitAcknowledgement(expected === undefined ? this.#addToIndex(key, reply) : reply);
    return Number(await reply) === 1;
  }

  /** If the workload scans, also adds the key to the scan index, and waits for both commands. */
  #addToIndex(key: Uint8Array, done: Promise<unknown>): Promise<unknown> {
    const { writer, scans, names } = this.#deps;
    if (!scans) return done;
    const member = { score: 0, value: Buffer.from(key) };
    return Promise.all([done, writer.zAdd(names.index, member)]);
  }

  delete(key: Uint8Array): Promise<Found> {
    const { writer, scans, names } = this.#deps;
    const done = writer.del(this.#toStoreKey(key));
    if (!scans) return this.#awaitAcknowledgement(done);
    return this.#awaitAcknowledgement(
      Promise.all([done, writer.zRem(names.index, Buffer.from(key))]),
    );
  }

  async scan(from: Uint8Array, limit: number): Promise<FoundRange> {
    const { reader, names } = this.#deps;
    if (reader === undefined) throw this.#createNoReplicaError();
    const first = Buffer.concat([Buffer.from("["), from]);
    const range = { BY: "LEX", LIMIT: { offset: 0, count: limit } } as const;
    try {
      const keys = (await reader.zRange(names.index, first, "+", range)) as unknown as Buffer[];
      if (keys.length === 0) return { entries: [], next: undefined };
      const values = await reader.mGet(keys.map((key) => this.#toStoreKey(key)));
      const entries = keys.map((key, i) => {
        const value = values[i] as unknown as Buffer | null;
        return { key, values: value === null ? [] : [value] };
      });
      const next = keys.length < limit ? undefined : getKeyAfter(keys.at(-1)!);
      return { entries, next };
    } catch (error) {
      throw toRedisStoreError(error, this.#deps.endpoint);
    }
  }

  #createNoReplicaError(): StoreError {
    return new StoreError(
      "STORE_REPLICAS",
      `${this.#deps.endpoint}: no replica is available for reads`,
    );
  }

  #toStoreKey(key: Uint8Array): Buffer {
    return Buffer.concat([this.#prefix, key]);
  }

  /**
   * Sends WAIT if the write level requires it, on the same connection and in the same event-loop
   * tick as the write.
   */
  #awaitAcknowledgement(done: Promise<unknown>): Promise<Found> {
    const { writer, requiredReplicas, endpoint } = this.#deps;
    if (requiredReplicas === 0) return done.then(toDone, this.#throwStoreError);
    const waited = writer.wait(requiredReplicas, REPLICA_WAIT_TIMEOUT_MS);
    return Promise.all([done, waited]).then(([, count]) => {
      return checkAcknowledgements(count, requiredReplicas, endpoint);
    }, this.#throwStoreError);
  }

  readonly #throwStoreError = (error: unknown): never => {
    throw toRedisStoreError(error, this.#deps.endpoint);
  };
}
