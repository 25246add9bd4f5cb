// Tests a load that fills the disk. It must stop, however the engine reports the error, and its
// results so far must be printed and saved as partial.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { resultSchema } from "../../../../reports/model/result.ts";
import { mountSmallDisk } from "../../../engines/support/disk.ts";
import { canMount } from "../../../skips/skips.ts";
import { cli } from "../../cli/run-cli.ts";

const MAIN = path.resolve("bench/cli/main.ts");

let dir = "";

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-failing-"));
  const quotePath = (file: string) => JSON.stringify(path.resolve(file));
  for (const name of ["hashlog", "lsm", "memory"]) {
    // A disk of 2 MiB, in memory.
    fs.writeFileSync(
      path.join(dir, `${name}.ts`),
      `import { ${name}Module as inner } from ${quotePath(`engines/${name}/${name}.ts`)};
       import { createSmallMemoryDisk } from ${quotePath("test/engines/support/disk.ts")};
       const { fileSystem } = createSmallMemoryDisk(2 * 1024 * 1024);
       const settings = ${name === "lsm" ? "{ memtableBytes: 65536 }" : "{}"};
       export const engine = { ...inner, name: "full-${name}", version: () => "1",
         open: (options) =>
           inner.open({ ...options, fileSystem, settings, background: "inline" }) };`,
    );
  }
});

afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

describe.each(["hashlog", "lsm", "memory"])("%s on a full disk", (name) => {
  test.each([1, 4])("a load by %i clients stops, and reports partial results", async (clients) => {
    const out = path.join(dir, `${name}-${clients}`);
    const module = path.join(dir, `${name}.ts`);
    const copy = path.join(dir, `${name}-${clients}.ts`);
    fs.copyFileSync(module, copy);
    const args = ["--engine", copy, "--dir", path.join(dir, "data"), "--preset", "workloada"];
    const size = ["-p", "recordcount=30000", "-threads", String(clients)];
    const outcome = await cli("ycsb", "load", ...args, ...size, "--out", out);
    expect({ exit: outcome.exit, err: outcome.err }).toMatchObject({ exit: 70 });
    expect(outcome.out).toMatch(/^\[OVERALL\], RunTime/);
    expect(outcome.out).toContain("[OVERALL], Partial, 1\n");
    expect(outcome.out).toMatch(/^\[INSERT\], Return=OK, [1-9]/m);
    const last = outcome.err.trimEnd().split("\n").at(-1)!;
    expect(last).toMatch(/^ringbench: ENGINE_NO_SPACE: .*; free some space, .*restart/);
    const result = resultSchema.parse(
      JSON.parse(fs.readFileSync(path.join(out, "result.json"), "utf8")),
    );
    const [row] = result.rows;
    expect(result.partial && row!.partial).toBe(true);
    // No operation is sent after the first failure, so only those already in flight can also fail.
    expect(row!.errors).toBeGreaterThan(0);
    expect(row!.errors).toBeLessThanOrEqual(clients);
  });
});

// An lsm background thread is still running when the load stops. The process must wait for that
// thread, and then report the error.
test.skipIf(!canMount())("an lsm load stops cleanly on a real full disk (needs mount)", () => {
  for (let attempt = 0; attempt < (process.env.RINGBENCH_NIGHTLY === "1" ? 4 : 1); attempt++) {
    const disk = mountSmallDisk(64 * 1024 * 1024);
    try {
      const args = ["--engine", "lsm", "--dir", disk.dir, "--preset", "workloada"];
      // More records would be refused in advance. These would fit with the best compression.
      const argv = [MAIN, "ycsb", "load", ...args, "-p", "recordcount=52000"];
      const { status, stdout, stderr } = spawnSync(process.execPath, argv, { encoding: "utf8" });
      expect({ status, stderr }).toMatchObject({ status: 70 });
      expect(stdout).toContain("[OVERALL], Partial, 1\n");
      expect(stderr).toMatch(/ENGINE_NO_SPACE: [^\n]*\n$/);
    } finally {
      disk.remove();
    }
  }
});
