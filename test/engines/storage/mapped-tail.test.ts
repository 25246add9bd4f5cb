// Goal: a file in append mode (`expectAppends`) shows other readers all written data at any time,
// and has its exact length once it is synced, trimmed or closed. Method: random calls, compared
// with a byte array.

import fs from "node:fs";
import path from "node:path";
import { expect, it } from "vitest";
import type { File } from "../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { hasProc } from "../../skips/skips.ts";
import { createXorshift, inTempDir } from "../support/stores.ts";

/** Simulates a full disk, where ext4's fallocate extends the file partly and then fails. */
let isDiskFull = false;
// Mapping is only used on Linux. Elsewhere, files use ordinary writes.
const ffi = process.platform === "linux" ? process.getBuiltinModule("node:ffi") : undefined;
if (ffi !== undefined) {
  const { dlopen } = ffi;
  ffi.dlopen = ((...given: Parameters<typeof dlopen>) => {
    const opened = dlopen(...given);
    const { fallocate } = opened.functions as unknown as { fallocate: Fallocate };
    const allocateHalf: Fallocate = (fd, mode, from, size) => {
      if (!isDiskFull) return fallocate(fd, mode, from, size);
      fallocate(fd, mode, from, size / 2n);
      return -1;
    };
    return { ...opened, functions: { ...opened.functions, fallocate: allocateHalf } };
  }) as unknown as typeof dlopen;
}

type Fallocate = (fd: number, mode: number, from: bigint, size: bigint) => number;

/** Counts the memory mappings of files under `dir`, including removed files. */
function countMappings(dir: string): number {
  if (!hasProc()) return 0;
  const maps = fs.readFileSync("/proc/self/maps", "utf8").split("\n");
  return maps.filter((line) => line.includes(`${dir}/`)).length;
}

/** Larger than the largest mapping window plus a few maximum-size writes. */
const FILE_BYTES_MAX = 6 * 1024 * 1024;
const WRITE_BYTES_MAX = 10_000;

/** These also have room for the space that is reserved after the end of a file. */
const ZEROS = new Uint8Array(3 * FILE_BYTES_MAX);
const READ_BUFFER = new Uint8Array(ZEROS.length);

/** Reads a whole file. A new buffer of megabytes for each read would cost more than the read. */
function readIntoSharedBuffer(filePath: string): Uint8Array {
  const fd = fs.openSync(filePath, "r");
  const length = fs.readSync(fd, READ_BUFFER);
  const { size } = fs.fstatSync(fd);
  fs.closeSync(fd);
  expect(length, "bytes read").toBe(size);
  return READ_BUFFER.subarray(0, length);
}

class CheckedFile {
  readonly path: string;
  readonly #file: File;
  readonly #expected = new Uint8Array(FILE_BYTES_MAX + WRITE_BYTES_MAX);
  readonly #source = new Uint8Array(WRITE_BYTES_MAX + 8);
  readonly #random: (below: number) => number;
  #end = 0;

  constructor(filePath: string, random: (below: number) => number) {
    this.path = filePath;
    this.#random = random;
    this.#file = nodeFileSystem.openSync(filePath, "create");
    this.#file.expectAppends!(true);
  }

  /** Appends random data. Most lengths and offsets are multiples of 4, as for records. */
  append(): void {
    const random = this.#random;
    const words = random(20) === 0 ? random(WRITE_BYTES_MAX / 4) : random(50);
    const length = random(500) === 0 ? random(200) : 4 * words;
    const buffer = this.#source.subarray(0, length + 8).fill(1 + random(255));
    const from = random(500) === 0 ? random(8) : 4 * random(2);
    this.#file.writeSync(buffer, from, length, this.#end);
    this.#expected.set(buffer.subarray(from, from + length), this.#end);
    this.#end += length;
  }

  truncate(): void {
    this.#end = Math.max(0, this.#end - this.#random(5000));
    this.#file.truncateSync(this.#end);
    this.#expected.fill(0, this.#end);
  }

  async sync(): Promise<void> {
    if (this.#random(2) === 0) this.#file.syncSync();
    else await this.#file.sync();
    this.expectExactContents("after a sync");
  }

  endAppends(): void {
    this.#file.expectAppends!(false);
    this.expectExactContents("after leaving append mode");
    this.#file.expectAppends!(true);
  }

  close(): void {
    this.#file.closeSync();
    this.expectExactContents("after closing");
  }

  get isFull(): boolean {
    return this.#end >= FILE_BYTES_MAX;
  }

  expectReadable(what: string): void {
    expect(this.#file.sizeSync(), what).toBe(this.#end);
    const onDisk = readIntoSharedBuffer(this.path);
    expect(Buffer.compare(onDisk.subarray(0, this.#end), this.#written), what).toBe(0);
    expect(
      Buffer.compare(onDisk.subarray(this.#end), ZEROS.subarray(this.#end, onDisk.length)),
      `${what}: bytes after the end must be zero`,
    ).toBe(0);
  }

  expectExactContents(what: string): void {
    expect(Buffer.compare(readIntoSharedBuffer(this.path), this.#written), what).toBe(0);
  }

  get #written(): Uint8Array {
    return this.#expected.subarray(0, this.#end);
  }
}

it("a file in append mode contains exactly what random calls wrote", async () => {
  await inTempDir(async (dir) => {
    for (let seed = 1; seed <= 6; seed++) {
      const random = createXorshift(seed);
      const checked = new CheckedFile(path.join(dir, `file-${seed}`), random);
      for (let step = 0; !checked.isFull; step++) {
        const kind = random(2000);
        if (kind === 0) checked.truncate();
        else if (kind === 1) await checked.sync();
        else if (kind === 2) checked.endAppends();
        else if (kind < 6) checked.expectReadable(`seed ${seed}, step ${step}`);
        else checked.append();
      }
      checked.close();
      expect(countMappings(dir), `seed ${seed}: mappings left after closing`).toBe(0);
    }
  });
});

it("a file in append mode can be removed and closed", async () => {
  await inTempDir(async (dir) => {
    const file = nodeFileSystem.openSync(path.join(dir, "log"), "create");
    file.expectAppends!(true);
    file.writeSync(new Uint8Array(100), 0, 100, 0);
    nodeFileSystem.removeSync(file.path);
    file.writeSync(new Uint8Array(100), 0, 100, 100);
    // This write extends past the mapped region.
    file.writeSync(new Uint8Array(2 ** 20), 0, 2 ** 20, 200);
    expect(file.sizeSync()).toBe(200 + 2 ** 20);
    file.closeSync();
    expect(fs.readdirSync(dir)).toEqual([]);
    expect(countMappings(dir)).toBe(0);
  });
});

// File system types on which a copy of a file can share its blocks: XFS, Btrfs, bcachefs, OCFS2,
// ZFS, and overlayfs, which may be backed by any of them.
const BLOCK_SHARING_TYPES = [
  0x5846_5342, 0x9123_683e, 0xca45_1a4e, 0x7461_636f, 0x2fc1_2fc1, 0x794c_7630,
];

it("files are not mapped on file systems where a copy can share reserved blocks", async () => {
  const { statfsSync } = fs;
  await inTempDir(async (dir) => {
    for (const type of BLOCK_SHARING_TYPES) {
      fs.statfsSync = ((at: string) => ({ ...statfsSync(at), type })) as typeof statfsSync;
      const file = nodeFileSystem.openSync(path.join(dir, `log-${type}`), "create");
      file.expectAppends!(true);
      fs.statfsSync = statfsSync;
      file.writeSync(new Uint8Array(100).fill(1), 0, 100, 0);
      const found = { mappings: countMappings(dir), bytes: fs.statSync(file.path).size };
      expect(found, `0x${type.toString(16)}`).toEqual({ mappings: 0, bytes: 100 });
      file.closeSync();
    }
  });
});

it("a failed preallocation on a full disk leaves no trailing zeros", async () => {
  await inTempDir(async (dir) => {
    const file = nodeFileSystem.openSync(path.join(dir, "log"), "create");
    file.expectAppends!(true);
    isDiskFull = true;
    file.writeSync(new Uint8Array(100).fill(1), 0, 100, 0);
    isDiskFull = false;
    file.writeSync(new Uint8Array(100).fill(2), 0, 100, 100);
    file.closeSync();
    expect(fs.readFileSync(file.path)).toHaveLength(200);
  });
});
