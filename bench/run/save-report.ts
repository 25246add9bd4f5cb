// Writes the report of a benchmark. What makes pages takes longer to load than most of the
// rest, so commands that often end without a report import this file when they have one to write.

import { ioError } from "../../engines/errors.ts";
import { saveDerivedFile, saveFile } from "../../engines/storage/save-file.ts";
import { writeReport } from "../../reports/index.ts";
import type { Result } from "../../reports/model/result.ts";

/**
 * Writes the report and returns the path of its page. Throws ENGINE_IO or ENGINE_NO_SPACE.
 *
 * @param shown the same results as the report shows them, if that differs from what is stored
 */
export async function saveReport(
  out: string,
  results: Result | readonly Result[],
  shown: readonly Result[] = [results].flat(),
): Promise<string> {
  try {
    const save = (file: string, result: Result) => {
      saveFile(file, `${JSON.stringify([results].flat()[shown.indexOf(result)])}\n`);
    };
    return (await writeReport(out, shown, [save, saveDerivedFile])).html;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error;
    throw ioError(error, `cannot write the report to --out ${out}`);
  }
}
