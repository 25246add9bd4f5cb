// The lock on a data folder admits one engine at a time, across all processes and threads.
//
// It is an operating system lock on the empty file LOCK. The kernel releases it when its holder
// dies for any reason, so there are no stale locks to detect.
//
// A plain POSIX lock is released as soon as the process closes any descriptor of the file, which
// happens when a program copies its own data folder. This lock belongs to the open file description
// instead (F_OFD_SETLK on Linux, flock on macOS). Node has no API for that, so we use
// fs-native-extensions.
//
// Releases up to 0.1.0 lock with an exclusive SQLite transaction on the same file, which takes
// POSIX locks on the bytes from PENDING_BYTE on. We lock the same bytes, so old and new releases
// exclude each other. If fs-native-extensions has no binary for this machine, we fall back to that
// transaction.
//
// The fallback is needed on Alpine's musl, for example, and has the weakness of a POSIX lock.
// `node:ffi` could take the lock without a package, but it is experimental.

import fs from "node:fs";
import { createRequire } from "node:module";
import path from "node:path";
import type { DatabaseSync as Database } from "node:sqlite";
import type * as nativeExtensions from "fs-native-extensions";
import { EngineError, ioError } from "../errors.ts";
import { type FolderLock, LOCK_NAME } from "./filesystem.ts";

/** The range that SQLite locks: the pending byte, the reserved byte and 510 shared bytes. */
const PENDING_BYTE = 0x4000_0000;
const LOCK_BYTES = 512;
const SQLITE_BUSY = 5;

/**
 * Returns whether the lock was acquired. Throws if the system does not support this kind of lock.
 */
type TryLock = (fd: number) => boolean;

/**
 * Undefined before the first lock; null if this machine does not support open file description
 * locks.
 */
let tryLock: TryLock | null | undefined;

function loadTryLock(): TryLock | null {
  try {
    const require = createRequire(import.meta.url);
    const native = require("fs-native-extensions") as typeof nativeExtensions;
    // macOS keeps flock and POSIX locks in one list for each file, where they exclude each other.
    if (process.platform === "darwin") return (fd) => native.tryLock(fd);
    return (fd) => native.tryLock(fd, PENDING_BYTE, LOCK_BYTES);
  } catch {
    return null;
  }
}

/** Throws ENGINE_LOCKED if any process or thread has locked the folder, or ENGINE_IO. */
export function lockFolder(dir: string): FolderLock {
  const file = path.join(dir, LOCK_NAME);
  try {
    if (tryLock === undefined) tryLock = loadTryLock();
    return (tryLock && lockOpenFile(dir, file, tryLock)) ?? lockByTransaction(dir, file);
  } catch (error) {
    throw ioError(error, `cannot lock ${dir}`, file);
  }
}

/** Returns undefined if the kernel does not support open file description locks. */
function lockOpenFile(dir: string, file: string, tryOpen: TryLock): FolderLock | undefined {
  const fd = fs.openSync(file, fs.constants.O_RDWR | fs.constants.O_CREAT, 0o644);
  let isAcquired = false;
  try {
    isAcquired = tryOpen(fd);
  } catch {
    // Never try this lock again: closing its descriptor would release the POSIX locks that this
    // process holds through the SQLite fallback.
    tryLock = null;
    fs.closeSync(fd);
    return undefined;
  }
  if (!isAcquired) {
    fs.closeSync(fd);
    throw createLockedError(dir, file);
  }
  let isHeld = true;
  return {
    release() {
      if (isHeld) fs.closeSync(fd);
      isHeld = false;
    },
  };
}

/**
 * Keeps the databases reachable: the garbage collector would close them and release their locks.
 */
const heldTransactions = new Set<Database>();

function lockByTransaction(dir: string, file: string): FolderLock {
  // Loaded lazily: it costs time and memory, and some Node versions print a warning for it.
  const { DatabaseSync } = process.getBuiltinModule("node:sqlite");
  const database = new DatabaseSync(file);
  try {
    database.exec("PRAGMA journal_mode = MEMORY; BEGIN EXCLUSIVE");
  } catch (cause) {
    database.close();
    const isBusy = (cause as { errcode?: number }).errcode === SQLITE_BUSY;
    throw isBusy ? createLockedError(dir, file, cause) : cause;
  }
  heldTransactions.add(database);
  return {
    release() {
      if (heldTransactions.delete(database)) database.close();
    },
  };
}

function createLockedError(dir: string, file: string, cause?: unknown): EngineError {
  return new EngineError(
    "ENGINE_LOCKED",
    `${dir} is in use by another process, or is already open in this one; close it first`,
    { file, cause },
  );
}
