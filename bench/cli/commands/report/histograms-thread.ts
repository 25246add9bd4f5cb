// The thread on which `ringbench report` writes histograms/ of a large result, while the verb makes
// the page.

import { saveDerivedFile } from "../../../../engines/storage/save-file.ts";
import { type HistogramPaths, writeHistograms } from "../../../../reports/files/write.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { serveTasks } from "../../../run/worker/work-thread.ts";

export interface HistogramsTask {
  /** Folder of the report. */
  readonly out: string;
  /** Checked results, as JSON. */
  readonly texts: readonly string[];
}

serveTasks<HistogramsTask, never, HistogramPaths>(({ out, texts }) => {
  const results = texts.map((text) => JSON.parse(text) as Result);
  return writeHistograms(out, results, saveDerivedFile);
});
