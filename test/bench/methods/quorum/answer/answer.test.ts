// Tests how the `quorum` command describes a requirement that a quorum setting fails to meet: the
// measured value, followed by the required one. "ap" is the name of a data centre.

import { expect, test } from "vitest";
import {
  type QuorumRequirements,
  recommendQuorum,
  type Shortfall,
} from "../../../../../bench/methods/quorum/advice.ts";
import { composeAnswer } from "../../../../../bench/methods/quorum/answer/answer.ts";
import { describeShortfall } from "../../../../../bench/methods/quorum/answer/shortfalls.ts";
import { describeStartQuorums } from "../../../../../bench/methods/quorum/answer/start-advice.ts";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import type { QuorumRow } from "../../../../../reports/model/commands/quorum.ts";
import { makeQuorumRow } from "../../../../reports/quorum-fixture.ts";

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
  const seen = "21.0 % of the reads are stale with ap partitioned away";
  expect(describePlainly(stale, { staleness: 0.001 })).toBe(`${seen}, above 0.10 %`);
  expect(describePlainly(stale, { staleness: 0 })).toBe(seen);
});

test("an overloaded setting reads as such", () => {
  const overloaded = { kind: "overloaded", opsPerSec: 900, without: ["n3"] } as const;
  expect(describePlainly(overloaded, {})).toBe(
    "it is overloaded with n3 down, and completes only 900 ops/s",
  );
});

/** A request takes 10 ms, and 1 ms more for each replica. The model is off by 10 and 20 %. */
const ROWS = [1, 2, 3].flatMap((r) => {
  const toLatency = (count: number) => ({ p50: (10 + count) * 1e6, p99: 20e6, p999: 30e6 });
  return [1, 2, 3].map((w) => {
    return {
      ...{ n: 3, r, w, level: null, staleReadFraction: r + w > 3 ? 0 : 0.1 },
      staleReadInterval: r + w > 3 ? [0, 0] : [0.1, 0.1],
      readLatencyNs: toLatency(r),
      writeLatencyNs: toLatency(w),
      readShare: 0.9,
      costProfile: { error: { p50: 0.1, p99: 0.2 } },
    } as QuorumRow;
  });
});

test("the answer names a tie and a limit that lie within the error of the model", () => {
  const getText = (required: QuorumRequirements) => {
    return composeAnswer(recommendQuorum(ROWS, required), required, { replicas: {} }, [])!.text;
  };
  expect(getText({ p99Ns: 25e6 }).replaceAll(/\s/g, " ")).toBe(
    "Recommended: R=1 W=1 with N=3, at a p99 of 20.0 ms for reads and 20.0 ms for writes. " +
      "Of the settings that qualify, it is the " +
      "smallest quorum within the model's error (±10 %) of the lowest latency. If one node is " +
      "lost, it still serves reads and writes. It can lose acknowledged writes.",
  );
  expect(getText({ p99Ns: 23e6 })).toMatch(
    /^Undecided: .* within the model's error \(20 %\) of 23/,
  );
});

test("`start` leads with the setting that survives a lost node, and then names the fastest", () => {
  const pairs = ROWS.map(({ r, w }) => ({ r, w, staleReads: r + w > 3 ? 0 : 10_000 }));
  const runs = pairs.map(({ r, w }, index) => {
    const levels = { read: { count: r }, write: { count: w } };
    const cluster = { replicas: { dc: 3 }, latency: "lnkd-ssd", ...levels };
    return { index, target: "sim", cluster } as unknown as PlannedRun;
  });
  const lines = describeStartQuorums(
    pairs.map((pair) => [makeQuorumRow(pair)]),
    runs,
  );
  expect(lines.map((line) => line.replaceAll(/\s/g, " "))).toEqual([
    expect.stringMatching(/^Quorums of N=3, simulated once each /),
    expect.stringMatching(/^Recommended: R=2 W=2, .*; no read is stale, and it survives the loss/),
    expect.stringMatching(/^Fastest: R=1 W=1, .* 10\.0 % stale reads, and a lost node can/),
  ]);
});
