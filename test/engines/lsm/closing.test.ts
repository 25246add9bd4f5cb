// Checks that closing the engine or killing the process during background work loses no data and
// leaves no stray files, and that work requested before a close does nothing after it. The engine
// is closed at each stage of inline work (background work that runs on the main thread) and while
// the worker is busy, and a process is killed while its worker compacts.

import { spawn } from "node:child_process";
import path from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";
import type { Engine, EngineEvent } from "../../../engines/engine.ts";
import type { EngineError } from "../../../engines/errors.ts";
import { openEngine } from "../../../engines/public.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes, inTempDir, readContents } from "../support/stores.ts";
import { computeStateAfterWrites, makeWriterKey, makeWriterValue } from "./killed-values.ts";
import {
  drainBackgroundWork,
  expectFilesMatchManifest,
  listTableFiles,
  openTinyLsm,
  readTableLevels,
} from "./tiny-levels.ts";

const NIGHTLY = process.env.RINGBENCH_NIGHTLY === "1";
const WRITES = 350;
const WRITER = fileURLToPath(new URL("./killed-writer.ts", import.meta.url));

async function write(engine: Engine, from: number, to: number): Promise<void> {
  for (let i = from; i < to; i++) {
    const value = makeWriterValue(i);
    await (value === undefined
      ? engine.delete(makeWriterKey(i))
      : engine.put(makeWriterKey(i), value));
  }
}

function getOutcome(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => "done",
    (error: EngineError) => error.code,
  );
}

/** Counts the table files that are not in the manifest yet, because they are being written. */
function countUnlistedTables(dir: string): number {
  return listTableFiles(nodeFileSystem, dir).length - readTableLevels(nodeFileSystem, dir).size;
}

describe("closing lsm during background work", () => {
  it("loses nothing at any stage of inline work, and does no I/O afterwards", async () => {
    let closesDuringWork = 0;
    for (let microtasks = 0; microtasks < 72; microtasks += 2) {
      const label = `closed after ${microtasks} microtasks`;
      const memory = new MemoryFileSystem();
      const fileSystem = new FaultyFileSystem({}, memory);
      let running = 0;
      const onEvent = ({ phase }: EngineEvent) => {
        running += phase === "begin" ? 1 : -1;
      };
      const engine = await openTinyLsm(fileSystem, { onEvent });
      await write(engine, 0, WRITES);
      // Manual and automatic compactions queue behind each other.
      const compacting = [0, 1, 2].map(() => getOutcome(engine.compact()));
      for (let microtask = 0; microtask < microtasks; microtask++) await undefined;
      if (running > 0) closesDuringWork++;
      await engine.close();
      expect(running, `${label}: events that began but did not end`).toBe(0);
      const { operations } = fileSystem;
      for (const code of await Promise.all(compacting)) {
        expect(["done", "ENGINE_CLOSED"], label).toContain(code);
      }
      await drainBackgroundWork();
      expect(fileSystem.operations, `${label}: operations after the close`).toBe(operations);
      expect(fileSystem.openFiles, `${label}: files left open`).toBe(0);
      expectFilesMatchManifest(memory, label);
      const reopened = await openTinyLsm(memory);
      expect(await readContents(reopened), label).toEqual(computeStateAfterWrites(WRITES));
      await reopened.close();
    }
    expect(closesDuringWork).toBeGreaterThan(10);
  });

  it("on the worker thread loses nothing, and leaves no stray files", async () => {
    let closesDuringWork = 0;
    let unfinishedTables = 0;
    for (const writes of [80, 150, 400, 700]) {
      await inTempDir(async (temporary) => {
        const dir = path.join(temporary, "store");
        let running = 0;
        const { promise: compactionStarted, resolve } = Promise.withResolvers<void>();
        const onEvent = ({ kind, phase }: EngineEvent) => {
          running += phase === "begin" ? 1 : -1;
          if (phase === "begin" && kind === "compaction") resolve();
        };
        const options = { dir, background: "worker", onEvent } as const;
        const engine = await openTinyLsm(nodeFileSystem, options);
        await write(engine, 0, writes);
        const compacting = getOutcome(engine.compact());
        // Wait until a compaction is running, or until there is nothing left to do.
        await Promise.race([compactionStarted, compacting]);
        // Each flush waits for the device, which gives the worker time to start a table.
        for (let i = 0; i < 100 && running > 0 && countUnlistedTables(dir) === 0; i++)
          await engine.flush();
        unfinishedTables += countUnlistedTables(dir);
        if (running > 0) closesDuringWork++;
        await engine.close();
        expect(["done", "ENGINE_CLOSED"]).toContain(await compacting);
        expect(running, "events that began but did not end").toBe(0);
        expectFilesMatchManifest(nodeFileSystem, `${writes} writes`, dir);
        const reopened = await openTinyLsm(nodeFileSystem, { dir, background: "worker" });
        expect(await readContents(reopened), `${writes} writes`).toEqual(
          computeStateAfterWrites(writes),
        );
        await reopened.close();
      });
    }
    expect(closesDuringWork).toBeGreaterThan(0);
    expect(unfinishedTables, "unfinished tables at the time of a close").toBeGreaterThan(0);
  });

  it("either rejects or stores each stalled write", async () => {
    const memory = new MemoryFileSystem();
    const engine = await openTinyLsm(memory);
    const value = bytes("v".repeat(20_000));
    const kept: string[] = [];
    const writes = Array.from({ length: 40 }, (_, i) => {
      const key = `key${i + 10}`;
      return Promise.resolve(engine.put(bytes(key), value)).then(
        () => void kept.push(key),
        (error: EngineError) => expect(error.code).toBe("ENGINE_CLOSED"),
      );
    });
    expect(engine.stats().stalls).toBe(1);
    await engine.close();
    await Promise.all(writes);
    expect(kept.length).toBeGreaterThan(3);
    const reopened = await openTinyLsm(memory);
    expect([...(await readContents(reopened)).keys()]).toEqual(kept);
    await reopened.close();
  });
});

interface KillResult {
  readonly acknowledged: number;
  /** The number of worker jobs that had begun but not ended. */
  readonly running: number;
}

/** Kills the writer at the `count`-th line that equals `line`. */
function killAt(dir: string, line: string, count: number): Promise<KillResult> {
  const child = spawn(process.execPath, [WRITER, dir], { stdio: ["ignore", "pipe", "inherit"] });
  let acknowledged = 0;
  let running = 0;
  let seen = 0;
  createInterface({ input: child.stdout }).on("line", (outputLine) => {
    if (outputLine.startsWith("wrote "))
      acknowledged = Number(outputLine.slice("wrote ".length)) + 1;
    else running += outputLine.startsWith("begin ") ? 1 : -1;
    if (outputLine === line && ++seen === count) child.kill("SIGKILL");
  });
  return new Promise((resolve, reject) => {
    child.on("error", reject);
    child.on("close", (_, signal) => {
      if (signal !== "SIGKILL")
        reject(new Error(`the writer exited before it was killed (signal ${signal})`));
      else resolve({ acknowledged, running });
    });
  });
}

describe("lsm killed while its worker compacts", () => {
  it("recovers every acknowledged write, and nothing else", async () => {
    for (const count of NIGHTLY ? [1, 2, 4, 9, 20] : [7]) {
      await inTempDir(async (temporary) => {
        const dir = path.join(temporary, "store");
        const { acknowledged } = await killAt(dir, "begin compaction", count);
        const label = `killed in compaction ${count}, after ${acknowledged} writes`;
        const engine = await openTinyLsm(nodeFileSystem, { dir, background: "worker" });
        const found = await readContents(engine);
        // The last write may have been applied without being acknowledged.
        const states = [acknowledged, acknowledged + 1].map(computeStateAfterWrites);
        expect(states, label).toContainEqual(found);
        expect((await engine.verify()).problems, label).toEqual([]);
        await engine.compact();
        expect(await readContents(engine), label).toEqual(found);
        await engine.close();
        expectFilesMatchManifest(nodeFileSystem, label, dir);
      });
    }
  });
});

it("ends a verify that a close interrupts with ENGINE_CLOSED", async () => {
  await inTempDir(async (dir) => {
    const engine = await openEngine("lsm", { dir, durability: "os" });
    for (let i = 0; i < 1500; i++) await engine.put(bytes(`key ${i}`), new Uint8Array(5000));
    await engine.compact();
    const verified = expect(engine.verify!()).rejects.toMatchObject({ code: "ENGINE_CLOSED" });
    await engine.close();
    await verified;
  });
});
