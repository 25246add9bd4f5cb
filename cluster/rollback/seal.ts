// Ties a stamp to the files of its engine. Whenever the stamp grows, a count is first saved among
// those files, so an older copy of them has a lower count, and a checkpoint has none.
//
// The count is not a record, which clients and earlier releases would see. The name of its files
// begins with LOCK, because every release leaves such files out when it compares or copies data.

import { EngineError } from "../../engines/errors.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { isEmptyFolder } from "../../engines/storage/folder.ts";
import { SlotFile } from "./slot-file.ts";

const SEAL_FILE = "LOCK-STAMP";

interface SealContent {
  readonly store: number;
  readonly count: number;
}

export class Seal {
  readonly #files: FileSystem;
  readonly #dir: string;
  readonly #file: SlotFile<SealContent>;

  /** @param dir the folder of the engine. Throws EngineError. */
  constructor(files: FileSystem, dir: string) {
    this.#files = files;
    this.#dir = dir;
    this.#file = new SlotFile(files, dir, SEAL_FILE);
  }

  /** Whether the engine's files were from before this count, or of another store, at the start. */
  isOlderThan({ store, count }: SealContent): boolean {
    const { loaded, isDamaged } = this.#file;
    return !isDamaged && (loaded?.store !== store || loaded.count < count);
  }

  /** Returns whether the content is durable. An engine without files gets no seal. */
  async trySave(content: SealContent): Promise<boolean> {
    try {
      if (this.#file.isAbsent && isEmptyFolder(this.#files, this.#dir)) return false;
      await this.#file.save(content);
      return true;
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
