import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { parse } from "yaml";
import { groupIntoCells, resolveSettingName } from "../../../../../bench/addons/claims/cells.ts";
import { parseResult } from "../../../../../reports/stored/read.ts";
import { writeSingleThreadedEngine } from "../../../../support/changed-engine.ts";
import { createFakeExecutor } from "../../../../support/fake-executor.ts";
import { withOneDataSet } from "../../one-data-set.ts";
import { cli, cliWith } from "../../run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-choose-"));
const dataDirArgs = ["--dir", path.join(dir, "data")];
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

test("each value of a list gets its own answer, in the document and in the report", async () => {
  const out = path.join(dir, "several");
  const args = ["--reads", "100%", "--data", "100kB", "--seconds", "1", "--engines", "hashlog"];
  const lists = ["--value", "100,1KiB", "--out", out, "--json"];
  const run = await cliWith(
    withOneDataSet(createFakeExecutor()),
    "choose",
    ...args,
    ...lists,
    ...dataDirArgs,
  );
  expect(run).toMatchObject({
    exit: 0,
    err: expect.stringContaining("2 configurations x 1 engine"),
  });
  const measured = [...run.err.matchAll(/measuring (.*)/g)].map(([, name]) => name);
  expect(measured).toEqual(["value 100", "value 1KiB"]);
  const { answers } = JSON.parse(run.out);
  const answer = { engines: ["hashlog"] };
  expect(answers).toMatchObject([
    { factors: { value: "100" }, config: { valueBytes: 100 }, answer },
    { factors: { value: "1KiB" }, config: { valueBytes: 1024 }, answer },
  ]);
  const saved = parseResult(fs.readFileSync(path.join(out, "result.json"), "utf8"));
  expect(Object.keys(saved.choices!)).toEqual(["value 100", "value 1KiB"]);
  expect(saved.config).toMatchObject({ valueBytes: [100, 1024], clients: 1 });
  const sizes = new Set(
    saved.rows.map(({ benchmark, valueBytes }) => `${benchmark}: ${valueBytes}`),
  );
  expect([...sizes]).toEqual(["value 100: 100", "value 1KiB: 1024"]);
  // A claim about the result can refer to the swept setting by the name of its flag.
  expect(resolveSettingName("value", groupIntoCells(saved.rows))).toBe("value");
});

test("Ctrl-C during loading stops choose immediately and removes its data", async () => {
  const main = path.resolve("bench/cli/main.ts");
  const args = ["choose", "--data", "4GB", "--engines", "hashlog", ...dataDirArgs];
  const child = spawn(process.execPath, [main, ...args], { stdio: ["ignore", "ignore", "pipe"] });
  let stderr = "";
  child.stderr.setEncoding("utf8").on("data", (text: string) => {
    stderr += text;
    if (text.includes("loading")) child.kill("SIGINT");
  });
  const [code] = await once(child, "exit");
  expect({ code, stderr }).toEqual({
    code: 130,
    stderr: expect.stringContaining("no recommendation"),
  });
  expect(fs.existsSync(path.join(dir, "data"))).toBe(false);
});

test("options saved by --save can be overridden, and rerun with choose or run", async () => {
  const file = path.join(dir, "question.yaml");
  const args = ["--reads", "90%", "--data", "900TB", "--engines", "lsm,lmdb", "--save", file];
  expect((await cli("choose", ...args, ...dataDirArgs)).err).toContain("2 engines need");
  const saved = { reads: "90%", data: "900TB", engines: ["lsm", "lmdb"] };
  expect(parse(fs.readFileSync(file, "utf8"))).toEqual({ choose: saved });
  expect((await cli("run", file)).err).toContain("2 engines need");
  const varied = await cli("choose", file, "--engines", "lmdb", ...dataDirArgs);
  expect(varied.err).toContain("one engine needs");
  const requirementArgs = ["--need", "memory < 1 MB", "--save", file];
  await cli("choose", file, ...requirementArgs, ...dataDirArgs);
  await cli("choose", file, "--need", "none", "--save", file, ...dataDirArgs);
  expect(parse(fs.readFileSync(file, "utf8"))).toEqual({ choose: { ...saved, need: "none" } });
  fs.writeFileSync(file, "choose: {reeds: 80%}\n");
  const { exit, err } = await cli("choose", file, ...dataDirArgs);
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining("reads") });
});

test("--save does not overwrite a file that it did not write", async () => {
  const file = path.join(dir, "mine.txt");
  fs.writeFileSync(file, "mine");
  const { exit, err } = await cli("choose", "--save", file, ...dataDirArgs);
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining("choose another") });
  expect(fs.readFileSync(file, "utf8")).toBe("mine");
});

test("choose --cores rejects a single-threaded engine by name, before loading data", async () => {
  const mine = writeSingleThreadedEngine(dir);
  const args = ["--data", "1MB", "--engines", `lmdb,${mine}`, "--clients", "2", "--cores", "2"];
  const { exit, err } = await cli("choose", ...args, ...dataDirArgs);
  expect({ exit, err }).toEqual({
    exit: 64,
    err: expect.stringContaining("mine.mjs: only one thread"),
  });
  expect(err).not.toContain("loading");
});

test.each([
  ["--reads 80% --updates 30%", "add up to 100 %, got 110 %"],
  ["--reads 0.8", "did you mean 80%?"],
  ["--reads 80% --deletes 20%", "would empty the store"],
  ["--reads 60% --inserts 20% --deletes 20% --clients 2 --cores 2", "remove --cores"],
  ["--clients 2 --cores 3", "add --clients 3"],
  ["--value 1,000", "could mean 1 or 1000"],
  ["--memory 1,500MB", "could mean 1.5MB or 1500MB"],
  ["--reads 12,5%", "write 12.5"],
  ["--skew 0,99", "write 0.99"],
  ["--value 400,4Kilo", '"4Kilo"'],
  ["--data 900TB --engines lsm", "would fit"],
  ["--data 200", "add a unit, such as 200MB"],
  ["--need memory<100", "memory < 500 MB"],
  ["--need cheap", "expected one of operations, read p99"],
  ["--skew steep", '--skew "steep"; expected zipfian, uniform, latest, or an exponent'],
  ["--deadline 5", "write it with a unit, such as 90s, 5min or 1h"],
  ["--deadline 5m30", '--deadline "5m30" is not a duration'],
  ["--deadline 0s", "from 1s to 168h"],
  ["--deadline 1min,2min", "is not a duration"],
  ["--ttl 1h", "no engine expires keys; model expiry as deletes"],
  ["--ttl", "--inserts 10% --deletes 10%"],
  ["--like workloadz", "workloada"],
  ["--engines lsn", "lsm"],
  ["--keep stores", "--keep and --dir cannot be used together"],
  ["--trace /no/such/file", "no such file"],
  ["--trace x.csv --reads 80%", "remove --reads"],
])("choose %s is rejected before anything is loaded", async (args, reason) => {
  const { exit, err } = await cli("choose", ...args.split(" "), ...dataDirArgs);
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining(reason) });
});
