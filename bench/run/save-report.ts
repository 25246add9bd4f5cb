// Writes the report of a benchmark. The page-rendering modules are slow to load, so commands that
// often finish without a report import this file only when they need it.

import { ioError } from "../../engines/errors.ts";
import { saveDerivedFile, saveFile } from "../../engines/storage/save-file.ts";
import { writeReport } from "../../reports/index.ts";
import type { Result } from "../../reports/model/result.ts";

/**
 * Writes the report and returns the path of its page. Throws ENGINE_IO or ENGINE_NO_SPACE.
 *
 * @param shown the results in the form that the report displays, if it differs from the stored form
 * @param kept the files that have their result already, and are left as they are
 */
export async function saveReport(
  out: string,
  results: Result | readonly Result[],
  shown: readonly Result[] = [results].flat(),
  kept: ReadonlySet<string> = new Set(),
): Promise<string> {
  try {
    const save = (file: string, result: Result) => {
      if (kept.has(file)) return;
      saveFile(file, `${JSON.stringify([results].flat()[shown.indexOf(result)])}\n`);
    };
    return (await writeReport(out, shown, [save, saveDerivedFile])).html;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error;
    throw ioError(error, `cannot write the report to --out ${out}`);
  }
}
