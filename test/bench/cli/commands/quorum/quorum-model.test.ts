// `quorum` claims no more than its cost profile can show. Only one test simulates nodes.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { describeProfile, loadCostProfile } from "../../../../../bench/costs/profile.ts";
import type { PlannedRun } from "../../../../../bench/plan/planned-run.ts";
import type { Row } from "../../../../../reports/model/result.ts";
import { writeCostProfile } from "../../../../support/cost-profile.ts";
import { createFakeExecutor } from "../../../../support/fake-executor.ts";
import { newDir } from "../../new-dir.ts";
import { cli, cliWith } from "../../run-cli.ts";

const SMALL = "quorum --operations 200 --read-level QUORUM --write-level QUORUM --p99 50";
const SIZED = `${SMALL} --rate 1000 --nodes 3,6`;

function plant(opsPerSec = 1e5) {
  const amendRow = (row: Row, { cluster, engine }: PlannedRun) => {
    const costProfile = describeProfile(cluster!.costs!, loadCostProfile(cluster!.costs, engine)!);
    return { ...row, cluster: { ...row.cluster!, costProfile } };
  };
  return createFakeExecutor({ opsPerSec: () => opsPerSec, amendRow });
}

async function runQuorum(line: string, context: Parameters<typeof cliWith>[0] = plant()) {
  const { exit, out, err } = await cliWith(context, ...line.split(" "), "--json");
  expect(out, err).not.toBe("");
  return { exit, err, out, ...JSON.parse(out) };
}

test.each([
  ["--workload workloade", "scans"],
  ["--value 5KiB", "values above 4 kB"],
  ["--engine lsm --workload workloadc --records 200k", "data beyond the cache"],
])("%s gets no node count, and no error of the model", async (flags, work) => {
  const { exit, err, sizing } = await runQuorum(`${SIZED} ${flags}`);
  const reason = `because the model does not cover ${work}`;
  const text = expect.stringContaining(`there is no node count, ${reason}`);
  expect([exit, sizing]).toMatchObject([2, [{ nodes: null, engines: [], text }]]);
  expect(sizing[0].confirm.join(" ")).toMatch(/--target processes .*--nodes 3,6 /);
  expect(err).toContain(reason);
  expect(err).not.toContain("median error");
});

test.each([
  "--value 4KiB",
  "--value 16",
  "--engine memory --workload workloadc --records 200k",
  "--engine sqlite",
])("%s gets a node count, with the error and its processor", async (flags) => {
  const { exit, err, sizing } = await runQuorum(`${SIZED} ${flags}`);
  expect([exit, sizing[0].nodes]).toEqual([0, 3]);
  expect(err).toContain(
    "measured on Intel(R) Xeon(R) Processor @ 2.00GHz (median error there, in independent cases: ",
  );
});

test("with scans, only what does not depend on speed is decided", async () => {
  const scans = "--workload workloade";
  expect((await runQuorum(`${SIZED} ${scans}`, plant(500))).exit).toBe(2);
  expect((await runQuorum(`${SIZED} ${scans} --survive nodes=2`)).exit).toBe(1);
  // One operation in twenty is a write, and a limit on p99 needs a hundred.
  const { sizing } = await runQuorum(`${SMALL} ${scans} --engine lsm,hashlog --operations 3000`);
  expect(sizing[0].text).toMatch(/^Recommended: lsm or hashlog, .* cannot rank the engines/);
  const { answer } = await runQuorum(`${SMALL} ${scans} --operations 3000`);
  expect(answer.text).toMatch(/^Recommended: .* needs confirming .* does not cover scans/);
});

test("the simulation finds the large values and the scans of a workload file", async () => {
  const file = path.join(newDir(), "rare.mjs");
  const source = `export const workload = {
    requires: ["scan"],
    load: (store, record, { value }) => store.put("k" + record, value(record === 7 ? 9000 : 50)),
    steps: { list: { weight: 1, run: (store) => store.scan("k", 2) } },
  };`;
  fs.writeFileSync(file, source);
  const args = `${SMALL} --records 10 --durability group --json --workload`.split(" ");
  const { out, err } = await cli(...args, file);
  expect(JSON.parse(out).rows, err).toMatchObject([
    {
      unmodelledWork: ["scans", "large values"],
      costProfile: { valueBytesMax: 9000, syncUs: expect.any(Number) },
    },
  ]);
});

test("a note names the duration of a simulated sync", async () => {
  const costProfile = { ...describeProfile("auto", loadCostProfile("auto", "lsm")!), syncUs: 500 };
  const amendRow = (row: Row) => ({ ...row, cluster: { ...row.cluster!, costProfile } });
  const fake = createFakeExecutor({ opsPerSec: () => 1e5, amendRow });
  const { err, sizing } = await runQuorum(`${SIZED} --engine lsm --durability sync`, fake);
  expect(sizing).toMatchObject([{ nodes: 3 }]);
  expect(err).toMatch(/The model takes 500\sµs for a sync/);
});

test("the speed of this machine is named, and does not change the answer", async () => {
  const costs = writeCostProfile(newDir(), { probeUs: 100_000 });
  const line = `${SIZED} --engine memory --costs ${costs}`;
  const runOnMachine = (stepMs: number) => {
    let nowNs = 0;
    return runQuorum(line, { ...plant(), clock: { now: () => (nowNs += 1e6 * stepMs) } });
  };
  const slow = await runOnMachine(250);
  const same = await runOnMachine(110);
  const fast = await runOnMachine(50);
  expect(slow.err).toMatch(/a test's processor .* 2\.50 times as slow, .*--calibrate/);
  expect(same.err).toContain("this machine is about as fast");
  expect(fast.err).toContain("2.00 times as fast");
  expect(slow.out).toBe(fast.out);
});
