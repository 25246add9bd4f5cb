// Tests how the `quorum` command describes a requirement that a quorum setting fails to meet: the
// measured value, followed by the required one. "ap" is the name of a data centre.

import { expect, test } from "vitest";
import type { QuorumRequirements, Shortfall } from "../../../../bench/methods/quorum/advice.ts";
import { describeShortfall } from "../../../../bench/methods/quorum/answer.ts";

/**
 * Describes a shortfall, with ordinary spaces in place of the non-breaking ones between a value and
 * its unit.
 */
function describePlainly(shortfall: Shortfall, requirements: QuorumRequirements): string {
  return describeShortfall(shortfall, requirements).replaceAll(/\s/g, " ");
}

test("a missed latency limit is shown next to the measured value", () => {
  const slow = { kind: "p99", of: "writes", ns: 81.4e6 } as const;
  expect(describePlainly(slow, { writeP99Ns: 10e6 })).toBe(
    "p99 of writes is 81.4 ms, above 10.0 ms",
  );
  expect(describePlainly(slow, { p99Ns: 5e6, writeP99Ns: 10e6 })).toContain("above 5.00 ms");
  const border = { ...slow, ns: 10_000_100 };
  expect(describePlainly(border, { p99Ns: 10e6 })).toContain(
    "is 10.0 ms, just above the limit of 10.0 ms",
  );
  const undecided = { ...slow, ns: 9.9e6, atMost: 10.4e6 };
  expect(describePlainly(undecided, { p99Ns: 10e6 })).toBe(
    "p99 of writes may be up to 10.4 ms, above 10.0 ms (increase " +
      "--operations for a conclusive result)",
  );
});

test("a missed staleness limit is shown too, unless it is zero", () => {
  const stale = { kind: "staleness", fraction: 0.2101, without: ["ap"] } as const;
  const seen = "21.01 % of the reads are stale with ap partitioned away";
  expect(describePlainly(stale, { staleness: 0.001 })).toBe(`${seen}, above 0.10 %`);
  expect(describePlainly(stale, { staleness: 0 })).toBe(seen);
});
