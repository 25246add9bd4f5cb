// The part of `ringbench report` for the output of other benchmark tools. That output gets a page
// and a CSV file of its own, so it never enters a ranking and never replaces a result's report.

import fs from "node:fs";
import path from "node:path";
import type { Command } from "commander";
import { saveDerivedFile } from "../../../engines/storage/save-file.ts";
import { formatExternalCsv } from "../../../reports/addons/tools/external-csv.ts";
import { renderExternalPage } from "../../../reports/addons/tools/external-page.ts";
import { readExternalOutput } from "../../../reports/addons/tools/formats.ts";
import { type OutputSummary, summarizeOutput } from "../../../reports/addons/tools/summary.ts";
import type { ExternalPaths } from "../../../reports/model/commands/written-files.ts";
import { ReportError } from "../../../reports/model/document.ts";
import { guardCommandOutputs } from "../../cli/command-outputs.ts";
import type { ReportReader } from "../../cli/commands/report/reader.ts";
import { checkFolder } from "../../system/folders.ts";
import { FILE_KINDS } from "../../system/output/file-kinds.ts";
import { redactDocument } from "../../system/redaction.ts";
import { UsageError } from "../../system/usage.ts";
import { addFormatFlag, type FormatFlags, readIfExternal } from "./read-output.ts";

export const TOOLS_READER: ReportReader = {
  addFlags: addFormatFlag,
  recognizes: isBenchmarkOutput,
  async prepare(all, command) {
    const flags = command.opts<FormatFlags & { out?: string; claims?: string }>();
    const found = all.flatMap((input) => {
      // A folder always holds a result of ringbench.
      const output = input.given === input.file && readIfExternal(input.text, input.file, flags);
      return output ? { input, summary: summarizeOutput(output, input.file) } : [];
    });
    if (found.length === 0) return undefined;
    const summaries = found.map(({ summary }) => summary);
    const { source, tool } = summaries[0]!;
    if (found.length === all.length && flags.claims !== undefined) {
      throw new UsageError(
        `--claims requires a result of ringbench, but ${source} is output of ${tool}; ` +
          "remove --claims, or add a result",
      );
    }
    const paths = await chooseExternalPaths(command, flags.out, all[0]!.file);
    return {
      inputs: found.map(({ input }) => input),
      write(warn) {
        writeExternalReport(paths, summaries);
        for (const note of summaries.flatMap(({ notes }) => notes)) warn(note);
        return paths;
      },
    };
  },
};

/**
 * Without `--out`, the files are named after the only input, because its folder may hold the output
 * of other runs. Rejects with UsageError if one of them cannot be written.
 */
async function chooseExternalPaths(
  command: Command,
  out: string | undefined,
  input: string,
): Promise<ExternalPaths> {
  const stem = out === undefined ? `${input}.report` : path.join(out, "external");
  if (out === undefined) {
    if (!fs.lstatSync(input).isFile()) {
      throw new UsageError(`${input} is not a regular file, so its report requires --out DIR`);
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

function writeExternalReport(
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

function isBenchmarkOutput(text: string): boolean {
  try {
    return readExternalOutput(text, "the file") !== undefined;
  } catch (error) {
    // The output is damaged, or has a well-known format that ringbench does not read.
    if (error instanceof ReportError) return true;
    throw error;
  }
}
