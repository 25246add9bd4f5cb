import { expect, test } from "vitest";
import { fakeCli } from "../../cli/run-cli.ts";

const ENGINES = ["engines", "--engines", "lsm", "--repeat", "1", "--records", "100"];

test.each([
  [["--benchmarks", "readrandom"], /runs lasted under 1 s, down to 100.ms.*: use --time 10s$/m],
  [["--benchmarks", "fillseq"], /too short to mean much: raise --records$/m],
])("engines %j names the flag that lengthens its runs", async (flags, warning) => {
  const { out, err } = await fakeCli(...ENGINES, ...flags);
  expect(out.replace(/\n +/g, " ")).toMatch(warning);
  expect(err).not.toContain("too short");
});

test("a run of seconds needs no warning", async () => {
  const { exit, out } = await fakeCli(...ENGINES, "--benchmarks", "readrandom", "--time", "2s");
  expect([exit, out.includes("too short")]).toEqual([0, false]);
});
