// The interface between engines and the disk. Most calls are synchronous: a read from the page
// cache takes half a microsecond, whereas an asynchronous read was measured at twenty microseconds.
//
// Errors are those of the operating system (`code` is ENOSPC, EIO, ENOENT, ...); engines turn
// them into EngineError with `ioError`.

/** An open file. Positions are explicit, so there is no shared file pointer. */
export interface File {
  readonly path: string;
  /**
   * Reads up to `length` bytes at `position` into `buffer` at `offset`.
   * Returns how many were read: fewer than `length` only at the end of the file.
   */
  readSync(buffer: Uint8Array, offset: number, length: number, position: number): number;
  /**
   * Reads all `length` bytes and returns true, or returns false rather than wait for the device. In
   * that case the device begins to fetch them, and the caller must read them again with `readSync`.
   * It may also wait, if the system cannot tell or the latest reads have all been cached.
   */
  tryReadSync?:
    | ((buffer: Uint8Array, offset: number, length: number, position: number) => boolean)
    | undefined;
  /** Like `readSync`, but runs on another thread. Intended for long background reads. */
  read(buffer: Uint8Array, offset: number, length: number, position: number): Promise<number>;
  /** Writes all bytes, or throws. After an error any prefix of them may be in the file. */
  writeSync(buffer: Uint8Array, offset: number, length: number, position: number): void;
  /**
   * Hints that many small appends follow (`true`) or have ended (`false`), so that the file system
   * can preallocate space. The file may then have zero padding after the last append. The padding
   * lasts until the hint is withdrawn or, unless `areSynced` declares that every append is synced,
   * until the next sync.
   */
  expectAppends?(areExpected: boolean, areSynced?: boolean): void;
  /** Whether the last `writeSync` copied into a memory mapping instead of calling write(2). */
  readonly wasWriteMapped?: boolean;
  /** Hints that the range will be synced soon, so that the device can start to write it now. */
  startWriteback?(position: number, length: number): void;
  /** Makes data and size durable before it returns (fdatasync). */
  syncSync(): void;
  /** Like `syncSync`, but runs on another thread. */
  sync(): Promise<void>;
  /** Truncates the file, or extends it with zeros. */
  truncateSync(sizeBytes: number): void;
  sizeSync(): number;
  /**
   * Returns an id that is unique among existing files and survives renames: the device and inode.
   */
  identitySync?(): string;
  closeSync(): void;
  /**
   * Like `closeSync`, but runs on another thread. The last close of an unlinked file frees its
   * blocks (unlink(2)), which can take a tenth of a second.
   */
  close?(): Promise<void>;
}

/**
 * For `read` the file must exist; for `create` it must not; `write` creates it if it is missing.
 */
export type OpenMode = "read" | "write" | "create";

/** The name of the empty file that `lockSync` creates in a folder, and locks. */
export const LOCK_NAME = "LOCK";

/** A lock on a folder, held until `release` or until the process dies. */
export interface FolderLock {
  release(): void;
}

export interface FileSystem {
  openSync(path: string, mode: OpenMode): File;
  /** Returns the sorted names in the folder, or an empty list if the folder does not exist. */
  listSync(dir: string): string[];
  /** Returns the relative paths of the files in the folder and below it, if it can have folders. */
  listTreeSync?(dir: string): string[];
  existsSync(path: string): boolean;
  /**
   * Returns the absolute path of an existing file, with symbolic links resolved. File systems
   * without links omit this method.
   */
  realPathSync?(path: string): string;
  /**
   * Creates the folder and its parents, if they are absent. Each new folder is durable only after
   * `syncDirSync` of its parent.
   */
  makeDirSync(dir: string): void;
  /** Replaces `to` atomically; durable only after `syncDirSync` of the folder. */
  renameSync(from: string, to: string): void;
  /** Removes the file; no error when it is absent. */
  removeSync(path: string): void;
  /**
   * Removes a file, or a folder with all its content; no error when it is absent. If the method is
   * omitted, folders cannot be removed.
   */
  removeTreeSync?(path: string): void;
  /** Makes creations, renames and removals in the folder durable, including those of subfolders. */
  syncDirSync(dir: string): void;
  /** Reads an entire file. Intended for small files. */
  readFileSync(path: string): Uint8Array;
  /**
   * Returns a number from 1 to 2^32 - 1 that is chosen at random at each boot. As long as it stays
   * the same, no write has been lost, synced or not. If the method is omitted or returns 0, the
   * boot id is unknown.
   */
  bootId?(): number;
  /**
   * Tells a file or folder from its copies; undefined if it is absent. `id` survives writes and
   * renames. `changed` also differs after a write, even if the time of modification was set back.
   */
  identifySync?(
    path: string,
  ): { readonly id: string; readonly changed: string; readonly sizeBytes: number } | undefined;
  /**
   * Returns how many data files the stores of this thread may keep open in total (at least 8).
   * Beyond that they close files and reopen them on demand. If the method is omitted, there is no
   * limit.
   */
  cachedFilesMax?(): number;
  /** Returns the free space of the folder's disk. A quota may allow less. */
  measureFreeBytesSync?(dir: string): number;
  /** Throws EngineError ENGINE_LOCKED if any process holds the lock. */
  lockSync(dir: string): FolderLock;
}

/** Opens a file for the duration of `use`, which must be synchronous. */
export function withFile<T>(
  fileSystem: Pick<FileSystem, "openSync">,
  path: string,
  mode: OpenMode,
  use: (file: File) => T,
): T {
  const file = fileSystem.openSync(path, mode);
  try {
    return use(file);
  } finally {
    file.closeSync();
  }
}

export function readFileSize(fileSystem: Pick<FileSystem, "openSync">, path: string): number {
  return withFile(fileSystem, path, "read", (file) => file.sizeSync());
}

/** Makes the content of an existing file durable. */
export function syncFile(fileSystem: Pick<FileSystem, "openSync">, path: string): void {
  withFile(fileSystem, path, "write", (file) => file.syncSync());
}

const UNUSED_BYTE = new Uint8Array(1);

/** Yields to the event loop by reading one byte, which also works in virtual time. */
export function yieldThroughFile(file: File): Promise<unknown> {
  return file.read(UNUSED_BYTE, 0, 1, 0);
}
