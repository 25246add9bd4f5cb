// Describes and formats rows whose values were computed or simulated instead of measured. Such a
// row stores its values by metric name in the field `figures`.

import type { Result, Row } from "../model/result.ts";
import { formatDigits } from "../text/format.ts";
import { spread } from "./groups.ts";

export type ComputedUnit = "share" | "periods";

interface Figure {
  readonly unit: ComputedUnit;
  readonly text: string;
}

interface Computation {
  /** How the values are produced. Rows store this in their `engine` field. */
  readonly how: "computed" | "simulated";
  readonly title: string;
  readonly figures: Readonly<Record<string, Figure>>;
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
  placement: { how: "computed", title: "Placement of keys on nodes", figures: PLACEMENT },
  detection: { how: "simulated", title: "Failure detection", figures: DETECTION },
  staleness: { how: "computed", title: "Staleness predicted by the PBS model", figures: STALENESS },
} as const satisfies Readonly<Record<string, Computation>>;

/** Returns the computation that produced a row, or undefined for a measured row. */
export function computationOf(engine: unknown, benchmark: unknown): Computation | undefined {
  const all: Readonly<Record<string, Computation>> = COMPUTATIONS;
  const name = String(benchmark);
  return Object.hasOwn(all, name) && all[name]!.how === engine ? all[name] : undefined;
}

const FORMATS: Readonly<Record<ComputedUnit, (value: number) => string>> = {
  share: (value) => (value > 0 && value < 1e-4 ? "<0.01 %" : `${formatDigits(100 * value)} %`),
  periods: formatDigits,
};

/** Formats the computed values of a row, such as `spread 31.6 %, efficiency 72.1 %`. */
export function figuresText({ engine, benchmark, figures = {} }: Row): string {
  const units = computationOf(engine, benchmark)?.figures;
  return Object.entries(figures)
    .map(([name, value]) => `${name} ${formatOf(units?.[name])(value)}`)
    .join(", ");
}

function formatOf(figure: Figure | undefined): (value: number) => string {
  return FORMATS[figure?.unit ?? "periods"];
}

/** Returns the result without its computed rows. Measured and failed rows remain. */
export function measuredOf(result: Result): Result {
  return { ...result, rows: result.rows.filter(({ figures }) => figures === undefined) };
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

export function computedTables({ rows }: Pick<Result, "rows">): ComputedTable[] {
  const computed = rows.filter(({ figures }) => figures !== undefined);
  return [...Map.groupBy(computed, ({ benchmark }) => benchmark).values()].map(tableOf);
}

function tableOf(rows: readonly Row[]): ComputedTable {
  const [{ engine, benchmark }] = rows as [Row];
  const { title = benchmark, figures: known = {} } = computationOf(engine, benchmark) ?? {};
  const settings = [...new Set(rows.flatMap(({ factors = {} }) => Object.keys(factors)))];
  const figures = [...new Set(rows.flatMap(({ figures = {} }) => Object.keys(figures)))];
  const groups = Map.groupBy(rows, ({ factors }) => JSON.stringify(factors));
  return {
    title: `${title}: ${engine}, not measured`,
    head: [...settings, "runs", ...figures],
    rows: [...groups.values()].map((group) => [
      ...settings.map((name) => String(group[0]!.factors?.[name] ?? "")),
      String(group.length),
      ...figures.map((name) => rangeText(group, name, formatOf(known[name]))),
    ]),
    legend: figures.flatMap((name) => (known[name] ? [`${name}: ${known[name].text}`] : [])),
  };
}

/** Formats the median over the runs, and their range. */
function rangeText(rows: readonly Row[], name: string, format: (value: number) => string): string {
  const found = spread(rows.map(({ figures }) => figures?.[name]));
  if (found === undefined) return "";
  const [middle, low, high] = [found.median, found.min, found.max].map(format);
  return low === high ? middle! : `${middle} (${low} to ${high})`;
}
