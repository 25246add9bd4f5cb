// User-facing errors for histograms and histogram files. Dispatch on `code`, never on the message.

/**
 * - `HDR_FORMAT`: the bytes or text are damaged or not a histogram. Has `position`.
 * - `HDR_UNSUPPORTED`: the kind of histogram is known but not supported (floating-point ones).
 * - `HDR_RANGE`: a value or a count exceeds the range of the histogram or of a number.
 * - `HDR_OPTION`: a setting is out of its range.
 * - `HDR_LOG`: a line of an interval log cannot be read. Has `line`, and `cause` if the line's
 *   histogram is invalid.
 */
export type HistogramErrorCode =
  "HDR_FORMAT" | "HDR_UNSUPPORTED" | "HDR_RANGE" | "HDR_OPTION" | "HDR_LOG";

export interface HistogramErrorDetails {
  /** Offset of the damage: in bytes, or in characters where the input is base64. */
  readonly position?: number;
  /** 1-based number of the line in the interval log. */
  readonly line?: number;
  readonly cause?: unknown;
}

export class HistogramError extends Error {
  readonly code: HistogramErrorCode;
  readonly position: number | undefined;
  readonly line: number | undefined;

  constructor(code: HistogramErrorCode, message: string, details: HistogramErrorDetails = {}) {
    super(message, details.cause === undefined ? undefined : { cause: details.cause });
    this.name = "HistogramError";
    this.code = code;
    this.position = details.position;
    this.line = details.line;
  }
}

/** Creates the error for damaged input at a position. */
export function createHdrFormatError(
  position: number,
  reason: string,
  cause?: unknown,
): HistogramError {
  return new HistogramError("HDR_FORMAT", `invalid histogram at position ${position}: ${reason}`, {
    position,
    ...(cause === undefined ? {} : { cause }),
  });
}
