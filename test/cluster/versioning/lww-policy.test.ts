// Tests which version wins under last-write-wins. In a put, `by` is the coordinating node and
// `number` is the client's request number.

import { describe, expect, it } from "vitest";
import { createPolicy } from "../../../cluster/versioning/policy.ts";
import { put, readSiblingTexts } from "./writes.ts";

describe("the last-write-wins policy", () => {
  it("keeps the latest write, whether or not its writer had seen the earlier ones", () => {
    const policy = createPolicy("lww");
    const first = put(policy, undefined, { value: "v1", by: "a", number: 1, nowWallMs: 10 });
    const { context } = policy.read(first);
    const seen = put(policy, first, { value: "v2", context, by: "a", number: 2, nowWallMs: 20 });
    expect(policy.merge(first, seen)).toEqual(seen);
    const blind = put(policy, undefined, { value: "v3", by: "b", number: 3, nowWallMs: 30 });
    const merged = policy.merge(seen, blind);
    expect(readSiblingTexts(policy, merged)).toEqual(["v3"]);
    expect(policy.merge(merged, seen)).toEqual(merged);
    const latest = put(policy, merged, { value: "v4", by: "b", number: 4, nowWallMs: 40 });
    expect(readSiblingTexts(policy, latest)).toEqual(["v4"]);
  });

  it("keeps the value of two events of the same request", () => {
    const policy = createPolicy("lww");
    const atA = put(policy, undefined, { value: "v", by: "a", number: 1 });
    const atB = put(policy, undefined, { value: "v", by: "b", number: 1 });
    expect(readSiblingTexts(policy, policy.merge(atA, atB))).toEqual(["v"]);
  });

  it("orders a write after the version its writer read, even with a slow clock", () => {
    const fast = createPolicy("lww");
    const slow = createPolicy("lww");
    const first = put(fast, undefined, { value: "v1", by: "a", number: 1, nowWallMs: 9000 });
    const { context } = fast.read(first);
    const second = put(slow, undefined, { value: "v2", context, by: "b", number: 2, nowWallMs: 5 });
    expect(readSiblingTexts(fast, fast.merge(first, second))).toEqual(["v2"]);
  });

  it.each(["ab", "ba"])(
    "keeps the later of two writes in the same millisecond, in actor order %s",
    ([firstActor, secondActor]) => {
      const firstPolicy = createPolicy("lww");
      const secondPolicy = createPolicy("lww");
      const first = put(firstPolicy, undefined, {
        value: "v1",
        by: firstActor!,
        number: 1,
        nowWallMs: 10.25,
      });
      const second = put(secondPolicy, undefined, {
        value: "v2",
        by: secondActor!,
        number: 2,
        nowWallMs: 10.75,
      });
      expect(readSiblingTexts(firstPolicy, firstPolicy.merge(first, second))).toEqual(["v2"]);
    },
  );

  it("lets a write without a context replace a version from a fast clock", () => {
    const fast = createPolicy("lww");
    const slow = createPolicy("lww");
    const first = put(fast, undefined, { value: "v1", by: "a", number: 1, nowWallMs: 9000 });
    const second = put(slow, first, { value: "v2", by: "b", number: 2, nowWallMs: 5 });
    expect(readSiblingTexts(fast, fast.merge(first, second))).toEqual(["v2"]);
  });

  it("breaks a timestamp tie by actor, in either merge order", () => {
    const policyA = createPolicy("lww");
    const policyB = createPolicy("lww");
    const atA = put(policyA, undefined, { value: "z", by: "a", number: 1 });
    const atB = put(policyB, undefined, { value: "y", by: "b", number: 2 });
    expect(readSiblingTexts(policyA, policyA.merge(atA, atB))).toEqual(["y"]);
    expect(readSiblingTexts(policyA, policyA.merge(atB, atA))).toEqual(["y"]);
  });

  it("orders a write after a version from the future, and keeps its own clock", () => {
    const ahead = createPolicy("lww");
    const policy = createPolicy("lww", { maxDriftMs: 500 });
    const set = put(ahead, undefined, { value: "v", by: "a", number: 1, nowWallMs: 5000 });
    const { context } = ahead.read(set);
    policy.admit(set, 4499);
    const later = put(policy, undefined, {
      value: "w",
      context,
      by: "b",
      number: 2,
      nowWallMs: 4499,
    });
    expect(policy.read(later).context).toMatchObject({ timeMs: 5000, timeCounter: 4499 });
    const other = put(policy, undefined, { value: "x", by: "b", number: 3, nowWallMs: 4499 });
    expect(policy.read(other).context.timeMs).toBe(4499);
  });
});
