// Writes and reads the results in docs/results/data/. Each is a result.json, compressed, with one
// more field, which `ringbench report` ignores.

import fs from "node:fs";
import path from "node:path";
import { gunzipSync, gzipSync } from "node:zlib";
import type { Result, Row } from "../../reports/model/result.ts";
import { parseAnyResult } from "../../reports/stored/read.ts";
import { getDataPath, type PublishedExperiment, RESULTS_DIR } from "./result-tables.ts";

/** The facts about a measurement that a result does not record. */
export interface Publication {
  /** Identifies the sources, the native engines and the machine (result-folders.ts). */
  readonly conditionsKey: string;
  /** Identifies the contents of the experiment's file. */
  readonly experimentKey: string;
  readonly isVirtual: boolean;
  /** The median time to append 4 KiB to a file and sync it. */
  readonly syncNs: number;
}

export interface PublishedData {
  readonly result: Result;
  readonly publication: Publication;
}

/** Returns undefined if the experiment has not been measured. */
export function readData(experiment: PublishedExperiment): PublishedData | undefined {
  const file = path.join(RESULTS_DIR, getDataPath(experiment));
  if (!fs.existsSync(file)) return undefined;
  const text = gunzipSync(fs.readFileSync(file)).toString();
  return { result: parseAnyResult(text, file), publication: JSON.parse(text).publication };
}

export function writeData(experiment: PublishedExperiment, data: PublishedData): void {
  const keepsIntervals = experiment.table === "levels" || experiment.table === "ageing";
  const rows = data.result.rows.map((row) => {
    return { ...row, intervals: keepsIntervals ? row.intervals.map(omitHistograms) : [] };
  });
  const text = JSON.stringify({ ...data.result, rows, publication: data.publication });
  const file = path.join(RESULTS_DIR, getDataPath(experiment));
  fs.mkdirSync(path.dirname(file), { recursive: true });
  fs.writeFileSync(file, gzipSync(text, { level: 9 }));
}

/** An interval keeps its percentiles, and its run keeps the histogram of all intervals. */
function omitHistograms(interval: Row["intervals"][number]): Row["intervals"][number] {
  const { serviceHistograms: _, serviceMaxNs: __, ...withoutService } = interval;
  const { responseHistograms: ___, responseMaxNs: ____, ...rest } = withoutService;
  return rest;
}
