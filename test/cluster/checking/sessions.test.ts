import { describe, expect, test } from "vitest";
import { checkSessions, type Guarantee } from "../../../cluster/checking/sessions.ts";
import { parseCompactHistory } from "./compact-history.ts";

/** Counts violations by guarantee. `text` uses the notation that compact-history.ts defines. */
function countViolations(text: string): Partial<Record<Guarantee, number>> {
  const { guarantees } = checkSessions(parseCompactHistory(text));
  const entries = Object.entries(guarantees).filter(([, { violated }]) => violated > 0);
  return Object.fromEntries(entries.map(([name, { violated }]) => [name, violated]));
}

describe("the read-your-writes guarantee", () => {
  test.each([
    ["holds if the session reads its write", "a?put:x=1 a! a?get:x a!=1", {}],
    [
      "is violated if the session misses its write",
      "a?put:x=1 a! a?get:x a!",
      { "read-your-writes": 1 },
    ],
    ["holds if another session misses the write", "a?put:x=1 a! b?get:x b!", {}],
    [
      "holds if a writer that had seen the write overwrote it",
      "a?put:x=1 a!>c b?put:x=2<c b! a?get:x a!=2",
      {},
    ],
    [
      "is violated if a blind write hides the write",
      "a?put:x=1 a! b?put:x=2 b! a?get:x a!=2",
      { "read-your-writes": 1 },
    ],
    ["holds if the write was not acknowledged", "a?put:x=1 a~ b?get:x b!", {}],
    [
      "holds if a session that had seen the write deleted it",
      "a?put:x=1 a!>c b?delete:x<c b! a?get:x a!",
      {},
    ],
    [
      "is violated if the session misses its own delete",
      "a?put:x=1 a!>c a?delete:x<c a! a?get:x a!=1",
      { "read-your-writes": 1 },
    ],
  ])("%s", (_, text, expected) => {
    expect(countViolations(text)).toEqual(expected);
  });
});

describe("the monotonic reads guarantee", () => {
  test.each([
    [
      "holds if a later read returns a newer value",
      "z?put:x=1 z!>c z?put:x=2<c z! a?get:x a!=1 a?get:x a!=2",
      {},
    ],
    [
      "is violated if a later read returns an older value",
      "z?put:x=1 z!>c z?put:x=2<c z! a?get:x a!=2 a?get:x a!=1",
      { "monotonic-reads": 1 },
    ],
    [
      "is violated if a later read loses one of two siblings",
      "z?put:x=1 z! z?put:x=2 z! a?get:x a!=1,2 a?get:x a!=2",
      { "monotonic-reads": 1 },
    ],
    [
      "does not apply to reads of different sessions",
      "z?put:x=1 z!>c z?put:x=2<c z! a?get:x a!=2 b?get:x b!=1",
      {},
    ],
    [
      "is violated once for each read that loses the value",
      "z?put:x=1 z! a?get:x a!=1 a?get:x a! a?get:x a!",
      { "monotonic-reads": 2 },
    ],
  ])("%s", (_, text, expected) => {
    expect(countViolations(text)).toEqual(expected);
  });
});

describe("the monotonic writes guarantee", () => {
  const twoWrites = "z?put:x=0 z! a?get:x a!=0>c a?put:x=1 a! a?put:x=2<c a!";
  test.each([
    ["holds if a read returns both writes", `${twoWrites} b?get:x b!=1,2`, {}],
    [
      "is violated if a read returns only the second write",
      `${twoWrites} b?get:x b!=2`,
      { "monotonic-writes": 1 },
    ],
    ["holds if a read returns only the first write", `${twoWrites} b?get:x b!=0,1`, {}],
    [
      "holds if a later write overwrote both writes",
      `${twoWrites} b?get:x b!=1,2>d b?put:x=3<d b! c?get:x c!=3`,
      {},
    ],
    ["does not apply to writes without a context", "a?put:x=1 a! a?put:x=2 a! b?get:x b!=2", {}],
  ])("%s", (_, text, expected) => {
    expect(countViolations(text)).toEqual(expected);
  });
});

describe("the writes-follow-reads guarantee", () => {
  const staleRead = "z?put:x=1 z!>c z?put:x=2<c z! a?get:x a!=1>d";
  test.each([
    [
      "holds if the write carries the latest context",
      `${staleRead} a?get:x a!=2>e a?put:x=3<e a!`,
      {},
    ],
    [
      "is violated if the write carries an older context",
      `${staleRead} a?get:x a!=2>e a?put:x=3<d a!`,
      { "writes-follow-reads": 1 },
    ],
    ["does not apply to writes without a context", `${staleRead} a?get:x a!=2>e a?put:x=3 a!`, {}],
    [
      "holds if the value read earlier has since been deleted",
      "z?put:x=1 z!>c a?get:x a!=1 z?delete:x<c z! a?get:x a!>e a?put:x=3<e a!",
      {},
    ],
  ])("%s", (_, text, expected) => {
    expect(countViolations(text)).toEqual(expected);
  });
});

test("a session can span several processes", () => {
  const [invoke, ok, ...rest] = parseCompactHistory("a?put:x=1 a! b?get:x b!");
  const events = [invoke!, ok!, ...rest.map((event) => ({ ...event, session: "a" }))];
  expect(checkSessions(events).guarantees["read-your-writes"].violated).toBe(1);
});

test("only claimed guarantees cause violations, but the violations of each are counted", () => {
  const events = parseCompactHistory(
    "a?put:x=1 a! a?get:x a! a?get:x a!=1 a?get:x a!=1 a?get:x a!=1",
  );
  const allClaimed = checkSessions(events);
  expect(allClaimed.violations).toHaveLength(1);
  expect(allClaimed.violations[0]!.message).toBe(
    'read-your-writes: the get on line 3 by a does not reflect the put "1" (line 1) by a',
  );
  const partlyClaimed = checkSessions(events, { claimed: ["monotonic-reads"] });
  expect(partlyClaimed.violations).toEqual([]);
  expect(partlyClaimed.guarantees["read-your-writes"]).toEqual({ checked: 4, violated: 1 });
  expect(checkSessions([]).guarantees["monotonic-reads"]).toEqual({ checked: 0, violated: 0 });
});
