// Tests a single replica: dropping a key, and concurrent writes. A dropped key that is written
// again gets a new actor epoch (the replica's incarnation in the key's version vector).

import { expect, test } from "vitest";
import { WatchedEngine } from "../../../cluster/repair/store-keeper.ts";
import { Replica } from "../../../cluster/replication/replica.ts";
import { ActorEpochs } from "../../../cluster/versioning/actor-epochs.ts";
import { decodeSet, PolicyTag } from "../../../cluster/versioning/codec.ts";
import { createPolicy } from "../../../cluster/versioning/policy.ts";
import { ReplicaVersions } from "../../../cluster/versioning/replica-versions.ts";
import type { Engine, EngineOptions } from "../../../engines/engine.ts";
import { completeOptions } from "../../../engines/options.ts";
import { loadEngine } from "../../../engines/registry.ts";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { ColdFileSystem } from "../../engines/support/cold-filesystem.ts";

const key = new TextEncoder().encode("k");
const value = new TextEncoder().encode("v");
const probes = { buggify: () => false, mark: () => {}, isPlanted: () => false };

interface OpenedReplica {
  readonly replica: Replica;
  readonly engine: Engine;
}

async function open(
  name = "memory",
  settings: EngineOptions["settings"] = {},
  files: FileSystem = new MemoryDisk().mount(),
): Promise<OpenedReplica> {
  const module = await loadEngine(name);
  const options = completeOptions({ dir: "/data", fileSystem: files, durability: "os", settings });
  const engine = new WatchedEngine(await module.open(options), () => {});
  const policy = createPolicy("dvv");
  const epochs = new ActorEpochs({
    files,
    dir: "/epochs",
    node: "n1",
    random: new Random(1),
    nowWallMs: 1,
  });
  const versions = new ReplicaVersions({ policy, epochs });
  const clock = { nowMs: () => 1, wallMs: () => 1 };
  return { replica: new Replica({ engine, versions, policy, clock, probes }), engine };
}

test("drop removes a key only if the callback confirms it", async () => {
  const { replica, engine } = await open();
  expect(await replica.drop(key, () => true)).toBe(false);
  const write = { value, request: { client: 1, number: 1 }, nowWallMs: 1 };
  const first = await replica.coordinate(key, write);
  const seen: Uint8Array[] = [];
  const shouldDrop = (set: Uint8Array): boolean => seen.push(set.slice()) > 1;
  expect(await replica.drop(key, shouldDrop)).toBe(false);
  expect(await replica.read(key)).toEqual(first.outcome === "written" && first.versions);
  expect(await replica.drop(key, shouldDrop)).toBe(true);
  expect(seen[1]).toEqual(seen[0]);
  expect(await replica.read(key)).toBe(undefined);
  const again = await replica.coordinate(key, { ...write, request: { client: 1, number: 2 } });
  const getEpoch = (result: typeof first) =>
    result.outcome === "written" && decodeSet(result.versions, PolicyTag.dvv).entries[0]!.epoch;
  expect(getEpoch(again)).toBeGreaterThan(getEpoch(first) as number);
  await engine.close();
});

test("concurrent writes of one key are all kept when the engine stalls", async () => {
  const { replica, engine } = await open("lsm", { memtableBytes: 64 * 1024 });
  const fillerWrites: unknown[] = [];
  while (engine.stats().stalls === 0) {
    fillerWrites.push(
      engine.put(new TextEncoder().encode(`other ${fillerWrites.length}`), new Uint8Array(999)),
    );
  }
  const writes = [1, 2, 3].map((client) =>
    replica.coordinate(key, { value, request: { client, number: 1 }, nowWallMs: 1 }),
  );
  await Promise.all([...fillerWrites, ...writes]);
  const policy = createPolicy("dvv");
  const versions = await replica.read(key);
  expect(policy.read(policy.decode(versions!)).siblings).toHaveLength(3);
  await engine.close();
});

test("reads from the device overlap, and concurrent writes of their key are all kept", async () => {
  const files = new ColdFileSystem();
  const { replica, engine } = await open("lsm", {}, files);
  const write = (client: number) =>
    replica.coordinate(key, { value, request: { client, number: 1 }, nowWallMs: 1 });
  await write(1);
  await engine.compact();
  const pending = [replica.read(key), write(2)];
  expect(files.deferredReads).toBe(2);
  files.isCached = () => true;
  await Promise.all([...pending, write(3)]);
  const policy = createPolicy("dvv");
  expect(policy.read(policy.decode((await replica.read(key))!)).siblings).toHaveLength(3);
  await engine.close();
});
