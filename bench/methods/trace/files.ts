// Checks the paths of `ringbench trace` before the long work, and writes its report.

import fs from "node:fs";
import path from "node:path";
import { ioError } from "../../../engines/errors.ts";
import { saveFile } from "../../../engines/storage/save-file.ts";
import type { TraceDocument } from "../../../reports/model/trace.ts";
import { renderTracePage } from "../../../reports/page/trace-page.ts";
import { checkFolder, checkOutputFile, checkReportFolder } from "../../system/folders.ts";
import { UsageError } from "../../system/usage.ts";

const MODEL_FLAG = "--save-model";

function getReportPaths(out: string) {
  return { html: path.join(out, "report.html"), json: path.join(out, "description.json") };
}

/** Throws UsageError if an output cannot be written, or would replace the trace or another one. */
export function checkOutputs(
  file: string,
  out: string | undefined,
  modelFile: string | undefined,
): void {
  if (out === "") throw new UsageError("--out requires a directory");
  checkReportFolder(out);
  const reportFiles = out === undefined ? [] : Object.values(getReportPaths(out));
  if (reportFiles.some((reportFile) => isSameFile(reportFile, file))) {
    throw new UsageError(`--out ${out} would overwrite the trace; choose another directory`);
  }
  if (modelFile === undefined) return;
  const refuse = (problem: string) => {
    const fix = "choose another file, such as model.json";
    return new UsageError(`cannot write ${MODEL_FLAG} ${modelFile}: ${problem}; ${fix}`);
  };
  if (modelFile === "" || modelFile.endsWith("/")) throw refuse("it has no file name");
  if (isSameFile(modelFile, file)) throw refuse("it is the trace itself");
  if (out !== undefined && [out, ...reportFiles].some((used) => isSameFile(used, modelFile)))
    throw refuse("--out writes there");
  const dir = path.dirname(modelFile);
  // The report's directory is created before the model is saved.
  if (out !== undefined && isSameFile(dir, out) && !fs.existsSync(out)) return;
  try {
    checkOutputFile(MODEL_FLAG, modelFile);
    if (fs.existsSync(modelFile)) fs.accessSync(modelFile, fs.constants.W_OK);
    else checkFolder(MODEL_FLAG, dir);
  } catch (error) {
    throw error instanceof UsageError ? error : refuse(`${(error as NodeJS.ErrnoException).code}`);
  }
}

/** Also recognizes links. Files that do not exist are compared by their paths. */
function isSameFile(a: string, b: string): boolean {
  try {
    const [first, second] = [fs.statSync(a, { bigint: true }), fs.statSync(b, { bigint: true })];
    return first.dev === second.dev && first.ino === second.ino;
  } catch {
    return path.resolve(a) === path.resolve(b);
  }
}

/** Returns the path of the page. Throws ENGINE_IO or ENGINE_NO_SPACE. */
export function saveTraceReport(out: string, document: TraceDocument): string {
  const { html, json } = getReportPaths(out);
  try {
    fs.mkdirSync(out, { recursive: true });
    saveFile(json, `${JSON.stringify(document)}\n`);
    saveFile(html, renderTracePage(document));
    return html;
  } catch (error) {
    throw ioError(error, `cannot write the report to --out ${out}`);
  }
}
