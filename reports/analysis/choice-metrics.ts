// The metrics of an engine in a choice, as the columns of its tables.

import type { ChoiceRow } from "../model/choice.ts";
import { formatRate } from "../text/format.ts";
import { findMetric, formatMetric, type Metric } from "./metrics.ts";

export interface ChoiceFigure {
  /** In as many lines as keep its column narrow. */
  readonly title: readonly string[];
  readonly read: (row: ChoiceRow) => number | undefined;
  readonly format: (value: number) => string;
  /** Its entry in the table of metrics, by which `--need` names it. */
  readonly metric?: Metric;
  /** Whether a row makes the column worth its room; by default each that has the figure does. */
  readonly isTelling?: (row: ChoiceRow) => boolean;
}

/** A smaller difference is not worth a column. */
const WORTH = 0.02;
/** A line of a title has up to nine characters, or one longer word. */
const TITLE_LINE = /\S.{0,8}(?= |$)|\S+/g;

/** @param read returns the value in the unit of the metric */
function defineColumn(name: string, read: ChoiceFigure["read"]): ChoiceFigure {
  const metric = findMetric(name)!;
  const format = (value: number) => formatMetric(metric.unit, value);
  return { title: metric.title.match(TITLE_LINE)!, metric, read, format };
}

/** Those that most readers ask for come first: a phone shows three or four. */
const FIGURES: readonly ChoiceFigure[] = [
  { title: ["Operations/s"], read: (row) => row.opsPerSec, format: formatRate },
  defineColumn("memory", (row) => row.peakMemoryBytes),
  defineColumn("disk", (row) => row.diskBytes),
  defineColumn("readP99", (row) => row.readP99Ns),
  defineColumn("writeP99", (row) => row.writeP99Ns),
  {
    title: ["Without", "compactions"],
    read: (row) => row.opsPerSecBusy,
    format: formatRate,
    isTelling: ({ opsPerSec = 0, opsPerSecBusy = 0 }) => opsPerSecBusy > opsPerSec * (1 + WORTH),
  },
  defineColumn("cpu", (row) => row.cpuNsPerOperation),
  {
    ...defineColumn("deviceBytesReadPerOperation", readPerOperation),
    title: ["Read from", "device per", "operation"],
    // Less than half a byte is shown as none.
    isTelling: (row) => (readPerOperation(row) ?? 0) >= 0.5,
  },
  defineColumn("deviceWriteAmplification", (row) => row.writeAmplification),
  defineColumn("reopen", ({ reopenMs }) => (reopenMs === undefined ? undefined : reopenMs * 1e6)),
];

function readPerOperation({ deviceBytesRead, operations = 0 }: ChoiceRow): number | undefined {
  return deviceBytesRead === undefined || operations === 0
    ? undefined
    : deviceBytesRead / operations;
}

/** Whether these rows were asked to keep a limit of the figure. */
export function isInQuestion({ metric }: ChoiceFigure, rows: readonly ChoiceRow[]): boolean {
  const wishes = rows.flatMap(({ wishes = [] }) => wishes.map(({ wish }) => wish));
  // Without its spaces, `read p99` is the name `readP99`.
  const named = wishes.map((wish) => findMetric(wish.replace(/\s+|[<>].*/g, "")));
  return metric !== undefined && named.includes(metric);
}

/** Those that tell something about some row. */
export function figuresIn(rows: readonly ChoiceRow[]): ChoiceFigure[] {
  return FIGURES.filter(({ read, isTelling = (row) => read(row) !== undefined }) => {
    return rows.some(isTelling);
  });
}
