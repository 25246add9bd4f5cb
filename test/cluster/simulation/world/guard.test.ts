import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { DatabaseSync } from "node:sqlite";
import { setTimeout as pause } from "node:timers/promises";
import { Worker } from "node:worker_threads";
import { gzip, gzipSync } from "node:zlib";
import { describe, expect, test } from "vitest";
import {
  runIsolated,
  StrayCallError,
  waitForEventLoopTick,
} from "../../../../cluster/simulation/world/guard.ts";

/** Calls that are forbidden in a simulation, keyed by the name that appears in the error. */
const FORBIDDEN_CALLS: Readonly<Record<string, () => unknown>> = {
  setInterval: () => setInterval(() => {}, 1),
  setImmediate: () => setImmediate(() => {}),
  "Date.now": () => Date.now(),
  Date: () => new Date(),
  "Math.random": () => Math.random(),
  "performance.now": () => performance.now(),
  "process.hrtime": () => process.hrtime(),
  "process.hrtime.bigint": () => process.hrtime.bigint(),
  randomBytes: () => randomBytes(4),
  randomUUID: () => globalThis.crypto.randomUUID(),
  existsSync: () => existsSync("package.json"),
  gzip: () => gzip(new Uint8Array(1), () => {}),
  Worker: () => new Worker("0", { eval: true }),
  MessageChannel: () => new MessageChannel(),
  "sqlite.prepare": () => new DatabaseSync(":memory:").prepare("SELECT 1"),
};

describe("the guard against non-deterministic calls in a simulation", () => {
  test("a real timer fails the run, even when the code caught the error", async () => {
    const stray = runIsolated(async () => {
      try {
        setTimeout(() => {}, 1);
      } catch {
        // Careless code under test would swallow the error like this.
      }
    });
    await expect(stray).rejects.toThrow(StrayCallError);
  });

  test.each(Object.entries(FORBIDDEN_CALLS))(
    "rejects %s, even after an event-loop tick",
    async (name, call) => {
      await expect(runIsolated(async () => void call())).rejects.toThrow(`${name} was called`);
      const later = runIsolated(async () => {
        await waitForEventLoopTick();
        call();
      });
      await expect(later).rejects.toThrow(StrayCallError);
    },
  );

  test("also rejects the promise-based file and timer functions", async () => {
    const reading = runIsolated(async () => void (await readFile("package.json")));
    await expect(reading).rejects.toThrow("readFile was called");
    const waiting = runIsolated(async () => void (await pause(1)));
    await expect(waiting).rejects.toThrow("setTimeout was called");
  });

  test("allows deterministic calls", async () => {
    await runIsolated(async () => {
      expect(new Date(5).getTime()).toBe(5);
      expect(gzipSync(new Uint8Array(1)).length).toBeGreaterThan(1);
      expect(Math.max(1, 2)).toBe(2);
    });
  });

  test("does not affect code in the same process that is not part of the run", async () => {
    const seen: unknown[] = [];
    // This promise starts outside the run, and continues while the run is in progress.
    const host = waitForEventLoopTick().then(() =>
      seen.push(Date.now() > 0, existsSync("package.json")),
    );
    await runIsolated(async () => {
      for (let i = 0; i < 3; i++) await waitForEventLoopTick();
      expect(seen).toEqual([true, true]);
    });
    await host;
  });

  test("restores the real functions after the run", async () => {
    const before = [globalThis.Date, Date.now, setImmediate];
    await expect(runIsolated(async () => {})).resolves.toBeUndefined();
    expect([globalThis.Date, Date.now, setImmediate]).toEqual(before);
    expect(existsSync("package.json")).toBe(true);
    expect(new DatabaseSync(":memory:").isOpen).toBe(true);
    await new Promise((resolve) => {
      setTimeout(resolve, 0);
    });
  });
});
