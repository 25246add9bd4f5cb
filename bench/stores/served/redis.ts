// The store adapter for Redis and compatible servers: Valkey, KeyDB, Dragonfly, Garnet and Kvrocks.
//
// Each record is one string, stored under its key with the prefix `ringbench:SPACE:`. Scans need
// ordered keys, which Redis provides only in sorted sets, so if the workload scans, each write also
// updates a sorted set of all keys.
//
// Consistency levels. Reads go to the `primary`, or to a `replica`, which may lag. An `async` write
// is acknowledged by the primary alone, and a `WAIT n` write once n replicas also have it. If fewer
// replicas respond in time, the write does not count as acknowledged.
//
// Durability depends on the server's configuration (redis-log.ts).

import type { Found, FoundRange, StoreClient } from "../../measure/store-client.ts";
import { STORE_ERRORS, StoreError } from "../../system/store-error.ts";
import { bufferOf, loadDriver } from "./driver.ts";
import {
  acknowledgedBy,
  type BytesClient,
  Connections,
  compareAndSetWords,
  connectionsFor,
  DONE,
  factsOf,
  foundOf,
  lastingFor,
  levelsNote,
  MARK,
  namesOf,
  ownerOf,
  promiseOf,
  REDIS_LEVELS,
  REPLICAS_MS_MAX,
  recordsOn,
  refuseEviction,
  refuseLevels,
  replicasWaitedFor,
  type SpaceNames,
  storeError,
} from "./redis-server.ts";
import type { ServedKind, ServedSpace, ServedStore, StoreUse } from "./served-store.ts";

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
      throw storeError(error, connections.place);
    }
  },
};

async function openStore(connections: Connections, use: StoreUse): Promise<ServedStore> {
  const first = await connections.open();
  const facts = await factsOf(first);
  const { place } = connections;
  if (facts.isInCluster) {
    const cure = `use redis-cluster://${place}`;
    throw new StoreError("STORE_ADDRESS", `${place} is part of a Redis Cluster; ${cure}`);
  }
  if (facts.primary !== undefined) {
    const cure = `use the address of its primary, ${facts.primary}`;
    throw new StoreError(
      "STORE_READ_ONLY",
      `${place} is a replica and does not accept writes; ${cure}`,
    );
  }
  refuseLevels(use, facts, place);
  refuseEviction(facts, place);
  const names = namesOf(use.space);
  const clients: StoreClient[] = [];
  const waitFor = replicasWaitedFor(use);
  for (let i = 0; i < connectionsFor(use); i++) {
    const writer = i === 0 ? first : await connections.open();
    const replica = facts.replicas[i % facts.replicas.length];
    let reader: BytesClient | undefined = writer;
    if (use.read === "replica") {
      reader = replica === undefined ? undefined : await connections.open(replica);
    }
    clients.push(new RedisClient({ writer, reader, waitFor, names, place, scans: use.scans }));
  }
  return {
    clients,
    version: facts.product,
    copies: 1 + facts.replicas.length,
    durability: facts.durability,
    promise: promiseOf(use),
    notes: [levelsNote(use), `append-only file: ${facts.log}`],
    ...spaceOn(connections, first, names),
  };
}

function spaceOn(connections: Connections, client: BytesClient, names: SpaceNames): ServedSpace {
  const { marker, index } = names;
  /** Rejects with StoreError. */
  const ask = <T>(work: () => Promise<T>): Promise<T> =>
    work().catch((error) => {
      throw storeError(error, connections.place);
    });
  return {
    owner: () =>
      ask(async () => {
        const mark = await client.get(marker);
        if (mark !== null) return ownerOf(mark);
        if ((await client.exists(index)) === 1) return "somebody else";
        for await (const keys of recordsOn(client, names)) {
          if (keys.length > 0) return "somebody else";
        }
        return "nobody";
      }),
    claim: () => ask(async () => void (await client.set(marker, MARK))),
    hasOrder: () => ask(async () => (await client.exists(index)) === 1),
    clear: () =>
      ask(async () => {
        for await (const keys of recordsOn(client, names)) {
          if (keys.length > 0) await client.unlink(keys);
        }
        // Delete the marker last, so that an interrupted clear can be retried.
        await client.unlink([index, marker]);
      }),
    close: async () => connections.close(),
  };
}

interface ClientParts {
  readonly writer: BytesClient;
  /** Undefined if reads should go to a replica but no replica is available. */
  readonly reader: BytesClient | undefined;
  readonly waitFor: number;
  readonly names: SpaceNames;
  readonly place: string;
  readonly scans: boolean;
}

class RedisClient implements StoreClient {
  readonly wantsContext = false;
  readonly expires = true;
  readonly codeOf = STORE_ERRORS.codeOf;
  readonly isFatal = STORE_ERRORS.isFatal;
  readonly #parts: ClientParts;
  readonly #prefix: Buffer;

  constructor(parts: ClientParts) {
    this.#parts = parts;
    this.#prefix = Buffer.from(parts.names.records);
  }

  get(key: Uint8Array): Promise<Found> {
    const { reader } = this.#parts;
    if (reader === undefined) return Promise.reject(this.#noReplica());
    return reader.get(this.#nameOf(key)).then(foundOf, this.#refuse);
  }

  /** Reads from the primary, which has every write that any replica has. */
  getFromAll(key: Uint8Array): Promise<Found> {
    return this.#parts.writer.get(this.#nameOf(key)).then(foundOf, this.#refuse);
  }

  put(
    key: Uint8Array,
    value: Uint8Array,
    _context?: Uint8Array,
    expireSeconds = 0,
  ): Promise<Found> {
    const done = this.#parts.writer.set(
      this.#nameOf(key),
      bufferOf(value),
      lastingFor(expireSeconds),
    );
    return this.#acknowledged(this.#indexed(key, done));
  }

  async compareAndSet(
    key: Uint8Array,
    expected: Uint8Array | undefined,
    value: Uint8Array,
    expireSeconds = 0,
  ): Promise<boolean> {
    const words = compareAndSetWords(this.#nameOf(key), expected, value, expireSeconds);
    const answer = this.#parts.writer.sendCommand(words);
    await this.#acknowledged(expected === undefined ? this.#indexed(key, answer) : answer);
    return Number(await answer) === 1;
  }

  /** If the workload scans, also adds the key to the scan index, and waits for both commands. */
  #indexed(key: Uint8Array, done: Promise<unknown>): Promise<unknown> {
    const { writer, scans, names } = this.#parts;
    if (!scans) return done;
    const member = { score: 0, value: Buffer.from(key) };
    return Promise.all([done, writer.zAdd(names.index, member)]);
  }

  delete(key: Uint8Array): Promise<Found> {
    const { writer, scans, names } = this.#parts;
    const done = writer.del(this.#nameOf(key));
    if (!scans) return this.#acknowledged(done);
    return this.#acknowledged(Promise.all([done, writer.zRem(names.index, Buffer.from(key))]));
  }

  async scan(from: Uint8Array, limit: number): Promise<FoundRange> {
    const { reader, names } = this.#parts;
    if (reader === undefined) throw this.#noReplica();
    const first = Buffer.concat([Buffer.from("["), from]);
    const range = { BY: "LEX", LIMIT: { offset: 0, count: limit } } as const;
    try {
      const keys = (await reader.zRange(names.index, first, "+", range)) as unknown as Buffer[];
      if (keys.length === 0) return { entries: [], next: undefined };
      const values = await reader.mGet(keys.map((key) => this.#nameOf(key)));
      const entries = keys.map((key, i) => {
        const value = values[i] as unknown as Buffer | null;
        return { key, values: value === null ? [] : [value] };
      });
      const last = keys.at(-1)!;
      const next = keys.length < limit ? undefined : Buffer.concat([last, Buffer.alloc(1)]);
      return { entries, next };
    } catch (error) {
      throw storeError(error, this.#parts.place);
    }
  }

  #noReplica(): StoreError {
    return new StoreError(
      "STORE_REPLICAS",
      `${this.#parts.place}: no replica is available for reads`,
    );
  }

  #nameOf(key: Uint8Array): Buffer {
    return Buffer.concat([this.#prefix, key]);
  }

  /**
   * Sends WAIT if the write level requires it, on the same connection and in the same event-loop
   * tick as the write.
   */
  #acknowledged(done: Promise<unknown>): Promise<Found> {
    const { writer, waitFor, place } = this.#parts;
    if (waitFor === 0) return done.then(doneOf, this.#refuse);
    const waited = writer.wait(waitFor, REPLICAS_MS_MAX);
    return Promise.all([done, waited]).then(([, count]) => {
      return acknowledgedBy(count, waitFor, place);
    }, this.#refuse);
  }

  readonly #refuse = (error: unknown): never => {
    throw storeError(error, this.#parts.place);
  };
}

const doneOf = (): Found => DONE;
