// Nodes are down for a long time, and other nodes store hints for the writes that they miss.

import { describe, expect, test } from "vitest";
import { hintsScenario } from "../../../../cluster/simulation/scenarios/hints.ts";
import { drawPlan } from "../../../../cluster/simulation/simulate.ts";
import { LAN_DELAY } from "../../../../cluster/simulation/world/network.ts";
import { Random } from "../../../../workloads/random.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

/**
 * For each bug, the first seed that exposes it in a short run, and a checker that catches it in
 * that seed. The checkers:
 *  - "hints": hints survive a crash, and are deleted only after delivery.
 *  - "copies": each write is on as many replicas as acknowledged it.
 *  - "hint-bounds": the limits and the expiry time of hints are honoured.
 */
const KNOWN_SEEDS: Readonly<Record<string, readonly [seed: number, checker: string]>> = {
  // A fallback node deletes its copy of a key although a newer write has arrived.
  "copy-given-up-early": [7, "hints"],
  // A hint expires without its versions being sent to the key's other replicas.
  "hint-expired-alone": [30, "copies"],
  // A node that cannot store a hint acknowledges it anyway.
  "hint-refusal-is-done": [50, "copies"],
  "hint-removed-early": [1, "hints"],
  "hints-expire-early": [17, "hint-bounds"],
  // A restarted node does not load its hints.
  "hints-forgotten": [1, "hints"],
  "hints-unbounded": [10, "hint-bounds"],
  "no-hints": [1, "copies"],
};
const QUICK_BUGS = ["hint-expired-alone", "hint-removed-early", "hints-forgotten"];
const SHORT_MINUTES = 0.1;

test("every stored hint is delivered, expired or superseded, and no write is lost", async () => {
  const seeds = upTo(isNightly ? 200 : 2);
  const minutes = isNightly ? 1 : SHORT_MINUTES;
  const { violations, measures, marks } = await runScenario(hintsScenario, { seeds, minutes });
  expect(violations).toEqual([]);
  const { stored, delivered, expired, superseded, pending } = measures.counts as Counts;
  expect(stored).toBeGreaterThan(0);
  expect(stored).toBe(delivered! + expired! + superseded! + pending!);
  expect(pending).toBe(0);
  if (!isNightly) return;
  // Every code path that the scenario lists as a coverage mark was reached.
  for (const mark of hintsScenario.marks!) expect(marks[mark], mark).toBeGreaterThan(0);
});

test("messages sent during the faults arrive before the final reads, even if slow", () => {
  // The audit, which reads all keys, starts 8 s after the one minute of faults.
  const auditMs = 60_000 + 8000;
  let slow = 0;
  for (const seed of upTo(60)) {
    const { faults } = drawPlan(hintsScenario, new Random(seed), 1);
    const isReordered = faults.some((fault) => fault.kind === "flaky" && fault.reorderPercent > 0);
    for (const fault of faults) {
      if (fault.kind !== "slow-node") continue;
      slow++;
      const delayMs = (fault.factor * LAN_DELAY.at(-1)! * (isReordered ? 10 : 1)) / 1000;
      expect(fault.atMs + fault.forMs + delayMs, `seed ${seed}`).toBeLessThan(auditMs);
    }
  }
  expect(slow).toBeGreaterThan(0);
});

type Counts = Readonly<Record<string, number>>;

describe("planted bugs", () => {
  test("all have a known seed", () => {
    const names = Object.keys(hintsScenario.bugs);
    expect(Object.keys(KNOWN_SEEDS).sort()).toEqual([...names].sort());
  });

  test.each(isNightly ? Object.keys(KNOWN_SEEDS) : QUICK_BUGS)("%s is caught", async (planted) => {
    const [seed, checker] = KNOWN_SEEDS[planted]!;
    const options = { seeds: [seed], minutes: SHORT_MINUTES, planted };
    const { violations } = await runScenario(hintsScenario, options);
    expect(violations.map((violation) => violation.checker)).toContain(checker);
  });
});
