// `--explain` from the command line to the report. What a profile contains is tested in
// test/bench/addons/explain/.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type ExecuteTrial, executeTrial } from "../../../../bench/run/execute-trial.ts";
import { formatPublishedResult } from "../../../../reports/addons/publish/published-text.ts";
import { parseResult } from "../../../../reports/stored/read.ts";
import { createFakeExecutor } from "../../../support/fake-executor.ts";
import { fingerprintFolder } from "../../../support/fingerprint.ts";
import { cli, cliWith } from "../../cli/run-cli.ts";

let root = "";
beforeAll(() => {
  root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-explain-"));
});
afterAll(() => fs.rmSync(root, { recursive: true, force: true }));

const compare = (...flags: string[]) => [
  ...["engines", "--engines", "lsm,hashlog", "--benchmarks", "readrandom", "--records", "100"],
  ...["--repeat", "3", "--dir", root, "--json", ...flags],
];

test("one extra run of each configuration follows the measurement, and is no row", async () => {
  const fake = createFakeExecutor();
  const { exit, out, err } = await cliWith(fake, ...compare("--explain"));
  expect(exit, err).toBe(0);
  const { rows, explanations = [] } = parseResult(out);
  expect(rows).toHaveLength(6);
  const isProfiled = fake.trials.map(({ runs }) => runs[0]!.explain !== undefined);
  expect(isProfiled).toEqual([...Array(6).fill(false), true, true]);
  const explained = explanations.map(({ label, row }) => [label, rows[row!]!.engine]);
  expect(explained.sort()).toEqual([
    ["hashlog readrandom", "hashlog"],
    ["lsm readrandom", "lsm"],
  ]);
  const published = formatPublishedResult(parseResult(out), { makerOf: [], licence: "CC0-1.0" });
  expect(JSON.parse(published)).not.toHaveProperty("explanations");
});

test("without the flag nothing is profiled", async () => {
  const fake = createFakeExecutor();
  const { out } = await cliWith(fake, ...compare());
  expect(parseResult(out)).not.toHaveProperty("explanations");
  expect(fake.trials).toHaveLength(6);
});

test("a profiled run that fails costs only its explanation", async () => {
  const fake = createFakeExecutor({
    onRun: ({ explain, engine }) => {
      if (explain !== undefined && engine === "lsm") throw new Error("planted");
    },
  });
  const { exit, out } = await cliWith(fake, ...compare("--explain"));
  const { rows, explanations = [], partial } = parseResult(out);
  expect({ exit, rows: rows.length, partial }).toEqual({ exit: 0, rows: 6, partial: false });
  const failed = explanations.filter(({ notes }) => /extra run failed.*planted/.test(notes[0]!));
  expect(failed.map(({ engine }) => engine)).toEqual(["lsm"]);
});

test("a run in virtual time is not repeated, and the output says why", async () => {
  const file = path.join(root, "sim.yaml");
  fs.writeFileSync(file, "target: sim\nworkload: { name: workloada, records: 10, time: 1s }\n");
  const fake = createFakeExecutor();
  const { out } = await cliWith(fake, "run", file, "--explain", "--out", path.join(root, "sim"));
  expect(out).toContain("not profiled, because virtual time has no CPU time");
  expect(fake.trials.filter(({ runs }) => runs[0]!.explain !== undefined)).toEqual([]);
});

test("the profiled run of ycsb leaves the user's store alone, and is too short here", async () => {
  const dir = path.join(root, "store");
  const store = ["--engine", "hashlog", "--dir", dir, "--preset", "workloadc"];
  const counts = ["-p", "recordcount=20", "-p", "operationcount=20"];
  expect((await cli("ycsb", "load", ...store, ...counts)).exit).toBe(0);
  let before: unknown;
  const fake = createFakeExecutor({
    onRun: () => {
      before = fingerprintFolder(dir);
    },
  });
  const faked = await cliWith(
    { executeTrial: fake.executeTrial },
    "ycsb",
    "run",
    ...store,
    ...counts,
    "--explain",
  );
  expect(
    fake.trials.map(({ kept }) => kept),
    faked.out + faked.err,
  ).toEqual([undefined]);
  expect(fingerprintFolder(dir)).toEqual(before);
  const { exit, out } = await cli("ycsb", "run", ...store, ...counts, "--explain");
  expect({ exit, out }).toEqual({ exit: 0, out: expect.stringContaining("too short") });
  expect(out).toMatch(/Warning: .+ Use -p operationcount=\d+/);
});

test("the report links a profile that names the user's function and holds no key", async () => {
  const engine = path.join(root, "engine.mjs");
  const index = new URL("../../../../engines/public.ts", import.meta.url).href;
  fs.writeFileSync(
    engine,
    `import { loadEngine } from ${JSON.stringify(index)};
function burnTime() { let h = 1; for (let i = 0; i < 3e5; i++) h = Math.imul(h, 31) + i; return h; }
const inner = await loadEngine("memory");
export default { ...inner, name: "mine", async open(options) {
  const store = await inner.open(options);
  const get = store.get.bind(store);
  store.get = (key) => (burnTime() === 0.5 ? undefined : get(key));
  return store;
} };`,
  );
  const out = path.join(root, "report");
  const flags = ["--benchmarks", "readrandom", "--records", "500", "--repeat", "1", "--out", out];
  // At any other durability, the engine would first go through the crash cases of `conform`.
  const store = ["--engines", engine, "--durability", "memory"];
  const run = await cli("engines", ...store, ...flags, "--explain");
  expect(run.exit, run.err).toBe(0);
  const { explanations = [] } = parseResult(fs.readFileSync(path.join(out, "result.json"), "utf8"));
  const { functions, threads } = explanations[0]!.profile!;
  expect(functions.find(({ name }) => name === "burnTime")).toMatchObject({
    line: 2,
    layer: "engine",
  });
  const file = threads[0]!.file!;
  expect(fs.readFileSync(path.join(out, "report.html"), "utf8")).toContain(file);
  const text = fs.readFileSync(path.join(out, file), "utf8");
  expect(Object.keys(JSON.parse(text))).toEqual(expect.arrayContaining(["nodes", "samples"]));
  expect(text).not.toContain("000000000000");
});

test.each([
  [["engines", "--explain-inlining", "off"], "requires --explain"],
  [["engines", "--explain", "--explain-inlining", "no"], "expected one of on, off"],
  [["run", "engines", "--explain", "--shard", "1/2", "--out", "x"], "does not apply"],
])("%j is a usage error", async (args, message) => {
  expect(await cli(...args)).toMatchObject({ exit: 64, err: expect.stringContaining(message) });
});

test("choose profiles the measured part, not its timed warm-up", async () => {
  const folder = path.join(root, "choose");
  const traffic = ["--reads", "100%", "--data", "1MB", "--engines", "memory", "--seconds", "1"];
  const fake = createFakeExecutor();
  const executeOnlyProfiled: ExecuteTrial = (trial, ...rest) => {
    const isProfiled = trial.runs[0]!.explain !== undefined;
    if (isProfiled) expect(trial.runs[0]!.workload.warmupSeconds).toBeGreaterThan(0);
    return (isProfiled ? executeTrial : fake.executeTrial)(trial, ...rest);
  };
  const context = { executeTrial: executeOnlyProfiled, clock: fake.clock };
  await cliWith(context, "choose", ...traffic, "--explain", "--out", folder);
  const { explanations } = parseResult(fs.readFileSync(path.join(folder, "result.json"), "utf8"));
  expect(explanations![0]!.profile!.layerNs.engine).toBeGreaterThan(0);

  // A report in another folder has no profiles beside it.
  const readPage = (dir: string) => fs.readFileSync(path.join(dir, "report.html"), "utf8");
  await cli("report", folder, "--out", `${folder}-again`);
  expect(readPage(folder)).toContain('href="profiles/');
  expect(readPage(`${folder}-again`)).not.toContain('href="profiles/');
});

test("a resumed command keeps the explanations of the earlier one", async () => {
  const file = path.join(root, "resumed.yaml");
  fs.writeFileSync(
    file,
    "engine: memory\nworkload: { name: workloadc, records: 10, time: 50ms }\n",
  );
  const run = async () => {
    const { out } = await cli("run", file, "--explain", "--json", "--out", `${file}.out`);
    return parseResult(out).explanations!;
  };
  const first = await run();
  expect(first[0]!.operations).toBeGreaterThan(0);
  expect(await run()).toEqual(first);
});
