// The drivers of Badger and bbolt, and what all drivers in Go have in common.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { DRIVER_SOURCES_DIR, DRIVERS, getDriverFile } from "../../../engines/drivers/catalog.ts";
import { loadEngine } from "../../../engines/registry.ts";
import type { Result } from "../../../reports/model/result.ts";
import { newDir } from "../../bench/cli/new-dir.ts";
import { cli } from "../../bench/cli/run-cli.ts";
import { hasProc, hasProgram } from "../../skips/skips.ts";
import { conformWith } from "./conform-with.ts";

const CHILD = fileURLToPath(new URL("./go-child.ts", import.meta.url));
const hasStrace = hasProgram(process.env, ["strace"]);

function run(program: string, ...args: string[]): void {
  const options = { encoding: "utf8", timeout: 200_000 } as const;
  const { status, stdout, stderr } = spawnSync(program, args, options);
  expect(status, stdout + stderr).toBe(0);
}

function runCase(engine: string, name: string, dir = newDir()): void {
  run(process.execPath, CHILD, engine, name, dir);
}

test.for(["pebble", "badger", "bbolt"])("%s states the version that it is built with", (name) => {
  const read = (file: string) => fs.readFileSync(path.join(DRIVER_SOURCES_DIR, name, file), "utf8");
  const [, version] = new RegExp(`^require \\S+/${name}\\S* v(\\S+)`, "m").exec(read("go.mod"))!;
  expect(read("settings.go")).toContain(`const version = "${version}"`);
  if (name === "pebble") expect(DRIVERS.pebble.privateRelease).toBe(version);
});

describe.skipIf(!process.env.RINGBENCH_DRIVERS)("RINGBENCH_DRIVERS", { timeout: 240_000 }, () => {
  test.for([
    ["badger: the memtables and the block cache share the budget", "badger", "budget"],
    [
      "badger: gathered writes are split, and a batch that is too large fails alone",
      "badger",
      "batches",
    ],
    ["badger: the garbage of the value log is collected", "badger", "garbage"],
    ["bbolt: a closed store has its list of free pages", "bbolt", "freelist"],
    ["bbolt: a store grows beside an open reader, up to its limit", "bbolt", "growth"],
  ])("%s", ([, engine, name]) => runCase(engine!, name!));

  test("badger: a batch that is too large is refused, and fits with more cache", async () => {
    const workload = ["--workload", "overwrite", "--batch", "1000", "--value", "1000"];
    const plan = (cache: string) => {
      return cli("engines", "--engines", "badger", ...workload, "--cache", cache, "--dry-run");
    };
    const small = await plan("32MiB");
    const large = await plan("64MiB");
    expect([large.exit, large.err]).toEqual([0, expect.not.stringContaining("skipping")]);
    expect(small.err.replace(/\s+/g, " ")).toMatch(/refuses batches of 1,000 writes .* 614 KiB/);
  });

  test.skipIf(!hasProc())("badger: mapped writes count as written bytes (needs /proc)", () => {
    runCase("badger", "mappedBytes");
  });

  test.skipIf(!hasStrace)("bbolt: only a scratch store at os grows without syncs (strace)", () => {
    const log = path.join(newDir(), "syncs");
    // On Linux, bbolt's other syncs are calls of fdatasync.
    const trace = ["-f", "--seccomp-bpf", "-y", "-o", log, "-e", "trace=fsync"];
    run("strace", ...trace, process.execPath, CHILD, "bbolt", "growthSyncs", newDir());
    const stores = fs.readFileSync(log, "utf8").match(/\w+(?=\/data\/store\.db)/g);
    expect(new Set(stores)).toEqual(new Set(["kept", "synced"]));
  });

  test("bbolt: many stores share the 512 GiB of a kernel with 39-bit addresses", () => {
    const limited = ["-c", `ulimit -v ${2 ** 39 / 1024} && exec "$@"`, "sh"];
    run("sh", ...limited, process.execPath, CHILD, "bbolt", "manyStores", newDir());
  });

  test("badger: a get tells a collection of the value log from damage", () => {
    const dir = newDir();
    for (const folder of DRIVERS.badger.folders) {
      fs.cpSync(path.join(DRIVER_SOURCES_DIR, folder), dir, { recursive: true });
    }
    fs.copyFileSync(path.join(import.meta.dirname, "badger_test.go"), `${dir}/badger_test.go`);
    // This mode compiles as that of a driver does, so Go's cache has the engine.
    run("go", "test", "-C", dir, "-buildmode=pie", "-vet=off", "-timeout=100s");
  });

  test("badger: its syncs are declared as weak on macOS", async () => {
    expect((await loadEngine("badger")).supports.weakSyncOn).toEqual(["darwin"]);
  });

  test("badger: after a crash, a store opens with empty logs and a smaller cache", () => {
    const dir = newDir();
    runCase("badger", "leaveLog", dir);
    runCase("badger", "recoverLog", dir);
  });

  test.for(["pebble", "badger", "bbolt"] as const)("%s obeys a container's CPU quota", (name) => {
    // The library lists the defaults in which it differs from its compiler.
    const { stdout } = spawnSync("go", ["version", "-m", getDriverFile(name)], {
      encoding: "utf8",
    });
    expect(stdout).toContain("-buildmode=c-shared");
    expect(stdout).not.toContain("maxprocs=0");
  });

  test("the statistics of a driver in Go have GOMAXPROCS", () => {
    run("env", "GOMAXPROCS=7", process.execPath, CHILD, "bbolt", "gomaxprocs", newDir());
  });

  test("two drivers in Go are compared as clusters in one process each", async () => {
    const sizes = ["--records", "100", "--operations", "100", "--nodes", "1", "--dir", newDir()];
    const args = ["--engines", "badger,bbolt", "--workload", "workloada", "--json", ...sizes];
    const { exit, out, err } = await cli("engines", ...args);
    expect(exit, err).toBe(0);
    const { rows } = JSON.parse(out) as Result;
    expect(rows.filter(({ cluster, errors }) => cluster && errors === 0)).toHaveLength(2);
  });

  test.for(["badger", "bbolt"])("%s: the export of each profile differs, and compiles", (name) => {
    const dir = newDir();
    runCase(name, "export", dir);
    const modules = path.join(DRIVER_SOURCES_DIR, name, "go.mod");
    fs.writeFileSync(path.join(dir, "go.mod"), "module exported\n");
    // In this mode, Go's cache has the engine from the build of the driver.
    run("go", "vet", "-C", dir, "-modfile", modules, "-buildmode=c-shared", "./...");
  });

  test.for([
    ["badger", { largeValueBytes: 16, valueLogFileBytes: 2 ** 20 }],
    ["bbolt", { batchDelayMicros: 1, freelist: "array", syncFreelist: true }],
  ] as const)("%s survives kills with %o", async ([name, settings]) => {
    const pattern = /^crash: kill -9 at os .* one client/;
    expect(await conformWith(name, settings, pattern)).toEqual({ count: 1, failed: [] });
  });
});
