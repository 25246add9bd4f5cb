// Goal: result rows and the `doctor` command report whether write-ahead logs are written through a
// memory mapping.

import { spawnSync } from "node:child_process";
import os from "node:os";
import path from "node:path";
import { expect, test } from "vitest";
import { findMappingObstacle } from "../../../engines/storage/mapped-tail.ts";
import { type Result, resultSchema } from "../../../reports/model/result.ts";
import { inTempDir } from "../../engines/support/stores.ts";
import { listNoteTexts } from "../../reports/list-note-texts.ts";
import { inProcessCli } from "../cli/run-cli.ts";

const MAIN = path.resolve("bench/cli/main.ts");
const NO_FFI = "--no-experimental-ffi";
const canMap = findMappingObstacle(os.tmpdir()) === undefined;

function run(command: string, nodeOptions = ""): Promise<string> {
  return inTempDir(async (dir) => {
    const env = { ...process.env, NODE_OPTIONS: nodeOptions };
    const args = [MAIN, ...command.split(" "), "--dir", dir];
    return spawnSync(process.execPath, args, { encoding: "utf8", env }).stdout;
  });
}

const ENGINES = "engines --records 500 --warmup 0";
const FILL = "--benchmarks fillrandom";

async function measure(flags: string, nodeOptions?: string): Promise<Result> {
  return resultSchema.parse(JSON.parse(await run(`${ENGINES} ${flags} --json`, nodeOptions)));
}

const listMapped = ({ rows }: Result) => rows.map(({ logMapped }) => logMapped);

test("rows record whether the log was mapped, and a report that mixes both warns", async () => {
  const engines = `${FILL} --engines lsm,memory,hashlog`;
  const usual = await measure(engines);
  const without = await measure(engines, NO_FFI);
  expect(listMapped(usual)).toEqual([canMap, canMap, canMap]);
  expect(listMapped(without)).toEqual([false, false, false]);
  const warnings = listNoteTexts([usual, without], ["a", "b"]).join("\n");
  expect(warnings.includes("The log of lsm, memory, hashlog was memory-mapped in")).toBe(canMap);
}, 60_000);

test.each([
  [`${FILL} --value 10000`, false],
  [`${FILL} --durability group`, false],
  ["--nodes 3 --suite ycsb --benchmarks workloada --durability os", canMap],
])(
  "with %s, logMapped reflects the actual run, not what the machine supports",
  async (flags, expected) => {
    const args = `${ENGINES} --engines hashlog ${flags} --json --dir`.split(" ");
    const { out } = await inTempDir((dir) => inProcessCli(...args, dir));
    const mapped = listMapped(resultSchema.parse(JSON.parse(out)));
    expect(new Set(mapped)).toEqual(new Set([expected]));
  },
  60_000,
);

test("--verbose shows how the log was written, and the CPU cost of the run", async () => {
  expect(await run(`${ENGINES} ${FILL} --engines lsm --verbose`, NO_FFI)).toMatch(
    /; log: write\(2\); CPU: .+\/op/,
  );
}, 60_000);

test("doctor reports whether logs are mapped, and the reason if they are not", async () => {
  expect(await run("doctor")).toMatch(canMap ? /good +mapped log +on:/ : /poor +mapped log +off/);
  expect(await run("doctor", NO_FFI)).toMatch(/poor +mapped log +off \((node:ffi|requires Linux)/);
}, 60_000);
