// Decides how the clients of a phase call a driver.
//
// Each client is a native thread with its own session, as in a program that embeds the engine, and
// no JavaScript runs between its operations. If JavaScript must see each call, as for the steps of
// a workload file, only the writes that wait go to these threads.
//
// JavaScript also makes the calls of `--wait-for-compactions`, YCSB's retries of inserts, and
// batches and multi-gets that exceed `CALL_BYTES_MAX`. Native clients share one queue even with
// YCSB's `-target`, whose clients otherwise have a schedule each.

import os from "node:os";
import { DriverEngine } from "../../../engines/drivers/driver-engine.ts";
import type { Engine } from "../../../engines/engine.ts";
import { createNote, type Note } from "../../../reports/model/row/row-notes.ts";
import { DbBenchWorkload } from "../../../workloads/db-bench/db-bench-workload.ts";
import { OperationKind, type Workload, type WorkloadClient } from "../../../workloads/workload.ts";
import { CoreWorkload } from "../../../workloads/ycsb/core-workload.ts";
import { CheckedEngine } from "../checks/checked-engine.ts";
import type { TakeTurn } from "../checks/thread-turns.ts";
import type { HarnessCosts } from "../costs/costs.ts";
import type { LoadModel } from "../loops/load-model.ts";
import { CALL_BYTES_MAX, computeCallBytes } from "./call-sizes.ts";
import { ClientPool } from "./client-pool.ts";
import { DirectCalls } from "./direct-calls.ts";
import { type ClientHost, loadClientHost } from "./host.ts";
import { fillQueue, NativeLoop, type NativeLoopParts } from "./native-loop.ts";
import { type FeedPlan, OperationFeed } from "./operation-feed.ts";
import { Mode } from "./protocol.ts";
import { SampleReplay } from "./sample-replay.ts";
import type { ScanSource } from "./scan-source.ts";

/** The queue holds this many records, within these bounds, to outlast a delay of the generator. */
const QUEUE = { records: 4096, bytesMin: 1 << 20, bytesMax: 4 << 20 };
/** So much of a sampled scan or multi-get is checked. */
const CHUNK_BYTES = 16 << 10;
/** The queue of `delegateWrites` has space for a write of each client, within these bounds. */
const DELEGATED_BYTES = { writeMin: 128 << 10, queueMax: 128 << 20 };
/** A usual key, with the offsets that a batch adds. */
const BATCHED_KEY_BYTES = 64;
/** After a run, so many of the clients take turns to write and to read. */
const TURN_TAKERS_MAX = 4;
/** Beyond this share of the time, the generator or the order of keys has lowered the rate. */
const LOST_SHARE_MAX = 0.2;
/** A process that keeps this share of the cores busy has none to spare for the generator. */
const SATURATED_SHARE = 0.85;

const SLOW_GENERATOR =
  "the load generator took over a fifth of the clients' time, so the engine is faster than shown";
const ORDER_NOTE = createNote(
  "bottleneck",
  "the clients spent over a fifth of their time waiting for earlier operations on the same keys, " +
    "which lowers the rate and is not part of the latencies",
);

/** Returns the driver behind a store and its wrappers; undefined if it has none. */
export function findDriverEngine(store: object): DriverEngine | undefined {
  const { driverEngine } = store as Pick<Engine, "driverEngine">;
  return driverEngine instanceof DriverEngine ? driverEngine : undefined;
}

/** Whether the clients of a store are threads whose writes one load generator must make. */
export function needsOneGenerator(store: object): boolean {
  const driver = findDriverEngine(store);
  return driver?.supports.threads === "readers" && !("text" in findClientHost(driver));
}

/** Returns the host of a driver's clients, or the note for a run without one. */
export function findClientHost(driver: DriverEngine): ClientHost | Note {
  const host = loadClientHost(driver.session.description);
  if (typeof host !== "string") return host;
  const effect = "the clients were not threads, so their calls waited for each other and for Node";
  const fix = "install a C compiler, or use drivers that this release has built elsewhere";
  return createNote("no-threads", `${effect}: ${host}; ${fix}`);
}

/** Whether a native client can scan the whole store. */
export function canScanNatively(store: object): boolean {
  const driver = findDriverEngine(store);
  return driver?.supports.scan === true && !("text" in findClientHost(driver));
}

/** Returns the space for a batch of a workload's records. A workload file may write any size. */
export function estimateWriteBytes({ recordBytesMax }: Workload, count: number): number {
  return Math.max(count * (recordBytesMax + BATCHED_KEY_BYTES), DELEGATED_BYTES.writeMin);
}

/** Whether each call of a workload fits in the queue of native clients. */
export function fitsNativeQueue(workload: Workload, { supports }: DriverEngine): boolean {
  return computeCallBytes(workload, supports) <= CALL_BYTES_MAX;
}

/**
 * Until the result is disposed, the writes of a driver return promises, and native threads make
 * them. Returns undefined if the store is no driver, if its other threads cannot write, or if they
 * already do.
 *
 * @param writeBytes a longer write is made by this thread
 */
export function delegateWrites(
  store: object,
  clients: number,
  writeBytes: number,
): Disposable | undefined {
  const driver = findDriverEngine(store);
  if (driver?.supports.threads !== "all" || driver.writeDelegate !== undefined) return undefined;
  const host = findClientHost(driver);
  if ("text" in host) return undefined;
  const valueBytes = Math.min(writeBytes, DELEGATED_BYTES.queueMax / 4);
  const isLarge = writeBytes > DELEGATED_BYTES.writeMin;
  const queueBytes = isLarge
    ? Math.min((clients + 2) * valueBytes, DELEGATED_BYTES.queueMax)
    : QUEUE.bytesMax;
  const size = { clients, valueBytes, chunkBytes: 0, queueBytes };
  const calls = new DirectCalls(ClientPool.acquire(driver, host, size));
  driver.writeDelegate = calls;
  return {
    [Symbol.dispose]() {
      driver.writeDelegate = undefined;
      calls[Symbol.dispose]();
    },
  };
}

interface NativeClientsOptions {
  /** The driver, or its `CheckedEngine`. */
  readonly engine: object;
  readonly workload: Workload;
  readonly offer: LoadModel;
  readonly nativeScan?: ScanSource | undefined;
  /** Present if the phase has a concurrent writer. */
  readonly sliceNs?: number;
}

type LoopParts = Pick<
  NativeLoopParts,
  "clock" | "timer" | "signal" | "recorder" | "target" | "sliceNs"
>;

/** The native clients of one phase, which may have a loop for its warm-up and one after it. */
export class NativeClients implements Disposable {
  readonly #options: NativeClientsOptions;
  readonly #pool: ClientPool;
  readonly #replay: SampleReplay | undefined;
  #prepared: Pick<NativeLoopParts, "feed" | "plan"> | undefined;
  #loop: NativeLoop | undefined;
  /** The counters when the last loop was created. */
  #before = { harnessCpuNs: 0, processCpuNs: 0 };

  /** Starts the clients, unless an earlier phase has. Throws EngineError if they cannot start. */
  constructor(options: NativeClientsOptions, host: ClientHost, clients: number) {
    const { engine, workload, nativeScan } = options;
    const driver = findDriverEngine(engine)!;
    const valueBytes = Math.min(workload.recordBytesMax, driver.supports.maxValueBytes);
    const callBytes = computeCallBytes(workload, driver.supports);
    const recordsBytes = isWriting(workload) ? QUEUE.records * callBytes : 0;
    const queueBytes = Math.max(QUEUE.bytesMin, Math.min(QUEUE.bytesMax, recordsBytes));
    const keyBytes = nativeScan ? driver.supports.maxKeyBytes : 0;
    const readsMany =
      workload.kinds.includes(OperationKind.scan) || (workload.access?.multiGet ?? 1) > 1;
    const chunkBytes = readsMany ? CHUNK_BYTES + keyBytes : 0;
    const size = { clients, valueBytes, callBytes, chunkBytes, queueBytes };
    this.#options = options;
    this.#pool = ClientPool.acquire(driver, host, size);
    const checked = engine instanceof CheckedEngine ? engine : undefined;
    this.#replay = checked && SampleReplay.of(checked);
  }

  /** The fields of the row. */
  get fields() {
    return { threads: this.#pool.threadCount, nativeClients: this.#pool.host.kind };
  }

  get harnessCosts(): HarnessCosts {
    const pool = this.#pool;
    return { readCpuNs: () => pool.readHarnessCpuNs() };
  }

  /** Draws the first operations of the next loop. Call it before the clock starts. */
  prepare(clients: readonly WorkloadClient[], plan: FeedPlan): void {
    const { workload, offer, nativeScan } = this.#options;
    const pool = this.#pool;
    pool.configure({
      isOpenLoop: offer.kind === "open",
      thinkNs: offer.kind === "closed" ? 1e6 * (offer.thinkMs ?? 0) : 0,
      layout: workload instanceof CoreWorkload ? workload.layout : undefined,
      ticks: this.#replay?.ticks,
    });
    // A store may have more records than the phase expects.
    const operations = nativeScan?.limit ?? plan.operations;
    const feed = new OperationFeed({ ...this.#ownParts, clients }, { ...plan, operations });
    fillQueue(pool, feed);
    this.#prepared = { feed, plan };
  }

  /** Returns the loop that was prepared. */
  createLoop(parts: LoopParts, isLoad: boolean): NativeLoop {
    const { workload } = this.#options;
    const pool = this.#pool;
    const isLent =
      pool.mode === Mode.lent || (pool.mode === Mode.readers && (isLoad || isWriting(workload)));
    this.#loop = new NativeLoop({ ...parts, ...this.#prepared!, ...this.#ownParts, isLent });
    this.#before = this.#readCounters();
    return this.#loop;
  }

  /** Returns the notes on the last loop, which has just ended, and what its generator has used. */
  evaluate(nowNs: number) {
    const { offer } = this.#options;
    if (this.#loop === undefined) return undefined;
    const pool = this.#pool;
    const now = this.#readCounters();
    const generatorNs = now.harnessCpuNs - this.#before.harnessCpuNs;
    const harness = { cpuNs: Math.round(generatorNs), residentBytes: pool.residentBytes };
    // The rate of any other load is an input, and `lateness.ts` evaluates an open loop.
    if (offer.kind === "open" || offer.thinkMs) return { notes: [], harness, isHeldUp: false };
    const elapsedNs = nowNs - this.#loop.startNs;
    const cores = os.availableParallelism();
    const processCpuNs = now.processCpuNs - this.#before.processCpuNs;
    const isSaturated = processCpuNs > SATURATED_SHARE * cores * elapsedNs;
    const lacksCore = isSaturated && pool.threadCount >= cores;
    const takenNs = pool.mode === Mode.lent ? generatorNs : lacksCore ? generatorNs / cores : 0;
    const lostNs = Math.max(takenNs, this.#loop.starvedNs);
    const isHeldUp = lostNs > LOST_SHARE_MAX * elapsedNs;
    const { orderedNs } = this.#loop;
    // While the cores are busy, a client that waits only leaves its core to another.
    const notes = [
      ...(isHeldUp ? [this.#createGeneratorNote()] : []),
      ...(!isSaturated && orderedNs > LOST_SHARE_MAX * elapsedNs ? [ORDER_NOTE] : []),
    ];
    return { notes, harness, isHeldUp };
  }

  /** Returns some of the clients, for a check after the phase. */
  listTurnTakers(): TakeTurn[] {
    const pool = this.#pool;
    if (pool.mode === Mode.lent || this.#options.nativeScan) return [];
    const count = Math.min(pool.threadCount, TURN_TAKERS_MAX);
    const spacing = (pool.threadCount - 1) / Math.max(1, count - 1);
    return Array.from({ length: count }, (_, i) => async ({ key, write }) => {
      const { engine } = pool;
      using calls = new DirectCalls(pool.retain(), Math.round(i * spacing));
      if (write === undefined) return await calls.get(key);
      if (pool.mode === Mode.threads) await calls.write(key, write.value);
      else await (write.value === undefined ? engine.delete(key) : engine.put(key, write.value));
      return undefined;
    });
  }

  [Symbol.dispose](): void {
    // A phase may end before a loop that was prepared has begun.
    this.#prepared?.feed.takeBack(0);
    // Only the client can end the cursor of an unfinished scan.
    if (this.#options.nativeScan) this.#pool.stop();
    else this.#pool.release();
  }

  get #ownParts() {
    const { workload, nativeScan: scan } = this.#options;
    return { pool: this.#pool, workload, replay: this.#replay, scan };
  }

  #createGeneratorNote(): Note {
    const { workload, nativeScan, sliceNs } = this.#options;
    const isFillbatch =
      workload instanceof DbBenchWorkload && workload.benchmark.shape === "batches";
    const canAdd = this.#pool.mode === Mode.threads && !isFillbatch && !(nativeScan ?? sliceNs);
    return createNote("bottleneck", SLOW_GENERATOR, canAdd ? "more-generators" : undefined);
  }

  #readCounters() {
    const { user, system } = process.cpuUsage();
    const harnessCpuNs = this.#pool.readHarnessCpuNs();
    return { harnessCpuNs, processCpuNs: 1000 * (user + system) };
  }
}

function isWriting({ kinds }: Workload): boolean {
  return kinds.some((kind) => kind !== OperationKind.read && kind !== OperationKind.scan);
}
