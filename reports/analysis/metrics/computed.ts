// Describes and formats rows whose values were computed or simulated instead of measured. Such a
// row stores its values by metric name in the field `figures`.

import { formatDigits } from "../../format.ts";
import type { Result, Row } from "../../model/result.ts";
import { computeSpread } from "../groups.ts";

/**
 * `share` is a fraction from 0 to 1, and `periods` counts a failure detector's protocol periods.
 */
export type ComputedUnit = "share" | "periods";

interface ComputedMetric {
  readonly unit: ComputedUnit;
  readonly text: string;
}

interface Computation {
  /** How the values are produced. Rows store this in their `engine` field. */
  readonly source: "computed" | "simulated";
  readonly title: string;
  readonly metrics: Readonly<Record<string, ComputedMetric>>;
}

const PLACEMENT = {
  spread: {
    unit: "share",
    text: "standard deviation / mean of the fraction of the ring that each node owns",
  },
  efficiency: { unit: "share", text: "mean load / load of the busiest node, including replicas" },
} as const;

const DETECTION = {
  falseSuspicions: {
    unit: "share",
    text: "unanswered probes of live members, per member and protocol period",
  },
  falseDeaths: { unit: "share", text: "false suspicions after which the member was declared dead" },
  firstPing: { unit: "periods", text: "protocol periods until a stopped member is first pinged" },
  firstSuspicion: {
    unit: "periods",
    text: "protocol periods until a stopped member is first suspected",
  },
} as const;

const STALENESS = {
  staleAtOnce: {
    unit: "share",
    text: "reads that miss a write that was acknowledged just as they began",
  },
} as const;

/** The computations by the name of their settings, which rows store in their `benchmark` field. */
export const COMPUTATIONS = {
  placement: { source: "computed", title: "Placement of keys on nodes", metrics: PLACEMENT },
  detection: { source: "simulated", title: "Failure detection", metrics: DETECTION },
  staleness: {
    source: "computed",
    title: "Staleness predicted by the PBS model",
    metrics: STALENESS,
  },
} as const satisfies Readonly<Record<string, Computation>>;

/** Returns the computation that produced a row, or undefined for a measured row. */
export function findComputation(engine: unknown, benchmark: unknown): Computation | undefined {
  const all: Readonly<Record<string, Computation>> = COMPUTATIONS;
  const name = String(benchmark);
  return Object.hasOwn(all, name) && all[name]!.source === engine ? all[name] : undefined;
}

const FORMATS: Readonly<Record<ComputedUnit, (value: number) => string>> = {
  share: (value) => (value > 0 && value < 1e-4 ? "<0.01 %" : `${formatDigits(100 * value)} %`),
  periods: formatDigits,
};

/** Formats the computed values of a row, such as `spread 31.6 %, efficiency 72.1 %`. */
export function formatComputedValues({ engine, benchmark, figures: metrics = {} }: Row): string {
  const units = findComputation(engine, benchmark)?.metrics;
  return Object.entries(metrics)
    .map(([name, value]) => `${name} ${getFormatter(units?.[name])(value)}`)
    .join(", ");
}

function getFormatter(metric: ComputedMetric | undefined): (value: number) => string {
  return FORMATS[metric?.unit ?? "periods"];
}

/** Returns the result without its computed rows. Measured and failed rows remain. */
export function omitComputedRows(result: Result): Result {
  return { ...result, rows: result.rows.filter(({ figures: metrics }) => metrics === undefined) };
}

/** The table for one computation of a result, with a row for each setting. */
export interface ComputedTable {
  /** For example, `Placement of keys on nodes: computed, not measured`. */
  readonly title: string;
  readonly head: readonly string[];
  readonly rows: readonly (readonly string[])[];
  /** The meaning of each metric. */
  readonly legend: readonly string[];
}

export function createComputedTables({ rows }: Pick<Result, "rows">): ComputedTable[] {
  const computed = rows.filter(({ figures: metrics }) => metrics !== undefined);
  return [...Map.groupBy(computed, ({ benchmark }) => benchmark).values()].map(createTable);
}

function createTable(rows: readonly Row[]): ComputedTable {
  const [{ engine, benchmark }] = rows as [Row];
  const { title = benchmark, metrics: definitions = {} } = findComputation(engine, benchmark) ?? {};
  const settings = [...new Set(rows.flatMap(({ factors = {} }) => Object.keys(factors)))];
  const metrics = [...new Set(rows.flatMap(({ figures: metrics = {} }) => Object.keys(metrics)))];
  const groups = Map.groupBy(rows, ({ factors }) => JSON.stringify(factors));
  return {
    title: `${title}: ${engine}, not measured`,
    head: [...settings, "runs", ...metrics],
    rows: [...groups.values()].map((group) => [
      ...settings.map((name) => String(group[0]!.factors?.[name] ?? "")),
      String(group.length),
      ...metrics.map((name) => formatRange(group, name, getFormatter(definitions[name]))),
    ]),
    legend: metrics.flatMap((name) =>
      definitions[name] ? [`${name}: ${definitions[name].text}`] : [],
    ),
  };
}

/** Formats the median over the runs, and their range. */
function formatRange(
  rows: readonly Row[],
  name: string,
  format: (value: number) => string,
): string {
  const found = computeSpread(rows.map(({ figures: metrics }) => metrics?.[name]));
  if (found === undefined) return "";
  const [middle, low, high] = [found.median, found.min, found.max].map(format);
  return low === high ? middle! : `${middle} (${low} to ${high})`;
}
