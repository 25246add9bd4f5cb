// Compares the simulated and the real values of the cases, by their medians over the rounds.

import type { ClusterLoad } from "../../bench/methods/calibrate/cluster-run.ts";
import { computeSpread } from "../../reports/analysis/groups.ts";
import { formatDigits } from "../../reports/format.ts";

const SPEEDS = ["throughput", "p50", "p99"] as const;
type Speed = (typeof SPEEDS)[number];
const METRICS = [...SPEEDS, "stale"] as const;

/** A metric is undefined where it does not apply. */
export type Metrics = Record<(typeof METRICS)[number], number | undefined>;

export interface MeasuredCase {
  readonly set: string;
  /** The cases of one group differ only in R and W. */
  readonly group: object;
  readonly load: ClusterLoad;
  /** One entry for each round. */
  readonly simulated: Metrics[];
  readonly real: Metrics[];
}

/** Real nodes have put two settings in order if they differed by this factor in every round. */
const CLEAR_FACTOR = 1.25;

export function describeLoad({ engine, workload, r, w, cluster, ...load }: ClusterLoad): string {
  const settings = Object.entries({ ...load, ...cluster });
  const others = settings.map(([name, value]) => `${name} ${JSON.stringify(value)}`);
  return [`${engine} ${workload} R=${r} W=${w}`, ...others].join(", ").replaceAll('"', "");
}

function computeMedian(rounds: readonly Metrics[], metric: Speed): number | undefined {
  return computeSpread(rounds.map((round) => round[metric]))?.median;
}

/** Returns the pairs that real nodes put in order, each with whether the simulation disagrees. */
function listOrderedPairs(cases: readonly MeasuredCase[], metric: Speed) {
  return cases.flatMap((high) => {
    const isClearlyLower = (low: MeasuredCase) =>
      low.group === high.group &&
      low.real.every((round, i) => high.real[i]![metric]! > CLEAR_FACTOR * round[metric]!);
    return cases.filter(isClearlyLower).map((low) => {
      const isWrong =
        computeMedian(high.simulated, metric)! <= computeMedian(low.simulated, metric)!;
      return { high, low, isWrong };
    });
  });
}

function formatErrors(cases: readonly MeasuredCase[], metric: Speed): string[] {
  const measured = cases.filter(({ real }) => computeMedian(real, metric) !== undefined);
  const summarize = (ratios: readonly number[]) => {
    const errors = ratios.map((ratio) => 100 * Math.abs(ratio - 1));
    return [computeSpread(errors)!.median, Math.max(...errors)].map((n) => `${Math.round(n)} %`);
  };
  const errors = measured.map(({ simulated, real }) => {
    // The two values of a round are for the same speed of the machine.
    return computeSpread(real.map((round, i) => simulated[i]![metric]! / round[metric]!))!.median;
  });
  const noise = measured.flatMap(({ real }) => {
    return real.slice(1).map((round, i) => round[metric]! / real[i]![metric]!);
  });
  const pairs = listOrderedPairs(cases, metric);
  const wrong = `${pairs.filter(({ isWrong }) => isWrong).length} of ${pairs.length}`;
  return [`${measured.length}`, ...summarize(errors), wrong, ...summarize(noise)];
}

function formatMarkdown(head: readonly string[], rows: readonly string[][]): string[] {
  return [head, head.map(() => "---"), ...rows].map((cells) => `| ${cells.join(" | ")} |`);
}

export function formatTables(cases: readonly MeasuredCase[]): string[] {
  const values = cases.map(({ set, load, simulated, real }) => {
    const cells = METRICS.map((metric) => {
      const format = (rounds: Metrics[]) => {
        return rounds.flatMap((round) => round[metric] ?? []).map((n) => formatDigits(n));
      };
      return [simulated, real].map((rounds) => format(rounds).join(", ")).join("; ");
    });
    return [set, describeLoad(load), ...cells];
  });
  const sets = Map.groupBy(cases, ({ set }) => set);
  if (sets.size > 1) sets.set("all", [...cases]);
  const errors = [...sets].flatMap(([set, own]) => {
    return SPEEDS.map((metric) => [set, metric, ...formatErrors(own, metric)]);
  });
  const columns = ["cases", "error: median", "worst", "pairs in the wrong order"];
  return [
    ...formatMarkdown(["set", "simulated; real", ...METRICS], values),
    "",
    ...formatMarkdown(["set", "metric", ...columns, "between real runs: median", "worst"], errors),
  ];
}
