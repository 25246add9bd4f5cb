// What a single Redis server and the servers of a cluster have in common: their levels, connections
// and errors, what they say of themselves, and the names of the keys that ringbench writes.

import type { RedisClientType } from "redis";
import type { StorePromise } from "../../../reports/model/result.ts";
import type { Found } from "../../measure/store-client.ts";
import { StoreError, type StoreErrorCode } from "../../system/store-error.ts";
import { bufferOf } from "./driver.ts";
import { productOf, redisLog } from "./redis-log.ts";
import type { SpaceOwner, StoreUse } from "./served-store.ts";
import type { ServerLog } from "./server-log.ts";

export type RedisDriver = typeof import("redis");

const PORT = 6379;
const CONNECT_MS_MAX = 5000;
/** A connection without an answer for so long is given up, with all that waits for it. */
const SILENT_MS_MAX = 5000;
export const RECONNECT_MS = 50;
/** How long the store waits for its replicas. */
export const REPLICAS_MS_MAX = 1000;
const REPLICAS_MAX = 5;
/** Each waits for the replicas of its own writes, so that clients need connections of their own. */
const CONNECTIONS_MAX = 64;
const KEYS_AT_A_TIME = 1000;
const PASSWORD_CURE =
  "give redis://:PASSWORD@HOST:PORT, or for a user redis://NAME:PASSWORD@HOST:PORT";

export const REDIS_LEVELS = {
  reads: ["primary", "replica"],
  writes: ["async", ...Array.from({ length: REPLICAS_MAX }, (_, i) => `WAIT ${i + 1}`)],
};

/** How many replicas must have a write before it is acknowledged. */
export function replicasWaitedFor({ write }: Pick<StoreUse, "write">): number {
  return write === "async" ? 0 : Number(write.slice("WAIT ".length));
}

/** How many clients of the driver the logical clients share. */
export function connectionsFor(use: StoreUse): number {
  return replicasWaitedFor(use) === 0 ? 1 : Math.min(use.clients, CONNECTIONS_MAX);
}

/** For each connection of the driver. */
export const CONNECTION = {
  // Else requests would wait for a lost server without an end.
  disableOfflineQueue: true,
  // The driver takes a connection that nobody uses for a silent one.
  pingInterval: SILENT_MS_MAX / 2,
  socket: { connectTimeout: CONNECT_MS_MAX, socketTimeout: SILENT_MS_MAX },
} as const;

/** Values come as bytes, and not as text. */
export type BytesClient = ReturnType<typeof bytesClient>;

export function bytesClient(driver: RedisDriver, client: RedisClientType) {
  return client.withTypeMapping({ [driver.RESP_TYPES.BLOB_STRING]: Buffer });
}

/** Opens connections to a server, and closes them all together. */
export class Connections {
  readonly place: string;
  readonly #driver: RedisDriver;
  readonly #address: URL;
  readonly #open: RedisClientType[] = [];

  constructor(driver: RedisDriver, address: URL) {
    this.#driver = driver;
    this.#address = address;
    this.place = `${address.hostname}:${address.port || PORT}`;
  }

  /** To this address, or to another server with the same password. Rejects with StoreError. */
  async open(place = this.place): Promise<BytesClient> {
    const address = new URL(this.#address);
    address.host = place;
    let wasThere = false;
    const client = this.#driver.createClient({
      url: address.href,
      ...CONNECTION,
      socket: { ...CONNECTION.socket, reconnectStrategy: () => wasThere && RECONNECT_MS },
    }) as RedisClientType;
    // Who asks gets the error.
    client.on("error", () => {});
    this.#open.push(client);
    try {
      await client.connect();
    } catch (error) {
      const made = storeError(error, place);
      const isClosed = made instanceof StoreError && made.code === "STORE_LOST";
      throw isClosed ? new StoreError("STORE_UNREACHABLE", `${place}: ${CLOSED}`) : made;
    }
    wasThere = true;
    return bytesClient(this.#driver, client);
  }

  close(): void {
    for (const client of this.#open.splice(0)) client.destroy();
  }
}

/** The value of the marker. */
export const MARK = "made by ringbench";

/** Keys of a space. */
export interface SpaceNames {
  /** In front of each record's key. */
  readonly records: string;
  readonly marker: string;
  /** The sorted set of all keys, for scans. */
  readonly index: string;
}

export function ownerOf(mark: unknown): SpaceOwner {
  return String(mark) === MARK ? "ringbench" : "somebody else";
}

export function namesOf(space: string): SpaceNames {
  const marker = `ringbench:${space}`;
  return { marker, records: `${marker}:`, index: `${marker}#keys` };
}

/** The names of all records that the server has, in pages that may be empty. */
export async function* recordsOn(
  client: BytesClient,
  { records }: SpaceNames,
): AsyncGenerator<Buffer[]> {
  // Not by the iterator of the driver, which never ends in version 5 where values are bytes.
  const options = { MATCH: `${records}*`, COUNT: KEYS_AT_A_TIME };
  let cursor = "0";
  do {
    const page = await client.scan(cursor, options);
    yield page.keys as unknown as Buffer[];
    cursor = String(page.cursor);
  } while (cursor !== "0");
}

export interface ServerFacts extends ServerLog {
  /** With its version: "Redis 7.0.15". */
  readonly product: string;
  readonly isInCluster: boolean;
  /** Undefined for a primary. */
  readonly primary: string | undefined;
  readonly replicas: readonly string[];
  /** How it removes keys when it is full, if it does. */
  readonly evicts: string | undefined;
}

export async function factsOf(client: BytesClient): Promise<ServerFacts> {
  const info = new Map(
    String(await client.info())
      .split("\r\n")
      .map((line) => [line.slice(0, line.indexOf(":")), line.slice(line.indexOf(":") + 1)]),
  );
  const replicas = [...info]
    .filter(([name, facts]) => /^slave\d+$/.test(name) && facts.includes("state=online"))
    .map(([, facts]) => /ip=([^,]+),port=(\d+)/.exec(facts)!)
    .map(([, host, port]) => `${host!.includes(":") ? `[${host}]` : host}:${port}`);
  const policy = info.get("maxmemory_policy") ?? "noeviction";
  const isBounded = Number(info.get("maxmemory") ?? 0) > 0;
  const evicts = isBounded && policy !== "noeviction" ? policy : undefined;
  const isReplica = info.get("role") === "slave";
  const primary = isReplica ? `${info.get("master_host")}:${info.get("master_port")}` : undefined;
  const product = productOf(info);
  const isInCluster = info.get("cluster_enabled") === "1";
  const log = redisLog(product, await settingsOf(client));
  return { product, isInCluster, primary, replicas, evicts, ...log };
}

/** Those of the append-only file; undefined if the server does not tell them. */
async function settingsOf(client: BytesClient): Promise<ReadonlyMap<string, string> | undefined> {
  // Before version 7 it takes one pattern only.
  const settings = await client.configGet("*append*").catch(() => undefined);
  if (settings === undefined) return undefined;
  return new Map(Object.entries(settings).map(([name, value]) => [name, String(value)]));
}

/** Throws STORE_UNSUPPORTED for a server that is a cache. */
export function refuseEviction({ evicts }: ServerFacts, place: string): void {
  if (evicts === undefined) return;
  const what = `${place} removes keys of others when it is full (${evicts})`;
  throw new StoreError("STORE_UNSUPPORTED", `${what}: set maxmemory-policy noeviction`);
}

/** Throws STORE_LEVEL if a primary has too few replicas for the levels. */
export function refuseLevels(use: StoreUse, { replicas }: ServerFacts, place: string): void {
  const waitFor = replicasWaitedFor(use);
  const needed = Math.max(waitFor, use.read === "replica" ? 1 : 0);
  if (replicas.length >= needed || use.isHurt === true) return;
  const count = replicas.length === 1 ? "1 replica" : `${replicas.length} replicas`;
  const has = `${place} has ${count}`;
  const asked = waitFor > 0 ? use.write : "reads from a replica";
  throw new StoreError("STORE_LEVEL", `${has}, too few for ${asked}: add some, or ask for less`);
}

export function promiseOf({ read }: StoreUse): StorePromise {
  return read === "primary" ? "fresh until failover" : "eventual";
}

export function levelsNote({ read, write }: StoreUse): string {
  const promise = read === "primary" ? "never stale while no other takes over" : "may be stale";
  const limit = write === "async" ? "" : ", which may be lost all the same when another takes over";
  return `reads from the ${read}: ${promise}; writes ${write}${limit}`;
}

/** How long a record lasts, as SET takes it. */
export function lastingFor(expireSeconds: number): { expiration?: { type: "EX"; value: number } } {
  return expireSeconds === 0 ? {} : { expiration: { type: "EX", value: expireSeconds } };
}

/** Nothing comes between the lines of a script. Arguments: value, seconds, expected value. */
const COMPARE_AND_SET = `
if redis.call('GET', KEYS[1]) ~= (ARGV[3] or false) then return 0 end
if ARGV[2] == '0' then redis.call('SET', KEYS[1], ARGV[1])
else redis.call('SET', KEYS[1], ARGV[1], 'EX', ARGV[2]) end
return 1`;

/** The words of the command; its answer is 1 if it was written. */
export function compareAndSetWords(
  name: Buffer,
  expected: Uint8Array | undefined,
  value: Uint8Array,
  expireSeconds: number,
): (string | Buffer)[] {
  const before = expected === undefined ? [] : [bufferOf(expected)];
  return ["EVAL", COMPARE_AND_SET, "1", name, bufferOf(value), `${expireSeconds}`, ...before];
}

export const DONE: Found = { values: [], attempts: 1 };

export function foundOf(value: unknown): Found {
  return { values: value === null ? [] : [value as Buffer], attempts: 1 };
}

/** @param count what WAIT has answered. Throws STORE_REPLICAS if it is too low. */
export function acknowledgedBy(count: unknown, waitFor: number, place: string): Found {
  if (Number(count) >= waitFor) return DONE;
  const what = `${count} of ${waitFor} replicas have the write`;
  throw new StoreError("STORE_REPLICAS", `${place}: ${what} after ${REPLICAS_MS_MAX} ms`);
}

const CERTIFICATE = /CERT|SELF_SIGNED|ERR_TLS|ERR_SSL/;
/**
 * What the store says, by how it begins (redis.io/docs/latest/develop/reference/errors). Any other
 * refusal is one of this operation.
 */
const REFUSALS: readonly (readonly [RegExp, StoreErrorCode, string])[] = [
  [/^(NOAUTH|WRONGPASS|NOPERM|ERR AUTH|ERR invalid password)/, "STORE_PASSWORD", PASSWORD_CURE],
  [/^READONLY/, "STORE_READ_ONLY", "give the address of its primary"],
  [/^LOADING/, "STORE_UNREACHABLE", "wait until it has read its data"],
  [/^MASTERDOWN/, "STORE_UNREACHABLE", "start its primary, or set replica-serve-stale-data yes"],
  [/^BUSY /, "STORE_UNREACHABLE", "wait for the script that it runs, or end it (SCRIPT KILL)"],
  [/^CLUSTERDOWN/, "STORE_UNREACHABLE", "start its primaries, or let replicas take over"],
  [/^NOREPLICAS/, "STORE_REPLICAS", "start its replicas, or lower min-replicas-to-write"],
  [/^OOM/, "STORE_FULL", "make room, or raise maxmemory"],
  [/^MISCONF/, "STORE_FULL", "make room on its disk; its log says why it cannot save"],
  [/^WRONGTYPE/, "STORE_FOREIGN", "remove what others have written there, or use another database"],
];

const SCHEMES = "rediss:// if it has TLS, redis:// if not";
const CLOSED = `it ended the connection at once; check the address (${SCHEMES})`;
/** A server with TLS answers a plain request with an alert, whose first byte is 21 (RFC 8446). */
const ALERT = /^Unknown RESP type 21\b/;

export function storeError(error: unknown, place: string): unknown {
  if (error instanceof StoreError || !(error instanceof Error)) return error;
  const { message, code = "" } = error as Error & { readonly code?: string };
  // The driver's errors differ in their classes alone.
  const { name } = error.constructor;
  const make = (as: StoreErrorCode, text: string) => {
    return new StoreError(as, `${place}: ${text}`, { cause: error });
  };
  const refusal = REFUSALS.find(([begins]) => begins.test(message));
  if (refusal !== undefined) {
    // The server explains its protocol at length to who gives no password.
    const said = /^NOAUTH/.test(message) ? "it wants a password" : message.split("\n")[0]!;
    return make(refusal[1], `${said.replace(/\.$/, "")}; ${refusal[2]}`);
  }
  if (ALERT.test(message)) return make("STORE_UNREACHABLE", "it has TLS; write rediss://");
  if (CERTIFICATE.test(code)) {
    return make(
      "STORE_CERTIFICATE",
      `${message}; set NODE_EXTRA_CA_CERTS to the file of its authority`,
    );
  }
  if (/^(ECONNREFUSED|ENOTFOUND|EHOSTUNREACH|EAI_AGAIN)$/.test(code) || /RootNodes/.test(name)) {
    return make(
      "STORE_UNREACHABLE",
      "nothing answers there; check the address, and start the store",
    );
  }
  if (/ConnectionTimeout/.test(name)) {
    return make("STORE_UNREACHABLE", `no answer; check the address (${SCHEMES}), and the store`);
  }
  if (/Timeout/.test(name)) return make("STORE_TIMEOUT", "no answer came in time");
  if (/Closed|Offline|Disconnect|Abort/.test(name) || code !== "") {
    return make("STORE_LOST", "the connection was lost");
  }
  return make("STORE_REFUSED", message.split("\n")[0]!);
}
