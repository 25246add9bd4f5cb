// `ringbench report DIR...`: rebuilds reports from results, or compares several in one report.
// An add-on may read further kinds of files (reader.ts).

import fs from "node:fs";
import path from "node:path";
import { isDeepStrictEqual } from "node:util";
import { Command } from "commander";
import { saveDerivedFile, saveFile } from "../../../../engines/storage/save-file.ts";
import { type HistogramPaths, nameResultFiles } from "../../../../reports/files/write.ts";
import { resultJsonSchema, writeReport } from "../../../../reports/index.ts";
import type { FaultResult } from "../../../../reports/model/commands/fault-result.ts";
import type { ReportDocument } from "../../../../reports/model/commands/written-files.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { parseDocument } from "../../../../reports/stored/read.ts";
import { findHook, requireHook } from "../../../addon-hooks.ts";
import { FAULTS_FILE, saveFaults } from "../../../methods/engines/fault-report.ts";
import { WorkThread } from "../../../run/worker/work-thread.ts";
import { checkFolder, chooseReportFolder, resolveResultFile } from "../../../system/folders.ts";
import { readInput, readResultInput } from "../../../system/input/input-file.ts";
import { FILE_KINDS } from "../../../system/output/file-kinds.ts";
import { isSameFile } from "../../../system/output/outputs.ts";
import { listDerivedEntries, PAGE_ENTRY } from "../../../system/output/report-entries.ts";
import { redactDocument, shareResult } from "../../../system/redaction.ts";
import { type Exit, UsageError } from "../../../system/usage.ts";
import { guardCommandOutputs } from "../../command-outputs.ts";
import type { CliContext } from "../../context.ts";
import { computeClaimsExitCode, formatClaimsTable } from "../../terminal/claims-text.ts";
import { COPY_MARK_ENTRY, isCopy, markCopy, refuseOtherResult } from "./copied-result.ts";
import type { HistogramsTask } from "./histograms-thread.ts";
import type { ReportInput, ReportReader } from "./reader.ts";

const EXAMPLE = `
Examples:
  $ ringbench report results/2026-01-31T12-00-00Z
  $ ringbench report before/ after/ --out comparison/
  $ ringbench report ycsb.txt db_bench.txt --out others/
  $ ringbench report --schema > result.schema.json`;

/**
 * Total size of the results, in characters, above which writing histograms/ on a worker thread
 * saves more time than starting the thread costs.
 */
const THREAD_THRESHOLD_CHARS = 10e6;

interface ReportFlags {
  readonly out?: string;
  readonly claims?: string;
  readonly json?: true;
  readonly schema?: true;
}

export function createReportCommand(
  context: CliContext,
  done: (exit: Exit) => void,
  reader?: ReportReader,
): Command {
  const report = new Command("report")
    .argument(
      "[dir...]",
      "result folders, their JSON files (also as .gz), or the output of other tools",
    )
    .option(
      "--out <dir>",
      "folder for the report (default for a single result: its folder, or " +
        "results/NAME for NAME.json.gz)",
    );
  reader?.addFlags(report);
  return report
    .option("--claims <file>", "evaluate the claims in this experiment file against the result")
    .option("--json", "print the file paths as one JSON document")
    .option("--schema", "print the JSON Schema of result.json, and exit")
    .addHelpText("after", EXAMPLE)
    .action(async (dirs: string[], flags: ReportFlags, command: Command) => {
      if (flags.schema) {
        context.out(`${JSON.stringify(resultJsonSchema(), null, 2)}\n`);
        return;
      }
      if (dirs.length === 0) {
        throw new UsageError("report requires <dir>, a folder with a result.json");
      }
      if (dirs.length > 1 && flags.out === undefined) {
        throw new UsageError("comparing several results requires --out DIR");
      }
      checkFolder("--out", flags.out);
      await reportInputs(context, done, command, reader);
    });
}

async function reportInputs(
  context: CliContext,
  done: (exit: Exit) => void,
  command: Command,
  reader: ReportReader | undefined,
): Promise<void> {
  const flags = command.opts<ReportFlags>();
  const dirs = command.args;
  const files = dirs.map(resolveDocumentFile);
  const inputs = files.map((file, i) => ({ given: dirs[i]!, file, text: readResultInput(file) }));
  const other = await reader?.prepare(inputs, command);
  const own = inputs.filter((input) => !other?.inputs.includes(input));
  const results = own.length > 0 ? await reportResults(context, done, own, command) : undefined;
  const external = other?.write(context.warn);
  const paths = results ?? { html: external!.externalHtml, results: [] };
  const pages = new Set([paths.html, external?.externalHtml ?? paths.html]);
  const text = flags.json ? JSON.stringify({ ...paths, ...external }) : [...pages].join("\n");
  context.out(`${text}\n`);
}

async function reportResults(
  context: CliContext,
  done: (exit: Exit) => void,
  inputs: readonly ReportInput[],
  command: Command,
): Promise<ReportDocument> {
  const flags = command.opts<ReportFlags>();
  const { claims } = flags;
  const files = inputs.map(({ file }) => file);
  const parsed = inputs.map(({ text, file }) => parseDocument(text, file));
  const stored = (claims === undefined ? parsed : await withClaims(parsed, claims)).map(share);
  const documents = claims === undefined ? await withCurrentMethod(stored) : stored;
  const texts = stored.map((item, i) => {
    return item === parsed[i] ? inputs[i]!.text : `${JSON.stringify(item)}\n`;
  });
  const out = flags.out ?? chooseReportFolder(files[0]!);
  const isFaults = documents[0]!.kind === "faults";
  const copies = (isFaults ? [FAULTS_FILE] : nameResultFiles(files.length)).map((name, i) => {
    // The source is never overwritten: it may be the only copy, or have been reformatted by hand.
    return { name, kind: FILE_KINDS.result, isSource: isSameFile(path.join(out, name), files[i]!) };
  });
  // A benchmark writes no result-N.json, so only the name of a single result needs a mark.
  const single =
    files.length === 1 && !copies[0]!.isSource ? path.join(out, copies[0]!.name) : undefined;
  const entries = [
    ...(single === undefined ? [] : [COPY_MARK_ENTRY]),
    ...copies.filter(({ isSource }) => !isSource),
    ...(isFaults ? [PAGE_ENTRY] : listDerivedEntries(documents as Result[])),
  ];
  await guardCommandOutputs(command, [{ label: "--out", dir: out, entries }]);
  const isMeasured = single !== undefined && fs.existsSync(single) && !isCopy(single);
  const isKept = isMeasured && claims === undefined;
  if (isMeasured) refuseOtherResult(single, parsed[0]!);
  if (!isKept && !copies[0]!.isSource) warnIfReplacing(context, out, documents, texts[0]!);
  const labels = inputs.map(({ given }) => path.basename(path.resolve(given)));
  const paths = await writeDocuments(out, documents, texts, labels, (file, text) => {
    const position = copies.findIndex(({ name }) => name === path.basename(file));
    const isOriginal = position >= 0 && (copies[position]!.isSource || isKept);
    if (!isOriginal) saveFile(file, text);
    else warnIfUnredacted(context, file, parsed[position]!);
    if (single !== undefined && !isMeasured) markCopy(single, texts[0]!);
  });
  for (const result of documents) {
    if (claims === undefined || result.kind === "faults") continue;
    if (!flags.json) context.out(`${formatClaimsTable(result).join("\n")}\n`);
    done(computeClaimsExitCode(result));
  }
  return paths;
}

function share(document: Result | FaultResult): Result | FaultResult {
  return document.kind === "faults" ? redactDocument(document) : shareResult(document);
}

/** The file of an earlier release is never rewritten, so its folder is not fit for sharing. */
function warnIfUnredacted({ warn }: CliContext, file: string, document: Result | FaultResult) {
  if (share(document) === document) return;
  warn(
    `${file} is left unchanged, and has secrets or paths of your machine; to get a folder ` +
      "that you can share, use --out with a new folder",
  );
}

/**
 * Re-evaluates claims with the current method. This affects only the derived report; the stored
 * result is not changed.
 */
async function withCurrentMethod(documents: readonly (Result | FaultResult)[]) {
  if (documents.every((item) => item.kind === "faults" || !item.claims)) return documents;
  const reader = await findHook("resultReader");
  return documents.map((item) => (item.kind !== "faults" && reader?.updateClaims(item)) || item);
}

/**
 * Evaluates the claims in `file` against each result. Rejects with UsageError if the file has no
 * claims, or if they do not apply to the results.
 */
async function withClaims(
  documents: readonly (Result | FaultResult)[],
  file: string,
): Promise<Result[]> {
  const results = documents.filter((document) => document.kind !== "faults");
  if (results.length < documents.length)
    throw new UsageError(
      "--claims is not supported for results of --suite faults, which have no metrics",
    );
  return (await requireHook("claims", "--claims")).evaluateClaimsFile(file, results);
}

/**
 * Resolves a path to its result file, or to the faults file that `engines --suite faults` writes.
 */
function resolveDocumentFile(given: string): string {
  const faults = path.join(given, FAULTS_FILE);
  const isFaults = fs.existsSync(faults) && !fs.existsSync(path.join(given, "result.json"));
  return isFaults ? faults : resolveResultFile(given);
}

/**
 * Writes the report. Throws UsageError if a result of `engines --suite faults` is one of several
 * documents.
 */
async function writeDocuments(
  out: string,
  documents: readonly (Result | FaultResult)[],
  texts: readonly string[],
  labels: string[],
  save: typeof saveFile,
): Promise<ReportDocument> {
  const faults = documents.find((item) => item.kind === "faults");
  if (faults === undefined) {
    const options = documents.length > 1 ? { labels } : {};
    const copy = (file: string, result: Result) => save(file, texts[documents.indexOf(result)]!);
    const results = documents as Result[];
    const size = texts.reduce((sum, text) => sum + text.length, 0);
    if (size < THREAD_THRESHOLD_CHARS)
      return writeReport(out, results, [copy, saveDerivedFile], options);
    const thread = WorkThread.take<HistogramsTask, never, HistogramPaths>(
      new URL("./histograms-thread.ts", import.meta.url),
    );
    const histograms = () => thread.run({ out, texts });
    return writeReport(out, results, [copy, saveDerivedFile], options, histograms).finally(() =>
      thread.close(),
    );
  }
  if (documents.length === 1) return saveFaults(out, faults, save);
  const label = labels[documents.indexOf(faults)];
  throw new UsageError(
    `${label} is a result of --suite faults and cannot be compared; report it separately, or ` +
      "test all engines in one run: ringbench engines --suite faults --engines A,B",
  );
}

function isSameResult(existingText: string, text: string, result: object): boolean {
  try {
    return existingText === text || isDeepStrictEqual(parseDocument(existingText, ""), result);
  } catch {
    return false;
  }
}

/** Warns if the new report replaces the report of a different result. */
function warnIfReplacing(
  context: CliContext,
  out: string,
  results: readonly (Result | FaultResult)[],
  text: string,
): void {
  const file = path.join(out, "result.json");
  if (!fs.existsSync(file)) return;
  const isSingleResult = results.length === 1 && results[0]!.kind !== "faults";
  if (isSingleResult && isSameResult(readInput(file), text, results[0]!)) return;
  const contents = isSingleResult
    ? "another result, which is replaced"
    : "a result, whose report is replaced";
  context.warn(`--out ${out} already contains ${contents}; to keep both, use a new folder`);
}
