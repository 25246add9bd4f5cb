// A few nodes that repair each other in virtual time, over a network that drops, duplicates and
// delays messages.

import { openNodeEngine } from "../../../cluster/node-engine.ts";
import { AntiEntropy } from "../../../cluster/repair/anti-entropy.ts";
import type { AntiEntropyEvent, IndexStart } from "../../../cluster/repair/events.ts";
import { fingerprintFiles, IndexFolder } from "../../../cluster/repair/index/folder.ts";
import { type Partition, splitIntoPartitions } from "../../../cluster/repair/index/key-index.ts";
import { VersionIndex } from "../../../cluster/repair/index/version-index.ts";
import { ByteBudget } from "../../../cluster/repair/pacing.ts";
import type { NodeId, Runtime } from "../../../cluster/runtime.ts";
import { Scheduler } from "../../../cluster/simulation/world/scheduler.ts";
import { ActorEpochs } from "../../../cluster/versioning/actor-epochs.ts";
import {
  type ConflictPolicy,
  createPolicy,
  type PolicyName,
} from "../../../cluster/versioning/policy.ts";
import { ReplicaVersions } from "../../../cluster/versioning/replica-versions.ts";
import type {
  Cursor,
  Durability,
  Engine,
  EngineModule,
  ScanOptions,
} from "../../../engines/engine.ts";
import { completeOptions } from "../../../engines/options.ts";
import { loadEngine } from "../../../engines/registry.ts";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { createDelayedEngine } from "./delayed-engine.ts";

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Must be called before the data engine is opened. */
export function openIndexFolder(files: FileSystem, dir = ""): IndexFolder {
  const filesBeforeOpen = fingerprintFiles(files, `${dir}/data`);
  const data = { dir: `${dir}/data`, storeId: 1, filesBeforeOpen };
  return new IndexFolder(files, `${dir}/`, data);
}

export interface NetworkOptions {
  readonly seed: number;
  /** The probability that a datagram is dropped, from 0 to 1. */
  readonly loss?: number;
  /** The probability that a datagram is duplicated, from 0 to 1. */
  readonly duplication?: number;
  readonly delayMaxMs?: number;
  /** The name of a bug to inject. */
  readonly planted?: string;
  /** Makes each buggify site fire on one call in this many. Default: never. */
  readonly buggifiesOneIn?: number;
  /** The folder of a node's stores. Default: the root. */
  readonly dir?: string;
  readonly policy?: PolicyName;
  readonly engine?: string;
  /** The ring positions at which the partitions end. */
  readonly tokens?: readonly number[];
  readonly durability?: Durability;
  readonly bytesPerSecond?: number;
  /** Whether the engine of the index delays its reads and writes. */
  readonly isIndexDelayed?: boolean;
  /** Changes the behaviour of each engine that a node opens. */
  readonly wrapEngine?: (engine: Engine, store: "data" | "index") => Engine;
}

const TOKENS = [2 ** 30, 2 ** 31, 3 * 2 ** 30, 2 ** 32 - 5];

export class SmallNetwork {
  readonly scheduler: Scheduler;
  readonly random: Random;
  readonly nodes = new Map<NodeId, EntropyNode>();
  readonly events: AntiEntropyEvent[] = [];
  readonly errors: unknown[] = [];
  readonly partitions: Partition[];
  /** How often each coverage probe was reached, by label. */
  readonly marks = new Map<string, number>();
  readonly #options: NetworkOptions;

  constructor(options: NetworkOptions) {
    this.#options = options;
    this.random = new Random(options.seed);
    this.scheduler = new Scheduler(this.random.split("scheduler"));
    this.partitions = splitIntoPartitions({ tokens: Uint32Array.from(options.tokens ?? TOKENS) });
  }

  get options(): NetworkOptions {
    return this.#options;
  }

  get nowMs(): number {
    return this.scheduler.nowUs / 1000;
  }

  runtime(nodeId: NodeId, disk: MemoryDisk): Runtime {
    const { scheduler } = this;
    const { buggifiesOneIn } = this.#options;
    return {
      nodeId,
      clock: { nowMs: () => this.nowMs, wallMs: () => 1e12 + this.nowMs },
      timers: {
        after: (delayMs, callback) => {
          const handle = scheduler.schedule(delayMs * 1000, callback);
          return () => scheduler.cancel(handle);
        },
      },
      random: this.random.split(nodeId),
      files: disk.mount(),
      network: {
        send: () => {},
        onDatagram: () => {},
        connections: {
          getOneWayMs: () => 0,
          onLost: () => {},
        },
      },
      probes: {
        buggify: () => buggifiesOneIn !== undefined && this.random.nextBelow(buggifiesOneIn) === 0,
        mark: (name) => this.marks.set(name, (this.marks.get(name) ?? 0) + 1),
        isPlanted: (bug) => bug === this.#options.planted,
      },
    };
  }

  /** Delivers a payload after a random delay. The payload may be dropped or duplicated. */
  send(from: NodeId, to: NodeId, payload: Uint8Array): void {
    const { loss = 0, duplication = 0, delayMaxMs = 10 } = this.#options;
    const times = 1 + (this.random.nextDouble() < duplication ? 1 : 0);
    for (let i = 0; i < times; i++) {
      if (this.random.nextDouble() < loss) continue;
      this.scheduler.schedule(this.random.nextDouble() * delayMaxMs * 1000, () => {
        this.nodes.get(to)?.entropy.receive(from, payload);
      });
    }
  }

  /** Records the error if a background task rejects, so that `runUntil` rethrows it. */
  watch(work: Promise<unknown>): void {
    work.catch((error: unknown) => this.errors.push(error));
  }

  async open(id: NodeId, disk = new MemoryDisk()): Promise<EntropyNode> {
    const module = await loadEngine(this.#options.engine ?? "memory");
    const node = await EntropyNode.open(this, id, disk, module);
    this.nodes.set(id, node);
    return node;
  }

  /**
   * Runs the scheduler until `work` settles, and returns its result. Also rethrows the first error
   * of any background task.
   */
  async runUntil<T>(work: Promise<T>, limitMs = 3_600_000): Promise<T> {
    let outcome: { readonly value: T } | { readonly error: unknown } | undefined;
    work.then(
      (value) => (outcome = { value }),
      (error: unknown) => (outcome = { error }),
    );
    this.scheduler.schedule(0, () => {});
    const isFinished = (): boolean => outcome !== undefined || this.errors.length > 0;
    await this.scheduler.run(this.scheduler.nowUs + limitMs * 1000, isFinished);
    if (this.errors.length > 0) throw this.errors[0];
    if (outcome === undefined)
      throw new Error(`seed ${this.#options.seed}: the work did not finish within the time limit`);
    const ended = outcome as { readonly value: T } | { readonly error: unknown };
    if ("error" in ended) throw ended.error;
    return ended.value;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.scheduler.schedule(ms * 1000, resolve));
  }

  /** Runs the scheduler until the index journal of a node has got its next checkpoint. */
  async waitForCheckpoint(): Promise<void> {
    const count = () => this.marks.get("an index journal got a checkpoint");
    for (const before = count(); count() === before;) await this.runUntil(this.sleep(1));
  }

  /** Runs the scheduler until the index and all hash trees of the node are built. */
  async waitUntilReady(node: EntropyNode): Promise<void> {
    for (let i = 0; i < 10_000 && !isReady(node); i++) await this.runUntil(this.sleep(1));
    if (!isReady(node)) throw new Error(`seed ${this.#options.seed}: ${node.id} is not ready`);
  }
}

function isReady({ index }: EntropyNode): boolean {
  return (
    index.isReady && index.partitions.every((partition) => index.treeOf(partition) !== undefined)
  );
}

/** Runs an exchange between two nodes for each partition in turn, and returns the events. */
export async function exchangeAll(
  network: SmallNetwork,
  from: EntropyNode,
  to: NodeId,
): Promise<AntiEntropyEvent[]> {
  const first = network.events.length;
  for (const partition of network.partitions) {
    await network.runUntil(from.entropy.compare("exchange", to, partition));
  }
  return network.events.slice(first);
}

// One node of a small network, which runs anti-entropy. It has real engines on an in-memory disk
// and real versioning, and it notifies the index of each change as the production replica does.

export class EntropyNode {
  readonly id: NodeId;
  readonly network: SmallNetwork;
  readonly runtime: Runtime;
  readonly disk: MemoryDisk;
  readonly data: Engine;
  readonly indexEngine: Engine;
  readonly folder: IndexFolder;
  readonly index: VersionIndex;
  readonly entropy: AntiEntropy;
  readonly budget: ByteBudget;
  readonly policy: ConflictPolicy;
  readonly versions: ReplicaVersions;

  /** The number of calls to `merge`. */
  merges = 0;
  start: IndexStart | undefined;
  #requests = 0;
  readonly #locks = new Map<string, Promise<void>>();

  private constructor(
    network: SmallNetwork,
    id: NodeId,
    runtime: Runtime,
    disk: MemoryDisk,
    opened: { data: Engine; indexEngine: Engine; folder: IndexFolder; epochs: ActorEpochs },
  ) {
    const { bytesPerSecond = 1e9, policy = "dvv" } = network.options;
    this.network = network;
    this.id = id;
    this.runtime = runtime;
    this.disk = disk;
    ({ data: this.data, indexEngine: this.indexEngine, folder: this.folder } = opened);
    this.policy = createPolicy(policy);
    this.versions = new ReplicaVersions({ policy: this.policy, epochs: opened.epochs });
    const watch = (work: Promise<unknown>): void => network.watch(work);
    this.index = new VersionIndex({
      runtime,
      data: this.data,
      engine: this.indexEngine,
      folder: this.folder,
      watch,
      partitions: network.partitions,
    });
    this.budget = new ByteBudget(runtime, { bytesPerSecond });
    this.entropy = new AntiEntropy({
      runtime,
      keyspace: "data",
      store: this,
      index: this.index,
      budget: this.budget,
      watch,
      // The epoch of the ring and the hash of the replication rule, on which both peers must agree.
      getPlanId: () => ({ epoch: 1, rule: 3 }),
      // The maximum time between reading versions and sending them.
      dataMs: 60_000,
      send: (to, payload) => network.send(id, to, payload),
      onEvent: (event) => network.events.push(event),
    });
  }

  static async open(
    network: SmallNetwork,
    id: NodeId,
    disk: MemoryDisk,
    module: EngineModule,
  ): Promise<EntropyNode> {
    const runtime = network.runtime(id, disk);
    const { files: fileSystem, random } = runtime;
    const { durability = "os", dir = "" } = network.options;
    const common = { fileSystem, cacheBytes: 2 ** 20, clock: { now: () => 0 } };
    const folder = openIndexFolder(fileSystem, dir);
    const data = await module.open(
      completeOptions({ ...common, dir: `${dir}/data`, durability, writeGrouping: "tick" }),
    );
    const saved = folder.claim();
    const undelayed = await openNodeEngine(
      module,
      completeOptions({ ...common, dir: folder.engineDir, durability: "memory" }),
    );
    const indexEngine = network.options.isIndexDelayed
      ? createDelayedEngine(undelayed, network.random.split("late"), (ms) => network.sleep(ms))
      : undelayed;
    const epochs = new ActorEpochs({
      files: fileSystem,
      dir: `${dir}/epochs`,
      node: id,
      random,
      nowWallMs: network.nowMs,
    });
    const { wrapEngine = (engine) => engine } = network.options;
    const opened = {
      data: wrapEngine(data, "data"),
      indexEngine: wrapEngine(indexEngine, "index"),
      folder,
      epochs,
    };
    const node = new EntropyNode(network, id, runtime, disk, opened);
    node.start = await node.index.start(saved);
    return node;
  }

  async stop(): Promise<void> {
    this.entropy.stop();
    await this.data.close();
    const closed = await this.index.stop();
    await this.indexEngine.close();
    if (closed === undefined) this.folder.discard();
    else this.folder.release(closed);
    this.disk.kill();
    this.network.nodes.delete(this.id);
  }

  /** Writes like a client that has read the current value. Without a value, it deletes the key. */
  put(key: string, value?: string): Promise<void> {
    return this.change(bytes(key), (stored) => {
      const context = stored === undefined ? undefined : this.versions.read(stored).context;
      const result = this.versions.coordinate(stored, {
        request: { client: 1 + (this.runtime.nodeId.charCodeAt(0) % 7), number: ++this.#requests },
        nowWallMs: this.runtime.clock.wallMs(),
        ...(value === undefined ? {} : { value: bytes(value) }),
        ...(context === undefined ? {} : { context }),
      });
      return result.outcome === "written" ? result.record : undefined;
    });
  }

  async read(key: Uint8Array): Promise<Uint8Array | undefined> {
    const stored = await this.data.get(key);
    return stored && this.versions.extractVersions(stored);
  }

  scan(options: ScanOptions): Cursor {
    return this.data.scan(options);
  }

  extractVersions(record: Uint8Array): Uint8Array {
    return this.versions.extractVersions(record);
  }

  merge(key: Uint8Array, set: Uint8Array): Promise<void> {
    this.merges++;
    // With this planted bug, the index does not learn of repairs.
    const skipsIndex = this.runtime.probes.isPlanted("entropy-repair-unseen");
    return this.change(
      key,
      (stored) => {
        const result = this.versions.apply(stored, set, this.runtime.clock.wallMs());
        return result.isChanged ? result.record : undefined;
      },
      skipsIndex,
    );
  }

  /** Removes the key and its version history, as the tombstone reaper does. */
  remove(key: string): Promise<void> {
    return this.change(bytes(key), () => null);
  }

  /**
   * Changes a key under its lock. `change` returns the new record, null to remove the key, or
   * undefined to leave it unchanged. `skipsIndex` is for a planted bug.
   */
  async change(
    key: Uint8Array,
    change: (stored: Uint8Array | undefined) => Uint8Array | undefined | null,
    skipsIndex = false,
  ): Promise<void> {
    const text = Buffer.from(key).toString("latin1");
    const before = this.#locks.get(text);
    let release = (): void => {};
    const held = new Promise<void>((resolve) => (release = resolve));
    this.#locks.set(text, held);
    let written: Promise<void> | undefined;
    try {
      await before;
      const stored = await this.data.get(key);
      const record = change(stored);
      if (record === undefined) return;
      if (!skipsIndex) this.index.storing(key, stored, record ?? undefined);
      const done = record === null ? this.data.delete(key) : this.data.put(key, record);
      written = done === undefined ? undefined : Promise.resolve(done);
      written?.catch(() => {});
      if (!skipsIndex) this.index.stored(done);
    } finally {
      if (this.#locks.get(text) === held) this.#locks.delete(text);
      release();
    }
    await written;
  }

  /** Returns every key with its stored versions, in hex. */
  async readContents(): Promise<Map<string, string>> {
    const found = new Map<string, string>();
    const cursor = this.data.scan();
    for (let chunk = await cursor.next(); chunk !== undefined; chunk = await cursor.next()) {
      for (let i = 0; i < chunk.count; i++) {
        const set = this.versions.extractVersions(chunk.value(i));
        found.set(Buffer.from(chunk.key(i)).toString(), Buffer.from(set).toString("hex"));
      }
    }
    await cursor.close();
    return found;
  }
}
