// The thread that opened an engine, its owner, does for others what only it may do: writes, and
// flushes. A thread that attaches sends it one end of a channel (attached-engine.ts), and a mailbox
// for its writes (mailbox.ts).
//
// Invariants:
//  I1. Requests of a thread are begun and answered in the order in which it made them. It posts to
//      its mailbox only when all are answered, so what is there comes before any message.
//  I2. The engine is closed only after all threads have let go of it: a native store may end the
//      process if it is read after that.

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
import { nodeFileSystem, systemClock, turn } from "../storage/machine.ts";
import { Mailbox } from "./mailbox.ts";

/** Asks the owner for a channel to the engine with this number. */
export interface AttachRequest {
  readonly ringbenchEngine: number;
  readonly port: MessagePort;
  readonly mailbox: SharedArrayBuffer;
}

/** What a thread asks of the owner. */
export type OwnerRequest =
  /** Writes that were asked for one by one. */
  | { readonly kind: "writes"; readonly writes: PackedBatch }
  | { readonly kind: "batch"; readonly writes: PackedBatch }
  | { readonly kind: "flush" }
  /** Values that the thread cannot read by itself. */
  | {
      readonly kind: "get";
      readonly keys: readonly Uint8Array[];
      readonly snapshot?: number | undefined;
    }
  /** A cursor of the owner, under a number of the thread. */
  | {
      readonly kind: "scan";
      readonly cursor: number;
      readonly options: ScanOptions;
      readonly snapshot?: number | undefined;
    }
  | { readonly kind: "next" | "end"; readonly cursor: number }
  /** A snapshot of the owner, under a number of the thread. */
  | { readonly kind: "snapshot" | "release"; readonly snapshot: number }
  /** The thread reads much of a part of the store, which the engine has numbered. */
  | { readonly kind: "hot"; readonly part: number };

/**
 * Places in `EngineHandle.control`. `news` counts pieces of news. `changes` grows with those and
 * with batches, and is odd during a batch: while it stays, a reader needs to load nothing else.
 */
export const Control = { news: 0, changes: 1 } as const;

export interface OwnerAnswer {
  /** Without one, the request was done. */
  readonly error?: { readonly code: string | undefined; readonly message: string };
  /** The values of a get, and the records of a cursor; undefined where there is none. */
  readonly values?: readonly (Uint8Array | undefined)[];
  readonly records?: PackedBatch | undefined;
}

/** Answers in the order of the requests, news for who follows them, and the end of the engine. */
export type OwnerMessage = OwnerAnswer | { readonly news: unknown } | "closing";

interface OwnedParts {
  /** Sent to each thread with the handle. */
  readonly native?: unknown;
  /** Tells all that a thread must know when it attaches. */
  readonly describe?: (tell: (news: unknown) => void) => void;
  /** Called with the number of threads that use the engine, this one too, when it changes. */
  readonly onThreads?: (threads: number) => void;
  /** Called with the parts of the store that other threads read much. */
  readonly onHot?: (part: number) => void;
  /** Works as the function `writeEach`, but faster, as it knows the keys ahead. */
  readonly writeEach?: (writes: WriteBatch) => MaybePromise<void>;
}

/** Longer than a message takes there and back, also when the other thread has to be woken. */
const GATHER_NS = 1e6;

const owned = new Map<number, OwnedEngine>();
let lastNumber = 0;
let isListening = false;

/** Created by an engine when it is shared for the first time. */
export class OwnedEngine {
  readonly handle: EngineHandle;
  readonly #engine: Engine;
  readonly #describe: OwnedParts["describe"];
  readonly #onThreads: OwnedParts["onThreads"];
  readonly #onHot: OwnedParts["onHot"];
  readonly #writeEach: (writes: WriteBatch) => MaybePromise<void>;
  readonly #control = new Int32Array(new SharedArrayBuffer(8));
  #sessions: readonly Session[] = [];
  /** Threads that have written since the last group, and in the one before. */
  #wrote = new Set<Session>();
  #expected = new Set<Session>();
  /** Changes under way, each within the one before. */
  #changes = 0;

  /** Throws ENGINE_UNSUPPORTED for an engine on a simulated file system. */
  constructor(engine: Engine, options: EngineOptions, { native, ...parts }: OwnedParts = {}) {
    const { fileSystem, dir, durability, cacheBytes, writeGrouping, settings, scratch } = options;
    if (fileSystem !== nodeFileSystem) {
      const why = "only engines on the real file system can be shared with other threads";
      throw new EngineError("ENGINE_UNSUPPORTED", why);
    }
    this.#engine = engine;
    this.#describe = parts.describe;
    this.#onThreads = parts.onThreads;
    this.#onHot = parts.onHot;
    this.#writeEach = parts.writeEach ?? ((writes) => writeEach(engine, writes));
    this.handle = {
      process: process.pid,
      thread: threadId,
      number: ++lastNumber,
      options: { dir, durability, cacheBytes, writeGrouping, settings, scratch: scratch === true },
      control: this.#control,
      ...(native === undefined ? {} : { native }),
    };
    owned.set(lastNumber, this);
    if (isListening) return;
    isListening = true;
    process.on("workerMessage", onWorkerMessage);
  }

  /** Tells all threads, which notice it before their next read. */
  readonly tell = (news: unknown): void => {
    for (const { port } of this.#sessions) port.postMessage({ news } satisfies OwnerMessage);
    Atomics.add(this.#control, Control.news, 1);
    Atomics.add(this.#control, Control.changes, 2);
  };

  /** Begins the writes that other threads have posted. */
  collect(): void {
    for (const session of this.#sessions) session.collect();
  }

  /**
   * Waits for threads that wrote in the group before this one, and so are about to write again.
   * Without it threads would take turns, each with a sync of its own.
   */
  async gather(): Promise<void> {
    const endNs = systemClock.now() + GATHER_NS;
    const isMissing = (it: Session) => this.#expected.has(it) && !this.#wrote.has(it);
    while (this.#sessions.some(isMissing) && systemClock.now() < endNs) await turn();
    this.#expected = this.#wrote;
    this.#wrote = new Set();
  }

  /** Runs a change that other threads must see as a whole or not at all; also within another. */
  readonly atomically = (change: () => void): void => {
    if (this.#changes++ === 0) Atomics.add(this.#control, Control.changes, 1);
    try {
      change();
    } finally {
      if (--this.#changes === 0) Atomics.add(this.#control, Control.changes, 1);
    }
  };

  /** Call it before the engine is closed. Resolves when no other thread uses the engine. */
  async close(): Promise<void> {
    owned.delete(this.handle.number);
    const gone = this.#sessions.map(({ port }) => {
      port.ref();
      port.postMessage("closing" satisfies OwnerMessage);
      return once(port, "close");
    });
    await Promise.all(gone);
  }

  serve({ port, mailbox }: AttachRequest): void {
    const session: Session = new Session(port, new Mailbox(mailbox), {
      engine: this.#engine,
      onHot: this.#onHot,
      write: (writes, isAtomic) => {
        this.#wrote.add(session);
        return isAtomic ? this.#engine.batch(writes) : this.#writeEach(writes);
      },
    });
    this.#setSessions([...this.#sessions, session]);
    port.on("close", () => {
      this.#setSessions(this.#sessions.filter((it) => it !== session));
      session.close();
    });
    this.#describe?.((news) => port.postMessage({ news } satisfies OwnerMessage));
    port.on("message", (request: OwnerRequest) => session.receive(request));
    // A channel alone does not keep the process alive.
    port.unref();
  }

  #setSessions(sessions: readonly Session[]): void {
    this.#sessions = sessions;
    this.#onThreads?.(1 + sessions.length);
  }
}

interface SessionParts {
  readonly engine: Engine;
  readonly onHot: OwnedParts["onHot"];
  readonly write: (writes: WriteBatch, isAtomic?: boolean) => MaybePromise<void>;
}

/** What one thread has asked of the engine, and has open there. */
class Session {
  readonly port: MessagePort;
  readonly #mailbox: Mailbox;
  readonly #engine: Engine;
  readonly #parts: SessionParts;
  readonly #cursors = new Map<number, Cursor>();
  readonly #snapshots = new Map<number, Snapshot>();
  /** Resolves when all requests so far are answered. */
  #answered: Promise<void> = Promise.resolve();
  /** The writes from the mailbox, until they are answered. */
  readonly #posted = new WriteBatch();

  constructor(port: MessagePort, mailbox: Mailbox, parts: SessionParts) {
    this.port = port;
    this.#mailbox = mailbox;
    this.#engine = parts.engine;
    this.#parts = parts;
    // For an owner that has no commits of its own.
    void mailbox.watch(() => this.collect());
  }

  /** Starts the request at once, so that writers of all threads share a sync. */
  receive(request: OwnerRequest): void {
    this.collect();
    const done = this.#do(request).catch(failureOf);
    const answer = async () => this.port.postMessage((await done) ?? {});
    this.#answered = this.#answered.then(answer);
  }

  /** Starts the writes in the mailbox. Only their failure is answered by a message. */
  collect(): void {
    const writes = this.#mailbox.take();
    if (writes === undefined) return;
    try {
      const done = this.#parts.write(this.#posted.load(writes));
      if (done === undefined) this.#succeed();
      else this.#answered = done.then(this.#succeed, this.#fail);
    } catch (error) {
      this.#fail(error);
    }
  }

  readonly #succeed = (): void => this.#mailbox.answer();
  readonly #fail = (error: unknown): void => this.port.postMessage(failureOf(error));

  close(): void {
    this.#mailbox.close();
    for (const cursor of this.#cursors.values()) void cursor.close();
    for (const snapshot of this.#snapshots.values()) snapshot.close();
  }

  async #do(request: OwnerRequest): Promise<OwnerAnswer | undefined> {
    const cursors = this.#cursors;
    const snapshots = this.#snapshots;
    const asked = "snapshot" in request ? snapshots.get(request.snapshot ?? 0) : undefined;
    switch (request.kind) {
      case "get":
        return { values: await this.#engine.getMany(request.keys, asked) };
      case "scan": {
        const options =
          asked === undefined ? request.options : { ...request.options, snapshot: asked };
        cursors.set(request.cursor, this.#engine.scan(options));
        return undefined;
      }
      case "next":
        return { records: await nextOf(cursors.get(request.cursor)!) };
      case "end":
        await cursors.get(request.cursor)?.close();
        cursors.delete(request.cursor);
        return undefined;
      case "snapshot":
        snapshots.set(request.snapshot, this.#engine.snapshot());
        return undefined;
      case "release":
        asked?.close();
        snapshots.delete(request.snapshot);
        return undefined;
      case "hot":
        this.#parts.onHot?.(request.part);
        return undefined;
      case "flush":
        await this.#engine.flush();
        return undefined;
      default:
        await this.#parts.write(WriteBatch.unpack(request.writes), request.kind === "batch");
        return undefined;
    }
  }
}

/** Does the writes one after the other. */
export function writeEach(engine: Engine, writes: WriteBatch): MaybePromise<void> {
  const waiting: Promise<void>[] = [];
  try {
    writes.forEach((key, value) => {
      const done = value === undefined ? engine.delete(key) : engine.put(key, value);
      if (done !== undefined && done !== waiting.at(-1)) waiting.push(done);
    });
  } catch (error) {
    // All get this error. Earlier writes may fail too, which must not end the process.
    for (const done of waiting) done.catch(() => {});
    throw error;
  }
  return waiting.length <= 1 ? waiting[0] : Promise.all(waiting).then(() => {});
}

function failureOf(error: unknown): OwnerAnswer {
  const { code, message } = error as EngineError;
  return { error: { code, message } };
}

async function nextOf(cursor: Cursor): Promise<PackedBatch | undefined> {
  const chunk = await cursor.next();
  if (chunk === undefined) return undefined;
  const records = new WriteBatch();
  for (let i = 0; i < chunk.count; i++) records.put(chunk.key(i), chunk.value(i));
  return records.pack();
}

function onWorkerMessage(message: unknown): void {
  const { ringbenchEngine: number, port } = (message ?? {}) as Partial<AttachRequest>;
  if (number === undefined || port === undefined) return;
  const engine = owned.get(number);
  if (engine === undefined) port.close();
  else engine.serve(message as AttachRequest);
}
