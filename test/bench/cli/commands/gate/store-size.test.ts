import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { parseMetrics } from "../../../../../bench/cli/commands/gate/flags.ts";
import { sizeMeasuredStores } from "../../../../../bench/cli/commands/gate/store-size.ts";
import { cli, fakeCli } from "../../run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-store-size-"));
afterAll(() => fs.rmSync(dir, { recursive: true }));

const size = (flags: string, metrics = ["p99"]) =>
  sizeMeasuredStores(`engines --engines ${flags}`.split(" "), parseMetrics(metrics, "--metrics"));

test.each([
  ["fjall@.", "--records 84000 --cache 4194304"],
  ["lsm --value 400", "--records 84000 --cache 16777216"],
  ["lsm --value 20", "--records 420000 --cache 4194304"],
  ["lsm --cache 32MiB", "--records 672000"],
  ["lsm --cache 32MiB", "--records 672000"],
  ["lsm --setting lsm.memtableBytes=8MiB", "--records 672000"],
  ["lsm.memtableBytes=8MiB", "--records 672000"],
  ["./mine.ts --suite ycsb", "--records 68000"],
  ["lsm --workload workloada --operations 500", "--records 68000"],
  ["lsm --time 1s --cache 1MiB,8MiB,2MiB", "--records 168000"],
  ["lsm --cache=1MiB --value 1000,50", "--records 42000"],
  ["lsm --value 1MiB", "--records 1000"],
])("the stores of %s get %s, which is twice the largest cache", (flags, args) => {
  expect(size(flags)?.args.join(" ")).toBe(args);
});

test.each([
  "--records 1000000",
  "--records=5",
  "--operations 5",
  "--benchmarks deleterandom --operations 5",
  "--workload ./own.ts",
  "--benchmarks ./own.ts",
  "--suite ycsb --property recordcount=5",
  "--suite ycsb --store redis",
  "--memory 64MiB",
  "--db-bench-cache 1GiB",
  "--num=5",
  "--cache 1GiB",
  "--value 0",
  "--value large",
  "--value",
  "--suite faults",
  "--suite ycsb --nodes 2 --r 3",
])("a command with %s stays as it is", (flags) => {
  expect(size(`lsm ${flags}`)).toBeUndefined();
});

test("an experiment keeps its size", () => {
  expect(sizeMeasuredStores(["run", "experiment.yaml"], undefined)).toBeUndefined();
});

test.each(["p99 < 5 ms", "errors = 0", "opsPerSec > 5 within 3 %"])(
  "the limit %s keeps the default size",
  (limit) => {
    const note = expect.stringMatching(/1,000,000 records.*absolute limit/);
    expect(size("lsm", ["p50", limit])).toEqual({ args: [], note });
  },
);

async function measureFake(records: number): Promise<string> {
  const args = ["--engines", "memory", "--benchmarks", "readrandom", "--records", `${records}`];
  return (await fakeCli("engines", ...args, "--json", "--dir", dir)).out;
}

test("every run of both versions gets the size, and each output states it once", async () => {
  const result = JSON.stringify(await measureFake(50));
  const log = path.join(dir, "log");
  const sides = ["base", "head"].flatMap((side) => {
    const main = path.join(dir, side, "bench/cli/main.ts");
    fs.mkdirSync(path.dirname(main), { recursive: true });
    fs.mkdirSync(path.join(dir, side, "bench/system"));
    fs.writeFileSync(path.join(dir, side, "bench/system/gate-link.ts"), "");
    const line = `"${side} " + process.argv.slice(2).join(" ") + "\\n"`;
    const append = `require("node:fs").appendFileSync(${JSON.stringify(log)}, ${line});`;
    fs.writeFileSync(main, `${append} console.log(${result});`);
    return [`--${side}`, path.join(dir, side)];
  });
  const gate = (...flags: string[]) =>
    cli("gate", "ab", ...sides, "--runs", "6", ...flags, "--", "engines", "--time", "1s");
  const stated = "--records 84000, which is at least twice the 4";
  const sized = "engines --time 1s --records 84000 --cache 4194304 --json";
  const summary = path.join(dir, "summary.md");
  const { out, err } = await gate("--summary", summary);
  expect((out + err).split(stated), err).toHaveLength(2);
  expect(fs.readFileSync(summary, "utf8").split(stated)).toHaveLength(2);
  expect(new Set(fs.readFileSync(log, "utf8").trim().split("\n"))).toEqual(
    new Set(["base", "head"].map((side) => `${side} ${sized}`)),
  );
  const { notes } = JSON.parse((await gate("--json")).out);
  expect(notes).toContainEqual(expect.stringContaining(stated));
  expect((await gate("--metrics", "errors = 0")).err).toContain("has an absolute limit");
});

test("a baseline joins results of one size, and refuses two sizes", async () => {
  const files: string[] = [];
  for (const records of [50, 50, 2000]) {
    files.push(path.join(dir, `result-${files.length}.json`));
    fs.writeFileSync(files.at(-1)!, await measureFake(records));
  }
  expect(await cli("gate", "baseline", ...files.slice(0, 2))).toMatchObject({ exit: 0 });
  const err = expect.stringContaining("50 records and 2,000 records");
  expect(await cli("gate", "baseline", ...files)).toMatchObject({ exit: 2, out: "", err });
});
