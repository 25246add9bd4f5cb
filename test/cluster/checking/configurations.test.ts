import assert from "node:assert";
import { test } from "vitest";
import { ConfigurationMemo, OperationSet } from "../../../cluster/checking/configurations.ts";
import { Random } from "../../../workloads/random.ts";

// An OperationSet is a bitset. `low` is the index of its first 32-bit word that is not full, and
// `high` of its last word that is not empty.
test("an OperationSet tracks its bounds, and its hash depends only on its members", () => {
  for (const size of [0, 1, 31, 32, 33, 64, 200]) {
    const random = new Random(size);
    const set = new OperationSet(size);
    const members = new Set<number>();
    for (let round = 0; round < 2000 && size > 0; round++) {
      // Early rounds mostly add, so that entire 32-bit words fill up. Later rounds mostly remove.
      const i = random.nextBelow(size);
      if (members.has(i) === random.nextBelow(2000) > round) continue;
      if (members.delete(i)) set.remove(i);
      else {
        set.add(i);
        members.add(i);
      }
      const fresh = new OperationSet(size);
      for (const member of members) fresh.add(member);
      const low = set.words.findIndex((word) => word !== -1);
      const high = set.words.findLastIndex((word) => word !== 0);
      const where = `size ${size}, round ${round}`;
      assert.deepStrictEqual(set, fresh, where);
      assert.deepStrictEqual([set.has(i), set.low, set.high], [members.has(i), low, high], where);
    }
  }
});

/** Creates a set with the given members, and overrides its hash. */
function createSetWithHash(members: readonly number[], hash: number): OperationSet {
  const set = new OperationSet(100);
  for (const member of members) set.add(member);
  set.hash = hash;
  return set;
}

// A configuration is a state of the linearizability search: the completed (`required`) and
// indeterminate (`optional`) operations that have been linearized, and the state of the model.
test.each([
  ["with well-distributed hashes", false],
  ["when all hashes collide", true],
])("the memo recognises exactly the configurations added before, %s", (_, collide) => {
  const random = new Random(7);
  const memo = new ConfigurationMemo();
  const seen = new Set<string>();
  const drawMembers = () =>
    [...new Set(Array.from({ length: 3 }, () => 45 * random.nextBelow(3)))].sort();
  for (let round = 0; round < (collide ? 3000 : 30_000); round++) {
    const required = drawMembers();
    const optional = drawMembers();
    const state = random.nextBelow(collide ? 5 : 2000);
    const name = `${required} ${optional} ${state}`;
    // The memo mixes the state into the hash. Cancel that out to force collisions.
    const first = createSetWithHash(required, 0);
    const second = createSetWithHash(optional, 0);
    if (collide) first.hash = Math.imul(state, 0x9e3779b1);
    assert.strictEqual(memo.add(first, second, state), !seen.has(name), `round ${round}: ${name}`);
    seen.add(name);
    assert.strictEqual(memo.size, seen.size);
  }
});
