import { describe, expect, test } from "vitest";
import { buildCausalHistory } from "../../../cluster/checking/causality.ts";
import { parseCompactHistory } from "./compact-history.ts";

/**
 * Maps each value written to key x to the values in its causal past, ending with the value itself.
 * `text` is a history in the notation that compact-history.ts defines.
 */
function computePasts(text: string): Record<string, string[]> {
  const { writes } = buildCausalHistory(parseCompactHistory(text)).get("x")!;
  const entries = writes.map(({ value, past }) => {
    return [value ?? "delete", [...past.ids()].map((id) => writes[id]!.value ?? "delete")];
  });
  return Object.fromEntries(entries);
}

test("a write without a context has only itself in its past", () => {
  expect(computePasts("a?put:x=1 a! a?get:x a!=1>c a?put:x=2 a!")).toEqual({ 1: ["1"], 2: ["2"] });
});

test("a context covers the returned values and their causal pasts", () => {
  const text = "a?put:x=1 a! b?put:x=2 b! a?get:x a!=1,2>c a?put:x=3<c a!>d b?put:x=4<d b!";
  expect(computePasts(text)).toMatchObject({ 3: ["1", "2", "3"], 4: ["1", "2", "3", "4"] });
});

test("the context returned by a put covers the put and its past, but not other siblings", () => {
  const text = "a?put:x=1 a! b?put:x=2 b!>c b?put:x=3<c b!";
  expect(computePasts(text)).toMatchObject({ 3: ["2", "3"] });
});

test("a reused context name resolves to the session's own context, if it has one", () => {
  const writes = "a?put:x=1 a! a?put:x=2 a!";
  // Sessions b and c each receive a context named c. Session d does not, so it gets their union.
  const reads = "b?get:x b!=1,2>c c?get:x c!=1>c";
  const found = computePasts(`${writes} ${reads} c?put:x=3<c c! b?put:x=4<c b! d?put:x=5<c d!`);
  expect(found).toMatchObject({ 3: ["1", "3"], 4: ["1", "2", "4"], 5: ["1", "2", "5"] });
});

test("a cas has its expected value in its past, and a failed write is in no past", () => {
  const text = "a?put:x=1 a! b?put:x=9 b- a?cas:x=1,2 a! c?put:x=3 c~ c?get:y c!";
  expect(() => computePasts(text)).toThrow(
    expect.objectContaining({ code: "HISTORY_BUSY", line: 9 }),
  );
  expect(computePasts(text.replace(" c?get:y c!", ""))).toEqual({
    1: ["1"],
    2: ["1", "2"],
    3: ["3"],
  });
});

test("the same context name on different keys denotes different contexts", () => {
  const text = "a?put:x=1 a!>c a?put:y=2 a!>c a?put:x=3<c a!";
  expect(computePasts(text)).toEqual({ 1: ["1"], 3: ["1", "3"] });
});

describe("building a causal history rejects", () => {
  test.each([
    ["a context that no response returned", "a?put:x=1<c a!", "HISTORY_VALUE", 1],
    ["a context of another key", "a?put:y=1 a!>c a?put:x=1<c a!", "HISTORY_VALUE", 3],
    ["a value that is written twice", "a?put:x=1 a! b?put:x=1 b!", "HISTORY_VALUE", 3],
    ["a put without a value", "a?put:x a!", "HISTORY_VALUE", 1],
    ["a completion without an invocation", "a?put:x=1 a! a!", "HISTORY_COMPLETION", 3],
  ])("%s", (_, text, code, line) => {
    expect(() => buildCausalHistory(parseCompactHistory(text))).toThrow(
      expect.objectContaining({ code, line }),
    );
  });
});

test("a history built without pasts has the same operations, which share one empty past", () => {
  const text = "a?put:x=1 a! a?get:x a!=1>c b?cas:x=1,2 b! a?put:x=3<c a! a?get:x a!=2,3>d";
  const withPasts = buildCausalHistory(parseCompactHistory(text)).get("x")!;
  const withoutPasts = buildCausalHistory(parseCompactHistory(text), "without pasts").get("x")!;
  const omitPasts = ({ writes, reads }: typeof withPasts) => ({
    writes: writes.map(({ past, ...rest }) => rest),
    reads: reads.map(({ past, writes: of, ...rest }) => ({
      ...rest,
      of: of.map((write) => write?.id),
    })),
  });
  expect(omitPasts(withoutPasts)).toEqual(omitPasts(withPasts));
  const allPasts = [...withoutPasts.writes, ...withoutPasts.reads].map(({ past }) => past);
  expect(new Set(allPasts).size).toBe(1);
  expect([...allPasts[0]!.ids()]).toEqual([]);
});
