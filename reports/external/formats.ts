// Reads the output of other benchmark tools, whose format is named or recognised by its content.

import { stripVTControlCharacters } from "node:util";
import { ReportError } from "../model/document.ts";
import { BENCHER } from "./bencher.ts";
import { CASSANDRA_STRESS } from "./cassandra-stress.ts";
import { CRITERION } from "./criterion.ts";
import { DB_BENCH } from "./db-bench.ts";
import { GO } from "./go.ts";
import { GOOGLE_BENCHMARK } from "./google-benchmark.ts";
import { identifyRuns } from "./identity.ts";
import { JMH } from "./jmh.ts";
import { describeKnownFormat } from "./known-formats.ts";
import { applySettings, findSettings } from "./labels.ts";
import type { ExternalResults, ExternalRun, Reader } from "./reader.ts";
import { TINYBENCH } from "./tinybench.ts";
import { VITEST } from "./vitest.ts";
import { YCSB } from "./ycsb.ts";

const READERS = {
  go: GO,
  criterion: CRITERION,
  tinybench: TINYBENCH,
  vitest: VITEST,
  ycsb: YCSB,
  db_bench: DB_BENCH,
  bencher: BENCHER,
  "google-benchmark": GOOGLE_BENCHMARK,
  jmh: JMH,
  "cassandra-stress": CASSANDRA_STRESS,
} as const satisfies Record<string, Reader>;

export type Format = keyof typeof READERS;
export const FORMATS = Object.keys(READERS) as Format[];

export interface ExternalOutput extends ExternalResults {
  readonly format: Format;
  /** The tool's name in messages and reports. */
  readonly tool: string;
  /** The runs as they were read, if any has labels. Further outputs may show which are settings. */
  readonly labelledRuns?: readonly ExternalRun[];
}

/**
 * Returns undefined if no format is given and none is recognised. Otherwise there is at least one
 * run.
 *
 * @param source names the text in error messages
 * @throws ReportError REPORT_EXTERNAL if the output is damaged, ambiguous, has no benchmark, or has
 *         a well-known format that is not read
 */
export function readExternalOutput(
  given: string,
  source: string,
  format?: Format,
): ExternalOutput | undefined {
  const text = stripVTControlCharacters(given).replace(/\r\n?/g, "\n");
  const formats = format ? [format] : FORMATS.filter((name) => READERS[name].recognizes(text));
  const [found] = formats;
  if (found === undefined) {
    rejectKnownFormat(text, source);
    return undefined;
  }
  if (formats.length > 1) {
    const problem = `${source} mixes the formats ${formats.join(" and ")}`;
    throw new ReportError("REPORT_EXTERNAL", `${problem}; choose one with --format`);
  }
  const { title, read, recognizes } = READERS[found];
  try {
    const results = read(text, source);
    const runs = identifyRuns(applySettings(results.runs, findSettings(results.runs)));
    const labelled = results.runs.some(({ labels }) => labels?.size) && {
      labelledRuns: results.runs,
    };
    if (runs.length > 0) return { ...results, runs, ...labelled, format: found, tool: title };
    const problem = `${source} has no benchmark in the format of ${title}`;
    throw new ReportError("REPORT_EXTERNAL", problem);
  } catch (error) {
    if (!(error instanceof ReportError)) throw error;
    rejectKnownFormat(text, source, recognizes(text) ? found : undefined);
    throw error;
  }
}

function rejectKnownFormat(text: string, source: string, reader?: Format): void {
  const known = describeKnownFormat(text, "results", reader);
  if (known === undefined) return;
  throw new ReportError("REPORT_EXTERNAL", `cannot read ${source}: it is ${known}`);
}
