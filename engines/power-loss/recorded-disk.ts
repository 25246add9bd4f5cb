// Replays a recording of file system changes, and computes the files that remain after a power
// loss.
//
// The model guarantees only what fsync(2) does, plus an ordering of directory operations:
//  - A file keeps the content that it had when its last completed sync began. Each sector written
//    later holds the old content, the new content, or a mixture (MemoryFile).
//  - Directory operations (create, rename, remove) are applied in call order, as in the journals of
//    ext4 and XFS, and a prefix of them survives. The prefix extends at least to the last operation
//    in a synced directory. Many file systems also persist a file's name when the file is synced,
//    but the model does not rely on that.
//  - A write through an O_DSYNC descriptor counts as a sync of the entire file, because lmdb syncs
//    the rest of the file just before such a write.

import path from "node:path";
import { MemoryFile, type RandomLike } from "../storage/memory-disk/memory-file.ts";

interface NameChange {
  readonly from: string | undefined;
  readonly to: string | undefined;
  readonly file: MemoryFile;
}

class RecordedDisk {
  readonly #files = new Map<string, MemoryFile>();
  readonly #changes: NameChange[] = [];
  /** The number of directory operations that are durable. */
  #durableChanges = 0;
  /**
   * The state that each sync will make durable, by the number of the sync: a count of directory
   * operations, and a version of the file's content.
   */
  readonly #syncs = new Map<number, { readonly changes: number; readonly version: number }>();

  constructor(events: Iterable<DiskEvent>) {
    for (const event of events) this.#apply(event);
  }

  #apply(event: DiskEvent): void {
    const file = this.#files.get(event.file);
    switch (event.kind) {
      case "open":
        if (file === undefined) this.#change(undefined, event.file, new MemoryFile());
        break;
      case "write": {
        const { bytes, position } = event;
        file?.write(bytes, 0, bytes.length, position ?? file.sizeBytes);
        break;
      }
      case "truncate":
        file?.truncate(event.sizeBytes);
        break;
      case "remove":
        if (file !== undefined) this.#change(event.file, undefined, file);
        break;
      case "rename":
        if (file !== undefined) this.#change(event.file, event.to, file);
        break;
      case "sync-begin":
        this.#syncs.set(event.sync, {
          changes: file === undefined ? this.#countChangesThrough(event.file) : 0,
          version: file?.beginSync() ?? 0,
        });
        break;
      case "sync-end": {
        const { changes, version } = this.#syncs.get(event.sync)!;
        this.#durableChanges = Math.max(this.#durableChanges, changes);
        file?.endSync(version);
      }
    }
  }

  losePower(random: RandomLike): Map<string, Uint8Array> {
    const unsyncedCount = this.#changes.length - this.#durableChanges;
    const kept = this.#durableChanges + random.nextBelow(unsyncedCount + 1);
    const surviving = new Map<string, MemoryFile>();
    for (const { from, to, file } of this.#changes.slice(0, kept)) {
      if (from !== undefined) surviving.delete(from);
      if (to !== undefined) surviving.set(to, file);
    }
    // `share` returns a view of a file's content that later writes do not change.
    const files = new Map<string, Uint8Array>();
    for (const [name, file] of surviving) {
      file.losePower(random);
      files.set(name, file.share());
    }
    return files;
  }

  /** Returns the files as they are in the page cache, including unsynced changes. */
  files(): Map<string, Uint8Array> {
    return new Map([...this.#files].map(([name, file]) => [name, file.share()]));
  }

  /** Returns the number of directory operations up to and including the last one in `dir`. */
  #countChangesThrough(dir: string): number {
    const isIn = (name: string | undefined) =>
      name !== undefined && path.join(dir, path.basename(name)) === path.normalize(name);
    return this.#changes.findLastIndex(({ from, to }) => isIn(from) || isIn(to)) + 1;
  }

  #change(from: string | undefined, to: string | undefined, file: MemoryFile): void {
    this.#changes.push({ from, to, file });
    if (from !== undefined) this.#files.delete(from);
    if (to !== undefined) this.#files.set(to, file);
  }
}

/**
 * Returns the files, by path, that remain if power is lost after these events. The directory is
 * assumed to start empty. The same random stream produces the same files.
 */
export function computeFilesAfterPowerLoss(
  events: Iterable<DiskEvent>,
  random: RandomLike,
): Map<string, Uint8Array> {
  return new RecordedDisk(events).losePower(random);
}

/** Returns the files, by path, that remain if the process is killed after these events. */
export function computeFilesAfterKill(events: Iterable<DiskEvent>): Map<string, Uint8Array> {
  return new RecordedDisk(events).files();
}

/** A change, or the start or end of a sync. Paths are relative to the recorded directory. */
export type DiskEvent =
  | { readonly kind: "open"; readonly file: string }
  | {
      readonly kind: "write";
      readonly file: string;
      readonly bytes: Uint8Array;
      /** Undefined appends at the end of the file. */
      readonly position: number | undefined;
    }
  | { readonly kind: "truncate"; readonly file: string; readonly sizeBytes: number }
  | { readonly kind: "remove"; readonly file: string }
  | { readonly kind: "rename"; readonly file: string; readonly to: string }
  /** The start of a file or directory sync. The matching end event has the same `sync` number. */
  | { readonly kind: "sync-begin"; readonly file: string; readonly sync: number }
  | { readonly kind: "sync-end"; readonly file: string; readonly sync: number };
