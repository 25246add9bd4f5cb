// Runs the conformance suite again, with a memory budget and files so small that every case evicts
// values and rolls over to new files. A normal run has only the cases that these sizes can affect;
// the nightly run has all of them.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, describe, expect, test } from "vitest";
import { findSkipReason } from "../../../engines/conformance/case.ts";
import { conformanceCases, runConformanceCase } from "../../../engines/conformance/suite.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { engine } from "./tiny-memory.ts";

const DEFAULT_CASES = /^(cursors|snapshots|maintenance: [^f]|power: a power loss at group)/;

describe("conformance of the memory engine with a tiny budget", () => {
  const tempDir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-tiny-memory-"));
  afterAll(() => fs.rmSync(tempDir, { recursive: true, force: true }));
  const specifier = fileURLToPath(new URL("./tiny-memory.ts", import.meta.url));
  const options = { fileSystem: nodeFileSystem, tempDir, specifier };
  const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
  for (const testCase of conformanceCases()) {
    if (findSkipReason(testCase, engine.supports, options) !== undefined) continue;
    if (!isNightly && !DEFAULT_CASES.test(testCase.name)) continue;
    test(testCase.name, async () => {
      const result = await runConformanceCase(testCase, engine, options);
      expect(result).toMatchObject({ name: testCase.name, outcome: "passed" });
    });
  }
});
