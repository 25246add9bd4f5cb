// The directory entries of a MemoryDisk: the kernel's view, and the state on the device.
//
// Steps of `losePower`, for each change that is not on the device yet, in order:
//  1. The change is lost if an earlier change to one of its names, or to a folder above them, was
//     lost, because a journal preserves their order.
//  2. Otherwise it is lost at random. A rename is a single change: the file keeps either the old
//     name or the new one.
// Finally, the content of every lost folder is lost as well, even if it was durable.
//
// Invariants:
//  I1. The kernel's names are the device's with all pending changes applied, in order.
//  I2. A folder is never renamed or removed. The root always exists, and is durable.
//  I3. Every name is in the list of its folder.

import assert from "node:assert";
import path from "node:path";
import { createSystemError } from "./memory-faults.ts";
import type { MemoryFile, RandomLike } from "./memory-file.ts";

/** A creation has no `from`, a removal no `to`, and a new folder no `file` (I2). */
interface NameChange {
  readonly from: string | undefined;
  readonly to: string | undefined;
  readonly file: MemoryFile | undefined;
}

const ROOT = path.resolve("/");

export class MemoryNames {
  readonly #live = new Map<string, MemoryFile>();
  readonly #durable = new Map<string, MemoryFile>();
  readonly #durableFolders = new Set([ROOT]);
  #pending: NameChange[] = [];
  /** I3: the names of files and folders in each folder, by its path. */
  readonly #folders = new Map<string, Set<string>>([[ROOT, new Set()]]);
  /** The bytes of the file that was removed last, whose blocks are reused next. */
  freed: Uint8Array | undefined;

  /** Adds a file that is already durable. */
  addDurable(filePath: string, file: MemoryFile): void {
    const dir = path.dirname(filePath);
    if (this.makeFolder(dir)) {
      for (let at = dir; at !== ROOT; at = path.dirname(at)) this.sync(path.dirname(at));
    }
    this.#live.set(filePath, file);
    this.#durable.set(filePath, file);
    this.#addToFolder(filePath);
  }

  file(filePath: string): MemoryFile | undefined {
    return this.#live.get(filePath);
  }

  isFolder(dir: string): boolean {
    return this.#folders.has(dir);
  }

  /** Returns the names in the folder, sorted; empty if it is absent. */
  list(dir: string): string[] {
    return [...(this.#folders.get(dir) ?? [])].sort();
  }

  entries(): ReadonlyMap<string, MemoryFile> {
    return this.#live;
  }

  /** Returns the total size of all files that have not been removed. */
  usedBytes(): number {
    let used = 0;
    for (const file of this.#live.values()) used += file.sizeBytes;
    return used;
  }

  /** Creates the folder and its parents. Returns false if it exists. */
  makeFolder(dir: string): boolean {
    if (this.#folders.has(dir)) return false;
    if (this.#live.has(dir)) throw createSystemError("EEXIST", dir);
    this.makeFolder(path.dirname(dir));
    this.#addToFolder(dir);
    this.#folders.set(dir, new Set());
    this.#pending.push({ from: undefined, to: dir, file: undefined });
    return true;
  }

  create(filePath: string, file: MemoryFile): void {
    assert(!this.#live.has(filePath), "a file must be created under an unused name");
    this.#change({ from: undefined, to: filePath, file });
  }

  /** Renames `from`, which must exist, and replaces `to`. */
  rename(from: string, to: string): void {
    if (from === to) return;
    const file = this.#live.get(from);
    assert(file !== undefined, "a file must exist when it is renamed");
    this.#change({ from, to, file });
  }

  remove(filePath: string): void {
    const file = this.#live.get(filePath);
    if (file === undefined) return;
    this.#change({ from: filePath, to: undefined, file });
  }

  /**
   * Makes the folder's pending entry changes durable, along with the changes that they depend on.
   * This excludes the creation of the folder itself, which is an entry in its parent.
   */
  sync(dir: string): void {
    const isHere = (name: string | undefined) => name !== undefined && path.dirname(name) === dir;
    const needed = new Set<string>();
    const synced = new Set<NameChange>();
    for (const change of this.#pending.toReversed()) {
      const { from, to } = change;
      const isNeeded = needed.has(from ?? "") || needed.has(to ?? "");
      if (!isNeeded && !isHere(from) && !isHere(to)) continue;
      synced.add(change);
      for (const name of [from, to]) if (name !== undefined) needed.add(name);
    }
    for (const change of this.#pending) if (synced.has(change)) this.#makeDurable(change);
    this.#pending = this.#pending.filter((change) => !synced.has(change));
  }

  /** Simulates a power failure. Without `random`, only durable names survive. */
  losePower(random?: RandomLike): void {
    // Each pending change survives with a probability of `keptQuarters` / 4.
    const keptQuarters = random === undefined ? 0 : random.nextBelow(5);
    const lost = new Set<string>();
    for (const change of this.#pending) {
      const names = [change.from, change.to].filter((name) => name !== undefined);
      const dependsOnLost = names.some((name) => hasPathOrAncestor(lost, name));
      if (!dependsOnLost && random !== undefined && random.nextBelow(4) < keptQuarters) {
        this.#makeDurable(change);
      } else for (const name of names) lost.add(name);
    }
    this.#pending = [];
    this.#reloadFromDevice();
  }

  /** Resets the kernel's names to those that can be reached on the device. */
  #reloadFromDevice(): void {
    this.#live.clear();
    this.#folders.clear();
    this.#folders.set(ROOT, new Set());
    // Sorted by length, parents come before their subfolders.
    for (const dir of [...this.#durableFolders].sort((a, b) => a.length - b.length)) {
      if (!this.#folders.has(path.dirname(dir))) this.#durableFolders.delete(dir);
      else if (dir !== ROOT) {
        this.#folders.set(dir, new Set());
        this.#addToFolder(dir);
      }
    }
    for (const [name, file] of this.#durable) {
      if (!this.#folders.has(path.dirname(name))) this.#durable.delete(name);
      else {
        this.#live.set(name, file);
        this.#addToFolder(name);
      }
    }
  }

  /** Makes the change durable. */
  #makeDurable(change: NameChange): void {
    const { to, file } = change;
    if (file !== undefined) apply(this.#durable, change, file);
    else if (to !== undefined) this.#durableFolders.add(to);
  }

  /** Applies a change to the kernel's names, and keeps it as pending (I1). */
  #change(change: NameChange & { readonly file: MemoryFile }): void {
    const { from, to, file } = change;
    const freed = to === undefined ? file : this.#live.get(to);
    if (freed !== undefined && freed.sizeBytes > 0) this.freed = freed.share();
    apply(this.#live, change, file);
    this.#pending.push(change);
    if (from !== undefined) this.#removeFromFolder(from);
    if (to !== undefined) this.#addToFolder(to);
  }

  #addToFolder(name: string): void {
    const folder = this.#folders.get(path.dirname(name));
    assert(folder !== undefined, "I3: the parent folder of a directory entry must exist");
    folder.add(path.basename(name));
  }

  #removeFromFolder(filePath: string): void {
    this.#folders.get(path.dirname(filePath))?.delete(path.basename(filePath));
  }
}

function apply(names: Map<string, MemoryFile>, { from, to }: NameChange, file: MemoryFile): void {
  if (from !== undefined) {
    assert(names.get(from) === file, "I1: a file must exist when it is renamed or removed");
    names.delete(from);
  }
  if (to !== undefined) names.set(to, file);
}

/** Returns whether the set has the name, or a folder above it. */
function hasPathOrAncestor(names: ReadonlySet<string>, name: string): boolean {
  for (let at = name; at !== ROOT; at = path.dirname(at)) if (names.has(at)) return true;
  return false;
}
