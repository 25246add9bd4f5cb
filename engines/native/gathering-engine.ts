// The write path for stores that commit transactions synchronously: either one transaction per
// write, or one transaction for all writes of an event-loop tick.

import { WriteBatch } from "../batch.ts";
import { type BatchSize, canAppend, getSafeBatchSize } from "../batch-limits.ts";
import type { Batch, EngineModule, EngineOptions, MaybePromise, Snapshot } from "../engine.ts";
import {
  MicrotaskGroupCommit,
  mustGuardFromStart,
  NativeEngine,
  type NativeFolder,
  sharesCommits,
} from "./native-engine.ts";

export abstract class GatheringEngine extends NativeEngine {
  readonly #groupCommit: MicrotaskGroupCommit | undefined;
  readonly #gathered = new WriteBatch();
  readonly #gatheredMax: BatchSize;
  readonly #isScratch: boolean;
  /**
   * Whether commits at `os` durability must sync enough that a power loss cannot destroy data that
   * was already flushed. True after the first flush and in an existing store, except in a scratch
   * (disposable) store.
   */
  protected isGuarded: boolean;

  constructor(
    module: Pick<EngineModule, "name" | "supports">,
    options: EngineOptions,
    folder: NativeFolder,
    gathers = sharesCommits(options),
  ) {
    super(module, options, folder);
    this.#groupCommit = gathers
      ? new MicrotaskGroupCommit(() => this.#commitGathered())
      : undefined;
    this.#gatheredMax = getSafeBatchSize(module.supports);
    this.#isScratch = options.scratch === true;
    this.isGuarded = mustGuardFromStart(options, folder);
    // These stores sync their files, but not the directory.
    this.fileSystem.syncDirSync(this.dataDir);
  }

  /** Protects flushed data from later writes. At `os` durability, `syncStore` calls this first. */
  protected guardFlushed(): void {
    if (this.isGuarded || this.#isScratch) return;
    this.onGuarded();
    this.isGuarded = true;
  }

  /** Called when `isGuarded` becomes true. */
  protected onGuarded(): void {}

  /** Commits one put synchronously, at the engine's durability level. */
  protected abstract commitPut(key: Uint8Array, value: Uint8Array): void;
  protected abstract commitDelete(key: Uint8Array): void;
  /** Commits a non-empty batch in one transaction, which is rolled back if it throws. */
  protected abstract commitBatch(batch: Batch): void;
  /** Returns a copy of the value, or undefined. */
  protected abstract read(key: Uint8Array, snapshot?: Snapshot): Uint8Array | undefined;

  get(key: Uint8Array, snapshot?: Snapshot): Uint8Array | undefined {
    this.checkKey(key);
    let value: Uint8Array | undefined;
    try {
      value = this.read(key, snapshot);
    } catch (error) {
      throw this.toEngineError(error, "get");
    }
    if (value !== undefined) this.userBytesRead += key.length + value.length;
    return value;
  }

  getMany(keys: readonly Uint8Array[], snapshot?: Snapshot): (Uint8Array | undefined)[] {
    this.assertOpen();
    return keys.map((key) => this.get(key, snapshot));
  }

  put(key: Uint8Array, value: Uint8Array): MaybePromise<void> {
    this.checkAndCountWrite(key, value);
    if (this.#groupCommit !== undefined && this.#makeSpace(1, key.length + value.length)) {
      this.#gathered.put(key, value);
      return this.#groupCommit.join();
    }
    try {
      this.commitPut(key, value);
    } catch (error) {
      throw this.toWriteError(error, "put");
    }
    return undefined;
  }

  delete(key: Uint8Array): MaybePromise<void> {
    this.checkKey(key);
    this.userBytesWritten += key.length;
    if (this.#groupCommit !== undefined && this.#makeSpace(1, key.length)) {
      this.#gathered.delete(key);
      return this.#groupCommit.join();
    }
    try {
      this.commitDelete(key);
    } catch (error) {
      throw this.toWriteError(error, "delete");
    }
    return undefined;
  }

  batch(batch: Batch): MaybePromise<void> {
    this.checkAndCountBatch(batch);
    if (batch.count === 0) return undefined;
    if (this.#groupCommit !== undefined && this.#makeSpace(batch.count, batch.byteLength)) {
      batch.forEach(this.#gather);
      return this.#groupCommit.join();
    }
    this.#commit(batch);
    return undefined;
  }

  /** Commits the pending writes of this tick, so that a scan or a snapshot sees them. */
  protected commitPending(): void {
    this.#groupCommit?.settle();
  }

  /**
   * Commits the gathered writes if further ones do not fit beside them. Returns false if these must
   * be committed alone, so that the engine's refusal fails no other call.
   */
  #makeSpace(count: number, bytes: number): boolean {
    if (canAppend(this.#gathered, count, bytes, this.#gatheredMax)) return true;
    this.commitPending();
    return canAppend(this.#gathered, count, bytes, this.#gatheredMax);
  }

  #commit(batch: Batch): void {
    try {
      this.commitBatch(batch);
    } catch (error) {
      throw this.toWriteError(error, "batch");
    }
  }

  #commitGathered(): void {
    try {
      this.#commit(this.#gathered);
    } finally {
      this.#gathered.clear();
    }
  }

  readonly #gather = (key: Uint8Array, value: Uint8Array | undefined): void => {
    if (value === undefined) this.#gathered.delete(key);
    else this.#gathered.put(key, value);
  };
}
