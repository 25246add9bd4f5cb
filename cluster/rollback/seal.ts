// Ties a stamp to the files of its engine. Whenever the stamp grows, a count is first saved among
// those files, so an older copy of them has a lower count, and a checkpoint has none.
//
// The count is not a record, which clients and earlier releases would see.

import path from "node:path";
import { EngineError, ignoreIoErrors } from "../../engines/errors.ts";
import { isFolder } from "../../engines/storage/file-tree.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { isEmptyFolder, SEAL_NAME } from "../../engines/storage/folder.ts";
import { SlotFile } from "./slot-file.ts";

/** Native engines keep their files in this subfolder, which an operator may replace on its own. */
const NATIVE_FOLDER = "data";

interface SealContent {
  readonly store: number;
  readonly count: number;
}

export class Seal {
  readonly #files: FileSystem;
  readonly #dir: string;
  readonly #inner: SlotFile<SealContent>;
  readonly #outer: SlotFile<SealContent>;
  #target: SlotFile<SealContent> | undefined;

  /** @param dir the folder of the engine. Throws EngineError. */
  constructor(files: FileSystem, dir: string) {
    this.#files = files;
    this.#dir = dir;
    this.#outer = new SlotFile(files, dir, SEAL_NAME);
    this.#inner = new SlotFile(files, path.join(dir, NATIVE_FOLDER), SEAL_NAME);
  }

  /** Whether the engine's files were from before this count, or of another store, at the start. */
  isOlderThan({ store, count }: SealContent): boolean {
    const loaded = this.#inner.loaded ?? this.#outer.loaded;
    const isDamaged = this.#inner.isDamaged || this.#outer.isDamaged;
    return !isDamaged && (loaded?.store !== store || loaded.count < count);
  }

  /** Returns whether the content is durable. An engine without files gets no seal. */
  async trySave(content: SealContent): Promise<boolean> {
    try {
      ignoreIoErrors(() => {
        if (this.#target !== undefined || isEmptyFolder(this.#files, this.#dir)) return;
        const isNative = isFolder(this.#files, path.join(this.#dir, NATIVE_FOLDER));
        this.#target = isNative ? this.#inner : this.#outer;
      });
      await this.#target?.save(content);
      return this.#target !== undefined;
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      return false;
    }
  }
}

/** Gives a checkpoint a seal of no store, in case it is copied over the files of the engine. */
export async function sealCheckpoint(files: FileSystem, dir: string): Promise<void> {
  await new Seal(files, dir).trySave({ store: 0, count: 0 });
}
