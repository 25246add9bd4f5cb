// The test vectors of the reference implementation of dotted version vector sets
// (ricardobcl/Dotted-Version-Vectors, dvvset.erl), with its variable names. A set is written as its
// entries, each [actor, counter, values] (see notation.ts).

import { describe, expect, it } from "vitest";
import {
  compareSets,
  countLiveVersions,
  DvvEntry,
  type DvvSet,
  EMPTY_SET,
  event,
  type LessOrEqual,
  last,
  lww,
  sync,
  update,
} from "../../../cluster/versioning/dvv-set.ts";
import { actor, decodeVersionText, set, toSetNotation, version } from "./notation.ts";

/** Returns the vector clock of a set, without its values. */
const join = ({ entries }: DvvSet) =>
  entries.map((entry) => new DvvEntry(entry, entry.counter, []));

const byNumber: LessOrEqual = (a, _aBy, b) =>
  Number(decodeVersionText(a)) <= Number(decodeVersionText(b));
const bySecondField: LessOrEqual = (a, _aBy, b) =>
  parseSecondField(decodeVersionText(a)) <= parseSecondField(decodeVersionText(b));
const parseSecondField = (text: string) => Number(text.split(",")[1]);

const X = set([
  ["a", 4, ["5", "2"]],
  ["b", 1, []],
  ["c", 1, ["3"]],
]);

describe("dotted version vector sets", () => {
  it("updates advance the version vector of a set", () => {
    const A1 = update([], version("v1"), EMPTY_SET, actor("a"));
    const B1 = update(join(A1), version("v2"), A1, actor("b"));
    const toClock = (dvvSet: DvvSet) => join(dvvSet).map(({ node, counter }) => [node, counter]);
    expect(toClock(A1)).toEqual([["a", 1]]);
    expect(toClock(B1)).toEqual([
      ["a", 1],
      ["b", 1],
    ]);
  });

  it("update replaces the values that the context covers, and keeps the others", () => {
    const A0 = update([], version("v1"), EMPTY_SET, actor("a"));
    const A1 = update(join(A0), version("v2"), A0, actor("a"));
    const A2 = update(join(A1), version("v3"), A1, actor("b"));
    const A3 = update(join(A0), version("v4"), A1, actor("b"));
    const A4 = update(join(A0), version("v5"), A1, actor("a"));
    expect(toSetNotation(A0)).toEqual([["a", 1, ["v1"]]]);
    expect(toSetNotation(A1)).toEqual([["a", 2, ["v2"]]]);
    expect(toSetNotation(A2)).toEqual([
      ["a", 2, []],
      ["b", 1, ["v3"]],
    ]);
    expect(toSetNotation(A3)).toEqual([
      ["a", 2, ["v2"]],
      ["b", 1, ["v4"]],
    ]);
    expect(toSetNotation(A4)).toEqual([["a", 3, ["v5", "v2"]]]);
  });

  it("sync merges two sets to the same result in either order", () => {
    const expectSync = (a: DvvSet, b: DvvSet, expected: unknown) => {
      expect(toSetNotation(sync(a, b))).toEqual(expected);
      expect(toSetNotation(sync(b, a))).toEqual(expected);
    };
    const A = set([["a", 1, ["v1"]]]);
    const A1 = set([["a", 2, ["v2"]]]);
    const A3 = update(join(A1), version("v3"), EMPTY_SET, actor("b"));
    const A4 = update(join(A1), version("v3"), EMPTY_SET, actor("c"));
    const older: LessOrEqual = (a, _aBy, b) => decodeVersionText(a) > decodeVersionText(b);
    expectSync(set([["a", 1, []]]), set([["a", 2, ["v2", "v1"]]]), [["a", 2, ["v2"]]]);
    expectSync(A4, A3, [
      ["a", 2, []],
      ["b", 1, ["v3"]],
      ["c", 1, ["v3"]],
    ]);
    expectSync(set([["x", 1, []]]), A, [
      ["a", 1, ["v1"]],
      ["x", 1, []],
    ]);
    expectSync(A, set([["b", 1, ["v2"]]]), [
      ["a", 1, ["v1"]],
      ["b", 1, ["v2"]],
    ]);
    expect(toSetNotation(lww(older, A4))).toEqual(toSetNotation(sync(A4, lww(older, A4))));
  });

  it("update keeps a concurrent value of the same actor as a sibling", () => {
    const A0 = update([], version("v1"), EMPTY_SET, actor("a"));
    const A1 = update([], version("v2"), A0, actor("a"));
    const A2 = update(set([["a", 1, []]]).entries, version("v3"), A1, actor("a"));
    expect(toSetNotation(A0)).toEqual([["a", 1, ["v1"]]]);
    expect(toSetNotation(A1)).toEqual([["a", 2, ["v2", "v1"]]]);
    expect(toSetNotation(A2)).toEqual([["a", 3, ["v3", "v2"]]]);
  });

  it("event increments the actor's counter and adds the value", () => {
    const A = set([["a", 1, ["v1"]]]).entries;
    const withEvent = (name: string) =>
      toSetNotation({ entries: event(A, actor(name), version("v2")) });
    expect(withEvent("a")).toEqual([["a", 2, ["v2", "v1"]]]);
    expect(withEvent("b")).toEqual([
      ["a", 1, ["v1"]],
      ["b", 1, ["v2"]],
    ]);
  });

  it("last returns the winning value, and lww keeps only that value", () => {
    const Z = set([
      ["a", 4, ["5", "2"]],
      ["b", 1, ["1"]],
    ]);
    expect(decodeVersionText(last(byNumber, X)!)).toBe("5");
    expect(last(byNumber, EMPTY_SET)).toBe(undefined);
    expect(toSetNotation(lww(byNumber, X))).toEqual([
      ["a", 4, ["5"]],
      ["b", 1, []],
      ["c", 1, []],
    ]);
    expect(toSetNotation(lww(byNumber, Z))).toEqual([
      ["a", 4, ["5"]],
      ["b", 1, []],
    ]);
    const A = set([
      ["a", 4, ["5,1002345", "7,1002340"]],
      ["b", 1, ["4,1001340"]],
    ]);
    expect(toSetNotation(lww(bySecondField, A))).toEqual([
      ["a", 4, ["5,1002345"]],
      ["b", 1, []],
    ]);
  });

  it("compareSets orders a set before another only if it is strictly older", () => {
    // The first actor in the vectors is the list [a], which Erlang sorts after all atoms.
    const A = update([], version("v1"), EMPTY_SET, actor("~a"));
    const B = update(join(A), version("v2"), EMPTY_SET, actor("a"));
    const B2 = update(join(A), version("v2"), EMPTY_SET, actor("b"));
    const B3 = update(join(A), version("v2"), EMPTY_SET, actor("z"));
    const C = update(join(B), version("v3"), A, actor("c"));
    const D = update(join(C), version("v4"), B2, actor("d"));
    const sets = { A, B, B2, B3, C, D } as const;
    type Name = keyof typeof sets;
    const isBefore = (names: string) => {
      const [a, b] = names.split("<") as [Name, Name];
      return compareSets(sets[a], sets[b]) === "before";
    };
    const toCases = (list: string, isExpected: boolean) =>
      list.split(" ").map((pair) => [pair, isExpected] as const);
    const cases = [
      ...toCases("A<B A<C B<C B<D B2<D A<D", true),
      ...toCases("B2<C B<B2 B2<B A<A C<C D<B2 B3<D", false),
    ];
    for (const [pair, isExpected] of cases) expect(isBefore(pair), pair).toBe(isExpected);
  });

  it("equality ignores the values, and the size counts the live versions", () => {
    const A = set([
      ["a", 4, ["v5", "v0"]],
      ["b", 0, []],
      ["c", 1, ["v3"]],
    ]);
    const B = set([
      ["a", 4, ["v555", "v0"]],
      ["b", 0, []],
      ["c", 1, ["v3"]],
    ]);
    const C = set([
      ["a", 4, ["v5", "v0"]],
      ["b", 0, []],
    ]);
    expect(compareSets(A, B)).toBe("equal");
    expect(compareSets(B, A)).toBe("equal");
    expect(compareSets(A, C)).not.toBe("equal");
    expect(compareSets(B, C)).not.toBe("equal");
    const D = set([
      ["a", 4, ["v5", "v0"]],
      ["b", 0, []],
      ["c", 1, ["v3"]],
    ]);
    expect(countLiveVersions(D)).toBe(3);
  });
});
