// The version hash must agree with the conflict policies: two hashes are equal exactly when a merge
// would change nothing.

import assert from "node:assert";
import { describe, expect, test } from "vitest";
import {
  computeRecordHash,
  computeVersionsHash,
  isDeletedHash,
} from "../../../../cluster/versioning/codec.ts";
import {
  compareSets,
  DvvEntry,
  type DvvSet,
  isLive,
} from "../../../../cluster/versioning/dvv-set.ts";
import {
  type ConflictPolicy,
  createPolicy,
  type PolicyName,
} from "../../../../cluster/versioning/policy.ts";
import { Random } from "../../../../workloads/random.ts";
import { bytes } from "../small-network.ts";

const POLICIES: readonly PolicyName[] = ["dvv", "vector-clock", "lww"];
const KEY = bytes("k7");
const HASH_BOUND = 2 ** 48;

/** Returns the version sets of one key on three replicas, after random writes and merges. */
function createRandomSets(policy: ConflictPolicy, random: Random): DvvSet[] {
  const empty: DvvSet = { entries: [] };
  const replicas: DvvSet[] = Array.from({ length: 3 }, () => empty);
  const writes = 1 + random.nextBelow(8);
  for (let number = 1; number <= writes; number++) {
    const replica = random.nextBelow(3);
    const result = policy.update(replicas[replica]!, {
      request: { client: 1 + random.nextBelow(2 ** 40), number },
      actor: { node: `n${replica}`, epoch: 1 + random.nextBelow(2) * 2 ** 33 },
      nowWallMs: 1000 + number,
      ...(random.nextBelow(5) === 0 ? {} : { value: bytes("v".repeat(random.nextBelow(40))) }),
      ...(random.nextBelow(4) === 0
        ? {}
        : { context: policy.read(replicas[random.nextBelow(3)]!).context }),
    });
    if (result.outcome !== "refused") replicas[replica] = result.set;
    const other = random.nextBelow(3);
    if (random.nextBelow(2) === 0) {
      replicas[other] = policy.merge(replicas[replica]!, replicas[other]!);
    }
  }
  return replicas;
}

describe.each(POLICIES)("%s", (name) => {
  test("equal version sets have the same hash, and different sets do not", () => {
    const policy = createPolicy(name);
    let equal = 0;
    let different = 0;
    for (let seed = 1; seed <= 1500; seed++) {
      const sets = createRandomSets(policy, new Random(seed));
      sets.push(policy.merge(sets[0]!, sets[1]!), policy.merge(sets[1]!, sets[0]!));
      const hashes = sets.map((set) => computeVersionsHash(KEY, policy.encode(set)));
      for (let i = 0; i < sets.length; i++) {
        assert(hashes[i]! > 0 && hashes[i]! < HASH_BOUND, `seed ${seed}, set ${i}`);
        for (let k = 0; k < i; k++) {
          const isEqual = compareSets(sets[i]!, sets[k]!) === "equal";
          assert.strictEqual(hashes[i] === hashes[k], isEqual, `seed ${seed}, sets ${k} and ${i}`);
          if (isEqual) equal++;
          else different++;
        }
      }
    }
    expect(Math.min(equal, different)).toBeGreaterThan(1000);
  });

  test("the remembered IDs of overwritten requests do not affect the hash", () => {
    const policy = createPolicy(name);
    let shorter = 0;
    for (let seed = 1; seed <= 300; seed++) {
      for (const set of createRandomSets(policy, new Random(seed))) {
        const untrimmed = policy.encode(set);
        const entries = set.entries.map((entry) => {
          const { counter, slots } = entry;
          return new DvvEntry(entry, counter, slots.slice(0, slots.findLastIndex(isLive) + 1));
        });
        const trimmed = policy.encode({ ...set, entries });
        expect(computeVersionsHash(KEY, trimmed), `seed ${seed}`).toBe(
          computeVersionsHash(KEY, untrimmed),
        );
        if (trimmed.length < untrimmed.length) shorter++;
      }
    }
    expect(shorter).toBeGreaterThan(100);
  });

  test("a merge changes the hash exactly when it changes the version set", () => {
    const policy = createPolicy(name);
    for (let seed = 1; seed <= 500; seed++) {
      const [a, b] = createRandomSets(policy, new Random(seed));
      const merged = policy.merge(a!, b!);
      const before = computeVersionsHash(KEY, policy.encode(a!));
      const after = computeVersionsHash(KEY, policy.encode(merged));
      expect(before === after, `seed ${seed}`).toBe(compareSets(merged, a!) === "equal");
    }
  });

  test("the hash covers the metadata and length of a value, but not its bytes", () => {
    const write = (value?: string, change: object = {}): number => {
      const policy = createPolicy(name);
      const written = policy.update(undefined, {
        request: { client: 5, number: 6 },
        actor: { node: "n1", epoch: 7 },
        nowWallMs: 8,
        ...(value === undefined ? {} : { value: bytes(value) }),
        ...change,
      });
      if (written.outcome === "refused") throw new Error("refused");
      return computeVersionsHash(KEY, policy.encode(written.set));
    };
    const hash = write("abc");
    expect(write("xyz")).toBe(hash);
    const others = [
      write("abcd"),
      write(),
      write("abc", { request: { client: 4, number: 6 } }),
      write("abc", { request: { client: 5, number: 7 } }),
      write("abc", { actor: { node: "n2", epoch: 7 } }),
      write("abc", { actor: { node: "n1", epoch: 8 } }),
      ...(name === "lww" ? [write("abc", { nowWallMs: 9 })] : []),
    ];
    expect(new Set([...others, hash]).size).toBe(others.length + 1);
  });

  test("a truncated encoding, or one with trailing bytes, is rejected", () => {
    const policy = createPolicy(name);
    const set = policy.encode(createRandomSets(policy, new Random(4))[0]!);
    const error = expect.objectContaining({ code: "VERSION_STATE" });
    for (let end = 0; end < set.length; end++) {
      expect(() => computeVersionsHash(KEY, set.subarray(0, end))).toThrow(error);
    }
    expect(() => computeVersionsHash(KEY, new Uint8Array([...set, 0]))).toThrow(error);
  });
});

describe("the hash of a record", () => {
  const policy = createPolicy("dvv");
  const written = policy.update(undefined, {
    request: { client: 5, number: 6 },
    actor: { node: "n1", epoch: 7 },
    nowWallMs: 8,
    value: bytes("abc"),
  });
  const set = policy.encode((written as { set: DvvSet }).set);

  test("equals the hash of its version set, whatever actor epoch precedes the set", () => {
    for (const epochPrefix of [[0], [9], [0x80, 0x01]]) {
      expect(computeRecordHash(KEY, new Uint8Array([...epochPrefix, ...set]))).toBe(
        computeVersionsHash(KEY, set),
      );
    }
  });

  test("depends on the key, and matches the values stored in existing indexes", () => {
    expect(computeVersionsHash(bytes("k8"), set)).not.toBe(computeVersionsHash(KEY, set));
    expect(computeVersionsHash(KEY, set).toString(16)).toBe("76da77efb890");
    expect(computeVersionsHash(bytes(""), set).toString(16)).toBe("6414b540552a");
  });

  test("distinguishes a tombstone from a value", () => {
    const deleted = policy.update((written as { set: DvvSet }).set, {
      request: { client: 5, number: 7 },
      actor: { node: "n1", epoch: 7 },
      nowWallMs: 8,
      context: policy.read((written as { set: DvvSet }).set).context,
    });
    const tombstone = policy.encode((deleted as { set: DvvSet }).set);
    expect(isDeletedHash(computeVersionsHash(KEY, tombstone))).toBe(true);
    expect(isDeletedHash(computeVersionsHash(KEY, set))).toBe(false);
  });
});
