// A retried write stays overwritten in a keyspace with the default settings.

import { expect, test } from "vitest";
import { lateRetries } from "../../../../cluster/simulation/scenarios/late-retries.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

const SHORT = { seeds: [2], minutes: 0.2 };

test("no overwritten or deleted value returns", async () => {
  const options = isNightly ? { seeds: upTo(200), minutes: 0.5 } : SHORT;
  const { violations } = await runScenario(lateRetries, options);
  expect(violations).toEqual([]);
});

test("values return if replicas retain only their last request ids", async () => {
  const { violations } = await runScenario(lateRetries, { ...SHORT, planted: "retries-forgotten" });
  expect(violations.map(({ checker }) => checker)).toContain("siblings");
});

test.runIf(isNightly)(
  "nightly: values return if request ids expire after a fixed time",
  async () => {
    const options = { seeds: upTo(40), minutes: 1, planted: "retries-expire" };
    const { violations } = await runScenario(lateRetries, options);
    expect(violations.map(({ checker }) => checker)).toContain("siblings");
  },
);
