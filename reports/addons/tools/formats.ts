// Reads the output of other benchmark tools, whose format is named or recognised by its content.

import { stripVTControlCharacters } from "node:util";
import { describeKnownFormat } from "../../known-formats.ts";
import { ReportError } from "../../model/document.ts";
import { BENCHER } from "./bencher.ts";
import { CASSANDRA_STRESS } from "./cassandra-stress.ts";
import { CRITERION } from "./criterion.ts";
import { DB_BENCH } from "./db-bench.ts";
import { DIVAN } from "./divan.ts";
import { GO } from "./go.ts";
import { GOOGLE_BENCHMARK } from "./google-benchmark.ts";
import { identifyRuns } from "./identity.ts";
import { JMH } from "./jmh.ts";
import { applySettings, findSettings } from "./labels.ts";
import { screenRuns } from "./non-conditions.ts";
import type { ExternalResults, ExternalRun, Reader } from "./reader.ts";
import { TINYBENCH } from "./tinybench.ts";
import { describeOtherOutput, describeUnreadParts } from "./unread-parts.ts";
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
  divan: DIVAN,
} as const satisfies Record<string, Reader>;

export type Format = keyof typeof READERS;
export const FORMATS = Object.keys(READERS) as Format[];

/** One `cargo bench` runs every harness of a crate, so the first of these includes the others. */
const COMPANIONS: Partial<Record<Format, readonly Format[]>> = { criterion: ["divan"] };

export interface ExternalOutput extends ExternalResults {
  readonly format: Format;
  /** The tool's name in messages and reports. */
  readonly tool: string;
  /** The runs as they were read, if any has labels. Further outputs may show which are settings. */
  readonly labelledRuns?: readonly ExternalRun[];
  /** Describes the parts that look like results and are not in `runs`: `also has ...`. */
  readonly unreadParts?: readonly string[];
  /** The same for the formats that the caller has excluded by naming another. */
  readonly excludedParts?: readonly string[];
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
  const recognized = FORMATS.filter((name) => READERS[name].recognizes(text));
  const included = recognized.flatMap((name) => COMPANIONS[name] ?? []);
  const formats = format ? [format] : recognized.filter((name) => !included.includes(name));
  const [found] = formats;
  if (found === undefined) {
    rejectKnownFormat(text, source);
    return undefined;
  }
  if (formats.length > 1) {
    const problem = `${source} mixes the formats ${formats.join(" and ")}`;
    throw new ReportError("REPORT_EXTERNAL", `${problem}; choose one with --format`);
  }
  try {
    return readFormat(text, source, found, recognized);
  } catch (error) {
    if (!(error instanceof ReportError)) throw error;
    rejectKnownFormat(text, source, recognized.includes(found) ? found : undefined);
    throw error;
  }
}

function readFormat(
  text: string,
  source: string,
  format: Format,
  recognized: readonly Format[],
): ExternalOutput {
  const companions = recognized.filter((name) => COMPANIONS[format]?.includes(name));
  const readers = [format, ...companions].map((name): Reader => READERS[name]);
  const parts = readers.map((reader) => reader.read(text, source));
  const labelledRuns = screenRuns(parts.flatMap((part) => part.runs));
  if (labelledRuns.length === 0) {
    const problem = `${source} has no benchmark in the format of ${READERS[format].title}`;
    throw new ReportError("REPORT_EXTERNAL", problem);
  }
  const others = recognized.map((name) => READERS[name]).filter((each) => !readers.includes(each));
  const unreadParts = describeUnreadParts(text, format, readers, others);
  const excludedParts = others.map(({ title }) => describeOtherOutput(`the output of ${title}`));
  return {
    ...parts[0],
    runs: identifyRuns(applySettings(labelledRuns, findSettings(labelledRuns))),
    ...(labelledRuns.some(({ labels }) => labels?.size) && { labelledRuns }),
    ...(unreadParts.length > 0 && { unreadParts }),
    ...(excludedParts.length > 0 && { excludedParts }),
    format,
    tool: readers.map(({ title }) => title).join(" and "),
  };
}

function rejectKnownFormat(text: string, source: string, reader?: Format): void {
  const known = describeKnownFormat(text, "results", reader);
  if (known === undefined) return;
  throw new ReportError("REPORT_EXTERNAL", `cannot read ${source}: it is ${known}`);
}
