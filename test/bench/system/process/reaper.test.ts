import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { DataDir } from "../../../../bench/system/data-dir.ts";
import { isAlive, listDescendants, listReapers } from "../../../support/process-tree.ts";

// The reaper is a helper process that kills a program's children and removes its temporary
// directories after the program has died.

const SYSTEM = new URL("../../../../bench/system/", import.meta.url).href;

let dir: string;

beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-reaper-test-"));
});

afterEach(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

/**
 * Runs the code in a child process, and kills that process. Resolves once all of its descendants
 * have exited too.
 */
async function runAndKill(code: string): Promise<void> {
  const program = `
    import { spawn } from "node:child_process";
    import fs from "node:fs";
    import { DataDir } from "${SYSTEM}data-dir.ts";
    import { killOnExit, removeOnExit } from "${SYSTEM}process/reaper.ts";
    ${code}
    console.log("ready");
    process.stdin.resume();`;
  const caller = spawn(process.execPath, ["--input-type=module", "-e", program], {
    cwd: dir,
    stdio: ["pipe", "pipe", "inherit"],
  });
  await once(caller.stdout, "data");
  const started = listDescendants(caller.pid!);
  expect(listReapers(caller.pid!)).toHaveLength(1);
  caller.kill("SIGKILL");
  await expect.poll(() => started.filter(isAlive)).toEqual([]);
}

describe.runIf(fs.existsSync("/proc/self/stat"))("after kill -9 (needs /proc)", () => {
  test("the reaper kills a suspended child process and its descendants", async () => {
    await runAndKill(`
      const child = spawn("/bin/sh", ["-c", "sleep 900 & echo; wait"], { detached: true });
      killOnExit(child, "group");
      await new Promise((resolve) => child.stdout.once("data", resolve));
      child.kill("SIGSTOP");`);
  });

  test("the reaper removes only registered directories, whatever their names", async () => {
    const names = ["a b", "*", "it's", '"', "a\nb", "$(touch x)", "`touch x`", "\\n", "%s", "ü"];
    const kept = ["a", "b", "released"];
    for (const name of [...names, ...kept]) fs.mkdirSync(path.join(dir, name));
    await runAndKill(`
      const base = process.cwd() + "/";
      const add = (name) => removeOnExit({ kind: "folder", path: base + name, parents: [] });
      ${JSON.stringify(names)}.forEach(add);
      add("released")();`);
    expect(fs.readdirSync(dir).sort()).toEqual(kept);
  });

  test("the reaper removes the parents created for data if they are empty", async () => {
    await runAndKill(`
      new DataDir("empty/deep");
      new DataDir("empty/deep");
      new DataDir("results/deep");
      fs.writeFileSync("results/report.html", "");`);
    const left = fs.readdirSync(dir, { recursive: true });
    expect(left.sort()).toEqual(["results", "results/report.html"]);
  });
});

test("the last of two concurrent runs removes the parent that the first created", () => {
  const parent = path.join(dir, "results");
  const both = [new DataDir(parent), new DataDir(parent)];
  for (const each of both) each.close();
  expect(fs.readdirSync(dir)).toEqual([]);
});
