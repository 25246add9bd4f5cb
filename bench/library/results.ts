// Reads results, and writes their reports.

import type { Result } from "../../reports/model/result.ts";
import { createUsageError } from "./error.ts";

/**
 * Reads a result written by any release and any measuring command.
 *
 * @param path a `result.json`, or its folder
 * @throws BenchError if the file does not exist or is corrupt
 */
export function readResult(path: string): Promise<Result> {
  return translateErrors(async () => {
    if (typeof path !== "string") throw createUsageError("readResult requires a path");
    const { parseAnyResult } = await import("../../reports/stored/read.ts");
    const { resolveResultFile } = await import("../system/folders.ts");
    const { readResultInput } = await import("../system/input/input-file.ts");
    const file = resolveResultFile(path);
    return parseAnyResult(readResultInput(file), file);
  });
}

/**
 * Writes the HTML page and the JSON and CSV files of a report, as `ringbench report` does. Resolves
 * to the path of the page.
 *
 * @param results one result, or several to compare in one report
 * @param dir the output folder; the default is `results/<time>`
 * @throws BenchError if the folder holds another result, or cannot be written
 */
export function writeReport(results: Result | readonly Result[], dir?: string): Promise<string> {
  return translateErrors(async () => {
    const stored = listResults(results);
    if (dir !== undefined && (typeof dir !== "string" || dir === "")) {
      throw createUsageError("the second argument of writeReport must be the path of a folder");
    }
    const { writeNewReport } = await import("./write-report.ts");
    return writeNewReport(stored, dir);
  });
}

/** Normalises the argument to an array. Throws BenchError unless it has only valid results. */
export function listResults(given: Result | readonly Result[]): readonly Result[] {
  const results = [given].flat() as (Result | undefined)[];
  const isResult = (each: Result | undefined) => Array.isArray(each?.rows) && "environment" in each;
  if (results.length > 0 && results.every(isResult)) return results as Result[];
  const advice = "await `run` or `readResult` first";
  throw createUsageError(
    `the first argument must be a result, or a non-empty list of results; ${advice}`,
  );
}

async function translateErrors<T>(work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    const { translateError } = await import("./translate-error.ts");
    throw translateError(error, ["out"]);
  }
}
