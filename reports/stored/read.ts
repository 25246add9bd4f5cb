// The one door for stored results. Each is validated, and its checksum is verified, before it is
// upgraded in memory. No caller writes the upgraded form over the file.
//
// The functions throw ReportError with REPORT_JSON, REPORT_VERSION or REPORT_SCHEMA; its message is
// one line. `source` names the text in that message, such as by its file.

import { type FaultResult, faultResultSchema } from "../model/commands/fault-result.ts";
import { parseJson } from "../model/document.ts";
import { decodePublished, isPublished, type Published } from "../model/published.ts";
import { checkDocument, type Result, resultSchema } from "../model/result.ts";
import { upgradeResult } from "./upgrade.ts";

/**
 * Parses a result in its full form. Unknown fields are kept, since additions are allowed within a
 * schema version, and rebuilding a report must not lose them.
 */
export function parseResult(text: string, source = "result"): Result {
  return openResult(parseJson(text, source), source);
}

export function parsePublished(text: string, source: string): Published {
  return openPublished(parseJson(text, source), source);
}

/** Parses a result in either its full or its published form. */
export function parseAnyResult(text: string, source: string): Result {
  const document = parseJson(text, source);
  if (isPublished(document)) return openPublished(document, source).result;
  return openResult(document, source);
}

/** Parses either a result of the fault suite or an ordinary result. */
export function parseDocument(text: string, source: string): Result | FaultResult {
  const document = parseJson(text, source);
  const isFaults = (document as { kind?: unknown } | null)?.kind === "faults";
  if (isFaults) return checkDocument(document, faultResultSchema, source);
  return openResult(document, source);
}

function openResult(document: unknown, source: string): Result {
  return upgradeResult(checkDocument(document, resultSchema, source));
}

function openPublished(document: unknown, source: string): Published {
  const published = decodePublished(document, source);
  return { ...published, result: upgradeResult(published.result) };
}
