// Tests that an external benchmark program gets the memory limit of the engines.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { findRival } from "../../../../bench/addons/rivals/db-bench/program.ts";
import { executeRivalTrial } from "../../../../bench/addons/rivals/rival-target.ts";
import { SILENT_PROGRESS } from "../../../../bench/measure/progress.ts";
import type { BenchmarkProgram, PlannedRun } from "../../../../bench/plan/planned-run.ts";
import { canLimitMemory } from "../../../../bench/system/process/memory-group.ts";
import { type Row, resultSchema } from "../../../../reports/model/result.ts";
import { listRowConditions } from "../../../../reports/stored/conditions.ts";
import { cli } from "../../cli/run-cli.ts";
import { writeFakeRival } from "./fake-rival.ts";

let dir = "";

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-rival-memory-"));
});

afterEach(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

const SETTINGS = {
  engine: "mock",
  workload: { name: "readrandom", records: 1000, operations: 1000, valueBytes: 100 },
  offer: { kind: "closed" },
  clients: 1,
  seed: 1,
} as PlannedRun;

/** Runs a trial of the fake rival. In the mode `hangs`, it is interrupted after its first row. */
async function runTrial(mode: string, settings: Partial<PlannedRun>): Promise<Row[]> {
  const program = findRival(`"${writeFakeRival(dir)}" ${mode}`) as BenchmarkProgram;
  const interrupt = new AbortController();
  const run = { ...SETTINGS, ...settings, rival: { program } };
  const observer = { signal: interrupt.signal, progress: SILENT_PROGRESS };
  const rows: Row[] = [];
  for await (const row of executeRivalTrial({ runs: [run] }, observer, dir)) {
    rows.push(row);
    if (mode === "hangs") interrupt.abort();
  }
  return rows;
}

/** Returns the cgroup of each process of the fake rival that ran in one of ours. */
function listJoinedGroups(): string[] {
  const text = fs.readFileSync(path.join(dir, "groups.txt"), "utf8");
  return text.match(new RegExp(`/.*ringbench-${process.pid}-\\d+$`, "gm")) ?? [];
}

function isLeftBehind(group: string): boolean {
  const roots = ["", "memory", "unified"];
  return roots.some((root) => fs.existsSync(path.join("/sys/fs/cgroup", root, group)));
}

describe.runIf(canLimitMemory())("a rival under a memory limit (needs control groups)", () => {
  test("fills and reads in one cgroup, and its rows record the limit", async () => {
    const rows = await runTrial("cgroup", { memoryBytes: 2 ** 30 });
    expect(rows).toMatchObject([{ benchmark: "readrandom", memoryBytes: 2 ** 30 }]);
    const groups = listJoinedGroups();
    expect(groups).toEqual([expect.any(String), groups[0]]);
    expect(isLeftBehind(groups[0]!)).toBe(false);
  });

  test("fails with the cause and the fix if it exceeds the limit", async () => {
    await expect(runTrial("large", { memoryBytes: 100 * 2 ** 20 })).rejects.toMatchObject({
      code: "ENGINE_IO",
      message: expect.stringContaining("mock exceeded its memory limit of 100 MiB; raise the"),
    });
  });

  test("leaves no cgroup behind after an interrupt", async () => {
    const workload = { ...SETTINGS.workload, name: "fillseq" };
    await runTrial("hangs", { workload, memoryBytes: 2 ** 30 });
    expect(listJoinedGroups().map(isLeftBehind)).toEqual([false]);
  });

  test("is compared with an engine under the same limit", async () => {
    const { exit, out, err } = await cli(
      ...["engines", "--engines", "memory", "--records", "1000", "--benchmarks", "fillseq"],
      ...["--memory", "1GiB", "--rival", `"${writeFakeRival(dir)}" plain`, "--dir", dir, "--json"],
    );
    expect(exit, err).toBe(0);
    const { rows } = resultSchema.parse(JSON.parse(out));
    const [ours, theirs] = rows.map((row) => listRowConditions(row));
    expect(theirs).toEqual(ours);
  });
});
