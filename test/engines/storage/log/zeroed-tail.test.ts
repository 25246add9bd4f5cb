// A file in which every write is synced is padded with zeros after its logical end until it is
// closed. The second argument of `expectAppends` declares that every write is synced.

import { mkdtempSync, readFileSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { afterEach, beforeEach, expect, test } from "vitest";
import { nodeFileSystem } from "../../../../engines/storage/machine.ts";

let dir = "";
let file = "";

beforeEach(() => {
  dir = mkdtempSync(path.join(tmpdir(), "ringbench-tail-"));
  file = path.join(dir, "log");
});

afterEach(() => rmSync(dir, { recursive: true }));

test("the file grows in 64 KiB steps, and has its exact length after closing", () => {
  const log = nodeFileSystem.openSync(file, "create");
  log.expectAppends!(true, true);
  const record = Buffer.alloc(1000, "r");
  const lengths = new Set<number>();
  let end = 0;
  for (; end < 200_000; end += record.length) {
    log.writeSync(record, 0, record.length, end);
    log.syncSync();
    expect(log.sizeSync()).toBe(end + record.length);
    lengths.add(statSync(file).size);
  }
  expect([...lengths]).toEqual([65_536, 131_072, 196_608, 262_144]);
  expect(
    readFileSync(file)
      .subarray(end)
      .every((byte) => byte === 0),
  ).toBe(true);
  log.truncateSync(end - record.length);
  expect(statSync(file).size).toBe(end - record.length);
  log.writeSync(record, 0, record.length, end - record.length);
  log.closeSync();
  expect(readFileSync(file)).toEqual(Buffer.alloc(end, "r"));
});

test("a write larger than the padding extends the file by exactly its length", () => {
  const log = nodeFileSystem.openSync(file, "create");
  log.expectAppends!(true, true);
  const record = Buffer.alloc(100_000, "r");
  log.writeSync(record, 0, record.length, 0);
  expect(statSync(file).size).toBe(record.length);
  log.expectAppends!(false);
  expect(readFileSync(file)).toEqual(record);
  log.closeSync();
});

test("a write that would use most of the padding gets none, but the next small one does", () => {
  const log = nodeFileSystem.openSync(file, "create");
  log.expectAppends!(true, true);
  const record = Buffer.alloc(40_000, "r");
  log.writeSync(record, 0, 40_000, 0);
  expect(statSync(file).size).toBe(40_000);
  log.writeSync(record, 0, 100, 40_000);
  expect(statSync(file).size).toBe(40_000 + 65_536);
  log.closeSync();
  expect(readFileSync(file)).toEqual(Buffer.alloc(40_100, "r"));
});
