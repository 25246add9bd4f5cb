// The worker thread that runs background jobs, one at a time, with flushes taking priority.
//
// A job is a long series of synchronous steps. It yields to the event loop every `YIELD_BYTES` so
// that new requests can arrive. While background work is throttled (`Pace.spread`), the thread also
// sleeps at those points.

import assert from "node:assert";
import { getHeapStatistics } from "node:v8";
import { parentPort, workerData } from "node:worker_threads";
import { ioError } from "../../errors.ts";
import { trimCHeap } from "../../storage/c-library.ts";
import type { File } from "../../storage/filesystem.ts";
import { requestGarbageCollection } from "../../storage/garbage.ts";
import {
  lowerThreadPriority,
  nodeFileSystem,
  systemClock,
  yieldToEventLoop,
} from "../../storage/machine.ts";
import { releaseShared } from "../cache/shared-memory.ts";
import { sumImageBufferBytes } from "../table/table-image.ts";
import { runJob } from "./compaction.ts";
import {
  type JobReport,
  type JobRequest,
  type JobSteps,
  type JobThreadData,
  Pace,
  toPlainError,
} from "./job.ts";

const port = parentPort;
assert(port !== null, "this module must be run as a worker thread");

/** The key and value bytes processed between yields to the event loop. */
const YIELD_BYTES = 256 * 1024;

/**
 * The ratio of sleep to work while throttled, so that jobs run for a fifth of the time. On busy
 * cores the steps take longer, and so do the sleeps.
 */
const SLEEP_TO_WORK_RATIO = 4;
const SLEEP_MS_MAX = 200;

const GARBAGE_BYTES_MAX = 2 * 1024 * 1024;

/** Limits concurrent syncs, which each keep a file open. By default libuv runs only 4 anyway. */
const SYNCS_MAX = 4;

const { pace, yieldsCores } = workerData as JobThreadData;
if (yieldsCores) lowerThreadPriority();
const waiting: JobRequest[] = [];
let isWorking = false;
/** The lowest size of this thread's buffers since the last requested collection. */
let liveBufferBytes = getHeapStatistics().external_memory;

function sendReport(report: JobReport): void {
  port!.postMessage(report);
}

/** Syncs and closes files on other threads. */
class FileSyncer {
  readonly #running = new Set<Promise<void>>();
  #failure: unknown;

  /** Starts syncing the file, and resolves when the job may hand over another file. */
  async begin(file: File): Promise<void> {
    const fail = (error: unknown): void => {
      this.#failure ??= ioError(error, `cannot write ${file.path}`, file.path);
    };
    const closed = file.sync().finally(() => file.closeSync());
    const ended: Promise<void> = closed.catch(fail).then(() => void this.#running.delete(ended));
    this.#running.add(ended);
    if (this.#running.size >= SYNCS_MAX) await Promise.race(this.#running);
  }

  /** Waits for all syncs, and resolves to the first error, if any. */
  async end(): Promise<unknown> {
    await Promise.all(this.#running);
    return this.#failure;
  }
}

/** Sleeps while throttled. Returns immediately at full pace, and wakes when full pace resumes. */
function throttle(workedNs: number): void {
  Atomics.wait(
    pace,
    0,
    Pace.spread,
    Math.min(SLEEP_MS_MAX, (SLEEP_TO_WORK_RATIO * workedNs) / 1e6),
  );
}

function measureMemory(): number {
  const { total_physical_size, external_memory } = getHeapStatistics();
  return total_physical_size + external_memory;
}

/**
 * Requests a collection if finished jobs have left many buffers behind. V8 would wait for 64 MiB of
 * them (shared-memory.ts), and the C allocator would not return that memory to the system.
 */
function limitGarbage(): void {
  const bufferBytes = getHeapStatistics().external_memory;
  liveBufferBytes = Math.min(liveBufferBytes, bufferBytes);
  if (bufferBytes - liveBufferBytes < GARBAGE_BYTES_MAX) return;
  liveBufferBytes = bufferBytes;
  requestGarbageCollection();
  // This trims the arenas of all threads. It takes milliseconds, which no request should wait for.
  trimCHeap();
}

function takeFlush(): JobRequest | undefined {
  const at = waiting.findIndex(({ job }) => job.kind === "flush");
  return at < 0 ? undefined : waiting.splice(at, 1)[0];
}

/**
 * Runs a job, interleaving any flushes that arrive in the meantime. The thread moves on to other
 * jobs while this job's files are still being synced. Resolves to the size of the shared memory
 * that the job allocated.
 */
async function processJob({ number, job }: JobRequest): Promise<number> {
  try {
    const steps: JobSteps = runJob(job, nodeFileSystem);
    const syncs = new FileSyncer();
    let bytes = 0;
    let unreportedBytes = 0;
    let startNs = systemClock.now();
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) {
        const result = step.value;
        sendReport({ kind: "syncing", number });
        // LevelDB also syncs a directory with fdatasync (`SyncDirIfManifest` in env_posix.cc).
        if (result.tables.length > 0) await syncs.begin(nodeFileSystem.openSync(job.dir, "read"));
        const memoryBytes = measureMemory();
        void syncs.end().then((failure) => {
          if (failure === undefined) sendReport({ kind: "done", number, result, memoryBytes });
          else sendReport({ kind: "failed", number, failure: toPlainError(failure) });
        });
        return result.image === undefined ? 0 : sumImageBufferBytes(result.image);
      }
      if (typeof step.value !== "number") {
        await syncs.begin(step.value);
        continue;
      }
      bytes += step.value;
      unreportedBytes += step.value;
      // Paced writers proceed with each report (back-pressure.ts), and no writer waits while jobs
      // are throttled. A compaction reports less often, since each of its bytes admits few writes.
      if (bytes >= YIELD_BYTES || (job.kind === "flush" && pace[0] === Pace.full)) {
        if (unreportedBytes > 0) sendReport({ kind: "progress", number, bytes: unreportedBytes });
        unreportedBytes = 0;
      }
      if (bytes < YIELD_BYTES) continue;
      bytes = 0;
      throttle(systemClock.now() - startNs);
      startNs = systemClock.now();
      await yieldToEventLoop();
      if (job.kind === "flush") continue;
      for (let flush = takeFlush(); flush !== undefined; flush = takeFlush())
        await processJob(flush);
    }
  } catch (error) {
    sendReport({ kind: "failed", number, failure: toPlainError(error) });
    return 0;
  }
}

port.on("message", async (request: JobRequest) => {
  waiting.push(request);
  if (isWorking) return;
  isWorking = true;
  for (let next = takeFlush() ?? waiting.shift(); next !== undefined;) {
    releaseShared(await processJob(next));
    limitGarbage();
    next = takeFlush() ?? waiting.shift();
  }
  isWorking = false;
});

sendReport({ kind: "loaded" });
