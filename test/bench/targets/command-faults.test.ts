// Goal: a command fault (a user's program that injects a fault) runs at its scheduled time and is
// undone whatever happens next, and the run reports any failure. The commands in these tests are
// scripts that append to a log file.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, beforeEach, expect, test, vi } from "vitest";
import { systemTimer, type Timer } from "../../../bench/measure/time/timer.ts";
import type { RunFault } from "../../../bench/plan/planned-run.ts";
import { withCommandFaults } from "../../../bench/targets/command-faults.ts";
import {
  type CheckedStore,
  keepStoreOpen,
  type RunTarget,
} from "../../../bench/targets/run-target.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { cli } from "../cli/run-cli.ts";

let dir: string;
let logFile: string;

/**
 * Appends its argument to the log. With `fail` it then exits with an error, and with `hang` it
 * waits for SIGTERM.
 */
const SCRIPT = `import fs from "node:fs";
const [file, label, mode, ...rest] = process.argv.slice(2);
process.on("SIGTERM", () => {
  fs.appendFileSync(file, label + " stopped\\n");
  process.exit(0);
});
if (mode === "hang") setInterval(() => {}, 1000);
fs.appendFileSync(file, label + "\\n");
if (mode === "fail") {
  console.error("no such server, got " + rest.at(-1) + "\\nsecond line");
  process.exitCode = 3;
}
`;

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-commands-"));
  fs.writeFileSync(path.join(dir, "log.mjs"), SCRIPT);
});
beforeEach(() => {
  logFile = path.join(dir, "commands.log");
  fs.writeFileSync(logFile, "");
});
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

const createLogCommand = (...args: string[]) => [
  process.execPath,
  path.join(dir, "log.mjs"),
  logFile,
  ...args,
];
const readLog = () => fs.readFileSync(logFile, "utf8").trim().split("\n");
const waitForLog = (...expected: string[]) => {
  return vi.waitFor(() => expect(readLog()).toEqual(expected), { timeout: 600_000 });
};

/** A timer whose callbacks fire only when the test triggers them. */
class ManualTimer implements Timer {
  readonly microtask = systemTimer.microtask;
  readonly nextTurn = systemTimer.nextTurn;
  readonly #waiting: { readonly seconds: number; readonly callback: () => void }[] = [];

  after(delayNs: number, callback: () => void): () => void {
    const entry = { seconds: delayNs / 1e9, callback };
    this.#waiting.push(entry);
    return () => {
      const at = this.#waiting.indexOf(entry);
      if (at >= 0) this.#waiting.splice(at, 1);
    };
  }

  /** Waits until a callback with the given delay is scheduled, and then fires it. */
  async fire(seconds: number): Promise<void> {
    const find = () => this.#waiting.findIndex((each) => each.seconds === seconds);
    while (find() < 0) await new Promise<void>((resolve) => systemTimer.nextTurn(resolve));
    this.#waiting.splice(find(), 1)[0]!.callback();
  }
}

/**
 * Wraps a fake target and schedules the faults, by default at 5 s. A fault's `of` lists the nodes
 * that it affects. Recovery uses the client and the written keys in `checked` to test whether the
 * store responds.
 */
function injectCommandFaults(faults: readonly Partial<RunFault>[], checked?: CheckedStore) {
  const timer = new ManualTimer();
  const interrupt = new AbortController();
  const warnings: string[] = [];
  const forwardedFaults: RunFault[] = [];
  const inner: RunTarget = {
    module: { name: "fake", version: () => "1" },
    clock: systemClock,
    timer,
    checked,
    ...keepStoreOpen({} as never),
    close: async () => {},
    injectFaults: (all) => void forwardedFaults.push(...all),
  };
  const all = faults.map((each): RunFault => ({ kind: "command", atMs: 5000, of: [], ...each }));
  const target = withCommandFaults(inner, all, {
    timer,
    dir,
    mayRun: true,
    signal: interrupt.signal,
    warn: (line) => void warnings.push(line),
  });
  target.injectFaults(all);
  return {
    timer,
    interrupt,
    warnings,
    forwardedFaults,
    target,
    recovered: () => target.recover!(),
  };
}

test("a command runs at its scheduled time, and its undo command runs later", async () => {
  const kill = { kind: "kill", of: ["n1"] } as const;
  const run = injectCommandFaults([
    { run: createLogCommand("injected"), forMs: 3000, undo: createLogCommand("healed") },
    kill,
  ]);
  expect(run.forwardedFaults).toMatchObject([kill]);
  await run.timer.fire(5);
  await run.timer.fire(3);
  await waitForLog("injected", "healed");
  await run.recovered();
  expect(readLog()).toEqual(["injected", "healed"]);
});

test("recovery undoes active faults in reverse order, and starts no new ones", async () => {
  const run = injectCommandFaults([
    { run: createLogCommand("a"), undo: createLogCommand("a healed") },
    { atMs: 6000, run: createLogCommand("b"), forMs: 9000, undo: createLogCommand("b healed") },
    { atMs: 7000, run: createLogCommand("c"), undo: createLogCommand("c healed") },
  ]);
  await run.timer.fire(5);
  await waitForLog("a");
  await run.timer.fire(6);
  await run.recovered();
  expect(readLog()).toEqual(["a", "b", "b healed", "a healed"]);
});

test.each([
  [["x", "fail", "--password", "hunter2"], "failed with exit code 3: no such server, got ***"],
  [["x", "fail", "redis://me:hunter2@host"], "failed with exit code 3: no such server, got redis"],
])(
  "%j fails the run with its exit code and first error line, and is undone",
  async (args, message) => {
    const run = injectCommandFaults([
      { run: createLogCommand(...args), undo: createLogCommand("healed") },
    ]);
    await run.timer.fire(5);
    await waitForLog("x");
    const error: Error = await run.recovered().catch((thrown) => thrown);
    expect(error).toMatchObject({ code: "STORE_COMMAND" });
    expect(error.message).toContain(message);
    expect(error.message).not.toMatch(/hunter2|second line/);
    expect(readLog()).toEqual(["x", "healed"]);
  },
);

test("a missing program fails the run", async () => {
  const run = injectCommandFaults([{ run: [path.join(dir, "nothing"), "x"] }]);
  await run.timer.fire(5);
  await expect(run.recovered()).rejects.toThrow("cannot be started (ENOENT): program not found");
});

test("a command that times out is terminated, and fails the run", async () => {
  const run = injectCommandFaults([
    { run: createLogCommand("x", "hang"), undo: createLogCommand("healed") },
  ]);
  await run.timer.fire(5);
  await waitForLog("x");
  await run.timer.fire(60);
  await expect(run.recovered()).rejects.toThrow("timed out after 60 s");
  expect(readLog()).toEqual(["x", "x stopped", "healed"]);
});

test("Ctrl-C terminates a command, and undoes it immediately", async () => {
  const run = injectCommandFaults([
    { run: createLogCommand("x", "hang"), undo: createLogCommand("healed") },
  ]);
  await run.timer.fire(5);
  await waitForLog("x");
  run.interrupt.abort();
  await waitForLog("x", "x stopped", "healed");
  await run.recovered();
  expect(run.warnings).toEqual([]);
});

test("a failed undo causes a warning, even if the run was interrupted", async () => {
  const run = injectCommandFaults([
    { run: createLogCommand("x"), undo: createLogCommand("y", "fail") },
  ]);
  await run.timer.fire(5);
  await waitForLog("x");
  run.interrupt.abort();
  await expect(run.recovered()).rejects.toThrow("exit code 3");
  expect(run.warnings.join()).toMatch(/^cannot undo a fault: .*exit code 3.*; undo it manually$/);
});

test("a run that fails also undoes its commands", async () => {
  const run = injectCommandFaults([
    { run: createLogCommand("x"), undo: createLogCommand("healed") },
  ]);
  await run.timer.fire(5);
  await waitForLog("x");
  await run.target.close();
  expect(readLog()).toEqual(["x", "healed"]);
});

test("process.exit() undoes the faults, and leaves no command running", async () => {
  const source = pathToFileURL(path.resolve("bench/targets/command-faults.ts"));
  const timer = pathToFileURL(path.resolve("bench/measure/time/timer.ts"));
  const faults = [
    {
      kind: "command",
      atMs: 0,
      of: [],
      run: createLogCommand("x"),
      undo: createLogCommand("healed"),
    },
    { kind: "command", atMs: 0, of: [], run: createLogCommand("y", "hang") },
  ];
  const script = `import fs from "node:fs";
import { withCommandFaults } from ${JSON.stringify(source)};
import { systemTimer as timer } from ${JSON.stringify(timer)};
const { signal } = new AbortController();
const parts = { timer, signal, dir: ${JSON.stringify(dir)}, mayRun: true, warn() {} };
const faults = ${JSON.stringify(faults)};
withCommandFaults({ injectFaults() {} }, faults, parts).injectFaults(faults);
setInterval(() => {
  const log = fs.readFileSync(${JSON.stringify(logFile)}, "utf8");
  if (log.split("\\n").length === 3) process.exit(7);
}, 5);
`;
  const file = path.join(dir, "exits.mjs");
  fs.writeFileSync(file, script);
  expect(spawnSync(process.execPath, [file], { stdio: "inherit" }).status).toBe(7);
  // The hanging command was killed, so it had no chance to log that it stopped.
  await vi.waitFor(() => expect(readLog()[2]).toBe("healed"), { timeout: 600_000 });
  expect(readLog().slice(0, 2).sort()).toEqual(["x", "y"]);
});

test("recovery waits for the store to respond, for at most 60 s", async () => {
  const lostError = Object.assign(new Error("connection refused"), { code: "STORE_LOST" });
  let failuresLeft = 2;
  const client = {
    get: async () => {
      if (failuresLeft-- > 0) throw lostError;
    },
    codeOf: ({ code }: typeof lostError) => code,
  };
  const oracle = { listWrittenKeys: () => [{ key: new Uint8Array([1]) }].values() };
  const checked = { client, oracle } as unknown as CheckedStore;
  const recovering = injectCommandFaults([{ run: createLogCommand("x") }], checked);
  const waited = recovering.recovered();
  await recovering.timer.fire(0.1);
  await recovering.timer.fire(0.1);
  await waited;
  expect(failuresLeft).toBe(-1);
  failuresLeft = Number.POSITIVE_INFINITY;
  const unresponsive = injectCommandFaults([{ run: createLogCommand("x") }], checked);
  const failed = expect(unresponsive.recovered()).rejects.toThrow(
    "the store is still not responding 60 s after the last fault (connection refused)",
  );
  await unresponsive.timer.fire(60);
  await unresponsive.timer.fire(0.1);
  await failed;
});

test("commands require --allow-commands, and --dry-run shows every argument", async () => {
  const file = path.join(dir, "commands.yaml");
  const [node, script] = createLogCommand();
  const args = `[${node}, ${script}, ${logFile}, "it's", 010, no, "", --password, hunter2]`;
  fs.writeFileSync(
    file,
    `store: redis://127.0.0.1:1
workload: workloada
faults: [{kind: command, run: ${args}, at: 1s, for: 2s, undo: [true]}]
`,
  );
  const refused = await cli("run", file, "--out", path.join(dir, "out"));
  expect(refused).toMatchObject({ exit: 64, out: "" });
  const shown = `${node} ${script} ${logFile} 'it'\\''s' 010 no '' --password`;
  expect(refused.err).toContain(`would run \`${shown} '***'\`, \`true\`; use --allow-commands`);
  expect(fs.existsSync(path.join(dir, "out"))).toBe(false);
  const dry = await cli("run", file, "--dry-run");
  expect(dry.err).toMatch(/a real run would be refused: .*; use --allow-commands/);
  expect(dry.out.replaceAll("\u202f", " ")).toContain(
    `\n  at 1.00 s: ${shown} hunter2\n  2.00 s later: true\n`,
  );
  // A JSON plan is likely to be saved, so its passwords are redacted.
  const plan = await cli("run", file, "--dry-run", "--json");
  expect(plan).toMatchObject({ exit: 0, out: expect.not.stringContaining("hunter2") });
  expect(readLog()).toEqual([""]);
});
