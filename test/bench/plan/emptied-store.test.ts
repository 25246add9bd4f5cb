import { expect, test } from "vitest";
import { describeEmptiedStore } from "../../../bench/plan/emptied-store.ts";
import { createWorkloadByName } from "../../../workloads/catalogue.ts";
import { fakeCli, inProcessCli } from "../cli/run-cli.ts";

const DRAINING = "--workload mix --property deleteproportion=1 --records 100 --value 10".split(" ");

test.each([
  ["engines", "--engines", "memory"],
  ["quorum", "--n", "3"],
])("%s refuses a mix that would run out of records", async (...command) => {
  const { exit, err } = await fakeCli(...command, ...DRAINING, "--operations", "1000");
  expect(err).toContain("mix deletes all 100 records in its first 200 operations");
  expect(exit).toBe(64);
});

test("a run of a set time that has run out of records is not comparable", async () => {
  const few = ["--records", "1", "--time", "0.1s", "--warmup", "10", "--json"];
  const args = DRAINING.toSpliced(DRAINING.indexOf("--records"), 2, ...few);
  const { out } = await inProcessCli("engines", "--engines", "memory", ...args);
  expect(JSON.parse(out).rows[0].incomparable).toContain("mix deletes all");
});

test("each key of a batch counts as an operation, and a queue never runs out", () => {
  const sizes = { records: 1000, operations: 0, valueBytes: 10, seed: 1, clients: 1 };
  const properties = { readproportion: "1", updateproportion: "0", deleteproportion: "1" };
  const mix = createWorkloadByName("mix", { ...sizes, properties, batch: 10 });
  expect(describeEmptiedStore(mix, 1000, 1090)).toBeUndefined();
  expect(describeEmptiedStore(mix, 1000, 1110)).toContain("first 1,100 operations");
  expect(describeEmptiedStore(createWorkloadByName("queue", sizes), 1000, 1e9)).toBeUndefined();
});
