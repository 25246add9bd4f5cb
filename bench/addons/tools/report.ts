// The part of `ringbench report` for the output of other benchmark tools. That output gets a page
// and a CSV file of its own, so it never enters a ranking and never replaces a result's report.

import fs from "node:fs";
import path from "node:path";
import type { Command } from "commander";
import { saveDerivedFile } from "../../../engines/storage/save-file.ts";
import { formatExternalCsv } from "../../../reports/addons/tools/external-csv.ts";
import { renderExternalPage } from "../../../reports/addons/tools/external-page.ts";
import { type Format, readExternalOutput } from "../../../reports/addons/tools/formats.ts";
import { type OutputSummary, summarizeOutput } from "../../../reports/addons/tools/summary.ts";
import type { ExternalPaths } from "../../../reports/model/commands/written-files.ts";
import { ReportError } from "../../../reports/model/document.ts";
import { describeKnownFormat } from "../../../reports/text/known-formats.ts";
import { guardCommandOutputs } from "../../cli/command-outputs.ts";
import { checkFolder } from "../../system/folders.ts";
import { FILE_KINDS } from "../../system/output/file-kinds.ts";
import { redactDocument } from "../../system/redaction.ts";
import { UsageError } from "../../system/usage.ts";

/**
 * Returns undefined if the text is to be read as a result of ringbench. That includes a damaged
 * result, whose own error is more useful than that of a reader.
 */
export function summarizeIfExternal(
  text: string,
  file: string,
  format: Format | undefined,
): OutputSummary | undefined {
  if (text.trimStart().startsWith("{") && /"schemaVersion"\s*:/.test(text)) return undefined;
  try {
    const output = readExternalOutput(text, file, format);
    return output && summarizeOutput(output, file);
  } catch (error) {
    // A format that is not read is a wrong file, and not a failed run.
    const isUnread = error instanceof ReportError && describeKnownFormat(text, "results");
    throw isUnread ? new UsageError(error.message) : error;
  }
}

/**
 * Without `--out`, the files are named after the only input, because its folder may hold the output
 * of other runs. Rejects with UsageError if one of them cannot be written.
 */
export async function chooseExternalPaths(
  command: Command,
  out: string | undefined,
  inputs: readonly string[],
): Promise<ExternalPaths> {
  const stem = out === undefined ? `${inputs[0]}.report` : path.join(out, "external");
  if (out === undefined) {
    if (!fs.lstatSync(inputs[0]!).isFile()) {
      throw new UsageError(`${inputs[0]} is not a regular file, so its report requires --out DIR`);
    }
    checkFolder("the default of --out,", path.dirname(stem));
  }
  const dir = path.dirname(stem);
  const name = path.basename(stem);
  const entries = [
    { name: `${name}.html`, kind: FILE_KINDS.page },
    { name: `${name}.csv`, kind: FILE_KINDS.table },
  ];
  await guardCommandOutputs(command, [{ label: "--out", dir, entries }]);
  return { externalHtml: `${stem}.html`, externalCsv: `${stem}.csv` };
}

export function writeExternalReport(
  { externalHtml, externalCsv }: ExternalPaths,
  all: readonly OutputSummary[],
): void {
  // The readers have already removed the secrets from the names and labels of the benchmarks.
  const sources = redactDocument(all.map(({ source, notes }) => ({ source, notes })));
  const summaries = all.map((summary, i) => ({ ...summary, ...sources[i]! }));
  fs.mkdirSync(path.dirname(externalHtml), { recursive: true });
  saveDerivedFile(externalHtml, renderExternalPage(summaries));
  saveDerivedFile(externalCsv, formatExternalCsv(summaries));
}
