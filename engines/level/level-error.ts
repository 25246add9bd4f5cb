// Converts engine errors to Level errors. A Level error has a stable code of the form `LEVEL_...`,
// and its `cause` is the EngineError, which has the file and offset.

import { EngineError, type EngineErrorCode } from "../errors.ts";

/**
 * The codes of abstract-level where it has an equivalent; the remaining codes are specific to
 * ringbench.
 */
const CODES: Readonly<Record<EngineErrorCode, string>> = {
  ENGINE_CORRUPTION: "LEVEL_CORRUPTION",
  ENGINE_LOCKED: "LEVEL_LOCKED",
  ENGINE_WRONG_FOLDER: "LEVEL_WRONG_FOLDER",
  ENGINE_NOT_FOUND: "LEVEL_DATABASE_NOT_FOUND",
  ENGINE_NO_SPACE: "LEVEL_IO_ERROR",
  ENGINE_READ_ONLY: "LEVEL_READONLY",
  ENGINE_IO: "LEVEL_IO_ERROR",
  ENGINE_LIMIT: "LEVEL_INVALID_KEY",
  ENGINE_TYPE: "LEVEL_INVALID_KEY",
  ENGINE_OPTION: "LEVEL_INVALID_OPTION",
  ENGINE_UNSUPPORTED: "LEVEL_NOT_SUPPORTED",
  ENGINE_UNAVAILABLE: "LEVEL_NOT_SUPPORTED",
  ENGINE_UNKNOWN: "LEVEL_NOT_SUPPORTED",
  ENGINE_CLOSED: "LEVEL_DATABASE_NOT_OPEN",
};

/** The errors of a `ringbench/level` database. Dispatch on `code`. */
export class LevelError extends Error {
  readonly code: string;

  constructor(code: string, message: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.name = "LevelError";
    this.code = code;
  }
}

/**
 * Converts an EngineError to a LevelError with the original as cause. Other errors, such as failed
 * assertions, are returned unchanged.
 */
export function toLevelError(error: unknown): unknown {
  if (!(error instanceof EngineError)) return error;
  return new LevelError(CODES[error.code], error.message, error);
}

/**
 * Like `toLevelError`, but for a write, where ENGINE_LIMIT may refer to the key or to the value.
 */
export function toLevelWriteError(error: unknown, keyIsTooLong: boolean): unknown {
  if (error instanceof EngineError && error.code === "ENGINE_LIMIT" && !keyIsTooLong) {
    return new LevelError("LEVEL_INVALID_VALUE", error.message, error);
  }
  return toLevelError(error);
}

/**
 * Like `toLevelError`, but for opening an iterator or a snapshot, where ENGINE_LIMIT means that too
 * many are open.
 */
export function toLevelOpenError(error: unknown): unknown {
  if (error instanceof EngineError && error.code === "ENGINE_LIMIT") {
    return new LevelError("LEVEL_TOO_MANY_OPEN", error.message, error);
  }
  return toLevelError(error);
}

/** Creates the error for a read that was aborted by its signal. */
export function createLevelAbortError(): LevelError {
  const error = new LevelError("LEVEL_ABORTED", "the operation was aborted");
  error.name = "AbortError";
  return error;
}
