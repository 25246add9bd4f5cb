// The one type of error that the library throws.

import type { Result } from "../../reports/model/result.ts";

interface Details {
  readonly code: string;
  readonly exitCode: number;
  readonly result?: Result | undefined;
  readonly cause?: unknown;
}

export class BenchError extends Error {
  /**
   * The code that the command line prints (docs/errors.md), such as `ENGINE_NO_SPACE`. It is
   * `USAGE` for a wrong spec or option, `RUN_FAILED` if rows have failed, and otherwise `FAILED`.
   */
  readonly code: string;
  /** The exit code that the command would have: 64 for wrong usage, 70 for a failure. */
  readonly exitCode: number;
  /** What was measured, if the error came after the benchmark had begun. */
  declare readonly result?: Result;

  constructor(message: string, { code, exitCode, result, cause }: Details) {
    super(message, cause === undefined ? {} : { cause });
    this.name = "BenchError";
    this.code = code;
    this.exitCode = exitCode;
    // An uncaught error is printed with its enumerable fields, and a result has megabytes.
    if (result !== undefined) Object.defineProperty(this, "result", { value: result });
  }
}

export function createUsageError(message: string): BenchError {
  return new BenchError(message, { code: "USAGE", exitCode: 64 });
}
