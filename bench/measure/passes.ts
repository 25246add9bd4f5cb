// The db_bench benchmarks that do not fit the usual operation loop: a scan of the entire store,
// batched writes, a compaction, and reads with a concurrent writer.

import { WriteBatch } from "../../engines/batch.ts";
import type { Cursor, ScanChunk } from "../../engines/engine.ts";
import { formatCount, formatRate } from "../../reports/format.ts";
import { encodeBase64 } from "../../reports/hdr/codec.ts";
import { Histogram } from "../../reports/hdr/histogram.ts";
import type { RowNote } from "../../reports/model/row-notes.ts";
import { OperationKind, type Workload, type WorkloadClient } from "../../workloads/workload.ts";
import type { LoadModel } from "./load-model.ts";
import { findDriverEngine } from "./native/native-clients.ts";
import { type RunOptions, type RunOutcome, runPhase } from "./phase.ts";
import { Recorder } from "./recorder.ts";
import { Stopwatch } from "./stopwatch.ts";
import { newOperation, Outcome, readChunk } from "./target.ts";
import { ThreadQueue } from "./thread-queue.ts";

/** Nanoseconds between progress reports. The event loop also runs at each report. */
const REPORT_NS = 1e8;

interface PassOptions
  extends Pick<
    RunOptions,
    | ("engine" | "clock" | "timer" | "signal" | "latency" | "maxSeconds")
    | ("onProgress" | "onStart" | "watch")
  > {
  /** Expected number of operations, used to report progress and to detect an early end. */
  readonly expected: number;
}

/**
 * Provides the recorder, progress reports and the time limit for benchmarks that have their own
 * loop.
 *
 * Invariants:
 * I1. `checkpoint` is called after every step, and lets the event loop run at least every
 *     REPORT_NS.
 * I2. `#yielding` is the number of clients that are waiting for `#nextTick`. Every other client has
 *     a step in progress.
 */
class Pass {
  readonly recorder: Recorder;
  readonly #options: PassOptions;
  readonly #stopwatch: Stopwatch;
  #reportNs: number;
  #timeIsUp = false;
  #clients: number;
  #yielding = 0;
  #nextTick: Promise<void> | undefined;
  readonly #untrack: (() => void) | undefined;

  /**
   * Starts the measurement.
   *
   * @param clients number of clients that call `checkpoint`
   */
  constructor(options: PassOptions, clients: number) {
    this.#options = options;
    this.#clients = clients;
    this.#untrack = options.timer.trackInFlight?.(() => this.#clients - this.#yielding);
    options.watch?.begin(options.engine);
    options.watch?.beginMeasurement();
    this.#stopwatch = new Stopwatch(options.clock, options.timer.reference);
    const { startNs } = this.#stopwatch;
    this.#reportNs = startNs + REPORT_NS;
    const { latency } = options;
    this.recorder = new Recorder({ latency, openLoop: false, startNs, notFoundFails: false });
    options.onStart?.(() => this.recorder.operations);
  }

  /**
   * Whether the pass was interrupted or reached its time limit, so that no further step may begin.
   */
  get isOver(): boolean {
    return this.#timeIsUp || this.#options.signal.aborted;
  }

  /** Call after each step. If it returns a promise, await it to let the event loop run. */
  checkpoint(nowNs: number): Promise<void> | undefined {
    if (this.#nextTick === undefined && nowNs < this.#reportNs) return undefined;
    this.#yielding++;
    this.#nextTick ??= this.#report(nowNs);
    return this.#nextTick;
  }

  /** Call when a client has no further steps. */
  removeClient(): void {
    this.#clients--;
  }

  async #report(nowNs: number): Promise<void> {
    const { expected, maxSeconds, onProgress, watch, timer } = this.#options;
    this.#reportNs = nowNs + REPORT_NS;
    this.recorder.onHeartbeat(nowNs);
    const elapsedNs = nowNs - this.#stopwatch.startNs;
    const finished = this.recorder.operations;
    const opsPerSec = (finished * 1e9) / elapsedNs;
    const progress = { finished, total: expected, elapsedNs, opsPerSec };
    onProgress?.(progress);
    watch?.onHeartbeat(nowNs, progress, () => this.recorder.getRecentP99Ns());
    if (maxSeconds !== undefined && elapsedNs >= maxSeconds * 1e9) this.#timeIsUp = true;
    await new Promise<void>((resolve) => timer.nextTurn(resolve));
    this.#nextTick = undefined;
    this.#yielding = 0;
  }

  /** Ends the measurement and returns its outcome. */
  finish(clients: number, notes: readonly RowNote[]): RunOutcome {
    const { expected, signal, watch } = this.#options;
    this.#untrack?.();
    const endNs = this.#stopwatch.stop();
    const watched = watch?.end();
    const recording = this.recorder.finish(endNs);
    const isShort = recording.operations < expected;
    const isCutShort = this.#timeIsUp && !signal.aborted && isShort;
    const progress = `${recording.operations} of ${expected} operations`;
    const timeLimitNote = `stopped at the time limit after ${progress}`;
    return {
      ...recording,
      ...this.#stopwatch.check(recording),
      loop: { kind: "closed", clients },
      partial: signal.aborted && isShort,
      // `cutShortOf` records the requested number of operations.
      ...(isCutShort ? { cutShortOf: expected } : {}),
      notes: [...notes, ...(isCutShort ? [timeLimitNote] : [])],
      ...(watched === undefined ? {} : { watched }),
    };
  }
}

interface ScanPassOptions extends PassOptions {
  readonly reverse: boolean;
  /** Maximum number of records to read. */
  readonly limit: number;
}

/**
 * Scans a store from one end to the other (db_bench's readseq and readreverse).
 *
 * Every record counts as an operation. Stores return records in chunks, so the latency of a record
 * is the time of its chunk divided by the number of records; the result row has a note about this.
 */
export async function runScanPass(options: ScanPassOptions): Promise<RunOutcome> {
  const { clock, engine, reverse, limit } = options;
  const pass = new Pass(options, 1);
  const reader = new Reader(
    engine.scan({ reverse, limit }),
    findDriverEngine(engine) ? countChunk : readChunk,
  );
  try {
    while (!pass.isOver) {
      const sentNs = clock.now();
      const next = reader.read();
      const count = typeof next === "number" ? next : await next;
      const doneNs = clock.now();
      if (count === 0) break;
      pass.recorder.recordShared(OperationKind.scan, count, sentNs, doneNs);
      const tick = pass.checkpoint(doneNs);
      if (tick !== undefined) await tick;
    }
  } finally {
    await reader.close();
  }
  return pass.finish(1, [SCAN_NOTE]);
}

export const SCAN_NOTE =
  "each scanned record counts as one operation; its latency is the latency of its chunk " +
  "divided by the number of records in the chunk";

/** A driver has already copied each record, and a native program would create no views of it. */
function countChunk({ count }: ScanChunk): number {
  return count;
}

class Reader {
  readonly #cursor: Cursor;
  readonly #count: (chunk: ScanChunk | undefined) => number;

  constructor(cursor: Cursor, read: (chunk: ScanChunk) => number) {
    this.#cursor = cursor;
    this.#count = (chunk) => (chunk === undefined ? 0 : read(chunk));
  }

  /** Returns the number of records that were read; 0 at the end. */
  read(): number | Promise<number> {
    const chunk = this.#cursor.next();
    return chunk instanceof Promise ? chunk.then(this.#count) : this.#count(chunk);
  }

  async close(): Promise<void> {
    await this.#cursor.close();
  }
}

interface BatchPassOptions extends PassOptions {
  /** The workload must issue only inserts and full-record updates. */
  readonly workload: Workload;
  /** Number of logical clients, each with one batch at a time. */
  readonly clients: number;
  /** Number of puts per batch, at least 1; the last batch may have fewer. */
  readonly batchSize: number;
}

/**
 * Writes puts in batches (db_bench's fillbatch).
 *
 * Each client repeats these steps as soon as its previous batch has completed:
 *  1. Fill a batch with the next operations of the workload. The clients share one sequence, so
 *     the batches are the same for any number of clients.
 *  2. Write it.
 *  3. Record every put with the latency of the batch, which acknowledges all its puts together.
 *     It includes the time for which the store held the thread since the client's last batch.
 *
 * A failed batch ends the run: batches are atomic, so there are no individual failures to count.
 */
export async function runBatchPass(options: BatchPassOptions): Promise<RunOutcome> {
  const { workload, expected, batchSize } = options;
  const clients = Math.max(1, Math.min(options.clients, Math.ceil(expected / batchSize)));
  const queue = clients > 1 ? new ThreadQueue(clients, 0) : undefined;
  const shared = { source: workload.runClient(0, 1), queue, putsLeft: expected };
  const pass = new Pass(options, clients);
  const writers = Array.from({ length: clients }, (_, i) => writeBatches(pass, options, shared, i));
  // Even after a failure, all writers must finish before the store is closed.
  const ended = await Promise.allSettled(
    writers.map((writer) => writer.finally(() => pass.removeClient())),
  );
  for (const writer of ended) if (writer.status === "rejected") throw writer.reason;
  return pass.finish(clients, [describeBatches(batchSize)]);
}

export function describeBatches(batchSize: number): string {
  return `${batchSize} puts per batch; each put is recorded with the latency of its batch`;
}

/** The state that the clients of a batch pass share. */
interface BatchClients {
  readonly source: WorkloadClient;
  /** Absent for a single client. */
  readonly queue: ThreadQueue | undefined;
  putsLeft: number;
}

async function writeBatches(
  pass: Pass,
  options: BatchPassOptions,
  shared: BatchClients,
  client: number,
): Promise<void> {
  const { clock, engine, batchSize } = options;
  const { source, queue } = shared;
  const operation = newOperation();
  const batch = new WriteBatch();
  while (shared.putsLeft > 0 && !pass.isOver) {
    queue?.stopClock(clock.now());
    batch.clear();
    const size = Math.min(shared.putsLeft, batchSize);
    shared.putsLeft -= size;
    for (let i = 0; i < size; i++) {
      source.next(operation);
      batch.put(operation.key, operation.value);
    }
    const sentNs = clock.now();
    queue?.release(sentNs, false, 0);
    const startNs = sentNs - (queue?.measureWaitNs(client, sentNs) ?? 0);
    const acknowledged = engine.batch(batch);
    if (acknowledged !== undefined) await acknowledged;
    const doneNs = clock.now();
    queue?.stopClock(doneNs);
    queue?.setReady(client, queue.read(doneNs));
    for (let i = 0; i < size; i++) {
      pass.recorder.record(operation.kind, Outcome.ok, startNs, startNs, doneNs);
    }
    const tick = pass.checkpoint(doneNs);
    queue?.startClock(clock.now());
    if (tick !== undefined) await waitForTick(tick, options, queue);
    // After a call that blocked, the other clients go first.
    else if (acknowledged === undefined && queue !== undefined) await undefined;
  }
}

/** If a pause holds the tick back, the rest of the wait is not the store's. */
async function waitForTick(
  tick: Promise<void>,
  { clock, timer }: PassOptions,
  queue: ThreadQueue | undefined,
): Promise<void> {
  let isWaiting = true;
  timer.underlying?.nextTurn(() => {
    if (isWaiting) queue?.hold(clock.now());
  });
  await tick;
  isWaiting = false;
}

const HEARTBEAT_NS = 1e8;

/**
 * Compacts the entire store as a single operation (db_bench's compact). It cannot be interrupted.
 */
export async function runCompaction(
  options: Pick<RunOptions, "engine" | "clock" | "timer" | "latency" | "onProgress" | "watch">,
): Promise<RunOutcome> {
  const { engine, clock, timer, watch } = options;
  watch?.begin(engine);
  watch?.beginMeasurement();
  const stopwatch = new Stopwatch(clock, timer.reference);
  const { startNs } = stopwatch;
  let cancel = () => {};
  const heartbeat = (): void => {
    const nowNs = clock.now();
    const progress = { finished: 0, total: 1, elapsedNs: nowNs - startNs, opsPerSec: 0 };
    options.onProgress?.(progress);
    watch?.onHeartbeat(nowNs, progress);
    cancel = timer.after(HEARTBEAT_NS, heartbeat);
  };
  heartbeat();
  let doneNs = startNs;
  const untrack = timer.trackInFlight?.(() => Number.POSITIVE_INFINITY);
  try {
    await engine.compact();
    doneNs = stopwatch.stop();
  } finally {
    cancel();
    untrack?.();
  }
  const elapsedNs = doneNs - startNs;
  const watched = watch?.end();
  const histogram = new Histogram();
  histogram.record(elapsedNs);
  const service = histogram.summary();
  const timed = options.latency ? { service, serviceHistogram: encodeBase64(histogram) } : {};
  const warmup = { operations: 0, ms: 0 };
  return {
    elapsedNs,
    ...stopwatch.check({ elapsedNs, warmup }),
    operations: 1,
    errors: 0,
    errorSamples: [],
    latencyNs: options.latency ? service : undefined,
    perOperation: [{ operation: "COMPACT", count: 1, returns: { OK: 1 }, ...timed }],
    intervals: [],
    warmup,
    loop: { kind: "closed", clients: 1 },
    partial: false,
    notes: [],
    ...(watched === undefined ? {} : { watched }),
  };
}

const SLICE_NS = 1e5;

/**
 * Runs a phase with a concurrent writer (db_bench's readwhilewriting). The writer is an additional
 * client, which appears only in the notes of the row.
 *
 * The readers and the writer run on one thread and alternate in time slices of SLICE_NS, like
 * threads that share a core. An asynchronous put has to wait for the readers' slice to end, so
 * slices are short. Switching costs a few percent of the time.
 */
export async function runWithConcurrentWriter(
  options: RunOptions,
  writer: Workload,
  writerOpsPerSec: number | undefined,
): Promise<RunOutcome> {
  const readers = new AbortController();
  const ended = new AbortController();
  const stopReaders = () => readers.abort();
  options.signal.addEventListener("abort", stopReaders);
  if (options.signal.aborted) stopReaders();
  const writing = runPhase(createWriterOptions(options, writer, writerOpsPerSec, ended.signal));
  // If the writer fails, stop the readers. Its error is reported after both have finished.
  writing.catch(stopReaders);
  try {
    const outcome = await runPhase({ ...options, sliceNs: SLICE_NS, signal: readers.signal });
    ended.abort();
    const writerOutcome = await writing;
    const rate =
      writerOutcome.elapsedNs > 0 ? (writerOutcome.operations * 1e9) / writerOutcome.elapsedNs : 0;
    const limit = writerOpsPerSec === undefined ? "unlimited" : `limited to ${writerOpsPerSec}/s`;
    const note =
      `one concurrent writer overwrote ${formatCount(writerOutcome.operations)} keys at ` +
      `${formatRate(rate)} ops/s (${limit})`;
    const failed =
      writerOutcome.errors === 0 ? [] : [`${writerOutcome.errors} of the writer's puts failed`];
    return { ...outcome, notes: [...outcome.notes, note, ...failed] };
  } finally {
    ended.abort();
    await writing.catch(() => {});
    options.signal.removeEventListener("abort", stopReaders);
  }
}

function createWriterOptions(
  options: RunOptions,
  workload: Workload,
  opsPerSec: number | undefined,
  signal: AbortSignal,
): RunOptions {
  const { engine, clock, timer } = options;
  const offer: LoadModel =
    opsPerSec === undefined
      ? { kind: "closed" }
      : { kind: "open", arrivals: "constant", ratePerSec: opsPerSec, schedule: "shared" };
  return {
    engine,
    workload,
    phase: "run",
    offer,
    clients: 1,
    operations: 0,
    warmupOperations: 0,
    // This forces an exact clock: a SparseClock (clock.ts) would miss the time that passes during
    // the readers' slice.
    latency: true,
    sliceNs: SLICE_NS,
    notFoundFails: false,
    clock,
    timer,
    signal,
  };
}
