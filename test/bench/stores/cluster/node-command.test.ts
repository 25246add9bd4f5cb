// Goal: nodes on one machine size their V8 thread pools so that they share its cores.

import { expect, test } from "vitest";
import { buildNodeCommand } from "../../../../bench/stores/cluster/node-command.ts";

test.each([
  { nodes: 3, cores: 2, poolSize: 1 },
  { nodes: 3, cores: 8, poolSize: 2 },
  { nodes: 3, cores: 64, poolSize: 4 },
])(
  "$nodes nodes on $cores cores get $poolSize V8 pool threads each",
  ({ nodes, cores, poolSize }) => {
    expect(buildNodeCommand("node.yaml", nodes, cores)[1]).toBe(`--v8-pool-size=${poolSize}`);
  },
);
