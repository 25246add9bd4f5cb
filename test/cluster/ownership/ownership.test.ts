import { describe, expect, test } from "vitest";
import {
  abandonRingChange,
  beginChange,
  completeRingChange,
  foundingOwnership,
  getRegisterVoters,
  listChangeMembers,
  listRingNodes,
  type Ownership,
  refineRing,
  switchOver,
} from "../../../cluster/ownership/ownership.ts";
import type { Contact } from "../../../cluster/replication/consistency.ts";
import {
  computeQuorumRequirement,
  QuorumCount,
} from "../../../cluster/replication/quorum-count.ts";
import { topologyOf } from "../../../cluster/replication/topology.ts";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import type { RingNode } from "../../../cluster/ring/nodes.ts";
import { plan } from "../../../cluster/ring/plan.ts";
import { PreferenceLists } from "../../../cluster/ring/preference-list.ts";
import { randomTokens } from "../../../cluster/ring/random-tokens.ts";
import type { Ring } from "../../../cluster/ring/ring.ts";
import { Random } from "../../../workloads/random.ts";
import { createUsersKeyspace } from "../replication/contacts.ts";
import { createRacks } from "../ring/clusters.ts";

const RULES = { replicas: { a: 3 } };
const KEYSPACE = createUsersKeyspace(RULES.replicas);

function planRing(before: Ring | undefined, nodes: readonly RingNode[], kind: string): Ring {
  const strategy = kind === "fixed" ? fixedPartitions(16) : randomTokens(4);
  return plan(before, nodes, RULES, strategy, new Random(7)).ring;
}

/**
 * Returns an initial ownership, followed by the three steps of a change to the nodes `after`:
 * "transfer", "switch" and "stable". `gone` lists nodes that are permanently lost. The invariants
 * I1 to I3 in the titles below are defined in cluster/ownership/ownership.ts.
 */
function createChangeSteps(
  before: readonly RingNode[],
  after: readonly RingNode[],
  kind: string,
  gone: readonly string[] = [],
): Ownership[] {
  const old = planRing(undefined, before, kind);
  const ring = planRing(old, after, kind);
  const voters = (votersRing: Ring) => votersRing.nodes.slice(0, 3).map(({ id }) => id);
  const stable = foundingOwnership("test", old, voters(old));
  const transfer = beginChange(stable, { ring, voters: voters(ring), gone });
  const switched = switchOver(transfer);
  return [stable, transfer, switched, completeRingChange(switched)];
}

const FOUR_NODES = createRacks([2, 2]);
const FIVE_NODES = createRacks([2, 2, 1]);

describe("a change of the ring", () => {
  const [stable, transfer, switched, settled] = createChangeSteps(
    FOUR_NODES,
    FIVE_NODES,
    "fixed",
  ) as [Ownership, Ownership, Ownership, Ownership];

  test("I1: increments the epoch with every step", () => {
    const epochs = [stable, transfer, switched, settled].map(({ epoch }) => epoch);
    expect(epochs).toEqual([1, 2, 3, 4]);
    expect(abandonRingChange(transfer).epoch).toBe(3);
  });

  test("I2: allows each step only after the preceding step", () => {
    expect(settled.step).toBe("stable");
    expect(settled.ring.nodes).toHaveLength(5);
    expect(abandonRingChange(transfer).ring).toBe(stable.ring);
    expect(() => beginChange(transfer, transfer.change!)).toThrow("I2");
    expect(() => switchOver(stable)).toThrow("I3");
    expect(() => completeRingChange(transfer)).toThrow("I3");
    expect(() => abandonRingChange(switched)).toThrow("I3");
  });

  test("has the nodes of both rings as members, except permanently lost nodes", () => {
    const [, leaving] = createChangeSteps(FIVE_NODES, FOUR_NODES, "fixed", ["a2-0"]);
    expect(listRingNodes(leaving!)).toEqual(["a0-0", "a0-1", "a1-0", "a1-1", "a2-0"]);
    expect(listChangeMembers(leaving!)).toEqual(["a0-0", "a0-1", "a1-0", "a1-1"]);
    expect(listChangeMembers(settled)).toHaveLength(5);
  });

  test("is decided by both lists of voters in the switch step, and by one otherwise", () => {
    const { voters } = stable;
    expect(getRegisterVoters(stable)).toEqual({ epoch: 1, voters });
    expect(getRegisterVoters(transfer)).toEqual({ epoch: 2, voters, gone: [] });
    expect(getRegisterVoters(switched)).toEqual({
      epoch: 3,
      voters,
      next: settled.voters,
      gone: [],
    });
    expect(getRegisterVoters(settled)).toEqual({ epoch: 4, voters: settled.voters });
  });
});

describe.each(["fixed", "random"])("rings with %s tokens", (kind) => {
  test("keep their owners and preference lists when refined with more tokens", () => {
    const old = planRing(undefined, FOUR_NODES, kind);
    const other = planRing(old, FIVE_NODES, "fixed" === kind ? "fixed" : "random");
    const refined = refineRing(old, other.tokens);
    const lists = new PreferenceLists(old, RULES.replicas);
    const refinedLists = new PreferenceLists(refined, RULES.replicas);
    const random = new Random(3);
    for (let i = 0; i < 2000; i++) {
      const position = random.nextBelow(2 ** 32);
      const owner = refined.ownerOf(refined.lookup(position)).id;
      expect(owner).toBe(old.ownerOf(old.lookup(position)).id);
      expect(refinedLists.of(position).nodes).toEqual(lists.of(position).nodes);
    }
  });

  const changes: [string, readonly RingNode[], readonly RingNode[]][] = [
    ["a node joins", FOUR_NODES, FIVE_NODES],
    ["a node leaves", FIVE_NODES, FOUR_NODES],
    ["one node replaces another", FIVE_NODES.slice(0, 4), FIVE_NODES.slice(1)],
    [
      "two nodes replace two others",
      FIVE_NODES.slice(0, 4),
      [...FIVE_NODES.slice(2), ...createRacks([1], "b")],
    ],
  ];

  test.each(changes)("I3: when %s, the quorums of adjacent steps intersect", (_, before, after) => {
    const nodes = after.map((node) => ({ ...node, dc: "a" }));
    const steps = createChangeSteps(before, nodes, kind);
    let pairs = 0;
    for (let i = 1; i < steps.length; i++) {
      pairs += checkQuorumsIntersect(steps[i - 1]!, steps[i]!);
      pairs += checkQuorumsIntersect(steps[i]!, steps[i - 1]!);
    }
    expect(pairs).toBeGreaterThan(100);
  });

  test("I3: quorums two steps apart may not intersect, so the check above can fail", () => {
    const steps = createChangeSteps(FIVE_NODES.slice(0, 4), FIVE_NODES.slice(1), kind);
    expect(() => checkQuorumsIntersect(steps[1]!, steps[3]!)).toThrow("do not intersect");
  });
});

/**
 * Checks that, at every ring position, each read quorum under `reading` intersects each write
 * quorum under `writing`. Returns the number of pairs checked.
 */
function checkQuorumsIntersect(reading: Ownership, writing: Ownership): number {
  const readers = topologyOf(reading, KEYSPACE);
  const writers = topologyOf(writing, KEYSPACE);
  let pairs = 0;
  for (const position of new Set([...readers.ring.tokens, ...writers.ring.tokens])) {
    const toRead = readers.contactsOf(readers.ring.lookup(position));
    const toWrite = writers.contactsOf(writers.ring.lookup(position));
    const primaries = toRead.filter(({ role }) => role === "primary");
    const pending = toWrite.filter(({ role }) => role === "pending");
    for (let r = 1; r <= 3; r++) {
      const context = { keyspace: KEYSPACE, localDc: "a" };
      const w = 4 - r;
      const readRequirement = computeQuorumRequirement(
        { count: r },
        { ...context, topology: readers, operation: "read", pending: [] },
      );
      const writeRequirement = computeQuorumRequirement(
        { count: w },
        { ...context, topology: writers, operation: "write", pending },
      );
      const writeSets = listQuorums(toWrite, writeRequirement);
      for (const read of listQuorums(primaries, readRequirement)) {
        for (const write of writeSets) {
          pairs++;
          if (read.some((node) => write.includes(node))) continue;
          throw new Error(`${read} (step ${reading.step}) and ${write} do not intersect`);
        }
      }
    }
  }
  return pairs;
}

function listQuorums(
  contacts: readonly Contact[],
  requirement: ReturnType<typeof computeQuorumRequirement>,
): string[][] {
  const sets: string[][] = [];
  for (let mask = 0; mask < 1 << contacts.length; mask++) {
    const count = new QuorumCount(requirement, contacts);
    const chosen = contacts.filter((_, i) => (mask & (1 << i)) !== 0);
    contacts.forEach((_, i) => {
      if ((mask & (1 << i)) !== 0) count.succeed(i);
    });
    if (count.state === "met") sets.push(chosen.map(({ node }) => node));
  }
  return sets;
}
