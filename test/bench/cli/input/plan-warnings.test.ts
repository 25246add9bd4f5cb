// A command warns of a plan that is probably not what the user wants, or that could not run.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import { newDir } from "../new-dir.ts";
import { fakeCli } from "../run-cli.ts";

const ENGINES = "engines --engines hashlog --workload A --records 20";
const CHOOSE = "choose --engines hashlog --data 1MB";

/** @returns a folder with an experiment, and with the files of an earlier result */
function createFolder(settings = ""): string {
  const dir = newDir();
  fs.writeFileSync(path.join(dir, "mine.yaml"), `engine: hashlog\nworkload: A\n${settings}`);
  fs.writeFileSync(path.join(dir, "result.json"), "{}");
  return dir;
}

const run = (line: string, dir: string) => fakeCli(...line.replaceAll("DIR", dir).split(" "));

describe("a cache without a unit", () => {
  const WARNING = "the cache has only 64 bytes; if you meant MiB, write 64MiB";

  test.each([
    `${ENGINES} --cache 64 --dir DIR`,
    `${ENGINES} --cache 1MiB,64 --dir DIR --dry-run`,
    `${CHOOSE} --cache 64 --dir DIR --dry-run`,
    "run DIR/mine.yaml --dir DIR --dry-run",
    "ycsb load --engine null --preset A -p recordcount=20 --cache 64",
    "settings lsm --cache 64",
  ])("gets one warning: %s", async (line) => {
    const { exit, err } = await run(line, createFolder("cache: 64"));
    expect(exit, err).toBe(0);
    expect(err.split(WARNING)).toHaveLength(2);
  });

  test.each(["0", "64KiB", "33554432"])("is not suspected in %s", async (size) => {
    const { err } = await run(`${ENGINES} --cache ${size} --dir DIR --dry-run`, newDir());
    expect(err).not.toContain("the cache has only");
  });
});

test.each([
  [`${ENGINES} --out DIR`, "already contains a result"],
  ["quorum --out DIR", "already contains a result"],
  ["run DIR/mine.yaml --out DIR", "already contains a result"],
  [`${ENGINES} --keep DIR`, "contains files that ringbench did not create"],
  [`${CHOOSE} --keep DIR`, "contains files that ringbench did not create"],
  ["run DIR/mine.yaml --keep DIR", "contains files that ringbench did not create"],
  [`${ENGINES} --memory 1MB --dir DIR`, "is less than an engine needs"],
  [`${CHOOSE} --memory 1MB --cache 32MB --dir DIR`, "is less than an engine needs"],
])("the dry run of %s warns of the refusal, and changes no folder", async (line, reason) => {
  const dir = createFolder();
  const { exit, out, err } = await run(`${line} --dry-run`, dir);
  expect(exit, err).toBe(0);
  expect(out).not.toBe("");
  expect(err).toMatch(new RegExp(`a real run would be refused: .*${reason}`));
  expect(fs.readdirSync(dir).sort()).toEqual(["mine.yaml", "result.json"]);
});
