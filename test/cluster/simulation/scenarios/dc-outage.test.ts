// A data centre goes down, and later recovers.

import { expect, test } from "vitest";
import { dcOutage } from "../../../../cluster/simulation/scenarios/dc-outage.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

const MINUTES = 0.1;

/** One consistency level before, during and after the outage. `asked` counts the requests sent. */
interface LevelMetrics {
  readonly before: { readonly availability: number };
  readonly during: { readonly asked: number; readonly availability: number };
  readonly after: { readonly availability: number };
}

interface OutageMetrics {
  /** By consistency level, for the clients in the data centres that stay up. */
  readonly left: Readonly<Record<string, LevelMetrics>>;
  readonly hints: { readonly stored: number; readonly expired: number };
  readonly repair: { readonly keys: number };
}

test("only levels that need the lost data centre fail, and it catches up later", async () => {
  // The one seed outside the nightly run has two data centres, so half of the replicas remain,
  // which is not a majority.
  const seeds = upTo(isNightly ? 200 : 1);
  const { violations, measures } = await runScenario(dcOutage, { seeds, minutes: MINUTES });
  expect(violations.map(({ seed, message }) => `seed ${seed}: ${message}`)).toEqual([]);
  // The outage ends either `within` the hint window or `beyond` it. The metrics are grouped by the
  // number of data centres, such as "centres3".
  const metrics = dcOutage.computeMetrics!(measures.counts!) as unknown as Record<
    "within" | "beyond",
    Record<string, OutageMetrics>
  >;
  const { within, beyond } = metrics;
  expect(Object.keys(within).sort()).toEqual(isNightly ? ["centres2", "centres3"] : ["centres2"]);
  for (const [centres, { left }] of Object.entries(within)) {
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
  for (const centres of Object.keys(within)) {
    expect(within[centres]!.hints.stored).toBeGreaterThan(20);
    expect(within[centres]!.hints.expired).toBe(0);
    expect(beyond[centres]!.hints.expired).toBeGreaterThan(5);
    expect(beyond[centres]!.repair.keys).toBeGreaterThan(within[centres]!.repair.keys);
  }
});

/**
 * Each bug, the checker that catches it, and the first seed that exposes it. Only the first bug is
 * tested outside the nightly run.
 */
const BUGS = [
  // A rejected write is stored anyway, so a read returns a value that must not exist.
  ["refused-is-written", "siblings", 1],
  // EACH_QUORUM counts nodes of any data centre. "levels" checks the availability of each level.
  ["each-quorum-by-sum", "levels", 2],
  // Anti-entropy does not start when a node returns, so the node takes too long to catch up.
  ["return-unnoticed", "catch-up", 1],
].slice(0, isNightly ? 3 : 1) as [string, string, number][];

test.each(BUGS)(
  "the planted bug %s is caught by the %s checker",
  async (planted, checker, seed) => {
    const options = { seeds: [seed], minutes: MINUTES, planted };
    const { violations } = await runScenario(dcOutage, options);
    expect(violations.map((violation) => violation.checker)).toContain(checker);
  },
);
