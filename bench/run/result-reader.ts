// What an add-on may derive from finished results.

import type { Result } from "../../reports/model/result.ts";
import type { ResultInputs } from "../measure/result.ts";

export type Rerun = Pick<ResultInputs, "rows" | "traces">;

export interface ResultReader {
  /** Compares the rows of `run RESULT` with those of the original, and warns if it cannot. */
  compareRerun(
    original: Result,
    rerun: Rerun,
    warn: (line: string) => void,
  ): Pick<Result, "claims" | "agreement"> | undefined;
  /** Evaluates the stored claims with the current method, for display. */
  updateClaims(result: Result): Result;
}
