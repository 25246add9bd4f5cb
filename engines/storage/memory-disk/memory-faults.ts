// Schedules the faults that a MemoryDisk injects while a process runs on it.

/** The mutating disk operations, plus `read`. */
export type DiskOperation =
  "open" | "write" | "truncate" | "sync" | "rename" | "remove" | "makeDir" | "syncDir" | "read";

/**
 * - `honest`: synced data is durable.
 * - `failing`: every sync throws EIO, and its pages count as clean from then on.
 * - `lying`: every sync succeeds, but makes nothing durable.
 */
export type SyncMode = "honest" | "failing" | "lying";

/** A fault that is injected into one operation. */
export interface DiskFault {
  readonly kind: "crash" | "failure";
  readonly code: string;
  /** The fraction (0 to 1) of its bytes that a failing write still writes. */
  readonly writtenShare: number;
}

export interface FailureOptions {
  /** The `code` of the error; default EIO. */
  readonly code?: string;
  /** Counts only operations of this kind. By default, all mutating operations count. */
  readonly only?: DiskOperation;
  /** The fraction (0 to 1) of its bytes that a failing write still writes. Defaults to 0. */
  readonly writtenShare?: number;
}

interface PlannedFailure {
  /** The failure happens at this many counted operations from now. */
  left: number;
  readonly only: DiskOperation | undefined;
  readonly fault: DiskFault;
}

export class DiskFaults {
  /** The number of mutating operations so far, including failed ones. */
  operations = 0;
  syncMode: SyncMode = "honest";
  #crashAt = Number.POSITIVE_INFINITY;
  #crash: DiskFault | undefined;
  #failures: PlannedFailure[] = [];

  /** Schedules a crash at the `count`-th mutating operation from now (1 is the next one). */
  planCrash(count: number, writtenShare: number): void {
    this.#crashAt = this.operations + count;
    this.#crash = { kind: "crash", code: "EIO", writtenShare };
  }

  /** Schedules a failure of the `count`-th operation from now (1 is the next one). */
  planFailure(count: number, options: FailureOptions): void {
    const { code = "EIO", only, writtenShare = 0 } = options;
    this.#failures.push({ left: count, only, fault: { kind: "failure", code, writtenShare } });
  }

  /** Cancels all scheduled faults. */
  clear(): void {
    this.#crashAt = Number.POSITIVE_INFINITY;
    this.#failures = [];
  }

  /** Counts an operation; returns its fault, or undefined. */
  next(operation: DiskOperation): DiskFault | undefined {
    if (operation !== "read" && ++this.operations >= this.#crashAt) return this.#crash;
    return this.#failures.length === 0 ? undefined : this.#takeDueFailure(operation);
  }

  #takeDueFailure(operation: DiskOperation): DiskFault | undefined {
    let found: DiskFault | undefined;
    for (const planned of this.#failures) {
      const counts = planned.only === undefined ? operation !== "read" : planned.only === operation;
      if (counts && --planned.left === 0) found = planned.fault;
    }
    if (found !== undefined) this.#failures = this.#failures.filter(({ left }) => left > 0);
    return found;
  }
}

const REASONS: Readonly<Record<string, string>> = {
  EBADF: "the file is closed, or open for reading only",
  EEXIST: "the file already exists",
  EIO: "the device failed",
  EISDIR: "the path is a folder",
  ENOENT: "no such file or folder",
  ENOSPC: "the disk is full",
};

/** Creates an error in the style of Node's system errors. */
export function createSystemError(code: string, filePath: string, reason = REASONS[code]): Error {
  return Object.assign(new Error(`${code}: ${reason ?? "injected fault"}, '${filePath}'`), {
    code,
  });
}
