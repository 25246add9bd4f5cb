// Syncs the log of a memtable in the background while it fills. A full log is synced on the thread
// of the writer (`LogWriter.seal`), which serves nothing meanwhile: this leaves it little to do.
//
// A sync begins at half of the capacity, and again whenever half of the rest is used. It promises
// nothing, so no writer waits for it. It has a descriptor of its own: Linux reports a failed write
// to each descriptor, so the syncs of the writer do not miss an error that this one gets.
//
// Invariants:
//  I1. At most one sync runs.
//  I2. A failed sync ends all writes, as one of the writer does.

import assert from "node:assert";
import type { EngineOptions } from "../engine.ts";
import { type EngineError, ignoreIoErrors, ioError } from "../errors.ts";
import type { File } from "../storage/filesystem.ts";

/** The sync of so few bytes takes hardly longer than that of none. */
const REST_BYTES_MIN = 512 * 1024;

/** Whether full logs are synced, and commits have not done that before. */
export function wantsSyncAhead({ durability, scratch }: EngineOptions): boolean {
  return durability === "os" && scratch !== true;
}

export class SyncAhead {
  /** The offset in the log from which `start` is due. */
  dueOffset = Number.POSITIVE_INFINITY;
  readonly #open: (path: string) => File;
  readonly #onFailure: (error: EngineError) => void;
  #path = "";
  #capacityBytes = 0;
  #syncing: Promise<void> | undefined;

  constructor(open: (path: string) => File, onFailure: (error: EngineError) => void) {
    this.#open = open;
    this.#onFailure = onFailure;
  }

  /** Resolves when no sync runs. It never rejects. */
  async settled(): Promise<void> {
    await this.#syncing;
  }

  /** Goes on with another log. */
  enter(path: string, capacityBytes: number): void {
    this.#path = path;
    this.#capacityBytes = capacityBytes;
    this.#planFrom(0);
  }

  /** Starts a sync unless one runs (I1). `endOffset` is the end of the log. */
  start(endOffset: number): void {
    this.#planFrom(endOffset);
    if (this.#syncing !== undefined) return;
    // Without a descriptor the writer syncs all of it.
    ignoreIoErrors(() => this.#sync(this.#open(this.#path)));
  }

  #planFrom(offset: number): void {
    const restBytes = Math.floor((this.#capacityBytes - offset) / 2);
    this.dueOffset = restBytes < REST_BYTES_MIN ? Number.POSITIVE_INFINITY : offset + restBytes;
  }

  #sync(file: File): void {
    assert(this.#syncing === undefined, "I1: one sync at a time");
    this.#syncing = file
      .sync()
      .catch((cause) => this.#onFailure(ioError(cause, `cannot sync ${file.path}`, file.path)))
      .finally(() => {
        this.#syncing = undefined;
        ignoreIoErrors(() => file.closeSync());
      });
  }
}
