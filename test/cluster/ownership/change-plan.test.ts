import { describe, expect, test } from "vitest";
import { createKeyspace } from "../../../cluster/keyspace.ts";
import {
  type ChangePreview,
  type ChangeRequest,
  planChange,
} from "../../../cluster/ownership/change-plan.ts";
import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import type { RingNode } from "../../../cluster/ring/nodes.ts";
import { plan } from "../../../cluster/ring/plan.ts";
import { randomTokens } from "../../../cluster/ring/random-tokens.ts";
import type { Ring } from "../../../cluster/ring/ring.ts";
import { Random } from "../../../workloads/random.ts";

const createNodes = (count: number, dc = "a"): RingNode[] =>
  Array.from({ length: count }, (_, i) => {
    return { id: `${dc}${i + 1}`, capacity: 1, rack: `r${i + 1}`, dc };
  });

function planRing(nodes: readonly RingNode[], replicas: Readonly<Record<string, number>>): Ring {
  return plan(undefined, nodes, { replicas }, fixedPartitions(32), new Random(1)).ring;
}

const FIVE_NODES = createNodes(5);
const RING = planRing(FIVE_NODES, { a: 3 });
const DATA = createKeyspace({ name: "data", replicas: { a: 3 } });
const NEW_NODE = { id: "a6", capacity: 1, rack: "r6", dc: "a" };

/**
 * Plans a change. In a request, `leave` lists nodes that hand over their data, and `gone` lists
 * nodes that are permanently lost with their data.
 */
function planRequest(request: ChangeRequest, ring = RING, keyspaces = [DATA]) {
  const voters = ring.nodes.slice(0, 3).map(({ id }) => id);
  return planChange({ ring, voters }, keyspaces, request, new Random(2));
}

describe("a requested ring change", () => {
  const formatNodeIds = ({ nodes }: ChangePreview): string => nodes.map(({ id }) => id).join(" ");

  test("has a preview with the resulting nodes and the fraction of data that moves", () => {
    const { preview, change } = planRequest({ join: [NEW_NODE] });
    expect(formatNodeIds(preview)).toBe("a1 a2 a3 a4 a5 a6");
    // `movedShare` is the fraction of the ring that changes owner, and `idealShare` its minimum.
    expect(preview.idealShare).toBeCloseTo(1 / 6);
    expect(preview.movedShare).toBeGreaterThan(0.1);
    expect(preview.movedShare).toBeLessThan(0.25);
    expect(preview.losses).toEqual([]);
    expect(change).toMatchObject({ voters: ["a1", "a2", "a3"], gone: [] });
    expect(change.ring.epoch).toBe(RING.epoch + 1);
  });

  test("can remove, replace and reweight at once; a replacement inherits the settings", () => {
    const by = { id: "b" };
    const { preview, change } = planRequest({
      leave: ["a1"],
      replace: [{ old: "a2", by }],
      weights: { a5: 2 },
    });
    expect(preview.nodes).toEqual([
      FIVE_NODES[2],
      FIVE_NODES[3],
      { ...FIVE_NODES[4], capacity: 2 },
      { ...FIVE_NODES[1], id: "b" },
    ]);
    expect(change.voters).toEqual(["a3", "a4", "a5"]);
  });

  test("keeps the strategy of the ring", () => {
    const rules = { replicas: { a: 3 } };
    const ring = plan(undefined, FIVE_NODES, rules, randomTokens(8), new Random(1)).ring;
    const { change } = planRequest({ join: [NEW_NODE] }, ring);
    expect(change.ring.strategy).toBe("random-tokens");
    expect(change.ring.tokens).toHaveLength(48);
  });

  test.each<[ChangeRequest, string]>([
    [{ leave: ["x"] }, "x is not in the ring; its nodes are a1, a2, a3, a4, a5"],
    [{ weights: { x: 1 } }, "x is not in the ring"],
    [{ gone: ["x"] }, "x is not in the ring"],
    [{ replace: [{ old: "x", by: { id: "y" } }] }, "x is not in the ring"],
    [{ join: [FIVE_NODES[0]!] }, "a1 is already in the ring"],
    [{ leave: ["a1"], join: [FIVE_NODES[0]!] }, "a1 is already in the ring"],
    [{ replace: [{ old: "a1", by: { id: "a2" } }] }, "a2 is already in the ring"],
    [{ leave: ["a1"], weights: { a1: 2 } }, "a1 appears more than once"],
    [{ join: [NEW_NODE, NEW_NODE] }, "duplicate node id a6"],
    [{ join: [{ ...NEW_NODE, id: "a 6" }] }, 'invalid node name "a 6"'],
    [
      { join: [{ ...NEW_NODE, capacity: 0 }] },
      "the capacity of node a6 must be a finite number above 0, got 0",
    ],
    [
      { weights: { a1: Number.NaN } },
      "the capacity of node a1 must be a finite number above 0, got NaN",
    ],
    [
      { join: [{ ...NEW_NODE, dc: "b" }] },
      "a6 is in data centre b, where no keyspace has replicas",
    ],
    [{ leave: FIVE_NODES.map(({ id }) => id) }, "cannot remove all nodes"],
    [{}, "would not change the ring"],
  ])("%j is rejected with a specific message", (request, message) => {
    const refusal = { code: "CLUSTER_CHANGE", message: expect.stringContaining(message) };
    expect(() => planRequest(request)).toThrow(expect.objectContaining(refusal));
  });
});

describe("a ring change that would lose replicas", () => {
  const catchMessage = (action: () => unknown): string => {
    try {
      action();
      return "nothing";
    } catch (error) {
      return (error as Error).message;
    }
  };

  test("requires force if fewer nodes than replicas would remain", () => {
    expect(planRequest({ leave: ["a1", "a2"] }).preview.losses).toEqual([]);
    const request = { leave: ["a1", "a2", "a3"] };
    const loss = "keyspace data requires 3 replicas in a, but only 2 would remain";
    expect(catchMessage(() => planRequest(request))).toBe(
      `${loss}; to accept this, retry with \`force\``,
    );
    expect(planRequest({ ...request, force: true }).preview.losses).toEqual([loss]);
  });

  test("is allowed on a ring with too few nodes, unless it shrinks the ring further", () => {
    const small = planRing(createNodes(2), { a: 3 });
    expect(planRequest({ join: [NEW_NODE] }, small).preview.losses).toEqual([]);
    expect(planRequest({ replace: [{ old: "a1", by: NEW_NODE }] }, small).preview.losses).toEqual(
      [],
    );
    expect(catchMessage(() => planRequest({ leave: ["a1"] }, small))).toContain(
      "only 1 would remain",
    );
  });

  test("is safe with one node gone, but risks acknowledged writes with two", () => {
    expect(planRequest({ gone: ["a1"] }).preview.losses).toEqual([]);
    const message = catchMessage(() => planRequest({ gone: ["a1", "a3"] }));
    expect(message).toMatch(
      new RegExp(
        String.raw`^removing a1, a3 may lose acknowledged writes in \d+ of 32 partitions ` +
          "of keyspace data; .* `force`$",
      ),
    );
    const { preview, change } = planRequest({
      gone: ["a1", "a2", "a3"],
      join: [NEW_NODE],
      force: true,
    });
    expect(preview.losses[0]).toMatch(
      /^removing a1, a2, a3 loses all replicas of \d+ and may lose acknowledged /,
    );
    expect(change.gone).toEqual(["a1", "a2", "a3"]);
  });

  test("reports the loss of a local quorum only if the quorum has several nodes", () => {
    const twoDcNodes = [...createNodes(4), ...createNodes(4, "b")];
    const wide = createKeyspace({ name: "wide", replicas: { a: 3, b: 3 } });
    const ring = planRing(twoDcNodes, wide.replicas);
    expect(planRequest({ gone: ["a1", "b1"] }, ring, [wide]).preview.losses).toEqual([]);
    expect(catchMessage(() => planRequest({ gone: ["a1", "a2"] }, ring, [wide]))).toContain(
      "writes in",
    );
    const thin = createKeyspace({ name: "thin", replicas: { a: 1, b: 1, c: 1 } });
    const threeDcNodes = [...createNodes(2), ...createNodes(2, "b"), ...createNodes(2, "c")];
    const request = { gone: ["a1"] };
    const losses = planRequest(request, planRing(threeDcNodes, thin.replicas), [thin]).preview
      .losses;
    expect(losses).toEqual([]);
  });

  test("can drop a data centre with force, but never a keyspace's last node", () => {
    const twoDcNodes = [...createNodes(3), ...createNodes(1, "b")];
    const wide = createKeyspace({ name: "wide", replicas: { a: 3, b: 1 } });
    const ring = planRing(twoDcNodes, wide.replicas);
    const loss = "keyspace wide requires 1 replica in b, but only 0 would remain";
    expect(catchMessage(() => planRequest({ leave: ["b1"] }, ring, [wide]))).toContain(loss);
    const { preview, change } = planRequest({ leave: ["b1"], force: true }, ring, [wide]);
    expect(preview.losses).toEqual([loss]);
    expect(change.ring.nodes.map(({ dc }) => dc)).toEqual(["a", "a", "a"]);
    const far = createKeyspace({ name: "far", replicas: { b: 1 } });
    expect(catchMessage(() => planRequest({ leave: ["b1"], force: true }, ring, [far]))).toBe(
      "keyspace far would have no node left to hold a replica; add another node first",
    );
  });
});
