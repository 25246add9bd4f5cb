import { describe, expect, test } from "vitest";
import { cap } from "../../../../cluster/simulation/scenarios/cap.ts";
import { isNightly, runScenario, upTo } from "../run-scenario.ts";

const MINUTES = 0.2;

/** The metrics of the strict (`cp`) or the sloppy (`ap`) run. */
interface RunMetrics {
  /** The requests sent (`asked`) and successful (`answered`) on each side of the partition. */
  readonly minority: { readonly asked: number; readonly answered: number };
  readonly majority: { readonly asked: number; readonly availability: number };
  readonly reads: number;
  readonly staleReads: number;
  readonly keysWithSiblings: number;
  /** The keys that still have siblings after a client has reconciled them. */
  readonly keysWithSiblingsAfter: number;
  /** The keys whose replicas differ at the end. */
  readonly keysUnequal: number;
}

/**
 * Each bug, the checker that catches it, and the first seed that exposes it. Only the first bug is
 * tested outside the nightly run. The "regular" checker enforces regular-register semantics.
 */
const BUGS = [
  // A digest response is treated as if it contained the versions.
  ["digest-as-data", "regular", 1],
  // A write does not replace the versions that its client had read.
  ["context-ignored", "reconciliation", 1],
  // A read returns the response of a single replica.
  ["read-first-answer", "regular", 5],
].slice(0, isNightly ? 3 : 1) as [string, string, number][];

describe("the CAP scenario (one network partition)", () => {
  test("strict quorums reject the minority; sloppy ones serve it and reconcile", async () => {
    const seeds = upTo(isNightly ? 100 : 1);
    const { violations, measures } = await runScenario(cap, {
      seeds,
      minutes: MINUTES,
      onSeed: (_seed, { timeline = [], virtualMs }) => {
        // The network is partitioned in both the strict and the sloppy run, which follow each
        // other.
        const cuts = timeline.filter(({ kind }) => kind === "fault partition");
        expect(cuts.map(({ startMs }) => startMs > virtualMs / 2)).toEqual([
          false,
          false,
          true,
          true,
        ]);
      },
    });
    expect(violations.map(({ seed, message }) => `seed ${seed}: ${message}`)).toEqual([]);
    const metrics = cap.computeMetrics!(measures.counts!) as unknown as Record<
      "cp" | "ap",
      RunMetrics
    >;
    const { cp, ap } = metrics;
    expect(cp.minority).toMatchObject({ answered: 0, availability: 0 });
    expect(cp.minority.asked).toBeGreaterThan(100 * seeds.length);
    expect(cp.majority.availability).toBeGreaterThan(0.99);
    expect(cp).toMatchObject({ staleReads: 0, staleReadFraction: 0, keysUnequal: 0 });
    expect(cp.reads).toBeGreaterThan(100);
    expect(ap.minority.answered / ap.minority.asked).toBeGreaterThan(0.99);
    expect(ap.staleReads).toBeGreaterThan(50);
    expect(ap.keysWithSiblings).toBeGreaterThan(5);
    expect(ap).toMatchObject({ keysWithSiblingsAfter: 0, keysUnequal: 0 });
  });

  test("a seed has a stable digest, and the history keeps the two runs apart", async () => {
    const digests: string[] = [];
    const run = (seeds: number[]) =>
      runScenario(cap, {
        seeds,
        minutes: 0.01,
        // Run only the faults and operations with these indexes in the seed's plan.
        kept: { faults: [0, 1], operations: Array.from({ length: 60 }, (_, i) => i) },
        onSeed: (_seed, { digest, history }) => {
          digests.push(digest);
          expect(history.map(({ index }) => index)).toEqual([...history.keys()]);
          const times = history.map(({ time }) => time);
          expect(times).toEqual([...times].sort((a, b) => a - b));
          expect(new Set(history.map(({ key }) => key.slice(0, 3)))).toEqual(
            new Set(["cp/", "ap/"]),
          );
        },
      });
    await run([3]);
    await run([3]);
    await run([4]);
    expect(digests[1]).toBe(digests[0]);
    expect(digests[2]).not.toBe(digests[0]);
  });

  test("a partial run skips the checks that need all faults and operations", async () => {
    const kept = { faults: [], operations: [0, 1] };
    const { violations } = await runScenario(cap, { seeds: [1], minutes: MINUTES, kept });
    expect(violations).toEqual([]);
  });

  test.each(BUGS)(
    "the planted bug %s is caught by the %s checker",
    async (planted, checker, seed) => {
      const { violations } = await runScenario(cap, {
        seeds: [seed],
        minutes: MINUTES,
        planted,
      });
      expect(violations.map((violation) => violation.checker)).toContain(checker);
    },
  );
});
