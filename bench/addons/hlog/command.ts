// `ringbench hlog FILE`: prints summary statistics of an HdrHistogram interval log.

import { Command } from "commander";
import { summarizeLog } from "../../../reports/addons/hlog/log-summary.ts";
import { HistogramError } from "../../../reports/hdr/errors.ts";
import type { LogFilter } from "../../../reports/hdr/interval-log.ts";
import { describeKnownFormat } from "../../../reports/known-formats.ts";
import type { LogSummary } from "../../../reports/model/commands/hlog.ts";
import type { CliContext } from "../../cli/context.ts";
import { parseTimeIn } from "../../spec/numbers.ts";
import { readInput } from "../../system/input/input-file.ts";
import { type Exit, parseChoice, UsageError } from "../../system/usage.ts";

/** Values of `--unit`, with their names in ringbench's own logs. */
const UNITS = { ns: "nanoseconds", us: "microseconds", ms: "milliseconds" } as const;
type Unit = keyof typeof UNITS;

const EXAMPLE = `
Examples:
  $ ringbench hlog results/latest/histograms/hashlog-readrandom-run1.hlog
  $ ringbench hlog pauses.hlog --from 5 --to 20 --json
  $ ringbench hlog READ.hdr --unit us`;

interface HlogFlags {
  readonly from?: string;
  readonly to?: string;
  readonly tag?: string;
  readonly unit?: string;
  readonly json?: true;
}

export function createHlogCommand(context: CliContext, _done: (exit: Exit) => void): Command {
  return new Command("hlog")
    .argument("<file>", "the interval log")
    .option(
      "--from <seconds>",
      "only intervals that start at least this long after the log's StartTime",
    )
    .option(
      "--to <seconds>",
      "only intervals that start at most this long after the log's StartTime",
    )
    .option("--tag <tag>", "only the intervals with this tag")
    .option("--unit <ns|us|ms>", "unit of the values, which most logs do not record")
    .option("--json", "print the result as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action((file: string, flags: HlogFlags) => {
      const unit = parseUnit(flags);
      const read = readLogSummary(file, {
        ...(flags.from === undefined ? {} : { fromSeconds: parseSeconds("--from", flags.from) }),
        ...(flags.to === undefined ? {} : { toSeconds: parseSeconds("--to", flags.to) }),
        ...(flags.tag === undefined ? {} : { tag: flags.tag }),
      });
      const summary: LogSummary = { ...read, unit: unit ?? read.unit };
      if (read.unit !== null && summary.unit !== read.unit) {
        const advice = "remove --unit";
        throw new UsageError(`${file} declares that its values are in ${read.unit}: ${advice}`);
      }
      if (read.beforeStart !== undefined)
        context.warn(formatEarlyIntervalsWarning(read.beforeStart));
      if (summary.intervals === 0) context.warn("no interval in the log matches the filters");
      context.out(flags.json ? `${JSON.stringify(summary)}\n` : formatSummary(summary));
    });
}

function parseUnit({ unit }: HlogFlags): string | undefined {
  return unit === undefined
    ? undefined
    : UNITS[parseChoice("unit", unit, Object.keys(UNITS) as Unit[])];
}

function formatEarlyIntervalsWarning(count: number): string {
  const [intervals, are] = count === 1 ? ["1 interval", "is"] : [`${count} intervals`, "are"];
  return `${intervals} began before the log's start time and ${are} excluded`;
}

function parseSeconds(flag: string, text: string): number {
  return parseTimeIn("s", flag, text, { min: 0 });
}

/**
 * Reads and summarises the log. A HistogramError is rethrown with the file name and, if the file
 * has another known format, the name of that format.
 */
function readLogSummary(file: string, filter: LogFilter): LogSummary {
  const text = readInput(file);
  try {
    return summarizeLog(text, filter);
  } catch (error) {
    if (!(error instanceof HistogramError)) throw error;
    const other = describeKnownFormat(text, "intervalLog");
    const problem = other && `it is not an interval log but ${other}`;
    throw new HistogramError(error.code, `${file}: ${problem ?? error.message}`, { cause: error });
  }
}

function formatSummary(summary: LogSummary): string {
  const start = new Date(summary.startTimeSeconds * 1000).toISOString();
  const lines = [
    `start      ${summary.startTimeSeconds} (${start})`,
    `unit       ${summary.unit ?? "not recorded in the log: set it with --unit (YCSB uses us)"}`,
    `intervals  ${summary.intervals}`,
    `count      ${summary.totalCount}`,
    `mean       ${summary.mean}`,
    `p50        ${summary.p50}`,
    `p99        ${summary.p99}`,
    `p99.9      ${summary.p999}`,
    `max        ${summary.max}`,
  ];
  if (summary.tags.length > 1) {
    for (const tag of summary.tags) {
      lines.push(
        `tag ${tag.tag ?? "(none)"}: intervals ${tag.intervals}, count ${tag.totalCount}, ` +
          `p50 ${tag.p50}, p99 ${tag.p99}, max ${tag.max}`,
      );
    }
  }
  return `${lines.join("\n")}\n`;
}
