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

  // Each row has a bug, and the first seed that is known to expose it. The search starts at that
  // seed, except in nightly runs.
  test.each([
    // A voter forgets its promises.
    ["consensus-no-promise", 1],
    // One vote fewer than a majority is accepted.
    ["consensus-minority", 1],
    // A get returns the newest value among a minority of voters.
    ["consensus-stale-get", 2],
    // A voter that lost its disk votes again immediately.
    ["consensus-amnesia-votes", 17],
    // A retry of an applied request is applied again.
    ["consensus-retry-twice", 1],
    // A request is applied although the outcome of an earlier attempt may have been evicted.
    ["consensus-does-doubtful", 52],
    // A compare-and-set that did not match is not recorded, so its retry can succeed.
    ["consensus-forgets-refusal", 23],
    // A voter responds before its vote is on disk.
    ["consensus-early-answer", 8],
    // While the voters change, a majority of only the old or only the new voters is accepted.
    ["consensus-one-majority", 1],
    // The new voters decide without the old voters from the start of a change.
    ["consensus-next-alone", 1],
    // The new voters decide without the old voters before the existing keys were copied to them.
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

/** The bugs that have an effect only while the voters (the "plan") change. */
const PLAN_CHANGE_BUGS = [
  "consensus-one-majority",
  "consensus-next-alone",
  "consensus-unread-keys",
];

/** The labels of the coverage probes in cluster/consensus/ that the simulation must reach. */
const EXPECTED_MARKS = [
  "consensus disk after another", // A peer registered a replacement disk.
  "consensus disk is the first", // A peer registered a node's first disk.
  "consensus duel", // A higher ballot preempted a proposer.
  "consensus changes shared a proposal", // Several writes were batched.
  "consensus gets shared a proposal", // Several reads were batched.
  "consensus may have forgotten a request", // An earlier attempt's outcome may have been evicted.
  "consensus met its own request", // A retry found the outcome of an earlier attempt.
  "consensus read at once", // A read completed in a single round.
  "consensus read finished a write", // A read wrote back a partly accepted value.
  "consensus read met a proposal", // A read contended with a proposal in progress.
  "consensus record may be lost", // A voter abstained, since its disk may be a replacement.
  "consensus recovered a key", // A voter restored its record from the other voters.
  "consensus request was over", // An attempt arrived after its client had finished the request.
  "consensus waited for the disk", // A response waited until its record was durable.
  "consensus walked a peer", // A replacement disk recovered all the keys of one peer.
  "consensus went on from its lead", // A proposer skipped the prepare phase with a cached ballot.
];
