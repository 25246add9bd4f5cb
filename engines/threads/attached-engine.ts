// Access to an engine that another thread (the owner) has opened. Reads run in this thread. Writes
// are sent to the owner, unless the store supports multiple writers natively.

import {
  MessageChannel,
  type MessagePort,
  postMessageToThread,
  receiveMessageOnPort,
  threadId,
} from "node:worker_threads";
import { WriteBatch } from "../batch.ts";
import { checkBatch, checkBytes } from "../check-bytes.ts";
import type {
  Batch,
  Capabilities,
  Cursor,
  Durability,
  Engine,
  EngineHandle,
  EngineStats,
  MaybePromise,
  ScanOptions,
  Snapshot,
} from "../engine.ts";
import { EngineError, type EngineErrorCode } from "../errors.ts";
import { Mailbox } from "./mailbox.ts";
import type { AttachRequest, OwnerMessage, OwnerRequest, OwnerResponse } from "./owner.ts";

const ATTACH_MS_MAX = 10_000;

/** Throws ENGINE_OPTION for a handle that this thread cannot attach to. */
function checkHandle({ process: id, thread }: EngineHandle): void {
  if (id !== process.pid) {
    throw new EngineError(
      "ENGINE_OPTION",
      "the engine handle belongs to another process: open the folder in this process instead",
    );
  }
  if (thread === threadId) {
    throw new EngineError(
      "ENGINE_OPTION",
      "the engine handle belongs to this thread: use the engine directly instead of attaching",
    );
  }
}

/**
 * Performs an attached engine's writes: either the owner, or this thread's instance of the store.
 */
type Writer = Pick<Engine, "put" | "delete" | "batch" | "flush">;

/** The operations that an attached engine runs in this thread. */
type LocalEngine = Pick<
  Engine,
  "name" | "supports" | "get" | "getMany" | "scan" | "snapshot" | "stats" | "close" | "driverEngine"
>;

interface AttachedEngineDeps {
  readonly handle: EngineHandle;
  /** This thread's instance of the engine. */
  readonly local: LocalEngine;
  readonly owner: OwnerLink;
  readonly writer: Writer;
}

type OpenedEngine = Omit<AttachedEngineDeps, "handle" | "owner">;

/**
 * Attaches to an open engine. The owner does not close the engine while `open` runs, so a native
 * store is never opened here after the owner has closed it.
 */
export async function attachTo(
  handle: EngineHandle,
  open: (owner: OwnerLink) => MaybePromise<OpenedEngine>,
): Promise<AttachedEngine> {
  checkHandle(handle);
  const owner = await OwnerLink.connect(handle);
  try {
    return new AttachedEngine({ handle, owner, ...(await open(owner)) });
  } catch (error) {
    owner.close();
    throw error;
  }
}

class AttachedEngine implements Engine {
  readonly name: string;
  readonly supports: Capabilities;
  readonly durability: Durability;
  readonly driverEngine: unknown;
  readonly #local: LocalEngine;
  readonly #owner: OwnerLink;
  readonly #writer: Writer;
  #closing: Promise<void> | undefined;

  constructor({ handle, local, owner, writer }: AttachedEngineDeps) {
    this.name = local.name;
    this.supports = { ...local.supports, compact: false, verify: false, checkpoint: false };
    this.durability = handle.options.durability;
    this.driverEngine = local.driverEngine;
    this.#local = local;
    this.#owner = owner;
    this.#writer = writer;
    owner.onClosing = () => void this.close();
  }

  get(key: Uint8Array, snapshot?: Snapshot) {
    return this.#local.get(key, snapshot);
  }

  getMany(keys: readonly Uint8Array[], snapshot?: Snapshot) {
    return this.#local.getMany(keys, snapshot);
  }

  scan(options?: ScanOptions): Cursor {
    return this.#local.scan(options);
  }

  snapshot(): Snapshot {
    return this.#local.snapshot();
  }

  put(key: Uint8Array, value: Uint8Array): MaybePromise<void> {
    checkBytes("value", value);
    this.#checkWrite(key, value.length);
    return this.#writer.put(key, value);
  }

  delete(key: Uint8Array): MaybePromise<void> {
    this.#checkWrite(key, 0);
    return this.#writer.delete(key);
  }

  batch(batch: Batch): MaybePromise<void> {
    checkBatch(batch);
    batch.forEach((key, value) => {
      if (value !== undefined) checkBytes("value", value);
      this.#checkWrite(key, value?.length ?? 0);
    });
    return this.#writer.batch(batch);
  }

  flush(): MaybePromise<void> {
    return this.#writer.flush();
  }

  stats(): EngineStats {
    return this.#local.stats();
  }

  compact(): Promise<void> {
    return Promise.reject(this.#createOwnerOnlyError("compact"));
  }

  verify(): Promise<never> {
    return Promise.reject(this.#createOwnerOnlyError("verify"));
  }

  checkpoint(): Promise<void> {
    return Promise.reject(this.#createOwnerOnlyError("checkpoint"));
  }

  /** Detaches this thread. The engine stays open for the other threads. */
  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    await this.#owner.settle();
    try {
      await this.#local.close();
    } finally {
      this.#owner.close();
    }
  }

  #checkWrite(key: Uint8Array, valueBytes: number): void {
    if (this.#closing !== undefined) throw createClosedError();
    checkBytes("key", key);
    const { minKeyBytes, maxKeyBytes, maxValueBytes } = this.supports;
    if (key.length >= minKeyBytes && key.length <= maxKeyBytes && valueBytes <= maxValueBytes)
      return;
    const keys = `keys of ${minKeyBytes} to ${maxKeyBytes} bytes`;
    const limits = `${keys}, and values of up to ${maxValueBytes} bytes`;
    throw new EngineError("ENGINE_LIMIT", `engine ${this.name} only accepts ${limits}`);
  }

  #createOwnerOnlyError(what: string): EngineError {
    const advice = "call it in the thread that opened the engine";
    return new EngineError(
      "ENGINE_UNSUPPORTED",
      `${what}() is not supported in an attached thread: ${advice}`,
    );
  }
}

// The channel to the owner. Writes made in one event-loop tick share one promise, as they would
// share a commit. If no other request is pending, they go through the mailbox, a buffer in shared
// memory that the owner polls (mailbox.ts). While the mailbox is in use, later writes are buffered.

type PendingRequest = PromiseWithResolvers<OwnerResponse>;

export class OwnerLink implements Writer {
  /**
   * Called when the owner is about to close the engine, and is waiting for this thread to detach.
   */
  #onClosing: (() => void) | undefined;
  #isClosing = false;
  readonly #earlyUpdates: unknown[] = [];
  #onUpdate = (update: unknown): void => void this.#earlyUpdates.push(update);
  readonly #port: MessagePort;
  readonly #pending: PendingRequest[] = [];
  readonly #bufferedWrites = new WriteBatch();
  #bufferedResponse: PendingRequest | undefined;
  readonly #mailbox = new Mailbox();
  /** Whether the oldest pending request was sent through the mailbox. */
  #isPosted = false;
  #isClosed = false;

  private constructor(port: MessagePort) {
    this.#port = port;
    port.on("message", this.#onMessage);
    port.on("close", () => {
      this.#checkMailbox();
      this.#isClosed = true;
      this.#isPosted = false;
      this.#mailbox.close();
      this.#sendBufferedWrites();
      for (const pending of this.#pending.splice(0)) pending.reject(createClosedError());
    });
    port.unref();
  }

  set onClosing(close: () => void) {
    this.#onClosing = close;
    if (this.#isClosing) close();
  }

  readonly #onMessage = (message: OwnerMessage): void => {
    if (message === "closing") {
      this.#isClosing = true;
      this.#onClosing?.();
    } else if ("update" in message) this.#onUpdate(message.update);
    else {
      this.#checkMailbox();
      this.#completeRequest(message);
    }
  };

  readonly #checkMailbox = (): void => {
    if (this.#isPosted && this.#mailbox.isAcknowledged) this.#completeRequest({});
  };

  #completeRequest(response: OwnerResponse): void {
    const pending = this.#pending.shift()!;
    if (this.#pending.length === 0) this.#port.unref();
    const { error } = response;
    if (error === undefined) pending.resolve(response);
    else pending.reject(new EngineError(error.code as EngineErrorCode, error.message));
    if (!this.#isPosted) return;
    this.#isPosted = false;
    // An error arrives as a message, so the wait on the mailbox must be ended here.
    if (error !== undefined) this.#mailbox.acknowledge();
    if (this.#bufferedResponse !== undefined) queueMicrotask(this.#onTickEnd);
  }

  /** Processes all received messages now, instead of in the next event-loop tick. */
  receive(): void {
    for (;;) {
      const received = receiveMessageOnPort(this.#port);
      if (received === undefined) return;
      this.#onMessage(received.message);
    }
  }

  /** Connects to the owner. Throws ENGINE_CLOSED if the owner has exited or closed the engine. */
  static async connect({ thread, number }: EngineHandle): Promise<OwnerLink> {
    const { port1, port2 } = new MessageChannel();
    const link = new OwnerLink(port1);
    const mailbox = link.#mailbox.memory;
    const request: AttachRequest = { ringbenchEngine: number, port: port2, mailbox };
    // Keep this thread alive: the pending call below would not do so by itself.
    port1.ref();
    try {
      await postMessageToThread(thread, request, [port2], ATTACH_MS_MAX);
      await link.send({ kind: "writes", writes: new WriteBatch().pack() });
    } catch (cause) {
      port1.close();
      if ((cause as { code?: string }).code !== "ERR_WORKER_MESSAGING_TIMEOUT")
        throw createClosedError();
      const what = `the thread that opened the engine did not respond within ${ATTACH_MS_MAX} ms`;
      throw new EngineError("ENGINE_LOCKED", `${what}; it may be busy, so retry the attach`, {
        cause,
      });
    }
    return link;
  }

  /** Passes the owner's updates to `listener`, starting with those received so far. */
  subscribe(listener: (update: unknown) => void): void {
    for (const update of this.#earlyUpdates.splice(0)) listener(update);
    this.#onUpdate = listener;
  }

  async getMany(
    keys: readonly Uint8Array[],
    snapshot?: number,
  ): Promise<(Uint8Array | undefined)[]> {
    const copies = keys.map((key) => new Uint8Array(key));
    const { values } = await this.send({ kind: "get", keys: copies, snapshot });
    return [...values!];
  }

  put(key: Uint8Array, value: Uint8Array): Promise<void> {
    this.#bufferedWrites.put(key, value);
    return this.#joinBufferedWrites();
  }

  delete(key: Uint8Array): Promise<void> {
    this.#bufferedWrites.delete(key);
    return this.#joinBufferedWrites();
  }

  async batch(batch: Batch): Promise<void> {
    await this.send({ kind: "batch", writes: WriteBatch.of(batch).pack() });
  }

  send(request: OwnerRequest): Promise<OwnerResponse> {
    // Send the buffered writes first, to preserve the order of requests.
    this.#sendBufferedWrites();
    const pending = Promise.withResolvers<OwnerResponse>();
    this.#post(request, pending);
    return pending.promise;
  }

  async flush(): Promise<void> {
    await this.send({ kind: "flush" });
  }

  /** Resolves when all writes so far have succeeded or failed. */
  async settle(): Promise<void> {
    this.#sendBufferedWrites();
    await Promise.allSettled(this.#pending.map(({ promise }) => promise));
  }

  close(): void {
    this.#port.close();
  }

  #joinBufferedWrites(): Promise<void> {
    if (this.#bufferedResponse === undefined) {
      this.#bufferedResponse = Promise.withResolvers<OwnerResponse>();
      queueMicrotask(this.#onTickEnd);
    }
    // The cast hides the response, which writers do not use.
    return this.#bufferedResponse.promise as Promise<unknown> as Promise<void>;
  }

  readonly #onTickEnd = (): void => {
    if (!this.#isPosted) this.#sendBufferedWrites();
  };

  #sendBufferedWrites(): void {
    const response = this.#bufferedResponse;
    if (response === undefined) return;
    this.#bufferedResponse = undefined;
    this.#post({ kind: "writes", writes: this.#bufferedWrites.pack() }, response);
    this.#bufferedWrites.clear();
  }

  #post(request: OwnerRequest, pending: PendingRequest): void {
    if (this.#isClosed) {
      pending.reject(createClosedError());
      return;
    }
    const isFirst = this.#pending.push(pending) === 1;
    // Keep this thread alive while a request is pending.
    this.#port.ref();
    if (isFirst && request.kind === "writes" && this.#mailbox.post(request.writes)) {
      this.#isPosted = true;
      void this.#mailbox.waitForAcknowledgement().then(this.#checkMailbox);
    } else this.#port.postMessage(request);
  }
}

function createClosedError(): EngineError {
  return new EngineError("ENGINE_CLOSED", "the thread that opened the engine has closed it");
}
