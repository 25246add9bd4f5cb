// The store adapter for Redis Cluster. The primaries divide the keys among them in 16,384 hash
// slots, and replicas fail over automatically. The driver discovers which server owns each slot,
// including after a server has failed.
//
// Records, consistency levels and durability are the same as for a single server (redis.ts). A
// record's slot depends only on its key, so records are spread over all primaries. Keys are not
// ordered across primaries, so scans are not supported.

import type { RedisClientType, RedisClusterType } from "redis";
import { readInstalledVersion } from "../../../../engines/native/package.ts";
import { sum } from "../../../../engines/sum.ts";
import type { Found, StoreClient } from "../../../measure/store-client.ts";
import { StoreError } from "../../../system/store-error.ts";
import { DatabaseClient, toDone } from "../client.ts";
import { loadDriver, wrapInBuffer } from "../driver.ts";
import { parseLogin } from "../login.ts";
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
  joinDistinct,
  RECONNECT_MS,
  REDIS_CONNECTION_OPTIONS,
  REDIS_LEVELS,
  REPLICA_WAIT_TIMEOUT_MS,
  type RedisDriver,
  type RedisServerInfo,
  type SpaceNames,
  scanRecordKeys,
  toBytesClient,
  toExpiryOptions,
  toFound,
  toRedisStoreError,
} from "./server.ts";

/** The oldest driver version that works with this adapter. */
const MIN_DRIVER_VERSION = "6.4";
/**
 * While a server is down, the driver refreshes the slot map from the other servers at this
 * interval.
 */
const TOPOLOGY_REFRESH_MS = 100;
/** The maximum number of times that a write may be redirected to another server. */
const REDIRECTS_MAX = 16;

export const redisClusterKind: ServedKind = {
  name: "redis-cluster",
  schemes: ["redis-cluster"],
  ...REDIS_LEVELS,
  async connect(address, use) {
    const driver = await loadDriver("redis", () => import("redis"));
    if (
      readInstalledVersion("redis").localeCompare(MIN_DRIVER_VERSION, "en", { numeric: true }) < 0
    ) {
      const reason = "older versions do not follow a failover";
      const advice = `npm install redis@${MIN_DRIVER_VERSION}`;
      throw new StoreError(
        "STORE_PACKAGE",
        `Redis Cluster requires the package redis ${MIN_DRIVER_VERSION} or later, because ` +
          `${reason}: ${advice}`,
      );
    }
    const servers = new Connections(driver, toServerAddress(address));
    const clusters = new ClusterClients(driver, address, use);
    const { endpoint } = servers;
    try {
      if (use.scans) throw createNoScansError(endpoint);
      if (!(await fetchRedisServerInfo(await servers.open())).isInCluster) {
        const advice = `use redis://${endpoint}`;
        throw new StoreError(
          "STORE_ADDRESS",
          `${endpoint} is not part of a Redis Cluster; ${advice}`,
        );
      }
      return await openStore(clusters, use, endpoint);
    } catch (error) {
      clusters.close();
      throw toRedisStoreError(error, endpoint);
    } finally {
      servers.close();
    }
  },
};

function createNoScansError(endpoint: string): StoreError {
  const reason =
    "scans are not supported on Redis Cluster, because keys are not ordered across servers";
  const advice = "use a workload without scans, or a single server";
  return new StoreError("STORE_UNSUPPORTED", `${endpoint}: ${reason}; ${advice}`);
}

/** Converts the cluster address to the single-server form that the driver accepts. */
function toServerAddress({ href }: URL): URL {
  return new URL(href.replace(/^redis-cluster:/, "redis:"));
}

/** A cluster client that returns values as bytes instead of strings. */
type BytesCluster = ReturnType<typeof toBytesCluster>;

function toBytesCluster(driver: RedisDriver, cluster: RedisClusterType) {
  return cluster.withTypeMapping({ [driver.RESP_TYPES.BLOB_STRING]: Buffer });
}

/** Opens cluster clients and tracks them, so that they can be closed together. */
class ClusterClients {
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
    const { name, password } = parseLogin(this.#address);
    let isOpen = false;
    const login = { ...(name && { username: name }), ...(password && { password }) };
    const cluster = this.#driver.createCluster({
      rootNodes: [{ url: toServerAddress(this.#address).href }],
      defaults: {
        ...REDIS_CONNECTION_OPTIONS,
        ...login,
        socket: {
          ...REDIS_CONNECTION_OPTIONS.socket,
          reconnectStrategy: (retries, cause) => isOpen && getReconnectDelay(retries, cause),
        },
      },
      useReplicas: this.#readsReplicas,
      // Otherwise a server that is down would prevent the driver from discovering the other
      // servers.
      minimizeConnections: true,
      topologyRefreshOnReconnectionAttemptStrategy: TOPOLOGY_REFRESH_MS,
    }) as RedisClusterType;
    // Errors are reported through the failing request, so the event can be ignored.
    cluster.on("error", () => {});
    this.#open.push(cluster);
    await cluster.connect();
    const opened = toBytesCluster(this.#driver, cluster);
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
      return toBytesClient(this.#driver, client);
    } catch (error) {
      throw toRedisStoreError(error, server.address);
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
function getReconnectDelay(retries: number, cause: Error): number | false {
  const isLost = /SocketClosed|SocketTimeout/.test(cause.constructor.name);
  const { syscall = "connect" } = cause as NodeJS.ErrnoException;
  return (retries > 0 || isLost || syscall !== "connect") && RECONNECT_MS;
}

async function openStore(
  clusters: ClusterClients,
  use: StoreUse,
  endpoint: string,
): Promise<ServedStore> {
  const first = await clusters.open();
  if (Array.from(first.slots).includes(undefined as never)) {
    const advice = "assign every slot to a primary (redis-cli --cluster fix)";
    throw new StoreError(
      "STORE_UNREACHABLE",
      `${endpoint}: some hash slots are not served by any server; ${advice}`,
    );
  }
  const primaries: RedisServerInfo[] = [];
  for (const server of first.masters) {
    const info = await fetchRedisServerInfo(await clusters.connectTo(first, server));
    checkPrimary(use, info, server.address);
    primaries.push(info);
  }
  const names = createSpaceNames(use.space);
  const clients: StoreClient[] = [];
  for (let i = 0; i < countRedisConnections(use); i++) {
    const cluster = i === 0 ? first : await clusters.open();
    clients.push(new RedisClusterClient({ clusters, cluster, use, names, endpoint }));
  }
  const replicas = primaries.map((info) => info.replicas.length);
  const layout = `${primaries.length} primaries; replicas per primary: ${joinDistinct(replicas)}`;
  return {
    clients,
    ...describeRedisStore(use, primaries, layout),
    servers: primaries.length + sum(replicas),
    // The driver discovers the new primary after a failover.
    findsPrimaries: true,
    ...createSpace(clusters, first, names, endpoint),
  };
}

function createSpace(
  clusters: ClusterClients,
  cluster: BytesCluster,
  names: SpaceNames,
  endpoint: string,
): ServedSpace {
  async function* scanAllKeys(): AsyncGenerator<Buffer[]> {
    for (const server of cluster.masters) {
      yield* scanRecordKeys(await clusters.connectTo(cluster, server), names);
    }
  }
  /** Rejects with StoreError. */
  const withStoreErrors = <T>(work: () => Promise<T>): Promise<T> =>
    work().catch((error) => {
      throw toRedisStoreError(error, endpoint);
    });
  return {
    owner: () =>
      withStoreErrors(async () => {
        const markerValue = await readPrimary(cluster, names.marker);
        if (markerValue !== null) return getMarkerOwner(markerValue);
        for await (const keys of scanAllKeys()) if (keys.length > 0) return "somebody else";
        return "nobody";
      }),
    claim: () => withStoreErrors(async () => void (await cluster.set(names.marker, OWNER_MARK))),
    // The records cannot be scanned in key order.
    hasOrder: async () => false,
    clear: () =>
      withStoreErrors(async () => {
        // Unlink keys one by one, because all keys in a command must belong to the same slot.
        for await (const keys of scanAllKeys()) {
          await Promise.all(keys.map((key) => cluster.unlink(key)));
        }
        // Delete the marker last, so that an interrupted clear can be retried.
        await cluster.unlink(names.marker);
      }),
    close: async () => clusters.close(),
  };
}

/**
 * Reads from the primary. The driver's own `get` may use a replica if replica reads are enabled.
 */
function readPrimary(cluster: BytesCluster, name: string | Buffer): Promise<unknown> {
  return cluster.sendCommand(name, false, ["GET", name]);
}

interface ClientDeps {
  readonly clusters: ClusterClients;
  readonly cluster: BytesCluster;
  readonly use: StoreUse;
  readonly names: SpaceNames;
  readonly endpoint: string;
}

class RedisClusterClient extends DatabaseClient implements StoreClient {
  /** Records can be written with an expiry time. */
  readonly expires = true;
  readonly #deps: ClientDeps;
  readonly #prefix: Buffer;
  readonly #requiredReplicas: number;
  #reads = 0;

  constructor(deps: ClientDeps) {
    super();
    this.#deps = deps;
    this.#prefix = Buffer.from(deps.names.records);
    this.#requiredReplicas = countRequiredReplicas(deps.use);
  }

  get(key: Uint8Array): Promise<Found> {
    const { cluster, use } = this.#deps;
    const name = this.#toStoreKey(key);
    const read = use.read === "replica" ? this.#readReplica(name) : cluster.get(name);
    return read.then(toFound, this.#throwStoreError);
  }

  /** Reads from the primary, which has every write that any replica has. */
  getFromAll(key: Uint8Array): Promise<Found> {
    return readPrimary(this.#deps.cluster, this.#toStoreKey(key)).then(
      toFound,
      this.#throwStoreError,
    );
  }

  put(
    key: Uint8Array,
    value: Uint8Array,
    _context?: Uint8Array,
    expireSeconds = 0,
  ): Promise<Found> {
    const { cluster } = this.#deps;
    const name = this.#toStoreKey(key);
    const bytes = wrapInBuffer(value);
    if (this.#requiredReplicas === 0) {
      return cluster
        .set(name, bytes, toExpiryOptions(expireSeconds))
        .then(toDone, this.#throwStoreError);
    }
    const expiryArgs = expireSeconds === 0 ? [] : ["EX", `${expireSeconds}`];
    return this.#writeAndWait(name, ["SET", name, bytes, ...expiryArgs]).then(toDone);
  }

  async compareAndSet(
    key: Uint8Array,
    expected: Uint8Array | undefined,
    value: Uint8Array,
    expireSeconds = 0,
  ): Promise<boolean> {
    const name = this.#toStoreKey(key);
    const args = buildCompareAndSetArgs(name, expected, value, expireSeconds);
    const reply =
      this.#requiredReplicas > 0
        ? this.#writeAndWait(name, args)
        : this.#deps.cluster.sendCommand(name, false, args).catch(this.#throwStoreError);
    return Number(await reply) === 1;
  }

  delete(key: Uint8Array): Promise<Found> {
    const name = this.#toStoreKey(key);
    if (this.#requiredReplicas > 0) return this.#writeAndWait(name, ["DEL", name]).then(toDone);
    return this.#deps.cluster.del(name).then(toDone, this.#throwStoreError);
  }

  scan(): Promise<never> {
    return Promise.reject(createNoScansError(this.#deps.endpoint));
  }

  /** Reads from a replica, or from the primary if it has no replica. */
  async #readReplica(name: Buffer): Promise<unknown> {
    const { clusters, cluster } = this.#deps;
    const { replicas = [] } = cluster.slots[computeSlot(name)]!;
    const replica = replicas[this.#reads++ % replicas.length];
    if (replica === undefined) return readPrimary(cluster, name);
    const client = await clusters.connectTo(cluster, replica);
    try {
      return await client.get(name);
    } catch (error) {
      // The key has moved to another server. Retry through the cluster client, which follows the
      // redirect and updates its slot map.
      if (isRedirect(error)) return cluster.get(name);
      throw error;
    }
  }

  /**
   * Sends a write followed by WAIT, and resolves to the reply to the write. Both use the same
   * connection, because WAIT covers only the writes of its own connection.
   */
  async #writeAndWait(name: Buffer, write: (string | Buffer)[]): Promise<unknown> {
    const { cluster, endpoint } = this.#deps;
    const wait = ["WAIT", `${this.#requiredReplicas}`, `${REPLICA_WAIT_TIMEOUT_MS}`];
    let importer: Server | undefined;
    for (let redirects = 0; ; redirects++) {
      try {
        const [reply, count] =
          importer === undefined
            ? await cluster
                .multi()
                .addCommand(name, false, write)
                .addCommand(undefined, false, wait)
                .execAsPipeline()
            : await this.#sendTo(importer, [write, wait]);
        checkAcknowledgements(count, this.#requiredReplicas, endpoint);
        return reply;
      } catch (error) {
        // The driver has updated its slot map, but it does not retry pipelines, so retry here.
        if (!isRedirect(error) || redirects === REDIRECTS_MAX)
          throw toRedisStoreError(error, endpoint);
        importer = await this.#findImporter(error, name);
      }
    }
  }

  /**
   * Returns the primary that is importing the key's slot (an ASK redirect), or undefined if the
   * slot has already moved.
   */
  async #findImporter({ message }: Error, name: Buffer): Promise<Server | undefined> {
    if (!message.startsWith("ASK ")) return undefined;
    const { cluster } = this.#deps;
    const address = message.slice(message.lastIndexOf(" ") + 1);
    const find = () => cluster.masters.find((server) => server.address === address);
    // The driver discovers a new primary only when one of its own requests is redirected there.
    return find() ?? readPrimary(cluster, name).then(find, this.#throwStoreError);
  }

  /**
   * Sends ASKING first; without it, a server rejects the keys of a slot that it is still importing.
   */
  async #sendTo(server: Server, commands: (string | Buffer)[][]): Promise<unknown[]> {
    const { clusters, cluster } = this.#deps;
    const batch = (await clusters.connectTo(cluster, server)).multi().addCommand(["ASKING"]);
    for (const command of commands) batch.addCommand(command);
    return (await batch.execAsPipeline()).slice(1);
  }

  #toStoreKey(key: Uint8Array): Buffer {
    return Buffer.concat([this.#prefix, key]);
  }

  readonly #throwStoreError = (error: unknown): never => {
    throw toRedisStoreError(error, this.#deps.endpoint);
  };
}

/**
 * Returns whether the error is a redirect: the key's slot has moved (MOVED) or is migrating (ASK).
 */
function isRedirect(error: unknown): error is Error {
  return error instanceof Error && /^(MOVED|ASK) /.test(error.message);
}

const SLOTS = 16_384;

/**
 * Returns the hash slot of a key: the CRC-16 (XMODEM) of the key, or of its hash tag (the part in
 * the first braces) if it has one. Source: the Redis Cluster specification.
 */
function computeSlot(key: Buffer): number {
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
