// Goal: the summary shows a store's promised consistency next to what was observed, and reports a
// violation only if a promise was broken.
//
// The promise "fresh" means that reads see all acknowledged writes. `gone` counts the acknowledged
// writes that the store lost, `goneEarlier` the lost writes from before the measurement, and
// `unread` the records that could not be read at the end. `ownWritesMissed` and `readsGoneBack`
// count violations of read-your-writes and of monotonic reads. `writesMissed` counts the
// acknowledged writes that a later read did not see, and `keepsWrites` is the promise never to lose
// an acknowledged write.

import { expect, test } from "vitest";
import type { Staleness } from "../../../../reports/model/result.ts";
import { summariseConsistency } from "../../../../reports/text/quorum/consistency-summary.ts";
import { makeResult, makeRow } from "../../fixture.ts";
import { listNoteTexts } from "../../list-note-texts.ts";

const NO_ANOMALIES: Staleness = {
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

function summariseRun(staleness: Partial<Staleness>) {
  const [summary] = summariseConsistency(
    makeResult([makeRow({ over: { staleness: { ...NO_ANOMALIES, ...staleness } } })]),
  );
  return summary;
}

test("a promise that was kept is not reported as violated", () => {
  const linearizable = { verdict: true, operations: 3000, keys: 10 };
  expect(summariseRun({ promise: "linearizable", linearizable })?.text).toBe(
    "Promised: reads and writes are linearizable under any failure. Observed: " +
      "none of 1,000 acknowledged writes lost, none of 2,000 reads stale; the 3,000 " +
      "operations on 10 records are linearizable.",
  );
});

test("a violated promise is reported with the operations that show it", () => {
  const linearizable = { verdict: false, operations: 3, keys: 1, example: ["a", "b"] };
  const summary = summariseRun({ promise: "linearizable", linearizable, staleReads: 7 });
  expect(summary?.text).toMatch(/Violated: .*7 of 2,000 reads stale; .* are not linearizable\.$/);
  expect(summary?.example).toEqual(["a", "b"]);
  expect(summariseRun({ promise: "fresh", staleReads: 1 })?.text).toMatch("Violated: ");
});

test("a stale read or lost write is a violation even if the checked keys linearize", () => {
  const linearizable = { verdict: true, operations: 3000, keys: 10 };
  for (const observed of [{ staleReads: 1 }, { gone: 1 }]) {
    const summary = summariseRun({ promise: "linearizable", linearizable, ...observed });
    expect(summary?.text).toMatch("Violated: ");
  }
});

test("records that could not be read at the end are reported", () => {
  expect(summariseRun({ promise: "fresh until failover", unread: 20 })?.text).toMatch(
    "none of 2,000 reads stale, 20 records that could not be read at the end.",
  );
});

test("lost records of the load phase are not reported as overwritten updates", () => {
  const summary = summariseRun({ promise: "fresh", lostUpdates: 9, goneEarlier: 9 });
  expect(summary?.text).toMatch(/Violated: .* reads stale, 9 writes from before .* also lost\.$/);
});

test("an anomaly that the store's promise allows is not a violation", () => {
  // Two reads concurrent with a write may see it in either order, and neither is stale.
  const linearizable = { verdict: false, operations: 3, keys: 1 };
  expect(summariseRun({ promise: "fresh", linearizable })?.text).toMatch("Observed: ");
  expect(summariseRun({ promise: "eventual", staleReads: 7, gone: 2 })?.text).toMatch(
    "Observed: 2 of ",
  );
  expect(summariseRun({ promise: "fresh until failover", gone: 2 })?.text).toMatch(
    "Observed: 2 of ",
  );
});

test("the promise to lose no write is checked separately from the promise about reads", () => {
  const old = summariseRun({ promise: "eventual", keepsWrites: true, staleReads: 7 });
  expect(old?.text).toMatch(
    /^Promised: no acknowledged write is lost, but reads may be .* Observed: /,
  );
  for (const lost of [{ gone: 1 }, { goneEarlier: 1 }]) {
    const summary = summariseRun({ promise: "fresh until failover", keepsWrites: true, ...lost });
    expect(summary?.text).toMatch(
      /^Promised: no acknowledged write is lost, and reads .* Violated: /,
    );
  }
});

test("a cluster without a promise is listed only if it lost a write", () => {
  expect(summariseRun({ staleReads: 7 })).toBeUndefined();
  expect(summariseRun({ gone: 1, goneExample: ["it was there"] })).toMatchObject({
    text: expect.stringMatching(/^Observed: 1 of /),
    example: ["it was there"],
  });
});

test("runs that differ in a setting have distinct names in summaries and warnings", () => {
  const staleness: Staleness = { ...NO_ANOMALIES, promise: "fresh" };
  const runs = ["calm", "killed"].map((faults) => {
    return makeRow({
      over: { staleness, factors: { faults, r: 1 }, steady: false, unsteady: ["rate"] },
    });
  });
  const result = makeResult(runs);
  const names = ["calm", "killed"].map((each) => `hashlog faults ${each} workloada run 1`);
  expect(summariseConsistency(result).map(({ name }) => name)).toEqual(names);
  const warnings = listNoteTexts([result], ["here"]).join(" ");
  for (const name of names) expect(warnings).toContain(name);
});

test("isSound is true only if nothing was lost, stale, unreadable or non-linearizable", () => {
  expect(summariseRun({ promise: "eventual" })?.isSound).toBe(true);
  for (const observed of [{ staleReads: 1 }, { gone: 1 }, { goneEarlier: 1 }, { unread: 1 }]) {
    expect(summariseRun({ promise: "eventual", ...observed })?.isSound).toBe(false);
  }
  const linearizable = { verdict: false, operations: 3, keys: 1 };
  expect(summariseRun({ promise: "linearizable", linearizable })?.isSound).toBe(false);
});
