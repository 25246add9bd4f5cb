// Simulates the registers under faults. The clients' histories must be linearizable, and every
// injected bug must be detected.

import { describe, expect, test } from "vitest";
import { isNightly, upTo } from "../simulation/run-scenario.ts";
import { type ChaosResult, runRegisterChaos } from "./chaos.ts";

const CHAOS_MS = 4000;
/** An injected bug must be detected within this many seeds. */
const SEEDS_MAX = 500;

describe("registers under faults", () => {
  test("are linearizable, and become available again when the faults end", async () => {
    const marks: Record<string, number> = {};
    const faults = new Set<string>();
    for (const seed of upTo(isNightly ? 2000 : 6)) {
      const result = await runRegisterChaos(seed, isNightly ? 2 * CHAOS_MS : CHAOS_MS);
      expect(result.violations.map((violation) => `seed ${seed}: ${violation}`)).toEqual([]);
      for (const [name, count] of Object.entries(result.marks)) {
        marks[name] = (marks[name] ?? 0) + count;
      }
      for (const kind of Object.keys(result.faults)) faults.add(kind);
    }
    expect(Object.keys(marks)).toEqual(expect.arrayContaining(EXPECTED_MARKS));
    expect([...faults]).toEqual(expect.arrayContaining(["disk-loss", "kill", "loss", "partition"]));
  });

  test("produce the same trace digest for the same seed", async () => {
    const getDigest = ({ digest }: ChaosResult): string => digest;
    const first = getDigest(await runRegisterChaos(5, 2000));
    expect(getDigest(await runRegisterChaos(5, 2000))).toBe(first);
    expect(getDigest(await runRegisterChaos(6, 2000))).not.toBe(first);
  });

  test("stay linearizable while the voters change repeatedly", async () => {
    let changes = 0;
    for (const seed of upTo(isNightly ? 500 : 2)) {
      const result = await runRegisterChaos(seed, CHAOS_MS, { changesPlan: true });
      expect(result.violations.map((violation) => `seed ${seed}: ${violation}`)).toEqual([]);
      changes += result.changes;
    }
    expect(changes).toBeGreaterThan(4);
  });

  // Except in nightly runs, the search starts at the first seed that is known to expose the bug.
  test.each([
    ["consensus-no-promise", 1],
    ["consensus-minority", 1],
    ["consensus-stale-get", 2],
    ["consensus-amnesia-votes", 17],
    ["consensus-retry-twice", 1],
    ["consensus-does-doubtful", 52],
    ["consensus-forgets-refusal", 23],
    ["consensus-early-answer", 8],
    ["consensus-one-majority", 1],
    ["consensus-next-alone", 1],
    ["consensus-unread-keys", 1],
  ])("fail the linearizability check with the bug %s", async (planted, first) => {
    const startSeed = isNightly ? 1 : first;
    const changesPlan = PLAN_CHANGE_BUGS.includes(planted);
    let isCaught = false;
    for (let seed = startSeed; seed < startSeed + SEEDS_MAX && !isCaught; seed++) {
      const { violations } = await runRegisterChaos(seed, 6000, { planted, changesPlan });
      isCaught = violations.some((violation) => violation.startsWith("linearizability: no"));
    }
    expect(isCaught).toBe(true);
  });
});

const PLAN_CHANGE_BUGS = [
  "consensus-one-majority",
  "consensus-next-alone",
  "consensus-unread-keys",
];

/** The labels of the coverage probes in cluster/consensus/ that the simulation must reach. */
const EXPECTED_MARKS = [
  "consensus disk after another",
  "consensus disk is the first",
  "consensus duel",
  "consensus changes shared a proposal",
  "consensus gets shared a proposal",
  "consensus may have forgotten a request",
  "consensus met its own request",
  "consensus read at once",
  "consensus read finished a write",
  "consensus read met a proposal",
  "consensus record may be lost",
  "consensus recovered a key",
  "consensus request was over",
  "consensus waited for the disk",
  "consensus walked a peer",
  "consensus went on from its lead",
];
