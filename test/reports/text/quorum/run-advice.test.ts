import { expect, test } from "vitest";
import type { Row } from "../../../../reports/model/result.ts";
import { listRunAdvice } from "../../../../reports/text/quorum/run-advice.ts";
import { makeResult, makeRow } from "../../fixture.ts";

/** The measured runs of one quorum configuration. */
interface Setting {
  /** The median latency of each run, in microseconds. */
  readonly micros: readonly number[];
  /** The number of stale reads among 10,000 in each run. If set, the setting uses R = W = 1. */
  readonly stale?: readonly number[];
  /** Overrides for the row of the setting's last run. */
  readonly last?: Partial<Row>;
}

function getAdvice(settings: Readonly<Record<string, Setting>>, all: Partial<Row> = {}): string {
  const rows = Object.entries(settings).flatMap(([engine, { micros, stale, last }]) => {
    return micros.map((us, i) => {
      const count = stale === undefined ? 2 : 1;
      const staleReads = stale?.[i] ?? 0;
      const staleness = { reads: 10_000, staleReads, interval: [0, 1], lostUpdates: 0 };
      const row = makeRow({ medianNs: 1000 * us, intervals: 2 });
      const cluster = { nodes: 3, n: 3, r: count, w: count };
      const over = i === micros.length - 1 ? last : {};
      return { ...row, engine, run: i + 1, cluster, staleness, ...all, ...over } as Row;
    });
  });
  return listRunAdvice(makeResult(rows, { finishedAt: "2026-01-31T12:00:03.000Z" })).at(-1)!;
}

test("a setting is recommended if it is significantly faster than all others", () => {
  expect(
    getAdvice({ slow: { micros: [200, 204, 198] }, fast: { micros: [100, 99, 102] } }),
  ).toMatch(
    /: Recommended: fast; .* 0\.5\d* times that of slow \(95 % interval: 0\.4\d* to 0\.5\d*\)\. /,
  );
});

test("a setting is not recommended for being faster without hints", () => {
  const cluster = { nodes: 3, n: 3, r: 2, w: 2, conflicts: "dvv", hints: false } as const;
  const advice = getAdvice({ on: { micros: [200] }, off: { micros: [100], last: { cluster } } });
  expect(advice).toContain("no setting is recommended by latency");
});

test("a lead within the noise is inconclusive, and states the runs needed to decide", () => {
  const advice = getAdvice({
    one: { micros: [100, 115, 90] },
    two: { micros: [112, 104, 108] },
    slow: { micros: [900, 910, 890] },
  });
  expect(advice).toMatch(/inconclusive between one \(.*\) and two \(.*\): about \d+ runs of each/);
  expect(advice).not.toMatch(/Recommended|slow/);
});

test("equal settings are equivalent, and neither is recommended", () => {
  const advice = getAdvice({ one: { micros: [100, 101, 99] }, two: { micros: [101, 101, 100] } });
  expect(advice).toMatch(/shared by one .* and two .*, which are equivalent \(within 5 %\)/);
  expect(advice).not.toContain("Recommended");
});

test("a single run per setting is inconclusive", () => {
  expect(getAdvice({ one: { micros: [100] }, two: { micros: [200] } })).toMatch(
    /inconclusive between .*: more runs are needed/,
  );
});

test("a recommendation says what the loss of a node does", () => {
  const cluster = { nodes: 3, n: 3, r: 3, w: 1, conflicts: "lww" };
  const stale = { micros: [50], stale: [5] };
  expect(getAdvice({ stale, all: { micros: [100], last: { cluster } } })).toMatch(
    /Recommended: all r3 lww, .* it still serves writes, but reads fail\. It can lose acknowledged/,
  );
});

test("an overloaded setting is excluded", () => {
  const loop = { kind: "open", arrivals: "constant", ratePerSec: 100, clients: 1, invalid: false };
  const growing = { opsPerSec: 1, loop: { ...loop, backlog: "growing" } } as Partial<Row>;
  const settings = { behind: { micros: [10], last: growing }, steady: { micros: [100] } };
  expect(getAdvice(settings, { loop } as Partial<Row>)).toMatch(
    /Recommended: steady, .* Not compared: behind \(overloaded\)\.$/,
  );
});

test.each([
  [{ errors: 7 }, "7 operations failed"],
  [{ failure: "it crashed" }, "run 3 failed: it crashed"],
])("a setting with an unusable run is excluded: %j", (last, reason) => {
  const advice = getAdvice({
    broken: { micros: [10, 10, 10], last },
    fast: { micros: [100, 99, 102] },
    slow: { micros: [200, 204, 198] },
  });
  expect(advice).toContain("Recommended: fast; ");
  expect(advice).toContain(`Not compared: broken (${reason}).`);
});

test("if all settings are stale, one is called freshest only with a significant lead", () => {
  const micros = [100, 100, 100];
  const one = { micros, stale: [500, 620, 410] };
  expect(getAdvice({ one, two: { micros, stale: [560, 480, 590] } })).toMatch(
    /allows stale reads, and the lowest stale fraction is inconclusive between one .* and two/,
  );
  expect(getAdvice({ one, two: { micros, stale: [4000, 4300, 3900] } })).toMatch(
    /allows stale reads; one has the fewest, at 5\.10 % \(measured\)\.$/,
  );
});

test("the model's error is given as the reason only for the settings within it", () => {
  const costProfile = { name: "x", digest: "1a", error: { throughput: 0.1, p50: 0.1, p99: 0.1 } };
  const cluster = { nodes: 3, n: 3, r: 2, w: 2, conflicts: "lww", costProfile };
  const settings = { one: { micros: [100] }, near: { micros: [102] }, far: { micros: [200] } };
  expect(getAdvice(settings, { target: "sim", cluster })).toMatch(
    /: against near, the difference is within the model's error; against far, more runs are needed/,
  );
});
