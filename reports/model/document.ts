// The error type for reports, and the checks of a JSON document that precede schema validation.
// This file is separate from the schemas because every process that measures an engine loads it,
// and the schemas take longer to load than the engine does.

/**
 * User-facing errors for results and reports. Dispatch on `code`, never on the message.
 *
 * - `REPORT_JSON`: the text is not JSON, or is nested too deeply.
 * - `REPORT_VERSION`: the JSON has another schema version, or is not a result.
 * - `REPORT_SCHEMA`: a field is missing or invalid; `field` names it.
 * - `REPORT_HISTOGRAM`: a histogram in the result cannot be decoded; `field` names it.
 * - `REPORT_UNSOUND`: a result contradicts itself, or was changed after it was published.
 * - `REPORT_EXTERNAL`: the output of another benchmark tool is damaged, or reports a failure.
 * - `REPORT_PACKAGE`: the package that exports charts to files is not installed.
 */
export type ReportErrorCode =
  | "REPORT_JSON"
  | "REPORT_VERSION"
  | "REPORT_SCHEMA"
  | "REPORT_HISTOGRAM"
  | "REPORT_UNSOUND"
  | "REPORT_EXTERNAL"
  | "REPORT_PACKAGE";

export class ReportError extends Error {
  readonly code: ReportErrorCode;
  /**
   * The path of the field in the result, such as `rows[3].opsPerSec`; absent if none is involved.
   */
  readonly field: string | undefined;

  constructor(code: ReportErrorCode, message: string, field?: string, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.name = "ReportError";
    this.code = code;
    this.field = field;
  }
}

export const RESULT_SCHEMA_VERSION = 1;

/** Throws ReportError with REPORT_JSON. */
export function parseJson(text: string, source: string): unknown {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    const reason = toShortLine(error instanceof Error ? error.message : String(error));
    throw new ReportError("REPORT_JSON", `${source} is not JSON: ${reason}`, undefined, error);
  }
  if (isNestedTooDeeply(value)) throw new ReportError("REPORT_JSON", `${source}: ${TOO_DEEP}`);
  return value;
}

/** `JSON.parse` accepts any depth, but the functions that copy or compare a document recurse. */
const DEPTH_MAX = 1000;
export const TOO_DEEP = `the JSON is nested more than ${DEPTH_MAX} levels deep; check the file`;

export function isNestedTooDeeply(value: unknown, depth = 0): boolean {
  if (typeof value !== "object" || value === null) return false;
  const children = Array.isArray(value) ? value : Object.values(value);
  return depth === DEPTH_MAX || children.some((child) => isNestedTooDeeply(child, depth + 1));
}

/** Throws ReportError with REPORT_VERSION. */
export function checkVersion(value: unknown, source: string): void {
  const version = (value as { schemaVersion?: unknown } | null)?.schemaVersion;
  if (version === RESULT_SCHEMA_VERSION) return;
  const found =
    version === undefined
      ? "has no schemaVersion, so it is not a ringbench result"
      : `has schemaVersion ${toShortLine(JSON.stringify(version))}`;
  const message =
    `${source} ${found}; this release of ringbench reads ` + `version ${RESULT_SCHEMA_VERSION}`;
  throw new ReportError("REPORT_VERSION", message, "schemaVersion");
}

export function toShortLine(text: string): string {
  const flat = text.replace(/\s+/g, " ").trim();
  return flat.length > 200 ? `${flat.slice(0, 199)}…` : flat;
}
