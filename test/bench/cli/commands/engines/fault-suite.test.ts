// Tests that `engines --suite faults` finds an engine that silently returns wrong data, and that
// the printed command reproduces the failure.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import {
  countIncorrectOutcomes,
  faultResultSchema,
} from "../../../../../reports/model/commands/fault-result.ts";
import { FAULTS } from "../../../../../reports/model/fault-kinds.ts";
import { formatFaultResult } from "../../../../../reports/text/fault-text.ts";
import { runProgram } from "../../../../support/run-program.ts";
import { cli } from "../../run-cli.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-fault-cli-"));
afterAll(() => fs.rmSync(root, { recursive: true, force: true }));

const TINY = path.resolve("docs/examples/tiny-engine.ts");
/** The line of the example engine that throws on a record that is not valid JSON. */
const STRICT_PARSING =
  "apply(JSON.parse(new TextDecoder().decode(bytes.subarray(sizeBytes, end))), values, compress);";
/** The planted bug: invalid records are silently skipped. */
const LENIENT_PARSING = `{ try { ${STRICT_PARSING} } catch {} }`;

function writeLenientEngine(): string {
  const text = fs.readFileSync(TINY, "utf8");
  expect(text).toContain(STRICT_PARSING);
  const file = path.join(root, "silent.mts");
  fs.writeFileSync(file, text.replace(STRICT_PARSING, LENIENT_PARSING));
  return file;
}

test("a planted bug is found, and the printed command reproduces it", () => {
  const engineFile = writeLenientEngine();
  const suiteArgs = ["engines", "--suite", "faults", "--engines", engineFile, "--dir", root];
  const changedByteArgs = [
    ...suiteArgs,
    "--benchmarks",
    "changed byte",
    "--json",
    "--out",
    path.join(root, "out"),
  ];
  // The first case changes a byte of the folder's marker file, which is detected.
  const detected = runProgram(root, ...changedByteArgs, "--case", "0");
  const [first] = faultResultSchema.parse(JSON.parse(detected.out)).rows;
  expect(first).toMatchObject({ engine: "tiny", cases: 1, detected: 1, wrongValue: 0 });
  const bad = runProgram(root, ...changedByteArgs, "--case", "14");
  const result = faultResultSchema.parse(JSON.parse(bad.out));
  const [row] = result.rows;
  expect(countIncorrectOutcomes(row!)).toBe(1);
  expect([bad.exit, row!.violations], "it declares no checksums").toEqual([0, 0]);
  expect(formatFaultResult(result)).toContain("wrong or missing data without an error");
  const { what, command } = row!.example!;
  expect(command).toContain(
    ` engines --suite faults --engines ./${path.basename(engineFile)} ` +
      "--benchmarks 'changed byte' --case 14 --durability os --seed 1",
  );
  const source = fs.readFileSync(engineFile, "utf8");
  fs.writeFileSync(engineFile, source.replace("verifiesReads: false", "verifiesReads: true"));
  const again = runProgram(root, ...suiteArgs, "--benchmarks", "changed byte", "--case", "14");
  expect(again.out).toContain(what);
  expect(again.out).toContain("Cases that break a declared guarantee: tiny (changed byte: 1).");
  expect(again.exit).toBe(1);
  const page = fs.readFileSync(path.join(root, "out", "report.html"), "utf8");
  const { what: sentence, meaning } = FAULTS["changed byte"];
  for (const text of [sentence, meaning, "--case 14"]) expect(page.includes(text), text).toBe(true);
});

test("flags that have no effect and unknown faults are rejected", async () => {
  const suite = ["engines", "--suite", "faults"];
  const getStderr = async (...args: string[]) => (await cli(...suite, ...args)).err;
  expect(await getStderr("--records", "5")).toContain(
    "--records has no effect with --suite faults",
  );
  expect(await getStderr("--benchmarks", "fire")).toContain('unknown fault "fire"');
  expect(await getStderr("--case", "3")).toContain(
    "--case requires exactly one engine and one fault",
  );
  const other = await cli("engines", "--case", "3");
  expect(other.err).toContain("--case requires --suite faults");
});

const LSM = "plain=lsm compress=false";

/** Runs the fault "cut file", which truncates a file of the store, on the `lsm` engine. */
function runCutFileFault(...args: string[]) {
  const suite = ["engines", "--suite", "faults", "--engines", LSM, "--dir", root];
  return cli(...suite, "--benchmarks", "cut file", ...args);
}

test("the printed command includes the label and settings of the engine", async () => {
  const settingArgs = ["--setting", "lsm.blockBytes=512", "--setting", "lsm.level0Trigger=3"];
  const { out } = await runCutFileFault("--case", "1", ...settingArgs);
  expect(out).toContain(` --seed 1 ${settingArgs.join(" ")}\n`);
  expect(out).toContain(` --engines '${LSM}' `);
  expect(out).toMatch(/^plain +cut file/m);
  expect(out).toMatch(/cut file {2}1 of [\d,]+ /);
  expect(out).toContain("\nSeed: 1\n");
});

test("durability memory is rejected, because it guarantees nothing after a kill", async () => {
  const { exit, err } = await runCutFileFault("--durability", "memory");
  expect(exit).toBe(64);
  expect(err).toContain(
    "guarantees nothing after a kill, so lost writes would not be violations; use os, group",
  );
});

test("an out-of-range --case is rejected with the number of cases", async () => {
  const { exit, err } = await runCutFileFault("--case", "5000000");
  expect(exit).toBe(64);
  expect(err).toMatch(
    /--case must be from 0 to \d+, got 5000000: fault "cut file" has [\d,]+ cases for plain/,
  );
});

test("a fault without any checkable case exits with 2 instead of passing", () => {
  // The fault "older file" replaces a file with an earlier version of itself. In this engine only
  // the open log changes, and an earlier version of it looks like an intact store, so there are no
  // cases.
  const suite = ["engines", "--suite", "faults", "--engines", TINY, "--dir", root];
  for (const args of [[], ["--case", "0"]]) {
    const { exit, out } = runProgram(root, ...suite, "--benchmarks", "older file", ...args);
    expect(exit).toBe(2);
    expect(out).toMatch(/^No cases were run\./);
    expect(out).toContain(
      "older file: no cases: each would be indistinguishable from " +
        "an intact store; rolling back an open",
    );
  }
});

test("`report` regenerates the HTML page of the fault suite", async () => {
  const out = path.join(root, "faults");
  await runCutFileFault("--case", "1", "--out", out);
  const page = path.join(out, "report.html");
  const before = fs.readFileSync(page, "utf8");
  expect(before).toMatch(/<td>1 of [\d,]+<\/td>/);
  expect(before).toContain("seed 1<");
  for (const given of [out, path.join(out, "faults.json")]) {
    fs.rmSync(page);
    expect(await cli("report", given)).toMatchObject({ exit: 0, out: `${page}\n` });
    expect(fs.readFileSync(page, "utf8")).toBe(before);
  }
  const both = await cli("report", out, out, "--out", path.join(root, "both"));
  expect(both.err).toContain("faults is a result of --suite faults and cannot be compared");
});
