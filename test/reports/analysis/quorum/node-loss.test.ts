import { expect, test } from "vitest";
import {
  describeNodeLoss,
  findNodeLossEffect,
} from "../../../../reports/analysis/quorum/node-loss.ts";
import type { ClusterSettings, Row } from "../../../../reports/model/result.ts";

const BOTH = "it still serves reads and writes. That loss destroys no";
const TWO_CENTRES = { n: 4, nodes: 4, centres: { a: 2, b: 2 }, replicas: { a: 2, b: 2 } };

test.each<[Partial<ClusterSettings>, string]>([
  [{ r: 2, w: 2 }, BOTH],
  [{ r: 1, w: 3 }, "it still serves reads, but writes fail. That loss destroys no"],
  [{ readLevel: "ALL", writeLevel: "ONE" }, "it still serves writes, but reads fail. It can lose"],
  [{ r: 3, w: 3, sloppy: true, nodes: 4 }, BOTH],
  [{ r: 2, w: 2, pw: 3, sloppy: true, nodes: 4 }, "it still serves reads, but writes fail."],
  [{ conflicts: "linearizable" }, BOTH],
  [{ ...TWO_CENTRES, level: "QUORUM" }, BOTH],
  [{ ...TWO_CENTRES, level: "LOCAL_QUORUM" }, "its reads and writes fail. That loss destroys no"],
])("the loss of a node is described for %j", (settings, expected) => {
  const row = { cluster: { nodes: 3, n: 3, conflicts: "lww", ...settings } } as Row;
  expect(describeNodeLoss(findNodeLossEffect(row)!)).toContain(`If one node is lost, ${expected}`);
});
