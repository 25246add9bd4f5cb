// With `spreadsWork`, background work leaves the cores and the disk to requests.

import fs from "node:fs";
import os from "node:os";
import { expect, onTestFinished, test } from "vitest";
import { WorkerBackground } from "../../../../engines/lsm/compaction/background.ts";
import { hasProc } from "../../../skips/skips.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes } from "../../support/stores.ts";
import { PLAIN_TABLE, put, writeTable } from "../entries.ts";

test.each([
  [true, 2],
  [false, 0],
])("with syncsInPieces %s, a table of 5 MB is synced %i times", (syncsInPieces, expected) => {
  const fileSystem = new MemoryFileSystem();
  const openSync = fileSystem.openSync.bind(fileSystem);
  let syncs = 0;
  fileSystem.openSync = (name, mode) => {
    return Object.assign(openSync(name, mode), { syncSync: () => void syncs++ });
  };
  const entries = Array.from({ length: 5000 }, (_, i) => {
    return put(bytes(`${10_000 + i}`), i + 1, new Uint8Array(1000));
  });
  writeTable(fileSystem, 7, entries, { ...PLAIN_TABLE, syncsInPieces });
  expect(syncs).toBe(expected);
});

test.skipIf(!hasProc()).each([true, false])(
  "yieldsCores %s determines the priority of a worker thread (needs /proc)",
  async (yieldsCores) => {
    const listThreads = () => fs.readdirSync("/proc/self/task").map(Number);
    const before = listThreads();
    const background = new WorkerBackground(yieldsCores);
    onTestFinished(() => background.close());
    const job = { kind: "unpack", dir: "/missing", tableId: 1 } as const;
    await expect(background.run(job, () => {})).rejects.toThrow();
    const started = listThreads().filter((id) => !before.includes(id));
    const lowest = Math.max(...started.map((id) => os.getPriority(id)));
    expect(lowest).toBe(yieldsCores ? Math.min(19, os.getPriority() + 10) : os.getPriority());
  },
);
