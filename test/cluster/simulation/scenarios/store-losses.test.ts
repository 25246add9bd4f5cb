// Disks are lost or corrupted while clients send requests and all other faults are injected.

import { describe, expect, test } from "vitest";
import {
  corruptionScenario,
  diskLoss,
} from "../../../../cluster/simulation/scenarios/store-losses.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

/** Outside the nightly run, one seed corrupts every disk at once. Other tests cover lost disks. */
describe.each(isNightly ? [diskLoss, corruptionScenario] : [corruptionScenario])(
  "$name",
  (scenario) => {
    test("loses no acknowledged write, and every store is rebuilt", async () => {
      const options = isNightly
        ? { seeds: upTo(200), minutes: 0.25 }
        : { seeds: [11], minutes: 0.15 };
      const { violations, measures } = await runScenario(scenario, options);
      expect(violations).toEqual([]);
      // Rebuilds copy keys from other replicas (`keysTaken`) or from the corrupt store
      // (`keysSalvaged`).
      const { losses, rebuilds, keysTaken, keysSalvaged } = measures.counts!;
      expect(losses).toBeGreaterThan(0);
      expect(rebuilds).toBeGreaterThan(0);
      expect(keysTaken).toBeGreaterThan(0);
      if (scenario === corruptionScenario) expect(keysSalvaged).toBeGreaterThan(0);
    });
  },
);

/**
 * Each bug, with the first seed that exposes it. `by` is the checker that catches it; the default,
 * "regular", enforces regular-register semantics.
 */
const BUGS = [
  // A rebuild ends after copying from a single replica.
  { scenario: diskLoss, planted: "rebuilt-from-one", seed: 33 },
  { scenario: diskLoss, planted: "serves-while-rebuilding", seed: 3 },
  // A replica that lost its data keeps its actor id, and reuses counter values.
  { scenario: diskLoss, planted: "no-epochs", seed: 3 },
  // A corrupt record is treated as absent.
  { scenario: corruptionScenario, planted: "damage-is-nothing", seed: 1 },
  // A node that quarantined its corrupt store serves reads from the new, empty store.
  { scenario: corruptionScenario, planted: "empty-store-is-whole", seed: 7 },
  // Intact keys are not salvaged from a corrupt store.
  { scenario: corruptionScenario, planted: "sound-keys-given-up", seed: 11, by: "lost-writes" },
];

// Each run takes a second, so only the first bug is tested outside the nightly run.
test.each(isNightly ? BUGS : BUGS.slice(0, 1))(
  "the planted bug $planted is caught",
  async ({ scenario, planted, seed, by = "regular" }) => {
    const { violations } = await runScenario(scenario, { seeds: [seed], minutes: 0.25, planted });
    expect(violations.map(({ checker }) => checker)).toContain(by);
  },
);
