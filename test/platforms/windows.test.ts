// On Windows, every entry point of ringbench must report that the platform is not supported, before
// it changes anything.

import fs from "node:fs";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { openEngine } from "../../engines/registry.ts";
import { newDir } from "../bench/cli/new-dir.ts";
import { MAIN, runImitated } from "./imitated-run.ts";

const MESSAGE = "Windows is not supported; use WSL 2 (`wsl --install`), and install Node inside it";
const LINE = `ringbench: ENGINE_UNAVAILABLE: ${MESSAGE}\n`;

test.each([
  [
    "the command",
    [MAIN, "ycsb", "load", "--engine", "lsm", "--dir", "data", "--preset", "workloada"],
    70,
  ],
  ["npm ci", [path.resolve("scripts/prepare.js")], 1],
  ["npm test", [path.resolve("vitest.config.ts")], 1],
])("%s fails with a one-line error", (_, args, exit) => {
  const dir = newDir();
  expect(runImitated("win32", dir, args)).toEqual({ exit, out: "", err: LINE });
  expect(fs.readdirSync(dir)).toEqual([]);
});

/** Runs statements with the given module imported as `library`. Returns their output or error. */
function runLibrary(dir: string, module: string, statements: string): string {
  const program = `
    import * as library from ${JSON.stringify(pathToFileURL(module).href)};
    try { ${statements} } catch (error) {
      const { code, message } = error.cause ?? error;
      console.log(code + ": " + message);
    }`;
  const { out, err } = runImitated("win32", dir, ["--input-type=module", "-e", program]);
  return out || err;
}

const OPEN = 'await library.openEngine("lsm", { dir: "data" });';

test.each([
  ["engines/public.ts", OPEN, "ENGINE_UNAVAILABLE"],
  ["engines/public.ts", OPEN.replace("lsm", "sqlite"), "ENGINE_UNAVAILABLE"],
  [
    "engines/level/level.ts",
    'await new library.RingbenchLevel("data", { engine: "lsm" }).open();',
    "LEVEL_NOT_SUPPORTED",
  ],
])("%s fails without creating a store: %s", (module, statements, code) => {
  const dir = newDir();
  expect(runLibrary(dir, module, statements)).toBe(`${code}: ${MESSAGE}\n`);
  expect(fs.readdirSync(dir)).toEqual([]);
});

test("a store created on another system is not opened", async () => {
  const dir = newDir();
  await (await openEngine("lsm", { dir: path.join(dir, "data") })).close();
  expect(runLibrary(dir, "engines/public.ts", OPEN)).toBe(`ENGINE_UNAVAILABLE: ${MESSAGE}\n`);
});

test("the cluster client, which needs no files, can still be imported", () => {
  const statement = "console.log(typeof library.connectCluster);";
  expect(runLibrary(newDir(), "bench/stores/cluster-public.ts", statement)).toBe("function\n");
});
