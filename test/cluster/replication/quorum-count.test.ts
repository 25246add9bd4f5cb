// Tests whether the responses so far meet a quorum, with three sets of cases:
//  - the tables of riak_kv_put_core and riak_kv_get_core, where Riak's `w`, `dw` and `r` count
//    nodes, and `pw` and `pr` count primaries;
//  - Cassandra's counts per data centre;
//  - random requests, compared with a brute-force model.

import assert from "node:assert";
import { describe, expect, test } from "vitest";
import type { Contact, QuorumRequirement } from "../../../cluster/replication/consistency.ts";
import { QuorumCount, type QuorumState } from "../../../cluster/replication/quorum-count.ts";
import { Random } from "../../../workloads/random.ts";
import { createFallback, createPending, createPrimary, createQuorum } from "./contacts.ts";

const RUNS = process.env.RINGBENCH_NIGHTLY === "1" ? 20_000 : 1500;

/** In these names, P is the number of primaries and F the number of fallbacks. */
const P3 = [createPrimary("n1"), createPrimary("n2"), createPrimary("n3")];
const P2F1 = [createPrimary("n1"), createPrimary("n2"), createFallback("n3")];
const P1F2 = [createPrimary("n1"), createFallback("n2"), createFallback("n3")];

/** `results` has one character per contact: + for success, - for failure, . for no response yet. */
function createCount(
  requirement: QuorumRequirement,
  contacts: readonly Contact[],
  results: string,
): QuorumCount {
  const count = new QuorumCount(requirement, contacts);
  [...results].forEach((result, index) => {
    if (result === "+") count.succeed(index);
    if (result === "-") count.fail(index);
  });
  return count;
}

describe("the quorum state in Riak's test cases", () => {
  // Columns: title, requirement (nodes, primaries), contacts, results, expected state and
  // shortfall.
  test.each<[string, QuorumRequirement, readonly Contact[], string, QuorumState, string]>([
    ["w 3, 1 answered", createQuorum(3), P3, "+..", "waiting", "1 of 3 nodes"],
    ["w 3, 2 answered", createQuorum(3), P3, "++.", "waiting", "2 of 3 nodes"],
    ["w 3, 3 answered", createQuorum(3), P3, "+++", "met", ""],
    ["dw 3, 2 answered", createQuorum(3), P3, "++.", "waiting", "2 of 3 nodes"],
    ["dw 3, 2 ok, 1 failed", createQuorum(3), P3, "++-", "impossible", "2 of 3 nodes"],
    ["pw 3, 1 answered", createQuorum(1, 3), P3, "+..", "waiting", "1 of 3 primaries"],
    ["pw 3, 2 answered", createQuorum(1, 3), P3, "++.", "waiting", "2 of 3 primaries"],
    ["pw 3, 3 answered", createQuorum(1, 3), P3, "+++", "met", ""],
    ["pw 3, 2 ok, 1 failed", createQuorum(1, 3), P3, "++-", "impossible", "2 of 3 primaries"],
    ["pw 3, 2 primaries", createQuorum(3, 3), P2F1, "+++", "impossible", "2 of 3 primaries"],
    ["pw 3, 1 primary", createQuorum(3, 3), P1F2, "+++", "impossible", "1 of 3 primaries"],
    ["both unmet, pw = dw", createQuorum(3, 3), P3, "++-", "impossible", "2 of 3 primaries"],
    ["both unmet, pw > dw", createQuorum(2, 3), P3, "+--", "impossible", "1 of 3 primaries"],
    ["both unmet, pw < dw", createQuorum(3, 2), P3, "+--", "impossible", "1 of 3 nodes"],
    ["pw met, dw unmet", createQuorum(3, 2), P3, "++-", "impossible", "2 of 3 nodes"],
    ["dw met, smaller pw unmet", createQuorum(2, 1), P1F2, "-++", "impossible", "0 of 1 primaries"],
    ["fallbacks count for dw", createQuorum(2), P1F2, "-++", "met", ""],
    ["r 3, 2 ok, 1 failed", createQuorum(3), P3, "++-", "impossible", "2 of 3 nodes"],
    ["r 1, all 3 failed", createQuorum(1), P3, "---", "impossible", "0 of 1 nodes"],
    ["r 2, 1 ok, 1 failed", createQuorum(2), P3, "+-.", "waiting", "1 of 2 nodes"],
    ["r 2, 2 failed", createQuorum(2), P3, "--.", "impossible", "0 of 2 nodes"],
    ["pr 3, 2 primaries", createQuorum(3, 3), P2F1, "+++", "impossible", "2 of 3 primaries"],
    ["pr = r both unmet", createQuorum(3, 3), P3, "+-.", "impossible", "1 of 3 primaries"],
    ["pr < r both unmet", createQuorum(3, 2), P3, "+--", "impossible", "1 of 3 nodes"],
    ["1 reply lost, pr 3 waits", createQuorum(2, 3), P3, "++.", "waiting", "2 of 3 primaries"],
    ["1 reply lost, quorum is met", createQuorum(2), P3, "++.", "met", ""],
    ["2 replies lost, quorum waits", createQuorum(2), P3, "+..", "waiting", "1 of 2 nodes"],
    ["no response required", createQuorum(0), P3, "...", "met", ""],
    ["too few contacts", createQuorum(3), P3.slice(1), "..", "impossible", "0 of 3 nodes"],
  ])("%s", (_, requirement, contacts, results, state, shortfall) => {
    const count = createCount(requirement, contacts, results);
    expect(count.state).toBe(state);
    expect(count.describeShortfall()).toBe(shortfall);
  });

  // Node 3 is listed twice, so several responses may come from the same node.
  const withRepeatedNode = [
    createPrimary("n1"),
    createPrimary("n2"),
    createFallback("n3"),
    createFallback("n3"),
  ];
  test.each([
    ["1", 1, "+..."],
    ["1 and 3", 2, "+.+."],
    ["3 and 3", 1, "..++"],
    ["1, 3 and 3", 2, "+.++"],
    ["1, 2, 3 and 3", 3, "++++"],
  ])("responses from node %s count as %i distinct nodes", (_, distinct, results) => {
    expect(createCount(createQuorum(distinct), withRepeatedNode, results).state).toBe("met");
    expect(createCount(createQuorum(distinct + 1), withRepeatedNode, results).state).not.toBe(
      "met",
    );
  });

  test("repeated responses from one node are reported as a shortfall", () => {
    const sameNode = [createPrimary("n1"), createPrimary("n1"), createPrimary("n1")];
    const count = createCount(createQuorum(2), sameNode, "+++");
    expect([count.state, count.describeShortfall()]).toEqual(["impossible", "1 of 2 nodes"]);
    expect(new QuorumCount(createQuorum(0, 2), sameNode).state).toBe("impossible");
  });
});

describe("a quorum per data centre", () => {
  const twoPerCentre = createQuorum(0, 0, [
    { dc: "a", nodes: 2 },
    { dc: "b", nodes: 2 },
  ]);
  const contacts = ["a1", "a2", "a3", "b1", "b2", "b3"].map((node) => createPrimary(node, node[0]));

  test.each<[string, QuorumState, string]>([
    ["++.++.", "met", ""],
    ["+++...", "waiting", "b: 0 of 2 nodes"],
    ["++++..", "waiting", "b: 1 of 2 nodes"],
    ["+..+..", "waiting", "a: 1 of 2 nodes, b: 1 of 2 nodes"],
    ["+++--.", "impossible", "b: 0 of 2 nodes"],
    ["+++-++", "met", ""],
    ["--....", "impossible", "a: 0 of 2 nodes, b: 0 of 2 nodes"],
  ])("is counted separately in each data centre: %s", (results, state, shortfall) => {
    const count = createCount(twoPerCentre, contacts, results);
    expect([count.state, count.describeShortfall()]).toEqual([state, shortfall]);
  });

  test("reports the data centres that responded", () => {
    expect(createCount(twoPerCentre, contacts, "+++++.").answeredBy().dcs).toEqual(["a", "b"]);
    expect(createCount(twoPerCentre, contacts, "...++.").answeredBy().dcs).toEqual(["b"]);
  });

  test("does not wait for other data centres if only the local one is required", () => {
    const local = createQuorum(0, 0, [{ dc: "b", nodes: 2 }]);
    expect(createCount(local, contacts, "+++...").state).toBe("waiting");
    expect(createCount(local, contacts, "---++.").state).toBe("met");
  });
});

test("pending nodes count towards the total, but not as primaries or fallbacks", () => {
  const contacts = [...P3, createPending("n4")];
  expect(createCount(createQuorum(3), contacts, "++.+").state).toBe("met");
  expect(createCount(createQuorum(3), contacts, "++..").state).toBe("waiting");
  const both = createCount(createQuorum(3, 3), contacts, "++-+");
  expect([both.state, both.describeShortfall()]).toEqual(["impossible", "2 of 3 primaries"]);
  const mixed = createCount(createQuorum(3), [...P2F1, createPending("n4")], "+-++");
  expect(mixed.answeredBy()).toMatchObject({ primaries: ["n1"], fallbacks: ["n3"] });
});

test("only the first result of each contact counts", () => {
  const count = new QuorumCount(createQuorum(2), P3);
  for (const result of ["succeed", "succeed", "fail"] as const) count[result](0);
  expect([count.state, count.hasSucceeded(0), count.hasFailed(0)]).toEqual([
    "waiting",
    true,
    false,
  ]);
  for (const result of ["fail", "fail", "succeed"] as const) count[result](1);
  expect([count.state, count.hasSucceeded(1), count.hasFailed(1)]).toEqual([
    "waiting",
    false,
    true,
  ]);
  expect(count.isSettled).toBe(false);
  count.succeed(2);
  expect([count.state, count.isSettled]).toEqual(["met", true]);
  // "I1" labels the assertion in quorum-count.ts that rejects a contact index out of range.
  expect(() => count.succeed(3)).toThrow("I1");
  expect(() => count.fail(-1)).toThrow("I1");
});

test("adding a contact can make an impossible quorum possible again", () => {
  const count = createCount(createQuorum(2), P3, "+--");
  expect(count.state).toBe("impossible");
  expect(count.isSettled).toBe(true);
  expect(count.add(createFallback("n4"))).toBe(3);
  expect([count.state, count.isSettled]).toEqual(["waiting", false]);
  count.succeed(3);
  expect(count.state).toBe("met");
  expect(count.answeredBy()).toMatchObject({ primaries: ["n1"], fallbacks: ["n4"] });
  expect(P3).toHaveLength(3);
});

test("at most 32 contacts are supported", () => {
  const contacts = Array.from({ length: 32 }, (_, i) => createPrimary(`n${i}`));
  const count = createCount(createQuorum(32), contacts, "+".repeat(31));
  expect([count.state, count.isSettled]).toEqual(["waiting", false]);
  expect(() => count.add(createPrimary("n32"))).toThrow("at most 32 contacts are supported");
  count.succeed(31);
  expect([count.state, count.isSettled, count.hasSucceeded(31)]).toEqual(["met", true, true]);
  expect(() => new QuorumCount(createQuorum(1), [...contacts, createPrimary("n32")])).toThrow(
    "at most 32",
  );
});

/** The reference model, which uses sets of nodes instead of bit masks. */
function isMet(requirement: QuorumRequirement, succeeded: readonly Contact[]): boolean {
  const countDistinct = (contacts: readonly Contact[]) =>
    new Set(contacts.map(({ node }) => node)).size;
  return (
    countDistinct(succeeded) >= requirement.nodes &&
    countDistinct(succeeded.filter(({ role }) => role === "primary")) >= requirement.primaries &&
    requirement.perDc.every(
      ({ dc, nodes }) => countDistinct(succeeded.filter((contact) => contact.dc === dc)) >= nodes,
    )
  );
}

/** Whether the requirement can be met if some subset of the outstanding contacts succeeds. */
function canBeMet(
  requirement: QuorumRequirement,
  succeeded: readonly Contact[],
  outstanding: readonly Contact[],
): boolean {
  for (let subset = 0; subset < 2 ** outstanding.length; subset++) {
    if (
      isMet(requirement, [...succeeded, ...outstanding.filter((_, i) => (subset & (1 << i)) > 0)])
    )
      return true;
  }
  return false;
}

describe("random requests", () => {
  const roles = [createPrimary, createPrimary, createFallback, createPending];

  function createRandomContact(random: Random): Contact {
    const make = roles[random.nextBelow(roles.length)]!;
    const node = random.nextBelow(6);
    return make(`n${node}`, node < 3 ? "a" : "b");
  }

  function createRandomRequirement(random: Random): QuorumRequirement {
    const dcs = ["a", "b"].slice(random.nextBelow(3));
    return createQuorum(
      random.nextBelow(5),
      random.nextBelow(4),
      dcs.map((dc) => ({ dc, nodes: random.nextBelow(3) })),
    );
  }

  test("have the same state as a brute-force model", () => {
    const seen = new Map<QuorumState, number>();
    for (let seed = 0; seed < RUNS; seed++) {
      const random = new Random(seed);
      const requirement = createRandomRequirement(random);
      const contacts = Array.from({ length: random.nextBelow(6) }, () =>
        createRandomContact(random),
      );
      const count = new QuorumCount(requirement, contacts);
      const all = [...contacts];
      const results: (boolean | undefined)[] = all.map(() => undefined);
      for (let step = 0; step < 10; step++) {
        const succeeded = all.filter((_, i) => results[i] === true);
        const outstanding = all.filter((_, i) => results[i] === undefined);
        const expected = isMet(requirement, succeeded)
          ? "met"
          : canBeMet(requirement, succeeded, outstanding)
            ? "waiting"
            : "impossible";
        const where = `seed ${seed}, step ${step}`;
        assert.strictEqual(count.state, expected, where);
        assert.strictEqual(count.describeShortfall() === "", expected === "met", where);
        assert.strictEqual(count.isSettled, outstanding.length === 0, where);
        for (const [i, result] of results.entries()) {
          assert.strictEqual(count.hasSucceeded(i), result === true, where);
          assert.strictEqual(count.hasFailed(i), result === false, where);
        }
        seen.set(expected, (seen.get(expected) ?? 0) + 1);
        if (random.nextBelow(8) === 0) {
          const contact = createRandomContact(random);
          expect(count.add(contact), where).toBe(all.length);
          all.push(contact);
          results.push(undefined);
        } else if (all.length > 0) {
          const index = random.nextBelow(all.length);
          const isSuccess = random.nextBelow(2) === 0;
          if (isSuccess) count.succeed(index);
          else count.fail(index);
          results[index] ??= isSuccess;
        }
      }
    }
    for (const state of ["met", "waiting", "impossible"] as const) {
      expect(seen.get(state), state).toBeGreaterThan(RUNS / 2);
    }
  });
});
