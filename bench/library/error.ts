// The only error type that the library throws.

import type { Result } from "../../reports/model/result.ts";

interface Details {
  readonly code: string;
  readonly exitCode: number;
  readonly result?: Result | undefined;
  readonly cause?: unknown;
}

export class BenchError extends Error {
  /**
   * The code that the command line prints (docs/reference/errors.md), such as `ENGINE_NO_SPACE`. It
   * is `USAGE` for an invalid spec or option, `RUN_FAILED` if rows have failed, and otherwise
   * `FAILED`.
   */
  readonly code: string;
  /** The exit code of the equivalent command: 64 for a usage error, 70 for a failure. */
  readonly exitCode: number;
  /** The partial result, if the error occurred after the benchmark had started. */
  declare readonly result?: Result;

  constructor(message: string, { code, exitCode, result, cause }: Details) {
    super(message, cause === undefined ? {} : { cause });
    this.name = "BenchError";
    this.code = code;
    this.exitCode = exitCode;
    // Non-enumerable, because Node prints an uncaught error's fields and a result can be huge.
    if (result !== undefined) Object.defineProperty(this, "result", { value: result });
  }
}

export function createUsageError(message: string): BenchError {
  return new BenchError(message, { code: "USAGE", exitCode: 64 });
}
