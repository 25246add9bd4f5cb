// The versioning errors that a user can encounter. Dispatch on `code`, never on the message.

/**
 * - `VERSION_STATE`: stored or received bytes are not a valid set of versions.
 * - `VERSION_CONTEXT`: the given bytes or text are not a valid context.
 */
export type VersioningErrorCode = "VERSION_STATE" | "VERSION_CONTEXT";

export class VersioningError extends Error {
  readonly code: VersioningErrorCode;

  constructor(code: VersioningErrorCode, message: string) {
    super(message);
    this.name = "VersioningError";
    this.code = code;
  }
}

/** Creates the error for bytes that are not a valid version set under the keyspace's policy. */
export function stateError(position: number, problem: string): VersioningError {
  const message =
    `invalid version set at byte ${position}: ${problem}; read the key from another replica, ` +
    "and check the keyspace's conflict policy";
  return new VersioningError("VERSION_STATE", message);
}

/** Creates the error for a context that was not returned by a read. */
export function contextError(position: number, problem: string): VersioningError {
  const message =
    `invalid context at position ${position}: ${problem}; read the key again, and pass the ` +
    "context from that response unchanged";
  return new VersioningError("VERSION_CONTEXT", message);
}
