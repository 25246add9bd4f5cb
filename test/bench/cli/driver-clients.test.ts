// Tests the commands on a driver with threads. test/bench/measure/native/ tests its clients.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { Result } from "../../../reports/model/result.ts";
import { hasProgram } from "../../skips/skips.ts";
import { buildPlantedInC } from "../measure/native/planted.ts";
import { newDir } from "./new-dir.ts";

const MAIN = path.resolve("bench/cli/main.ts");
const SMALL = ["--records", "300", "--operations", "1200", "--warmup", "0", "--clients", "16"];
const UPDATES = `export const workload = {
  load: (store, record, { value }) => store.put("key" + record, value()),
  steps: { put: { run: (store, { keys, value }) => store.put("key" + keys.uniform(), value()) } },
};`;

describe.skipIf(!hasProgram(process.env, ["cc"]))("a driver with 16 clients (needs cc)", () => {
  let dir = "";

  beforeAll(() => {
    dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-planted-"));
    buildPlantedInC(dir, "all");
    buildPlantedInC(dir, "readers");
  });

  afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

  function runEngines(args: readonly string[], variables = {}, driver = "./all.so") {
    const command = [MAIN, "engines", "--engines", driver, ...SMALL, ...args, "--json"];
    const options = { cwd: dir, env: { ...process.env, ...variables }, encoding: "utf8" } as const;
    const { stdout, stderr, status } = spawnSync(process.execPath, command, options);
    const { rows }: Result = JSON.parse(stdout);
    return { row: rows[0]!, stderr, status };
  }

  test("fails if its other threads read stale values", () => {
    const { row, status } = runEngines([
      "--workload",
      "workloada",
      "--setting",
      "./all.so.stale=1",
    ]);
    expect(row.checks?.results?.reason).toMatch(/other contents than were last written/);
    expect(status).not.toBe(0);
  });

  test("has threads in each of several load generators, and merges no commits", () => {
    const { row } = runEngines(["--workload", "workloada", "--cores", "2"]);
    expect(row).toMatchObject({ cores: 2, threads: 16, nativeClients: "threads", errors: 0 });
    expect(row.checks).toMatchObject({ results: { verdict: "passed" } });
    expect(row.stats.recovery).toMatchObject({ batches: 0, violations: 0 });
    expect(row.driverOverhead).toBeUndefined();
  });

  test("has one load generator if only its first session can write", () => {
    const { row } = runEngines(["--workload", "workloada", "--cores", "2"], {}, "./readers.so");
    expect(row).toMatchObject({ cores: 2, threads: 16, nativeClients: "threads", errors: 0 });
    expect(row.stats.recovery).toMatchObject({ violations: 0 });
  });

  test("makes the synced writes of a workload file on their clients' threads", () => {
    fs.writeFileSync(path.join(dir, "updates.mjs"), UPDATES);
    const { row } = runEngines(["--workload", "./updates.mjs", "--durability", "group"]);
    expect(row).toMatchObject({ threads: 16, errors: 0 });
    expect(row.stats.recovery).toMatchObject({ batches: 0, attachedWrites: 1200 });
  });

  test("runs without a C compiler, with a note, and merges no commits", () => {
    const variables = { CC: path.join(dir, "missing"), XDG_CACHE_HOME: newDir() };
    const { row, stderr } = runEngines(["--workload", "workloada"], variables);
    expect(row).toMatchObject({ threads: 1, errors: 0, stats: { recovery: { batches: 0 } } });
    expect(stderr).toMatch(/! planted: the clients were not threads.*install a C compiler/s);
  });
});
