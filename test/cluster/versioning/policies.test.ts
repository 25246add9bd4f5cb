// Tests each conflict policy on scenarios with a known correct result. In a put, `by` is the
// coordinating node and `number` is the client's request number.

import { describe, expect, it } from "vitest";
import {
  compareSets,
  type DvvSet,
  EMPTY_SET,
  type Version,
  VersionState,
} from "../../../cluster/versioning/dvv-set.ts";
import { VersioningError } from "../../../cluster/versioning/errors.ts";
import {
  type ConflictPolicy,
  createPolicy,
  type PolicyName,
} from "../../../cluster/versioning/policy.ts";
import { decodeVersionText } from "./notation.ts";
import { put, readSiblingTexts } from "./writes.ts";

const POLICY_NAMES: readonly PolicyName[] = ["dvv", "vector-clock", "lww"];
const encoder = new TextEncoder();

/**
 * Two clients alternate in writing the numbers 0 to 98. Each write holds the union of the siblings
 * that the client last saw, plus one new number.
 */
function runInterleavedWriters(policy: ConflictPolicy): {
  siblings: readonly Version[];
  union: Set<number>;
} {
  let set: DvvSet = EMPTY_SET;
  const seen = [EMPTY_SET, EMPTY_SET];
  const listNumbers = (versions: DvvSet) =>
    policy
      .read(versions)
      .siblings.flatMap((sibling) => decodeVersionText(sibling).split(",").map(Number));
  const numbers = [0, 1, ...Array.from({ length: 97 }, (_, i) => 98 - i)];
  for (const number of numbers) {
    const clientIndex = number % 2;
    const value = [...new Set([...listNumbers(seen[clientIndex]!), number])].join();
    const { context } = policy.read(seen[clientIndex]!);
    const client = clientIndex + 1;
    set = put(policy, set, { value, context, by: "a", number, client, nowWallMs: number });
    seen[clientIndex] = set;
  }
  return { siblings: policy.read(set).siblings, union: new Set(listNumbers(set)) };
}

describe("sibling explosion", () => {
  const all = new Set(Array.from({ length: 99 }, (_, i) => i));

  it("dvv ends with exactly two siblings, which contain every number", () => {
    const { siblings, union } = runInterleavedWriters(createPolicy("dvv"));
    expect(siblings.length).toBe(2);
    expect(union).toEqual(all);
  });

  it("vector-clock ends with 99 siblings, one for every value written", () => {
    const { siblings, union } = runInterleavedWriters(createPolicy("vector-clock"));
    expect(siblings.length).toBe(99);
    expect(union).toEqual(all);
  });

  it("lww ends with one version, and has lost some numbers", () => {
    const policy = createPolicy("lww");
    const { siblings, union } = runInterleavedWriters(policy);
    expect(siblings.length).toBe(1);
    expect(union.size).toBeLessThan(99);
  });
});

describe.each(POLICY_NAMES)("%s", (name) => {
  it("reuses an incoming set that dominates the local one, after any number of writes", () => {
    const policy = createPolicy(name);
    let local = put(policy, undefined, { value: "v", by: "a", number: 1 });
    for (let number = 2; number <= 20; number++) {
      const { context } = policy.read(local);
      const by = "abc"[(number * 5) % 3]!;
      const written = put(policy, local, { value: "v", context, by, number });
      const received = policy.decode(policy.encode(written));
      expect(policy.merge(local, received).entries).toBe(received.entries);
      local = written;
    }
  });

  it("stores a delete as a tombstone, which a later write replaces", () => {
    const policy = createPolicy(name);
    const first = put(policy, undefined, { value: "v", by: "a", number: 1 });
    const { context } = policy.read(first);
    const deleted = put(policy, first, { context, by: "a", number: 2 });
    expect(policy.read(deleted).siblings.map(({ state }) => state)).toEqual([
      VersionState.tombstone,
    ]);
    const again = policy.read(deleted).context;
    const written = put(policy, deleted, { value: "", context: again, by: "b", number: 3 });
    expect(policy.read(written).siblings.map(({ state }) => state)).toEqual([VersionState.value]);
    expect(compareSets(first, written)).toBe("before");
    expect(policy.merge(written, first)).toEqual(written);
  });

  it("creates no new event for a retried request, even if it was overwritten", () => {
    const policy = createPolicy(name);
    const first = put(policy, undefined, { value: "v1", by: "a", number: 1 });
    expect(put(policy, first, { value: "v1", by: "a", number: 1 })).toBe(first);
    const { context } = policy.read(first);
    const second = put(policy, first, { value: "v2", context, by: "a", number: 2 });
    const actor = { node: "a", epoch: 1 };
    const retry = { request: { client: 1, number: 1 }, actor, nowWallMs: 9000 };
    expect(policy.update(second, retry)).toMatchObject({ outcome: "duplicate", set: second });
  });

  it("rejects sets encoded by the other policies", () => {
    const policy = createPolicy(name);
    for (const other of POLICY_NAMES.filter((each) => each !== name)) {
      const set = put(createPolicy(other), undefined, { value: "v", by: "a", number: 1 });
      expect(() => policy.decode(createPolicy(other).encode(set))).toThrow(VersioningError);
    }
  });
});

describe.each(["dvv", "vector-clock"] as const)("%s", (name) => {
  it("refuses a write without a context at the sibling limit, but still merges", () => {
    const policy = createPolicy(name, { siblingsMax: 2 });
    let here: DvvSet = EMPTY_SET;
    let there: DvvSet = EMPTY_SET;
    for (const number of [1, 2]) {
      here = put(policy, here, { value: `h${number}`, by: "a", number });
      there = put(policy, there, { value: `t${number}`, by: "b", number: number + 10 });
    }
    const write = { request: { client: 1, number: 9 }, actor: { node: "a", epoch: 1 } };
    const refused = policy.update(here, { ...write, value: encoder.encode("x"), nowWallMs: 0 });
    expect(refused).toEqual({ outcome: "refused" });
    const merged = policy.merge(here, there);
    expect(readSiblingTexts(policy, merged)).toEqual(["h1", "h2", "t1", "t2"]);
    const { context } = policy.read(merged);
    const resolved = put(policy, merged, { value: "r", context, by: "a", number: 20 });
    expect(readSiblingTexts(policy, resolved)).toEqual(["r"]);
  });
});

describe("vector-clock", () => {
  it("keeps all siblings unless a write has seen them all; dvv keeps only the unseen", () => {
    const listFinalSiblings = (name: PolicyName) => {
      const policy = createPolicy(name);
      const first = put(policy, undefined, { value: "v1", by: "a", number: 1 });
      const { context } = policy.read(first);
      const other = put(policy, undefined, { value: "x", by: "b", number: 2 });
      const both = policy.merge(first, other);
      return readSiblingTexts(
        policy,
        put(policy, both, { value: "v2", context, by: "a", number: 3 }),
      );
    };
    expect(listFinalSiblings("dvv")).toEqual(["v2", "x"]);
    expect(listFinalSiblings("vector-clock")).toEqual(["v1", "v2", "x"]);
  });

  it("keeps a sibling that the writer overwrote on another replica", () => {
    const policy = createPolicy("vector-clock");
    const first = put(policy, undefined, { value: "v1", by: "a", number: 1 });
    const { context } = policy.read(first);
    const second = put(policy, first, { value: "v2", context, by: "a", number: 2 });
    const behind = put(policy, first, { value: "x", by: "b", number: 3 });
    const seen = policy.read(second).context;
    const third = put(policy, behind, { value: "v3", context: seen, by: "b", number: 4 });
    expect(readSiblingTexts(policy, third)).toEqual(["v1", "v3", "x"]);
    expect(readSiblingTexts(policy, policy.merge(third, second))).toEqual(["v2", "v3", "x"]);
  });
});
