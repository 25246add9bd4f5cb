// Compares copies that are built by hand, for the states that a real cluster leaves too quickly.

import { describe, expect, test } from "vitest";
import { VoteRecord } from "../../../cluster/consensus/acceptor.ts";
import { Ballot } from "../../../cluster/consensus/ballot.ts";
import { RegisterState } from "../../../cluster/consensus/register-state.ts";
import { compareCopies, type MissingCopy } from "../../../cluster/inspection/compare-copies.ts";
import type { KeyCopy } from "../../../cluster/inspection/key-copy.ts";
import type { KeyReport } from "../../../cluster/inspection/key-report.ts";
import { createKeyspace, type KeyspaceSettings } from "../../../cluster/keyspace.ts";
import { foundingOwnership, type Ownership } from "../../../cluster/ownership/ownership.ts";
import { topologyOf } from "../../../cluster/replication/topology.ts";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import { plan } from "../../../cluster/ring/plan.ts";
import type { DvvSet } from "../../../cluster/versioning/dvv-set.ts";
import { createPolicy } from "../../../cluster/versioning/policy.ts";
import { Random } from "../../../workloads/random.ts";

const KEY = "cart";
const replicas = { dc1: 3 };

function planRing(ids: readonly string[]) {
  const nodes = ids.map((id) => ({ id, dc: "dc1", rack: id, capacity: 1 }));
  return plan(undefined, nodes, { replicas }, fixedPartitions(16), new Random(1)).ring;
}

const IDS = ["n1", "n2", "n3", "n4"];
const STABLE = foundingOwnership("test", planRing(IDS), ["n1"]);
const PRIMARIES = topologyOf(STABLE, createKeyspace({ name: "data", replicas }))
  .primariesOf(Buffer.from(KEY))
  .map(({ node }) => node);
/** The three primaries, and then the node that is no replica. */
const NODES = [...new Set([...PRIMARIES, ...IDS])];
const [A, B, C, OTHER] = NODES;
const DOWN: MissingCopy = { state: "unreachable" };

type Copies = readonly (Partial<KeyCopy> | MissingCopy)[];

function compare(
  settings: Partial<KeyspaceSettings>,
  first: Copies,
  latest = first,
  ownership: Ownership = STABLE,
): KeyReport {
  const keyspace = createKeyspace({ name: "data", replicas, ...settings });
  const empty = { record: new Uint8Array(0), hintsFor: [], isRebuilding: false, failure: "" };
  const toRound = (copies: Copies) =>
    new Map(
      NODES.map((node, i) => {
        const copy = copies[i] ?? {};
        return [node, "state" in copy ? copy : { ...empty, node, epoch: ownership.epoch, ...copy }];
      }),
    );
  const target = { key: KEY, keyspace, ownership, omitsValues: false };
  return compareCopies(target, toRound(first), toRound(latest));
}

const listStates = (report: KeyReport): string => report.replicas.map((it) => it.state).join(" ");

describe.each(["dvv", "vector-clock", "lww"] as const)("with %s", (conflicts) => {
  const policy = createPolicy(conflicts);
  let number = 0;
  const toCopy = (set: DvvSet) => ({ record: policy.encode(set) });
  const write = (
    node: string,
    value: string | undefined,
    seen?: Pick<KeyCopy, "record">,
    epoch = 7,
  ) => {
    const stored = seen && policy.decode(seen.record);
    const result = policy.update(stored, {
      ...(value !== undefined && { value: Buffer.from(value) }),
      ...(stored && { context: policy.read(stored).context }),
      request: { client: 1, number: ++number },
      actor: { node, epoch },
      nowWallMs: 1000 * number,
    });
    return toCopy((result as { set: DvvSet }).set);
  };
  const old = write("n1", "old");
  const left = write("n1", "left", old);
  const right = write("n2", "right", old);
  const both = toCopy(policy.merge(policy.decode(left.record), policy.decode(right.record)));
  const run = (first: Copies, latest?: Copies) => compare({ conflicts }, first, latest);

  test("a replica with an older version, or without the key, is behind", () => {
    const report = run([left, old, {}]);
    expect(listStates(report)).toBe("current behind behind");
    expect(report).toMatchObject({ values: ["left"], standIns: [], isChanging: false });
    expect(report.replicas.map(({ versions }) => versions)).toEqual([
      [{ clock: "n1:2", isTombstone: false, value: "left" }],
      [{ clock: "n1:1", isTombstone: false, value: "old" }],
      [],
    ]);
    expect(report.replicas[0]!.clock).toBe(
      conflicts === "lww" ? "1970-01-01T00:00:02.000Z" : "n1:2",
    );
  });

  test("concurrent copies are in conflict, unless the last write wins", () => {
    const expected = conflicts === "lww" ? "behind current behind" : "conflict conflict behind";
    expect(listStates(run([left, right, old]))).toBe(expected);
  });

  test("replicas with the same siblings are current, and one with fewer is behind", () => {
    expect(listStates(run([both, both, both]))).toBe("current current current");
    const report = run([both, left, right]);
    expect(listStates(report)).toBe(`current behind ${conflicts === "lww" ? "current" : "behind"}`);
    expect(report.values).toEqual(conflicts === "lww" ? ["right"] : ["left", "right"]);
  });

  test("a tombstone is newer than the value that it deleted", () => {
    const deleted = write("n1", undefined, old);
    const report = run([deleted, deleted, old]);
    expect(listStates(report)).toBe("current current behind");
    expect(report).toMatchObject({ exists: false, values: [] });
    expect(report.replicas[0]!.versions).toEqual([{ clock: "n1:2", isTombstone: true }]);
    expect(report.notes[0]).toMatch(/^The key is deleted/);
  });

  test("all primaries are behind a version that only a stand-in has", () => {
    const report = run([old, old, old, { ...left, hintsFor: [A!] }]);
    expect(listStates(report)).toBe("behind behind behind");
    expect(report.standIns).toMatchObject([{ node: OTHER, state: "current", standsInFor: [A] }]);
  });

  test("a rebuilding replica is never current, and its versions count", () => {
    const report = run([{ ...left, isRebuilding: true }, old, left]);
    expect(listStates(report)).toBe("rebuilding behind current");
  });

  test("a replica of a busy key is current only if it follows the writes", () => {
    const report = run([left, old, old], [write("n1", "next", left), left, old]);
    expect(listStates(report)).toBe("current current behind");
    expect(report.isChanging).toBe(true);
    expect(report.notes.at(-1)).toMatch(/^The key is being written/);
    expect(run([left, old, old], [left, left, left]).isChanging).toBe(false);
  });

  test("two actors of one node have different names on all replicas", () => {
    const report = run([write("n1", "new", undefined, 9), old]);
    expect(report.replicas.map(({ versions }) => versions[0]?.clock)).toEqual([
      "n1(2):1",
      "n1:1",
      undefined,
    ]);
  });
});

test("an acceptor with a lower ballot is behind, and a minority decides nothing", () => {
  const vote = (counter: number, value: string) => {
    const ballot = new Ballot(counter, "n1", 5, 1);
    const state = new RegisterState(Buffer.from(value)).encode();
    return { record: new VoteRecord(new Ballot(9, "n2", 5, 0), ballot, state).encode() };
  };
  const run = (copies: Copies) => compare({ conflicts: "linearizable" }, copies);
  const minority = run([vote(2, "new"), vote(1, "old"), {}]);
  expect(listStates(minority)).toBe("current behind behind");
  expect(minority.replicas[1]).toMatchObject({ clock: "9.0@n2", versions: [{ clock: "1.1@n1" }] });
  expect(minority.notes[0]).toMatch(/may not be decided/);
  expect(run([vote(2, "new"), vote(2, "new"), {}]).notes[0]).toBe("2 of 3 replicas are current.");
});

test("the absence of a key is claimed only for the nodes that were compared", () => {
  expect(compare({}, []).notes).toEqual(["No node has the key."]);
  expect(compare({}, [{}, {}, {}, DOWN]).notes).toEqual([
    "No node that was compared has the key.",
    `${OTHER} could not be compared, and may hold something newer.`,
  ]);
  expect(compare({}, [DOWN, DOWN, DOWN]).notes[0]).toBe("No replica reported its versions.");
});

test("before any write, only a node that is down in a sloppy quorum has a stand-in", () => {
  const sloppy = { quorum: "sloppy" } as const;
  expect(compare(sloppy, [{}, DOWN]).standIns).toMatchObject([{ node: OTHER, standsInFor: [B] }]);
  expect(compare(sloppy, [{}, { state: "unreadable" }]).standIns).toEqual([]);
  expect(compare({}, [{}, DOWN]).standIns).toEqual([]);
});

test("a ring change adds a pending replica, and a node with another epoch is named", () => {
  const change = { ring: planRing([A!, B!, OTHER!].sort()), voters: ["n1"], gone: [] };
  const ownership: Ownership = { ...STABLE, epoch: 5, step: "transfer", change };
  const copies = [{}, {}, { epoch: 4 }];
  const report = compare({}, copies, copies, ownership);
  expect(report.replicas.map(({ role }) => role).join()).toBe("primary,primary,primary,pending");
  expect(report.notes).toContain(
    `${C} has the ring of epoch 4; these are the replicas of epoch 5.`,
  );
});
