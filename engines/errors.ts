// The errors that engines report to users. Dispatch on `code`, never on the message.

import { AssertionError } from "node:assert";
import { findErrnoAdvice, LOCK_ADVICE } from "./errno-advice.ts";

/**
 * - `ENGINE_CORRUPTION`: a wrong checksum, length or name. The error has `file` and `offset`.
 * - `ENGINE_LOCKED`: another process, or another open engine in this one, holds the folder.
 * - `ENGINE_WRONG_FOLDER`: the folder has data of another engine, another version, or another
 *   program.
 * - `ENGINE_NOT_FOUND`: the store does not exist, and `errorIfMissing` is set.
 * - `ENGINE_NO_SPACE`: the disk is full; nothing was changed, and writes resume once space is
 *   freed. Some native stores must be reopened first (`NativeWriteError`).
 * - `ENGINE_READ_ONLY`: a failed sync or a failed clean-up after a failed write; reopen to write
 *   again.
 * - `ENGINE_IO`: any other failure of the file system, with its cause.
 * - `ENGINE_LIMIT`: a key, value or batch that is too large, or too many snapshots and cursors;
 *   nothing was changed.
 * - `ENGINE_TYPE`: a key, value or bound that is not a Uint8Array, or a batch that is not a Batch;
 *   nothing was changed.
 * - `ENGINE_OPTION`: an unknown setting of this engine, a misspelled or missing option, or a value
 *   of the wrong type or out of range.
 * - `ENGINE_UNSUPPORTED`: the engine does not support the call (`supports`).
 * - `ENGINE_UNAVAILABLE`: the optional package behind the engine is not installed or cannot be
 *   loaded, a user's compaction policy fails, or the system is Windows.
 * - `ENGINE_UNKNOWN`: there is no engine with this name.
 * - `ENGINE_CLOSED`: a call after `close`.
 */
export type EngineErrorCode =
  | "ENGINE_CORRUPTION"
  | "ENGINE_LOCKED"
  | "ENGINE_WRONG_FOLDER"
  | "ENGINE_NOT_FOUND"
  | "ENGINE_NO_SPACE"
  | "ENGINE_READ_ONLY"
  | "ENGINE_IO"
  | "ENGINE_LIMIT"
  | "ENGINE_TYPE"
  | "ENGINE_OPTION"
  | "ENGINE_UNSUPPORTED"
  | "ENGINE_UNAVAILABLE"
  | "ENGINE_UNKNOWN"
  | "ENGINE_CLOSED";

export interface EngineErrorDetails {
  /** The path of the damaged or inaccessible file. */
  readonly file?: string | undefined;
  /** The offset in that file, in bytes. */
  readonly offset?: number | undefined;
  readonly cause?: unknown;
}

/** The default advice for each code. It is appended, after "; ", to messages that have none. */
const DEFAULT_ADVICE: Readonly<Record<EngineErrorCode, string>> = {
  ENGINE_CORRUPTION: "restore a checkpoint, load the data again, or run ringbench repair",
  ENGINE_LOCKED: LOCK_ADVICE,
  ENGINE_WRONG_FOLDER: "use another folder, or the engine that created this one",
  ENGINE_NOT_FOUND: "check the path, or load data into the store first",
  ENGINE_NO_SPACE: "free some space, then retry or restart: no acknowledged write was lost",
  ENGINE_READ_ONLY: "check the disk, then close the engine and open it again",
  ENGINE_IO: "check the permissions of the folder, its mount, and the kernel log (dmesg)",
  ENGINE_LIMIT: "stay within the limits in the engine's `supports`, or use another engine",
  ENGINE_TYPE: "convert text with Buffer.from(text)",
  ENGINE_OPTION: "omit the setting to use its default",
  ENGINE_UNSUPPORTED:
    "use only the features listed in the engine's `supports`, or use another engine",
  ENGINE_UNAVAILABLE: "install the missing package, or fix the module",
  ENGINE_UNKNOWN: "check the name, or export an EngineModule as `engine`",
  ENGINE_CLOSED: "finish all calls before closing the engine, or open it again",
};

/** Matches messages that already contain advice, either after "; " or as an npm command. */
const HAS_ADVICE = /; |: npm install /;

function appendAdvice(code: EngineErrorCode, message: string, cause: unknown): string {
  if (HAS_ADVICE.test(message)) return message;
  const isFromSystem = code === "ENGINE_IO" || code === "ENGINE_NO_SPACE";
  const advice = isFromSystem ? findErrnoAdvice(cause, message) : undefined;
  return `${message}; ${advice ?? DEFAULT_ADVICE[code]}`;
}

/**
 * Prefixes a disk-full message with the file path. The system's message for a failed write has no
 * path, so the user could not otherwise see which disk is full.
 */
function prependFile(code: EngineErrorCode, message: string, file: string | undefined): string {
  if (code !== "ENGINE_NO_SPACE" || file === undefined || message.includes(file)) return message;
  return `${file}: ${message}`;
}

export class EngineError extends Error {
  readonly code: EngineErrorCode;
  readonly file: string | undefined;
  readonly offset: number | undefined;

  /**
   * If the message has no advice after a "; ", the advice for its errno, or else the default for
   * the code, is appended. A disk-full message is prefixed with `details.file`.
   */
  constructor(code: EngineErrorCode, message: string, details: EngineErrorDetails = {}) {
    super(
      appendAdvice(code, prependFile(code, message, details.file), details.cause),
      details.cause === undefined ? undefined : { cause: details.cause },
    );
    this.name = "EngineError";
    this.code = code;
    this.file = details.file;
    this.offset = details.offset;
  }
}

/**
 * A write that failed in a native store, which may refuse all later ones until it is reopened. The
 * write may then turn out to have been stored.
 */
export class NativeWriteError extends EngineError {}

/** Creates an ENGINE_CORRUPTION error, which always has the file and the offset. */
export function corruption(file: string, offset: number, problem: string): EngineError {
  const message =
    `${file} is damaged at offset ${offset}: ${problem}; ` +
    "nothing was changed: restore the folder from a checkpoint or a copy";
  return new EngineError("ENGINE_CORRUPTION", message, { file, offset });
}

/** Creates the error for an intact file in an unknown format. */
export function createUnknownFormatError(
  file: string,
  offset: number,
  format: number,
): EngineError {
  const message =
    `${file} has format ${format}, which this version does not support; open it with the ` +
    "version of ringbench that wrote it";
  return new EngineError("ENGINE_WRONG_FOLDER", message, { file, offset });
}

export function createClosedSnapshotError(): EngineError {
  return new EngineError("ENGINE_CLOSED", "the snapshot is closed, or belongs to another engine");
}

/** Creates the error that all writes fail with after a write whose outcome is unknown. */
export function createReadOnlyError(cause: EngineError): EngineError {
  return new EngineError(
    "ENGINE_READ_ONLY",
    `the engine is read-only after the error "${cause.message}"; ` +
      "close the engine and open it again",
    { cause, file: cause.file },
  );
}

/**
 * Converts a failure of the file system to an EngineError: ENGINE_NO_SPACE for a full disk or
 * quota. An EngineError is returned unchanged; an AssertionError is rethrown.
 */
export function ioError(cause: unknown, context: string, file?: string): EngineError {
  if (cause instanceof EngineError) return cause;
  if (cause instanceof AssertionError) throw cause;
  const systemCode = (cause as { code?: unknown } | undefined)?.code;
  const isDiskFull = systemCode === "ENOSPC" || systemCode === "EDQUOT" || systemCode === "EFBIG";

  const code = isDiskFull ? "ENGINE_NO_SPACE" : "ENGINE_IO";
  return new EngineError(code, `${context}: ${getErrorMessage(cause)}`, { cause, file });
}

/**
 * Runs optional work, such as writing a hint file on close, and ignores a full or failing disk.
 * Corruption errors are still thrown.
 */
export function ignoreIoErrors(run: () => void): void {
  try {
    run();
  } catch (error) {
    if (isCorruptionError(error)) throw error;
  }
}

/** Returns whether an engine found that its files differ from what it wrote. */
export function isCorruptionError(error: unknown): error is EngineError {
  return error instanceof EngineError && error.code === "ENGINE_CORRUPTION";
}

/**
 * Whether the engine cannot recover from this error by itself. A full disk is such an error only
 * in some native stores; elsewhere writes resume once there is free space.
 */
export function isFatalEngineError(error: unknown): error is EngineError {
  const codes = ["ENGINE_CORRUPTION", "ENGINE_READ_ONLY"];
  if (error instanceof NativeWriteError) return true;
  return error instanceof EngineError && codes.includes(error.code);
}

/** Rethrows any other error, since that is a programming mistake. */
export function ignoreEngineError(error: unknown): void {
  if (!(error instanceof EngineError)) throw error;
}

/** Returns the message of anything that was thrown. */
export function getErrorMessage(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
