// Recognises the file of a trace model, which `--trace` accepts in place of a trace. An add-on
// reads it.

import fs from "node:fs";
import { readInput } from "./input-file.ts";

export const MODEL_FORMAT = "ringbench-trace-model";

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
