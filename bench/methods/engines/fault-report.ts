// Writes the report of `engines --suite faults`. It is separate from the suite so that importing it
// does not load any engine.

import fs from "node:fs";
import path from "node:path";
import { ioError } from "../../../engines/errors.ts";
import { saveFile } from "../../../engines/storage/save-file.ts";
import type { FaultResult } from "../../../reports/model/commands/fault-result.ts";
import { renderFaultPage } from "../../../reports/page/fault-page.ts";

/** The name of the result file in the report folder. */
export const FAULTS_FILE = "faults.json";

/** Writes the report and returns the paths of its files. Throws ENGINE_IO or ENGINE_NO_SPACE. */
export function saveFaults(out: string, result: FaultResult, save = saveFile) {
  const paths = { html: path.join(out, "report.html"), results: [path.join(out, FAULTS_FILE)] };
  try {
    fs.mkdirSync(out, { recursive: true });
    save(paths.results[0]!, `${JSON.stringify(result)}\n`);
    save(paths.html, renderFaultPage(result));
    return paths;
  } catch (error) {
    throw ioError(error, `cannot write the report to --out ${out}`);
  }
}
