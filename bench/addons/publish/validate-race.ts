// Checks the race that a recommendation records, by evaluating its looks again on the rows.

import { ROUNDING } from "../../../reports/addons/publish/published-text.ts";
import type { Lead } from "../../../reports/analysis/choice/ordering.ts";
import {
  CHOICE_OPS_PER_SEC,
  readMedian,
  readSamples,
} from "../../../reports/analysis/metrics/metrics.ts";
import { type Comparison, compare } from "../../../reports/analysis/statistics/compare.ts";
import type { Samples } from "../../../reports/analysis/statistics/noise.ts";
import type { Look, Race } from "../../../reports/analysis/statistics/race.ts";
import { formatDigits } from "../../../reports/format.ts";
import { CHOICE_ERROR_RATE, type Choice } from "../../../reports/model/choice.ts";
import type { Row } from "../../../reports/model/result.ts";
import { evaluateChoiceRace } from "../../methods/choose/choice/choice.ts";

/** With two or three trials, Student's t multiplies the rounding of a rate by hundreds. */
const WIDTH_ROUNDING = 0.005;
/** The last digit of an interval's end near -100 %. */
const PERCENT_ROUNDING = 1e-3;

/** A stored pair may be weaker than the recomputed one, but not stronger. */
export function findRaceContradictions(
  choice: Choice,
  rates: ReadonlyMap<string, Samples>,
): string[] {
  const { looks, candidates } = choice;
  if (looks === undefined || candidates === undefined) return ["it does not record its race"];
  const problem = checkLooks(looks, rates);
  if (problem !== undefined) return [problem];
  const race = evaluateChoiceRace(rates, choice);
  return [
    ...checkPairs(choice, race, [...rates.keys()]),
    ...race.candidates
      .filter((name) => !candidates.includes(name))
      .map((name) => `its rows do not show that ${name} cannot be the best`),
    ...candidates
      .filter((name) => !race.candidates.includes(name))
      .map((name) => `its rows do not show that ${name} can be the best`),
    ...choice.rows
      .filter(({ engine, beaten }) => beaten && beaten.by !== race.defeats.get(engine)?.by)
      .map(
        ({ engine, beaten }) => `its rows do not show that ${engine} was beaten by ${beaten!.by}`,
      ),
  ];
}

/** Checks the rates and gains of the tuned engines of a choice against its rows. */
export function findTuningContradictions({ tunings = [] }: Choice, rows: readonly Row[]): string[] {
  const listRows = (name: string) => rows.filter(({ engine }) => engine === name);
  return tunings.flatMap(({ defaults, tuned, isGainConfirmed }) => {
    const rates = [defaults, ...(tuned ? [tuned] : [])].flatMap(({ engine, opsPerSec }) => {
      const median = readMedian(listRows(engine), CHOICE_OPS_PER_SEC) ?? 0;
      if (opsPerSec === undefined || Math.abs(opsPerSec / median - 1) <= ROUNDING) return [];
      const listed = `${engine} is listed with ${opsPerSec} operations/s`;
      return `${listed}, but the rows give ${formatDigits(median)}`;
    });
    if (tuned?.gain === undefined)
      return isGainConfirmed ? [...rates, "a confirmed gain has no value"] : rates;
    const [own, base] = [tuned, defaults].map(({ engine }) =>
      readSamples(listRows(engine), CHOICE_OPS_PER_SEC),
    );
    // The stored interval may use the noise of other engines, so only its ratio is compared.
    const comparison = compare(own!, base!);
    const known = { ...comparison, interval: [comparison.ratio, comparison.ratio] as const };
    const isShown = !isGainConfirmed || tuned.gain.ciPercent[0] > 0;
    return [
      ...rates,
      ...compareLeads(tuned.engine, defaults.engine, tuned.gain, known),
      ...(isShown ? [] : [`its interval does not show that ${tuned.engine} is faster`]),
    ];
  });
}

function checkLooks(looks: readonly Look[], rates: ReadonlyMap<string, Samples>) {
  const spent = looks.reduce((sum, { errorRate }) => sum + errorRate, 0);
  if (spent > CHOICE_ERROR_RATE * (1 + ROUNDING)) {
    return `its looks spend an error rate of ${spent}, but only ${CHOICE_ERROR_RATE} is allowed`;
  }
  if (looks.some(({ round }, i) => i > 0 && round <= looks[i - 1]!.round)) {
    return "its looks are not in the order of their rounds";
  }
  const last = Math.max(...[...rates.values()].flatMap((samples) => [...samples.keys()]));
  return looks.at(-1)!.round < last ? `no look includes its last round, ${last}` : undefined;
}

function checkPairs(choice: Choice, race: Race, names: readonly string[]): string[] {
  const { pairs, equal, undecided, inconclusive = [], ratePerSec } = choice;
  const listed = [...pairs.map(({ faster, slower }) => [faster, slower]), ...equal, ...undecided];
  const open = inconclusive.map(({ ahead, behind }) => [ahead, behind]);
  const unknown = [...listed, ...open].flat().find((name) => !names.includes(name));
  if (unknown !== undefined) return [`it compares ${unknown}, which is not ranked`];
  const toKey = (pair: readonly string[]) => pair.toSorted().join("\n");
  const all = (names.length * (names.length - 1)) / 2;
  const count = listed.length === all ? new Set(listed.map(toKey)).size : listed.length;
  // At a fixed rate, a lead is the ratio of the other engine's latency to one's own.
  const checkLead = (a: string, b: string, lead: Lead) => {
    return compareLeads(a, b, lead, ratePerSec ? race.compare(b, a) : race.compare(a, b));
  };
  return [
    ...pairs.flatMap(({ faster, slower, ...lead }) => {
      if (race.compare(faster, slower).verdict === "better") return checkLead(faster, slower, lead);
      return `its rows do not show that ${faster} is faster than ${slower}`;
    }),
    ...inconclusive.flatMap(({ ahead, behind, ...lead }) => checkLead(ahead, behind, lead)),
    ...equal
      .filter(([a, b]) => race.compare(a, b).verdict !== "equivalent")
      .map(([a, b]) => `its rows do not show that ${a} and ${b} are equally fast`),
    // The bound on the leader's loss is read from these intervals.
    ...undecided
      .filter((pair) => !open.map(toKey).includes(toKey(pair)))
      .map(([a, b]) => `it has no confidence interval for ${a} and ${b}`),
    ...(count === all ? [] : [`it compares ${count} pairs of stores, expected ${all}`]),
  ];
}

function compareLeads(first: string, second: string, stored: Lead, known: Comparison): string[] {
  if (Math.abs(stored.ratio / known.ratio - 1) > ROUNDING) {
    const listed = `${first} is listed as ${stored.ratio} times as fast as ${second}`;
    return [`${listed}, but the rows give ${formatDigits(known.ratio)}`];
  }
  const [low, high] = known.interval;
  const tolerance = (1 + ROUNDING) * (high / low) ** WIDTH_ROUNDING;
  const isNarrow =
    100 + stored.ciPercent[0] > 100 * low * tolerance + PERCENT_ROUNDING ||
    100 + stored.ciPercent[1] < (100 * high) / tolerance;
  const subject = `the confidence interval for the lead of ${first} over ${second}`;
  return isNarrow ? [`${subject} is narrower than its rows allow`] : [];
}
