import { describe, expect, test } from "vitest";
import {
  type CentreState,
  chooseRacks,
  type Decision,
  decideScaling,
  type Load,
} from "../../../cluster/ownership/autoscale-decision.ts";
import { createAutoscale } from "../../../cluster/ownership/autoscale-settings.ts";
import type { RingNode } from "../../../cluster/ring/nodes.ts";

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

/**
 * A node's capacity, rack and load. `requests` is null if the node has sent no load report. In a
 * decision, `need` is the capacity that the load requires, and `which` lists the nodes to remove.
 */
type NodeRow = readonly [capacity: number, rack: string, requests: number | null, bytes?: number];

interface Scenario {
  readonly nodes: readonly NodeRow[];
  readonly replicas?: number;
  /**
   * The required capacity recorded in each past sample, one per second. The default is the current
   * requirement.
   */
  readonly need?: number;
  /** The time since the last ring change. The default is 20 s. */
  readonly sinceMs?: number;
}

function decide({ nodes, replicas = 1, need, sinceMs = 20_000 }: Scenario): Decision {
  const members = nodes.map(
    ([capacity, rack], i): RingNode => ({ id: `n${i + 1}`, capacity, rack, dc: "dc" }),
  );
  const loads = new Map<string, Load>();
  nodes.forEach(([, , requests, storedBytes = 0], i) => {
    if (requests !== null) loads.set(`n${i + 1}`, { requestsPerSecond: requests, storedBytes });
  });
  const state: CentreState = { nowMs: NOW_MS, members, replicas, needs: [], self: "n1" };
  const currentNeed = decideScaling(state, loads, SETTINGS).need;
  const needs = Array.from({ length: sinceMs / 1000 }, (_, i) => ({
    atMs: NOW_MS - sinceMs + 1000 * i,
    capacity: need ?? currentNeed,
  }));
  return decideScaling({ ...state, needs }, loads, SETTINGS);
}

/** Returns the given number of equally loaded nodes, each in its own rack. */
const createEvenNodes = (count: number, requests: number, bytes = 0): NodeRow[] =>
  Array.from({ length: count }, (_, i): NodeRow => [1, `r${i}`, requests, bytes]);

describe("the autoscaler", () => {
  test.each<[string, Scenario, Decision["action"], number]>([
    ["does nothing at the target load", { nodes: createEvenNodes(4, 100) }, "none", 0],
    [
      "does nothing above the target but within the tolerance",
      { nodes: createEvenNodes(4, 110) },
      "none",
      0,
    ],
    ["adds a node above the tolerance", { nodes: createEvenNodes(4, 111) }, "add", 1],
    [
      "grows from 4 to 6 nodes at 1.5 times the target",
      { nodes: createEvenNodes(4, 150) },
      "add",
      2,
    ],
    [
      "adds all required nodes at once after a load spike",
      { nodes: createEvenNodes(3, 260) },
      "add",
      5,
    ],
    ["adds nodes only up to the maximum", { nodes: createEvenNodes(3, 900) }, "add", 5],
    ["does nothing at the maximum", { nodes: createEvenNodes(8, 900) }, "none", 0],
    [
      "adds nodes even right after a ring change",
      { nodes: createEvenNodes(4, 150), sinceMs: 0 },
      "add",
      2,
    ],
    ["adds nodes for stored bytes alone", { nodes: createEvenNodes(4, 1, 1500) }, "add", 2],
    [
      "follows the metric that requires more nodes",
      { nodes: createEvenNodes(4, 150, 1900) },
      "add",
      4,
    ],
    ["adds a node if there are fewer than the minimum", { nodes: createEvenNodes(1, 1) }, "add", 1],
    [
      "adds a node if there are fewer nodes than replicas",
      { nodes: createEvenNodes(2, 1), replicas: 3 },
      "add",
      1,
    ],
    ["removes a node under low load", { nodes: createEvenNodes(4, 10) }, "remove", 1],
    [
      "keeps its nodes until the cool-down period has passed",
      { nodes: createEvenNodes(4, 10), sinceMs: 9000 },
      "none",
      0,
    ],
    [
      "keeps its nodes if the load was recently higher",
      { nodes: createEvenNodes(4, 10), need: 2.8 },
      "none",
      0,
    ],
    [
      "removes a node if the recent load was low too",
      { nodes: createEvenNodes(4, 10), need: 2.6 },
      "remove",
      1,
    ],
    [
      "keeps a node if the rest would have no headroom",
      { nodes: createEvenNodes(4, 70) },
      "none",
      0,
    ],
    [
      "removes a node if the rest would have headroom",
      { nodes: createEvenNodes(4, 67) },
      "remove",
      1,
    ],
    [
      "keeps its nodes if requests are few but much data is stored",
      { nodes: createEvenNodes(4, 10, 800) },
      "none",
      0,
    ],
    ["removes no node at the minimum", { nodes: createEvenNodes(2, 1) }, "none", 0],
    [
      "keeps at least as many nodes as replicas",
      { nodes: createEvenNodes(3, 1), replicas: 3 },
      "none",
      0,
    ],
    [
      "does nothing while a node sends no load report",
      { nodes: [...createEvenNodes(4, 200), [1, "r", null]] },
      "none",
      0,
    ],
    [
      "weights each node's target load by its capacity",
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
      "assumes that new nodes have the mean capacity",
      {
        nodes: [
          [4, "a", 600],
          [2, "b", 300],
        ],
      },
      "add",
      1,
    ],
  ])("%s", (_title, scenario, action, count) => {
    const decision = decide(scenario);
    expect([decision.action, decision.count]).toEqual([action, count]);
    expect(decision.which).toHaveLength(action === "remove" ? 1 : 0);
    expect(decision.reason).not.toBe("");
  });

  test("counts a node without a load report as loaded at the target", () => {
    expect(decide({ nodes: [...createEvenNodes(3, 20), [2, "r", null]] }).need).toBeCloseTo(2.6);
  });
});

describe("when scaling down, the autoscaler", () => {
  test.each<[string, Scenario, string]>([
    [
      "removes the node that stores the least data",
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
      "never removes the deciding node",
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
      "removes a node from the rack with the most capacity",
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
      "never removes the last node of a rack that replicas need",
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
      "removes only a node whose capacity is not needed",
      {
        nodes: [
          [1, "a", 60],
          [5, "b", 300, 0],
          [1, "c", 1, 9],
        ],
      },
      "n3",
    ],
    ["breaks ties by removing the last node by name", { nodes: createEvenNodes(5, 1) }, "n5"],
  ])("%s", (_title, scenario, node) => {
    expect(decide(scenario).which).toEqual([node]);
  });

  test("removes a node as long as enough racks remain for the replicas", () => {
    const { action, reason } = decide({
      nodes: [
        [1, "a", 1],
        [1, "a", 1],
        [1, "b", 1],
        [1, "c", 1],
      ],
      replicas: 3,
    });
    expect([action, reason]).toEqual(["remove", expect.anything()]);
    const threeRacks: NodeRow[] = [
      [5, "a", 1],
      [1, "b", 1],
      [1, "c", 1],
    ];
    expect(decide({ nodes: threeRacks, replicas: 2 }).action).toBe("remove");
    const twoRacks: NodeRow[] = [
      [1, "a", 1],
      [1, "b", 1],
      [1, "b", 1, 5],
    ];
    expect(decide({ nodes: twoRacks, replicas: 2 }).which).toEqual(["n2"]);
  });
});

test("new nodes go to the rack with the least capacity", () => {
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
