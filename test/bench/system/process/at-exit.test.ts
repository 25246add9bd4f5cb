import { spawnSync } from "node:child_process";
import { EventEmitter } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { expect, test } from "vitest";
import { DataDir } from "../../../../bench/system/data-dir.ts";

const SOURCE = new URL("../../../../bench/system/process/at-exit.ts", import.meta.url).href;

test("many data directories share one exit listener, which is removed afterwards", () => {
  const parent = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-exit-"));
  const before = process.listenerCount("exit");
  const dirs = Array.from({ length: EventEmitter.defaultMaxListeners + 1 }, () => {
    return new DataDir(parent);
  });
  try {
    expect(process.listenerCount("exit")).toBeLessThanOrEqual(before + 1);
  } finally {
    for (const dir of dirs) dir.close();
    fs.rmSync(parent, { recursive: true });
  }
  expect(process.listenerCount("exit")).toBe(before);
});

test("exit callbacks run in reverse order, and cancelled callbacks do not run", () => {
  const script = `
    import { atExit } from ${JSON.stringify(SOURCE)};
    atExit(() => console.log("folder"));
    const forget = atExit(() => console.log("gone"));
    atExit(() => console.log("process"));
    forget();
    process.exit(0);`;
  const args = ["--input-type=module", "--eval", script];
  const { stdout } = spawnSync(process.execPath, args, { encoding: "utf8" });
  expect(stdout).toBe("process\nfolder\n");
});
