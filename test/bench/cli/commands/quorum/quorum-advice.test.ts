// Tests what `quorum` recommends from real simulations: for skewed mixes, and for a loss.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import type { QuorumSweep } from "../../../../../reports/model/commands/quorum.ts";
import { cli } from "../../run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-advice-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

async function runQuorum(args: string, operations = 600) {
  const small = ["--records", "64", "--operations", `${operations}`];
  const { exit, out, err } = await cli("quorum", ...small, ...args.split(" "), "--json");
  expect(out, err).not.toBe("");
  return { exit, err, ...(JSON.parse(out) as QuorumSweep) };
}

test.each([1, 2, 3, 4])("workload B is read at ONE with seed %i", async (seed) => {
  const { advice, answer, rows } = await runQuorum(
    "--workload workloadb --property writeallfields=true --staleness 0 " +
      `--read-level ONE,ALL --write-level ONE,ALL --seed ${seed}`,
  );
  expect(advice).toMatchObject({ readLevel: "ONE", writeLevel: "ALL" });
  expect(rows[0]!.readShare).toBeCloseTo(0.95, 1);
  expect(answer!.text).toContain(
    "If one node is lost, it still serves reads, but writes fail. That loss destroys no",
  );
});

test("--survive skips what cannot survive, and measures the best during the loss", async () => {
  const { rows, answer, err } = await runQuorum("--survive nodes=1 --durable --staleness 0");
  expect(rows.map(({ r, w, duringLoss }) => [r, w, duringLoss?.[0]?.of])).toEqual([
    [1, 2, undefined],
    [2, 2, ["n3"]],
  ]);
  expect(err).toContain("skipped: R=3 W=2: reads fail when a replica is lost");
  expect(err).toContain("skipped: R=1 W=1: losing one replica can lose acknowledged writes");
  expect(answer!.about.join("\n")).toMatch(/^With n3 down, once that is detected, reads take /m);
});

test("a limit that holds only while all nodes are up rejects the setting", async () => {
  // 3 % of the writes to a replica are slow. A quorum avoids them only if it has a spare replica.
  const latency = path.join(dir, "rarely-slow.csv");
  const fast = [..."ARS"].map((leg) => `${leg},0,0.1\n${leg},1,0.2\n`).join("");
  const slow = "W,0,0.1\nW,0.97,0.2\nW,0.9701,100\nW,1,101\n";
  fs.writeFileSync(latency, `leg,quantile,latencyMs\n${fast}${slow}`);
  const levels = "--read-level QUORUM --write-level QUORUM";
  const args = `${levels} --latency ${latency} --costs none --p99 20 --survive nodes=1`;
  const { exit, advice, nearest } = await runQuorum(args, 4000);
  expect({ exit, advice }).toEqual({ exit: 1, advice: null });
  expect(nearest!.misses).toEqual([expect.stringMatching(/^p99 of writes is .* with n3 down/)]);
});

test("the clients of a lost data centre neither fail nor add a trip to the latency", async () => {
  const { exit, rows } = await runQuorum(
    "--dc a:3,b:3 --wan 40ms --survive dc=1 --allow-lost-writes --p99 40 --clients 8 " +
      "--read-level LOCAL_QUORUM --write-level LOCAL_QUORUM",
  );
  expect(rows[0]!.duringLoss).toMatchObject([{ of: ["b"] }]);
  expect(exit).toBe(0);
});

test("if no setting can survive, all are measured and the closest is named", async () => {
  const { exit, rows, nearest } = await runQuorum("--n 2 --survive nodes=1 --durable --clients 8");
  expect([exit, rows.length, nearest?.r]).toEqual([1, 4, 1]);
});

test("the answer says so if the target cannot lose a node", async () => {
  const { answer } = await runQuorum("--survive nodes=1 --target process --clients 8");
  expect(answer!.about.join("\n")).toContain("The latency during the loss was not measured");
});
