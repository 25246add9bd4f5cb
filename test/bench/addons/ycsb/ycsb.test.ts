import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { cli } from "../../cli/run-cli.ts";

let dir: string;

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-cli-"));
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

describe("ycsb", () => {
  const workload = ["-p", "recordcount=300", "-p", "fieldlength=10"];

  test("load and a separate run both print YCSB's text format", async () => {
    const store = ["--engine", "hashlog", "--dir", path.join(dir, "store")];
    const load = await cli("ycsb", "load", ...store, "--preset", "workloada", ...workload);
    expect(load.exit).toBe(0);
    expect(load.out).toMatch(
      /^\[OVERALL\], RunTime\(ms\), \d+\n\[OVERALL\], Throughput\(ops\/sec\), /,
    );
    expect(load.out).toContain("[INSERT], Return=OK, 300\n");
    const extraArgs = ["-p", "operationcount=1000", "-threads", "4", "-p", "dataintegrity=false"];
    const run = await cli(
      "ycsb",
      "run",
      ...store,
      "--preset",
      "workloada",
      ...workload,
      ...extraArgs,
    );
    expect(run.exit).toBe(0);
    const reads = /\[READ\], Return=OK, (\d+)/.exec(run.out)!;
    const updates = /\[UPDATE\], Return=OK, (\d+)/.exec(run.out)!;
    expect(Number(reads[1]) + Number(updates[1])).toBe(1000);
    expect(run.out).not.toContain("FAILED");
  });

  test.each([[], ["--nodes", "1"]])(
    "a second run reports that it overwrote the inserts of the first: %j",
    async (...clusterArgs) => {
      const store = [
        "--engine",
        "lsm",
        "--dir",
        path.join(dir, `twice-${clusterArgs.length}`),
        ...clusterArgs,
      ];
      const args = [...store, "--preset", "workloadd", ...workload, "-p", "operationcount=400"];
      expect(await cli("ycsb", "load", ...args)).toMatchObject({ exit: 0 });
      const first = await cli("ycsb", "run", ...args);
      expect(first).toMatchObject({ exit: 0, err: expect.not.stringContaining("earlier run") });
      const inserts = Number(/^\[INSERT\], Return=OK, (\d+)$/m.exec(first.out)![1]);
      const second = await cli("ycsb", "run", ...args);
      const overwriteNote = expect.stringMatching(
        /inserts overwrote those of an earlier run; .* recordcount/,
      );
      expect(second).toMatchObject({ exit: 0, err: overwriteNote });
      const third = await cli("ycsb", "run", ...args, "-p", `recordcount=${300 + inserts}`);
      expect(third).toMatchObject({ exit: 0, err: expect.not.stringContaining("earlier run") });
    },
  );

  // The directory of reference files from other projects, which includes YCSB's workload files.
  const vectors = process.env.RINGBENCH_VECTORS;
  test.skipIf(vectors === undefined)(
    "runs YCSB's unmodified workload files A to F on lsm (needs RINGBENCH_VECTORS)",
    async () => {
      for (const letter of "abcdef") {
        const file = path.join(vectors!, "ycsb", `workload${letter}`);
        const store = ["--engine", "lsm", "--dir", path.join(dir, `lsm-${letter}`), "-P", file];
        const extraArgs = ["-p", "recordcount=500", "-p", "operationcount=500"];
        expect(await cli("ycsb", "load", ...store, ...extraArgs), letter).toMatchObject({
          exit: 0,
        });
        const { exit, out } = await cli("ycsb", "run", ...store, ...extraArgs);
        expect(exit, letter).toBe(0);
        const counts = [
          ...out.matchAll(/^\[(READ|UPDATE|INSERT|SCAN|READ-MODIFY-WRITE)\], Return=OK, (\d+)$/gm),
        ];
        // A read-modify-write is also counted as a read and as an update.
        const sum = counts.reduce(
          (all, [, kind, n]) => (kind === "UPDATE" && letter === "f" ? all : all + Number(n)),
          0,
        );
        expect(sum, letter).toBeGreaterThanOrEqual(500);
        expect(out).not.toContain("Return=ERROR");
      }
    },
  );

  test("exits with 70 on another engine's folder, with a one-line error naming it", async () => {
    const store = ["--engine", "memory", "--dir", path.join(dir, "store")];
    const { exit, err } = await cli("ycsb", "run", ...store, "--preset", "workloada", ...workload);
    expect(exit).toBe(70);
    expect(err).toMatch(/^ringbench: ENGINE_WRONG_FOLDER: .*\n$/);
    expect(err).toContain(path.join(dir, "store"));
  });

  test("exits with 70 on a missing folder, and does not create it", async () => {
    const store = ["--engine", "hashlog", "--dir", path.join(dir, "absent")];
    const { exit, err } = await cli("ycsb", "run", ...store, "--preset", "workloada", ...workload);
    expect(exit).toBe(70);
    expect(err).toContain("ENGINE_NOT_FOUND");
    expect(fs.existsSync(path.join(dir, "absent"))).toBe(false);
  });

  test("-target paces the run and yields intended latencies; -s prints status lines", async () => {
    const store = ["--engine", "null", "--preset", "workloadc", ...workload];
    const rate = ["-p", "operationcount=1500", "-target", "1000", "-threads", "3"];
    const extraArgs = [
      "-s",
      "-l",
      "here",
      "-p",
      "status.interval=1",
      "-p",
      "measurement.interval=both",
    ];
    const { exit, out, err } = await cli("ycsb", "run", ...store, ...rate, ...extraArgs);
    expect(exit).toBe(0);
    expect(out).toContain("[READ], Operations, 1500\n");
    expect(out).toContain("[Intended-READ], Operations, 1500\n");
    expect(Number(/RunTime\(ms\), (\d+)/.exec(out)![1])).toBeGreaterThan(1480);
    expect(err).toMatch(/^here\d{4}-\d\d-\d\d \d\d:\d\d:\d\d:\d{3} \d+ sec: \d+ operations; /m);
    expect(err).toMatch(/\[READ: Count=\d+, Max=\d+, Min=\d+, Avg=[\d.]+, 50=/);
  });

  test("records every load setting in the result row", async () => {
    const small = ["--preset", "workloadc", "-p", "recordcount=10", "-p", "operationcount=10"];
    const load = ["-threads", "2", "--think-time", "1ms", "--wait-for-compactions"];
    const { out } = await cli("ycsb", "run", "--engine", "null", ...small, ...load, "--json");
    const loop = { kind: "closed", thinkMs: 1, clients: 2 };
    expect(JSON.parse(out).rows).toMatchObject([{ loop, waitForCompactions: true }]);
  });

  test("maxexecutiontime ends a run that has no operation count", async () => {
    const store = ["--engine", "null", "--preset", "workloadc", "-p", "recordcount=100"];
    const time = ["-p", "operationcount=0", "-p", "maxexecutiontime=1"];
    const { exit, out } = await cli("ycsb", "run", ...store, ...time);
    expect(exit).toBe(0);
    const runtime = Number(/RunTime\(ms\), (\d+)/.exec(out)![1]);
    expect(runtime).toBeGreaterThanOrEqual(990);
  });
});
