import { describe, expect, test } from "vitest";
import { lostActorState } from "../../../../cluster/simulation/scenarios/lost-actor-state.ts";
import type {
  SimulationOptions,
  SimulationResult,
} from "../../../../cluster/simulation/simulate.ts";
import { Random } from "../../../../workloads/random.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

// Replicas lose their disks, and with them their version vector counters. Actor epochs prevent the
// reuse of a counter: after a loss, a replica writes as a new actor.

function run(options: Partial<SimulationOptions>): Promise<SimulationResult> {
  return runScenario(lostActorState, { seeds: [1], minutes: 0.2, ...options });
}

describe("the scenario of lost actor state", () => {
  test("with epochs, loses no acknowledged write and creates no false sibling", async () => {
    const { violations, faultsByKind, checked, marks, used, measures } = await run({
      seeds: upTo(isNightly ? 500 : 12),
      minutes: isNightly ? 1 : 0.3,
    });
    expect(violations.map(({ seed, message }) => `seed ${seed}: ${message}`)).toEqual([]);
    expect(faultsByKind["disk-loss"]).toBeGreaterThanOrEqual(isNightly ? 1250 : 30);
    // `used` has the highest value that any seed reached for each fault limit.
    expect(used).toEqual({ diskLosses: 3, diskLossesBetweenRepairs: 1, membershipChanges: 0 });
    expect(checked.sessions).toBeGreaterThan(1000);
    expect(measures.lostUpdates).toBe(0);
    expect(checked["lost-writes"]).toBeGreaterThan(isNightly ? 31_000 : 750);
    // Coverage marks name the code paths that were reached; "buggify" marks are forced rare events.
    expect(Object.keys(marks)).toEqual(
      expect.arrayContaining([
        "a comparison repaired replicas", // An anti-entropy exchange repaired a difference.
        "a key took an epoch", // A write started a new actor epoch in a version vector.
        "a retry met its own write", // A retried write was already stored.
        "buggify a store is compacted",
        "buggify an epoch ends early",
        "hashlog merge",
        "lsm compaction",
        "lsm flush",
        "memory snapshot",
      ]),
    );
  });

  test("without epochs, loses acknowledged writes around a disk loss", async () => {
    const { violations } = await run({ seeds: upTo(isNightly ? 8 : 4), planted: "no-epochs" });
    const seeds = new Set(violations.map(({ seed }) => seed));
    expect(seeds.size).toBeGreaterThanOrEqual(isNightly ? 6 : 3);
    expect(new Set(violations.map(({ checker }) => checker))).toContain("lost-writes");
  });

  test.each([
    // The "regular" checker enforces regular-register semantics, and "siblings" finds duplicates.
    ["empty-read", "regular"], // A read returns nothing.
    ["fresh-request-id", "siblings"], // A retry gets a new request ID.
    ["r-one", "regular"], // A read queries only one replica.
    ["w-one", "lost-writes"], // A write is acknowledged by one replica only.
  ])("catches the planted bug %s with the %s checker in every seed", async (planted, checker) => {
    const all = upTo(isNightly ? 4 : 2);
    const { violations } = await run({ seeds: all, planted });
    const seeds = violations
      .filter((violation) => violation.checker === checker)
      .map(({ seed }) => seed);
    expect(seeds).toEqual(all);
  });

  test("stores a retried write as one version, unless its request ID changes", async () => {
    const options = { seeds: upTo(isNightly ? 3 : 2) };
    const countDuplicateSiblings = async (planted?: string): Promise<number> => {
      const duplicates: number[] = [];
      await run({
        ...options,
        ...(planted === undefined ? {} : { planted }),
        onSeed: (_seed, { history }) => {
          duplicates.push(
            ...history.map((event) => {
              const values = event.siblings ?? [];
              return values.length - new Set(values).size;
            }),
          );
        },
      });
      return Math.max(...duplicates);
    };
    expect(await countDuplicateSiblings()).toBe(0);
    expect(await countDuplicateSiblings("fresh-request-id")).toBeGreaterThan(0);
  });

  test("without epochs, one lost disk and three scripted writes lose a write", async () => {
    const plan = lostActorState.draw(new Random(1).split("plan"), 12_000);
    // Keep only the scripted writes of the key "forgotten", and the faults at their time.
    const scripted = plan.operations.flatMap(({ key }, i) => (key === "forgotten" ? [i] : []));
    const isScripted = ({ atMs }: { atMs: number }) => atMs >= 3900 && atMs < 5000;
    const faults = plan.faults.flatMap((fault, i) => (isScripted(fault) ? [i] : []));
    const kept = { faults, operations: scripted };
    const planted = await run({ planted: "no-epochs", kept });
    expect(planted.violations[0]?.message).toContain('the acknowledged put "s0:');
    expect((await run({ kept })).violations).toEqual([]);
  });
});
