// A worker process of the batch check (check.ts). Dozens are started one after another, so each
// imports only what its requests need.
//
// Client c of n writes the sets of keys c, c + n, c + 2n, ... (key-sets.ts). It saves its
// count of acknowledged batches in a file, and is never more than one stride ahead of that.

import path from "node:path";
import type { WriteBatch } from "../../../engines/batch.ts";
import type { DriverEngine } from "../../../engines/drivers/driver-engine.ts";
import type { Engine, MaybePromise } from "../../../engines/engine.ts";
import { completeOptions } from "../../../engines/options.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { nodeFileSystem, systemClock } from "../../../engines/storage/machine.ts";
import { isLibrary } from "../../../engines/user-module.ts";
import { adoptOrphans, listDescendants } from "../../system/process/process-tree.ts";
import { readTask, sendNote, serveRequests } from "../../system/worker/serve.ts";
import { KeySets } from "./key-sets.ts";
import type {
  BatchFinding,
  BatchRequests,
  BatchRound,
  BatchShape,
  BatchTask,
  WritingNote,
} from "./messages.ts";

/** Limits the clients, so that large batches do not take too long. */
const IN_FLIGHT = { writes: 20_000, bytes: 8 << 20, clientsMin: 4, clientsMax: 64 };
/** A writer whose kill is late stops here, but not before each client has written `setsMin`. */
const WRITTEN_MAX = { writes: 1 << 20, bytes: 128 << 20, setsMin: 4 };
/** At `memory` a kill can only show what has left the engine's buffer, so it waits for either. */
const BUFFERED = { bytes: 3 << 20, durationMs: 100 };
/** A lean writer saves its count after about so many writes. */
const STRIDE_WRITES = 32;
/** Until its loop is compiled, a writer of smaller batches spends little time in the engine. */
const WARMUP_MS = 25;
/** No key of a set is that short. */
const FILLER_KEY = Uint8Array.of(1);
/** Each write has about so many bytes in a log, besides its key and value. */
const HEADER_BYTES = 24;

const task = readTask<BatchTask>();
adoptOrphans();
const module = await loadEngine(task.engine);

/** Opens the store as a run does (`createSessionTarget`). */
function openStore({ dir }: BatchRound): Promise<Engine> {
  const writeGrouping = task.clients > 1 && module.isDriver !== true ? "tick" : "one";
  const options = { ...task.options, dir: path.join(dir, "store"), scratch: true };
  return module.open(completeOptions({ ...options, writeGrouping }));
}

function countClients({ keyLengths, bytes }: BatchShape): number {
  const fitting = Math.min(IN_FLIGHT.writes / keyLengths.length, IN_FLIGHT.bytes / bytes);
  const wanted = Math.max(IN_FLIGHT.clientsMin, Math.floor(fitting));
  return Math.min(task.clients, wanted, IN_FLIGHT.clientsMax);
}

function computeStride({ keyLengths }: BatchShape): number {
  return Math.ceil(STRIDE_WRITES / keyLengths.length);
}

function locateCounts({ dir }: BatchRound): string {
  return path.join(dir, "acknowledged");
}

/** Gives each client of a driver a thread with its own session, as in the run. */
async function startThreads(engine: Engine, shape: BatchShape): Promise<Disposable | undefined> {
  if (module.isDriver !== true || task.clients === 1) return undefined;
  const { delegateWrites } = await import("../native/native-clients.ts");
  return delegateWrites(engine, countClients(shape), computeLoggedBytes(shape));
}

function runClients<T>(shape: BatchShape, run: (client: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: countClients(shape) }, (_, client) => run(client)));
}

async function probe(round: BatchRound): Promise<object> {
  const sets = new KeySets(round.shape);
  const engine = await openStore(round);
  try {
    await engine.batch(sets.prepareBatch(0, sets.passCount - 1));
    return {};
  } finally {
    await engine.close();
  }
}

async function writeAndRead(round: BatchRound): Promise<BatchFinding | undefined> {
  const { shape } = round;
  const sets = new KeySets(shape);
  const engine = await openStore(round);
  try {
    using _threads = await startThreads(engine, shape);
    for (let pass = 0; pass < sets.passCount; pass++) {
      await runClients(shape, async (client) => engine.batch(sets.prepareBatch(client, pass)));
      const progress = { acknowledged: pass + 1, begun: pass + 1 };
      for (let client = 0; client < countClients(shape); client++) {
        const finding = await sets.inspect(engine, client, progress);
        if (finding !== undefined) return finding;
      }
    }
    return undefined;
  } finally {
    await engine.close();
  }
}

async function write(round: BatchRequests["write"]["ask"]): Promise<object> {
  const { shape, fraction, isLean } = round;
  const sets = new KeySets(shape);
  const clients = countClients(shape);
  const counts = new Uint32Array(clients);
  const countBytes = new Uint8Array(counts.buffer);
  const file = nodeFileSystem.openSync(locateCounts(round), "create");
  const saveCounts = () => file.writeSync(countBytes, 0, countBytes.length, 0);
  saveCounts();
  const engine = await openStore(round);
  await shiftBuffer(engine, shape, fraction);
  using _threads = isLean ? undefined : await startThreads(engine, shape);
  const commit = createCommit(engine, shape);
  const fitting = Math.min(
    WRITTEN_MAX.writes / shape.keyLengths.length,
    WRITTEN_MAX.bytes / shape.bytes,
  );
  const setCount = Math.max(WRITTEN_MAX.setsMin * clients, fitting);
  const stride = isLean ? computeStride(shape) : 1;
  const announce = createAnnouncer(shape, sets.passCount);
  await runClients(shape, async (client) => {
    for (let set = client; set < setCount; set += clients) {
      for (let pass = 0; pass < sets.passCount; pass++) {
        const pending = commit(sets.prepareBatch(set, pass));
        if (pending !== undefined) await pending;
        counts[client]!++;
        if (counts[client]! % stride !== 0) continue;
        saveCounts();
        // Lets the clients alternate even if the engine is synchronous.
        if (pending === undefined) await undefined;
      }
      announce();
    }
  });
  return {};
}

/** The adapter of a driver takes longer to validate a batch than a fast driver to commit it. */
function createCommit(
  engine: Engine,
  shape: BatchShape,
): (batch: WriteBatch) => MaybePromise<void> {
  // An engine in JavaScript may wrap a driver, and must not be bypassed.
  if (!isLibrary(task.engine)) return (batch) => engine.batch(batch);
  const driver = engine.driverEngine as DriverEngine;
  const { session, writeDelegate, syncsWrites } = driver;
  if (writeDelegate?.canTake(computeLoggedBytes(shape)))
    return (batch) => writeDelegate.batch(batch);
  const { functions, handle } = session;
  return ({ buffer, offsets, count }) => {
    driver.check(
      functions.batch(handle, buffer.bytes, offsets, count, Number(syncsWrites)),
      "batch",
    );
  };
}

function computeLoggedBytes({ bytes, keyLengths }: BatchShape): number {
  return bytes + HEADER_BYTES * keyLengths.length;
}

/** Equal batches would fill a buffer of the engine at the same write before each kill. */
async function shiftBuffer(engine: Engine, shape: BatchShape, fraction: number): Promise<void> {
  const loggedBytes = computeLoggedBytes(shape);
  const length = Math.min(Math.floor(fraction * loggedBytes), engine.supports.maxValueBytes);
  try {
    await engine.put(FILLER_KEY, new Uint8Array(length));
  } catch (error) {
    // A driver commits a put as a batch, whose limit this one may exceed.
    if ((error as { readonly code?: unknown }).code !== "ENGINE_LIMIT") throw error;
  }
}

/** Returns a function to call after each set. It notifies the runner once that a kill is due. */
function createAnnouncer(shape: BatchShape, passCount: number): () => void {
  const startNs = systemClock.now();
  let writtenBytes = 0;
  let periodMs: number | undefined;
  let isSent = false;
  return () => {
    if (isSent) return;
    const elapsedMs = (systemClock.now() - startNs) / 1e6;
    periodMs ??= elapsedMs;
    writtenBytes += shape.bytes * passCount;
    if (computeStride(shape) > 1 && elapsedMs < WARMUP_MS) return;
    const mayBeBuffered = writtenBytes < BUFFERED.bytes && elapsedMs < BUFFERED.durationMs;
    if (task.options.durability === "memory" && mayBeBuffered) return;
    isSent = true;
    sendNote({ periodMs } satisfies WritingNote);
  };
}

async function inspect(round: BatchRound): Promise<BatchFinding | undefined> {
  const sets = new KeySets(round.shape);
  const { passCount } = sets;
  const counts = new Uint32Array(
    new Uint8Array(nodeFileSystem.readFileSync(locateCounts(round))).buffer,
  );
  const mayLoseAcknowledged = task.options.durability === "memory";
  const engine = await openStore(round);
  try {
    for (const [client, count] of counts.entries()) {
      const begunMax = count + computeStride(round.shape);
      for (let first = 0; first < begunMax; first += passCount) {
        const set = client + (first / passCount) * counts.length;
        const countPasses = (batches: number) => Math.max(0, Math.min(passCount, batches - first));
        const acknowledged = mayLoseAcknowledged ? 0 : countPasses(count);
        const begun = countPasses(begunMax);
        const finding = await sets.inspect(engine, set, { acknowledged, begun });
        if (finding !== undefined) return finding;
      }
    }
    return undefined;
  } finally {
    await engine.close();
  }
}

serveRequests<BatchRequests>(
  {
    listShapes: async ({ dir }) => {
      const { listShapes } = await import("./shapes.ts");
      return { shapes: await listShapes(task, dir) };
    },
    probe,
    writeAndRead: async (round) => ({ finding: await writeAndRead(round) }),
    write,
    inspect: async (round) => ({ finding: await inspect(round) }),
  },
  undefined,
  listDescendants,
);
