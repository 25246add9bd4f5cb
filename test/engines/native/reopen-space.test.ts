import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { hasSpaceToReopen } from "../../../engines/native/reopen-space.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { newDir } from "../../bench/cli/new-dir.ts";

test("a reopening needs space for the logs of all stores in the folder, not their tables", () => {
  const dir = newDir();
  for (const name of ["data/1.log", "index/2.log", "data/3.sst"]) {
    fs.mkdirSync(path.join(dir, path.dirname(name)), { recursive: true });
    fs.writeFileSync(path.join(dir, name), Buffer.alloc(1000));
  }
  const fitsIn = (freeBytes: number) =>
    hasSpaceToReopen({ ...nodeFileSystem, measureFreeBytesSync: () => freeBytes }, dir);
  expect([1999, 2000].map((bytes) => fitsIn((4 << 20) + bytes))).toEqual([false, true]);
});
