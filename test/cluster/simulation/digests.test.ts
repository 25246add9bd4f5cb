// A seed has one digest, in every process, and another seed has another. A digest covers every
// message between nodes, so a change that only moves code leaves all digests as they are. One that
// changes what nodes do says why in its commit, and records them anew:
// `RINGBENCH_RECORD=1 npx vitest run test/cluster/simulation/digests.test.ts`.

import fs from "node:fs";
import { afterAll, expect, test } from "vitest";
import type { Scenario } from "../../../cluster/simulation/scenario.ts";
import { SCENARIOS } from "../../../cluster/simulation/scenarios.ts";
import { isNightly, runScenario, upTo } from "./run-scenario.ts";

const FILE = new URL("./digests.json", import.meta.url);
const recorded = JSON.parse(fs.readFileSync(FILE, "utf8")) as Record<string, string>;
const isRecording = process.env.RINGBENCH_RECORD === "1";
const seen: Record<string, string> = {};

async function compare(scenario: Scenario): Promise<void> {
  const ofSeeds = new Set<string>();
  const { digest } = await runScenario(scenario, {
    seeds: upTo(3),
    minutes: 0.1,
    onSeed: (_seed, outcome) => ofSeeds.add(outcome.digest),
  });
  expect(ofSeeds.size, "each seed has a digest of its own").toBe(3);
  seen[scenario.name] = digest;
  if (!isRecording) expect(digest).toBe(recorded[scenario.name]);
}

/** A thousand members take minutes. */
const isLong = ({ name }: Scenario): boolean => name === "gossip-1000";

test.each(SCENARIOS.filter((it) => !isLong(it)))("$name: three short runs as recorded", compare);

test.runIf(isNightly || isRecording).each(SCENARIOS.filter(isLong))(
  "$name: three short runs as recorded (nightly)",
  compare,
);

afterAll(() => {
  if (isRecording) fs.writeFileSync(FILE, `${JSON.stringify(seen, null, 2)}\n`);
});
