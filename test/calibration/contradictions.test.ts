// Property test: for any result, the outputs that rank stores (report, claims, site, `choose` and a
// repeated run) never contradict each other.

import { expect, test } from "vitest";
import type { Result } from "../../reports/model/result.ts";
import { Random } from "../../workloads/random.ts";
import {
  type Answer,
  queryChoose,
  queryClaims,
  queryRepeat,
  queryReport,
  querySite,
  toPublishedResult,
} from "./outputs.ts";
import { type Defect, generateResult, nameStore, type Store } from "./stores.ts";

const RESULTS = 2000;
/** Defects that make a store's rows unusable. "blind": finds no keys. "no clock": took no time. */
const DEFECTS: readonly Defect[] = [
  "blind",
  "errors",
  "crash",
  "interrupted",
  "time limit",
  "no clock",
];

function generateCase(random: Random) {
  const pick = <T>(all: readonly T[]) => all[Math.floor(random.nextDouble() * all.length)]!;
  const stores = Array.from({ length: pick([2, 3, 4, 7]) }, (): Store => {
    return {
      speed: pick([1, 1, 1.03, 1.2, 2, 10]),
      noise: pick([0.005, 0.05, 0.05, 0.25]),
      // `debt` is the time of pending compactions divided by the time of the run, and `tail` is the
      // p99 latency divided by the mean latency.
      debt: pick([0, 0, 0.3, 20]),
      tail: pick([2, 3, 50]),
      ...(random.nextDouble() < 0.15 && { defect: pick(DEFECTS) }),
    };
  });
  const design = {
    runs: pick([3, 4, 5, 8]),
    drift: pick([0, 0.2]),
    isOpen: pick([false, false, true]),
  };
  return { stores, result: generateResult(random, stores, design) };
}

function queryAllOutputs(result: Result): Record<string, Answer> {
  const published = toPublishedResult(result);
  return {
    report: queryReport(result),
    claims: queryClaims(result),
    "run RESULT": queryRepeat(result),
    site: querySite(published),
    "report of the published result": queryReport(published),
    choose: queryChoose(result),
  };
}

/** Compares with a tolerance, because published values are rounded to five digits. */
function areDifferent(a: number | undefined, b: number | undefined): boolean {
  return a !== undefined && b !== undefined && Math.abs(a / b - 1) > 1e-3;
}

/**
 * An answer's `leads` are the pairs of stores in which it declares one store better than the other,
 * and `used` lists the stores whose rows it accepts.
 */
function findContradictions(one: Answer, other: Answer): string[] {
  const found = one.leads.flatMap(({ better, worse, factor }) => {
    const same = other.leads.find((lead) => lead.better === better && lead.worse === worse);
    const isReversed = other.leads.some((lead) => lead.better === worse && lead.worse === better);
    const rejected = [better, worse].filter((name) => other.used?.includes(name) === false);
    return [
      ...(isReversed ? [`${better} and ${worse} are ranked in opposite orders`] : []),
      ...(areDifferent(factor, same?.factor) ? [`the ratios of ${better} to ${worse} differ`] : []),
      ...rejected.map((name) => `${name} is ranked by the first and rejected by the second`),
    ];
  });
  for (const [name, value] of one.values ?? []) {
    if (areDifferent(value, other.values?.get(name))) found.push(`the values of ${name} differ`);
    if (other.used?.includes(name) === false)
      found.push(`${name} is shown by the first and rejected by the second`);
  }
  return found;
}

test(`no two outputs contradict each other on ${RESULTS} generated results`, () => {
  const problems: string[] = [];
  let leads = 0;
  let defects = 0;
  for (let seed = 1; seed <= RESULTS; seed++) {
    const { stores, result } = generateCase(new Random(seed));
    const answers = Object.entries(queryAllOutputs(result));
    const defective = stores.flatMap(({ defect }, i) => (defect ? [nameStore(i)] : []));
    defects += defective.length;
    for (const [name, answer] of answers) {
      leads += answer.leads.length;
      for (const store of defective.filter((each) => answer.used?.includes(each))) {
        problems.push(`seed ${seed}: ${name} uses the defective ${store}`);
      }
      for (const [otherName, other] of answers) {
        const found = findContradictions(answer, other);
        problems.push(...found.map((text) => `seed ${seed}: ${name} and ${otherName}: ${text}`));
      }
    }
  }
  expect(problems.slice(0, 10)).toEqual([]);
  // Guards against passing vacuously: outputs that rank nothing cannot contradict each other.
  expect(leads).toBeGreaterThan(10 * RESULTS);
  expect(defects).toBeGreaterThan(RESULTS / 2);
});
