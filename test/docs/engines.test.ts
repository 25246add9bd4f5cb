// Checks the capability table in docs/reference/engines.md against the engines.

import fs from "node:fs";
import { expect, test } from "vitest";
import type { Capabilities } from "../../engines/engine.ts";
import { engineNames, loadEngine } from "../../engines/registry.ts";

const page = fs.readFileSync("docs/reference/engines.md", "utf8");
const durabilityPage = fs.readFileSync("docs/concepts/durability.md", "utf8");
const [, section] = /^## What each engine can do$([\s\S]*?)^## /m.exec(page)!;
const [header, , ...rows] = section!
  .split("\n")
  .filter((line) => line.startsWith("|"))
  .map((line) => line.split("|").slice(1, -1));

const formatYesNo = (has: boolean) => (has ? "yes" : "no");
const formatNumber = (bytes: number) => bytes.toLocaleString("en");

/** Returns the expected cells of an engine's column, from top to bottom. */
function formatExpectedCells(supports: Capabilities): string[] {
  const { durability, minKeyBytes, maxKeyBytes } = supports;
  return [
    durability.includes("memory") ? "all" : "all but `memory`",
    `${minKeyBytes} to ${formatNumber(maxKeyBytes)}`,
    formatYesNo(supports.verifiesReads),
    formatYesNo(supports.verify),
    formatYesNo(supports.snapshot),
    formatYesNo(supports.checkpoint),
    formatYesNo(supports.compact),
    // How many of the threads that share a store may write to it.
    { all: "all", readers: "one", none: "cannot be shared" }[supports.threads ?? "none"],
  ];
}

test.each(engineNames().filter((name) => name !== "null"))("the docs match %s", async (name) => {
  const column = header!.findIndex((cell) => cell.includes(`\`${name}\``));
  const { supports } = await loadEngine(name);
  expect(rows.map((cells) => cells[column]!.trim())).toEqual(formatExpectedCells(supports));
  const { scan, scanIsolation, atomicBatch, maxValueBytes } = supports;
  expect({ scan, scanIsolation, atomicBatch, maxValueBytes }).toEqual({
    scan: true,
    scanIsolation: true,
    atomicBatch: true,
    maxValueBytes: 64 * 1024 * 1024,
  });
  // durability.md lists the engines that may lose synced writes in a power failure on macOS.
  const macos = durabilityPage.split("\n").find((line) => line.startsWith("On macOS"))!;
  expect(macos.includes(`\`${name}\``)).toBe(supports.weakSyncOn?.includes("darwin") ?? false);
});
