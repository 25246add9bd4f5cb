// The thread that opened an engine is its owner. It performs writes and flushes on behalf of other
// threads. A thread that attaches sends the owner one end of a channel (attached-engine.ts), and a
// mailbox for its writes (mailbox.ts).
//
// Invariants:
//  I1. A thread's requests are started and responded to in the order in which it made them. It only
//      posts to its mailbox when no request is pending, so the mailbox's content precedes any
//      message.
//  I2. The engine is closed only after all threads have detached, because reading a closed native
//      store may crash the process.

import { once } from "node:events";
import { type MessagePort, threadId } from "node:worker_threads";
import { type PackedBatch, WriteBatch } from "../batch.ts";
import type {
  Cursor,
  Engine,
  EngineHandle,
  EngineOptions,
  MaybePromise,
  ScanOptions,
  Snapshot,
} from "../engine.ts";
import { EngineError } from "../errors.ts";
import { nodeFileSystem, systemClock, yieldToEventLoop } from "../storage/machine.ts";
import { Mailbox } from "./mailbox.ts";

/**
 * Requests a channel to the shared engine whose id (`EngineHandle.number`) is `ringbenchEngine`.
 */
export interface AttachRequest {
  readonly ringbenchEngine: number;
  readonly port: MessagePort;
  readonly mailbox: SharedArrayBuffer;
}

/** A request from an attached thread to the owner. */
export type OwnerRequest =
  /** Individual writes that are sent together. Unlike a batch, they are not atomic. */
  | { readonly kind: "writes"; readonly writes: PackedBatch }
  | { readonly kind: "batch"; readonly writes: PackedBatch }
  | { readonly kind: "flush" }
  /** Reads values that the attached thread cannot read itself. */
  | {
      readonly kind: "get";
      readonly keys: readonly Uint8Array[];
      readonly snapshot?: number | undefined;
    }
  /** Opens a cursor on the owner, under an id chosen by the attached thread. */
  | {
      readonly kind: "scan";
      readonly cursor: number;
      readonly options: ScanOptions;
      readonly snapshot?: number | undefined;
    }
  | { readonly kind: "next" | "end"; readonly cursor: number }
  /** Takes or releases a snapshot on the owner, under an id chosen by the attached thread. */
  | { readonly kind: "snapshot" | "release"; readonly snapshot: number }
  /** Reports frequent reads of a part of the store, such as a table. The engine defines the ids. */
  | { readonly kind: "hot"; readonly part: number };

/**
 * Indexes into `EngineHandle.control`. `updates` counts the published updates. `changes` is a
 * seqlock version: it grows with every update and batch, and is odd during a batch. As long as it
 * is unchanged, a reader needs no other check.
 */
export const Control = { updates: 0, changes: 1 } as const;

export interface OwnerResponse {
  /** Absent if the request succeeded. */
  readonly error?: { readonly code: string | undefined; readonly message: string };
  /** The values for `get` (undefined for a missing key), and the records for `next`. */
  readonly values?: readonly (Uint8Array | undefined)[];
  readonly records?: PackedBatch | undefined;
}

/**
 * A response (sent in request order), an update for readers, or a notice that the engine is
 * closing.
 */
export type OwnerMessage = OwnerResponse | { readonly update: unknown } | "closing";

interface OwnedEngineOptions {
  /** Engine-specific data, passed to each thread in the handle. */
  readonly native?: unknown;
  /** Publishes the updates that bring a newly attached thread up to date. */
  readonly describe?: (publish: (update: unknown) => void) => void;
  /**
   * Called when the number of threads that use the engine changes. The count includes the owner.
   */
  readonly onThreads?: (threads: number) => void;
  /**
   * Called with the id of a part of the store, such as a table, that another thread reads
   * frequently.
   */
  readonly onHot?: (part: number) => void;
  /** Replaces the function `writeEach` with a faster version that can prefetch the keys. */
  readonly writeEach?: (writes: WriteBatch) => MaybePromise<void>;
}

/**
 * The maximum time that `gather` waits: longer than a message round trip, even if the other thread
 * has to be woken up.
 */
const GATHER_NS = 1e6;

const ownedEngines = new Map<number, OwnedEngine>();
let lastNumber = 0;
let isListening = false;

/** Created by an engine when it is shared for the first time. */
export class OwnedEngine {
  readonly handle: EngineHandle;
  readonly #engine: Engine;
  readonly #callbacks: OwnedEngineOptions;
  readonly #writeEach: (writes: WriteBatch) => MaybePromise<void>;
  readonly #control = new Int32Array(new SharedArrayBuffer(8));
  #sessions: readonly Session[] = [];
  /** The threads that have written in the current commit group, and in the previous one. */
  #currentWriters = new Set<Session>();
  #previousWriters = new Set<Session>();
  /** The nesting depth of `atomically` calls. */
  #atomicDepth = 0;

  /** Throws ENGINE_UNSUPPORTED for an engine on a simulated file system. */
  constructor(
    engine: Engine,
    options: EngineOptions,
    { native, ...callbacks }: OwnedEngineOptions = {},
  ) {
    const { fileSystem, dir, durability, cacheBytes, writeGrouping, settings, scratch } = options;
    if (fileSystem !== nodeFileSystem) {
      const message = "only engines on the real file system can be shared with other threads";
      throw new EngineError("ENGINE_UNSUPPORTED", message);
    }
    this.#engine = engine;
    this.#callbacks = callbacks;
    this.#writeEach = callbacks.writeEach ?? ((writes) => writeEach(engine, writes));
    this.handle = {
      process: process.pid,
      thread: threadId,
      number: ++lastNumber,
      options: { dir, durability, cacheBytes, writeGrouping, settings, scratch: scratch === true },
      control: this.#control,
      ...(native === undefined ? {} : { native }),
    };
    ownedEngines.set(lastNumber, this);
    if (isListening) return;
    isListening = true;
    process.on("workerMessage", onWorkerMessage);
  }

  /** Publishes an update to all attached threads, which apply it before their next read. */
  readonly publish = (update: unknown): void => {
    for (const { port } of this.#sessions) port.postMessage({ update } satisfies OwnerMessage);
    Atomics.add(this.#control, Control.updates, 1);
    Atomics.add(this.#control, Control.changes, 2);
  };

  /** Starts the writes that other threads have posted to their mailboxes. */
  collect(): void {
    for (const session of this.#sessions) session.collect();
  }

  /**
   * Waits briefly for the threads that wrote in the previous commit group, since they are likely to
   * write again. Otherwise the threads would alternate, each paying for its own sync.
   */
  async gather(): Promise<void> {
    const endNs = systemClock.now() + GATHER_NS;
    const isMissing = (candidate: Session) =>
      this.#previousWriters.has(candidate) && !this.#currentWriters.has(candidate);
    while (this.#sessions.some(isMissing) && systemClock.now() < endNs) await yieldToEventLoop();
    this.#previousWriters = this.#currentWriters;
    this.#currentWriters = new Set();
  }

  /** Runs a change that other threads must see atomically. Calls may be nested. */
  readonly atomically = (change: () => void): void => {
    if (this.#atomicDepth++ === 0) Atomics.add(this.#control, Control.changes, 1);
    try {
      change();
    } finally {
      if (--this.#atomicDepth === 0) Atomics.add(this.#control, Control.changes, 1);
    }
  };

  /** Must be called before the engine is closed. Resolves when all other threads have detached. */
  async close(): Promise<void> {
    ownedEngines.delete(this.handle.number);
    const detached = this.#sessions.map(({ port }) => {
      port.ref();
      port.postMessage("closing" satisfies OwnerMessage);
      return once(port, "close");
    });
    await Promise.all(detached);
  }

  serve({ port, mailbox }: AttachRequest): void {
    const session: Session = new Session(port, new Mailbox(mailbox), {
      engine: this.#engine,
      onHot: this.#callbacks.onHot,
      write: (writes, isAtomic) => {
        this.#currentWriters.add(session);
        return isAtomic ? this.#engine.batch(writes) : this.#writeEach(writes);
      },
    });
    this.#setSessions([...this.#sessions, session]);
    port.on("close", () => {
      this.#setSessions(this.#sessions.filter((candidate) => candidate !== session));
      session.close();
    });
    this.#callbacks.describe?.((update) => port.postMessage({ update } satisfies OwnerMessage));
    port.on("message", (request: OwnerRequest) => session.receive(request));
    // A channel alone does not keep the process alive.
    port.unref();
  }

  #setSessions(sessions: readonly Session[]): void {
    this.#sessions = sessions;
    this.#callbacks.onThreads?.(1 + sessions.length);
  }
}

interface SessionDeps {
  readonly engine: Engine;
  readonly onHot: OwnedEngineOptions["onHot"];
  readonly write: (writes: WriteBatch, isAtomic?: boolean) => MaybePromise<void>;
}

/** The owner's state for one attached thread: its requests, and its open cursors and snapshots. */
class Session {
  readonly port: MessagePort;
  readonly #mailbox: Mailbox;
  readonly #engine: Engine;
  readonly #deps: SessionDeps;
  readonly #cursors = new Map<number, Cursor>();
  readonly #snapshots = new Map<number, Snapshot>();
  /** Resolves when the responses to all requests so far have been sent. */
  #responded: Promise<void> = Promise.resolve();
  /** Holds the writes from the mailbox until they are acknowledged. */
  readonly #posted = new WriteBatch();

  constructor(port: MessagePort, mailbox: Mailbox, deps: SessionDeps) {
    this.port = port;
    this.#mailbox = mailbox;
    this.#engine = deps.engine;
    this.#deps = deps;
    // Watch the mailbox too, because an idle owner has no commits at which it would poll.
    void mailbox.watch(() => this.collect());
  }

  /** Starts the request at once, so that writers of all threads share a sync. */
  receive(request: OwnerRequest): void {
    this.collect();
    const done = this.#execute(request).catch(toErrorResponse);
    const respond = async () => this.port.postMessage((await done) ?? {});
    this.#responded = this.#responded.then(respond);
  }

  /**
   * Starts the writes in the mailbox. Success is signalled in the mailbox, failure by a message.
   */
  collect(): void {
    const writes = this.#mailbox.take();
    if (writes === undefined) return;
    try {
      const done = this.#deps.write(this.#posted.load(writes));
      if (done === undefined) this.#succeed();
      else this.#responded = done.then(this.#succeed, this.#fail);
    } catch (error) {
      this.#fail(error);
    }
  }

  readonly #succeed = (): void => this.#mailbox.acknowledge();
  readonly #fail = (error: unknown): void => this.port.postMessage(toErrorResponse(error));

  close(): void {
    this.#mailbox.close();
    for (const cursor of this.#cursors.values()) void cursor.close();
    for (const snapshot of this.#snapshots.values()) snapshot.close();
  }

  async #execute(request: OwnerRequest): Promise<OwnerResponse | undefined> {
    const cursors = this.#cursors;
    const snapshots = this.#snapshots;
    const requestedSnapshot =
      "snapshot" in request ? snapshots.get(request.snapshot ?? 0) : undefined;
    switch (request.kind) {
      case "get":
        return { values: await this.#engine.getMany(request.keys, requestedSnapshot) };
      case "scan": {
        const options =
          requestedSnapshot === undefined
            ? request.options
            : { ...request.options, snapshot: requestedSnapshot };
        cursors.set(request.cursor, this.#engine.scan(options));
        return undefined;
      }
      case "next":
        return { records: await readNextChunk(cursors.get(request.cursor)!) };
      case "end":
        await cursors.get(request.cursor)?.close();
        cursors.delete(request.cursor);
        return undefined;
      case "snapshot":
        snapshots.set(request.snapshot, this.#engine.snapshot());
        return undefined;
      case "release":
        requestedSnapshot?.close();
        snapshots.delete(request.snapshot);
        return undefined;
      case "hot":
        this.#deps.onHot?.(request.part);
        return undefined;
      case "flush":
        await this.#engine.flush();
        return undefined;
      default:
        await this.#deps.write(WriteBatch.unpack(request.writes), request.kind === "batch");
        return undefined;
    }
  }
}

/** Applies the writes one by one, not atomically. */
export function writeEach(engine: Engine, writes: WriteBatch): MaybePromise<void> {
  const waiting: Promise<void>[] = [];
  try {
    writes.forEach((key, value) => {
      const done = value === undefined ? engine.delete(key) : engine.put(key, value);
      if (done !== undefined && done !== waiting.at(-1)) waiting.push(done);
    });
  } catch (error) {
    // All writers get this error. Earlier writes may reject too; avoid unhandled rejections.
    for (const done of waiting) done.catch(() => {});
    throw error;
  }
  return waiting.length <= 1 ? waiting[0] : Promise.all(waiting).then(() => {});
}

function toErrorResponse(error: unknown): OwnerResponse {
  const { code, message } = error as EngineError;
  return { error: { code, message } };
}

async function readNextChunk(cursor: Cursor): Promise<PackedBatch | undefined> {
  const chunk = await cursor.next();
  if (chunk === undefined) return undefined;
  const records = new WriteBatch();
  for (let i = 0; i < chunk.count; i++) records.put(chunk.key(i), chunk.value(i));
  return records.pack();
}

function onWorkerMessage(message: unknown): void {
  const { ringbenchEngine: number, port } = (message ?? {}) as Partial<AttachRequest>;
  if (number === undefined || port === undefined) return;
  const engine = ownedEngines.get(number);
  if (engine === undefined) port.close();
  else engine.serve(message as AttachRequest);
}
