// Code shared by the adapters for a single Redis server and for Redis Cluster: consistency levels,
// connections, errors, server information, and the names of the keys that ringbench writes.

import type * as redisDriver from "redis";
import type { RedisClientType } from "redis";
import { formatCountWithNoun } from "../../../../reports/format.ts";
import type { Found } from "../../../measure/store-client.ts";
import { StoreError, type StoreErrorCode } from "../../../system/store-error.ts";
import { DONE } from "../client.ts";
import { wrapInBuffer } from "../driver.ts";
import { OWNER_MARK, type ServedStore, type SpaceOwner, type StoreUse } from "../served-store.ts";
import { findWeakestLog, type ServerLog } from "../server-log.ts";
import { deriveRedisDurability, identifyProduct, parseRedisInfo } from "./log.ts";

export type RedisDriver = typeof redisDriver;

const PORT = 6379;
const CONNECT_TIMEOUT_MS = 5000;
/** A connection that receives nothing for this long is closed, and its pending requests fail. */
const SOCKET_TIMEOUT_MS = 5000;
export const RECONNECT_MS = 50;
/** The timeout of WAIT: how long the primary waits for its replicas. */
export const REPLICA_WAIT_TIMEOUT_MS = 1000;
const REPLICAS_MAX = 5;
/**
 * WAIT blocks its connection until that connection's writes are replicated, so clients need
 * separate connections, up to this limit.
 */
const CONNECTIONS_MAX = 64;
const KEYS_PER_SCAN = 1000;
const PASSWORD_ADVICE =
  "use redis://:PASSWORD@HOST:PORT, or redis://NAME:PASSWORD@HOST:PORT for a named user";

export const REDIS_LEVELS = {
  reads: ["primary", "replica"],
  writes: ["async", ...Array.from({ length: REPLICAS_MAX }, (_, i) => `WAIT ${i + 1}`)],
};

/** Returns the number of replicas that must have a write before it is acknowledged. */
export function countRequiredReplicas({ write }: Pick<StoreUse, "write">): number {
  return write === "async" ? 0 : Number(write.slice("WAIT ".length));
}

/** Returns the number of driver connections that the logical clients share. */
export function countRedisConnections(use: StoreUse): number {
  return countRequiredReplicas(use) === 0 ? 1 : Math.min(use.clients, CONNECTIONS_MAX);
}

/** The driver options for every connection. */
export const REDIS_CONNECTION_OPTIONS = {
  // Otherwise requests to a server that is down would be queued forever.
  disableOfflineQueue: true,
  // Without pings, the driver would treat an idle connection as timed out.
  pingInterval: SOCKET_TIMEOUT_MS / 2,
  socket: { connectTimeout: CONNECT_TIMEOUT_MS, socketTimeout: SOCKET_TIMEOUT_MS },
} as const;

/** A client that returns values as bytes instead of strings. */
export type BytesClient = ReturnType<typeof toBytesClient>;

export function toBytesClient(driver: RedisDriver, client: RedisClientType) {
  return client.withTypeMapping({ [driver.RESP_TYPES.BLOB_STRING]: Buffer });
}

/** Opens connections to a server and tracks them, so that they can be closed together. */
export class Connections {
  readonly endpoint: string;
  readonly #driver: RedisDriver;
  readonly #address: URL;
  readonly #open: RedisClientType[] = [];

  constructor(driver: RedisDriver, address: URL) {
    this.#driver = driver;
    this.#address = address;
    this.endpoint = `${address.hostname}:${address.port || PORT}`;
  }

  /**
   * Connects to the configured server, or to another server with the same credentials. Rejects with
   * StoreError.
   */
  async open(endpoint = this.endpoint): Promise<BytesClient> {
    const address = new URL(this.#address);
    address.host = endpoint;
    let hasConnected = false;
    const client = this.#driver.createClient({
      url: address.href,
      ...REDIS_CONNECTION_OPTIONS,
      socket: {
        ...REDIS_CONNECTION_OPTIONS.socket,
        reconnectStrategy: () => hasConnected && RECONNECT_MS,
      },
    }) as RedisClientType;
    // Errors are reported through the failing request, so the event can be ignored.
    client.on("error", () => {});
    this.#open.push(client);
    try {
      await client.connect();
    } catch (error) {
      const converted = toRedisStoreError(error, endpoint);
      const isClosed = converted instanceof StoreError && converted.code === "STORE_LOST";
      throw isClosed
        ? new StoreError("STORE_UNREACHABLE", `${endpoint}: ${CLOSED_MESSAGE}`)
        : converted;
    }
    hasConnected = true;
    return toBytesClient(this.#driver, client);
  }

  close(): void {
    for (const client of this.#open.splice(0)) client.destroy();
  }
}

/** The key names of one key space. */
export interface SpaceNames {
  /** The prefix of every record key. */
  readonly records: string;
  readonly marker: string;
  /** The sorted set of all keys, for scans. */
  readonly index: string;
}

export function getMarkerOwner(markerValue: unknown): SpaceOwner {
  return String(markerValue) === OWNER_MARK ? "ringbench" : "somebody else";
}

export function createSpaceNames(space: string): SpaceNames {
  const marker = `ringbench:${space}`;
  return { marker, records: `${marker}:`, index: `${marker}#keys` };
}

/** Yields the keys of all records on the server, in pages that may be empty. */
export async function* scanRecordKeys(
  client: BytesClient,
  { records }: SpaceNames,
): AsyncGenerator<Buffer[]> {
  // Avoid the driver's scan iterator: in version 5, it never terminates if values are returned as
  // bytes.
  const options = { MATCH: `${records}*`, COUNT: KEYS_PER_SCAN };
  let cursor = "0";
  do {
    const page = await client.scan(cursor, options);
    yield page.keys as unknown as Buffer[];
    cursor = String(page.cursor);
  } while (cursor !== "0");
}

export interface RedisServerInfo extends ServerLog {
  /** The product name and version, such as "Redis 7.0.15". */
  readonly product: string;
  readonly isInCluster: boolean;
  /** The HOST:PORT of this server's primary; undefined if this server is a primary. */
  readonly primary: string | undefined;
  readonly replicas: readonly string[];
  /** The eviction policy; undefined if the server never evicts keys. */
  readonly evictionPolicy: string | undefined;
}

export async function fetchRedisServerInfo(client: BytesClient): Promise<RedisServerInfo> {
  const info = parseRedisInfo(String(await client.info()));
  const replicas = [...info]
    .filter(([name, details]) => /^slave\d+$/.test(name) && details.includes("state=online"))
    .map(([, details]) => /ip=([^,]+),port=(\d+)/.exec(details)!)
    .map(([, host, port]) => `${host!.includes(":") ? `[${host}]` : host}:${port}`);
  const policy = info.get("maxmemory_policy") ?? "noeviction";
  const isBounded = Number(info.get("maxmemory") ?? 0) > 0;
  const evictionPolicy = isBounded && policy !== "noeviction" ? policy : undefined;
  const isReplica = info.get("role") === "slave";
  const primary = isReplica ? `${info.get("master_host")}:${info.get("master_port")}` : undefined;
  const product = identifyProduct(info);
  const isInCluster = info.get("cluster_enabled") === "1";
  const log = deriveRedisDurability(product, await fetchAofSettings(client));
  return { product, isInCluster, primary, replicas, evictionPolicy, ...log };
}

/** Returns the append-only file settings, or undefined if the server does not expose them. */
async function fetchAofSettings(
  client: BytesClient,
): Promise<ReadonlyMap<string, string> | undefined> {
  // Before Redis 7, CONFIG GET accepts only one pattern.
  const settings = await client.configGet("*append*").catch(() => undefined);
  if (settings === undefined) return undefined;
  return new Map(Object.entries(settings).map(([name, value]) => [name, String(value)]));
}

/** Throws STORE_LEVEL, or STORE_UNSUPPORTED if the server evicts keys, as a cache does. */
export function checkPrimary(use: StoreUse, info: RedisServerInfo, endpoint: string): void {
  checkReplicaCount(use, info, endpoint);
  const { evictionPolicy } = info;
  if (evictionPolicy === undefined) return;
  const problem =
    `${endpoint} evicts keys when it is full (${evictionPolicy}), ` +
    "including keys of other applications";
  throw new StoreError("STORE_UNSUPPORTED", `${problem}; set maxmemory-policy noeviction`);
}

/** Throws STORE_LEVEL if a primary has too few replicas for the requested consistency levels. */
function checkReplicaCount(use: StoreUse, { replicas }: RedisServerInfo, endpoint: string): void {
  const requiredReplicas = countRequiredReplicas(use);
  const needed = Math.max(requiredReplicas, use.read === "replica" ? 1 : 0);
  // `isHurt` means that the store may be degraded by a fault, so missing replicas are tolerated.
  if (replicas.length >= needed || use.isHurt === true) return;
  const actual = `${endpoint} has ${formatCountWithNoun(replicas.length, "replica")}`;
  const requested = requiredReplicas > 0 ? use.write : "replica reads";
  throw new StoreError(
    "STORE_LEVEL",
    `${actual}, too few for ${requested}; add replicas, or use a weaker consistency level`,
  );
}

/** Describes a store with these primaries. `notes` say how they are arranged. */
export function describeRedisStore(
  { read, write }: StoreUse,
  primaries: readonly RedisServerInfo[],
  ...notes: string[]
): Pick<ServedStore, "version" | "copies" | "durability" | "promise" | "notes"> {
  const { durability, log } = findWeakestLog(primaries);
  const readGuarantee =
    read === "primary" ? "never stale unless a failover occurs" : "may be stale";
  const limit = write === "async" ? "" : ", which may still be lost in a failover";
  const levels = `reads from the ${read}: ${readGuarantee}; writes ${write}${limit}`;
  return {
    version: joinDistinct(primaries.map(({ product }) => product)),
    copies: 1 + Math.min(...primaries.map(({ replicas }) => replicas.length)),
    durability,
    promise: read === "primary" ? "fresh until failover" : "eventual",
    notes: [levels, ...notes, `append-only file: ${log}`],
  };
}

/** Joins the distinct values with "or", sorted so that the order of the servers does not matter. */
export function joinDistinct(values: readonly (string | number)[]): string {
  return [...new Set(values)].sort().join(" or ");
}

/** Returns the SET options for a record's expiry time. */
export function toExpiryOptions(expireSeconds: number): {
  expiration?: { type: "EX"; value: number };
} {
  return expireSeconds === 0 ? {} : { expiration: { type: "EX", value: expireSeconds } };
}

/** Lua scripts run atomically. Arguments: new value, expiry in seconds, expected value. */
const COMPARE_AND_SET = `
if redis.call('GET', KEYS[1]) ~= (ARGV[3] or false) then return 0 end
if ARGV[2] == '0' then redis.call('SET', KEYS[1], ARGV[1])
else redis.call('SET', KEYS[1], ARGV[1], 'EX', ARGV[2]) end
return 1`;

/**
 * Returns the arguments of the compare-and-set command, whose reply is 1 if the value was written.
 */
export function buildCompareAndSetArgs(
  name: Buffer,
  expected: Uint8Array | undefined,
  value: Uint8Array,
  expireSeconds: number,
): (string | Buffer)[] {
  const before = expected === undefined ? [] : [wrapInBuffer(expected)];
  return ["EVAL", COMPARE_AND_SET, "1", name, wrapInBuffer(value), `${expireSeconds}`, ...before];
}

export function toFound(value: unknown): Found {
  return { values: value === null ? [] : [value as Buffer], attempts: 1 };
}

/**
 * Throws STORE_REPLICAS if too few replicas have acknowledged a write.
 *
 * @param count the reply to WAIT
 */
export function checkAcknowledgements(
  count: unknown,
  requiredReplicas: number,
  endpoint: string,
): Found {
  if (Number(count) >= requiredReplicas) return DONE;
  const problem = `only ${count} of ${requiredReplicas} replicas acknowledged the write`;
  throw new StoreError(
    "STORE_REPLICAS",
    `${endpoint}: ${problem} within ${REPLICA_WAIT_TIMEOUT_MS} ms`,
  );
}

const CERTIFICATE = /CERT|SELF_SIGNED|ERR_TLS|ERR_SSL/;
/**
 * Maps server errors, by prefix, to an error code and advice
 * (redis.io/docs/latest/develop/reference/errors). Any other server error fails only the current
 * operation.
 */
const SERVER_ERRORS: readonly (readonly [RegExp, StoreErrorCode, string])[] = [
  [/^(NOAUTH|WRONGPASS|NOPERM|ERR AUTH|ERR invalid password)/, "STORE_PASSWORD", PASSWORD_ADVICE],
  [/^READONLY/, "STORE_READ_ONLY", "use the address of its primary"],
  [/^LOADING/, "STORE_UNREACHABLE", "wait until the server has loaded its data"],
  [/^MASTERDOWN/, "STORE_UNREACHABLE", "start its primary, or set replica-serve-stale-data yes"],
  [
    /^BUSY /,
    "STORE_UNREACHABLE",
    "wait for the running script to finish, or stop it with SCRIPT KILL",
  ],
  [/^CLUSTERDOWN/, "STORE_UNREACHABLE", "start the primaries, or fail over to their replicas"],
  [/^NOREPLICAS/, "STORE_REPLICAS", "start its replicas, or lower min-replicas-to-write"],
  [/^OOM/, "STORE_FULL", "free up memory, or raise maxmemory"],
  [/^MISCONF/, "STORE_FULL", "free up disk space, or check the server log for why it cannot save"],
  [/^WRONGTYPE/, "STORE_FOREIGN", "remove the conflicting keys, or use another database"],
];

const SCHEME_ADVICE = "use rediss:// with TLS and redis:// without";
const ADDRESS_ADVICE = `check the address (${SCHEME_ADVICE})`;
const CLOSED_MESSAGE = `the server closed the connection immediately; ${ADDRESS_ADVICE}`;
/**
 * A TLS server responds to a plaintext request with an alert, whose first byte is 21 (RFC 8446).
 */
const TLS_ALERT = /^Unknown RESP type 21\b/;

export function toRedisStoreError(error: unknown, endpoint: string): unknown {
  if (error instanceof StoreError || !(error instanceof Error)) return error;
  const { message, code = "" } = error as Error & { readonly code?: string };
  // The driver's errors can be distinguished only by their class names.
  const { name } = error.constructor;
  const createError = (errorCode: StoreErrorCode, text: string) => {
    return new StoreError(errorCode, `${endpoint}: ${text}`, { cause: error });
  };
  const knownError = SERVER_ERRORS.find(([prefix]) => prefix.test(message));
  if (knownError !== undefined) {
    // Replace the server's long NOAUTH message, which explains the protocol, with a short one.
    const description = /^NOAUTH/.test(message)
      ? "the server requires a password"
      : message.split("\n")[0]!;
    return createError(knownError[1], `${description.replace(/\.$/, "")}; ${knownError[2]}`);
  }
  if (TLS_ALERT.test(message))
    return createError("STORE_UNREACHABLE", "the server uses TLS; use rediss://");
  if (CERTIFICATE.test(code)) {
    return createError(
      "STORE_CERTIFICATE",
      `${message}; set NODE_EXTRA_CA_CERTS to the CA certificate file`,
    );
  }
  if (/^(ECONNREFUSED|ENOTFOUND|EHOSTUNREACH|EAI_AGAIN)$/.test(code) || /RootNodes/.test(name)) {
    return createError(
      "STORE_UNREACHABLE",
      "no server is responding at this address; check the address and that the store is running",
    );
  }
  if (/ConnectionTimeout/.test(name)) {
    return createError(
      "STORE_UNREACHABLE",
      "the connection timed out; check the address " +
        `(${SCHEME_ADVICE}) and that the store is running`,
    );
  }
  if (/Timeout/.test(name)) return createError("STORE_TIMEOUT", "the request timed out");
  if (/Closed|Offline|Disconnect|Abort/.test(name) || code !== "") {
    return createError("STORE_LOST", "the connection was lost");
  }
  return createError("STORE_REFUSED", message.split("\n")[0]!);
}
