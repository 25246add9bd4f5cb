// Writes the report of `ringbench trace`.

import fs from "node:fs";
import path from "node:path";
import { ioError } from "../../../engines/errors.ts";
import { saveFile } from "../../../engines/storage/save-file.ts";
import { renderTracePage } from "../../../reports/addons/trace/trace-page.ts";
import type { TraceDocument } from "../../../reports/model/trace.ts";

/** Returns the path of the page. Throws ENGINE_IO or ENGINE_NO_SPACE. */
export function saveTraceReport(out: string, document: TraceDocument): string {
  const html = path.join(out, "report.html");
  try {
    fs.mkdirSync(out, { recursive: true });
    saveFile(path.join(out, "description.json"), `${JSON.stringify(document)}\n`);
    saveFile(html, renderTracePage(document));
    return html;
  } catch (error) {
    throw ioError(error, `cannot write the report to --out ${out}`);
  }
}
