// A node reports damage that a native store would ignore or crash on, but accepts a torn tail.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { describe, expect, onTestFinished, test } from "vitest";
import { openNodeEngine } from "../../cluster/node-engine.ts";
import type { Durability } from "../../engines/engine.ts";
import { findLeveldbLogDamage } from "../../engines/native/leveldb-log.ts";
import { findLmdbMetaDamage } from "../../engines/native/lmdb-meta.ts";
import { findSqliteLogDamage } from "../../engines/native/sqlite-log.ts";
import type { FindDamage } from "../../engines/native/strict-recovery.ts";
import { completeOptions } from "../../engines/options.ts";
import { loadEngine, openEngine } from "../../engines/registry.ts";
import { nodeFileSystem } from "../../engines/storage/machine.ts";
import { Random } from "../../workloads/random.ts";
import { ROCKSDB_PACKAGE } from "../skips/skips.ts";
import { fuzz } from "../support/fuzz.ts";

const HELLOS = Array.from({ length: 4 }, () => Buffer.from("hello"));
const CORRUPTION = { code: "ENGINE_CORRUPTION" };

function makeTempDir(): string {
  const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-damage-"));
  onTestFinished(() => fs.rmSync(dir, { recursive: true, force: true }));
  return dir;
}

async function open(name: string, dir: string, durability: Durability = "sync", bootId = 1) {
  const fileSystem = Object.create(nodeFileSystem, { bootId: { value: () => bootId } });
  return openNodeEngine(await loadEngine(name), completeOptions({ dir, durability, fileSystem }));
}

function findFile(dir: string): string {
  const names = fs.readdirSync(path.join(dir, "data")).sort();
  return path.join(dir, "data", names.findLast((name) => /\.log$|-wal$|^data/.test(name))!);
}

/** Copies a store while it is open, which gives the files that a kill would leave. */
async function crash(name: string, values: Uint8Array[], level?: Durability, from = makeTempDir()) {
  const engine = await open(name, from, level);
  const ends: number[] = [];
  for (const [i, value] of values.entries()) {
    await engine.put(Buffer.from(`k${i}`), value);
    ends.push(fs.statSync(findFile(from)).size);
  }
  const dir = makeTempDir();
  const filter = (file: string) => !path.basename(file).startsWith("LOCK");
  for (let isCopied = false; !isCopied;) {
    try {
      fs.cpSync(from, dir, { recursive: true, filter });
      isCopied = true;
    } catch (error) {
      // RocksDB deletes obsolete files in the background, such as its first manifest.
      if ((error as NodeJS.ErrnoException).code !== "ENOENT") throw error;
    }
  }
  await engine.close();
  const file = findFile(dir);
  return { dir, file, ends, bytes: fs.readFileSync(file) };
}

function flip(bytes: Buffer, at: number): Buffer {
  return Buffer.from(bytes).fill(bytes[at]! ^ 0x40, at, at + 1);
}

function isAccepted(find: FindDamage, bytes: Uint8Array): boolean {
  return find((at, length) => Buffer.from(bytes.subarray(at, at + length))) === undefined;
}

function createNoise(length: number): Uint8Array {
  const random = new Random(1);
  return Uint8Array.from({ length }, () => random.nextBelow(256));
}

function testLogDamage(name: string, find: FindDamage): void {
  test.for([
    ["sync", 2],
    ["group", 2],
    ["os", 1],
  ] as const)("only a node reports a damaged log at %s in boot %i", async ([level, bootId]) => {
    const { dir, file, bytes } = await crash(name, HELLOS, level);
    fs.writeFileSync(file, flip(bytes, bytes.indexOf("hello")));
    for (let attempt = 0; attempt < 2; attempt++) {
      await expect(open(name, dir, level, bootId)).rejects.toMatchObject({ ...CORRUPTION, file });
    }
    await (await openEngine(name, { dir })).close();
  });

  test("a gap in unsynced commits is accepted after a reboot, and after a later kill", async () => {
    const { dir, file, bytes, ends } = await crash(name, [...HELLOS, ...HELLOS], "os");
    fs.writeFileSync(file, bytes.fill(0, ends[1], ends[2]));
    fs.writeFileSync(path.join(dir, "LAST-OPEN"), "7");
    const killed = await crash(name, [Buffer.from("new")], "sync", dir);
    const engine = await open(name, killed.dir);
    expect(Buffer.from((await engine.get(Buffer.from("k1")))!).toString()).toBe("hello");
    await engine.close();
  });

  test("a changed byte is found in every field", async () => {
    const { bytes, ends } = await crash(name, HELLOS);
    for (let at = 0; at < ends[1]!; at += at < 100 ? 1 : 97) {
      expect(isAccepted(find, flip(bytes, at)), `offset ${at}`).toBe(false);
    }
    fuzz({ samples: [bytes], rejectionCodes: [], accepts: (input) => isAccepted(find, input) });
  });

  test("a lost sector is damage, except in the last commit", async () => {
    const { bytes, ends } = await crash(name, [createNoise(70_000), ...HELLOS]);
    for (let at = 9216; at < ends[0]! - 512; at += 512) {
      const torn = Buffer.from(bytes).fill(at % 1024 === 0 ? 0 : 0xa5, at, at + 512);
      expect(isAccepted(find, torn), `offset ${at}`).toBe(torn.equals(bytes));
      expect(isAccepted(find, torn.subarray(0, ends[0])), `offset ${at}`).toBe(true);
    }
  });

  test("a truncated log is accepted, even if a value contains a log", async () => {
    const { bytes } = await crash(name, [...HELLOS, (await crash(name, HELLOS)).bytes]);
    for (let end = 0; end <= bytes.length; end += end < 500 ? 1 : 97) {
      expect(isAccepted(find, bytes.subarray(0, end)), `length ${end}`).toBe(true);
    }
  });
}

describe("leveldb", () => testLogDamage("leveldb", findLeveldbLogDamage));
describe("sqlite", () => testLogDamage("sqlite", findSqliteLogDamage));
describe.skipIf(!fs.existsSync(ROCKSDB_PACKAGE))("rocksdb (needs rocksdb)", () => {
  testLogDamage("rocksdb", findLeveldbLogDamage);
});

test("sqlite: frames from before a checkpoint are accepted", async () => {
  const { dir, ends } = await crash("sqlite", Array(50).fill(createNoise(100_000)));
  expect(ends.at(-1)).toBe(ends.at(-2));
  await (await open("sqlite", dir)).close();
});

test("lmdb: damaged meta pages and a truncated file are reported", async () => {
  const { dir, file, bytes } = await crash("lmdb", HELLOS);
  const pageBytes = bytes.readUInt32LE(48);
  for (const damaged of [
    Buffer.from(bytes).fill(0, 0, 8192),
    Buffer.from(bytes).fill(0, pageBytes, 2 * pageBytes),
    ...[24, 28, 49, 140].map((at) => flip(bytes, at)),
    ...[10, pageBytes, 2 * pageBytes].map((end) => bytes.subarray(0, end)),
  ]) {
    fs.writeFileSync(file, damaged);
    await expect(open("lmdb", dir)).rejects.toMatchObject({ ...CORRUPTION, file });
  }
  for (const intact of [bytes, "", (await crash("lmdb", [])).bytes]) {
    fs.writeFileSync(file, intact);
    await (await open("lmdb", dir)).close();
  }
  const accepts = (input: Uint8Array) => isAccepted(findLmdbMetaDamage, input);
  fuzz({ samples: [bytes], rejectionCodes: [], accepts });
});
