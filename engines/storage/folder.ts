// Each data folder belongs to one engine. A small marker file names the engine, and the folder is
// locked while in use.
//
//   ringbench-engine hashlog 1
//   checksum 1b9d4c02
//
// The checksum is XXH32 of the first line, since a flipped bit could name another engine. A marker
// without a checksum, from an old release or written by hand, is accepted.
//
// Opening reads the marker first, so a folder that belongs to another engine, or holds unrelated
// files, is rejected without being modified.

import path from "node:path";
import type { EngineOptions } from "../engine.ts";
import { corruption, EngineError, ioError } from "../errors.ts";
import { type FileSystem, type FolderLock, LOCK_NAME, withFile } from "./filesystem.ts";
import { checksumBytes } from "./record.ts";

export const MARKER_NAME = "ENGINE";
/** A cluster's node keeps files with this prefix among those of its engine (rollback/seal.ts). */
export const SEAL_NAME = "NODE-STAMP";
const MARKER_PATTERN = /^(ringbench-engine (\S+) (\d+)\n)(?:checksum ([0-9a-f]{8})\n)?$/;
/** Files left by the lock or the operating system. A folder with only these counts as empty. */
const IGNORED_NAMES = new Set([LOCK_NAME, `${LOCK_NAME}-journal`, "lost+found"]);

/**
 * If syncing a folder fails with one of these codes, the folder is not accessible for writing, so
 * no earlier call can have created anything in it.
 */
const NOT_WRITABLE_CODES = new Set(["EACCES", "EPERM", "EROFS"]);

export interface FolderIdentity {
  readonly engine: string;
  /** The on-disk format version for a new folder, and the oldest version that can be opened. */
  readonly format: number;
  /** The newest format version that can be opened. Defaults to `format`. */
  readonly formatMax?: number;
}

/**
 * Locks the folder and checks that it belongs to this engine. A new folder and its marker file are
 * created durably.
 *
 * Throws ENGINE_LOCKED, ENGINE_WRONG_FOLDER, or, if the folder is absent or empty and
 * `errorIfMissing` is set, ENGINE_NOT_FOUND.
 */
export function claimFolder(
  fileSystem: FileSystem,
  dir: string,
  identity: FolderIdentity,
  errorIfMissing: boolean,
): FolderLock {
  try {
    const hasMarker = checkMarker(fileSystem, dir, identity);
    if (!hasMarker && errorIfMissing) {
      throw new EngineError("ENGINE_NOT_FOUND", `${dir} holds no ${identity.engine} data`);
    }
    if (!hasMarker) makeFolder(fileSystem, dir);
    const lock = fileSystem.lockSync(dir);
    // Another process may have claimed the folder between the first check and the lock.
    try {
      if (!checkMarker(fileSystem, dir, identity)) writeMarker(fileSystem, dir, identity);
    } catch (error) {
      lock.release();
      throw error;
    }
    return lock;
  } catch (error) {
    throw ioError(error, `cannot open ${dir}`, dir);
  }
}

/** Claims the folder, and passes its lock to `open`. The lock is released if `open` throws. */
export function openInFolder<T>(
  { fileSystem, dir, errorIfMissing }: EngineOptions,
  identity: FolderIdentity,
  open: (lock: FolderLock) => T,
): T {
  const lock = claimFolder(fileSystem, dir, identity, errorIfMissing);
  try {
    return open(lock);
  } catch (error) {
    lock.release();
    throw ioError(error, `cannot open ${dir}`, dir);
  }
}

/**
 * Creates the folder and its parents durably.
 *
 * The process may die after any step, and the next call continues:
 *  1. Sync the parent of the deepest existing folder, because an interrupted call may have created
 *     that folder without syncing its parent.
 *  2. Create the missing folders from the top, and sync the parent of each before the next.
 *
 * Throws the errors of the operating system.
 */
export function makeFolder(fileSystem: FileSystem, dir: string): void {
  const missing: string[] = [];
  let found = path.resolve(dir);
  while (!fileSystem.existsSync(found) && path.dirname(found) !== found) {
    missing.push(found);
    found = path.dirname(found);
  }
  try {
    fileSystem.syncDirSync(path.dirname(found));
  } catch (error) {
    if (!NOT_WRITABLE_CODES.has((error as { code?: string }).code ?? "")) throw error;
  }
  for (const folder of missing.reverse()) {
    fileSystem.makeDirSync(folder);
    fileSystem.syncDirSync(path.dirname(folder));
  }
}

/**
 * Returns whether an engine would create a new store in this folder, which may be absent. It does
 * not rely on the marker file, since a user's engine need not write one. Throws the errors of the
 * operating system.
 */
export function isEmptyFolder(fileSystem: FileSystem, dir: string): boolean {
  return !fileSystem.listSync(dir).some(isContent);
}

function isContent(name: string): boolean {
  return !IGNORED_NAMES.has(name) && !name.endsWith(".tmp") && !name.startsWith(SEAL_NAME);
}

/**
 * Returns true if the folder belongs to this engine, and false if it is absent or empty. Throws if
 * it holds anything else.
 */
function checkMarker(fileSystem: FileSystem, dir: string, identity: FolderIdentity): boolean {
  const markerPath = path.join(dir, MARKER_NAME);
  if (!fileSystem.existsSync(markerPath)) {
    const foreignFile = fileSystem.listSync(dir).find(isContent);
    if (foreignFile === undefined) return false;
    throw new EngineError(
      "ENGINE_WRONG_FOLDER",
      `${dir} is not a ringbench data folder (it contains ${foreignFile}); choose an empty folder`,
      { file: path.join(dir, foreignFile) },
    );
  }
  const found = readIdentity(fileSystem.readFileSync(markerPath));
  if (found === undefined)
    throw corruption(markerPath, 0, "the marker file that identifies the engine is invalid");
  const { engine, format } = found;
  const { formatMax = identity.format } = identity;
  const isKnown = format >= identity.format && format <= formatMax;
  if (engine === identity.engine && isKnown) return true;
  const advice =
    engine === identity.engine
      ? "open it with the version of ringbench that wrote it"
      : `open it with engine ${engine}, or choose another folder`;
  throw new EngineError(
    "ENGINE_WRONG_FOLDER",
    `${dir} holds data of engine ${engine} (format ${format}), not of ${identity.engine} ` +
      `(format ${formatMax}); ${advice}`,
    { file: markerPath, offset: 0 },
  );
}

/** Durably raises the format version in the marker file to `identity.format`, if it is older. */
export function raiseFormat(fileSystem: FileSystem, dir: string, identity: FolderIdentity): void {
  const found = readIdentity(fileSystem.readFileSync(path.join(dir, MARKER_NAME)));
  if (found === undefined || found.format < identity.format) writeMarker(fileSystem, dir, identity);
}

function writeMarker(fileSystem: FileSystem, dir: string, identity: FolderIdentity): void {
  const line = `ringbench-engine ${identity.engine} ${identity.format}\n`;
  const text = `${line}checksum ${formatChecksum(line)}\n`;
  replaceFile(fileSystem, dir, MARKER_NAME, new TextEncoder().encode(text));
}

/** Decodes a marker file. Returns undefined if it is damaged. */
export function readIdentity(marker: Uint8Array): FolderIdentity | undefined {
  const [, line = "", engine = "", format, checksum] =
    MARKER_PATTERN.exec(new TextDecoder().decode(marker)) ?? [];
  if (line === "" || (checksum !== undefined && checksum !== formatChecksum(line)))
    return undefined;
  return { engine, format: Number(format) };
}

function formatChecksum(line: string): string {
  return checksumBytes(new TextEncoder().encode(line), 0).toString(16).padStart(8, "0");
}

/**
 * Reads a file written by `replaceFile`, and makes it durable: a process may have died between the
 * rename and the sync of the folder, in which case a power loss would undo the rename. Returns
 * undefined if the file does not exist. Throws the errors of the operating system.
 */
export function readReplaced(
  fileSystem: FileSystem,
  dir: string,
  name: string,
): Uint8Array | undefined {
  const file = path.join(dir, name);
  if (!fileSystem.existsSync(file)) return undefined;
  fileSystem.syncDirSync(dir);
  return fileSystem.readFileSync(file);
}

/**
 * Replaces a small file atomically and durably: write a temporary file, sync it, rename it, sync
 * the folder. After a crash it has either the old content or the new one. After an error it has the
 * old one, except for ENGINE_READ_ONLY: then the rename may or may not survive, so the content is
 * unknown, and the caller must not change any file that it describes.
 *
 * @param temporaryName must differ between processes that write the same file at once.
 */
export function replaceFile(
  fileSystem: FileSystem,
  dir: string,
  name: string,
  bytes: Uint8Array,
  temporaryName = `${name}.tmp`,
): void {
  const temporary = path.join(dir, temporaryName);
  fileSystem.removeSync(temporary);
  withFile(fileSystem, temporary, "create", (file) => {
    file.writeSync(bytes, 0, bytes.length, 0);
    file.syncSync();
  });
  const target = path.join(dir, name);
  fileSystem.renameSync(temporary, target);
  try {
    fileSystem.syncDirSync(dir);
  } catch (cause) {
    const message = `${target} was replaced, but its folder could not be synced; reopen the store`;
    throw new EngineError("ENGINE_READ_ONLY", message, { file: target, cause });
  }
}
