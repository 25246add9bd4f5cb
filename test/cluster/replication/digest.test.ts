import { describe, expect, test } from "vitest";
import { computeVersionsDigest } from "../../../cluster/replication/replica.ts";
import type { DvvSet } from "../../../cluster/versioning/dvv-set.ts";
import { createPolicy } from "../../../cluster/versioning/policy.ts";
import { Random } from "../../../workloads/random.ts";
import { put } from "../versioning/writes.ts";

const RUNS = 300;

test("the digest is 0 for an absent key, and otherwise from 1 to 2^53 - 1", () => {
  expect(computeVersionsDigest(undefined)).toBe(0);
  const random = new Random(1);
  let highest = 0;
  for (let run = 0; run < RUNS; run++) {
    const bytes = Uint8Array.from({ length: random.nextBelow(200) }, () => random.nextBelow(256));
    const digest = computeVersionsDigest(bytes);
    expect(Number.isSafeInteger(digest) && digest >= 1).toBe(true);
    expect(computeVersionsDigest(bytes.slice())).toBe(digest);
    highest = Math.max(highest, digest);
  }
  expect(highest).toBeGreaterThan(2 ** 52);
});

test("flipping any input bit changes the digest, and all 53 digest bits are used", () => {
  const bytes = Uint8Array.from({ length: 150 }, (_, i) => i * 7);
  const digests = new Set([computeVersionsDigest(bytes)]);
  const bits = new Set<number>();
  for (let bit = 0; bit < bytes.length * 8; bit++) {
    const flipped = bytes.slice();
    flipped[bit >> 3]! ^= 1 << (bit & 7);
    const digest = computeVersionsDigest(flipped);
    digests.add(digest);
    for (let i = 0; i < 53; i++) if (Math.floor(digest / 2 ** i) % 2 === 1) bits.add(i);
  }
  expect(digests.size).toBe(bytes.length * 8 + 1);
  expect(bits.size).toBe(53);
});

describe.each(["dvv", "vector-clock", "lww"] as const)("%s", (name) => {
  /** Returns the version sets of three replicas after random writes, some with a read context. */
  function createReplicaSets(seed: number): {
    policy: ReturnType<typeof createPolicy>;
    sets: DvvSet[];
  } {
    const random = new Random(seed);
    const policy = createPolicy(name);
    const sets: (DvvSet | undefined)[] = [undefined, undefined, undefined];
    for (let number = 1; number <= 3 + random.nextBelow(6); number++) {
      const coordinator = number <= 3 ? number - 1 : random.nextBelow(3);
      const seen = sets[random.nextBelow(3)];
      const context = seen === undefined ? {} : { context: policy.read(seen).context };
      const value = random.nextBelow(5) === 0 ? {} : { value: `value ${number}` };
      const write = {
        ...context,
        ...value,
        by: `n${coordinator}`,
        number,
        nowWallMs: 1000 + number,
      };
      sets[coordinator] = put(policy, sets[coordinator], write);
    }
    return { policy, sets: sets.map((set) => set!) };
  }

  test("replicas have the same digest regardless of the merge order", () => {
    let differed = 0;
    for (let seed = 0; seed < RUNS; seed++) {
      const { policy, sets } = createReplicaSets(seed);
      const orders = [
        [0, 1, 2],
        [0, 2, 1],
        [1, 0, 2],
        [1, 2, 0],
        [2, 0, 1],
        [2, 1, 0],
      ] as const;
      const digests = orders.map(([a, b, c]) =>
        computeVersionsDigest(
          policy.encode(policy.merge(policy.merge(sets[a]!, sets[b]!), sets[c]!)),
        ),
      );
      expect(new Set(digests).size, `seed ${seed}`).toBe(1);
      // Encoding and decoding the sets before the merge does not change the digest either.
      const roundTripped = sets.map((set) => policy.decode(policy.encode(set)));
      const [a, b, c] = roundTripped;
      const again = policy.encode(policy.merge(a!, policy.merge(b!, c!)));
      expect(computeVersionsDigest(again), `seed ${seed}`).toBe(digests[0]);
      for (const set of sets)
        if (computeVersionsDigest(policy.encode(set)) !== digests[0]) differed++;
    }
    expect(differed).toBeGreaterThan(RUNS);
  });
});
