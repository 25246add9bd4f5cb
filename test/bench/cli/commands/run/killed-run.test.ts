// An experiment that is killed together with its reaper (the process that cleans up after it)
// cannot clean up. Its nodes must exit on their own, and the next experiment must remove its data.

import { spawn } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { findNodePid } from "../../../../../bench/stores/cluster/process-cluster.ts";
import { findLeftoverDataDirs } from "../../../../../bench/system/data-dir.ts";
import { listReapers } from "../../../../support/process-tree.ts";
import { inProcessCli } from "../../run-cli.ts";

const MAIN = path.resolve("bench/cli/main.ts");
const POLLING = { timeout: 600_000, interval: 50 };

let dir: string;

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-killed-"));
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

function writeExperiment(name: string, ...lines: string[]): string {
  const file = path.join(dir, name);
  fs.writeFileSync(file, lines.join("\n"));
  return file;
}

test.runIf(fs.existsSync("/proc/self/stat"))(
  "after kill -9 of a run and its reaper, the next run removes its nodes and data (needs /proc)",
  async () => {
    const endless = writeExperiment(
      "endless.yaml",
      ...["target: processes", "engine: memory", "cluster: {nodes: 2}"],
      "workload: {name: workloadc, records: 50, time: 1h}",
    );
    const out = path.join(dir, "endless");
    const run = spawn(process.execPath, [MAIN, "run", endless, "--out", out], {
      stdio: ["ignore", "ignore", "pipe"],
    });
    let stderr = "";
    run.stderr.on("data", (text) => (stderr += text));
    await vi.waitFor(() => expect(stderr).toContain("workloadc ..."), POLLING);
    const [name] = fs.readdirSync(out).filter((each) => each.startsWith("ringbench-data-"));
    const cluster = path.join(out, name!, "run");
    const paused = findNodePid(cluster, "n2")!;
    expect(findNodePid(cluster, "n1")).toBeGreaterThan(0);
    process.kill(paused, "SIGSTOP");
    const exited = new Promise((resolve) => run.once("exit", resolve));
    for (const pid of listReapers(run.pid!)) process.kill(pid, "SIGKILL");
    run.kill("SIGKILL");
    await exited;
    await vi.waitFor(() => expect(findNodePid(cluster, "n1")).toBeUndefined(), POLLING);
    expect(findLeftoverDataDirs(dir)).toEqual([path.join(out, name!)]);

    // A leftover folder that cannot be locked does not stop the next run.
    const foreign = path.join(dir, "foreign", "ringbench-data-abcdef");
    fs.mkdirSync(foreign, { recursive: true });
    fs.mkdirSync(path.join(dir, "foreign", "LOCK"));
    fs.writeFileSync(path.join(dir, "foreign", "runs.jsonl"), "");

    const workload = "workload: {name: workloadc, records: 9, operations: 9}";
    const next = writeExperiment("next.yaml", "engine: memory", workload);
    const { exit, err } = await inProcessCli("run", next, "--out", path.join(dir, "next"));
    expect(exit).toBe(0);
    expect(err).toContain("removed data left behind by a killed run: ");
    expect(findNodePid(cluster, "n2")).toBeUndefined();
    expect(err).toMatch(/cannot remove \S*foreign\S*, left behind by a killed run: /);
    expect(findLeftoverDataDirs(dir)).toEqual([foreign]);
  },
);
