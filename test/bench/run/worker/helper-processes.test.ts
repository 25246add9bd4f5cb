// Goal: the processes that an engine starts are part of its store. Method: a planted engine starts
// a helper that holds memory, and records each time that it is continued.

import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { listDescendants } from "../../../../bench/system/process/process-tree.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { hasProc } from "../../../skips/skips.ts";
import { newDir } from "../../cli/new-dir.ts";
import { cli } from "../../cli/run-cli.ts";

const HELPER_BYTES = 2e8;

const HELPER = `
import fs from "node:fs";
const file = process.argv[2] + "/helper-" + process.pid;
globalThis.cache = Buffer.alloc(${HELPER_BYTES}, 1);
process.on("SIGCONT", () => fs.appendFileSync(file, "c"));
fs.writeFileSync(file, "");
console.log("ready");
setInterval(() => {}, 1000);
`;

/** The shell exits at once, and the helper has a session of its own, as a daemon has. */
const ENGINE = `
import { spawn } from "node:child_process";
import { once } from "node:events";
import { loadEngine } from ${JSON.stringify(path.resolve("engines/public.ts"))};

const real = await loadEngine("memory");
export const engine = {
  ...real,
  name: "helped",
  async open(options) {
    // The command itself opens the engine too, to validate its settings.
    if (!process.argv[1].includes("trial-entry")) return real.open(options);
    const { dirname } = import.meta;
    const args = ["-c", '"$0" "$1/helper.mjs" "$1" &', process.execPath, dirname];
    const shell = spawn("sh", args, { detached: true, stdio: ["ignore", "pipe", "ignore"] });
    await once(shell.stdout, "data");
    shell.stdout.unref();
    return real.open(options);
  },
};
`;

function isRunning(pid: string): boolean {
  try {
    return !/\) [ZX]/.test(fs.readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch {
    return false;
  }
}

test.skipIf(!hasProc())(
  "a helper is counted and ended with its engine, but never suspended (needs /proc)",
  async () => {
    const dir = newDir();
    fs.writeFileSync(path.join(dir, "helper.mjs"), HELPER);
    fs.writeFileSync(path.join(dir, "helped.mjs"), ENGINE);
    const engines = `${path.join(dir, "helped.mjs")},memory`;
    const flags = "--benchmarks readrandom --records 100 --time 200ms --warmup 0 --json";
    const args = ["--engines", engines, "--durability", "memory", ...flags.split(" ")];
    const { out, err, exit } = await cli("engines", ...args);
    expect(exit, err).toBe(0);
    const rows: Row[] = JSON.parse(out).rows;
    const findCosts = (name: string) => rows.find(({ engine }) => engine.includes(name))!.costs!;
    const helped = findCosts("helped");
    const plain = findCosts("memory");
    expect(helped.peakAnonymousBytes! - plain.peakAnonymousBytes!).toBeGreaterThan(HELPER_BYTES);
    const files = fs.readdirSync(dir).filter((name) => name.startsWith("helper-"));
    const continued = files.map((name) => fs.readFileSync(path.join(dir, name)).length);
    expect(Math.max(...continued)).toBe(0);
    await expect.poll(() => files.filter((name) => isRunning(name.slice(7)))).toEqual([]);
  },
);

test.skipIf(!hasProc())("the caller's own processes are not helpers (needs /proc)", async () => {
  const start = async () => {
    const child = spawn("cat");
    onTestFinished(() => void child.kill());
    await once(child, "spawn");
    return child.pid;
  };
  const callers = await start();
  const { exit, err } = await cli("engines", "--engines", "memory", "--dry-run");
  expect(exit, err).toBe(0);
  const helper = await start();
  expect(listDescendants()).toContain(helper);
  expect(listDescendants()).not.toContain(callers);
});
