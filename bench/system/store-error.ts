// Errors from external stores such as Redis or PostgreSQL. Match on `code`, never on the message.

/**
 * - `STORE_ADDRESS`: the address is not valid for any store, has an unused or ambiguous part, or
 *   points to a different kind of store.
 * - `STORE_PACKAGE`: the store's driver is not installed.
 * - `STORE_PROGRAM`: a server that ringbench starts is not installed, or exited during startup.
 * - `STORE_EXITED`: a node or server that ringbench started exited, and no fault was planned.
 * - `STORE_COMMAND`: a command that injects or undoes a fault failed.
 * - `STORE_UNREACHABLE`: no server responds at the address.
 * - `STORE_PASSWORD`: the store rejected the user name or password.
 * - `STORE_CERTIFICATE`: TLS certificate verification failed.
 * - `STORE_LEVEL`: the store does not have this consistency level, or has too few replicas for it.
 * - `STORE_UNSUPPORTED`: the store does not support something that the workload or a fault
 *   requires.
 * - `STORE_FOREIGN`: the run's key space contains keys that ringbench did not write.
 * - `STORE_EMPTY`: there are no records to read.
 * - `STORE_READ_ONLY`: the store does not accept writes, possibly until a failover completes.
 * - `STORE_FULL`: the store is out of memory or disk space.
 * - `STORE_LOST`: the connection was lost; the operation may have been applied.
 * - `STORE_TIMEOUT`: the request timed out; the operation may have been applied.
 * - `STORE_REPLICAS`: too few replicas are up or have confirmed the write, so it is not
 *   acknowledged.
 * - `STORE_OUTRUN`: a compare-and-set update kept conflicting and was abandoned; it was not
 *   applied.
 * - `STORE_REFUSED`: any other rejection; the message comes from the store.
 */
export type StoreErrorCode =
  | "STORE_ADDRESS"
  | "STORE_PACKAGE"
  | "STORE_PROGRAM"
  | "STORE_EXITED"
  | "STORE_COMMAND"
  | "STORE_UNREACHABLE"
  | "STORE_PASSWORD"
  | "STORE_CERTIFICATE"
  | "STORE_LEVEL"
  | "STORE_UNSUPPORTED"
  | "STORE_FOREIGN"
  | "STORE_EMPTY"
  | "STORE_READ_ONLY"
  | "STORE_FULL"
  | "STORE_LOST"
  | "STORE_TIMEOUT"
  | "STORE_REPLICAS"
  | "STORE_OUTRUN"
  | "STORE_REFUSED";

/**
 * Conditions that may be temporary: they end when a failover completes or space is freed. If the
 * store has not yet accepted any write, they indicate a misconfiguration instead.
 */
const TRANSIENT_CODES: ReadonlySet<string> = new Set<StoreErrorCode>([
  "STORE_READ_ONLY",
  "STORE_FULL",
]);

/** No operation can succeed after these errors, so they abort the run. */
const FATAL_CODES: ReadonlySet<string> = new Set<StoreErrorCode>([
  "STORE_PASSWORD",
  "STORE_CERTIFICATE",
  "STORE_LEVEL",
  "STORE_UNSUPPORTED",
  "STORE_FOREIGN",
  ...(TRANSIENT_CODES as ReadonlySet<StoreErrorCode>),
]);

/**
 * Returns whether a store that has accepted writes before may recover from an error with this code.
 */
export function isTransientStoreError(code: string): boolean {
  return TRANSIENT_CODES.has(code);
}

export class StoreError extends Error {
  readonly code: StoreErrorCode;

  constructor(code: StoreErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = "StoreError";
    this.code = code;
  }
}

/** Also recognises the error of a worker process, which arrives without its class. */
export function isUnplannedExit(error: unknown): boolean {
  return (error as Partial<StoreError> | undefined)?.code === "STORE_EXITED";
}

/** The members of `StoreClient` that are the same for all external stores. */
export const STORE_ERRORS = {
  codeOf: (error: unknown): string | undefined =>
    error instanceof StoreError ? error.code : undefined,
  isFatal: (code: string): boolean => FATAL_CODES.has(code),
};
