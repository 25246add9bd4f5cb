// User-facing workload errors. Match on `code`, never on the message.

/**
 * - `WORKLOAD_PROPERTY_UNKNOWN`: no such property; the message suggests a similar name.
 * - `WORKLOAD_PROPERTY_REFUSED`: the YCSB property is not supported; the message says why.
 * - `WORKLOAD_PROPERTY_VALUE`: the value is invalid, by itself or combined with another.
 * - `WORKLOAD_PROPERTY_SYNTAX`: the text is not a properties file, or not `key=value`.
 * - `WORKLOAD_UNKNOWN`: no preset, benchmark or distribution has this name.
 * - `WORKLOAD_VALUE`: an argument other than a property is out of range.
 * - `WORKLOAD_WINDOW_FULL`: there are more unacknowledged inserts than the window holds.
 * - `WORKLOAD_RECORD`: a record from the store does not have the layout of the workload.
 * - `WORKLOAD_MODULE`: a workload file is missing, cannot be loaded, or has the wrong shape.
 * - `WORKLOAD_STEP`: a workload file failed to load a record, or broke a rule for steps.
 * - `WORKLOAD_TIMEOUT`: a step of a workload file exceeded its time limit.
 */
export type WorkloadErrorCode =
  | "WORKLOAD_PROPERTY_UNKNOWN"
  | "WORKLOAD_PROPERTY_REFUSED"
  | "WORKLOAD_PROPERTY_VALUE"
  | "WORKLOAD_PROPERTY_SYNTAX"
  | "WORKLOAD_UNKNOWN"
  | "WORKLOAD_VALUE"
  | "WORKLOAD_WINDOW_FULL"
  | "WORKLOAD_RECORD"
  | "WORKLOAD_MODULE"
  | "WORKLOAD_STEP"
  | "WORKLOAD_TIMEOUT";

export class WorkloadError extends Error {
  readonly code: WorkloadErrorCode;
  /** The invalid property, if the error is about one. */
  readonly property: string | undefined;
  /** One error per invalid property. This error has the code and property of the first. */
  readonly all: readonly WorkloadError[];

  constructor(code: WorkloadErrorCode, message: string, property?: string) {
    super(message);
    this.name = "WorkloadError";
    this.code = code;
    this.property = property;
    this.all = [this];
  }

  /** Combines errors into one message; `errors` must not be empty. */
  static of(errors: readonly WorkloadError[]): WorkloadError {
    const [first] = errors;
    if (errors.length === 1) return first!;
    const message = joinClauses(errors.map((error) => error.message));
    return Object.assign(new WorkloadError(first!.code, message, first!.property), { all: errors });
  }
}

/** Throws WORKLOAD_VALUE unless `value` is an integer with min <= value <= max. */
export function checkInteger(name: string, value: number, min: number, max: number): void {
  if (Number.isSafeInteger(value) && value >= min && value <= max) return;
  throw new WorkloadError(
    "WORKLOAD_VALUE",
    `${name} must be an integer from ${min} to ${max}, got ${value}`,
  );
}

/** Joins messages with semicolons. A message that ends with a question mark needs none. */
export function joinClauses(messages: readonly string[]): string {
  const last = messages.length - 1;
  return messages
    .map((text, i) => (i === last || text.endsWith("?") ? text : `${text};`))
    .join(" ");
}
