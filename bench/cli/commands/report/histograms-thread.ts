// The worker thread on which `ringbench report` writes the histograms/ folder of a large result,
// while the main thread renders the page.

import { saveDerivedFile } from "../../../../engines/storage/save-file.ts";
import { type HistogramPaths, writeHistograms } from "../../../../reports/files/write.ts";
import { upgradeResult } from "../../../../reports/stored/upgrade.ts";
import { serveTasks } from "../../../run/worker/work-thread.ts";

export interface HistogramsTask {
  /** Folder of the report. */
  readonly out: string;
  /** The results as JSON, already validated. */
  readonly texts: readonly string[];
}

serveTasks<HistogramsTask, never, HistogramPaths>(({ out, texts }) => {
  const results = texts.map((text) => upgradeResult(JSON.parse(text)));
  return writeHistograms(out, results, saveDerivedFile);
});
