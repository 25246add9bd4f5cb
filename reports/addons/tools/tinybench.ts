// Reads the results of tinybench 2 to 6. It has no output of its own, so a script prints its tasks
// or its table as JSON.
//
// Source: `TaskResult`, `Statistics` and `Bench.table` in https://github.com/tinylibs/tinybench.
// Results are in milliseconds. Version 2 has the statistics at the top of a result, and later
// versions have them in `latency`.

import { z } from "zod";
import {
  createJsonReader,
  type JsonRun,
  listScalars,
  parseOrRefuse,
  type Refuse,
} from "./json-documents.ts";
import type { Reader } from "./reader.ts";
import { hasVitestFields, latencySchema, type Measured } from "./vitest.ts";

const ADVICE = "print JSON.stringify(bench.tasks.map(({ name, result }) => ({ name, ...result })))";

const OWN_FIELD = /"(?:aad|rme|timestampProviderName|Task [Nn]ame)"\s*:/;
/** Finds results that end before any of the fields above, or whose tasks all failed. */
const FIRST_TASK =
  /^\[\s*\{\s*"name":\s*"[^"]*",\s*(?:"result":\s*\{\s*)?"(?:error|aborted|totalTime)"/;

export const TINYBENCH: Reader = createJsonReader({
  title: "tinybench",
  // The reports of Vitest contain results of tinybench.
  matches: (text) => (OWN_FIELD.test(text) || FIRST_TASK.test(text)) && !hasVitestFields(text),
  readDocument: (value, refuse) => {
    if (!Array.isArray(value)) return refuse(`expected a list of tasks; ${ADVICE}`);
    return value.map((entry: Fields | null) => {
      if (entry === null) return refuse("a task has no result");
      const rowName = entry["Task name"] ?? entry["Task Name"];
      const name = rowName ?? entry.name;
      if (typeof name !== "string") return refuse(`the results have no names; ${ADVICE}`);
      const refuseTask: Refuse = (problem) => refuse(`task ${JSON.stringify(name)}: ${problem}`);
      if (rowName !== undefined) return { name, values: readTableRow(entry, refuseTask) };
      return { name, ...readTask(entry, refuseTask), labels: readLabels(entry) };
    });
  },
});

type Fields = Readonly<Record<string, unknown>>;

/** The name, the state and the statistics, which early versions have at the top of a result. */
const KNOWN_FIELD = new RegExp(
  "^(?:name|state|aborted|totalTime|period|hz|min|max|mean|median|variance|sd|sem|df|critical|" +
    "moe|rme|aad|mad|p\\d+|runs|samples?Count)$",
);

/** Reads the runtime, the timer, and what the script added, unless that is a measured fraction. */
function readLabels(task: Fields): Map<string, string> {
  const fields = listScalars({ ...task, ...(task.result as Fields | undefined) }, KNOWN_FIELD);
  return new Map(fields.filter(([, value]) => !/^-?\d+\.\d+(?:e|$)/.test(value)));
}

function readTask(task: Fields, refuse: Refuse): Measured {
  const result = (task.result ?? task) as Fields;
  const { state = "completed", error, aborted, latency, period } = result;
  if (error !== undefined || state === "errored") {
    return refuse("it failed; new Bench({ throws: true }) shows why");
  }
  // An aborted task may have statistics, but they cover only a part of its time.
  if (aborted === true) return refuse("it was aborted");
  if (state !== "completed") return refuse(`its state is ${JSON.stringify(state)}`);
  // Without `period`, a `mean` at the top was put there by the script, in an unknown unit.
  if (latency === undefined && period === undefined) {
    return refuse(`it has no result; after bench.run(), ${ADVICE}`);
  }
  return parseOrRefuse(latencySchema, latency ?? result, refuse);
}

/** The columns were renamed in 3.0, and again later in version 3. */
const MEAN_COLUMNS = ["Latency avg (ns)", "Latency average (ns)", "Average Time (ns)"];
const MEDIAN_COLUMNS = ["Latency med (ns)", "Latency median (ns)"];

/** A cell such as `1616.7 ± 2.76%` has five digits or two decimals, which is enough for a gate. */
const cellSchema = z.union([
  z.number().nonnegative(),
  z
    .string()
    .regex(/^\d{1,20}(?:\.\d+)?(?: ± .+)?$/)
    .transform((text) => Number.parseFloat(text)),
]);

function readTableRow(row: Fields, refuse: Refuse): JsonRun["values"] {
  if (row.Error !== undefined) return refuse(`it failed with ${JSON.stringify(row.Error)}`);
  if (row.Remarks !== undefined) return refuse(`its state is ${JSON.stringify(row.Remarks)}`);
  const [time, p50] = [MEAN_COLUMNS, MEDIAN_COLUMNS].map((columns) => {
    const column = columns.find((candidate) => candidate in row);
    if (column === undefined) return undefined;
    const cell = row[column];
    return cellSchema.safeParse(cell).data ?? refuse(`${column} is ${JSON.stringify(cell)}`);
  });
  if (time === undefined) return refuse(`the table has no mean latency; ${ADVICE}`);
  return p50 === undefined ? { time } : { time, p50 };
}
