import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { systemTimer } from "../../../../bench/measure/time/timer.ts";
import { systemClock } from "../../../../engines/storage/machine.ts";
import { hasProc } from "../../../skips/skips.ts";
import { planYamlLines } from "../../plan/plans.ts";
import { createClusterSpec, createTestRun, executeRun } from "../runs.ts";

// Tests runs in real time on three targets: `engine` (a standalone engine), `process` (a cluster in
// one process) and `processes` (one process per node).

const progress = { begin() {}, update() {}, end() {}, reportSkipped() {} };

const OBSERVER = { signal: new AbortController().signal, progress };

let parent: string;
const createRealTimeOptions = () => ({
  clock: systemClock,
  timer: systemTimer,
  dataParent: parent,
});

beforeAll(() => {
  parent = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-processes-"));
});

afterAll(() => {
  // Every run removes its data.
  expect(fs.readdirSync(parent)).toEqual([]);
  fs.rmSync(parent, { recursive: true, force: true });
});

test.each(["engine", "process", "processes"] as const)(
  "settings reach the engine on target %s",
  async (target) => {
    const singleNode = { nodes: { dc1: 1 }, replicas: { dc1: 1 } };
    const cluster = target === "engine" ? {} : { cluster: createClusterSpec(1, 1, singleNode) };
    const { cluster: _, ...run } = createTestRun(createClusterSpec(1, 1), {
      target,
      engineSettings: { hue: 1 },
    });
    const failing = executeRun({ ...run, ...cluster }, OBSERVER, createRealTimeOptions());
    await expect(failing).rejects.toThrow("engine memory has no setting hue");
    expect(fs.readdirSync(parent)).toEqual([]);
  },
);

test.each(["engine", "process", "processes"] as const)(
  "a run on target %s fails if its compactions fail",
  async (target) => {
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-policy-"));
    const compaction = path.join(dir, "late.mjs");
    // An async `plan` returns no valid selection of tables, which violates rule P1 in
    // docs/extend/own-policy.md.
    const plan = "async plan() {}";
    fs.writeFileSync(compaction, `export const policy = { name: "late", runs: 4, ${plan} };`);
    const { runs } = await planYamlLines(
      `target: ${target}`,
      `engine: {name: lsm, compaction: ${compaction}, memtableBytes: 64KiB}`,
      ...(target === "engine" ? [] : ["cluster: {nodes: 1}"]),
      "workload: {name: write-read, records: 600, operations: 600, value: 1000}",
    );
    const failing = executeRun(runs[0]!, OBSERVER, createRealTimeOptions());
    await expect(failing).rejects.toThrow(
      "compactions failed: compaction policy late violates rule P1",
    );
    fs.rmSync(dir, { recursive: true });
  },
);

test("killing a node of a process cluster during measurement loses no writes", async () => {
  const plan = await planYamlLines(
    "target: processes",
    "engine: {name: memory, memoryBytes: 1MiB}",
    "workload: {name: write-read, records: 50, operations: 300, value: 100}",
    "load: {clients: 8, rate: 300}",
    "faults: [{kind: kill, of: n2, at: 300ms}]",
  );
  let settings = "";
  let pids: number[] = [];
  const end = () => {
    const [data] = fs.readdirSync(parent);
    const readNodeFile = (id: string, name: string) => {
      return fs.readFileSync(path.join(parent, data!, "run", id, name), "utf8");
    };
    settings = readNodeFile("n1", "node.yaml");
    pids = ["n1", "n2", "n3"].map((id) => Number(readNodeFile(id, "pid")));
  };
  const observer = { ...OBSERVER, progress: { ...progress, end } };
  const row = await executeRun(plan.runs[0]!, observer, createRealTimeOptions());
  expect(row).toMatchObject({
    engine: "memory x3 n3 QUORUM processes memoryBytes=1048576",
    target: "processes",
    operations: 300,
    cluster: { nodes: 3, n: 3, level: "QUORUM" },
    faults: [{ kind: "kill", of: ["n2"] }],
    staleness: { lostUpdates: 0 },
  });
  expect(row.staleness!.reads).toBeGreaterThan(50);
  expect(row.costs, "the resource usage of the killed node n2 is lost").toBeUndefined();
  expect(row.notes.join()).not.toContain("could not be read");
  expect(row.events?.some(({ kind, detail }) => kind === "node-away" && /n2/.test(detail!))).toBe(
    true,
  );
  // At durability `os` the engines are opened as scratch (throwaway) stores, which sync only when a
  // node requests it.
  expect(settings).toContain("\nscratch: true\n");
  // An exited child keeps its pid until this process has reaped it.
  const expectExited = (): void => {
    for (const pid of pids) expect(() => process.kill(pid, 0)).toThrow("ESRCH");
  };
  await vi.waitFor(expectExited, { timeout: 600_000 });
});

test("partitioning a node for the rest of a run fails requests but loses no data", async () => {
  const plan = await planYamlLines(
    "target: processes",
    "engine: memory",
    "faults: [{kind: partition, of: n3, at: 100ms}]",
    "consistency: ALL",
    "workload: {name: write-read, records: 50, operations: 100, value: 100}",
    "load: {clients: 8, rate: 200}",
  );
  const row = await executeRun(plan.runs[0]!, OBSERVER, createRealTimeOptions());
  expect(row.errors).toBeGreaterThan(0);
  expect(row.recovery!.outages).toMatchObject([{ kind: "partition", nodes: ["n3"] }]);
  expect(row.recovery!.outages[0]).not.toHaveProperty("caughtUpMs");
  // `gone` counts the acknowledged writes that the store lost.
  expect(row.staleness).toMatchObject({ lostUpdates: 0, gone: 0 });
  expect(row.notes.join()).toContain("slower than one without a partition fault");
  expect(row.notes.join()).not.toContain("could not be read");
});

test("a process cluster over two data centres has clients in both", async () => {
  const plan = await planYamlLines(
    "target: processes",
    "engine: memory",
    "cluster: {nodes: {eu: 1, us: 1}}",
    "consistency: LOCAL_QUORUM",
    "workload: {name: write-read, records: 20, operations: 200, value: 100}",
    "load: {clients: 4}",
  );
  const row = await executeRun(plan.runs[0]!, OBSERVER, createRealTimeOptions());
  expect(row).toMatchObject({
    operations: 200,
    errors: 0,
    cluster: { clients: { eu: 2, us: 2 } },
    staleness: { ownWritesMissed: 0 },
  });
  const { eu, us } = row.staleness!.centres!;
  expect(Math.min(eu!.reads, us!.reads)).toBeGreaterThan(20);
  // Each of the two nodes is a Node.js process, which uses tens of megabytes.
  if (hasProc()) expect(row.costs!.peakAnonymousBytes).toBeGreaterThan(1e6);
});
