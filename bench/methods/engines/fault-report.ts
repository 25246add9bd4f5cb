// The report of `engines --suite faults`, apart from the suite, which loads engines.

import fs from "node:fs";
import path from "node:path";
import { ioError } from "../../../engines/errors.ts";
import { saveFile } from "../../../engines/storage/save-file.ts";
import type { FaultResult } from "../../../reports/model/fault-result.ts";
import { faultPage } from "../../../reports/page/fault-page.ts";

/** In the folder of the report. */
export const FAULTS_FILE = "faults.json";

/** Returns the paths of the files. Throws ENGINE_IO or ENGINE_NO_SPACE. */
export function saveFaults(out: string, result: FaultResult, save = saveFile) {
  const paths = { html: path.join(out, "report.html"), results: [path.join(out, FAULTS_FILE)] };
  try {
    fs.mkdirSync(out, { recursive: true });
    save(paths.results[0]!, `${JSON.stringify(result)}\n`);
    save(paths.html, faultPage(result));
    return paths;
  } catch (error) {
    throw ioError(error, `cannot write the report to --out ${out}`);
  }
}
