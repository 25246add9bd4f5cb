// Errors of gates that a user can meet. Decide by `code`, never by the message.

/**
 * - `GATE_INCOMPARABLE`: the two sets cannot be compared.
 * - `GATE_METRIC`: no store and benchmark has a requested metric.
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

/** The message includes a remedy. */
export class GateError extends Error {
  readonly code: GateErrorCode;

  constructor(code: GateErrorCode, message: string) {
    super(message);
    this.name = "GateError";
    this.code = code;
  }
}

/** Exit code of `known-engine.ts` for an unknown engine. */
export const UNKNOWN_ENGINE = 64;
