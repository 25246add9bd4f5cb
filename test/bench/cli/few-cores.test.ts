// Tests that every command warns when the load is requested from more cores than the machine has.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test, vi } from "vitest";
import { fakeCli, runCliWithListener } from "./run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-few-cores-"));
const file = path.join(dir, "two.yaml");
fs.writeFileSync(
  file,
  `engine: [lsm]
workload: {name: workloadc, records: 100, operations: 100}
load: {clients: 2, cores: 2}
`,
);
afterAll(() => {
  vi.restoreAllMocks();
  fs.rmSync(dir, { recursive: true, force: true });
});

const DATA = ["--dir", path.join(dir, "data")];
const SIZES = ["--records", "100", "--benchmarks", "readrandom", "--clients", "2"];

const WARNING =
  "ringbench: requested load from 2 cores, but this machine has " +
  "1; load generators will share cores\n";

test.each([
  ["engines", "--engines", "lsm", ...SIZES, "--cores", "1,2", ...DATA],
  ["ycsb", "run", "--engine", "null", "--preset", "workloada", "-threads", "2", "--cores", "2"],
  ["run", file, "--out", path.join(dir, "out")],
])("%s warns once if two cores are requested on a single-core machine", async (...args) => {
  const cores = vi.spyOn(os, "availableParallelism").mockReturnValue(1);
  const oneCore = await fakeCli(...args);
  expect(oneCore.exit, oneCore.err).toBe(0);
  expect(oneCore.err.split(WARNING)).toHaveLength(2);
  cores.mockReturnValue(2);
  expect((await fakeCli(...args)).err).not.toContain("share cores");
});

test("choose prints the warning before it measures", async () => {
  vi.spyOn(os, "availableParallelism").mockReturnValue(1);
  const args = ["choose", "--engines", "lmdb", "--data", "1MB", "--clients", "2", "--cores", "2"];
  let hasWarned = false;
  const outcome = await runCliWithListener(
    ({ err }) => {
      if (hasWarned || !err.includes(WARNING)) return;
      hasWarned = true;
      process.emit("SIGINT");
    },
    [...args, ...DATA],
  );
  expect({ hasWarned, exit: outcome.exit }).toEqual({ hasWarned: true, exit: 130 });
});
