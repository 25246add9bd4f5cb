// Writes the report of a measuring verb. What makes pages takes longer to load than most of the
// rest, so verbs that often end without a report import this file when they have one to write.

import { ioError } from "../../engines/errors.ts";
import { saveDerivedFile, saveFile } from "../../engines/storage/save-file.ts";
import { writeReport } from "../../reports/index.ts";
import type { Result } from "../../reports/model/result.ts";

/** Writes the report and returns the path of its page. Throws ENGINE_IO or ENGINE_NO_SPACE. */
export async function saveReport(out: string, result: Result): Promise<string> {
  try {
    const save = (file: string) => saveFile(file, `${JSON.stringify(result)}\n`);
    return (await writeReport(out, [result], [save, saveDerivedFile])).html;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === undefined) throw error;
    throw ioError(error, `cannot write the report to --out ${out}`);
  }
}
