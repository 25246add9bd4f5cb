import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, onTestFinished, test } from "vitest";
import { processTreeCounters, readTreeFile } from "../../../bench/measure/costs/costs.ts";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Engine, EngineOptions } from "../../../engines/engine.ts";
import { openEngine } from "../../../engines/registry.ts";
import { newDir } from "../../bench/cli/new-dir.ts";
import { hasProc, hasProgram } from "../../skips/skips.ts";
import { type AttachedSession, attachSession } from "./attach-session.ts";
import { conformWith } from "./conform-with.ts";

const CHILD = fileURLToPath(new URL("./lmdb-child.ts", import.meta.url));
const SYNCS_CHILD = fileURLToPath(new URL("./lmdb-syncs-child.ts", import.meta.url));
const STORES_CHILD = fileURLToPath(new URL("./lmdb-stores-child.ts", import.meta.url));
const MIB = 2 ** 20;
const canMap = !!process.env.RINGBENCH_DRIVERS && hasProc();
const hasStrace = hasProgram(process.env, ["strace"]);

async function open(options: Partial<EngineOptions> = {}) {
  const all = { dir: newDir(), durability: "os", scratch: true, ...options } as const;
  const engine = await openEngine("lmdb-native", all);
  onTestFinished(() => engine.close());
  return engine;
}

const toKey = (i: number) => Buffer.from(String(i).padStart(8, "0"));

function writeBatch(engine: Engine, count: number, add: (batch: WriteBatch, i: number) => void) {
  const batch = new WriteBatch();
  for (let i = 0; i < count; i++) add(batch, i);
  return engine.batch(batch);
}

function fillUnder(program: string, ...args: string[]): unknown {
  const command = [...args, process.execPath, CHILD, newDir()];
  return JSON.parse(execFileSync(program, command, { encoding: "utf8" }));
}

describe.skipIf(!canMap)("lmdb-native (RINGBENCH_DRIVERS, needs /proc)", () => {
  test.each<[Partial<EngineOptions>, string]>([
    [{}, "MDB_NOTLS | MDB_WRITEMAP | MDB_NOSYNC"],
    [{ scratch: false }, "MDB_NOTLS | MDB_NOSYNC"],
    [{ durability: "group" }, "MDB_NOTLS"],
    [{ durability: "sync", settings: { writeMap: "on" } }, "MDB_NOTLS | MDB_WRITEMAP"],
    [{ settings: { writeMap: "off", readAhead: false } }, "MDB_NOTLS | MDB_NORDAHEAD | MDB_NOSYNC"],
  ])("with %j, the export has %s", async (options, flags) => {
    const { text } = (await open(options)).exportSettings!()!;
    expect(text).toContain(`flags = ${flags};`);
    expect(text.includes("destroy the whole store")).toBe(/WRITEMAP.*NOSYNC/.test(flags));
  });

  test("the file grows under a cursor, loses its reserve, and opens without the flag", async () => {
    const dir = newDir();
    const measureFile = () => fs.statSync(path.join(dir, "data", "data.mdb"));
    for (const [round, writeMap] of ["off", "on", "off"].entries()) {
      const engine = await open({ dir, settings: { writeMap } });
      expect(engine.stats().keys).toBe(round);
      const cursor = engine.scan();
      await engine.put(toKey(round), Buffer.alloc(8 * MIB, round));
      if (round > 0) expect((await cursor.next())!.value(0)).toHaveLength(8 * MIB);
      const { diskBytes, reservedDiskBytes } = engine.stats();
      const { size, blocks } = measureFile();
      expect(size - diskBytes!).toBeLessThan(8 * MIB);
      expect(reservedDiskBytes ?? 0).toBe(size - diskBytes!);
      if (writeMap === "on") expect(512 * blocks).toBeGreaterThanOrEqual(size);
      await engine.close();
      expect(measureFile().size).toBe(diskBytes);
    }
  });

  // Each batch takes more pages than the spare ones, in another way. Too few would raise SIGBUS.
  test("the reserve covers splits, copies, and pages that a batch cannot reuse", async () => {
    const engine = await open();
    const value = Buffer.alloc(1000);
    await writeBatch(engine, 4000, (batch) => batch.put(toKey(0), value).delete(toKey(0)));
    await writeBatch(engine, 40_000, (batch, i) => batch.put(toKey(i), value));
    engine.snapshot();
    await writeBatch(engine, 20_000, (batch, i) => batch.put(toKey(2 * i), value));
    await writeBatch(engine, 20_000, (batch, i) => batch.delete(toKey(2 * i)));
    expect(engine.stats().keys).toBe(20_000);
  });

  test("mapped writes count as written bytes of the process", async () => {
    const engine = await open();
    const readWrittenBytes = () => readTreeFile(processTreeCounters, "io")("wchar");
    const before = readWrittenBytes()!;
    for (let i = 0; i < 500; i++) await engine.put(toKey(i), Buffer.alloc(100));
    expect(readWrittenBytes()! - before).toBeGreaterThan(4 * MIB);
  });

  test.skipIf(!hasStrace)("a full disk is an error, and damages nothing (strace)", () => {
    const fault = ["-e", "trace=fallocate", "-e", "inject=fallocate:error=ENOSPC:when=3+"];
    expect(fillUnder("strace", "-f", "--seccomp-bpf", "-o", "/dev/null", ...fault)).toEqual({
      code: "ENGINE_NO_SPACE",
      isIntact: true,
      flags: "MDB_NOTLS | MDB_WRITEMAP",
    });
  });

  test("a store does without the flag if a file cannot be as long as the map", () => {
    const seen = fillUnder("sh", "-c", 'ulimit -f 1000000 && exec "$@"', "sh");
    expect(seen).toEqual({ isIntact: true, flags: "MDB_NOTLS" });
  });

  test("many stores share the 512 GiB of a kernel with 39-bit addresses, and leave room", () => {
    const limited = ["-c", `ulimit -v ${2 ** 39 / 1024} && exec "$@"`, "sh"];
    const command = [...limited, process.execPath, STORES_CHILD, newDir()];
    expect(JSON.parse(execFileSync("sh", command, { encoding: "utf8" }))).toEqual({
      keys: 24,
      flags: ["MDB_NOTLS | MDB_WRITEMAP", "MDB_NOTLS"],
    });
  });

  test.skipIf(!hasStrace)("a sync of one session makes the others sync (strace)", () => {
    const log = path.join(newDir(), "syncs");
    const trace = ["-f", "--seccomp-bpf", "-y", "-o", log, "-e", "trace=fdatasync"];
    const dir = newDir();
    execFileSync("strace", [...trace, process.execPath, SYNCS_CHILD, dir]);
    const lines = fs.readFileSync(log, "utf8").split("\n");
    const counts = ["flush", "write", "scratch"].map((store) => {
      return lines.filter((line) => line.includes(`/${store}/data/data.mdb`)).length;
    });
    expect(counts).toEqual([1 + 10, 1 + 10, 2]);
  });

  test("the statistics name the crate, which LMDB's version does not identify", async () => {
    expect((await open()).stats().buildOrigin).toMatch(/^the crate lmdb-master-sys \d/);
  });

  test("refuses more sessions than it has slots for readers", async () => {
    const engine = await open();
    const sessions: AttachedSession[] = [];
    const attachAll = () => {
      while (sessions.length < 10_000) sessions.push(attachSession(engine));
    };
    const message = expect.stringContaining("all 8192 slots for readers of LMDB are taken");
    expect(attachAll).toThrow(expect.objectContaining({ code: "ENGINE_LIMIT", message }));
    for (const session of sessions) session.close();
  });

  test("mapped writes survive kills, and other threads see them", async () => {
    const pattern = /^crash: kill -9 at os.*one client|^threads: a snapshot/;
    expect(await conformWith("lmdb-native", {}, pattern)).toEqual({ count: 2, failed: [] });
  });
});
