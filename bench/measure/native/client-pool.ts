// The native clients of one open store, and the memory that they share with this thread.
//
// A pool outlives a phase, so that a warm-up and its measurement use the same threads and sessions.
// It ends with its engine, or when a phase needs a pool of another size.
//
// Invariants:
//  I1. A pool has at most one user. Without one, its queue is closed and empty.
//  I2. Threads are joined only while no call is in flight. Otherwise the engine is abandoned.

import fs from "node:fs";
import net from "node:net";
import os from "node:os";
import { isDeepStrictEqual } from "node:util";
import type { DriverEngine } from "../../../engines/drivers/driver-engine.ts";
import { getThreadBuffer } from "../../../engines/drivers/library.ts";
import { EngineError } from "../../../engines/errors.ts";
import { discardPages, loadFfi, measureResidentBytes } from "../../../engines/storage/c-library.ts";
import { type Clock, systemClock } from "../../../engines/storage/machine.ts";
import type { RecordLayout } from "../../../workloads/ycsb/record.ts";
import { generatorBuffers } from "../costs/generator-memory.ts";
import { readOwnThreadCpuNs } from "../costs/thread-times.ts";
import type { ClientHost } from "./host.ts";
import { OperationQueue } from "./operation-queue.ts";
import {
  alignTo8,
  COMPLETED_OFFSET,
  CONTROL_BYTES,
  ControlDouble,
  ControlWord,
  createViews,
  DETAILED_RESULT_BYTES,
  LANE_HEADER_BYTES,
  MESSAGE_BYTES,
  MESSAGE_OFFSET,
  Mode,
  OPERATION_BYTES,
  type Views,
} from "./protocol.ts";
import { ResultLane, type ResultVisitor } from "./result-lane.ts";

export interface PoolSize {
  readonly clients: number;
  /** The longest value that a client writes or returns. */
  readonly valueBytes: number;
  /** The most bytes of a call with several keys or bounds. Default: `valueBytes`. */
  readonly callBytes?: number;
  /** The bytes of a scan or a multi-get that a client returns beyond one value; 0 without them. */
  readonly chunkBytes: number;
  /** The least capacity of the queue. */
  readonly queueBytes: number;
}

/** How the clients execute the next operations. */
export interface PoolSettings {
  readonly isOpenLoop?: boolean;
  readonly thinkNs?: number;
  readonly layout?: RecordLayout | undefined;
  /** The counter for operations with `Flag.sampled`. */
  readonly ticks?: Uint8Array | undefined;
}

/** The lanes share this capacity, so that more clients need hardly more memory. */
const LANES_BYTES = 2 << 20;
const LANE_BYTES_MIN = 16 << 10;
/** Beyond this size, a result with details waits until its lane is empty. */
const LANE_BYTES_MAX_FOR_DETAILS = 256 << 10;
const CACHE_LINES_BYTES = 128;
const CALIBRATIONS = 8;
const LENT_NS_MAX = 5e7;
/** Waking the clients takes less than this, unless they must wait for each other's cores. */
const WAKE_NS_MAX = 2e6;

const poolsByEngine = new WeakMap<DriverEngine, Set<ClientPool>>();
/** A blocked call may still return, and its client then writes to the memory. */
const abandoned: ClientPool[] = [];
/** The CPU time that this thread has spent in calls for clients. */
let lentCpuNs = 0;

export class ClientPool {
  readonly engine: DriverEngine;
  readonly mode: Mode;
  readonly queue: OperationQueue;
  readonly host: ClientHost;
  readonly #size: PoolSize;
  readonly #memory: Uint8Array;
  readonly #control: Views;
  readonly #lanes: readonly ResultLane[];
  readonly #handle: number;
  readonly #bell: net.Socket;
  /** The clock of the clients minus `systemClock`. */
  readonly #clockOffsetNs: number;
  #onBell: (() => void) | undefined;
  #isInUse = false;
  #harnessCpuAtLendNs = Number.POSITIVE_INFINITY;

  /** Returns a pool for the caller alone. Throws EngineError if the clients cannot start. */
  static acquire(engine: DriverEngine, host: ClientHost, size: PoolSize): ClientPool {
    engine.assertOpen();
    const pools = poolsByEngine.get(engine) ?? new Set();
    if (!poolsByEngine.has(engine)) {
      poolsByEngine.set(engine, pools);
      engine.beforeClose = () => {
        for (const pool of pools) pool.stop();
      };
    }
    const free = [...pools].filter((pool) => !pool.#isInUse);
    let pool = free.find((each) => each.host === host && isDeepStrictEqual(each.#size, size));
    if (pool === undefined) for (const each of free) each.stop();
    pool ??= new ClientPool(engine, host, size);
    pools.add(pool);
    return pool.retain();
  }

  private constructor(engine: DriverEngine, host: ClientHost, size: PoolSize) {
    this.engine = engine;
    this.host = host;
    this.mode = chooseMode(engine, size.clients);
    this.#size = size;
    const layout = computeLayout(engine, size, this.mode === Mode.lent ? 1 : size.clients);
    const { queueBytes, laneBytes, lanesOffset, laneStride, laneCount } = layout;
    // V8 copies to a SharedArrayBuffer many times more slowly, and the clients need none.
    const memory = new ArrayBuffer(lanesOffset + laneCount * laneStride);
    this.#memory = new Uint8Array(memory);
    this.#control = createViews(memory, 0, CONTROL_BYTES);
    const { words, doubles } = this.#control;
    const queueMemory = createViews(memory, CONTROL_BYTES, layout.queueMemoryBytes);
    this.queue = new OperationQueue(words, queueMemory, queueBytes);
    // Touching the pages now keeps page faults out of the run.
    queueMemory.bytes.fill(0, 0, queueBytes);
    this.#lanes = Array.from({ length: laneCount }, (_, i) => {
      const views = createViews(memory, lanesOffset + i * laneStride, laneStride);
      views.bytes.fill(0, 0, LANE_HEADER_BYTES + laneBytes);
      return new ResultLane(views, laneBytes);
    });
    words.set([this.mode, size.clients, queueBytes, laneBytes, layout.responseBytes, -1]);
    words[ControlWord.hasSnapshots] = Number(engine.supports.snapshot);
    const offsets = [CONTROL_BYTES, lanesOffset, laneStride, getThreadBuffer().length];
    doubles.set(offsets, ControlDouble.queueOffset);
    const { firstHandle, description } = engine.session;
    this.#handle = host.start(this.#memory, firstHandle, getThreadBuffer(), description.file);
    const bell = words[ControlWord.bell]!;
    if (this.#handle < 0) {
      if (bell >= 0) fs.closeSync(bell);
      throw this.#createStartError();
    }
    this.#bell = new net.Socket({ fd: bell, readable: true, writable: false });
    this.#bell.on("data", () => this.#onBell?.());
    this.#clockOffsetNs = measureClockOffset(host);
    generatorBuffers.add(this);
  }

  /** The number of threads or goroutines that call the driver. */
  get threadCount(): number {
    return this.#lanes.length;
  }

  /** Whether no call is in flight. An open queue may have operations for the next ones. */
  get isIdle(): boolean {
    let doneBytes = 0;
    for (const lane of this.#lanes) doneBytes = (doneBytes + lane.doneBytes) | 0;
    return doneBytes === this.queue.head;
  }

  /** The memory that the queue and the lanes occupy, with the operations that were taken back. */
  get residentBytes(): number {
    return (measureResidentBytes(this.#memory) ?? 0) + this.queue.unsentBytes;
  }

  /** The time that all clients together have waited for earlier operations on their keys. */
  get orderedNs(): number {
    return this.#lanes.reduce((sum, lane) => sum + lane.orderedNs, 0);
  }

  /** Returns a counter of the CPU time of this thread and the clients that is not the engine's. */
  readHarnessCpuNs(): number {
    const spunNs = this.#lanes.reduce((sum, lane) => sum + lane.spunNs, 0);
    return readOwnThreadCpuNs() - lentCpuNs + spunNs;
  }

  /** Takes a pool that was released into use again. */
  retain(): this {
    this.#isInUse = true;
    return this;
  }

  /** Call it while the queue is closed and empty. */
  configure({ isOpenLoop = false, thinkNs = 0, layout, ticks }: PoolSettings): void {
    const { bytes, words, doubles } = this.#control;
    words[ControlWord.fieldCount] = layout?.fieldCount ?? 0;
    words[ControlWord.fieldBytes] = layout?.fieldLengthMaxBytes ?? 0;
    words[ControlWord.lengthBytes] = layout ? layout.headerBytes / layout.fieldCount : 0;
    words[ControlWord.isSynced] = Number(this.engine.syncsWrites);
    // RocksDB and Pebble let concurrent writers share a sync, which is durability `group`.
    words[ControlWord.isSerial] = Number(this.engine.durability === "sync");
    Atomics.store(words, ControlWord.isOpenLoop, Number(isOpenLoop));
    doubles[ControlDouble.thinkNs] = thinkNs;
    const sharesCores =
      !isOpenLoop && thinkNs === 0 && this.threadCount > os.availableParallelism();
    doubles[ControlDouble.wakeNsMax] = sharesCores ? WAKE_NS_MAX : Number.POSITIVE_INFINITY;
    const address = ticks === undefined ? 0n : loadFfi()!.getRawPointer(ticks);
    new BigUint64Array(bytes.buffer, 8 * ControlDouble.ticks, 1)[0] = address;
    bytes.fill(0, COMPLETED_OFFSET);
  }

  /** Sets the function that the bell calls, once after each `arm`. */
  listen(onBell: (() => void) | undefined): void {
    this.#onBell = onBell;
    if (onBell === undefined) this.#bell.unref();
    else this.#bell.ref();
  }

  arm(): void {
    // The clients of this thread need no bell.
    if (this.mode !== Mode.lent) Atomics.store(this.#control.words, ControlWord.isArmed, 1);
  }

  /**
   * Lets the clients claim operations.
   *
   * @param clock the clock of the measurement, which may have been paused since the last call
   * @param startNs the time from which operations are due
   * @param closedNs the time for which the queue was closed since then
   */
  open(clock: Clock, startNs = 0, closedNs = 0): void {
    const { doubles } = this.#control;
    const originNs = this.#clockOffsetNs + systemClock.now() - clock.now();
    if (this.isIdle) doubles[ControlDouble.originNs] = originNs;
    doubles[ControlDouble.startNs] = startNs;
    doubles[ControlDouble.closedNs] = closedNs;
    doubles[ControlDouble.starvedSinceNs] = 0;
    this.arm();
    this.queue.open();
    this.wake(true);
  }

  /** Wakes a client that waits for operations. It wakes the next one if there are more. */
  wake(wakesAll = false): void {
    // Go delays a call from C until one of its threads is free, so none is made without need.
    const isWanted = Atomics.exchange(this.#control.words, ControlWord.wantsWork, 0) === 1;
    if (isWanted || wakesAll) this.host.wake(this.#handle, Number(wakesAll));
  }

  /** Returns since when the clients have waited for the generator, and resets that time. */
  takeStarvedSinceNs(): number | undefined {
    const { doubles } = this.#control;
    const sinceNs = doubles[ControlDouble.starvedSinceNs]!;
    if (sinceNs === 0) return undefined;
    doubles[ControlDouble.starvedSinceNs] = 0;
    return sinceNs;
  }

  readResults(visitor: ResultVisitor): void {
    for (const lane of this.#lanes) lane.read(visitor);
    const isWanted = Atomics.exchange(this.#control.words, ControlWord.wantsSpace, 0) === 1;
    if (isWanted) this.host.wake(this.#handle, 1);
  }

  /**
   * Makes the calls that need this thread; see `rb_clients_lend` in pool.c. They get at least half
   * of the thread, even if it also generates the load of faster clients.
   */
  lend(durationNsMin: number): number {
    const beforeNs = readOwnThreadCpuNs();
    const awayNs = beforeNs - lentCpuNs - this.#harnessCpuAtLendNs;
    this.#harnessCpuAtLendNs = beforeNs - lentCpuNs;
    const durationNs = Math.max(durationNsMin, Math.min(awayNs, LENT_NS_MAX));
    const waitNs = this.host.lend!(this.#handle, durationNs);
    lentCpuNs += readOwnThreadCpuNs() - beforeNs;
    return waitNs;
  }

  /** If a call is still in flight, the engine is abandoned, since closing it could crash. */
  release(): void {
    this.listen(undefined);
    this.queue.close();
    this.queue.takeUnsent().discard();
    if (this.isIdle) {
      this.readResults({ visit: () => true });
      this.#isInUse = false;
      return;
    }
    abandoned.push(this);
    this.engine.abandon();
  }

  /** Ends the threads, their sessions and their cursors. */
  stop(): void {
    if (this.#isInUse) this.release();
    if (this.#isInUse) return;
    poolsByEngine.get(this.engine)!.delete(this);
    this.host.stop(this.#handle);
    this.#bell.destroy();
    // Until the next collection, this memory would count as the engine's.
    discardPages(this.#memory);
    this.queue.discardUnsentPages();
    generatorBuffers.delete(this);
  }

  #createStartError(): EngineError {
    const { bytes, words } = this.#control;
    const text = Buffer.from(bytes.buffer, MESSAGE_OFFSET, MESSAGE_BYTES);
    const cause = text.toString("utf8", 0, Math.max(0, text.indexOf(0)));
    const count = words[ControlWord.clientCount]!;
    const { clients } = this.#size;
    if (count === 0 || count === clients) {
      return this.engine.createError(this.#handle, "cannot start its clients", cause);
    }
    const problem = `engine ${this.engine.name} could start only ${count} of ${clients} clients`;
    return new EngineError("ENGINE_LIMIT", `${problem} (${cause}); use at most --clients ${count}`);
  }
}

function chooseMode({ supports: { threads = "none" } }: DriverEngine, clients: number): Mode {
  if (threads === "all") return Mode.threads;
  return threads === "readers" && clients > 1 ? Mode.readers : Mode.lent;
}

function roundUpToPowerOfTwo(bytes: number): number {
  return 2 ** Math.ceil(Math.log2(bytes));
}

/** The queue and each lane end with space for their longest record, which is rarely touched. */
function computeLayout({ supports }: DriverEngine, size: PoolSize, laneCount: number) {
  const alignToLines = (bytes: number) => CACHE_LINES_BYTES * Math.ceil(bytes / CACHE_LINES_BYTES);
  const { callBytes = size.valueBytes } = size;
  const requestBytes = alignTo8(supports.maxKeyBytes + callBytes + MESSAGE_BYTES);
  const responseBytes = alignTo8(size.valueBytes + size.chunkBytes + MESSAGE_BYTES);
  const operationBytes = OPERATION_BYTES + requestBytes;
  const queueBytes = roundUpToPowerOfTwo(Math.max(size.queueBytes, 3 * operationBytes));
  const queueMemoryBytes = queueBytes + operationBytes;
  const twoResultsBytes = Math.min(2 * (callBytes + responseBytes), LANE_BYTES_MAX_FOR_DETAILS);
  const laneBytes = roundUpToPowerOfTwo(
    Math.max(LANES_BYTES / laneCount, LANE_BYTES_MIN, twoResultsBytes),
  );
  const spareBytes = DETAILED_RESULT_BYTES + requestBytes + responseBytes;
  const laneStride = alignToLines(LANE_HEADER_BYTES + laneBytes + spareBytes);
  const lanesOffset = alignToLines(CONTROL_BYTES + queueMemoryBytes);
  const queue = { queueBytes, queueMemoryBytes };
  return { ...queue, responseBytes, laneBytes, laneStride, lanesOffset, laneCount };
}

/** Returns the offset from the fastest of several readings, which has the smallest error. */
function measureClockOffset(host: ClientHost): number {
  const readings = Array.from({ length: CALIBRATIONS }, () => {
    const beforeNs = systemClock.now();
    const nativeNs = host.now();
    const durationNs = systemClock.now() - beforeNs;
    return { durationNs, offsetNs: nativeNs - beforeNs - durationNs / 2 };
  });
  return readings.sort((a, b) => a.durationNs - b.durationNs)[0]!.offsetNs;
}
