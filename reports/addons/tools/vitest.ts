// Reads the benchmarks of Vitest: `vitest bench --outputJson FILE` up to version 4, and
// `vitest bench --reporter=json --outputFile=FILE` from version 5 on.
//
// Source: `createBenchmarkJsonReport` (version 4), and `JsonReporter` and `TestBenchmark`
// (version 5), in https://github.com/vitest-dev/vitest. What `-t` matches was tried with 3.2, 4.1
// and 5.1.

import { z } from "zod";
import { createJsonReader, type JsonRun, parseOrRefuse, type Refuse } from "./json-documents.ts";
import type { Reader } from "./reader.ts";

const SEPARATOR = " > ";

const nanosecondsSchema = z
  .number()
  .nonnegative()
  .transform((milliseconds) => milliseconds * 1e6)
  .pipe(z.number());

export type Measured = Pick<JsonRun, "values" | "operations">;

/** Converts the latency statistics of tinybench, with which Vitest measures, to metrics. */
export const latencySchema = z
  .object({
    mean: nanosecondsSchema,
    p50: nanosecondsSchema.optional(),
    median: nanosecondsSchema.optional(),
    p99: nanosecondsSchema.optional(),
    samplesCount: z.number().optional(),
    sampleCount: z.number().optional(),
  })
  .transform(
    ({ mean, median, p50 = median, p99, sampleCount, samplesCount }): Measured => ({
      values: { time: mean, ...(p50 !== undefined && { p50 }), ...(p99 !== undefined && { p99 }) },
      operations: samplesCount ?? sampleCount,
    }),
  );

const OWN_FIELD = /"(?:numTotalTestSuites|assertionResults)"\s*:/;
/** These identify `--outputJson` only together. A tool that rewrites JSON may reorder them. */
const OUTPUT_FIELDS = [/"filepath"\s*:\s*"/, /"groups"\s*:/];

export function hasVitestFields(text: string): boolean {
  return OWN_FIELD.test(text) || OUTPUT_FIELDS.every((field) => field.test(text));
}

export const VITEST: Reader = createJsonReader({
  title: "Vitest",
  matches: hasVitestFields,
  readDocument: (value, refuse) =>
    ("files" in (value as object) ? readOutputJson : readTestReport)(value, refuse),
});

const groupSchema = z.object({
  /** The relative path of the file, and the names of the enclosing groups. */
  fullName: z.string(),
  benchmarks: z.array(z.looseObject({ id: z.string(), name: z.string() })),
});

const outputJsonSchema = z.object({ files: z.array(z.object({ groups: z.array(groupSchema) })) });

function readOutputJson(value: unknown, refuse: Refuse): JsonRun[] {
  const groups = parseOrRefuse(outputJsonSchema, value, refuse).files.flatMap((f) => f.groups);
  return groups.flatMap(({ fullName, benchmarks }) =>
    benchmarks.map((benchmark) => {
      const name = fullName + SEPARATOR + benchmark.name;
      // Vitest lists a benchmark that threw without statistics, and still exits with 0.
      if (benchmark.mean === undefined) refuse(`${JSON.stringify(name)} failed`);
      const titles = fullName.split(SEPARATOR).slice(1);
      // A title may contain the separator. The id has one index per level, so it shows whether
      // there is only one group.
      const isOneGroup = benchmark.id.split("_").length === 3;
      const filterName = [...(isOneGroup ? [titles.join(SEPARATOR)] : titles), benchmark.name];
      return {
        name,
        filterName: filterName.join(" "),
        ...readValues(name, benchmark, refuse),
      };
    }),
  );
}

const taskSchema = z.object({
  name: z.string(),
  latency: z.unknown(),
  /** Whether `bench.from` loaded the result from a file instead of measuring it. */
  fromStore: z.boolean().optional(),
});

const testSchema = z.object({
  ancestorTitles: z.array(z.string()),
  title: z.string(),
  status: z.string(),
  failureMessages: z.array(z.string()).nullish(),
  benchmarks: z.array(z.object({ name: z.string(), tasks: z.array(taskSchema) })).default([]),
});

const testReportSchema = z.object({
  testResults: z.array(
    z.object({
      /** The absolute path of the file. */
      name: z.string(),
      status: z.string(),
      message: z.string().optional(),
      assertionResults: z.array(testSchema),
    }),
  ),
});

function readTestReport(value: unknown, refuse: Refuse): JsonRun[] {
  const files = parseOrRefuse(testReportSchema, value, refuse).testResults;
  const paths = files.map(({ name }) => name);
  return files.flatMap(({ name, status, message, assertionResults }) => {
    const file = shortenPath(name, paths);
    const runs = assertionResults.flatMap((test) => readTest(file, test, refuse));
    if (status !== "passed") refuse(describeFailure(file, message));
    return runs;
  });
}

function readTest(file: string, test: z.infer<typeof testSchema>, refuse: Refuse): JsonRun[] {
  const filterName = [...test.ancestorTitles, test.title].join(SEPARATOR);
  const testName = file + SEPARATOR + filterName;
  if (test.status === "skipped" || test.status === "todo") return [];
  if (test.status !== "passed") refuse(describeFailure(testName, test.failureMessages?.[0]));
  return test.benchmarks.flatMap((benchmark) => {
    // A benchmark has the name of its test, unless it was given one.
    const prefix = benchmark.name === filterName ? [testName] : [testName, benchmark.name];
    const measured = benchmark.tasks.filter(({ fromStore }) => !fromStore);
    return measured.map((task) => {
      const name = [...prefix, task.name].join(SEPARATOR);
      return { name, filterName, ...readValues(name, task.latency, refuse) };
    });
  });
}

function readValues(name: string, latency: unknown, refuse: Refuse): Measured {
  return parseOrRefuse(latencySchema, latency, (why) => refuse(`${JSON.stringify(name)}: ${why}`));
}

function describeFailure(name: string, message = ""): string {
  const [reason] = message.split("\n");
  return `${JSON.stringify(name)} failed${reason ? ` with ${JSON.stringify(reason)}` : ""}`;
}

/**
 * The report does not give the root of the project, which differs between two versions. So a file
 * is known by its base name, and by its folders only where they tell it from a namesake. Removing
 * the folder that all files share would rename every benchmark when a file is added elsewhere.
 */
function shortenPath(path: string, paths: readonly string[]): string {
  const parts = path.split("/");
  const namesakes = paths.filter((other) => other.endsWith(`/${parts.at(-1)}`));
  const others = namesakes.map((other) => other.split("/"));
  const start = parts.findIndex((part, index) => others.some((other) => other[index] !== part));
  return start === -1 ? parts.at(-1)! : parts.slice(start).join("/");
}
