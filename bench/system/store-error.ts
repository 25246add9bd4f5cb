// Errors of stores that people run. Decide by `code`, never by the message.

/**
 * - `STORE_ADDRESS`: no store has an address like this, a part of it would not be used or has two
 *   meanings, or a store of another kind is there.
 * - `STORE_PACKAGE`: the driver of the store is not installed.
 * - `STORE_PROGRAM`: a server that ringbench starts is not installed, or ended before it served.
 * - `STORE_COMMAND`: a command that was to be a fault, or to undo one, failed.
 * - `STORE_UNREACHABLE`: nothing answers at the address.
 * - `STORE_PASSWORD`: the store refuses the name or the password.
 * - `STORE_CERTIFICATE`: the certificate of the store does not fit.
 * - `STORE_LEVEL`: the store has no such level of consistency, or too few replicas for it.
 * - `STORE_UNSUPPORTED`: the store cannot do what the workload, or a fault, asks for.
 * - `STORE_FOREIGN`: keys that ringbench did not write are where the run would write.
 * - `STORE_EMPTY`: there are no records to read.
 * - `STORE_READ_ONLY`: the store takes no writes, perhaps until another server takes over.
 * - `STORE_FULL`: the store has no room left.
 * - `STORE_LOST`: the connection ended; the operation may have happened.
 * - `STORE_TIMEOUT`: no answer came in time; the operation may have happened.
 * - `STORE_REPLICAS`: too few replicas are up, or have the write; it is no acknowledged one.
 * - `STORE_OUTRUN`: an update by compare-and-set was given up; it has not happened.
 * - `STORE_REFUSED`: any other refusal; the message is the store's.
 */
export type StoreErrorCode =
  | "STORE_ADDRESS"
  | "STORE_PACKAGE"
  | "STORE_PROGRAM"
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
 * A store may be so for a while: another server takes over, or somebody makes room. One that has
 * taken no write yet is set up wrongly.
 */
const PASSING_CODES: ReadonlySet<string> = new Set<StoreErrorCode>([
  "STORE_READ_ONLY",
  "STORE_FULL",
]);

/** After these no operation can succeed, so that a run ends. */
const FATAL_CODES: ReadonlySet<string> = new Set<StoreErrorCode>([
  "STORE_PASSWORD",
  "STORE_CERTIFICATE",
  "STORE_LEVEL",
  "STORE_UNSUPPORTED",
  "STORE_FOREIGN",
  ...(PASSING_CODES as ReadonlySet<StoreErrorCode>),
]);

/** Whether a store that has taken writes may take them again after an error with this code. */
export function mayPass(code: string): boolean {
  return PASSING_CODES.has(code);
}

export class StoreError extends Error {
  readonly code: StoreErrorCode;

  constructor(code: StoreErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.name = "StoreError";
    this.code = code;
  }
}

/** The part of `StoreClient` that is the same for all of these stores. */
export const STORE_ERRORS = {
  codeOf: (error: unknown): string | undefined =>
    error instanceof StoreError ? error.code : undefined,
  isFatal: (code: string): boolean => FATAL_CODES.has(code),
};
