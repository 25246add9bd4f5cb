// A seed produces the same digest in every process, and different seeds produce different digests.
// A digest covers every message between nodes, so a pure refactoring leaves all digests unchanged.
// A change of node behaviour must explain why in its commit, and record the digests again.

import fs from "node:fs";
import { expect, test } from "vitest";
import type { Scenario } from "../../../cluster/simulation/scenario.ts";
import { SCENARIOS } from "../../../cluster/simulation/scenarios.ts";
import { expectRecorded, isRecording } from "../../support/recorded.ts";
import { isNightly, runScenario, upTo } from "./run-scenario.ts";

const FILE = "test/cluster/simulation/digests.json";
const digests = new Map<string, string>();

async function checkDigest(scenario: Scenario): Promise<void> {
  const seedDigests = new Set<string>();
  const { digest, violations } = await runScenario(scenario, {
    seeds: upTo(3),
    minutes: 0.1,
    onSeed: (_seed, outcome) => seedDigests.add(outcome.digest),
  });
  expect(violations.map(({ seed, message }) => `seed ${seed}: ${message}`)).toEqual([]);
  expect(seedDigests.size, "each seed must have a different digest").toBe(3);
  digests.set(scenario.name, digest);
}

/** Simulating a thousand members takes minutes. */
const isLong = ({ name }: Scenario): boolean => name === "gossip-1000";

test.each(SCENARIOS.filter((scenario) => !isLong(scenario)))(
  "$name: each seed has its own digest",
  checkDigest,
);

test.runIf(isNightly || isRecording).each(SCENARIOS.filter(isLong))(
  "$name: each seed has its own digest (nightly)",
  checkDigest,
);

test("the digests are the recorded ones", () => {
  expect(digests.size, "run the whole file").toBeGreaterThan(0);
  const recorded: Record<string, string> = JSON.parse(fs.readFileSync(FILE, "utf8"));
  const entries = SCENARIOS.map(({ name }) => [name, digests.get(name) ?? recorded[name]]);
  expectRecorded(FILE, `${JSON.stringify(Object.fromEntries(entries), null, 2)}\n`);
});
