// Goal: `engines --suite faults` finds out who lies, and what it prints shows it again.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { FAULTS } from "../../../../../reports/model/fault-kinds.ts";
import {
  countIncorrectOutcomes,
  faultResultSchema,
} from "../../../../../reports/model/fault-result.ts";
import { formatFaultResult } from "../../../../../reports/text/fault-text.ts";
import { runProgram } from "../../../../support/run-program.ts";
import { cli } from "../../run-cli.ts";

const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-fault-cli-"));
afterAll(() => fs.rmSync(root, { recursive: true, force: true }));

const TINY = path.resolve("docs/examples/tiny-engine.ts");
/** Passes over lines that are no JSON, as if nothing had been there. */
const LOUD =
  "apply(JSON.parse(new TextDecoder().decode(bytes.subarray(sizeBytes, end))), values, compress);";
const SILENT = `{ try { ${LOUD} } catch {} }`;

function silentEngine(): string {
  const text = fs.readFileSync(TINY, "utf8");
  expect(text).toContain(LOUD);
  const file = path.join(root, "silent.mts");
  fs.writeFileSync(file, text.replace(LOUD, SILENT));
  return file;
}

test("a planted bug is found, and the printed command shows it again", () => {
  const mine = silentEngine();
  const asked = ["engines", "--suite", "faults", "--engines", mine, "--dir", root];
  const bytes = [
    ...asked,
    "--benchmarks",
    "changed byte",
    "--json",
    "--out",
    path.join(root, "out"),
  ];
  // The first case, a byte of the mark of the folder, is detected.
  const fine = runProgram(root, ...bytes, "--case", "0");
  const [first] = faultResultSchema.parse(JSON.parse(fine.out)).rows;
  expect(first).toMatchObject({ engine: "tiny", cases: 1, detected: 1, wrongValue: 0 });
  const bad = runProgram(root, ...bytes, "--case", "14");
  const result = faultResultSchema.parse(JSON.parse(bad.out));
  const [row] = result.rows;
  expect(countIncorrectOutcomes(row!)).toBe(1);
  expect(formatFaultResult(result)).toContain(`Wrong or missing data without an error`);
  const { what, command } = row!.example!;
  expect(command).toContain(
    ` engines --suite faults --engines ${mine} --benchmarks 'changed byte' --case 14 ` +
      "--durability os --seed 1",
  );
  const again = runProgram(root, ...asked, "--benchmarks", "changed byte", "--case", "14");
  expect(again.out).toContain(what);
  const page = fs.readFileSync(path.join(root, "out", "report.html"), "utf8");
  const { what: sentence, meaning } = FAULTS["changed byte"];
  for (const text of [sentence, meaning, "--case 14"]) expect(page.includes(text), text).toBe(true);
});

test("what has no effect or does not exist is refused", async () => {
  const suite = ["engines", "--suite", "faults"];
  const said = async (...words: string[]) => (await cli(...suite, ...words)).err;
  expect(await said("--records", "5")).toContain("--records has no effect in --suite faults");
  expect(await said("--benchmarks", "fire")).toContain('unknown fault "fire"');
  expect(await said("--case", "3")).toContain("--case is one case of one engine");
  const other = await cli("engines", "--case", "3");
  expect(other.err).toContain("--case is for --suite faults");
});

/** One case of `lsm`. */
function tried(...words: string[]) {
  const suite = ["engines", "--suite", "faults", "--engines", "lsm", "--dir", root];
  return cli(...suite, "--benchmarks", "cut file", ...words);
}

test("the printed command has the settings of the engine", async () => {
  const set = ["--setting", "lsm.blockBytes=512", "--setting", "lsm.level0Trigger=3"];
  const { out } = await tried("--case", "1", ...set);
  expect(out).toContain(` --seed 1 ${set.join(" ")}\n`);
  expect(out).toMatch(/cut file {2}1 of [\d,]+ /);
  expect(out).toContain("\nSeed: 1\n");
});

test("a level that promises nothing is refused", async () => {
  const { exit, err } = await tried("--durability", "memory");
  expect(exit).toBe(64);
  expect(err).toContain("promises nothing after a kill, so no loss would be a lie; take os, group");
});

test("a case that does not exist is refused with the number of cases", async () => {
  const { exit, err } = await tried("--case", "5000000");
  expect(exit).toBe(64);
  expect(err).toMatch(/there is no --case 5000000: cut file of lsm has [\d,]+, from 0 to \d+/);
});

test("cases that nobody could judge are no praise", () => {
  // The only file that changes is the log, which is open.
  const suite = ["engines", "--suite", "faults", "--engines", TINY, "--dir", root];
  for (const words of [[], ["--case", "0"]]) {
    const { exit, out } = runProgram(root, ...suite, "--benchmarks", "older file", ...words);
    expect(exit).toBe(2);
    expect(out).toMatch(/^No case was tried\./);
    expect(out).toContain(
      "older file: no case: each would leave a store like a sound one; an open",
    );
  }
});

test("report makes the page of the suite again", async () => {
  const out = path.join(root, "faults");
  await tried("--case", "1", "--out", out);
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
  expect(both.err).toContain("faults is of --suite faults and cannot be compared");
});
