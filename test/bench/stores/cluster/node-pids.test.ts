// Tests how the process of a node is identified: the pid in its pid file may since have been reused
// by another program.

import { type ChildProcess, spawn } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test, vi } from "vitest";
import { findNodePid, stopAll } from "../../../../bench/stores/cluster/process-cluster.ts";
import { hasProgram } from "../../../skips/skips.ts";
import { reservePort } from "../../../support/free-port.ts";
import { cli } from "../../cli/run-cli.ts";

let dir = "";
let child: ChildProcess;

beforeEach(async () => {
  // `ps` does not print non-ASCII letters or spaces unambiguously, so the path has both.
  dir = path.join(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-pids-")), "mäßig groß");
  for (const id of ["n1", "n2"]) fs.mkdirSync(path.join(dir, id), { recursive: true });
  const nodes = [{ id: "n1", address: `127.0.0.1:${await reservePort()}` }];
  fs.writeFileSync(path.join(dir, "cluster.json"), JSON.stringify({ nodes }));
});

afterEach(() => {
  vi.restoreAllMocks();
  child.kill("SIGKILL");
  fs.rmSync(path.dirname(dir), { recursive: true, force: true });
});

/** Starts an idle process with the given arguments, and writes its pid to the pid file of n1. */
async function spawnFakeNode(...args: string[]): Promise<void> {
  child = spawn("sh", ["-c", "echo runs; read -r _", ...args]);
  await new Promise((resolve) => child.stdout!.once("data", resolve));
  fs.writeFileSync(path.join(dir, "n1", "pid"), String(child.pid));
}

function isRunning(): boolean {
  return child.exitCode === null && child.signalCode === null;
}

function defineIdentificationTests(): void {
  test("a foreign process with a node's pid is not mistaken for it, or killed", async () => {
    await spawnFakeNode("node", "--config", "/elsewhere/n1/node.yaml", "--json");
    expect(findNodePid(dir, "n1")).toBeUndefined();
    expect(await cli("cluster", "down", "--dir", dir)).toMatchObject({ exit: 0 });
    expect(isRunning()).toBe(true);
  });

  test("a node is recognised by its config file, even through a symlink", async () => {
    await spawnFakeNode(
      "node",
      "--config",
      path.join(fs.realpathSync(dir), "n1", "node.yaml"),
      "--json",
    );
    const link = path.join(path.dirname(dir), "link");
    fs.symlinkSync(dir, link);
    expect(findNodePid(link, "n1")).toBe(child.pid);
    const exited = new Promise((resolve) => child.once("exit", resolve));
    expect(await cli("cluster", "down", "--dir", link)).toMatchObject({ exit: 0 });
    await exited;
    expect(findNodePid(dir, "n1")).toBeUndefined();
  });
}

describe("with /proc", defineIdentificationTests);

describe("stopAll names a node that it cannot stop, and stops the other nodes", () => {
  const getConfigPath = (id: string) => path.join(fs.realpathSync(dir), id, "node.yaml");
  /** Ends each delay as soon as `ready` has settled. */
  const createTimer = (ready: Promise<unknown>) => ({
    after(_: number, callback: () => void) {
      void ready.then(callback);
      return () => {};
    },
  });
  let other: ChildProcess;

  beforeEach(async () => {
    await spawnFakeNode("node", "--config", getConfigPath("n1"), "--json");
    other = child;
    await spawnFakeNode("node", "--config", getConfigPath("n2"), "--json");
    fs.writeFileSync(path.join(dir, "n1", "pid"), String(other.pid));
    fs.writeFileSync(path.join(dir, "n2", "pid"), String(child.pid));
    const nodes = [{ id: "n1" }, { id: "n2" }];
    fs.writeFileSync(path.join(dir, "cluster.json"), JSON.stringify({ nodes }));
  });
  afterEach(() => void other.kill("SIGKILL"));

  /** Replaces the effect of signals to the first node with `act`. */
  function onSignal(act: () => true): void {
    const { kill } = process;
    vi.spyOn(process, "kill").mockImplementation((pid, signal) => {
      return pid === other.pid && signal !== 0 ? act() : kill.call(process, pid, signal);
    });
  }

  test("if the node belongs to another user", async () => {
    onSignal(() => {
      throw Object.assign(new Error("kill EPERM"), { code: "EPERM" });
    });
    const exited = new Promise((resolve) => child.once("exit", resolve));
    const message = `n1 (process ${other.pid}) belongs to another user: stop it as that user`;
    await expect(stopAll(dir, createTimer(exited))).rejects.toThrow(message);
    expect([findNodePid(dir, "n1"), findNodePid(dir, "n2")]).toEqual([other.pid, undefined]);
  });

  test("if the node survives SIGKILL", async () => {
    onSignal(() => true);
    const exited = new Promise((resolve) => child.once("exit", resolve));
    const message = `n1 (process ${other.pid}) was killed but has not exited`;
    await expect(stopAll(dir, createTimer(exited))).rejects.toThrow(message);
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
  defineIdentificationTests();
});
