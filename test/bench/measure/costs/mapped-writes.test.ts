// Goal: bytes that the built-in engines write through a memory mapping count as written exactly
// once, whether this process or another one measures them.

import { spawn } from "node:child_process";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { processTreeCounters, readTreeFile } from "../../../../bench/measure/costs/costs.ts";
import { createProcessCounters } from "../../../../bench/measure/costs/process-costs.ts";
import { SILENT_PROGRESS } from "../../../../bench/measure/progress.ts";
import { withSettling } from "../../../../bench/run/stores/settle.ts";
import { waitForFirstLine } from "../../../../bench/stores/cluster/process-cluster.ts";
import { openEngine } from "../../../../engines/public.ts";
import { nodeFileSystem } from "../../../../engines/storage/machine.ts";
import { createXorshift, inTempDir } from "../../../engines/support/stores.ts";
import { hasProc } from "../../../skips/skips.ts";

/** Only Linux reports how many bytes a process writes. */
const procTest = test.skipIf(!hasProc());
const SEED = 7;
const readWrittenBytes = () => readTreeFile(processTreeCounters, "io")("wchar");

procTest("mapped and written bytes count once, across truncations (needs /proc)", async () => {
  await inTempDir(async (dir) => {
    const random = createXorshift(SEED);
    const file = nodeFileSystem.openSync(path.join(dir, "log"), "create");
    file.expectAppends!(true);
    const buffer = new Uint8Array(10_000);
    const before = readWrittenBytes()!;
    let written = 0;
    for (let step = 0; step < 20_000; step++) {
      const length = 4 * (1 + random(random(100) === 0 ? 2000 : 40));
      file.writeSync(buffer, 0, length, file.sizeSync());
      written += length;
      if (random(1000) === 0) file.truncateSync(Math.max(0, file.sizeSync() - 4 * random(500)));
      if (random(1000) === 0) file.syncSync();
      if (step % 5000 > 0) continue;
      const counted = readWrittenBytes()! - before;
      expect(counted, `seed ${SEED}, step ${step}`).toBeGreaterThanOrEqual(written);
      // Other threads of this process may write a few lines.
      expect(counted, `seed ${SEED}, step ${step}`).toBeLessThan(written + 50_000);
    }
    file.closeSync();
  });
});

test.each(["memory", "hashlog", "lsm"])(
  "settle notices a few small puts to %s, and syncs the store",
  async (name) => {
    await inTempDir(async (dir) => {
      const engine = await openEngine(name, { dir, durability: "os" });
      const observer = { signal: AbortSignal.abort(), progress: SILENT_PROGRESS };
      // `settle` returns undefined if nothing was written.
      const { settle } = withSettling(observer, dir, false);
      const value = new Uint8Array(100);
      for (let i = 0; i < 100; i++) await engine.put(new TextEncoder().encode(`key ${i}`), value);
      expect(await settle(engine)).toBeDefined();
      await engine.close();
    });
  },
);

const BYTES = 4 * 1024 * 1024;
const UNCOUNTED_BYTES_MAX = 1024 * 1024;

procTest("a second process counts all bytes but the last mebibyte (needs /proc)", async () => {
  await inTempDir(async (dir) => {
    const machine = fileURLToPath(
      new URL("../../../../engines/storage/machine.ts", import.meta.url),
    );
    const program = `
      const { nodeFileSystem } = await import(${JSON.stringify(machine)});
      const file = nodeFileSystem.openSync(${JSON.stringify(path.join(dir, "log"))}, "create");
      file.expectAppends(true);
      const buffer = new Uint8Array(128);
      for (let at = 0; at < ${BYTES}; at += 128) file.writeSync(buffer, 0, 128, at);
      console.log("written");
      process.stdin.resume();`;
    const child = spawn(process.execPath, ["--input-type=module", "-e", program]);
    try {
      await waitForFirstLine(child.stdout, child);
      const text = Buffer.from(
        createProcessCounters(child.pid!).files.readFileSync("/proc/self/io"),
      );
      const counted = Number(/^wchar: (\d+)/m.exec(text.toString())![1]);
      expect(counted).toBeGreaterThanOrEqual(BYTES - UNCOUNTED_BYTES_MAX);
      expect(counted).toBeLessThan(BYTES + 50_000);
    } finally {
      child.kill("SIGKILL");
    }
  });
});
