// The fast path for reading a set (`readSingleValue`) either returns the same bytes as the general
// path, or declines to read the set.

import assert from "node:assert";
import { describe, expect, it, test } from "vitest";
import { encodeContext } from "../../../cluster/versioning/codec.ts";
import { VersionState } from "../../../cluster/versioning/dvv-set.ts";
import {
  extractValuesAndContext,
  readSingleValue,
} from "../../../cluster/versioning/found-values.ts";
import {
  type ConflictPolicy,
  createPolicy,
  type PolicyName,
} from "../../../cluster/versioning/policy.ts";
import { Random } from "../../../workloads/random.ts";
import { fuzz } from "../../support/fuzz.ts";

const SETS = 3000;

/** The empty set, as encoded by the policy under test. */
let empty: Uint8Array;

/** Returns an encoded set after random writes through replicas that occasionally merge. */
function createRandomSet(policy: ConflictPolicy, random: Random): Uint8Array {
  const replicas = Array.from({ length: 1 + random.nextBelow(3) }, () => policy.decode(empty));
  const writes = 1 + random.nextBelow(5);
  for (let number = 1; number <= writes; number++) {
    const at = random.nextBelow(replicas.length);
    const stored = replicas[at]!;
    const value = Buffer.from("v".repeat(random.nextBelow(40)));
    const result = policy.update(stored, {
      request: { client: 1 + random.nextBelow(2 ** 40), number: number * 100 },
      actor: { node: `n${at}`, epoch: 1 + random.nextBelow(2) * 2 ** 33 },
      nowWallMs: 1000 + number,
      ...(random.nextBelow(6) === 0 ? {} : { value }),
      ...(random.nextBelow(4) === 0 ? {} : { context: policy.read(stored).context }),
    });
    if (result.outcome !== "refused") replicas[at] = result.set;
    const other = random.nextBelow(replicas.length);
    if (random.nextBelow(2) === 0) replicas[other] = policy.merge(replicas[at]!, replicas[other]!);
  }
  return policy.encode(replicas.reduce((a, b) => policy.merge(a, b)));
}

describe.each<PolicyName>(["dvv", "vector-clock"])("%s", (name) => {
  it("the fast path returns the same value and context as the general path", () => {
    const policy = createPolicy(name);
    empty = policy.encode({ entries: [] });
    let fastPathCount = 0;
    for (let seed = 1; seed <= SETS; seed++) {
      const set = createRandomSet(policy, new Random(seed));
      const { siblings, context } = policy.read(policy.decode(set));
      const isSingleValue = siblings.length === 1 && siblings[0]!.state === VersionState.value;
      const fast = readSingleValue(set, name);
      if (fast === undefined) {
        if (isSingleValue) {
          const live = policy.decode(set).entries.flatMap((entry) => entry.slots);
          const alive = live.filter(({ state }) => state !== VersionState.superseded);
          expect(
            alive.length,
            `seed ${seed}: the fast path declined a single-value set`,
          ).toBeGreaterThan(1);
        }
        continue;
      }
      fastPathCount++;
      expect(isSingleValue, `seed ${seed}`).toBe(true);
      expect(Buffer.from(fast.value), `seed ${seed}`).toEqual(Buffer.from(siblings[0]!.value()));
      const expected = Buffer.from(encodeContext(context));
      expect(Buffer.from(fast.context), `seed ${seed}`).toEqual(expected);
    }
    expect(fastPathCount).toBeGreaterThan(SETS / 4);
  });

  it("the fast path never accepts bytes that the general path rejects", () => {
    const policy = createPolicy(name);
    empty = policy.encode({ entries: [] });
    const set = createRandomSet(policy, new Random(4));
    for (let at = 0; at < set.length; at++) {
      for (let bit = 0; bit < 8; bit++) {
        const broken = set.slice();
        broken[at]! ^= 1 << bit;
        const fast = getFailure(() => readSingleValue(broken, name));
        const general = getFailure(() => policy.decode(broken));
        if (general === undefined) continue;
        expect(fast, `byte ${at}, bit ${bit}: the fast path accepted it`).not.toBeUndefined();
      }
    }
  });
});

test("corrupted versions are rejected, or read as the general path reads them", () => {
  const policy = createPolicy("dvv");
  empty = policy.encode({ entries: [] });
  fuzz({
    samples: Array.from({ length: 40 }, (_, seed) =>
      createRandomSet(policy, new Random(seed)).slice(),
    ),
    rejectionCodes: ["VERSION_STATE"],
    accepts(input) {
      const { values, context } = extractValuesAndContext(policy, input);
      const read = policy.read(policy.decode(input));
      const alive = read.siblings.filter(({ state }) => state === VersionState.value);
      assert.deepStrictEqual(
        values.map(toHex),
        alive.map((sibling) => toHex(sibling.value())),
      );
      assert.strictEqual(toHex(context!), toHex(encodeContext(read.context)));
      return true;
    },
  });
});

function toHex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

/** Returns the thrown error's code, "declined" if `read` returns undefined, or else undefined. */
function getFailure(read: () => unknown): string | undefined {
  try {
    return read() === undefined ? "declined" : undefined;
  } catch (error) {
    return (error as { code?: string }).code ?? "no code";
  }
}
