// docs/engines.md against the engines: its table says what each of them supports.

import fs from "node:fs";
import { expect, test } from "vitest";
import type { Capabilities } from "../../engines/engine.ts";
import { engineNames, loadEngine } from "../../engines/registry.ts";

const page = fs.readFileSync("docs/engines.md", "utf8");
const [, section] = /^## What each engine can do$([\s\S]*?)^## /m.exec(page)!;
const [head, , ...rows] = section!
  .split("\n")
  .filter((line) => line.startsWith("|"))
  .map((line) => line.split("|").slice(1, -1));

const yes = (has: boolean) => (has ? "yes" : "no");
const count = (bytes: number) => bytes.toLocaleString("en");

/** What the rows say of an engine, from the top. */
function cellsOf(supports: Capabilities): string[] {
  const { durability, minKeyBytes, maxKeyBytes } = supports;
  return [
    durability.includes("memory") ? "all" : "all but `memory`",
    `${minKeyBytes} to ${count(maxKeyBytes)}`,
    yes(supports.verifiesReads),
    yes(supports.verify),
    yes(supports.snapshot),
    yes(supports.checkpoint),
    yes(supports.compact),
    { all: "all", readers: "one", none: "cannot be shared" }[supports.threads ?? "none"],
  ];
}

test.each(engineNames().filter((name) => name !== "null"))("what %s can do", async (name) => {
  const column = head!.findIndex((cell) => cell.includes(`\`${name}\``));
  const { supports } = await loadEngine(name);
  expect(rows.map((cells) => cells[column]!.trim())).toEqual(cellsOf(supports));
  const { scan, scanIsolation, atomicBatch, maxValueBytes } = supports;
  expect({ scan, scanIsolation, atomicBatch, maxValueBytes }).toEqual({
    scan: true,
    scanIsolation: true,
    atomicBatch: true,
    maxValueBytes: 64 * 1024 * 1024,
  });
  // The page names those of which a loss of power may take synced writes on macOS.
  const macos = page.split("\n").find((line) => line.startsWith("- On macOS"))!;
  expect(macos.includes(`\`${name}\``)).toBe(supports.weakSyncOn?.includes("darwin") ?? false);
});
