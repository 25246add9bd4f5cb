// A store that fails a check of its work fails every gate, and each output gives the example.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { runAbTest } from "../../../../bench/methods/gate/ab-test.ts";
import { toRunSet } from "../../../../bench/methods/gate/run-set.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { writeEngineVariant } from "../../../support/changed-engine.ts";
import { cli, fakeCli } from "../../cli/run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-wrong-work-"));
afterAll(() => fs.rmSync(dir, { recursive: true }));
const inDir = (name: string) => path.join(dir, name);

const EXAMPLE = "a get found nothing instead of 100 bytes";
let sound: Result;
let wrong: Result;

beforeAll(async () => {
  const args = ["--engines", "memory", "--benchmarks", "readrandom", "--records", "50"];
  sound = JSON.parse(
    (await fakeCli("engines", ...args, "--repeat", "6", "--json", "--dir", dir)).out,
  );
  // The other runs may only have escaped the sample.
  const checks = { results: { verdict: "failed", reason: EXAMPLE } } as const;
  wrong = { ...sound, rows: sound.rows.with(1, { ...sound.rows[1]!, checks }) };
  fs.writeFileSync(inDir("sound.json"), JSON.stringify(sound));
  fs.writeFileSync(inDir("wrong.json"), JSON.stringify(wrong));
});

test("a wrong head has regressed, even if too little data would pass", async () => {
  const files = ["--junit", inDir("junit.xml"), "--summary", inDir("summary.md")];
  const args = [inDir("sound.json"), inDir("wrong.json"), "--fail-on", "regressed", ...files];
  const { exit, out } = await cli("gate", "compare", ...args);
  expect(exit).toBe(1);
  expect(out).toContain(
    "\nregressed: memory returned wrong results, so its speed was not compared; " +
      "`ringbench conform` may find the cause\n",
  );
  expect(out + fs.readFileSync(inDir("junit.xml"), "utf8")).not.toMatch(/1\.0000|p = /);
  expect(out.split(EXAMPLE)).toHaveLength(2);
  expect(fs.readFileSync(inDir("junit.xml"), "utf8")).toMatch(new RegExp(`<failure.*${EXAMPLE}`));
  expect(fs.readFileSync(inDir("summary.md"), "utf8")).toContain(EXAMPLE);
  const limits = ["--metrics", "errors = 0", "--json"];
  expect(await cli("gate", "compare", inDir("wrong.json"), ...limits)).toMatchObject({ exit: 1 });
});

test.each([
  ["readseq opsPerSec", 1],
  ["lsm opsPerSec", 0],
  ["lsm opsPerSec, memory readseq p99", 1],
])("--metrics %s exits with %i: only a store's name exempts wrong work", async (metrics, code) => {
  const others = sound.rows.flatMap((row) => [
    { ...row, benchmark: "readseq" },
    { ...row, engine: "lsm" },
  ]);
  const files = [sound, wrong].map((result, i) => {
    const file = inDir(`more-${i}.json`);
    fs.writeFileSync(file, JSON.stringify({ ...result, rows: [...result.rows, ...others] }));
    return file;
  });
  const { exit, out } = await cli("gate", "compare", ...files, "--metrics", metrics);
  expect(exit, out).toBe(code);
  expect(out).toContain(EXAMPLE);
});

test("gate ab takes exit code 1 for wrong work, and names its base once", async () => {
  const versions = ["sound", "wrong"].map((name, code) => {
    fs.mkdirSync(inDir(`${name}/bench/system`), { recursive: true });
    fs.writeFileSync(inDir(`${name}/bench/system/gate-link.ts`), "");
    const main = inDir(`${name}/bench/cli/main.ts`);
    fs.mkdirSync(path.dirname(main), { recursive: true });
    const text = JSON.stringify(fs.readFileSync(inDir(`${name}.json`), "utf8"));
    fs.writeFileSync(main, `console.log(${text}); process.exitCode = ${code};`);
    return inDir(name);
  });
  const sides = ["--base", versions[0]!, "--head", versions[1]!];
  const { exit, out, err } = await cli("gate", "ab", ...sides, "--", "engines");
  expect([exit, out], err).toEqual([1, expect.stringContaining(EXAMPLE)]);
  expect((out + err).split("given by --base")).toHaveLength(2);
});

test("conform is not suggested for a database", () => {
  const rows = wrong.rows.map((row) => ({ ...row, engine: "redis", store: { engine: "redis" } }));
  const { summary } = toRunSet({ ...wrong, rows }).metrics[0]!.wrongStore!;
  expect(summary).toBe("redis returned wrong results, so its speed was not compared");
});

test("the fix of a wrong base is no regression", async () => {
  const { exit } = await cli("gate", "compare", inDir("wrong.json"), inDir("sound.json"));
  expect(exit).toBe(2);
});

test("a wrong result cannot become a baseline", async () => {
  const { exit, out, err } = await cli(
    "gate",
    "baseline",
    inDir("sound.json"),
    inDir("wrong.json"),
  );
  expect([exit === 0, out]).toEqual([false, ""]);
  expect(err).toContain(EXAMPLE);
});

test.each([1, 3])("an A/B test fails if run %i of head is wrong, and ends early", async (n) => {
  let count = 0;
  const measure = async () => {
    return { base: toRunSet(sound), head: toRunSet(++count === n ? wrong : sound) };
  };
  const rules = { alpha: 0.01, minChange: 0.05, isPaired: true } as const;
  const options = { rules, wanted: undefined, allowDifferent: false, maxRuns: 20, measure };
  const evaluation = await runAbTest(options);
  expect([evaluation?.verdict, count]).toEqual(["regressed", n]);
});

const OPEN = "async (options) => Object.assign(await memoryModule.open(options), { put() {} })";

test.each([
  ["ycsb", ["load", "--dir", inDir("store"), "-p", "recordcount=20", "--engine"]],
  ["engines", ["--benchmarks", "fillseq", "--records", "20", "--dir", dir, "--engines"]],
])("%s writes its report, gives the example once, and exits with 1", async (name, flags) => {
  const engine = writeEngineVariant(dir, "lossy", `{ open: ${OPEN} }`);
  const rest = ["--durability", "memory", "--out", inDir(name)];
  const { exit, out, err } = await cli(name, ...flags, engine, ...rest);
  expect(exit, err).toBe(1);
  expect((out + err).split("a get found nothing")).toHaveLength(2);
  expect(out + err).toContain("lossy: wrong result: after the run, a get found nothing");
  expect(out + err).not.toMatch(/not comparable:|next, to/i);
  expect(err.trimEnd().split("\n").at(-1)).toMatch(
    /lossy returned wrong results in 1 of 1 run, so .*; `.* conform \S+lossy.mjs` may find/,
  );
  expect(fs.readFileSync(inDir(`${name}/rows.csv`), "utf8")).toContain("not comparable: wrong");
});
