import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { DRIVER_SOURCES_DIR } from "../../../engines/drivers/catalog.ts";

const CHILD = fileURLToPath(new URL("./pebble-child.ts", import.meta.url));

test("the driver of Pebble states the version that it is built with", () => {
  const read = (file: string) => {
    return fs.readFileSync(path.join(DRIVER_SOURCES_DIR, "pebble", file), "utf8");
  };
  const [, version] = /cockroachdb\/pebble\/v2 v(\S+)/.exec(read("go.mod"))!;
  expect(read("engine.go")).toContain(`"version": "${version}"`);
});

test.skipIf(!process.env.RINGBENCH_DRIVERS).for([
  ["a hole in an unsynced log ends it, unless recovery is strict", "hole"],
  ["a log that cannot be created halts the store, which then opens again", "rotation"],
  ["a store without its marker is refused, and keeps its files", "marker"],
  ["the compaction debt is above 0 during a flush, and returns to 0", "debt"],
  ["a last level that is over its size is no debt", "lastLevel"],
  ["the native loop counts the records that it finds and writes", "loop"],
])("pebble: %s (RINGBENCH_DRIVERS)", { timeout: 120_000 }, ([, name]) => {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "pebble-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true }));
  const options = { encoding: "utf8", timeout: 100_000 } as const;
  const { status, stderr } = spawnSync(process.execPath, [CHILD, name!, dir], options);
  expect(status, stderr).toBe(0);
});
