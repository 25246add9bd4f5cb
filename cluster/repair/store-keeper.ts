// Keeps a store available even if its engine fails permanently. An engine that rejects writes is
// closed and reopened. A store that is corrupt, or has gone back in time, is set aside and replaced
// by an empty one.
//
// Steps after a failure:
//  1. If the disk may be full, wait until it has enough free space to open the store again.
//     Meanwhile the store still serves reads.
//  2. Close the store. Requests that still use it fail with ENGINE_CLOSED.
//  3. If the data is corrupt or rolled back, set the store's folder aside.
//  4. Open the current store, and retry until that succeeds.
//
// Invariants:
//  I1. At most one store in a folder is open at a time.
//  I2. A store is set aside only if other nodes can refill its empty replacement.

import assert from "node:assert";
import type {
  Batch,
  Cursor,
  Durability,
  Engine,
  EngineStats,
  MaybePromise,
  ScanOptions,
  Snapshot,
  VerifyReport,
} from "../../engines/engine.ts";
import {
  EngineError,
  ignoreEngineError,
  isCorruptionError,
  isFatalEngineError,
  NativeWriteError,
} from "../../engines/errors.ts";
import { hasSpaceToReopen } from "../../engines/native/reopen-space.ts";
import { canOverlapGets } from "../../engines/overlapped-get.ts";
import type { VoteLog } from "../consensus/vote-log.ts";
import type { RollbackWatch, StampedStore } from "../rollback/rollback-watch.ts";
import { RollbackError } from "../rollback/stamp.ts";
import type { Runtime } from "../runtime.ts";
import type { StoreHealthEvent } from "./events.ts";
import { InterruptiblePauses } from "./pacing.ts";
import type { StoreFolder } from "./store-folder.ts";

const RETRY_MS = 1000;
const ERROR_REPORT_INTERVAL_MS = 60_000;
/** How long a failed write counts as a problem, if the disk is not full. */
const WRITE_FAILURE_MS = 5000;

export interface ManagedStore {
  /** Stops all background work. */
  stop(): void;
  /** Closes everything even if an error occurs, and then rejects with the first error. */
  close(): Promise<void>;
}

/** Called by a store for every error of its engines. `isCorrupt` means that data was lost. */
export type OnFailure = (error: EngineError | RollbackError, isCorrupt: boolean) => void;

export interface StoreKeeperDeps<S extends ManagedStore> {
  readonly runtime: Runtime;
  /** The name of the store in events. */
  readonly name: string;
  readonly folder: StoreFolder;
  /** Whether other nodes can refill an empty store (I2). */
  readonly isRefillable: boolean;
  /** Opens the store. If it throws EngineError, it must leave nothing open. */
  readonly open: (folder: StoreFolder, onFailure: OnFailure) => Promise<S>;
  /** Called with each store that was reopened or that replaces an earlier one. */
  readonly onReopened: (store: S) => void;
  /** Supervises background work: an error in it stops the node. */
  readonly watch: (work: Promise<unknown>) => void;
  readonly onEvent: (event: StoreHealthEvent) => void;
}

export class StoreKeeper<S extends ManagedStore> {
  readonly #deps: StoreKeeperDeps<S>;
  readonly #pauses: InterruptiblePauses;
  #store: S | undefined;
  /** Defined while the store is being replaced. */
  #replacement: Promise<void> | undefined;
  #isStopped = false;
  /**
   * Counts attempts to open a store. Only failures of the most recently opened store are handled.
   */
  #openCount = 0;
  #lastCorruptLocation = "";
  /** A rollback of the most recently opened store that has not been handled yet. */
  #rollback: RollbackError | undefined;
  #writeFailure: { readonly code: string; readonly atMs: number } | undefined;
  /** The failed write after which the store is being reopened, or waits for space to be. */
  #stoppedBy: EngineError | undefined;
  /** Whether this process has set a store aside after a rollback. */
  wasRolledBack = false;
  /** When each error code was last reported. */
  readonly #reportedAtMs = new Map<string, number>();

  constructor(deps: StoreKeeperDeps<S>) {
    this.#deps = deps;
    this.#pauses = new InterruptiblePauses(deps.runtime);
  }

  /** The open store or, during a replacement, the previous one. Available only after `open`. */
  get current(): S {
    assert(this.#store !== undefined, "I1: the store has not been opened yet");
    return this.#store;
  }

  /** Throws EngineError. */
  async open(): Promise<S> {
    assert(this.#store === undefined, "I1: the store must be opened only once");
    this.#store = await this.#openOrReplace();
    this.#replaceIfRolledBack();
    return this.#store;
  }

  /** Returns why the store refuses writes at present, if it does. */
  findWriteFailure(): string | undefined {
    const { runtime, folder } = this.#deps;
    if (this.#stoppedBy !== undefined) {
      return this.#hasSpace() ? "it has yet to reopen a store that failed" : "its disk is full";
    }
    if (this.#writeFailure === undefined) return undefined;
    const { code, atMs } = this.#writeFailure;
    const isRecent = runtime.clock.nowMs() - atMs < WRITE_FAILURE_MS;
    if ((isRecent && code === "ENGINE_NO_SPACE") || !folder.hasFreeSpace())
      return "its disk is full";
    if (isRecent) return "its disk has failed";
    this.#writeFailure = undefined;
    return undefined;
  }

  /** Replaces an intact store with an empty one. Resolves when that is open or the node stops. */
  async replaceWithEmpty(reason: Error): Promise<void> {
    while (this.#replacement !== undefined) await this.#replacement;
    if (!this.#isStopped) await this.#beginReplacement(reason);
  }

  #beginReplacement(discardReason: Error | undefined): Promise<void> {
    this.#replacement = this.#replaceStore(discardReason).finally(() => {
      this.#replacement = undefined;
      this.#replaceIfRolledBack();
    });
    return this.#replacement;
  }

  /** A peer may reveal a rollback while the store is still being opened. */
  #replaceIfRolledBack(): void {
    const isOpen = this.#store !== undefined && this.#replacement === undefined && !this.#isStopped;
    if (isOpen && this.#rollback) this.#deps.watch(this.#beginReplacement(this.#rollback));
  }

  stop(): void {
    this.#isStopped = true;
    this.#pauses.interruptAll();
    this.#store?.stop();
  }

  /** Closes everything even if an error occurs, and then rejects with the first error. */
  async close(): Promise<void> {
    this.stop();
    await this.#replacement;
    await this.#store?.close();
  }

  /** Opens the store. If it is corrupt and can be refilled, opens an empty replacement instead. */
  async #openOrReplace(): Promise<S> {
    const { folder, open, isRefillable } = this.#deps;
    for (;;) {
      const openNumber = ++this.#openCount;
      this.#rollback = undefined;
      const onFailure: OnFailure = (error, isCorrupt) => {
        if (openNumber === this.#openCount) this.#fail(error, isCorrupt);
      };
      try {
        return await open(folder, onFailure);
      } catch (error) {
        if (isCorruptionError(error)) this.#reportCorruption(error);
        const isReplaceable = isCorruptionError(error) && isRefillable;
        if (!isReplaceable && !(error instanceof RollbackError)) throw error;
        this.#setAside(error);
      }
    }
  }

  #fail(error: EngineError | RollbackError, isCorrupt: boolean): void {
    const { isRefillable, watch, runtime } = this.#deps;
    if (error instanceof RollbackError) {
      this.#rollback = error;
      this.#replaceIfRolledBack();
      return;
    }
    if (error.code === "ENGINE_NO_SPACE" || error.code === "ENGINE_READ_ONLY") {
      this.#writeFailure = { code: error.code, atMs: runtime.clock.nowMs() };
    }
    if (this.#isStopped || this.#replacement !== undefined) return;
    if (isCorrupt) this.#reportCorruption(error);
    else this.#reportError(error);
    if (!isFatalEngineError(error) || (isCorrupt && !isRefillable)) return;
    if (!isCorruptionError(error)) {
      // If the store still opens, its next write fails in the same way.
      if (this.#store === undefined) return;
      this.#stoppedBy = error;
    }
    watch(this.#beginReplacement(isCorrupt ? error : undefined));
  }

  #hasSpace(): boolean {
    const { runtime, folder } = this.#deps;
    if (!folder.hasFreeSpace()) return false;
    const isNative = this.#stoppedBy instanceof NativeWriteError;
    return !isNative || hasSpaceToReopen(runtime.files, folder.dir);
  }

  /** @param discardReason the reason for setting the store aside, or undefined to just reopen it */
  async #replaceStore(discardReason: Error | undefined): Promise<void> {
    const { onReopened } = this.#deps;
    // Step 1. The first pause lets the call that reported the failure return. A native store may
    // fail again as soon as it is open, and must serve reads in between.
    await this.#pauses.pause(this.#stoppedBy instanceof NativeWriteError ? RETRY_MS : 0);
    while (!this.#isStopped && discardReason === undefined && !this.#hasSpace())
      await this.#pauses.pause(RETRY_MS);
    if (this.#isStopped) return;
    this.current.stop();
    await this.current.close().catch(ignoreEngineError);
    const store = await this.#reopen(discardReason);
    if (store === undefined) return;
    this.#store = store;
    this.#stoppedBy = undefined;
    this.#writeFailure = undefined;
    if (!this.#isStopped) onReopened(store);
  }

  /** Performs steps 3 and 4. Resolves to undefined if the node stops first. */
  async #reopen(discardReason: Error | undefined): Promise<S | undefined> {
    for (let isReadyToOpen = discardReason === undefined; !this.#isStopped;) {
      try {
        if (!isReadyToOpen) this.#setAside(discardReason!);
        isReadyToOpen = true;
        return await this.#openOrReplace();
      } catch (error) {
        if (!(error instanceof EngineError)) throw error;
        this.#reportError(error);
        await this.#pauses.pause(RETRY_MS);
      }
    }
    return undefined;
  }

  /** Background tasks retry after an error, so without this event they would stall silently. */
  #reportError({ code, message }: EngineError): void {
    const { name: store, runtime, onEvent } = this.#deps;
    const atMs = runtime.clock.nowMs();
    const lastMs = this.#reportedAtMs.get(code);
    if (lastMs !== undefined && atMs - lastMs < ERROR_REPORT_INTERVAL_MS) return;
    this.#reportedAtMs.set(code, atMs);
    onEvent({ kind: "store-error", atMs, store, code, message });
  }

  /** Reports a corrupt location only once, although every read of it fails. */
  #reportCorruption({ file, offset, message }: EngineError): void {
    const { name: store, runtime, onEvent } = this.#deps;
    const location = `${file} ${offset}`;
    if (location === this.#lastCorruptLocation) return;
    this.#lastCorruptLocation = location;
    onEvent({ kind: "damage", atMs: runtime.clock.nowMs(), store, message });
  }

  #setAside(error: Error): void {
    const { folder, name: store, onEvent, runtime, isRefillable } = this.#deps;
    if (error instanceof RollbackError) {
      const action = isRefillable
        ? "it is set aside, and copied from the other nodes"
        : "it stays in use, because no other node has its data";
      const message = `${error.message}; ${action}`;
      onEvent({ kind: "rollback", atMs: runtime.clock.nowMs(), store, message });
      if (!isRefillable) {
        folder.acceptRollback();
        return;
      }
      this.wasRolledBack = true;
    }
    const dir = folder.setAside(error, isCorruptionError(error));
    if (isCorruptionError(error)) runtime.probes.mark("a damaged store was set aside");
    onEvent({ kind: "store-set-aside", atMs: runtime.clock.nowMs(), store, dir });
  }
}

export interface EngineStoreOptions {
  readonly name: string;
  readonly durability: Durability;
  readonly openEngine: (name: string, durability: Durability, dir: string) => Promise<Engine>;
  /** Called just before the store is closed. */
  readonly onClosing?: (() => void) | undefined;
  /** Makes the store detect a rollback. `firstEpoch` is undefined for a store of votes. */
  readonly stamps?:
    | { readonly rollbacks: RollbackWatch; readonly keyspace: string; readonly firstEpoch?: number }
    | undefined;
}

type OpenedEngine = Pick<StampedStore, "engine"> & Partial<StampedStore>;

/** A store that consists of a single engine, which holds data, hints or consensus votes. */
export class EngineStore implements ManagedStore {
  readonly engine: Engine;
  /** The folder for files that must be lost together with the data. */
  readonly dir: string;
  readonly stamp: OpenedEngine["stamp"];
  readonly votes: VoteLog | undefined;
  readonly #onClosing: (() => void) | undefined;

  private constructor(opened: OpenedEngine, dir: string, onClosing: (() => void) | undefined) {
    this.engine = opened.engine;
    this.stamp = opened.stamp;
    this.votes = opened.votes;
    this.dir = dir;
    this.#onClosing = onClosing;
  }

  /** Throws EngineError and RollbackError. */
  static async open(
    { name, durability, openEngine, onClosing, stamps }: EngineStoreOptions,
    folder: StoreFolder,
    onFailure: OnFailure,
  ): Promise<EngineStore> {
    const onError = (error: EngineError): void => onFailure(error, isCorruptionError(error));
    const openWatched = async (): Promise<Engine> => {
      return new WatchedEngine(await openEngine(name, durability, folder.dataDir), onError);
    };
    const opened = await stamps?.rollbacks.open({
      name: stamps.keyspace,
      folder,
      firstEpoch: stamps.firstEpoch,
      openEngine: openWatched,
      onRollback: (error) => onFailure(error, false),
    });
    return new EngineStore(opened ?? { engine: await openWatched() }, folder.dir, onClosing);
  }

  stop(): void {
    this.#onClosing?.();
  }

  async close(): Promise<void> {
    await this.stamp?.close();
    await this.engine.close();
  }
}

/**
 * An engine wrapper that reports the errors of reads and writes, besides passing them on.
 *
 * Hot path: a call that completes synchronously allocates nothing here, and a promise that several
 * writers share gets only one handler.
 */
export class WatchedEngine implements Engine {
  readonly name: Engine["name"];
  readonly supports: Engine["supports"];
  readonly durability: Engine["durability"];
  readonly #engine: Engine;
  readonly #overlapsGets: boolean;
  readonly #onFailure: (error: EngineError) => void;
  /** The promise of the last write. */
  #lastWrite: Promise<void> | undefined;

  /** `onFailure` may be called several times, and from within any engine call. */
  constructor(engine: Engine, onFailure: (error: EngineError) => void) {
    this.#engine = engine;
    this.#overlapsGets = canOverlapGets(engine);
    this.#onFailure = onFailure;
    this.name = engine.name;
    this.supports = engine.supports;
    this.durability = engine.durability;
  }

  /** Whether a write is visible to reads as soon as the call returns, before it is committed. */
  get showsWrites(): boolean {
    return this.#engine.showsWrites === true;
  }

  get(key: Uint8Array, snapshot?: Snapshot): MaybePromise<Uint8Array | undefined> {
    try {
      const found = this.#engine.get(key, snapshot);
      return found instanceof Promise ? found.catch(this.#fail) : found;
    } catch (error) {
      return this.#fail(error);
    }
  }

  getOverlapped(key: Uint8Array, snapshot?: Snapshot): MaybePromise<Uint8Array | undefined> {
    if (!this.#overlapsGets) return this.get(key, snapshot);
    try {
      const found = this.#engine.getOverlapped!(key, snapshot);
      return found instanceof Promise ? found.catch(this.#fail) : found;
    } catch (error) {
      return this.#fail(error);
    }
  }

  put(key: Uint8Array, value: Uint8Array): MaybePromise<void> {
    try {
      return this.#watchWrite(this.#engine.put(key, value));
    } catch (error) {
      return this.#fail(error);
    }
  }

  delete(key: Uint8Array): MaybePromise<void> {
    try {
      return this.#watchWrite(this.#engine.delete(key));
    } catch (error) {
      return this.#fail(error);
    }
  }

  batch(batch: Batch): MaybePromise<void> {
    try {
      return this.#watchWrite(this.#engine.batch(batch));
    } catch (error) {
      return this.#fail(error);
    }
  }

  getMany(
    keys: readonly Uint8Array[],
    snapshot?: Snapshot,
  ): MaybePromise<(Uint8Array | undefined)[]> {
    try {
      const found = this.#engine.getMany(keys, snapshot);
      return found instanceof Promise ? found.catch(this.#fail) : found;
    } catch (error) {
      return this.#fail(error);
    }
  }

  scan(options?: ScanOptions): Cursor {
    let cursor: Cursor;
    try {
      cursor = this.#engine.scan(options);
    } catch (error) {
      return this.#fail(error);
    }
    return {
      next: () => {
        try {
          const chunk = cursor.next();
          return chunk instanceof Promise ? chunk.catch(this.#fail) : chunk;
        } catch (error) {
          return this.#fail(error);
        }
      },
      close: () => cursor.close(),
    };
  }

  snapshot(): Snapshot {
    try {
      return this.#engine.snapshot();
    } catch (error) {
      return this.#fail(error);
    }
  }

  flush(): MaybePromise<void> {
    try {
      return this.#watchWrite(this.#engine.flush());
    } catch (error) {
      return this.#fail(error);
    }
  }

  compact(): Promise<void> {
    return this.#engine.compact().catch(this.#fail);
  }

  verify(): Promise<VerifyReport> {
    return this.#engine.verify();
  }

  checkpoint(dir: string): Promise<void> {
    return this.#engine.checkpoint(dir).catch(this.#fail);
  }

  stats(): EngineStats {
    return this.#engine.stats();
  }

  close(): Promise<void> {
    return this.#engine.close();
  }

  #watchWrite(written: MaybePromise<void>): MaybePromise<void> {
    if (written === undefined || written === this.#lastWrite) return written;
    this.#lastWrite = written;
    // Writers await the same promise, so they still receive the error.
    written.catch(this.#report);
    return written;
  }

  readonly #report = (error: unknown): void => {
    if (error instanceof EngineError) this.#onFailure(error);
  };

  readonly #fail = (error: unknown): never => {
    this.#report(error);
    throw error;
  };
}
