// The store adapter for Redis Cluster. The primaries divide the keys among them in 16,384 hash
// slots, and replicas fail over automatically. The driver discovers which server owns each slot,
// including after a server has failed.
//
// Records, consistency levels and durability are the same as for a single server (redis.ts). A
// record's slot depends only on its key, so records are spread over all primaries. Keys are not
// ordered across primaries, so scans are not supported.

import type { RedisClientType, RedisClusterType } from "redis";
import { installedVersion } from "../../../engines/native/package.ts";
import type { Found, StoreClient } from "../../measure/store-client.ts";
import { STORE_ERRORS, StoreError } from "../../system/store-error.ts";
import { bufferOf, loadDriver } from "./driver.ts";
import { loginOf } from "./login.ts";
import {
  acknowledgedBy,
  type BytesClient,
  bytesClient,
  CONNECTION,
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
  RECONNECT_MS,
  REDIS_LEVELS,
  REPLICAS_MS_MAX,
  type RedisDriver,
  recordsOn,
  refuseEviction,
  refuseLevels,
  replicasWaitedFor,
  type ServerFacts,
  type SpaceNames,
  storeError,
} from "./redis-server.ts";
import type { ServedKind, ServedSpace, ServedStore, StoreUse } from "./served-store.ts";
import { weakestOf } from "./server-log.ts";

/** The oldest driver version that works with this adapter. */
const DRIVER_MIN = "6.4";
/**
 * While a server is down, the driver refreshes the slot map from the other servers at this
 * interval.
 */
const LEARN_EVERY_MS = 100;
/** The maximum number of times that a write may be redirected to another server. */
const REDIRECTS_MAX = 16;

export const redisClusterKind: ServedKind = {
  name: "redis-cluster",
  schemes: ["redis-cluster"],
  ...REDIS_LEVELS,
  async connect(address, use) {
    const driver = await loadDriver("redis", () => import("redis"));
    if (installedVersion("redis").localeCompare(DRIVER_MIN, "en", { numeric: true }) < 0) {
      const why = "older versions do not follow a failover";
      const cure = `npm install redis@${DRIVER_MIN}`;
      throw new StoreError(
        "STORE_PACKAGE",
        `Redis Cluster requires the package redis ${DRIVER_MIN} or later, because ${why}: ${cure}`,
      );
    }
    const servers = new Connections(driver, serverAddress(address));
    const clusters = new Clusters(driver, address, use);
    const { place } = servers;
    try {
      if (use.scans) throw noScans(place);
      if (!(await factsOf(await servers.open())).isInCluster) {
        const cure = `use redis://${place}`;
        throw new StoreError("STORE_ADDRESS", `${place} is not part of a Redis Cluster; ${cure}`);
      }
      return await openStore(clusters, use, place);
    } catch (error) {
      clusters.close();
      throw storeError(error, place);
    } finally {
      servers.close();
    }
  },
};

function noScans(place: string): StoreError {
  const why =
    "scans are not supported on Redis Cluster, because keys are not ordered across servers";
  const cure = "use a workload without scans, or a single server";
  return new StoreError("STORE_UNSUPPORTED", `${place}: ${why}; ${cure}`);
}

/** Converts the cluster address to the single-server form that the driver accepts. */
function serverAddress({ href }: URL): URL {
  return new URL(href.replace(/^redis-cluster:/, "redis:"));
}

/** A cluster client that returns values as bytes instead of strings. */
type BytesCluster = ReturnType<typeof bytesCluster>;

function bytesCluster(driver: RedisDriver, cluster: RedisClusterType) {
  return cluster.withTypeMapping({ [driver.RESP_TYPES.BLOB_STRING]: Buffer });
}

/** Opens cluster clients and tracks them, so that they can be closed together. */
class Clusters {
  readonly #driver: RedisDriver;
  readonly #address: URL;
  readonly #readsReplicas: boolean;
  readonly #open: RedisClusterType[] = [];

  constructor(driver: RedisDriver, address: URL, { read }: StoreUse) {
    this.#driver = driver;
    this.#address = address;
    this.#readsReplicas = read === "replica";
  }

  /** Resolves when all servers are connected. */
  async open(): Promise<BytesCluster> {
    const { name, password } = loginOf(this.#address);
    let isOpen = false;
    const login = { ...(name && { username: name }), ...(password && { password }) };
    const cluster = this.#driver.createCluster({
      rootNodes: [{ url: serverAddress(this.#address).href }],
      defaults: {
        ...CONNECTION,
        ...login,
        socket: {
          ...CONNECTION.socket,
          reconnectStrategy: (retries, cause) => isOpen && reconnectAfter(retries, cause),
        },
      },
      useReplicas: this.#readsReplicas,
      // Otherwise a server that is down would prevent the driver from discovering the other
      // servers.
      minimizeConnections: true,
      topologyRefreshOnReconnectionAttemptStrategy: LEARN_EVERY_MS,
    }) as RedisClusterType;
    // Errors are reported through the failing request, so the event can be ignored.
    cluster.on("error", () => {});
    this.#open.push(cluster);
    await cluster.connect();
    const opened = bytesCluster(this.#driver, cluster);
    const servers = [...opened.masters, ...opened.replicas];
    await Promise.all(servers.map((server) => this.connectTo(opened, server)));
    isOpen = true;
    return opened;
  }

  /** Rejects with StoreError. */
  async connectTo(cluster: BytesCluster, server: Server): Promise<BytesClient> {
    try {
      // Despite its declared type, this client returns strings until the type mapping is applied.
      const client = (await cluster.nodeClient(server)) as unknown as RedisClientType;
      return bytesClient(this.#driver, client);
    } catch (error) {
      throw storeError(error, server.address);
    }
  }

  close(): void {
    for (const cluster of this.#open.splice(0)) cluster.destroy();
  }
}

type Server = BytesCluster["masters"][number] | BytesCluster["replicas"][number];

/**
 * The reconnect strategy: retries a connection that was lost, but not one that was never
 * established.
 */
function reconnectAfter(retries: number, cause: Error): number | false {
  const isLost = /SocketClosed|SocketTimeout/.test(cause.constructor.name);
  const { syscall = "connect" } = cause as NodeJS.ErrnoException;
  return (retries > 0 || isLost || syscall !== "connect") && RECONNECT_MS;
}

async function openStore(clusters: Clusters, use: StoreUse, place: string): Promise<ServedStore> {
  const first = await clusters.open();
  if (Array.from(first.slots).includes(undefined as never)) {
    const cure = "assign every slot to a primary (redis-cli --cluster fix)";
    throw new StoreError(
      "STORE_UNREACHABLE",
      `${place}: some hash slots are not served by any server; ${cure}`,
    );
  }
  const primaries: ServerFacts[] = [];
  for (const server of first.masters) {
    const facts = await factsOf(await clusters.connectTo(first, server));
    refuseLevels(use, facts, server.address);
    refuseEviction(facts, server.address);
    primaries.push(facts);
  }
  const names = namesOf(use.space);
  const clients: StoreClient[] = [];
  for (let i = 0; i < connectionsFor(use); i++) {
    const cluster = i === 0 ? first : await clusters.open();
    clients.push(new RedisClusterClient({ clusters, cluster, use, names, place }));
  }
  const copies = primaries.map(({ replicas }) => 1 + replicas.length);
  const { durability, log } = weakestOf(primaries);
  return {
    clients,
    version: textOf(primaries.map(({ product }) => product)),
    copies: Math.min(...copies),
    servers: copies.reduce((sum, each) => sum + each),
    durability,
    promise: promiseOf(use),
    notes: [
      levelsNote(use),
      `${primaries.length} primaries; replicas per primary: ${textOf(copies.map((n) => n - 1))}`,
      `append-only file: ${log}`,
    ],
    findsPrimaries: true,
    ...spaceOn(clusters, first, names, place),
  };
}

function spaceOn(
  clusters: Clusters,
  cluster: BytesCluster,
  names: SpaceNames,
  place: string,
): ServedSpace {
  async function* keysOfAll(): AsyncGenerator<Buffer[]> {
    for (const server of cluster.masters) {
      yield* recordsOn(await clusters.connectTo(cluster, server), names);
    }
  }
  /** Rejects with StoreError. */
  const ask = <T>(work: () => Promise<T>): Promise<T> =>
    work().catch((error) => {
      throw storeError(error, place);
    });
  return {
    owner: () =>
      ask(async () => {
        const mark = await readPrimary(cluster, names.marker);
        if (mark !== null) return ownerOf(mark);
        for await (const keys of keysOfAll()) if (keys.length > 0) return "somebody else";
        return "nobody";
      }),
    claim: () => ask(async () => void (await cluster.set(names.marker, MARK))),
    hasOrder: async () => false,
    clear: () =>
      ask(async () => {
        // Unlink keys one by one, because all keys in a command must belong to the same slot.
        for await (const keys of keysOfAll()) {
          await Promise.all(keys.map((key) => cluster.unlink(key)));
        }
        // Delete the marker last, so that an interrupted clear can be retried.
        await cluster.unlink(names.marker);
      }),
    close: async () => clusters.close(),
  };
}

/** Joins the distinct values with "or", sorted so that the order of the servers does not matter. */
function textOf(values: readonly (string | number)[]): string {
  return [...new Set(values)].sort().join(" or ");
}

/**
 * Reads from the primary. The driver's own `get` may use a replica if replica reads are enabled.
 */
function readPrimary(cluster: BytesCluster, name: string | Buffer): Promise<unknown> {
  return cluster.sendCommand(name, false, ["GET", name]);
}

interface ClientParts {
  readonly clusters: Clusters;
  readonly cluster: BytesCluster;
  readonly use: StoreUse;
  readonly names: SpaceNames;
  readonly place: string;
}

class RedisClusterClient implements StoreClient {
  readonly wantsContext = false;
  readonly expires = true;
  readonly codeOf = STORE_ERRORS.codeOf;
  readonly isFatal = STORE_ERRORS.isFatal;
  readonly #parts: ClientParts;
  readonly #prefix: Buffer;
  readonly #waitFor: number;
  #reads = 0;

  constructor(parts: ClientParts) {
    this.#parts = parts;
    this.#prefix = Buffer.from(parts.names.records);
    this.#waitFor = replicasWaitedFor(parts.use);
  }

  get(key: Uint8Array): Promise<Found> {
    const { cluster, use } = this.#parts;
    const name = this.#nameOf(key);
    const read = use.read === "replica" ? this.#readReplica(name) : cluster.get(name);
    return read.then(foundOf, this.#refuse);
  }

  /** Reads from the primary, which has every write that any replica has. */
  getFromAll(key: Uint8Array): Promise<Found> {
    return readPrimary(this.#parts.cluster, this.#nameOf(key)).then(foundOf, this.#refuse);
  }

  put(
    key: Uint8Array,
    value: Uint8Array,
    _context?: Uint8Array,
    expireSeconds = 0,
  ): Promise<Found> {
    const { cluster } = this.#parts;
    const name = this.#nameOf(key);
    const bytes = bufferOf(value);
    if (this.#waitFor === 0) {
      return cluster.set(name, bytes, lastingFor(expireSeconds)).then(() => DONE, this.#refuse);
    }
    const lasting = expireSeconds === 0 ? [] : ["EX", `${expireSeconds}`];
    return this.#writeAndWait(name, ["SET", name, bytes, ...lasting]).then(() => DONE);
  }

  async compareAndSet(
    key: Uint8Array,
    expected: Uint8Array | undefined,
    value: Uint8Array,
    expireSeconds = 0,
  ): Promise<boolean> {
    const name = this.#nameOf(key);
    const words = compareAndSetWords(name, expected, value, expireSeconds);
    const answer =
      this.#waitFor > 0
        ? this.#writeAndWait(name, words)
        : this.#parts.cluster.sendCommand(name, false, words).catch(this.#refuse);
    return Number(await answer) === 1;
  }

  delete(key: Uint8Array): Promise<Found> {
    const name = this.#nameOf(key);
    if (this.#waitFor > 0) return this.#writeAndWait(name, ["DEL", name]).then(() => DONE);
    return this.#parts.cluster.del(name).then(() => DONE, this.#refuse);
  }

  scan(): Promise<never> {
    return Promise.reject(noScans(this.#parts.place));
  }

  /** Reads from a replica, or from the primary if it has no replica. */
  async #readReplica(name: Buffer): Promise<unknown> {
    const { clusters, cluster } = this.#parts;
    const { replicas = [] } = cluster.slots[slotOf(name)]!;
    const replica = replicas[this.#reads++ % replicas.length];
    if (replica === undefined) return readPrimary(cluster, name);
    const client = await clusters.connectTo(cluster, replica);
    try {
      return await client.get(name);
    } catch (error) {
      // The key has moved to another server. Retry through the cluster client, which follows the
      // redirect and updates its slot map.
      if (isSentOn(error)) return cluster.get(name);
      throw error;
    }
  }

  /**
   * Sends a write followed by WAIT, and resolves to the reply to the write. Both use the same
   * connection, because WAIT covers only the writes of its own connection.
   */
  async #writeAndWait(name: Buffer, write: (string | Buffer)[]): Promise<unknown> {
    const { cluster, place } = this.#parts;
    const wait = ["WAIT", `${this.#waitFor}`, `${REPLICAS_MS_MAX}`];
    let importer: Server | undefined;
    for (let redirects = 0; ; redirects++) {
      try {
        const [answer, count] =
          importer === undefined
            ? await cluster
                .multi()
                .addCommand(name, false, write)
                .addCommand(undefined, false, wait)
                .execAsPipeline()
            : await this.#sendTo(importer, [write, wait]);
        acknowledgedBy(count, this.#waitFor, place);
        return answer;
      } catch (error) {
        // The driver has updated its slot map, but it does not retry pipelines, so retry here.
        if (!isSentOn(error) || redirects === REDIRECTS_MAX) throw storeError(error, place);
        importer = await this.#importerIn(error, name);
      }
    }
  }

  /**
   * Returns the primary that is importing the key's slot (an ASK redirect), or undefined if the
   * slot has already moved.
   */
  async #importerIn({ message }: Error, name: Buffer): Promise<Server | undefined> {
    if (!message.startsWith("ASK ")) return undefined;
    const { cluster } = this.#parts;
    const address = message.slice(message.lastIndexOf(" ") + 1);
    const find = () => cluster.masters.find((server) => server.address === address);
    // The driver discovers a new primary only when one of its own requests is redirected there.
    return find() ?? readPrimary(cluster, name).then(find, this.#refuse);
  }

  /**
   * Sends ASKING first; without it, a server rejects the keys of a slot that it is still importing.
   */
  async #sendTo(server: Server, commands: (string | Buffer)[][]): Promise<unknown[]> {
    const { clusters, cluster } = this.#parts;
    const batch = (await clusters.connectTo(cluster, server)).multi().addCommand(["ASKING"]);
    for (const command of commands) batch.addCommand(command);
    return (await batch.execAsPipeline()).slice(1);
  }

  #nameOf(key: Uint8Array): Buffer {
    return Buffer.concat([this.#prefix, key]);
  }

  readonly #refuse = (error: unknown): never => {
    throw storeError(error, this.#parts.place);
  };
}

/**
 * Returns whether the error is a redirect: the key's slot has moved (MOVED) or is migrating (ASK).
 */
function isSentOn(error: unknown): error is Error {
  return error instanceof Error && /^(MOVED|ASK) /.test(error.message);
}

const SLOTS = 16_384;

/**
 * Returns the hash slot of a key: the CRC-16 (XMODEM) of the key, or of its hash tag (the part in
 * the first braces) if it has one. Source: the Redis Cluster specification.
 */
function slotOf(key: Buffer): number {
  const open = key.indexOf("{");
  const close = open < 0 ? -1 : key.indexOf("}", open);
  const hashed = close > open + 1 ? key.subarray(open + 1, close) : key;
  let crc = 0;
  for (const byte of hashed) {
    crc ^= byte << 8;
    for (let bit = 0; bit < 8; bit++) crc = (crc & 0x8000) === 0 ? crc << 1 : (crc << 1) ^ 0x1021;
  }
  return crc & (SLOTS - 1);
}
