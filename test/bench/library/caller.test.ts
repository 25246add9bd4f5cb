// Tests how a benchmark affects the program that calls it, and that nothing is left behind when
// that program dies.

import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import readline from "node:readline";
import { fileURLToPath } from "node:url";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import type { ExperimentSpec } from "../../../bench/public.ts";
import { canLimitMemory } from "../../../bench/system/process/memory-group.ts";
import { isAlive, listDescendants, listReapers } from "../../support/process-tree.ts";

const CALLER = new URL("./caller.ts", import.meta.url);
const POLICY = new URL("../../../docs/examples/tiny-policy.ts", import.meta.url);

let dir: string;

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-caller-"));
});

afterEach(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

type Target = "engine" | "sim" | "processes";

function createSpec(
  target: Target,
  changes: Partial<ExperimentSpec>,
  time?: string,
): ExperimentSpec {
  return {
    target,
    engine: "memory",
    workload: {
      name: "workloadc",
      records: 50,
      ...(time === undefined ? { operations: 50 } : { time }),
    },
    load: { clients: 2 },
    ...(target !== "engine" && { cluster: { nodes: 2 } }),
    ...changes,
  };
}

function startCaller(spec: ExperimentSpec, flags = [fileURLToPath(CALLER)], env: object = {}) {
  const child = spawn(process.execPath, [...flags, JSON.stringify(spec)], {
    cwd: dir,
    env: { ...process.env, ...env },
  });
  let stderr = "";
  child.stderr.on("data", (text) => (stderr += text));
  const lines: string[] = [];
  const measuring = Promise.withResolvers<void>();
  readline.createInterface(child.stdout).on("line", (line) => {
    lines.push(line);
    if (line === '{"isMeasured":true}') measuring.resolve();
  });
  const ended = once(child, "close").then(([code, signal]) => ({ code, signal, stderr, lines }));
  const failed = async () => expect.fail(`the caller exited early: ${(await ended).stderr}`);
  return { child, ended, untilMeasuring: () => Promise.race([measuring.promise, failed()]) };
}

/** Lists the directories of the control groups in which the caller has placed these processes. */
function listGroups(caller: number, pids: readonly number[]): string[] {
  const groupPattern = new RegExp(`^\\d+:([^:]*):(.*/ringbench-${caller}-\\d+)$`, "m");
  return pids.flatMap((pid) => {
    const [, controller, group] =
      groupPattern.exec(fs.readFileSync(`/proc/${pid}/cgroup`, "utf8")) ?? [];
    return group === undefined ? [] : [path.join("/sys/fs/cgroup", controller!, group)];
  });
}

type Termination = "SIGINT" | "SIGKILL" | "abort";

async function expectNothingLeft(
  spec: ExperimentSpec,
  end: Termination,
  groupCount = 0,
): Promise<void> {
  const { child, ended, untilMeasuring } = startCaller(spec);
  await untilMeasuring();
  const started = listDescendants(child.pid!);
  // The reaper is the helper process that cleans up after the caller has died.
  const reapers = listReapers(child.pid!);
  const workers = started.filter((pid) => !reapers.includes(pid));
  const groups = listGroups(child.pid!, workers).filter(fs.existsSync);
  expect(reapers).toHaveLength(1);
  expect(workers.length).toBeGreaterThan(0);
  expect(groups).toHaveLength(groupCount);
  expect(fs.readdirSync(path.join(dir, "results/data"))).toHaveLength(1);
  if (end === "abort") {
    child.stdin.end();
    expect(await ended).toMatchObject({ code: 0, stderr: "" });
    expect(JSON.parse((await ended).lines.at(-1)!).partial).toBe(true);
  } else {
    // Suspended workers cannot notice by themselves that the caller has died.
    for (const pid of workers) process.kill(pid, "SIGSTOP");
    child.kill(end);
    expect(await ended).toMatchObject({ signal: end, stderr: "" });
  }
  await expect.poll(() => started.filter(isAlive)).toEqual([]);
  expect(fs.readdirSync(dir)).toEqual([]);
  expect(groups.filter(fs.existsSync)).toEqual([]);
}

const TERMINATIONS = ["SIGINT", "SIGKILL", "abort"] as const;

describe.runIf(fs.existsSync("/proc/self/stat"))("cleanup (needs /proc)", () => {
  test.each(TERMINATIONS)("an engine run leaves nothing behind after %s", async (end) => {
    await expectNothingLeft(createSpec("engine", {}, "1h"), end);
  });

  test.runIf(canLimitMemory()).each(TERMINATIONS)(
    "a run with a memory limit leaves nothing behind after %s (needs control groups)",
    async (end) => {
      await expectNothingLeft(createSpec("engine", { memory: "512MiB" }, "1h"), end, 1);
    },
  );

  test("nodes and local agents leave nothing behind after SIGINT", async () => {
    // Think time keeps the run going. A timed run would get the longest warm-up of the nodes.
    const load = { clients: 2, cores: 2, thinkTime: "1min" };
    await expectNothingLeft(createSpec("processes", { load }), "SIGINT");
  });
});

/** Returns `lsm` with a compaction policy that prints when a worker loads it. */
function createPrintingEngine() {
  const compaction = path.join(dir, "policy.mjs");
  const code = `
    import { isMainThread } from "node:worker_threads";
    export * from "${POLICY}";
    if (!isMainThread || process.send !== undefined) {
      console.log("flags:", process.execArgv.length);
      console.log("second line");
      console.error(process.env.GLIBC_TUNABLES ?? "no tunables");
    }`;
  fs.writeFileSync(compaction, code);
  return { name: "lsm", compaction };
}

test.each([
  ["engine", "glibc.malloc.hugetlb=1"],
  ["sim", "no tunables"],
] as const)(
  "a worker of target %s inherits no Node flags, and its output is forwarded",
  async (target, tunables) => {
    const flags = ["--conditions", "test", "--input-type=module", "-e", `import "${CALLER}"`];
    const env = {
      NODE_OPTIONS: "--input-type=module",
      GLIBC_TUNABLES: undefined,
      // `node --watch` sets this variable.
      WATCH_REPORT_DEPENDENCIES: "1",
    };
    const { ended } = startCaller(
      createSpec(target, { engine: createPrintingEngine() }),
      flags,
      env,
    );
    const { code, stderr, lines } = await ended;
    expect({ code, stderr }).toEqual({ code: 0, stderr: "" });
    const events = lines.map((line) => JSON.parse(line));
    const read = (name: string) =>
      events.flatMap(({ stream, text }) => (stream === name ? text : []));
    expect(read("stdout").join("")).toBe("flags: 0\nsecond line\n");
    expect(read("stderr").join("")).toBe(`${tunables}\n`);
    expect(events.at(-1)).toEqual({ partial: false, rows: 1 });
  },
);
