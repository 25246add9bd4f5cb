import { expect, test } from "vitest";
import { isUndecided, recommendQuorum } from "../../../../bench/methods/quorum/advice.ts";
import type { QuorumRow } from "../../../../reports/model/commands/quorum.ts";

/**
 * Creates a row in which each awaited replica adds a millisecond, and reads are stale unless R + W
 * > N.
 */
function createRow(r: number, w: number): QuorumRow {
  const createLatency = (count: number) => ({ p50: count * 1e6, p99: 2 * count * 1e6, p999: 9e6 });
  const fraction = r + w > 3 ? 0 : 0.1;
  return {
    n: 3,
    r,
    w,
    level: null,
    sloppy: false,
    faults: [],
    fanout: "all",
    opsPerSec: 1,
    readLatencyNs: createLatency(r),
    writeLatencyNs: createLatency(w),
    staleReadFraction: fraction,
    staleReadInterval: [fraction * 0.9, fraction * 1.1 + 0.001],
    lostUpdates: 0,
    predictedStaleFraction: null,
    availability: 1,
  };
}

const ROWS = [1, 2, 3].flatMap((r) => [1, 2, 3].map((w) => createRow(r, w)));

const findBest = (requirements: Parameters<typeof recommendQuorum>[1]): string | undefined => {
  const { best } = recommendQuorum(ROWS, requirements);
  return best && `${best.r} ${best.w}`;
};

test("recommends the lowest-latency quorum that meets the requirements", () => {
  expect(findBest({})).toBe("1 1");
  expect(findBest({ staleness: 0.12 })).toBe("1 1");
  expect(findBest({ staleness: 0.01 })).toBe("1 3");
  expect(findBest({ staleness: 0, surviveNodes: 1 })).toBe("2 2");
  expect(findBest({ staleness: 0, surviveNodes: 1, p99Ns: 3e6 })).toBeUndefined();
});

test("lists every shortfall of each quorum", () => {
  const { checked } = recommendQuorum(ROWS, { staleness: 0.01, surviveNodes: 1, p99Ns: 5e6 });
  const getShortfalls = (r: number, w: number) => checked[3 * (r - 1) + w - 1]!.shortfalls;
  expect(getShortfalls(2, 2)).toEqual([]);
  expect(getShortfalls(1, 1)).toEqual([{ kind: "staleness", fraction: 0.1 }]);
  expect(getShortfalls(1, 3)).toEqual([
    { kind: "p99", of: "writes", ns: 6e6 },
    // Writes tolerate the failure of zero nodes.
    { kind: "survive", of: "writes", nodes: 0 },
  ]);
});

test("reports the upper bound on stale reads when too few reads were counted", () => {
  const row = {
    ...ROWS[0]!,
    staleReadFraction: 0,
    staleReadInterval: [0, 0.02] as [number, number],
  };
  const { checked } = recommendQuorum([row], { staleness: 0.01 });
  expect(checked[0]!.shortfalls).toEqual([{ kind: "staleness", fraction: 0, atMost: 0.02 }]);
});

test("reads and writes can have separate latency limits", () => {
  // Each additional replica adds two milliseconds at the 99th percentile.
  expect(findBest({ staleness: 0.01, readP99Ns: 3e6 })).toBe("1 3");
  expect(findBest({ staleness: 0.01, writeP99Ns: 3e6 })).toBe("3 1");
  expect(findBest({ staleness: 0.01, p99Ns: 5e6 })).toBe("2 2");
  expect(findBest({ staleness: 0.01, p99Ns: 5e6, writeP99Ns: 3e6 })).toBeUndefined();
});

test("staleness is also checked during a failure, unless freshness is guaranteed", () => {
  const fresh = { staleReadFraction: 0, staleReadInterval: [0, 0.0001] as [number, number] };
  // `withLoss` is the staleness measured with the data centre "ap" partitioned away.
  // `promisesFresh` is whether the quorums guarantee that every read sees all acknowledged writes.
  const loss = { of: ["ap"], staleReadFraction: 0.108, staleReadInterval: [0.1, 0.12] };
  const withLoss = loss as QuorumRow["withLoss"];
  const seen: QuorumRow = { ...ROWS[0]!, ...fresh, promisesFresh: false, withLoss };
  const findShortfalls = (row: QuorumRow, staleness: number) => {
    return recommendQuorum([row], { staleness }).checked[0]!.shortfalls;
  };
  expect(findShortfalls(seen, 0.01)).toEqual([
    { kind: "staleness", fraction: 0.108, without: ["ap"] },
  ]);
  expect(findShortfalls(seen, 0.2)).toEqual([]);
  expect(findShortfalls({ ...ROWS[0]!, ...fresh, promisesFresh: true }, 0)).toEqual([]);
  expect(findShortfalls({ ...seen, withLoss: undefined }, 0)).toHaveLength(1);
});

test("if no quorum meets the requirements, the nearest one is named", () => {
  const findNearest = (requirements: Parameters<typeof recommendQuorum>[1]) => {
    const { row, shortfalls } = recommendQuorum(ROWS, requirements).nearest!;
    return [row.r, row.w, ...shortfalls.map(({ kind }) => kind)];
  };
  // R=2 W=2 takes 4 ms, but the limit is 3.9 ms. R=1 W=1 would return stale reads.
  expect(findNearest({ staleness: 0, surviveNodes: 1, p99Ns: 3.9e6 })).toEqual([
    2,
    2,
    "p99",
    "p99",
  ]);
  expect(recommendQuorum(ROWS, { staleness: 0 }).nearest).toBeUndefined();
});

test("a limit within the interval of a metric is undecided", () => {
  const latency = { p50: 1e6, p99: 4e6, p999: 9e6, p99Interval: [3e6, 5e6] as [number, number] };
  const row: QuorumRow = {
    ...ROWS[0]!,
    readLatencyNs: latency,
    staleReadFraction: 0.02,
    staleReadInterval: [0.01, 0.03],
  };
  /**
   * Returns whether `row` meets the requirements ("kept"), violates them ("broken") or may do
   * either.
   */
  const findVerdict = (requirements: Parameters<typeof recommendQuorum>[1]) => {
    const { best, nearest } = recommendQuorum([ROWS[8]!, row], requirements);
    if (best !== undefined) return best === row ? "kept" : "other";
    return isUndecided(nearest!, requirements) ? "undecided" : "broken";
  };
  const limits = [2.9e6, 3.9e6, 4.1e6, 5.1e6];
  expect(limits.map((readP99Ns) => findVerdict({ readP99Ns }))).toEqual([
    ...["broken", "undecided", "undecided", "kept"],
  ]);
  const stalenessLimits = [0.009, 0.019, 0.021, 0.031].map((staleness) => ({
    staleness,
    readP99Ns: 5.1e6,
  }));
  expect(stalenessLimits.map(findVerdict)).toEqual(["broken", "undecided", "undecided", "kept"]);
  // A quorum that certainly violates another requirement is not undecided.
  expect(findVerdict({ readP99Ns: 4.1e6, surviveNodes: 3 })).toBe("broken");
  // A staleness of zero requires a guarantee, so measuring no stale reads does not make it
  // undecided.
  const fresh: QuorumRow = { ...row, staleReadFraction: 0, staleReadInterval: [0, 0.01] };
  const { nearest } = recommendQuorum([fresh], { staleness: 0 });
  expect(isUndecided(nearest!, { staleness: 0 })).toBe(false);
});

test("the worse of the measured and the predicted staleness decides", () => {
  const lucky: QuorumRow = { ...ROWS[0]!, staleReadFraction: 0, staleReadInterval: [0, 0.007] };
  const check = (row: QuorumRow, predictedStaleFraction: number, staleness: number) => {
    return recommendQuorum([{ ...row, predictedStaleFraction }], { staleness }).checked[0]!
      .shortfalls;
  };
  const far: QuorumRow = { ...lucky, farFromPrediction: true };
  expect(check(far, 0.3, 0.01)).toEqual([{ kind: "staleness", fraction: 0.3, isPredicted: true }]);
  expect(check(far, 0.3, 0.4)).toEqual([]);
  expect(check(lucky, 0.008, 0.0075)).toEqual([{ kind: "staleness", fraction: 0, atMost: 0.008 }]);
  expect(check(lucky, 0.005, 0.01)).toEqual([]);
  expect(check(ROWS[0]!, 0, 0.01)).toEqual([{ kind: "staleness", fraction: 0.1 }]);
});

test("among quorums with nearly equal latency, the smallest is recommended", () => {
  const createRowWithWriteLatency = (r: number, p50: number): QuorumRow => {
    return {
      ...createRow(r, 2),
      readLatencyNs: { p50: 0, p99: 0, p999: 0 },
      writeLatencyNs: { p50, p99: p50, p999: p50 },
    };
  };
  const large = createRowWithWriteLatency(3, 100);
  const near = createRowWithWriteLatency(2, 104);
  const far = createRowWithWriteLatency(2, 106);
  expect(recommendQuorum([large, near], {})).toMatchObject({ best: near, nearTies: [large] });
  expect(recommendQuorum([large, far], {})).toMatchObject({ best: large, nearTies: [] });
});

const withError = (row: QuorumRow, error: number): QuorumRow => {
  const costProfile = { name: "x", digest: "0", error: { throughput: 0, p50: error, p99: error } };
  return { ...row, costProfile };
};

test.each([
  [0.95, 0, "1 3"],
  [0.05, 0, "3 1"],
  [0.95, 0.5, "1 3"],
  [0.05, 0.5, "3 1"],
])("with a read share of %f and a model error of %f, %s is best", (readShare, error, expected) => {
  // The unweighted sum is lowest where the frequent request waits for all replicas.
  const rows = ROWS.map((row) => {
    const rare = readShare > 0.5 ? "writeLatencyNs" : "readLatencyNs";
    const slower = { ...row[rare], p50: 2 * row[rare].p50 };
    return withError({ ...row, [rare]: slower, readShare }, error);
  });
  const { best } = recommendQuorum(rows, { staleness: 0 });
  expect(`${best!.r} ${best!.w}`).toBe(expected);
});

test("a lead within the errors of the model is a tie, which the fewest replicas win", () => {
  const createTimedRow = (r: number, w: number, p50: number, readShare: number) => {
    const latency = { p50, p99: p50, p999: p50 };
    const row = { ...createRow(r, w), readLatencyNs: latency, writeLatencyNs: latency, readShare };
    return withError(row, 0.1);
  };
  const fastest = createTimedRow(3, 1, 100, 0.95);
  const near = createTimedRow(1, 3, 122, 0.95);
  const far = createTimedRow(1, 3, 123, 0.95);
  expect(recommendQuorum([fastest, near], {})).toMatchObject({ best: near, nearTies: [fastest] });
  expect(recommendQuorum([fastest, far], {})).toMatchObject({ best: fastest, nearTies: [] });
  // A share that differs from a half only by chance leaves the decision to the latency.
  const even = [createTimedRow(1, 3, 110, 0.502), createTimedRow(3, 1, 100, 0.502)];
  expect(recommendQuorum(even, {}).best).toBe(even[1]);
});

test("an overloaded setting is never recommended, nor is one whose requests failed", () => {
  const row = ROWS[0]!;
  const other = ROWS[1]!;
  const findShortfalls = (changed: Partial<QuorumRow>) => {
    const { best, checked } = recommendQuorum([{ ...row, ...changed }, other], {});
    expect(best).toBe(other);
    return checked[0]!.shortfalls;
  };
  expect(findShortfalls({ overloaded: true })).toEqual([{ kind: "overloaded", opsPerSec: 1 }]);
  expect(findShortfalls({ failedRequests: 3 })).toEqual([
    { kind: "overloaded", opsPerSec: 1, failedRequests: 3 },
  ]);
  expect(findShortfalls({ duringLoss: [{ ...row, overloaded: true, of: ["n3"] }] })).toEqual([
    { kind: "overloaded", opsPerSec: 1, without: ["n3"] },
  ]);
});

test("latency limits also apply during a loss", () => {
  const row = { ...ROWS[0]!, duringLoss: [{ ...ROWS[1]!, of: ["n3"] }] };
  expect(recommendQuorum([row], { p99Ns: 3e6 }).checked[0]!.shortfalls).toEqual([
    { kind: "p99", of: "writes", ns: 4e6, without: ["n3"] },
  ]);
});
