// Reads a file that may be the output of another tool, for the gate and for the report.

import type { Command } from "commander";
import {
  type ExternalOutput,
  FORMATS,
  type Format,
  readExternalOutput,
} from "../../../reports/addons/tools/formats.ts";
import { describeKnownFormat } from "../../../reports/known-formats.ts";
import { ReportError } from "../../../reports/model/document.ts";
import { parseChoice, UsageError } from "../../system/usage.ts";

export interface FormatFlags {
  readonly format?: string;
}

export function addFormatFlag(command: Command): Command {
  const description = `format of another tool's output: ${FORMATS.join(", ")}`;
  return command.option("--format <name>", `${description} (default: recognised)`);
}

export function parseFormat({ format }: FormatFlags): Format | undefined {
  return format === undefined ? undefined : parseChoice("format", format, FORMATS);
}

/**
 * Returns undefined if the text is to be read as a result of ringbench. That includes a damaged
 * result, whose own error is more useful than that of a reader.
 */
export function readIfExternal(
  text: string,
  file: string,
  flags: FormatFlags,
): ExternalOutput | undefined {
  const format = parseFormat(flags);
  if (text.trimStart().startsWith("{") && /"schemaVersion"\s*:/.test(text)) return undefined;
  try {
    return readExternalOutput(text, file, format);
  } catch (error) {
    // A format that is not read is a wrong file, and not a failed run.
    const isUnread = error instanceof ReportError && describeKnownFormat(text, "results");
    throw isUnread ? new UsageError(error.message) : error;
  }
}
