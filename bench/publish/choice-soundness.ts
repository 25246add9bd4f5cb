// Whether the answer of `choose` in a result follows from its rows.

import type { Choice } from "../../reports/choice.ts";
import { formatDigits } from "../../reports/format.ts";
import type { Row } from "../../reports/result.ts";
import { answerOf } from "../answers/answer.ts";
import { ERROR, rateOf, typical } from "../answers/choice.ts";
import { order, type Samples } from "../answers/ordering.ts";

/** Published figures have five digits. */
const ROUNDING = 1e-3;

export function choiceContradictions(name: string, choice: Choice, rows: readonly Row[]): string[] {
  const measured = choice.rows.filter(({ opsPerSec }) => opsPerSec !== undefined);
  const samples = new Map(
    measured.map(({ engine }) => {
      const own = rows.filter((row) => row.benchmark === name && row.engine === engine);
      return [engine, own.filter((row) => !row.cluster || row.target === "store").map(rateOf)];
    }),
  );
  const found = measured.flatMap(({ engine, opsPerSec }) => {
    const rates = samples.get(engine)!;
    if (rates.length !== choice.starts || rates.length < 2) {
      return [`${engine} has ${rates.length} rows of ${choice.starts} starts`];
    }
    if (Math.abs(opsPerSec! / typical(rates) - 1) <= ROUNDING) return [];
    const byRows = Math.round(typical(rates));
    return [`${engine} has ${opsPerSec} operations a second, but ${byRows} by its rows`];
  });
  const all = found.length > 0 ? found : orderContradictions(choice, samples);
  return all.map((text) => `the answer for ${name}: ${text}`);
}

/** A result does not say which part of the allowed error it has used. It may not need more. */
function orderContradictions(choice: Choice, samples: Samples): string[] {
  const { pairs, equal, undecided, rows, answer } = choice;
  const most = order(samples, ERROR);
  const found = pairs.flatMap(({ faster, slower, ratio, ciPercent: [least] }) => {
    const known = most.pairs.find((each) => each.faster === faster && each.slower === slower);
    if (known === undefined)
      return [`its rows do not show that ${faster} is faster than ${slower}`];
    if (Math.abs(ratio / known.ratio - 1) > ROUNDING) {
      return [
        `${faster} is ${ratio} times ${slower}, but ${formatDigits(known.ratio)} by the rows`,
      ];
    }
    const isNarrow = (100 + least) / (100 + known.ciPercent[0]) > 1 + ROUNDING;
    return isNarrow ? [`the lead of ${faster} over ${slower} is surer than its rows allow`] : [];
  });
  for (const [first, second] of equal) {
    if (most.equal.some((names) => names.includes(first) && names.includes(second))) continue;
    found.push(`its rows do not show that ${first} and ${second} are equally fast`);
  }
  const count = pairs.length + equal.length + undecided.length;
  const all = (samples.size * (samples.size - 1)) / 2;
  if (count !== all) found.push(`it has ${count} of the ${all} pairs of its stores`);
  const sorted = rows.toSorted((a, b) => (b.opsPerSec ?? 0) - (a.opsPerSec ?? 0));
  const [told, expected] = [answer, answerOf(sorted, choice, [])].map(({ engines }) => {
    return engines.join(" or ") || "none";
  });
  return told === expected ? found : [...found, `it is ${told}, but ${expected} by its rows`];
}
