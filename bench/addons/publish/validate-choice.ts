// Checks that a result's engine recommendation (a `Choice`, stored by the `choose` command) follows
// from the result's rows. `choice.starts` is the number of trials per engine, and `choice.answer`
// names the recommended engines.

import { ROUNDING } from "../../../reports/addons/publish/published-text.ts";
import { selectWinners } from "../../../reports/analysis/choice/lead.ts";
import {
  computeStoredRate,
  isBasedOn,
  listChoiceTrials,
  sortChoiceRows,
} from "../../../reports/analysis/choice/metrics.ts";
import { orderEngines } from "../../../reports/analysis/choice/ordering.ts";
import { isRanked } from "../../../reports/analysis/choice/rivals.ts";
import { P99, readMedian, readSamples } from "../../../reports/analysis/metrics/metrics.ts";
import { METHOD_VERSION } from "../../../reports/analysis/statistics/compare.ts";
import { geometricMean, rank } from "../../../reports/analysis/statistics/ranking.ts";
import { findProblem } from "../../../reports/analysis/validity.ts";
import { formatDigits } from "../../../reports/format.ts";
import { CHOICE_ERROR_RATE, type Choice, type ChoiceRow } from "../../../reports/model/choice.ts";
import type { Row } from "../../../reports/model/result.ts";
import { getTrialMetric } from "../../methods/choose/choice/choice.ts";
import { findShortfall } from "../../methods/choose/choice/shortfall.ts";
import { orderByMethod1 } from "./method-1/ordering.ts";
import { findRaceContradictions } from "./validate-race.ts";

type Rates = ReadonlyMap<string, readonly number[]>;

export function findChoiceContradictions(
  name: string,
  choice: Choice,
  rows: readonly Row[],
): string[] {
  return findContradictions(choice, listChoiceTrials(rows, name)).map(
    (text) => `the recommendation for ${name}: ${text}`,
  );
}

function findContradictions(choice: Choice, rows: readonly Row[]): string[] {
  const { method = 1 } = choice;
  if (method > METHOD_VERSION) {
    const known = `this release supports versions up to ${METHOD_VERSION}`;
    return [
      `it was computed by method version ${method}, but ${known}: update ringbench to check it`,
    ];
  }
  const byEngine = Map.groupBy(rows, ({ engine }) => engine);
  const measured = choice.rows.filter((row) => row.opsPerSec !== undefined && isRanked(row));
  const getTrials = (engine: string) => byEngine.get(engine) ?? [];
  const readRate = (row: Row) => getTrialMetric(rows).read(row) ?? 0;
  const samples: Rates = new Map(
    measured.map(({ engine }) => [engine, getTrials(engine).map(readRate)]),
  );
  const found = measured.flatMap((row) => {
    const { engine, opsPerSec } = row;
    const rates = samples.get(engine)!;
    const trials = (method > 2 && row.trials) || choice.starts;
    if (rates.length !== trials || rates.length < 2) {
      return [`${engine} has ${rates.length} rows for ${trials} trials`];
    }
    const problem = method > 1 && findProblem(getTrials(engine), getTrialMetric(rows));
    if (problem) return [`${engine} is ranked, but its rows cannot be used: ${problem.reason}`];
    const atRate = findRateContradiction(choice, row, getTrials(engine));
    if (atRate !== undefined) return [`${engine} ${atRate}`];
    if (isBasedOn(choice, row, getTrials(engine))) return [];
    const expectedRate = Math.round(computeStoredRate(choice, getTrials(engine)));
    return [
      `${engine} is listed with ${opsPerSec} operations per ` +
        `second, but its rows give ${expectedRate}`,
    ];
  });
  if (found.length > 0) return found;
  if (method > 2) {
    const byRound = measured.map(({ engine }) => {
      return [engine, readSamples(getTrials(engine), getTrialMetric(rows))] as const;
    });
    const contradictions = findRaceContradictions(choice, new Map(byRound));
    // The answer can only be built again from a complete set of pairs.
    return contradictions.length > 0 ? contradictions : findAnswerContradictions(choice);
  }
  return [...findOrderContradictions(choice, samples), ...findAnswerContradictions(choice)];
}

/** Checks the rate that an engine is ranked at, and its p99 there. */
function findRateContradiction(
  { ratePerSec }: Choice,
  { p99Ns }: ChoiceRow,
  trials: readonly Row[],
): string | undefined {
  const rates = trials.map(({ loop }) => (loop.kind === "open" ? loop.ratePerSec : 0));
  const isNear = (a = 0, b = 0) => Math.abs(a - b) <= ROUNDING * b;
  if (!rates.every((rate) => isNear(ratePerSec, rate))) return "ran at another rate than is stated";
  if (ratePerSec === undefined) return p99Ns === undefined ? undefined : "has a p99, but no rate";
  const shortfall = findShortfall(trials);
  const expected = readMedian(trials, P99);
  if (shortfall !== undefined) return `is ranked, but did not sustain the rate: ${shortfall}`;
  return isNear(p99Ns, expected)
    ? undefined
    : `is listed with a p99 of ${p99Ns} ns, but its rows give ${expected}`;
}

function recomputeOrder(
  { method = 1, ratePerSec }: Choice,
  samples: Rates,
): Pick<Choice, "pairs" | "equal"> {
  if (method === 1) return orderByMethod1(samples);
  const byTrial = [...samples].map(([name, rates]) => [name, new Map(rates.entries())] as const);
  const rates = new Map(byTrial);
  const better = ratePerSec ? "lower" : "higher";
  return orderEngines(rates, rank(rates, { errorRate: CHOICE_ERROR_RATE, better }), better);
}

/**
 * Recomputes a ranking of method 1 or 2, and compares the stored ranking with it. A result does not
 * record how much of the allowed error probability it used, so the check assumes all of it: the
 * stored conclusions may be weaker than the recomputed ones, but not stronger.
 */
function findOrderContradictions(choice: Choice, samples: Rates): string[] {
  const { pairs, equal, undecided } = choice;
  const recomputed = recomputeOrder(choice, samples);
  const found = pairs.flatMap(({ faster, slower, ratio, ciPercent: [lowerPercent] }) => {
    const known = recomputed.pairs.find((each) => each.faster === faster && each.slower === slower);
    if (known === undefined)
      return [`its rows do not show that ${faster} is faster than ${slower}`];
    if (Math.abs(ratio / known.ratio - 1) > ROUNDING) {
      return [
        `${faster} is listed as ${ratio} times as fast as ${slower}, but the rows give ` +
          `${formatDigits(known.ratio)}`,
      ];
    }
    const isNarrow = (100 + lowerPercent) / (100 + known.ciPercent[0]) > 1 + ROUNDING;
    return isNarrow
      ? [
          `the confidence interval for the lead of ${faster} over ` +
            `${slower} is narrower than its rows allow`,
        ]
      : [];
  });
  for (const { ahead, behind, ratio } of choice.inconclusive ?? []) {
    const names = choice.ratePerSec ? [behind, ahead] : [ahead, behind];
    const [a, b] = names.map((name) => geometricMean(samples.get(name) ?? []));
    if (Math.abs(ratio / (a! / b!) - 1) <= ROUNDING) continue;
    found.push(
      `${ahead} is listed as ${ratio} times as fast as ${behind}, but the rows give ` +
        `${formatDigits(a! / b!)}`,
    );
  }
  for (const [first, second] of equal) {
    if (recomputed.equal.some((names) => names.includes(first) && names.includes(second))) continue;
    found.push(`its rows do not show that ${first} and ${second} are equally fast`);
  }
  const count = pairs.length + equal.length + undecided.length;
  const all = (samples.size * (samples.size - 1)) / 2;
  if (count !== all) found.push(`it compares ${count} pairs of stores, expected ${all}`);
  return found;
}

function findAnswerContradictions(choice: Choice): string[] {
  const rebuilt = selectWinners({ ...choice, rows: sortChoiceRows(choice.rows) });
  const [stored, expected] = [choice.answer.engines, rebuilt].map((engines) => {
    return engines.join(" or ") || "none";
  });
  return stored === expected ? [] : [`it recommends ${stored}, but its rows support ${expected}`];
}
