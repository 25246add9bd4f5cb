// Goal: a folder stays locked until the holder releases the lock, whatever else the holder does
// with its files. The lock excludes every ringbench release that can open the folder.

import { spawn } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { describe, expect, it } from "vitest";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { inTempDir } from "../support/stores.ts";

const HOLDER = fileURLToPath(new URL("./lock-holder.ts", import.meta.url));
const LOCKED = expect.objectContaining({ code: "ENGINE_LOCKED" });

/**
 * How the child process locks: as this release does, as it does on a platform without the native
 * locking module (`no-binary`), or through SQLite, as ringbench 0.1 did.
 */
type LockMode = "current" | "no-binary" | "release-0.1";
/**
 * The output of a process that fails to get the lock: our error code, or SQLite's (5 is
 * SQLITE_BUSY).
 */
const REFUSED: Readonly<Record<LockMode, string>> = {
  current: "refused: ENGINE_LOCKED",
  "no-binary": "refused: ENGINE_LOCKED",
  "release-0.1": "refused: 5",
};

/** Starts a process that locks the folder. `kill` resolves when the process has exited. */
async function startHolder(mode: LockMode, dir: string) {
  const child = spawn(process.execPath, [HOLDER, mode, dir], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const exited = new Promise((resolve) => child.once("close", resolve));
  const lines = createInterface(child.stdout)[Symbol.asyncIterator]();
  const output = String((await lines.next()).value);
  return {
    output,
    async kill() {
      child.kill("SIGKILL");
      await exited;
    },
  };
}

/** Tries to lock the folder from a new process, and returns that process's output. */
async function tryLockInChild(mode: LockMode, dir: string): Promise<string> {
  const holder = await startHolder(mode, dir);
  await holder.kill();
  return holder.output;
}

describe("lockSync", () => {
  it("rejects a second lock until the first is released", async () => {
    await inTempDir(async (dir) => {
      const lock = nodeFileSystem.lockSync(dir);
      expect(() => nodeFileSystem.lockSync(dir)).toThrow(LOCKED);
      lock.release();
      lock.release();
      nodeFileSystem.lockSync(dir).release();
    });
  });

  it("keeps the lock when its handle is garbage collected", async () => {
    setFlagsFromString("--expose-gc");
    const collectGarbage = runInNewContext("gc") as () => void;
    await inTempDir(async (dir) => {
      nodeFileSystem.lockSync(dir);
      for (let i = 0; i < 5; i++) {
        collectGarbage();
        // Wait for one event-loop tick, so that finalizers run.
        await fs.promises.stat(dir);
      }
      expect(() => nodeFileSystem.lockSync(dir)).toThrow(LOCKED);
    });
  });

  it.each(["current", "release-0.1"] as const)(
    "excludes another process (%s), even after the holder copies the folder",
    async (mode) => {
      await inTempDir(async (parent) => {
        const dir = path.join(parent, "data");
        fs.mkdirSync(dir);
        const lock = nodeFileSystem.lockSync(dir);
        expect(await tryLockInChild(mode, dir)).toBe(REFUSED[mode]);
        // Copying opens and closes every file in the folder, including LOCK.
        fs.cpSync(dir, path.join(parent, "backup"), { recursive: true });
        fs.readFileSync(path.join(dir, "LOCK"));
        expect(await tryLockInChild(mode, dir)).toBe(REFUSED[mode]);
        // The copy can be locked independently.
        nodeFileSystem.lockSync(path.join(parent, "backup")).release();
        lock.release();
        expect(await tryLockInChild(mode, dir)).toBe("locked");
      });
    },
  );

  it.each(["current", "no-binary", "release-0.1"] as const)(
    "fails while another process (%s) holds the lock, and succeeds once it is killed",
    async (mode) => {
      await inTempDir(async (dir) => {
        const holder = await startHolder(mode, dir);
        try {
          expect(holder.output).toBe("locked");
          expect(() => nodeFileSystem.lockSync(dir)).toThrow(LOCKED);
          expect(await tryLockInChild("no-binary", dir)).toBe(REFUSED["no-binary"]);
        } finally {
          await holder.kill();
        }
        expect(fs.readdirSync(dir)).toEqual(["LOCK"]);
        nodeFileSystem.lockSync(dir).release();
      });
    },
  );
});
