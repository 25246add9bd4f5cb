// How the `choose` command ranked engines before its recommendations (`Choice`) recorded a method
// version. Results sites still hold such recommendations, and `publish` checks them by this rule,
// so it must not change.
//
// It is a two-way ANOVA of the logarithms, by engine and trial. All pairs share its residual
// variance, and the error rate is divided among them (Bonferroni).

import { quantileOfT } from "../../../../reports/analysis/statistics/distributions.ts";
import { mean } from "../../../../reports/analysis/statistics/noise.ts";
import type { Choice, OrderedPair } from "../../../../reports/model/choice.ts";

const ERROR_RATE = 0.01;
const MARGIN = Math.log(1.05);

/**
 * @param rates the throughput of each engine by trial; all engines have the same two or more trials
 */
export function orderByMethod1(
  rates: ReadonlyMap<string, readonly number[]>,
): Pick<Choice, "pairs" | "equal"> {
  const names = [...rates.keys()];
  const logs = [...rates.values()].map((each) => each.map(Math.log));
  const pairs: OrderedPair[] = [];
  const equal: [string, string][] = [];
  if (names.length < 2) return { pairs, equal };
  const halfWidth = computeHalfWidth(logs);
  for (const [i, first] of names.entries()) {
    for (const [j, second] of names.entries()) {
      if (j <= i) continue;
      const difference = mean(logs[i]!) - mean(logs[j]!);
      const size = Math.abs(difference);
      if (size > halfWidth && size >= MARGIN) {
        const [faster, slower] = difference > 0 ? [first, second] : [second, first];
        const ciPercent: [number, number] = [
          toPercent(size - halfWidth),
          toPercent(size + halfWidth),
        ];
        pairs.push({ faster, slower, ratio: Math.exp(size), ciPercent });
      } else if (size + halfWidth < MARGIN) equal.push([first, second]);
    }
  }
  return { pairs, equal };
}

/** Returns half the width of the interval of a difference of logarithms. */
function computeHalfWidth(logs: readonly (readonly number[])[]): number {
  const engineMeans = logs.map(mean);
  const trialMeans = logs[0]!.map((_, trial) => mean(logs.map((each) => each[trial]!)));
  const overall = mean(engineMeans);
  const squares = logs
    .flatMap((each, i) => each.map((log, j) => log - engineMeans[i]! - trialMeans[j]! + overall))
    .reduce((sum, residual) => sum + residual ** 2, 0);
  const degreesOfFreedom = (logs.length - 1) * (trialMeans.length - 1);
  const t = quantileOfT(ERROR_RATE / ((logs.length * (logs.length - 1)) / 2), degreesOfFreedom);
  return t * Math.sqrt((2 * squares) / degreesOfFreedom / trialMeans.length);
}

function toPercent(log: number): number {
  return (Math.exp(log) - 1) * 100;
}
