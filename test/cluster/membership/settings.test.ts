// The test vectors come from memberlist's util_test.go and suspicion_test.go.

import { describe, expect, test } from "vitest";
import { Awareness } from "../../../cluster/membership/local-health.ts";
import {
  computePushPullInterval,
  computeRemainingSuspicionMs,
  computeRetransmitLimit,
  computeSuspicionTimeoutMs,
  fitProfileToDistance,
  resolveMembershipSettings,
} from "../../../cluster/membership/settings.ts";

describe("the timing formulas match memberlist", () => {
  test.each([
    [5, 1000],
    [10, 1000],
    [50, 1698],
    [100, 2000],
    [500, 2698],
    [1000, 3000],
  ])("the suspicion timeout for %i members", (members, perMultiplierMs) => {
    expect(computeSuspicionTimeoutMs(3, members, 1000) / 3).toBeCloseTo(perMultiplierMs, 6);
  });

  test("the suspicion timeout for an empty cluster", () => {
    expect(computeSuspicionTimeoutMs(3, 0, 1000)).toBe(3000);
  });

  test.each([
    [0, 0],
    [1, 3],
    [99, 6],
  ])("the retransmit limit for %i members is %i", (members, limit) => {
    expect(computeRetransmitLimit(3, members)).toBe(limit);
  });

  test("the push-pull interval grows by one step each time the cluster doubles", () => {
    for (let n = 0; n <= 32; n++) expect(computePushPullInterval(1000, n)).toBe(1000);
    for (let n = 33; n <= 64; n++) expect(computePushPullInterval(1000, n)).toBe(2000);
    for (let n = 65; n <= 128; n++) expect(computePushPullInterval(1000, n)).toBe(3000);
  });

  test.each([
    [0, 3, 0, 30_000],
    [1, 3, 2, 14_000],
    [2, 3, 3, 4810],
    [3, 3, 4, -2000],
    [4, 3, 5, -3000],
    [5, 3, 10, -8000],
  ])(
    "the remaining suspicion time with %i of %i confirmations after %i s",
    (confirmations, needed, afterS, expectedMs) => {
      const span = { needed, minMs: 2000, maxMs: 30_000 };
      const remainingMs = computeRemainingSuspicionMs(confirmations, afterS * 1000, span);
      expect(Math.abs(remainingMs - expectedMs)).toBeLessThan(10);
    },
  );

  test("a suspicion that expects no confirmations has the minimum timeout", () => {
    expect(computeRemainingSuspicionMs(0, 500, { needed: 0, minMs: 2000, maxMs: 30_000 })).toBe(
      1500,
    );
  });

  // An interval of 100 ms, a multiplier of 5, and a maximum of twice the minimum, as in
  // memberlist's dogpile test, where confirmations shorten a suspicion.
  test.each([
    [2, 0, 500],
    [3, 0, 500],
    [4, 0, 500],
    [5, 0, 1000],
    [6, 0, 1000],
    [6, 1, 750],
    [6, 2, 604],
    [6, 3, 500],
    [6, 4, 500],
  ])(
    "the suspicion timeout for %i members with %i confirmations",
    (members, confirmations, timeoutMs) => {
      const minMs = computeSuspicionTimeoutMs(5, members, 100);
      const needed = members - 2 < 3 ? 0 : 3;
      const span = { needed, minMs, maxMs: 2 * minMs };
      expect(
        Math.abs(computeRemainingSuspicionMs(confirmations, 0, span) - timeoutMs),
      ).toBeLessThanOrEqual(1);
    },
  );
});

test("the health score (awareness) stays between 0 and its maximum minus 1", () => {
  const awareness = new Awareness(8);
  const deltas = [0, -1, -10, 1, -1, 10, -1, -1, -1, -1, -1, -1, -1, -1];
  const scores = [0, 0, 0, 1, 0, 7, 6, 5, 4, 3, 2, 1, 0, 0];
  const seen = deltas.map((delta) => {
    awareness.apply(delta);
    expect(awareness.scale(1000)).toBe((awareness.score + 1) * 1000);
    return awareness.score;
  });
  expect(seen).toEqual(scores);
});

describe("settings", () => {
  test("of the three profiles match memberlist's", () => {
    const values = (["lan", "wan", "local"] as const).map((name) => {
      const settings = resolveMembershipSettings(name);
      return [
        ...[
          settings.probeIntervalMs,
          settings.probeTimeoutMs,
          settings.indirectChecks,
          settings.gossipIntervalMs,
        ],
        ...[
          settings.gossipNodes,
          settings.retransmitMult,
          settings.suspicionMult,
          settings.suspicionMaxMult,
        ],
        ...[settings.pushPullIntervalMs, settings.gossipToTheDeadMs, settings.awarenessMax],
      ];
    });
    expect(values).toEqual([
      [1000, 500, 3, 200, 3, 4, 4, 6, 30_000, 30_000, 8],
      [5000, 3000, 3, 500, 4, 4, 6, 6, 60_000, 60_000, 8],
      [1000, 200, 1, 100, 3, 2, 3, 6, 15_000, 15_000, 8],
    ]);
  });

  test.each([
    [{ probeIntervalMs: 0 }, /probeIntervalMs must be greater than 0, got 0/],
    [{ gossipNodes: Number.NaN }, /gossipNodes must be greater than 0, got NaN/],
    [{ probeTimeoutMs: 1000 }, /less than probeIntervalMs/],
    // A timer that is late by the fraction `stallShare` of the probe interval counts as a stall.
    [{ probeTimeoutMs: 900 }, /stallShare must be less than 0.0?999.*, got 0.25/],
    [{ datagramBytes: 100 }, /at least 512/],
  ])("reject %j", (profile, message) => {
    expect(() => resolveMembershipSettings(profile)).toThrow(message);
    expect(() => resolveMembershipSettings(profile)).toThrow(
      expect.objectContaining({ code: "CLUSTER_SETTINGS" }),
    );
  });
});

test("probes slow down only for a link whose round trip nears their timeout", () => {
  expect(fitProfileToDistance(125)).toBe("lan");
  expect(resolveMembershipSettings(fitProfileToDistance(700))).toMatchObject({
    probeTimeoutMs: 2800,
    probeIntervalMs: 5600,
  });
});
