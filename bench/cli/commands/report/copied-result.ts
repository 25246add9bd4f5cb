// Distinguishes the result.json that `report` copied into a folder from one that was measured
// there. A copy has the bytes of its original, so `report` records the hash of what it wrote.

import fs from "node:fs";
import path from "node:path";
import { isDeepStrictEqual } from "node:util";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import { ReportError } from "../../../../reports/model/document.ts";
import { parseDocument } from "../../../../reports/stored/read.ts";
import { readInput } from "../../../system/input/input-file.ts";
import { FILE_KINDS } from "../../../system/output/file-kinds.ts";
import type { FolderEntry } from "../../../system/output/outputs.ts";
import { computeSha256 } from "../../../system/package-info.ts";
import { redactDocument } from "../../../system/redaction.ts";
import { UsageError } from "../../../system/usage.ts";

export const COPY_MARK_ENTRY: FolderEntry = { name: ".copied-result", kind: FILE_KINDS.copyMark };

export function markCopy(file: string, text: string): void {
  saveFile(getMarkFile(file), formatMark(text));
}

/** Whether `report` wrote this file. */
export function isCopy(file: string): boolean {
  const mark = getMarkFile(file);
  return fs.existsSync(mark) && readInput(mark) === formatMark(readInput(file));
}

/** Throws UsageError unless the file has the measurement of `result`. */
export function refuseOtherResult(file: string, result: object): void {
  // One of the two may be a redacted copy of the other, which may also have lost its code.
  const redact = (each?: object) => each && { ...redactDocument(each), modules: [] };
  if (isSameMeasurement(redact(readDocument(file)), redact(result))) return;
  throw new UsageError(
    `cannot write ${file}: it is another result, and may be the only copy; ` +
      "choose another directory with --out, or move that file away",
  );
}

function getMarkFile(file: string): string {
  return path.join(path.dirname(file), COPY_MARK_ENTRY.name);
}

function formatMark(text: string): string {
  return `ringbench report copied ${computeSha256(text)}\n`;
}

/** The claims may differ, since `report --claims` replaces them in its copy. */
function isSameMeasurement(left: object | undefined, right: object | undefined): boolean {
  if (left === undefined || right === undefined) return false;
  return isDeepStrictEqual({ ...left, claims: [] }, { ...right, claims: [] });
}

/** Returns undefined if the file is missing or damaged. */
function readDocument(file: string): object | undefined {
  try {
    return fs.existsSync(file) ? parseDocument(readInput(file), file) : undefined;
  } catch (error) {
    if (error instanceof ReportError) return undefined;
    throw error;
  }
}
