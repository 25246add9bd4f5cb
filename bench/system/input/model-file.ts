// Reads the file of a trace model, which `--trace` accepts in place of a trace.

import fs from "node:fs";
import { WorkloadError } from "../../../workloads/errors.ts";
import {
  MODEL_FORMAT,
  parseModel,
  type TraceModel,
} from "../../addons/trace/model/model.ts";
import { readInput } from "./input-file.ts";
import { UsageError } from "../usage.ts";

/** Even an indented model in UTF-16 is far smaller. */
const MODEL_BYTES_MAX = 2 ** 20;

/**
 * Whether a file is meant as a model, valid or not: it begins as a JSON object, and is named *.json
 * or names the format. A pipe never is, since reading from it here would consume the trace.
 *
 * @param isNamedJson false to accept only a file that names the format
 */
export function isModelFile(file: string, isNamedJson = /\.json$/i.test(file)): boolean {
  try {
    const stats = fs.statSync(file);
    if (!stats.isFile() || stats.size > MODEL_BYTES_MAX) return false;
    const text = readInput(file).trimStart();
    return text.startsWith("{") && (isNamedJson || text.includes(`"${MODEL_FORMAT}"`));
  } catch {
    // The reader of traces reports why the file cannot be read.
    return false;
  }
}

/** Throws UsageError if the file is not a valid model. */
export function readModel(file: string): TraceModel {
  const text = readInput(file);
  try {
    return parseModel(text);
  } catch (error) {
    if (!(error instanceof WorkloadError)) throw error;
    throw new UsageError(`${file}: ${error.message}`);
  }
}
