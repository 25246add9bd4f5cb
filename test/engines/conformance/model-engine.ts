// A small, correct engine for testing the conformance suite itself, and variants of it that each
// have one bug that real stores have had. The state is a sorted in-memory model, and each write is
// appended as one record to a single log file.

import path from "node:path";
import type { OperationKind } from "../../../engines/conformance/cases/crash-plan.ts";
import { Model } from "../../../engines/conformance/model.ts";
import {
  type Batch,
  type Cursor,
  type Engine,
  type EngineEvent,
  type EngineHandle,
  type EngineModule,
  type EngineOptions,
  type EngineStats,
  KEY_BYTES_MAX,
  type ScanOptions,
  type Snapshot,
  VALUE_BYTES_MIN_SUPPORTED,
} from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { readSettings } from "../../../engines/options.ts";
import type { FolderLock } from "../../../engines/storage/filesystem.ts";
import { claimFolder } from "../../../engines/storage/folder.ts";
import { OwnedEngine } from "../../../engines/threads/owner.ts";
import type { Bug } from "./bugs.ts";
import { ModelLog, type Operation } from "./model-log.ts";
import { hasLeadingDeletedPage, SingleRecordChunk, selectRecords } from "./model-scan.ts";

const LOG_NAME = "writes.log";
const EMPTY = new Uint8Array(0);

interface ModelSnapshot extends Snapshot {
  readonly state: Model;
  isOpen: boolean;
}

export class ModelEngine implements Engine {
  readonly name: string;
  readonly durability: EngineOptions["durability"];
  /** A write is visible to reads as soon as the call returns, before it is acknowledged. */
  readonly showsWrites = true;
  readonly #module: EngineModule;
  readonly #options: EngineOptions;
  readonly #bug: Bug;
  readonly #lock: FolderLock | undefined;
  readonly #log: ModelLog;
  #state = new Model();
  #closed = false;
  /** Serves the requests of other threads, once the store has been shared. */
  #owned: OwnedEngine | undefined;
  #sharedPosition = 0;
  #writesThisTick = 0;
  /** Keys that were deleted since the store was opened, and not put again. */
  readonly #deleted = new Model();
  #userBytesWritten = 0;
  #lastEventId = 0;

  constructor(module: EngineModule, options: EngineOptions, bug: Bug) {
    const settings = bug === "unknown settings are ignored" ? {} : options.settings;
    readSettings(module.name, settings, {});
    this.name = module.name;
    this.durability = options.durability;
    this.#module = module;
    this.#options = options;
    this.#bug = bug;
    const { fileSystem, dir } = options;
    const identity = { engine: module.name, format: 1 };
    const errorIfMissing = options.errorIfMissing && bug !== "errorIfMissing creates a store";
    if (bug === "the folder is not locked" || bug === "any folder is accepted")
      fileSystem.makeDirSync(dir);
    if (bug === "any folder is accepted") this.#lock = fileSystem.lockSync(dir);
    else if (bug !== "the folder is not locked") {
      this.#lock = claimFolder(fileSystem, dir, identity, errorIfMissing);
    } else if (!fileSystem.existsSync(path.join(dir, "ENGINE"))) {
      claimFolder(fileSystem, dir, identity, errorIfMissing).release();
    }
    const file = fileSystem.openSync(path.join(dir, LOG_NAME), "write");
    if (bug !== "the folder is not synced") fileSystem.syncDirSync(dir);
    this.#log = new ModelLog(file, this.durability, bug);
    this.#log.replay((key, value) => {
      if (value === undefined) this.#state.delete(this.#toStoredKey(key));
      else this.#state.put(this.#toStoredKey(key), value);
    });
  }

  get supports() {
    return this.#module.supports;
  }

  get(key: Uint8Array, snapshot?: Snapshot): Uint8Array | undefined {
    this.#checkRecord(key);
    if (this.#bug === "the empty key reads as absent" && key.length === 0) return undefined;
    const state = (snapshot as ModelSnapshot | undefined)?.state ?? this.#state;
    const value = state.get(this.#toStoredKey(key));
    if (this.#bug === "an empty value reads as absent" && value?.length === 0) return undefined;
    return this.#bug === "get returns an internal buffer" ? value : value?.slice();
  }

  put(key: Uint8Array, value: Uint8Array): void | Promise<void> {
    this.#checkRecord(key, value);
    if (this.#bug === "only one write per tick is kept") {
      if (this.#writesThisTick++ > 0) return;
      queueMicrotask(() => {
        this.#writesThisTick = 0;
      });
    }
    if (this.#bug === "the caller's buffers are read late") {
      return Promise.resolve().then(() => this.#write([[key, value]]));
    }
    if (this.#bug === "a write becomes visible late") {
      const copy = [key.slice(), value.slice()] as const;
      return Promise.resolve().then(() => this.#write([copy]));
    }
    this.#write([[key, value]]);
  }

  delete(key: Uint8Array): void {
    this.#checkRecord(key);
    this.#write([[key, undefined]]);
  }

  batch(batch: Batch): void {
    this.#checkOpen();
    const operations: Operation[] = [];
    const atomic = this.#bug !== "a rejected batch is partly applied";
    batch.forEach((key, value) => {
      this.#checkRecord(key, value);
      if (!atomic) this.#write([[key.slice(), value?.slice()]]);
      operations.push([key.slice(), value?.slice()]);
    });
    if (this.#bug === "first write of a batch wins") operations.reverse();
    if (this.#bug === "batch is written in pieces") {
      for (const operation of operations) this.#write([operation]);
    } else if (atomic) this.#write(operations);
  }

  getMany(keys: readonly Uint8Array[], snapshot?: Snapshot): (Uint8Array | undefined)[] {
    this.#checkOpen();
    return keys.map((key) => this.get(key, snapshot));
  }

  scan(options: ScanOptions = {}): Cursor {
    this.#checkOpen();
    const copiedOptions: Record<string, unknown> = { ...options };
    for (const side of ["gt", "gte", "lt", "lte"]) {
      const bound = copiedOptions[side] as Uint8Array | undefined;
      if (bound !== undefined) copiedOptions[side] = bound.slice();
    }
    const state = (options.snapshot as ModelSnapshot | undefined)?.state ?? this.#state;
    const isLive = options.snapshot === undefined;
    const copy = state.copy();
    const stopsAtDeletedPage = this.#bug === "a page of deleted keys ends the scan" && isLive;
    if (stopsAtDeletedPage && hasLeadingDeletedPage(copy, this.#deleted, copiedOptions))
      copiedOptions.limit = 0;
    let records = isLive ? undefined : selectRecords(this.#bug, copy, copiedOptions);
    if (this.#bug !== "cursor takes its view at the first read") {
      records ??= selectRecords(this.#bug, copy, copiedOptions);
    }
    let at = 0;
    this.#sharedPosition = 0;
    return {
      next: () => {
        this.#checkOpen();
        const hasLostSnapshot = (options.snapshot as ModelSnapshot | undefined)?.isOpen === false;
        // The contract allows this refusal, and the built-in engines cover the other choice.
        if (hasLostSnapshot && this.#bug !== "a cursor loses its closed snapshot") {
          throw new EngineError("ENGINE_CLOSED", "the snapshot is closed");
        }
        if (hasLostSnapshot || (this.#bug === "cursor sees later writes" && isLive)) {
          records = selectRecords(this.#bug, this.#state, copiedOptions);
        }
        records ??= selectRecords(this.#bug, this.#state, copiedOptions);
        if (this.#bug === "cursors share their position") at = this.#sharedPosition++;
        const record = records[at++];
        if (record === undefined) return undefined;
        const hasValue = options.keysOnly !== true || this.#bug === "keysOnly returns values";
        return new SingleRecordChunk(record.key.slice(), hasValue ? record.value.slice() : EMPTY);
      },
      close: () => {
        records = [];
      },
    };
  }

  snapshot(): ModelSnapshot {
    this.#checkOpen();
    const isLive = this.#bug === "snapshot sees later writes";
    return {
      state: isLive ? this.#state : this.#state.copy(),
      isOpen: true,
      close() {
        this.isOpen = false;
      },
    };
  }

  flush(): void {
    this.#checkOpen();
    this.#emit("begin");
    this.#log.flush();
    if (this.#bug !== "an event never ends") this.#emit("end");
    if (this.#bug === "an event ends twice") this.#emit("end");
  }

  share(): EngineHandle {
    this.#owned ??= new OwnedEngine(this, this.#options);
    return this.#owned.handle;
  }

  async compact(): Promise<void> {
    this.#checkOpen();
    if (this.#bug === "compact drops a key") {
      const [first] = this.#state.records;
      if (first !== undefined) this.#state.delete(first.key);
    }
    this.#log.replaceAll(this.#state.records.map(({ key, value }) => [key, value]));
  }

  async verify() {
    this.#checkOpen();
    const problem = { file: this.#log.file.path, offset: 0, message: "a false problem" };
    return {
      filesChecked: 1,
      recordsChecked: this.#state.size,
      bytesChecked: this.#log.sizeBytes,
      problems: this.#bug === "verify reports false problems" ? [problem] : [],
    };
  }

  async checkpoint(dir: string): Promise<void> {
    this.#checkOpen();
    const copy = new ModelEngine(this.#module, { ...this.#options, dir }, "none");
    for (const { key, value } of this.#state.records) copy.put(key, value);
    await copy.close();
    if (this.#bug === "checkpoint loses its log file") {
      await Promise.resolve();
      this.#options.fileSystem.removeSync(path.join(dir, LOG_NAME));
    }
  }

  stats(): EngineStats {
    const stats = { keys: this.#state.size, userBytesWritten: this.#userBytesWritten };
    if (this.#bug === "stats has an unknown field") return Object.assign(stats, { tables: 3 });
    if (this.#bug === "stats reports 0 for an unknown value") return { ...stats, diskBytes: 0 };
    return this.#bug === "a counter decreases" ? { ...stats, syncs: 10 - this.#state.size } : stats;
  }

  async close(): Promise<void> {
    if (this.#closed) {
      if (this.#bug === "close throws the second time") throw new Error("closed twice");
      return;
    }
    this.#closed = true;
    await this.#owned?.close();
    this.#log.close();
    if (this.#bug !== "lock is not released") this.#lock?.release();
  }

  #emit(phase: EngineEvent["phase"]): void {
    if (phase === "begin") this.#lastEventId++;
    this.#options.onEvent({ kind: "flush", phase, id: this.#lastEventId });
  }

  #checkOpen(): void {
    if (this.#closed && this.#bug !== "calls succeed after close") {
      throw new EngineError("ENGINE_CLOSED", "closed");
    }
  }

  #checkRecord(key: Uint8Array, value: Uint8Array = EMPTY): void {
    this.#checkOpen();
    const isLongKey = key.length > KEY_BYTES_MAX && this.#bug !== "oversized keys are truncated";
    if (isLongKey || value.length > VALUE_BYTES_MIN_SUPPORTED) {
      throw new EngineError("ENGINE_LIMIT", "too long");
    }
  }

  /** Returns the key in the form in which it is stored. */
  #toStoredKey(key: Uint8Array): Uint8Array {
    if (this.#bug === "oversized keys are truncated") return key.slice(0, KEY_BYTES_MAX);
    if (this.#bug !== "keys are stored as UTF-8 strings") return key;
    return new TextEncoder().encode(new TextDecoder().decode(key));
  }

  #write(operations: readonly Operation[]): void {
    const kind = this.#classify(operations);
    for (const [key, value] of operations) {
      this.#apply(this.#toStoredKey(key), value);
      this.#userBytesWritten += key.length + (value?.length ?? 0);
    }
    if (this.#owned !== undefined && this.#bug === "writes to a shared store are not logged")
      return;
    this.#log.write(operations, this.#state.size, kind);
  }

  #classify(operations: readonly Operation[]): OperationKind {
    if (operations.length !== 1) return "a batch";
    const [key, value] = operations[0]!;
    if (value === undefined) return "a delete";
    const old = this.#state.get(key);
    if (old === undefined) return "a put";
    return `an overwrite of ${old.length === value.length ? "the same" : "another"} length`;
  }

  #apply(key: Uint8Array, value: Uint8Array | undefined): void {
    if (value === undefined) {
      this.#state.delete(key);
      this.#deleted.put(key, EMPTY);
      return;
    }
    this.#state.put(key, value);
    this.#deleted.delete(key);
    if (this.#bug !== "the caller's buffers are not copied") return;
    const records = this.#state.records as { key: Uint8Array; value: Uint8Array }[];
    const at = records.findIndex((record) => record.value.length === value.length);
    if (at >= 0) records[at] = { key: records[at]!.key, value };
  }
}
