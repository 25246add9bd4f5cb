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
function randomSet(policy: ConflictPolicy, random: Random): Uint8Array {
  const replicas = Array.from({ length: 1 + random.nextBelow(3) }, () => policy.decode(empty));
  const writes = 1 + random.nextBelow(5);
  for (let number = 1; number <= writes; number++) {
    const at = random.nextBelow(replicas.length);
    const held = replicas[at]!;
    const value = Buffer.from("v".repeat(random.nextBelow(40)));
    const result = policy.update(held, {
      request: { client: 1 + random.nextBelow(2 ** 40), number: number * 100 },
      actor: { node: `n${at}`, epoch: 1 + random.nextBelow(2) * 2 ** 33 },
      nowWallMs: 1000 + number,
      ...(random.nextBelow(6) === 0 ? {} : { value }),
      ...(random.nextBelow(4) === 0 ? {} : { context: policy.read(held).context }),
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
    empty = policy.encode({ entries: [], anonymous: [] });
    let quickly = 0;
    for (let seed = 1; seed <= SETS; seed++) {
      const set = randomSet(policy, new Random(seed));
      const { siblings, context } = policy.read(policy.decode(set));
      const isPlain = siblings.length === 1 && siblings[0]!.state === VersionState.value;
      const quick = readSingleValue(set, name);
      if (quick === undefined) {
        if (isPlain) {
          const live = policy.decode(set).entries.flatMap((entry) => entry.slots);
          const alive = live.filter(({ state }) => state !== VersionState.superseded);
          expect(
            alive.length,
            `seed ${seed}: the fast path declined a single-value set`,
          ).toBeGreaterThan(1);
        }
        continue;
      }
      quickly++;
      expect(isPlain, `seed ${seed}`).toBe(true);
      expect(Buffer.from(quick.value), `seed ${seed}`).toEqual(Buffer.from(siblings[0]!.value()));
      const wanted = Buffer.from(encodeContext(context));
      expect(Buffer.from(quick.context), `seed ${seed}`).toEqual(wanted);
    }
    expect(quickly).toBeGreaterThan(SETS / 4);
  });

  it("the fast path never accepts bytes that the general path rejects", () => {
    const policy = createPolicy(name);
    empty = policy.encode({ entries: [], anonymous: [] });
    const set = randomSet(policy, new Random(4));
    for (let at = 0; at < set.length; at++) {
      for (let bit = 0; bit < 8; bit++) {
        const broken = set.slice();
        broken[at]! ^= 1 << bit;
        const quick = codeOf(() => readSingleValue(broken, name));
        const general = codeOf(() => policy.decode(broken));
        if (general === undefined) continue;
        expect(quick, `byte ${at}, bit ${bit}: the fast path accepted it`).not.toBeUndefined();
      }
    }
  });
});

test("corrupted versions are rejected, or read as the general path reads them", () => {
  const policy = createPolicy("dvv");
  empty = policy.encode({ entries: [], anonymous: [] });
  fuzz({
    samples: Array.from({ length: 40 }, (_, seed) => randomSet(policy, new Random(seed)).slice()),
    refusals: ["VERSION_STATE"],
    takes(input) {
      const { values, context } = extractValuesAndContext(policy, input);
      const read = policy.read(policy.decode(input));
      const alive = read.siblings.filter(({ state }) => state === VersionState.value);
      assert.deepStrictEqual(
        values.map(hexOf),
        alive.map((sibling) => hexOf(sibling.value())),
      );
      assert.strictEqual(hexOf(context!), hexOf(encodeContext(read.context)));
      return true;
    },
  });
});

function hexOf(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("hex");
}

/** Returns the thrown error's code, "declined" if `read` returns undefined, or else undefined. */
function codeOf(read: () => unknown): string | undefined {
  try {
    return read() === undefined ? "declined" : undefined;
  } catch (error) {
    return (error as { code?: string }).code ?? "no code";
  }
}
