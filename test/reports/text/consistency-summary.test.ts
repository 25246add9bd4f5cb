// Goal: what a store promised stands beside what was seen, and only a broken promise is called so.

import { expect, test } from "vitest";
import type { Staleness } from "../../../reports/model/result.ts";
import { summariseConsistency } from "../../../reports/text/consistency-summary.ts";
import { listReportWarnings } from "../../../reports/text/warnings.ts";
import { makeResult, makeRow } from "../fixture.ts";

const SEEN: Staleness = {
  reads: 2000,
  staleReads: 0,
  interval: [0, 0.002],
  versionsBehindMax: 0,
  writes: 1000,
  writesMissed: 0,
  lostUpdates: 0,
  gone: 0,
  ownWritesMissed: 0,
  readsGoneBack: 0,
};

function judged(staleness: Partial<Staleness>) {
  const [one] = summariseConsistency(
    makeResult([makeRow({ over: { staleness: { ...SEEN, ...staleness } } })]),
  );
  return one;
}

test("a promise that was kept is not called broken", () => {
  const linearizable = { verdict: true, operations: 3000, keys: 10 };
  expect(judged({ promise: "linearizable", linearizable })?.text).toBe(
    "Promised: reads and writes are linearizable, whatever fails. Seen: none of 1,000 " +
      "acknowledged writes gone at the end, none of 2,000 reads stale; the 3,000 operations on " +
      "10 records are linearizable.",
  );
});

test("one that was broken is, with the operations that show it", () => {
  const linearizable = { verdict: false, operations: 3, keys: 1, example: ["a", "b"] };
  const one = judged({ promise: "linearizable", linearizable, staleReads: 7 });
  expect(one?.text).toMatch(/Broken: .*7 of 2,000 reads stale; .* are not linearizable\.$/);
  expect(one?.example).toEqual(["a", "b"]);
  expect(judged({ promise: "fresh", staleReads: 1 })?.text).toMatch("Broken: ");
});

test("a stale read breaks a promise too when the judged records have none", () => {
  const linearizable = { verdict: true, operations: 3000, keys: 10 };
  for (const seen of [{ staleReads: 1 }, { gone: 1 }]) {
    const one = judged({ promise: "linearizable", linearizable, ...seen });
    expect(one?.text).toMatch("Broken: ");
  }
});

test("records that could not be read are told beside what is gone", () => {
  expect(judged({ promise: "fresh until failover", unread: 20 })?.text).toMatch(
    "none of 2,000 reads stale, 20 records that could not be read at the end.",
  );
});

test("records of the load that are gone were not undone by clients", () => {
  const one = judged({ promise: "fresh", lostUpdates: 9, goneEarlier: 9 });
  expect(one?.text).toMatch(/Broken: .* reads stale, 9 writes from before .* gone too\.$/);
});

test("nobody breaks what was never promised", () => {
  // Two reads beside a write may come in either order, and both are fresh.
  const linearizable = { verdict: false, operations: 3, keys: 1 };
  expect(judged({ promise: "fresh", linearizable })?.text).toMatch("Seen: ");
  expect(judged({ promise: "eventual", staleReads: 7, gone: 2 })?.text).toMatch("Seen: 2 of ");
  expect(judged({ promise: "fresh until failover", gone: 2 })?.text).toMatch("Seen: 2 of ");
});

test("who reads may be promised less than who writes", () => {
  const old = judged({ promise: "eventual", keepsWrites: true, staleReads: 7 });
  expect(old?.text).toMatch(/^Promised: no acknowledged write is lost, but reads may be .* Seen: /);
  for (const lost of [{ gone: 1 }, { goneEarlier: 1 }]) {
    const one = judged({ promise: "fresh until failover", keepsWrites: true, ...lost });
    expect(one?.text).toMatch(/^Promised: no acknowledged write is lost, and reads .* Broken: /);
  }
});

test("a cluster whose quorums decide is there only if a write is gone", () => {
  expect(judged({ staleReads: 7 })).toBeUndefined();
  expect(judged({ gone: 1, goneExample: ["it was there"] })).toMatchObject({
    text: expect.stringMatching(/^Seen: 1 of /),
    example: ["it was there"],
  });
});

test("runs that differ in a setting have different names, here and in warnings", () => {
  const staleness: Staleness = { ...SEEN, promise: "fresh" };
  const runs = ["calm", "killed"].map((faults) => {
    return makeRow({
      over: { staleness, factors: { faults, r: 1 }, steady: false, unsteady: ["rate"] },
    });
  });
  const result = makeResult(runs);
  const names = ["calm", "killed"].map((each) => `hashlog workloada run 1, faults ${each}`);
  expect(summariseConsistency(result).map(({ name }) => name)).toEqual(names);
  const warnings = listReportWarnings([result], ["here"]).join(" ");
  for (const name of names) expect(warnings).toContain(name);
});

test("a run is sound if nothing was lost, stale or unread", () => {
  expect(judged({ promise: "eventual" })?.isSound).toBe(true);
  for (const seen of [{ staleReads: 1 }, { gone: 1 }, { goneEarlier: 1 }, { unread: 1 }]) {
    expect(judged({ promise: "eventual", ...seen })?.isSound).toBe(false);
  }
  const linearizable = { verdict: false, operations: 3, keys: 1 };
  expect(judged({ promise: "linearizable", linearizable })?.isSound).toBe(false);
});
