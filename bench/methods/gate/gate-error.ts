// User-facing errors of the gate. Callers should match on `code`, never on the message.

/**
 * - `GATE_INCOMPARABLE`: the two sets of runs cannot be compared.
 * - `GATE_METRIC`: a requested metric was not measured for any store and benchmark.
 * - `GATE_VERSION`: a requested version does not exist.
 * - `GATE_RUN`: a version cannot be built, or a run of it failed.
 * - `GATE_HISTORY_FOREIGN`: the file is not a history of runs.
 * - `GATE_HISTORY_FAILED`: the history is damaged, locked, or cannot be written.
 */
export type GateErrorCode =
  | "GATE_INCOMPARABLE"
  | "GATE_METRIC"
  | "GATE_VERSION"
  | "GATE_RUN"
  | "GATE_HISTORY_FOREIGN"
  | "GATE_HISTORY_FAILED";

/** The message includes advice on how to fix the error. */
export class GateError extends Error {
  readonly code: GateErrorCode;
  /** The version that could not be built or measured: `base` or `head`. */
  readonly side: string | undefined;

  constructor(code: GateErrorCode, message: string, side?: string) {
    super(message);
    this.name = "GateError";
    this.code = code;
    this.side = side;
  }
}

/** Exit code of `known-engine.ts` for an unknown engine. */
export const UNKNOWN_ENGINE = 64;
