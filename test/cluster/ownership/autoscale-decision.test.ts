import { describe, expect, test } from "vitest";
import {
  type CentreState,
  chooseRacks,
  type Decision,
  decideScaling,
  type Load,
} from "../../../cluster/ownership/autoscale-decision.ts";
import { createAutoscale } from "../../../cluster/ownership/autoscale-settings.ts";
import type { RingNode } from "../../../cluster/ring/ring.ts";

const SETTINGS = createAutoscale({
  min: 2,
  max: 8,
  requestsPerSecond: 100,
  storedBytes: 1000,
  tolerance: 0.1,
  intervalMs: 1000,
  smoothingMs: 1000,
  coolDownMs: 10_000,
});
const NOW_MS = 100_000;

/** A node by its capacity, rack, and what it has to do; null: it is silent. */
type Row = readonly [capacity: number, rack: string, requests: number | null, bytes?: number];

interface Case {
  readonly nodes: readonly Row[];
  readonly replicas?: number;
  /** Of the looks of the last 20 s, one a second; absent: as now. */
  readonly need?: number;
  /** For how long the ring has been as it is. */
  readonly sinceMs?: number;
}

function decided({ nodes, replicas = 1, need, sinceMs = 20_000 }: Case): Decision {
  const members = nodes.map(
    ([capacity, rack], i): RingNode => ({ id: `n${i + 1}`, capacity, rack, dc: "dc" }),
  );
  const loads = new Map<string, Load>();
  nodes.forEach(([, , requests, storedBytes = 0], i) => {
    if (requests !== null) loads.set(`n${i + 1}`, { requestsPerSecond: requests, storedBytes });
  });
  const state: CentreState = { nowMs: NOW_MS, members, replicas, needs: [], self: "n1" };
  const now = decideScaling(state, loads, SETTINGS).need;
  const needs = Array.from({ length: sinceMs / 1000 }, (_, i) => ({
    atMs: NOW_MS - sinceMs + 1000 * i,
    capacity: need ?? now,
  }));
  return decideScaling({ ...state, needs }, loads, SETTINGS);
}

/** So many nodes in racks of their own, with the same to do. */
const even = (count: number, requests: number, bytes = 0): Row[] =>
  Array.from({ length: count }, (_, i): Row => [1, `r${i}`, requests, bytes]);

describe("how many", () => {
  test.each<[string, Case, Decision["action"], number]>([
    ["as aimed at", { nodes: even(4, 100) }, "none", 0],
    ["above the aim, within the tolerance", { nodes: even(4, 110) }, "none", 0],
    ["above the tolerance", { nodes: even(4, 111) }, "add", 1],
    ["ceil(4 * 1.5)", { nodes: even(4, 150) }, "add", 2],
    ["a flash crowd, at once", { nodes: even(3, 260) }, "add", 5],
    ["no more than the most", { nodes: even(3, 900) }, "add", 5],
    ["at the most", { nodes: even(8, 900) }, "none", 0],
    ["also right after a change", { nodes: even(4, 150), sinceMs: 0 }, "add", 2],
    ["stored bytes alone", { nodes: even(4, 1, 1500) }, "add", 2],
    ["whichever needs more", { nodes: even(4, 150, 1900) }, "add", 4],
    ["fewer than the least", { nodes: even(1, 1) }, "add", 1],
    ["fewer than the replicas", { nodes: even(2, 1), replicas: 3 }, "add", 1],
    ["little to do", { nodes: even(4, 10) }, "remove", 1],
    ["little to do, but not for long", { nodes: even(4, 10), sinceMs: 9000 }, "none", 0],
    ["little to do, but more of late", { nodes: even(4, 10), need: 2.8 }, "none", 0],
    ["little of late too", { nodes: even(4, 10), need: 2.6 }, "remove", 1],
    ["one less would do, just about", { nodes: even(4, 70) }, "none", 0],
    ["one less does, with room", { nodes: even(4, 67) }, "remove", 1],
    ["little to do, but much stored", { nodes: even(4, 10, 800) }, "none", 0],
    ["at the least", { nodes: even(2, 1) }, "none", 0],
    ["as many as replicas", { nodes: even(3, 1), replicas: 3 }, "none", 0],
    ["somebody is silent", { nodes: [...even(4, 200), [1, "r", null]] }, "none", 0],
    [
      "capacity counts",
      {
        nodes: [
          [4, "a", 400],
          [1, "b", 100],
        ],
      },
      "none",
      0,
    ],
    [
      "and so do nodes of the mean",
      {
        nodes: [
          [4, "a", 600],
          [2, "b", 300],
        ],
      },
      "add",
      1,
    ],
  ])("%s", (_what, given, action, count) => {
    const decision = decided(given);
    expect([decision.action, decision.count]).toEqual([action, count]);
    expect(decision.which).toHaveLength(action === "remove" ? 1 : 0);
    expect(decision.reason).not.toBe("");
  });

  test("who is silent counts as if it had what is aimed at", () => {
    expect(decided({ nodes: [...even(3, 20), [2, "r", null]] }).need).toBeCloseTo(2.6);
  });
});

describe("who goes", () => {
  test.each<[string, Case, string]>([
    [
      "whoever stores least",
      {
        nodes: [
          [1, "a", 1, 9],
          [1, "b", 1, 5],
          [1, "c", 1, 3],
          [1, "d", 1, 7],
        ],
      },
      "n3",
    ],
    [
      "never who decides",
      {
        nodes: [
          [1, "a", 1, 1],
          [1, "b", 1, 5],
          [1, "c", 1, 3],
        ],
      },
      "n3",
    ],
    [
      "one of the fullest rack",
      {
        nodes: [
          [1, "a", 1],
          [1, "b", 1, 9],
          [1, "b", 1, 8],
          [1, "c", 1, 1],
        ],
      },
      "n3",
    ],
    [
      "not the last of a rack that copies need",
      {
        nodes: [
          [2, "a", 1],
          [3, "b", 1, 0],
          [1, "a", 1, 9],
        ],
        replicas: 2,
      },
      "n3",
    ],
    [
      "one that can be done without",
      {
        nodes: [
          [1, "a", 60],
          [5, "b", 300, 0],
          [1, "c", 1, 9],
        ],
      },
      "n3",
    ],
    ["else the last by name", { nodes: even(5, 1) }, "n5"],
  ])("%s", (_what, given, node) => {
    expect(decided(given).which).toEqual([node]);
  });

  test("nobody when every rack is needed", () => {
    const { action, reason } = decided({
      nodes: [
        [1, "a", 1],
        [1, "a", 1],
        [1, "b", 1],
        [1, "c", 1],
      ],
      replicas: 3,
    });
    expect([action, reason]).toEqual(["remove", expect.anything()]);
    const three: Row[] = [
      [5, "a", 1],
      [1, "b", 1],
      [1, "c", 1],
    ];
    expect(decided({ nodes: three, replicas: 2 }).action).toBe("remove");
    const two: Row[] = [
      [1, "a", 1],
      [1, "b", 1],
      [1, "b", 1, 5],
    ];
    expect(decided({ nodes: two, replicas: 2 }).which).toEqual(["n2"]);
  });
});

test("new nodes go where the least capacity is", () => {
  const node = (id: string, rack: string, capacity = 1): RingNode => ({
    id,
    rack,
    capacity,
    dc: "d",
  });
  expect(chooseRacks([node("a", "x"), node("b", "y"), node("c", "z")], 4)).toEqual([
    "x",
    "y",
    "z",
    "x",
  ]);
  expect(chooseRacks([node("a", "x", 3), node("b", "y", 1)], 3)).toEqual(["y", "x", "y"]);
});
