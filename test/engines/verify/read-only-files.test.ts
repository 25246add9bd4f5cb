// Goal: checks and repairs never modify a store, and notice if it changes while they read it.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { ReadOnlyFileSystem } from "../../../engines/verify/read-only-files.ts";

let dir = "";
let file = "";
beforeEach(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-read-only-"));
  file = path.join(dir, "a");
  fs.writeFileSync(file, Buffer.alloc(100, 7));
});
afterEach(() => {
  fs.rmSync(dir, { recursive: true, force: true });
});

test("every change is refused", () => {
  using files = new ReadOnlyFileSystem(nodeFileSystem);
  const opened = files.openSync(file, "read");
  expect(() => files.openSync(file, "write")).toThrow("EROFS");
  expect(() => opened.writeSync(new Uint8Array(1), 0, 1, 0)).toThrow("EROFS");
  expect(() => opened.truncateSync(0)).toThrow("EROFS");
  expect(files.removeSync).toThrow("EROFS");
  expect(files.renameSync).toThrow("EROFS");
  expect(fs.readFileSync(file)).toEqual(Buffer.alloc(100, 7));
});

test("reads of base files are reported, and no lock file is created", () => {
  const reads: string[] = [];
  using files = new ReadOnlyFileSystem(nodeFileSystem, (read, position, length) => {
    reads.push(`${path.basename(read)} ${position} ${length}`);
  });
  files.openSync(file, "read").readSync(new Uint8Array(50), 0, 50, 10);
  files.lockSync(dir).release();
  expect(reads).toEqual(["a 10 50"]);
  expect(fs.readdirSync(dir)).not.toContain("LOCK");
});

test("a file that shrinks, and a store that is opened meanwhile, are reported", () => {
  using files = new ReadOnlyFileSystem(nodeFileSystem);
  files.lockSync(dir);
  const opened = files.openSync(file, "read");
  files.checkStillClosed(dir);
  fs.truncateSync(file, 20);
  nodeFileSystem.lockSync(dir).release();
  expect(() => opened.readSync(new Uint8Array(50), 0, 50, 0)).toThrow("was truncated");
  expect(() => files.checkStillClosed(dir)).toThrow("was opened while it was being read");
});

test("a folder with a lock file is locked until the file system is disposed of", () => {
  nodeFileSystem.lockSync(dir).release();
  {
    using files = new ReadOnlyFileSystem(nodeFileSystem);
    files.lockSync(dir);
    expect(() => nodeFileSystem.lockSync(dir)).toThrow("is in use");
  }
  nodeFileSystem.lockSync(dir).release();
});
