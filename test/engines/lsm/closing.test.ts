// Checks that closing the engine or killing the process during background work loses no data and
// leaves no stray files, and that work requested before a close does nothing after it. The engine
// is closed at each stage of inline work and while the worker is busy, and a process is killed
// while its worker compacts.

import { spawn } from "node:child_process";
import path from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";
import type { Engine, EngineEvent } from "../../../engines/engine.ts";
import type { EngineError } from "../../../engines/errors.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes, contents, inTempDir } from "../support/stores.ts";
import { stateAfter, writtenKey, writtenValue } from "./killed-values.ts";
import { expectOnlyListed, levelsByName, openTiny, settle, tablesOf } from "./tiny-levels.ts";

const NIGHTLY = process.env.RINGBENCH_NIGHTLY === "1";
const WRITES = 350;
const WRITER = fileURLToPath(new URL("./killed-writer.ts", import.meta.url));

async function write(engine: Engine, from: number, to: number): Promise<void> {
  for (let i = from; i < to; i++) {
    const value = writtenValue(i);
    await (value === undefined ? engine.delete(writtenKey(i)) : engine.put(writtenKey(i), value));
  }
}

function codeOf(promise: Promise<unknown>): Promise<string> {
  return promise.then(
    () => "done",
    (error: EngineError) => error.code,
  );
}

/** Counts the table files that are not in the manifest yet, because they are being written. */
function unlisted(dir: string): number {
  return tablesOf(nodeFileSystem, dir).length - levelsByName(nodeFileSystem, dir).size;
}

describe("closing lsm during background work", () => {
  it("loses nothing at any stage of inline work, and does no I/O afterwards", async () => {
    let closedInWork = 0;
    for (let turns = 0; turns < 72; turns += 2) {
      const what = `closed after ${turns} microtasks`;
      const memory = new MemoryFileSystem();
      const fileSystem = new FaultyFileSystem({}, memory);
      let running = 0;
      const onEvent = ({ phase }: EngineEvent) => {
        running += phase === "begin" ? 1 : -1;
      };
      const engine = await openTiny(fileSystem, { onEvent });
      await write(engine, 0, WRITES);
      // Manual and automatic compactions queue behind each other.
      const asked = [0, 1, 2].map(() => codeOf(engine.compact()));
      for (let turn = 0; turn < turns; turn++) await undefined;
      if (running > 0) closedInWork++;
      await engine.close();
      expect(running, `${what}: events that began but did not end`).toBe(0);
      const { operations } = fileSystem;
      for (const code of await Promise.all(asked)) {
        expect(["done", "ENGINE_CLOSED"], what).toContain(code);
      }
      await settle();
      expect(fileSystem.operations, `${what}: operations after the close`).toBe(operations);
      expect(fileSystem.openFiles, `${what}: files left open`).toBe(0);
      expectOnlyListed(memory, what);
      const again = await openTiny(memory);
      expect(await contents(again), what).toEqual(stateAfter(WRITES));
      await again.close();
    }
    expect(closedInWork).toBeGreaterThan(10);
  });

  it("on the worker thread loses nothing, and leaves no stray files", async () => {
    let closedInWork = 0;
    let cutOff = 0;
    for (const writes of [80, 150, 400, 700]) {
      await inTempDir(async (temporary) => {
        const dir = path.join(temporary, "store");
        let running = 0;
        const { promise: begun, resolve } = Promise.withResolvers<void>();
        const onEvent = ({ kind, phase }: EngineEvent) => {
          running += phase === "begin" ? 1 : -1;
          if (phase === "begin" && kind === "compaction") resolve();
        };
        const options = { dir, background: "worker", onEvent } as const;
        const engine = await openTiny(nodeFileSystem, options);
        await write(engine, 0, writes);
        const asked = codeOf(engine.compact());
        // Wait until a compaction is running, or until there is nothing left to do.
        await Promise.race([begun, asked]);
        // Each flush waits for the device, which gives the worker time to start a table.
        for (let i = 0; i < 100 && running > 0 && unlisted(dir) === 0; i++) await engine.flush();
        cutOff += unlisted(dir);
        if (running > 0) closedInWork++;
        await engine.close();
        expect(["done", "ENGINE_CLOSED"]).toContain(await asked);
        expect(running, "events that began but did not end").toBe(0);
        expectOnlyListed(nodeFileSystem, `${writes} writes`, dir);
        const again = await openTiny(nodeFileSystem, { dir, background: "worker" });
        expect(await contents(again), `${writes} writes`).toEqual(stateAfter(writes));
        await again.close();
      });
    }
    expect(closedInWork).toBeGreaterThan(0);
    expect(cutOff, "unfinished tables at the time of a close").toBeGreaterThan(0);
  });

  it("either rejects or stores each stalled write", async () => {
    const memory = new MemoryFileSystem();
    const engine = await openTiny(memory);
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
    const again = await openTiny(memory);
    expect([...(await contents(again)).keys()]).toEqual(kept);
    await again.close();
  });
});

interface Killed {
  readonly acknowledged: number;
  /** The number of worker jobs that had begun but not ended. */
  readonly running: number;
}

/** Kills the writer at the `count`-th line that equals `line`. */
function killAt(dir: string, line: string, count: number): Promise<Killed> {
  const child = spawn(process.execPath, [WRITER, dir], { stdio: ["ignore", "pipe", "inherit"] });
  let acknowledged = 0;
  let running = 0;
  let seen = 0;
  createInterface({ input: child.stdout }).on("line", (each) => {
    if (each.startsWith("wrote ")) acknowledged = Number(each.slice("wrote ".length)) + 1;
    else running += each.startsWith("begin ") ? 1 : -1;
    if (each === line && ++seen === count) child.kill("SIGKILL");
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
        const what = `killed in compaction ${count}, after ${acknowledged} writes`;
        const engine = await openTiny(nodeFileSystem, { dir, background: "worker" });
        const found = await contents(engine);
        // The last write may have been applied without being acknowledged.
        const states = [acknowledged, acknowledged + 1].map(stateAfter);
        expect(states, what).toContainEqual(found);
        expect((await engine.verify()).problems, what).toEqual([]);
        await engine.compact();
        expect(await contents(engine), what).toEqual(found);
        await engine.close();
        expectOnlyListed(nodeFileSystem, what, dir);
      });
    }
  });
});
