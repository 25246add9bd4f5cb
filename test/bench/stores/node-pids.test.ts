// Which process is a node of a folder: the number in its file may be that of another program now.

import { type ChildProcess, spawn } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { findNodePid, stopAll } from "../../../bench/stores/process-cluster.ts";
import { hasProgram } from "../../skips/skips.ts";
import { freePort } from "../../support/free-port.ts";
import { cli } from "../cli/run-cli.ts";

let dir = "";
let child: ChildProcess;

beforeEach(async () => {
  // `ps` shows neither as it is.
  dir = path.join(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-pids-")), "mäßig groß");
  for (const id of ["n1", "n2"]) fs.mkdirSync(path.join(dir, id), { recursive: true });
  const nodes = [{ id: "n1", address: `127.0.0.1:${await freePort()}` }];
  fs.writeFileSync(path.join(dir, "cluster.json"), JSON.stringify({ nodes }));
});

afterEach(() => {
  vi.restoreAllMocks();
  child.kill("SIGKILL");
  fs.rmSync(path.dirname(dir), { recursive: true, force: true });
});

/** Waits for its end, with these words; its number is in the folder. */
async function run(...words: string[]): Promise<void> {
  const script = "console.log('runs'); process.stdin.resume()";
  child = spawn(process.execPath, ["-e", script, "--", ...words]);
  await new Promise((resolve) => child.stdout!.once("data", resolve));
  fs.writeFileSync(path.join(dir, "n1", "pid"), String(child.pid));
}

function isThere(): boolean {
  return child.exitCode === null && child.signalCode === null;
}

function judge(): void {
  test("a stranger with the number of a node is no node, and is let live", async () => {
    await run("node", "--config", "/elsewhere/n1/node.yaml", "--json");
    expect(findNodePid(dir, "n1")).toBeUndefined();
    expect(await cli("cluster", "down", "--dir", dir)).toMatchObject({ exit: 0 });
    expect(isThere()).toBe(true);
  });

  test("a node is known by its settings, by whatever path its folder is named", async () => {
    await run("node", "--config", path.join(fs.realpathSync(dir), "n1", "node.yaml"), "--json");
    const link = path.join(path.dirname(dir), "link");
    fs.symlinkSync(dir, link);
    expect(findNodePid(link, "n1")).toBe(child.pid);
    const ended = new Promise((resolve) => child.once("exit", resolve));
    expect(await cli("cluster", "down", "--dir", link)).toMatchObject({ exit: 0 });
    await ended;
    expect(findNodePid(dir, "n1")).toBeUndefined();
  });
}

describe("with /proc", judge);

describe("a node that cannot be ended is named, and the others end", () => {
  const settings = (id: string) => path.join(fs.realpathSync(dir), id, "node.yaml");
  const noWait = async (): Promise<void> => {};
  let other: ChildProcess;

  beforeEach(async () => {
    await run("node", "--config", settings("n1"), "--json");
    other = child;
    await run("node", "--config", settings("n2"), "--json");
    fs.writeFileSync(path.join(dir, "n1", "pid"), String(other.pid));
    fs.writeFileSync(path.join(dir, "n2", "pid"), String(child.pid));
    const nodes = [{ id: "n1" }, { id: "n2" }];
    fs.writeFileSync(path.join(dir, "cluster.json"), JSON.stringify({ nodes }));
  });
  afterEach(() => void other.kill("SIGKILL"));

  /** Signals do this to the first node. */
  function onSignal(act: () => true): void {
    const { kill } = process;
    vi.spyOn(process, "kill").mockImplementation((pid, signal) => {
      return pid === other.pid && signal !== 0 ? act() : kill.call(process, pid, signal);
    });
  }

  test("because it is of another user", async () => {
    onSignal(() => {
      throw Object.assign(new Error("kill EPERM"), { code: "EPERM" });
    });
    const ended = new Promise((resolve) => child.once("exit", resolve));
    const what = `n1, process ${other.pid}, is another user's: end it as that user`;
    await expect(stopAll(dir, () => ended.then(noWait))).rejects.toThrow(what);
    expect([findNodePid(dir, "n1"), findNodePid(dir, "n2")]).toEqual([other.pid, undefined]);
  });

  test("because not even SIGKILL ends it", async () => {
    onSignal(() => true);
    const ended = new Promise((resolve) => child.once("exit", resolve));
    const what = `n1, process ${other.pid}, was killed and has not ended`;
    await expect(stopAll(dir, () => ended.then(noWait))).rejects.toThrow(what);
    expect(findNodePid(dir, "n2")).toBeUndefined();
  });
});

describe.skipIf(!hasProgram(process.env, ["ps"]))("without /proc (needs ps)", () => {
  beforeEach(() => {
    const { existsSync } = fs;
    vi.spyOn(fs, "existsSync").mockImplementation((file) => {
      return !String(file).startsWith("/proc/") && existsSync(file);
    });
  });
  judge();
});
