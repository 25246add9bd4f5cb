import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { expect, onTestFinished, test } from "vitest";
import { superviseConformance } from "../../../engines/conformance/supervisor.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { hasProc, hasProgram } from "../../skips/skips.ts";

const CHILD = fileURLToPath(new URL("./pebble-child.ts", import.meta.url));
const HAS_DRIVERS = Boolean(process.env.RINGBENCH_DRIVERS);
const SLOW = { timeout: 120_000 };

function createDir(): string {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "pebble-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true }));
  return dir;
}

/** Returns the standard error of a case of pebble-child.ts. */
function runCase(name: string, ...wrapper: string[]): string {
  const [command, ...args] = [...wrapper, process.execPath, CHILD, name, createDir()];
  const { status, stderr } = spawnSync(command!, args, { encoding: "utf8", timeout: 100_000 });
  expect(status, stderr).toBe(0);
  return stderr;
}

test.skipIf(!HAS_DRIVERS).for([
  ["a hole in an unsynced log ends it, unless recovery is strict", "hole"],
  ["a log that cannot be created halts the store, which then opens again", "rotation"],
  ["a store without its marker is refused, and keeps its files", "marker"],
  ["the compaction debt is above 0 during a flush, and returns to 0", "debt"],
  ["a last level that is over its size is no debt", "lastLevel"],
  ["the native loop counts the records that it finds and writes", "loop"],
  ["at memory, writes stay in the process until a flush", "buffered"],
  ["logs that wait to be reused are reserved space, until a restart deletes them", "spareLogs"],
  ["blob files count in the statistics, and compact frees their garbage", "blobs"],
  ["compact frees garbage in blob files even if no table needs it", "oldGarbage"],
  ["young blob files are neither rewritten nor a debt, except in compact", "youngGarbage"],
  ["the export has every setting, the cache and the durability", "export"],
])("pebble: %s (RINGBENCH_DRIVERS)", SLOW, ([, name]) => void runCase(name!));

test.skipIf(!HAS_DRIVERS)(
  "pebble: a put whose own write to the log fails halts the store (RINGBENCH_DRIVERS)",
  SLOW,
  () => void runCase("fileLimit", "sh", "-c", 'ulimit -f 16 && exec "$@"', "sh"),
);

test.skipIf(!HAS_DRIVERS || !hasProc())(
  "pebble: most puts do not wait for another thread (RINGBENCH_DRIVERS, needs /proc)",
  SLOW,
  () => void runCase("waits"),
);

test.skipIf(!HAS_DRIVERS || !hasProgram(process.env, ["strace"]))(
  "pebble: a scratch store syncs its log only when it is closed (RINGBENCH_DRIVERS, strace)",
  SLOW,
  () => {
    const trace = ["strace", "-fy", "--seccomp-bpf", "-e", "trace=fdatasync,/access"];
    const [, kept, , scratch, closing] = runCase("fullLogs", ...trace).split('"STEP"');
    const hasSync = (calls = "") => /fdatasync\(\d+<[^>]*\.log>/.test(calls);
    expect([kept, scratch, closing].map(hasSync)).toEqual([true, false, true]);
  },
);

test.skipIf(!HAS_DRIVERS)(
  "pebble: a scratch store with all profiles survives kills (RINGBENCH_DRIVERS)",
  SLOW,
  async ({ signal }) => {
    const profiles = (await loadEngine("pebble")).profiles!(32 << 20);
    const { results } = await superviseConformance({
      specifier: "pebble",
      // The values of the cases are small.
      settings: Object.assign({}, ...profiles.map((each) => each.settings), { largeValueBytes: 8 }),
      scratch: true,
      tempDir: createDir(),
      seed: 1,
      deadlineMs: 100_000,
      signal,
      onLoaded: (_, cases) => cases.filter(({ name }) => name.startsWith("crash: an old store")),
      onBegin() {},
      onResult() {},
    });
    expect(results).toMatchObject([{ outcome: "passed" }]);
  },
);
