// Goal: the overlay behaves like a real file system, and never modifies the base file system.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { FileSystem } from "../../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../../engines/storage/machine.ts";
import { OverlayFileSystem } from "../../../../engines/verify/overlay.ts";
import { createXorshift } from "../../support/stores.ts";

let root = "";
beforeAll(() => {
  root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-overlay-"));
});
afterAll(() => {
  fs.rmSync(root, { recursive: true, force: true });
});

const NAMES = ["a", "b", "c", "d", "e"];

/** Creates a folder with files of a few pages each. The seed determines their contents. */
function makeFolder(dir: string, seed: number): void {
  const random = createXorshift(seed);
  fs.mkdirSync(dir);
  for (const name of NAMES.slice(0, 3)) {
    const bytes = Buffer.alloc(random(20_000));
    for (let i = 0; i < bytes.length; i++) bytes[i] = random(256);
    fs.writeFileSync(path.join(dir, name), bytes);
  }
}

function describeFiles(dir: string): string[] {
  return fs.readdirSync(dir).map((name) => {
    const file = path.join(dir, name);
    const { mtimeNs, ctimeNs } = fs.statSync(file, { bigint: true });
    return `${name} ${mtimeNs} ${ctimeNs} ${fs.readFileSync(file).toString("latin1")}`;
  });
}

/** Runs one random operation, and returns its result or its error code. */
function runRandomOperation(
  fileSystem: FileSystem,
  dir: string,
  random: (below: number) => number,
): string {
  const at = (name: string) => path.join(dir, name);
  const target = at(NAMES[random(NAMES.length)]!);
  const other = at(NAMES[random(NAMES.length)]!);
  // Remove and rename rarely, so that the base files exist long enough to be modified.
  const kind = random(12) === 0 ? random(2) : 2 + random(6);
  const position = random(24_000);
  const bytes = new Uint8Array(random(9000)).fill(random(256));
  try {
    if (kind === 0) fileSystem.removeSync(target);
    else if (kind === 1) fileSystem.renameSync(target, other);
    else if (kind === 2) return Buffer.from(fileSystem.readFileSync(target)).toString("latin1");
    else if (kind === 3) return `${fileSystem.listSync(dir)} ${fileSystem.existsSync(target)}`;
    else {
      const mode = (["read", "write", "create"] as const)[kind % 3]!;
      const file = fileSystem.openSync(target, kind > 5 ? "write" : mode);
      try {
        if (kind === 6) file.writeSync(bytes, 0, bytes.length, position);
        else if (kind === 7) file.truncateSync(position);
        else {
          const buffer = Buffer.alloc(9000);
          const count = file.readSync(buffer, 0, buffer.length, position);
          return `${count} ${buffer.toString("latin1")}`;
        }
        return String(file.sizeSync());
      } finally {
        file.closeSync();
      }
    }
    return "done";
  } catch (error) {
    return String((error as { code?: unknown }).code);
  }
}

// Use many short runs: after about 200 steps, no data of the base files is left to test.
const SEEDS = Array.from({ length: 20 }, (_, i) => i + 1);

test.each(SEEDS)("random operations give the same results as on a disk, seed %i", (seed) => {
  const real = path.join(root, `real-${seed}`);
  const base = path.join(root, `under-${seed}`);
  makeFolder(real, seed);
  makeFolder(base, seed);
  const before = describeFiles(base);
  const overlay = new OverlayFileSystem(nodeFileSystem);
  const left = createXorshift(seed + 100);
  const right = createXorshift(seed + 100);
  for (let i = 0; i < 200; i++) {
    const expected = runRandomOperation(nodeFileSystem, real, left);
    expect(runRandomOperation(overlay, base, right) === expected, `seed ${seed}, step ${i}`).toBe(
      true,
    );
  }
  overlay.close();
  expect(describeFiles(base)).toEqual(before);
});

test("listChanges reports what the changes would do to the folder", async () => {
  const dir = path.join(root, "changes");
  makeFolder(dir, 9);
  const size = (name: string) => fs.statSync(path.join(dir, name)).size;
  const overlay = new OverlayFileSystem(nodeFileSystem);
  const a = overlay.openSync(path.join(dir, "a"), "write");
  a.truncateSync(100);
  a.writeSync(new Uint8Array(9), 0, 9, 100);
  overlay.removeSync(path.join(dir, "b"));
  overlay.openSync(path.join(dir, "c.tmp"), "create").writeSync(new Uint8Array(5), 0, 5, 0);
  overlay.renameSync(path.join(dir, "c.tmp"), path.join(dir, "c"));
  overlay.openSync(path.join(dir, "new"), "write");
  const found = overlay
    .listChanges()
    .map(({ file, ...rest }) => ({ name: path.basename(file), ...rest }));
  expect(found).toEqual([
    { name: "a", kind: "changed", sizeBytes: size("a"), keptBytes: 100 },
    { name: "b", kind: "removed", sizeBytes: size("b"), keptBytes: 0 },
    { name: "c", kind: "replaced", sizeBytes: size("c"), keptBytes: 0 },
    { name: "new", kind: "created", sizeBytes: 0, keptBytes: 0 },
  ]);
  const buffer = new Uint8Array(200);
  expect(await a.read(buffer, 0, 200, 0)).toBe(109);
  overlay.close();
});

test("reads of base files are reported, and no lock file is created", () => {
  const dir = path.join(root, "reads");
  makeFolder(dir, 5);
  const reads: string[] = [];
  const overlay = new OverlayFileSystem(nodeFileSystem, (file, position, length) => {
    reads.push(`${path.basename(file)} ${position} ${length}`);
  });
  overlay.openSync(path.join(dir, "a"), "read").readSync(new Uint8Array(50), 0, 50, 10);
  overlay.lockSync(dir).release();
  overlay.close();
  expect(reads).toEqual(["a 10 50"]);
  expect(fs.readdirSync(dir)).not.toContain("LOCK");
});
