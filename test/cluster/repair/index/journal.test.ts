// After a kill, a node corrects its index from the journal. In every case in which the journal
// might lack a change, it builds the index again.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, onTestFinished, test } from "vitest";
import { decodeJournal } from "../../../../cluster/repair/index/journal.ts";
import { splitIntoPartitions } from "../../../../cluster/repair/index/key-index.ts";
import type { Durability } from "../../../../engines/engine.ts";
import { EngineError } from "../../../../engines/errors.ts";
import { putFile } from "../../../../engines/storage/file-tree.ts";
import type { FileSystem } from "../../../../engines/storage/filesystem.ts";
import { MemoryDisk } from "../../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../../workloads/random.ts";
import { hasProc } from "../../../skips/skips.ts";
import { fuzz } from "../../../support/fuzz.ts";
import { expectIndexMatchesData } from "../index-state.ts";
import { openRealNode } from "../killed-writer.ts";
import { type EntropyNode, type NetworkOptions, SmallNetwork } from "../small-network.ts";

const SURVIVED = "an index survived a kill";
const JOURNAL = "/index/JOURNAL.1";

async function write(node: EntropyNode, from: number, count: number): Promise<void> {
  for (let i = from; i < from + count; i++) await node.put(`k${i}`, "v");
}

/** Returns a node with 40 keys before its checkpoint, and 20 writes in its journal. */
async function openJournalled(options: Partial<NetworkOptions> = {}): Promise<EntropyNode> {
  const node = await new SmallNetwork({ seed: 1, engine: "lsm", ...options }).open("a");
  await write(node, 0, 40);
  await node.network.waitForCheckpoint();
  await write(node, 30, 20);
  return node;
}

/** Starts the next process, checks its index, and returns whether that needed no rebuild. */
async function restart({ network, disk }: EntropyNode): Promise<boolean> {
  disk.kill();
  const node = await network.open("a", disk);
  const { isReady } = node.index;
  await network.waitUntilReady(node);
  await expectIndexMatchesData(node, "after the restart");
  return isReady;
}

function changeFiles(disk: MemoryDisk, change: (files: FileSystem) => void): void {
  disk.kill();
  change(disk.mount());
}

/** Changes the content of a file, which remains the same file. */
function overwrite(files: FileSystem, name: string, content: Uint8Array): void {
  const file = files.openSync(name, "write");
  file.truncateSync(0);
  file.writeSync(content, 0, content.length, 0);
}

/** Kills the process in random disk operations. Returns how often the index survived. */
async function killRepeatedly(options: NetworkOptions): Promise<number> {
  const network = new SmallNetwork({ ...options, buggifiesOneIn: 3 });
  const random = new Random(options.seed);
  const disk = new MemoryDisk();
  const change = (node: EntropyNode): Promise<void> => {
    const key = `k${random.nextBelow(60)}`;
    return random.nextBelow(6) === 0 ? node.remove(key) : node.put(key, "v");
  };
  for (let round = 0; round < 20; round++) {
    const node = await network.open("a", disk);
    await network.waitUntilReady(node);
    await expectIndexMatchesData(node, `seed ${options.seed}, round ${round}`);
    for (let step = 0; step < 12 && !disk.hasCrashed; step++) {
      if (step === 4) disk.crashAt(1 + random.nextBelow(100));
      if (step === 2 && round % 4 === 1) disk.failAt(1 + random.nextBelow(8), { only: "write" });
      if (step === 5 && round % 3 === 0) {
        const tokens = Uint32Array.of(2 ** 30, 2 ** 31, random.nextBelow(2 ** 32));
        node.index.setPartitions(splitIntoPartitions({ tokens }));
      }
      await network.runUntil(Promise.allSettled(Array.from({ length: 5 }, () => change(node))));
      await network.runUntil(network.sleep(random.nextBelow(60)));
    }
    disk.kill();
    // The next process dies while it opens its stores, or just after its recovery.
    disk.crashAt(1 + random.nextBelow(30));
    await network.open("a", disk).catch(() => {});
    disk.kill();
  }
  return network.marks.get(SURVIVED) ?? 0;
}

describe("after kills during writes, checkpoints, ring changes and recoveries", () => {
  test.each<[string, Durability]>([
    ["lsm", "os"],
    ["lsm", "memory"],
    ["hashlog", "group"],
    ["memory", "os"],
  ])("the index matches the data of %s at durability %s", async (engine, durability) => {
    expect(await killRepeatedly({ seed: 1, engine, durability })).toBeGreaterThanOrEqual(18);
  });

  test.each(["journal-keys-unread", "checkpoint-unflushed"])("%s is caught", async (planted) => {
    await expect(killRepeatedly({ seed: 1, planted })).rejects.toThrow(/leaves of|keys of|entries/);
  });
});

test("a recovery reads only the keys that were written since the last checkpoint", async () => {
  let gets = 0;
  let scans = 0;
  const node = await openJournalled({
    engine: "memory",
    wrapEngine: (engine) => {
      const get = engine.get.bind(engine);
      const scan = engine.scan.bind(engine);
      engine.get = (key) => {
        gets++;
        return get(key);
      };
      engine.scan = (options) => {
        scans++;
        return scan(options);
      };
      return engine;
    },
  });
  const { network, disk } = node;
  // Each of these long keys counts as 16 notes, so the second round makes a checkpoint due.
  const keys = 1024;
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < keys; i++) await node.put(String(i).padEnd(4000), "v");
    await network.runUntil(network.sleep(1000));
  }
  await write(node, 0, 10);
  disk.kill();
  [gets, scans] = [0, 0];
  const { index, start } = await network.open("a", disk);
  expect(start).toEqual({ outcome: "recovered", keysRead: 11 });
  await network.runUntil(network.sleep(1000));
  expect([index.isReady, index.keys]).toEqual([true, 50 + keys]);
  // Both engines are asked for the ten keys, and for the latest write before the checkpoint.
  expect({ gets, scans }).toEqual({ gets: 22, scans: 0 });
});

describe("the index", () => {
  test("survives a kill", async () => {
    expect(await restart(await openJournalled())).toBe(true);
  });

  test.each<[string, (files: FileSystem) => void]>([
    ["a run of an earlier release, which removes TREES", (it) => it.removeSync("/index/TREES")],
    ["the loss of the journal", (it) => it.removeSync(JOURNAL)],
    ["the loss of its engine's files", (it) => it.removeSync("/index/data/ENGINE")],
    ["a copy of the journal", (it) => putFile(it, JOURNAL, it.readFileSync(JOURNAL))],
    [
      "the loss of exactly the last note",
      (files) => {
        const bytes = files.readFileSync(JOURNAL);
        const last = decodeJournal(bytes)!.records.at(-1)!;
        overwrite(files, JOURNAL, bytes.subarray(0, last.payload.byteOffset - 4));
      },
    ],
  ])("is rebuilt after %s", async (_, change) => {
    const node = await openJournalled();
    changeFiles(node.disk, change);
    expect(await restart(node)).toBe(false);
  });

  test("is rebuilt after a loss of power, even if the journal looks intact", async () => {
    const node = await openJournalled();
    await node.data.flush();
    node.runtime.files.openSync(JOURNAL, "write").syncSync();
    node.runtime.files.syncDirSync("/index");
    node.disk.losePower();
    expect(await restart(node)).toBe(false);
  });

  type Step = (node: EntropyNode) => Promise<unknown>;
  const checkpoint: Step = async (node) => {
    node.index.setPartitions(splitIntoPartitions({ tokens: Uint32Array.of(5, 2 ** 31) }));
    await node.network.waitForCheckpoint();
  };
  const reopen = async (node: EntropyNode, removed?: string): Promise<EntropyNode> => {
    await node.stop();
    if (removed !== undefined) changeFiles(node.disk, (files) => files.removeSync(removed));
    node.disk.kill();
    const next = await node.network.open("a", node.disk);
    await node.network.waitUntilReady(next);
    await node.network.runUntil(node.network.sleep(500));
    return next;
  };
  const putAndRemove: Step = async (node) => {
    await node.put("brief", "v");
    await node.remove("brief");
  };

  describe.each<[string, Step]>([
    ["a kill", async () => {}],
    ["a clean stop", (node) => node.stop()],
    ["a clean stop and a kill", (node) => reopen(node)],
    ["a build and a kill", (node) => reopen(node, "/index/TREES")],
    ["a build and a clean stop", async (node) => (await reopen(node, "/index/TREES")).stop()],
    [
      "a build, a later change of the files and a kill",
      async (node) => {
        const { runtime, network } = await reopen(node, "/index/TREES");
        putFile(runtime.files, "/data/notes.txt", Uint8Array.of(1));
        await network.runUntil(network.sleep(1500));
      },
    ],
    [
      "overlapping writes of the latest key",
      async (node) => {
        const next = await reopen(node);
        await node.network.runUntil(Promise.all([1, 2, 3].map(() => next.put("k14", "v"))));
      },
    ],
    ["a removal", (node) => node.remove("k0").then(() => checkpoint(node))],
    ["the removal of the latest key", (node) => putAndRemove(node).then(() => checkpoint(node))],
  ])("after %s", (end, finish) => {
    test.each([true, false])("is kept unless older data is restored: %s", async (isRestored) => {
      let node = await new SmallNetwork({ seed: 1, engine: "lsm", durability: "group" }).open("a");
      const { network, disk } = node;
      await network.waitUntilReady(node);
      await write(node, 0, 20);
      await node.stop();
      const copy = new Map([...disk.files()].filter(([name]) => name.startsWith("/data/")));
      node = await network.open("a", disk);
      await write(node, 10, 5);
      if (end === "a kill") await checkpoint(node);
      await finish(node);
      changeFiles(disk, (files) => {
        if (!isRestored) return;
        for (const name of files.listSync("/data")) {
          if (!copy.has(`/data/${name}`)) files.removeSync(`/data/${name}`);
        }
        for (const [name, content] of copy) overwrite(files, name, content);
      });
      expect(await restart(node)).toBe(!isRestored);
    });
  });

  test("is rebuilt after a failed write of the journal, until the next checkpoint", async () => {
    for (const waits of [false, true]) {
      const node = await openJournalled();
      node.disk.failAt(1, { only: "write" });
      await write(node, 0, 5);
      if (waits) await node.network.waitForCheckpoint();
      expect(await restart(node)).toBe(waits);
    }
  });
});

test("a write is refused while the journal can neither be written nor removed", async () => {
  const node = await openJournalled();
  node.disk.failAt(1, { only: "write" });
  node.folder.discard = () => {
    throw new EngineError("ENGINE_IO", "the disk is not responding");
  };
  for (const key of ["first", "second"]) await expect(node.put(key, "v")).rejects.toThrow("disk");
  expect((await node.readContents()).size).toBe(50);
});

test("a fuzzed journal is either rejected or has the original records", async () => {
  const bytes = (await openJournalled()).disk.files().get(JOURNAL)!;
  const { records, endOffset } = decodeJournal(bytes)!;
  const known = new Set(records.map(({ kind, payload }) => `${kind} ${payload}`));
  fuzz({
    samples: [bytes.subarray(0, endOffset + 4)],
    rejectionCodes: [],
    accepts(input) {
      const found = decodeJournal(input)?.records;
      const unknown = found?.find(({ kind, payload }) => !known.has(`${kind} ${payload}`));
      if (unknown !== undefined) expect.fail("a damaged record was accepted");
      return found !== undefined;
    },
  });
});

test.skipIf(!hasProc()).each(["lsm", "sqlite"])(
  "the index of a killed process on %s equals the one that a copy must build (needs /proc)",
  async (engine) => {
    const root = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-journal-"));
    onTestFinished(() => fs.rmSync(root, { recursive: true }));
    const dir = path.join(root, "node");
    const copy = path.join(root, "copy");
    const program = fileURLToPath(new URL("../killed-writer.ts", import.meta.url));
    const child = spawnSync(process.execPath, [program, engine, dir], { encoding: "utf8" });
    expect(child.signal, child.stderr).toBe("SIGKILL");
    fs.cpSync(dir, copy, { recursive: true, preserveTimestamps: true });
    const roots = [];
    for (const folder of [dir, copy]) {
      const node = await openRealNode(engine, folder);
      const { index, network } = node;
      expect(index.isReady).toBe(folder === dir);
      await network.waitUntilReady(node);
      await expectIndexMatchesData(node, folder);
      expect(index.keys).toBeGreaterThan(498);
      roots.push(index.partitions.map((partition) => index.treeOf(partition)!.sumOf(0, 0)));
      await node.stop();
    }
    expect(roots[0]).toEqual(roots[1]);
  },
);
