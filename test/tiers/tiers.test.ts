import { execFile } from "node:child_process";
import fs from "node:fs";
import { promisify } from "node:util";
import { describe, expect, test } from "vitest";
import { readText } from "../tidy/checkout.ts";
import {
  chooseSlowFiles,
  listAlwaysQuickFiles,
  readNightlyFiles,
  readSlowFiles,
  selectFiles,
} from "./tiers.ts";

const files = fs.globSync("test/**/*.test.ts").toSorted();
const slow = readSlowFiles();
const listed = [...slow, ...readNightlyFiles()];

describe("slow.txt with nightly.txt", () => {
  test("lists only test files that exist, without duplicates", () => {
    expect(listed.filter((file) => !files.includes(file))).toEqual([]);
    expect(listed).toEqual([...new Set(listed)]);
  });

  test.each(listAlwaysQuickFiles())(
    "does not list %s, which is always in the quick tier",
    (file) => {
      expect(files).toContain(file);
      expect(listed).not.toContain(file);
    },
  );
});

/** Returns the test files that Vitest would run for a script in package.json. */
async function listFiles(script: string): Promise<string[]> {
  const command: string = JSON.parse(readText("package.json")).scripts[script];
  const flags = command.split(" ").slice("vitest run".split(" ").length);
  const args = ["node_modules/.bin/vitest", "list", "--filesOnly", ...flags];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  return stdout.trim().split("\n").toSorted();
}

test("each test file is in exactly one tier", async () => {
  expect(await listFiles("test")).toEqual(files.filter((file) => !listed.includes(file)));
  expect(await listFiles("test:slow")).toEqual(slow.toSorted());
});

test.each([["test/engines"], ["--maxWorkers=1", slow[0]!], ["-t", "a name"]])(
  "tiers do not apply if the arguments select files or tests: %s",
  (...args) => {
    for (const mode of ["quick", "slow"]) {
      expect(selectFiles(mode, ["run", "--mode", mode, ...args])).toEqual(selectFiles("test", []));
    }
  },
);

test("the value of a flag is not treated as a file filter", () => {
  const { exclude } = selectFiles("quick", ["run", "--mode", "quick", "--maxWorkers", "1"]);
  expect(exclude).toEqual(listed);
});

test.each([
  [160, []],
  [159, ["a"]],
  [130, ["a"]],
  [129, ["a", "b"]],
  [0, ["a", "b", "c"]],
])("with a budget of %i ms, the slow files are %j", (budgetMs, expected) => {
  const times = [
    { file: "b", timeMs: 20 },
    { file: "c", timeMs: 10 },
    { file: "test/end-to-end.test.ts", timeMs: 100 },
    { file: "a", timeMs: 30 },
  ];
  expect(chooseSlowFiles(times, budgetMs)).toEqual(expected);
});
