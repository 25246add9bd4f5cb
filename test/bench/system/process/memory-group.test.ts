import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, test } from "vitest";
import { canLimitMemory, MemoryGroup } from "../../../../bench/system/process/memory-group.ts";

const MIB = 2 ** 20;

/** A script that allocates the given number of megabytes, and prints the size. */
const ALLOCATE_SCRIPT = "console.log(Buffer.alloc(Number(process.argv[1]) * 2 ** 20, 1).length)";

async function runAllocation(megabytes: number, wrapCommand: (args: string[]) => string[]) {
  const [program, ...args] = wrapCommand([
    process.execPath,
    "-e",
    ALLOCATE_SCRIPT,
    String(megabytes),
  ]);
  const [code, signal] = await once(spawn(program!, args, { stdio: "ignore" }), "exit");
  return code ?? signal;
}

test.runIf(canLimitMemory())(
  "a process that exceeds its memory limit is killed (needs control groups)",
  async () => {
    const group = new MemoryGroup(150 * MIB);
    const wrapCommand = (args: string[]) => group.wrapCommand(args);
    expect(await runAllocation(10, wrapCommand)).toBe(0);
    expect(group.describeOomKill()).toBeUndefined();
    expect(await runAllocation(300, wrapCommand)).toBe("SIGKILL");
    expect(group.describeOomKill("n1")).toContain("n1 exceeded its memory limit of 150 MiB");
    group.limit(600 * MIB);
    expect(await runAllocation(300, wrapCommand)).toBe(0);
    expect(group.describeOomKill()).toContain("600 MiB");
    group.close();
  },
);

test("control groups of killed runs are removed, and those of live runs are kept", () => {
  const parent = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-groups-"));
  try {
    const { pid: ended } = spawnSync(process.execPath, ["--version"]);
    const alive = `ringbench-${process.pid}-0`;
    const foreign = ["ringbench-runner", `other-${ended}-0`];
    const killed = [`ringbench-${ended}-0`, `ringbench-${ended}-1-lsm`];
    for (const name of [alive, ...foreign, ...killed]) fs.mkdirSync(path.join(parent, name));
    const files = { limit: "memory.max", events: "memory.events" };
    expect(canLimitMemory({ parent, ...files, noSwap: () => ({}) })).toBe(true);
    expect(fs.readdirSync(parent).sort()).toEqual([alive, ...foreign].sort());
  } finally {
    fs.rmSync(parent, { recursive: true });
  }
});
