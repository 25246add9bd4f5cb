// The db_bench benchmarks that do not fit the usual operation loop: a scan of the entire store, a
// compaction, and reads with a concurrent writer.

import type { Cursor, ScanChunk } from "../../engines/engine.ts";
import { formatCount, formatRate } from "../../reports/format.ts";
import { encodeBase64 } from "../../reports/hdr/codec.ts";
import { Histogram } from "../../reports/hdr/histogram.ts";
import type { RowNote } from "../../reports/model/row/row-notes.ts";
import { OperationKind, type Workload } from "../../workloads/workload.ts";
import { onAbort } from "../system/on-abort.ts";
import { measureInCalls } from "./calls.ts";
import type { LoadModel } from "./loops/load-model.ts";
import { findDriverEngine } from "./native/native-clients.ts";
import { type RunOptions, type RunOutcome, runPhase } from "./phase.ts";
import { Recorder } from "./record/recorder.ts";
import { readChunk } from "./target.ts";
import { Stopwatch } from "./time/stopwatch.ts";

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
 * Provides the recorder, progress reports and the time limit for a benchmark with its own loop.
 *
 * Invariant: `checkpoint` is called after every step, and lets the event loop run at least every
 * REPORT_NS. A step is in progress unless the client waits for that.
 */
class Pass {
  readonly recorder: Recorder;
  readonly #options: PassOptions;
  readonly #stopwatch: Stopwatch;
  #reportNs: number;
  #timeIsUp = false;
  #isYielding = false;
  readonly #untrack: (() => void) | undefined;

  /** Starts the measurement. */
  constructor(options: PassOptions) {
    this.#options = options;
    this.#untrack = options.timer.trackInFlight?.(() => (this.#isYielding ? 0 : 1));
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
    return nowNs < this.#reportNs ? undefined : this.#report(nowNs);
  }

  async #report(nowNs: number): Promise<void> {
    const { expected, maxSeconds, onProgress, watch, timer } = this.#options;
    this.#isYielding = true;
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
    this.#isYielding = false;
  }

  /** Ends the measurement and returns its outcome. */
  finish(notes: readonly RowNote[]): RunOutcome {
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
      loop: { kind: "closed", clients: 1 },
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
  readonly keysOnly?: boolean;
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
  const { clock, engine, reverse, keysOnly, limit } = options;
  const pass = new Pass(options);
  const reader = new Reader(
    engine.scan({ reverse, limit, ...(keysOnly && { keysOnly }) }),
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
  return pass.finish([SCAN_NOTE]);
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
  using _listener = onAbort(options.signal, stopReaders);
  const writerOptions = createWriterOptions(options, writer, writerOpsPerSec, ended.signal);
  const writing = measureInCalls(writerOptions, runPhase);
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
