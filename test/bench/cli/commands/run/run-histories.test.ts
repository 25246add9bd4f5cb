import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, test } from "vitest";
import { cli } from "../../run-cli.ts";

const EXPERIMENT = `
target: sim
engine: memory
durability: group
keyspace: {n: 3, conflicts: [linearizable, lww]}
cluster: {nodes: 3, latency: lnkd-disk}
consistency: [{r: 1, w: 1, repair: "off"}]
workload: {name: workloada, records: 5, operations: 300, value: 100}
load: {clients: 8}
`;

test("--histories saves one history per keyspace, and only lww's is not linearizable", async () => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-histories-"));
  try {
    fs.writeFileSync(path.join(dir, "e.yaml"), EXPERIMENT);
    const out = path.join(dir, "out");
    const outcome = await cli("run", path.join(dir, "e.yaml"), "--histories", "--out", out);
    expect(outcome.exit, outcome.err).toBe(0);
    expect(outcome.err).toContain("check-history FILE --model register --format jsonl");
    const files = fs.readdirSync(path.join(out, "histories")).sort();
    const checkArgs = ["--model", "register", "--format", "jsonl", "--json"];
    const verdicts = [];
    for (const file of files) {
      const checked = await cli("check-history", path.join(out, "histories", file), ...checkArgs);
      verdicts.push(JSON.parse(checked.out).linearizable);
    }
    expect(verdicts).toEqual([true, false]);
  } finally {
    fs.rmSync(dir, { recursive: true, force: true });
  }
});
