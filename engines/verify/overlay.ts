// A copy-on-write file system: it reads the files of a base file system, and keeps all changes in
// memory.
//
// An engine that opens a folder recovers it: it truncates torn tails and removes leftovers of a
// crash. With an overlay it changes nothing on disk, and the changes can be examined.
//
// Invariants:
//  I1. The base is never written; its folder is locked if it has a lock file.
//  I2. A byte comes from the page in memory if there is one, else from the base below `baseBytes`,
//      else it is 0. Nothing is read beyond `sizeBytes`.
//  I3. `#entries` overrides the base for the paths in it.

import path from "node:path";
import { openCached } from "../storage/file-cache.ts";
import {
  type File,
  type FileSystem,
  type FolderLock,
  LOCK_NAME,
  type OpenMode,
  withFile,
} from "../storage/filesystem.ts";

const PAGE_BYTES = 4096;

interface Content {
  /** The underlying file of the base; undefined for a new file. */
  readonly base: File | undefined;
  /** The number of bytes of the base that are still valid. */
  baseBytes: number;
  sizeBytes: number;
  readonly pages: Map<number, Uint8Array>;
}

/** A change that would have been made to the base. */
export interface OverlayChange {
  readonly kind: "changed" | "replaced" | "removed" | "created";
  readonly file: string;
  /** The size of the file in the base; 0 if it does not exist there. */
  readonly sizeBytes: number;
  /** The length of the prefix that was never truncated; everything after it may be new. */
  readonly keptBytes: number;
}

export class OverlayFileSystem implements FileSystem {
  readonly #base: FileSystem;
  readonly #onRead: (file: string, position: number, length: number) => void;
  readonly #entries = new Map<string, Content | undefined>();
  readonly #folders = new Set<string>();
  readonly #opened: File[] = [];

  /**
   * `onRead` is called for each range read from the base, with the number of bytes actually read.
   */
  constructor(
    base: FileSystem,
    onRead: (file: string, position: number, length: number) => void = () => {},
  ) {
    this.#base = base;
    this.#onRead = onRead;
  }

  /** Returns the differences from the base, sorted by path. */
  listChanges(): OverlayChange[] {
    const changes: OverlayChange[] = [];
    for (const [file, content] of this.#entries) {
      const existed = this.#base.existsSync(file);
      const sizeBytes = existed ? this.#baseSize(file) : 0;
      const isSame = content?.base?.path === file;
      const keptBytes = isSame ? content.baseBytes : 0;
      const add = (kind: OverlayChange["kind"]): void => {
        changes.push({ kind, file, sizeBytes, keptBytes });
      };
      if (content === undefined) {
        if (existed) add("removed");
      } else if (!existed) add("created");
      else if (!isSame) add("replaced");
      else if (content.pages.size > 0 || content.sizeBytes !== sizeBytes) add("changed");
    }
    return changes.sort((a, b) => (a.file < b.file ? -1 : 1));
  }

  /** Closes the files of the base. The overlay cannot be used afterwards. */
  close(): void {
    for (const file of this.#opened) file.closeSync();
  }

  openSync(filePath: string, mode: OpenMode): File {
    const found = this.#findContent(filePath);
    if (found === undefined && mode === "read") throw createOverlayError("ENOENT", filePath);
    if (found !== undefined && mode === "create") throw createOverlayError("EEXIST", filePath);
    const content = found ?? this.#create(filePath);
    return new OverlayFile(filePath, content, this.#onRead);
  }

  listSync(dir: string): string[] {
    const names = new Set(this.#base.listSync(dir));
    for (const [file, content] of this.#entries) {
      if (path.dirname(file) !== path.resolve(dir)) continue;
      if (content === undefined) names.delete(path.basename(file));
      else names.add(path.basename(file));
    }
    return [...names].sort();
  }

  existsSync(filePath: string): boolean {
    const file = path.resolve(filePath);
    if (this.#entries.has(file)) return this.#entries.get(file) !== undefined;
    return this.#folders.has(file) || this.#base.existsSync(file);
  }

  makeDirSync(dir: string): void {
    if (!this.#base.existsSync(dir)) this.#folders.add(path.resolve(dir));
  }

  renameSync(from: string, to: string): void {
    const content = this.#findContent(from);
    if (content === undefined) throw createOverlayError("ENOENT", from);
    this.#entries.set(path.resolve(from), undefined);
    this.#entries.set(path.resolve(to), content);
  }

  removeSync(filePath: string): void {
    if (this.existsSync(filePath)) this.#entries.set(path.resolve(filePath), undefined);
  }

  syncDirSync(_dir: string): void {}

  readFileSync(filePath: string): Uint8Array {
    const file = this.openSync(filePath, "read");
    const bytes = new Uint8Array(file.sizeSync());
    file.readSync(bytes, 0, bytes.length, 0);
    return bytes;
  }

  bootId(): number {
    return this.#base.bootId?.() ?? 0;
  }

  /** Locks the folder if it has a lock file; otherwise it is not in use (I1). */
  lockSync(dir: string): FolderLock {
    if (this.#base.existsSync(path.join(dir, LOCK_NAME))) return this.#base.lockSync(dir);
    return { release: () => {} };
  }

  /** The current file at the path (I3); undefined when there is none. */
  #findContent(filePath: string): Content | undefined {
    const file = path.resolve(filePath);
    if (this.#entries.has(file)) return this.#entries.get(file);
    if (!this.#base.existsSync(file)) return undefined;
    const base = openCached(this.#base, file, "read");
    this.#opened.push(base);
    const sizeBytes = base.sizeSync();
    const content = { base, baseBytes: sizeBytes, sizeBytes, pages: new Map() };
    this.#entries.set(file, content);
    return content;
  }

  #create(filePath: string): Content {
    const content = { base: undefined, baseBytes: 0, sizeBytes: 0, pages: new Map() };
    this.#entries.set(path.resolve(filePath), content);
    return content;
  }

  #baseSize(file: string): number {
    return withFile(this.#base, file, "read", (opened) => opened.sizeSync());
  }
}

class OverlayFile implements File {
  readonly path: string;
  readonly #content: Content;
  readonly #onRead: (file: string, position: number, length: number) => void;

  constructor(
    filePath: string,
    content: Content,
    onRead: (file: string, position: number, length: number) => void,
  ) {
    this.path = filePath;
    this.#content = content;
    this.#onRead = onRead;
  }

  readSync(buffer: Uint8Array, offset: number, length: number, position: number): number {
    const { pages, sizeBytes } = this.#content;
    const readBytes = Math.max(0, Math.min(length, sizeBytes - position));
    if (pages.size === 0) {
      this.#readBase(buffer, offset, readBytes, position);
      return readBytes;
    }
    for (let done = 0; done < readBytes;) {
      const at = position + done;
      const page = pages.get(Math.floor(at / PAGE_BYTES));
      const inPage = at % PAGE_BYTES;
      const count = Math.min(readBytes - done, PAGE_BYTES - inPage);
      if (page === undefined) this.#readBase(buffer, offset + done, count, at);
      else buffer.set(page.subarray(inPage, inPage + count), offset + done);
      done += count;
    }
    return readBytes;
  }

  async read(buffer: Uint8Array, offset: number, length: number, position: number) {
    const { base, pages, baseBytes } = this.#content;
    if (base === undefined || pages.size > 0 || position + length > baseBytes) {
      return this.readSync(buffer, offset, length, position);
    }
    const count = await base.read(buffer, offset, length, position);
    this.#onRead(base.path, position, count);
    return count;
  }

  writeSync(buffer: Uint8Array, offset: number, length: number, position: number): void {
    const { pages } = this.#content;
    for (let done = 0; done < length;) {
      const at = position + done;
      const number = Math.floor(at / PAGE_BYTES);
      const inPage = at % PAGE_BYTES;
      const count = Math.min(length - done, PAGE_BYTES - inPage);
      let page = pages.get(number);
      if (page === undefined) {
        page = new Uint8Array(PAGE_BYTES);
        this.#readBase(page, 0, PAGE_BYTES, number * PAGE_BYTES);
        pages.set(number, page);
      }
      page.set(buffer.subarray(offset + done, offset + done + count), inPage);
      done += count;
    }
    this.#content.sizeBytes = Math.max(this.#content.sizeBytes, position + length);
  }

  syncSync(): void {}

  async sync(): Promise<void> {}

  truncateSync(sizeBytes: number): void {
    const content = this.#content;
    const { pages } = content;
    if (sizeBytes < content.sizeBytes) {
      const last = Math.floor(sizeBytes / PAGE_BYTES);
      for (const number of pages.keys()) if (number > last) pages.delete(number);
      pages.get(last)?.fill(0, sizeBytes % PAGE_BYTES);
      content.baseBytes = Math.min(content.baseBytes, sizeBytes);
    }
    content.sizeBytes = sizeBytes;
  }

  sizeSync(): number {
    return this.#content.sizeBytes;
  }

  /** The base file stays open until the overlay is closed, as it may be opened again. */
  closeSync(): void {}

  /** Reads the valid part of the base, and zeros elsewhere (I2). */
  #readBase(buffer: Uint8Array, offset: number, length: number, position: number): void {
    const { base, baseBytes } = this.#content;
    const availableBytes = Math.max(0, Math.min(length, baseBytes - position));
    if (base !== undefined && availableBytes > 0) {
      const count = base.readSync(buffer, offset, availableBytes, position);
      if (count < availableBytes) throw createOverlayError("EIO", base.path);
      this.#onRead(base.path, position, availableBytes);
    }
    buffer.fill(0, offset + availableBytes, offset + length);
  }
}

const SYSTEM_MESSAGES = {
  ENOENT: "no such file",
  EEXIST: "the file already exists",
  EIO: "the file was truncated while it was being read",
} as const;

/** Creates an error in the style of Node's system errors. */
function createOverlayError(code: keyof typeof SYSTEM_MESSAGES, file: string): Error {
  const message = `${code}: ${SYSTEM_MESSAGES[code]}, '${file}'`;
  return Object.assign(new Error(message), { code, path: file });
}
