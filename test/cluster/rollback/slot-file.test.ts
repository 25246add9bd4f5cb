import { expect, test } from "vitest";
import { SlotFile } from "../../../cluster/rollback/slot-file.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";

const open = (disk: MemoryDisk) => new SlotFile<string>(disk.mount(), "/node/peers", "FILE");
/** The versions differ in length, and span several sectors. */
const createContent = (version: number) => `${version} ${"x".repeat((version * 700) % 2000)}`;

test("a power loss at any step keeps the last saved content, or the one being saved", async () => {
  for (let step = 1; step <= 40; step++) {
    const disk = new MemoryDisk();
    let saved: string | undefined;
    for (let version = 1; version <= 12; version++) {
      const file = open(disk);
      expect([saved, createContent(version - 1)], `step ${step}`).toContain(file.loaded);
      saved = file.loaded;
      disk.crashAt(1 + ((step * version) % 9), 0.5);
      await file.save(createContent(version)).then(
        () => (saved = createContent(version)),
        () => {},
      );
      if (version % 3 === 0) disk.kill();
      else disk.losePower(new Random(step).split(version));
    }
  }
});

test("a damaged file counts as absent", async () => {
  const disk = new MemoryDisk();
  await open(disk).save("content");
  disk.kill();
  disk.flip("/node/peers/FILE.1", 30, 1);
  expect(open(disk).loaded).toBeUndefined();
});
