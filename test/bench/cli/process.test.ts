// Tests behaviour that requires a separate process: signals, closed pipes and exit codes.

import { spawn, spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { canLimitMemory } from "../../../bench/system/process/memory-group.ts";
import { resultSchema } from "../../../reports/model/result.ts";
import { checkOutput } from "./check-output.ts";

const MAIN = path.resolve("bench/cli/main.ts");
const ENDLESS = ["--operations", "1e12", "--records", "1000", "--benchmarks", "readrandom"];

let dir: string;

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-process-"));
});

afterAll(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

interface ProcessResult {
  readonly exit: number | null;
  readonly out: string;
  readonly err: string;
}

type Kill = (signal?: NodeJS.Signals) => void;

/** Runs the program, and calls `onError` with all of standard error so far whenever it grows. */
function run(argv: string[], onError: (err: string, kill: Kill) => void): Promise<ProcessResult> {
  return new Promise((resolve, reject) => {
    const child = spawn(process.execPath, [MAIN, ...argv], { cwd: dir });
    let out = "";
    let err = "";
    child.stdout.on("data", (chunk) => {
      out += chunk;
    });
    child.stderr.on("data", (chunk) => {
      err += chunk;
      onError(err, (signal = "SIGINT") => child.kill(signal));
    });
    child.on("error", reject);
    child.on("close", (exit) => resolve({ exit, out, err }));
  });
}

test.runIf(canLimitMemory())(
  "ycsb runs within its memory limit, or reports that it exceeded it (needs control groups)",
  async () => {
    const args = ["ycsb", "run", "--engine", "null", "--preset", "workloadc", "--json"];
    const sizes = ["-p", "recordcount=10", "-p", "operationcount=10", "--memory"];
    const { out, err } = await run([...args, ...sizes, "1GiB"], () => {});
    expect(resultSchema.parse(JSON.parse(out)).rows[0], err).toMatchObject({
      memoryBytes: 2 ** 30,
    });
    const outcome = await run([...args, ...sizes, "20MiB"], () => {});
    expect(outcome).toMatchObject({ exit: 70, out: "" });
    expect(outcome.err).toContain("exceeded its memory limit of 20 MiB; raise the limit");
  },
);

describe("Ctrl-C", () => {
  test("prints the rows so far as partial, exits with 130 and removes the data", async () => {
    let sent = false;
    const outcome = await run(
      ["engines", "--engines", "hashlog", ...ENDLESS, "--json"],
      (err, kill) => {
        if (sent || !err.includes("hashlog readrandom ...")) return;
        sent = true;
        kill();
      },
    );
    expect(outcome.exit).toBe(130);
    const result = resultSchema.parse(JSON.parse(outcome.out));
    expect(result.partial).toBe(true);
    for (const row of result.rows) expect(row.partial).toBe(true);
    expect(outcome.err).toContain("interrupted: the result is partial");
    expect(fs.readdirSync(dir)).toEqual([]);
  });

  test("makes ycsb run print its partial result", async () => {
    let sent = false;
    const workload = ["--preset", "workloadc", "-p", "recordcount=100", "-p", "operationcount=0"];
    const status = ["-s", "-p", "status.interval=1", "--json"];
    const outcome = await run(
      ["ycsb", "run", "--engine", "null", ...workload, ...status],
      (err, kill) => {
        if (sent || !err.includes("current ops/sec")) return;
        sent = true;
        kill();
      },
    );
    expect(outcome.exit).toBe(130);
    const result = resultSchema.parse(JSON.parse(outcome.out));
    expect(result.partial).toBe(true);
    expect(result.rows[0]!.operations).toBeGreaterThan(0);
  });

  test("makes doctor report its checks so far, and leave no files", async () => {
    let sent = false;
    const outcome = await run(["doctor", "--json"], (err, kill) => {
      if (sent || !err.includes("measuring disk sync latency")) return;
      sent = true;
      kill();
    });
    checkOutput(["doctor", "--json"], outcome.out);
    expect(outcome.exit).toBe(130);
    // `fit` is whether the machine is fit for benchmarking.
    const { partial, fit, checks } = JSON.parse(outcome.out);
    expect({ partial, fit }).toEqual({ partial: true, fit: false });
    expect(checks).toContainEqual(expect.objectContaining({ name: "CPU noise", state: "unknown" }));
    expect(fs.readdirSync(dir)).toEqual([]);
  });

  test("sent as two signals at once, as `timeout` does, gives a partial result", async () => {
    // The signals are sent only after some operations were measured, because a result without rows
    // is not saved.
    const status = ["--warmup", "0", "--stats-interval-seconds", "0.1"];
    let sent = false;
    const outcome = await run(
      ["engines", "--engines", "memory", ...ENDLESS, ...status, "--out", "report"],
      (err, kill) => {
        if (sent || !err.includes("since the start")) return;
        sent = true;
        // Two signals of the same kind could be merged into one.
        kill("SIGTERM");
        kill("SIGINT");
      },
    );
    expect(outcome.exit).toBe(130);
    const report = path.join(dir, "report");
    const text = fs.readFileSync(path.join(report, "result.json"), "utf8");
    expect(resultSchema.parse(JSON.parse(text)).partial).toBe(true);
    expect(fs.readdirSync(report).filter((name) => name.startsWith("ringbench-"))).toEqual([]);
    fs.rmSync(report, { recursive: true });
  });

  test("makes run print the command that resumes it, with the original flags", async () => {
    const file = path.join(dir, "long.yaml");
    fs.writeFileSync(
      file,
      "{engine: memory, workload: {name: workloadc, records: 10, time: 1000s, warmup: 0}}",
    );
    const switches = ["--histories", "--with-code", "--allow-code"];
    let sent = false;
    const outcome = await run(["run", file, ...switches, "--out", "long"], (err, kill) => {
      if (sent || !err.includes("[1/1] memory workloadc ...")) return;
      sent = true;
      kill();
    });
    expect(outcome.exit).toBe(130);
    expect(outcome.err).toContain(`run ${file} --out long ${switches.join(" ")}\n`);
    fs.rmSync(file);
    fs.rmSync(path.join(dir, "long"), { recursive: true });
  });

  test("repeated after a second exits immediately, and still removes the data", async () => {
    const stuck = path.join(dir, "stuck.mjs");
    const memory = path.resolve("engines/memory/memory.ts");
    // This store never responds, so only a second signal can end the run. It prints ticks, and the
    // test sends a signal for each tick until the process exits.
    fs.writeFileSync(
      stuck,
      `import { memoryModule } from ${JSON.stringify(memory)};
       export const engine = { ...memoryModule, name: "stuck", version: () => "1",
         open: async (options) => {
           const engine = await memoryModule.open(options);
           engine.get = () => {
             setInterval(() => process.stderr.write("tick\\n"), 100);
             return new Promise(() => {});
           };
           return engine;
         } };`,
    );
    // At any other durability, the check of durability would wait for it until its time limit.
    const outcome = await run(
      ["engines", "--engines", stuck, "--durability", "memory", ...ENDLESS, "--json"],
      (err, kill) => {
        if (err.includes("tick")) kill();
      },
    );
    expect(outcome.exit).toBe(130);
    expect(outcome.out).toBe("");
    expect(outcome.err.match(/finishing the current step/g)).toHaveLength(1);
    expect(fs.readdirSync(dir)).toEqual(["stuck.mjs"]);
    fs.rmSync(stuck);
  });
});

test("a closed pipe on standard output is not an error", async () => {
  const child = spawn(process.execPath, [MAIN, "generate", "--distribution", "uniform", "--json"], {
    cwd: dir,
  });
  child.stdout.destroy();
  let err = "";
  child.stderr.on("data", (chunk) => {
    err += chunk;
  });
  const exit = await new Promise((resolve) => child.on("close", resolve));
  expect(err).toBe("");
  expect(exit).toBe(0);
});

test.skipIf(!fs.existsSync("/dev/full"))(
  "unwritable standard output causes a one-line error and exit code 70 (needs /dev/full)",
  async () => {
    const full = fs.openSync("/dev/full", "w");
    try {
      for (const argv of [["--help"], ["sim", "--schema"], ["hlog", "--help"]]) {
        const stdio = ["ignore", full, "pipe"] as const;
        const { status, stderr } = spawnSync(process.execPath, [MAIN, ...argv], {
          cwd: dir,
          stdio: [...stdio],
          encoding: "utf8",
        });
        expect({ argv, status }).toEqual({ argv, status: 70 });
        expect(stderr).toMatch(/^ringbench: cannot write to standard output: ENOSPC.*\n$/);
      }
    } finally {
      fs.closeSync(full);
    }
  },
);

test("an outdated Node version is reported in one line, before anything is loaded", () => {
  const old = 'Object.defineProperty(process, "versions", { value: { node: "18.19.1" } })';
  const preload = `data:text/javascript,${encodeURIComponent(old)}`;
  const { status, stderr } = spawnSync(process.execPath, ["--import", preload, MAIN, "--help"], {
    cwd: dir,
    encoding: "utf8",
  });
  expect(status).toBe(70);
  expect(stderr).toBe(
    "ringbench: requires Node 26.10 or later, found 18.19.1; install a newer Node, and put it " +
      "first on the PATH\n",
  );
  const { engines } = JSON.parse(fs.readFileSync("package.json", "utf8"));
  expect(engines.node).toBe(">=26.10");
});

describe("sim", () => {
  test("reports the finished seeds as a partial result after Ctrl-C", async () => {
    let sent = false;
    const flags = ["--scenario", "register", "--seeds", "100000", "--minutes", "0.02", "--json"];
    const { exit, out } = await run(["sim", ...flags], (err, kill) => {
      if (sent || !err.includes("of 100000 seeds")) return;
      sent = true;
      kill();
    });
    expect(exit).toBe(130);
    const { partial, seeds } = JSON.parse(out);
    expect(partial).toBe(true);
    expect(seeds).toBeGreaterThanOrEqual(10);
  });
});

describe("check-history", () => {
  test("keeps the earlier verdicts after Ctrl-C during a check", async () => {
    const event = (process: number, type: string, f: string, value: unknown) =>
      JSON.stringify({ process, type, f, key: "x", value });
    const quick = path.join(dir, "quick.jsonl");
    fs.writeFileSync(quick, event(0, "invoke", "put", 1));
    // The search must try all 2^40 subsets of these concurrent writes, so it cannot end before the
    // signal arrives. One value is written twice, because unique values need no search.
    const listWrites = (type: string) =>
      Array.from({ length: 40 }, (_, i) => event(i, type, "put", i % 39));
    const impossibleRead = [event(200, "invoke", "get", null), event(200, "ok", "get", 99)];
    const slow = path.join(dir, "slow.jsonl");
    fs.writeFileSync(
      slow,
      [...listWrites("invoke"), ...impossibleRead, ...listWrites("ok")].join("\n"),
    );
    const flags = ["--model", "register", "--format", "jsonl", "--max-states", "1e12"];
    const child = spawn(process.execPath, [MAIN, "check-history", quick, slow, ...flags], {
      cwd: dir,
    });
    let out = "";
    let err = "";
    child.stderr.on("data", (chunk) => {
      err += chunk;
    });
    child.stdout.on("data", (chunk) => {
      out += chunk;
      child.kill("SIGINT");
    });
    const exit = await new Promise((resolve) => child.on("close", resolve));
    expect({ exit, err: err.includes("1 of 2 files were not checked") }).toEqual({
      exit: 130,
      err: true,
    });
    expect(out).toMatch(/quick\.jsonl: linearizable/);
    expect(out).not.toContain("slow.jsonl");
    fs.rmSync(quick);
    fs.rmSync(slow);
  });
});
