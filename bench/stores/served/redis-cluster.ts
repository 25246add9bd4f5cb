// Redis Cluster: primaries that share the keys by 16,384 slots, and replicas that take over from
// them by themselves. The driver learns who serves a slot, also after a server has died.
//
// Records, levels and durability are those of a single server (redis.ts). Only the name of a record
// decides its slot, so that records are spread over all primaries. They have no order across them,
// so there are no scans.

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

/** The first version of the driver that serves. */
const DRIVER_MIN = "6.4";
/** While a server is lost, the driver asks the others so often who serves its slots. */
const LEARN_EVERY_MS = 100;
/** How often a write may be sent on to another server. */
const REDIRECTS_MAX = 16;

export const redisClusterKind: ServedKind = {
  name: "redis-cluster",
  schemes: ["redis-cluster"],
  ...REDIS_LEVELS,
  async connect(address, use) {
    const driver = await loadDriver("redis", () => import("redis"));
    if (installedVersion("redis").localeCompare(DRIVER_MIN, "en", { numeric: true }) < 0) {
      const why = "an older one does not find who takes over from a lost server";
      const cure = `npm install redis@${DRIVER_MIN}`;
      throw new StoreError("STORE_PACKAGE", `a cluster needs redis ${DRIVER_MIN}: ${why}: ${cure}`);
    }
    const servers = new Connections(driver, serverAddress(address));
    const clusters = new Clusters(driver, address, use);
    const { place } = servers;
    try {
      if (use.scans) throw noScans(place);
      if (!(await factsOf(await servers.open())).isInCluster) {
        const cure = `give redis://${place}`;
        throw new StoreError("STORE_ADDRESS", `${place} is no server of a cluster: ${cure}`);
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
  const why = "a Redis cluster has no order of keys across its servers, and cannot scan them";
  const cure = "take a workload without scans, or a single server";
  return new StoreError("STORE_UNSUPPORTED", `${place}: ${why}: ${cure}`);
}

/** The address of one server, as the driver takes it. */
function serverAddress({ href }: URL): URL {
  return new URL(href.replace(/^redis-cluster:/, "redis:"));
}

/** Values come as bytes, and not as text. */
type BytesCluster = ReturnType<typeof bytesCluster>;

function bytesCluster(driver: RedisDriver, cluster: RedisClusterType) {
  return cluster.withTypeMapping({ [driver.RESP_TYPES.BLOB_STRING]: Buffer });
}

/** Opens clients of the whole cluster, and closes them all together. */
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
      // Else a server that is down would keep the driver from learning about the others.
      minimizeConnections: true,
      topologyRefreshOnReconnectionAttemptStrategy: LEARN_EVERY_MS,
    }) as RedisClusterType;
    // Who asks gets the error.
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
      // Whatever its type says, it gives text.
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

/** A connection that was lost is opened again. One that was never there has failed. */
function reconnectAfter(retries: number, cause: Error): number | false {
  const isLost = /SocketClosed|SocketTimeout/.test(cause.constructor.name);
  const { syscall = "connect" } = cause as NodeJS.ErrnoException;
  return (retries > 0 || isLost || syscall !== "connect") && RECONNECT_MS;
}

async function openStore(clusters: Clusters, use: StoreUse, place: string): Promise<ServedStore> {
  const first = await clusters.open();
  if (Array.from(first.slots).includes(undefined as never)) {
    const cure = "give each slot to a primary (redis-cli --cluster fix)";
    throw new StoreError("STORE_UNREACHABLE", `${place}: nobody serves some keys: ${cure}`);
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
      `${primaries.length} primaries; replicas of each: ${textOf(copies.map((n) => n - 1))}`,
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
        // One by one, since a command takes keys of one slot only.
        for await (const keys of keysOfAll()) {
          await Promise.all(keys.map((key) => cluster.unlink(key)));
        }
        // Last, so that a clearing that was interrupted can be done again.
        await cluster.unlink(names.marker);
      }),
    close: async () => clusters.close(),
  };
}

/** Different values, each once, in whatever order the servers come. */
function textOf(values: readonly (string | number)[]): string {
  return [...new Set(values)].sort().join(" or ");
}

/** The driver would also ask a replica, if the store is read from replicas. */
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

  /** A replica has nothing that the primary lacks. */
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

  /** The primary is read while it has no replica. */
  async #readReplica(name: Buffer): Promise<unknown> {
    const { clusters, cluster } = this.#parts;
    const { replicas = [] } = cluster.slots[slotOf(name)]!;
    const replica = replicas[this.#reads++ % replicas.length];
    if (replica === undefined) return readPrimary(cluster, name);
    const client = await clusters.connectTo(cluster, replica);
    try {
      return await client.get(name);
    } catch (error) {
      // Another server has it now, which the driver learns when it is sent there itself.
      if (isSentOn(error)) return cluster.get(name);
      throw error;
    }
  }

  /**
   * Resolves to the answer to the write. The wait follows on the same connection, since it is for
   * the writes of its connection.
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
        // The driver has learned who serves the key, but sends no pipeline again.
        if (!isSentOn(error) || redirects === REDIRECTS_MAX) throw storeError(error, place);
        importer = await this.#importerIn(error, name);
      }
    }
  }

  /** The primary that takes the key while its slot moves there; undefined once it has moved. */
  async #importerIn({ message }: Error, name: Buffer): Promise<Server | undefined> {
    if (!message.startsWith("ASK ")) return undefined;
    const { cluster } = this.#parts;
    const address = message.slice(message.lastIndexOf(" ") + 1);
    const find = () => cluster.masters.find((server) => server.address === address);
    // The driver learns of a new primary when it is sent there itself.
    return find() ?? readPrimary(cluster, name).then(find, this.#refuse);
  }

  /** Without ASKING, a server refuses the keys of a slot that is on its way to it. */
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

/** Whether another server has the key, or takes it while its slot moves there. */
function isSentOn(error: unknown): error is Error {
  return error instanceof Error && /^(MOVED|ASK) /.test(error.message);
}

const SLOTS = 16_384;

/**
 * The slot of a key: its CRC-16 (XMODEM), or that of the part in the first braces if there is one.
 * Source: the Redis Cluster specification.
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
