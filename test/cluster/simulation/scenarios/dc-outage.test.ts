// A data centre is lost, and comes back.

import { expect, test } from "vitest";
import { dcOutage } from "../../../../cluster/simulation/scenarios/dc-outage.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

const MINUTES = 0.1;

interface Level {
  readonly before: { readonly availability: number };
  readonly during: { readonly asked: number; readonly availability: number };
  readonly after: { readonly availability: number };
}

interface Figures {
  readonly left: Readonly<Record<string, Level>>;
  readonly hints: { readonly stored: number; readonly expired: number };
  readonly repair: { readonly keys: number };
}

test("who can goes on, who cannot is refused, and all is made good", async () => {
  // By day the seed has two data centres, and half of the replicas is no majority.
  const seeds = upTo(isNightly ? 200 : 1);
  const { violations, measures } = await runScenario(dcOutage, { seeds, minutes: MINUTES });
  expect(violations.map(({ seed, message }) => `seed ${seed}: ${message}`)).toEqual([]);
  const figures = dcOutage.computeMetrics!(measures.counts!) as unknown as Record<
    "within" | "beyond",
    Record<string, Figures>
  >;
  for (const [centres, { left }] of Object.entries(figures.within)) {
    const expected = { ONE: 1, LOCAL_QUORUM: 1, QUORUM: centres === "centres3" ? 1 : 0 };
    for (const [level, availability] of Object.entries({ ...expected, EACH_QUORUM: 0 })) {
      expect(left[level]!.during.asked, level).toBeGreaterThan(5);
      expect(left[level], level).toMatchObject({
        before: { availability: 1 },
        during: { availability },
        after: { availability: 1 },
      });
    }
  }
  const { within, beyond } = figures;
  for (const centres of Object.keys(within)) {
    expect(within[centres]!.hints.stored).toBeGreaterThan(20);
    expect(within[centres]!.hints.expired).toBe(0);
    expect(beyond[centres]!.hints.expired).toBeGreaterThan(5);
    expect(beyond[centres]!.repair.keys).toBeGreaterThan(within[centres]!.repair.keys);
  }
});

/** By what each is seen, and the first seed that shows it; the first every time. */
const BUGS = [
  ["refused-is-written", "siblings", 1],
  ["each-quorum-by-sum", "levels", 2],
  ["return-unnoticed", "catch-up", 1],
].slice(0, isNightly ? 3 : 1) as [string, string, number][];

test.each(BUGS)("%s is caught by %s", async (planted, checker, seed) => {
  const options = { seeds: [seed], minutes: MINUTES, planted };
  const { violations } = await runScenario(dcOutage, options);
  expect(violations.map((it) => it.checker)).toContain(checker);
});
