import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import { systemTimer, type Timer } from "../../../../bench/measure/time/timer.ts";
import { createClusterModule } from "../../../../bench/stores/cluster/in-process-cluster.ts";
import { EngineError } from "../../../../engines/errors.ts";
import { completeOptions } from "../../../../engines/options.ts";
import { loadEngine } from "../../../../engines/registry.ts";
import { bytes, inTempDir, text } from "../../../engines/support/stores.ts";
import { CLUSTER, openCluster } from "../clusters.ts";

const KEY = bytes("key");

describe("an in-process cluster", () => {
  test("keeps its data across a restart, in one directory per node", async () => {
    await inTempDir(async (dir) => {
      const first = await openCluster({ dir });
      await first.client.put("ycsb", KEY, bytes("value"));
      const { context } = await first.client.get("ycsb", KEY);
      await first.client.put("ycsb", KEY, bytes("newer"), { context: context! });
      await first.flush();
      await first.close();
      expect(fs.readdirSync(dir).filter((name) => /^n\d$/.test(name))).toHaveLength(3);
      const ring = fs.readFileSync(path.join(dir, "RING"));
      const second = await openCluster({ dir, errorIfMissing: true });
      const { values, attempts } = await second.client.get("ycsb", KEY);
      expect(values.map(text)).toEqual(["newer"]);
      expect(attempts).toBe(1);
      await second.close();
      expect(fs.readFileSync(path.join(dir, "RING")).equals(ring)).toBe(true);
    });
  });

  test.each([
    { name: "lmdb", conflicts: "dvv", keyBytes: 1978 },
    { name: "lmdb", conflicts: "linearizable", keyBytes: 1978 },
    { name: "lsm", conflicts: "dvv", keyBytes: 65_405 },
  ] as const)("keeps keys of $keyBytes bytes on $name, $conflicts", async (each) => {
    const { name, conflicts, keyBytes } = each;
    const cluster = { ...CLUSTER, conflicts };
    const module = createClusterModule(await loadEngine(name), cluster, systemTimer);
    expect(module.supports.maxKeyBytes).toBe(keyBytes);
    const key = new Uint8Array(keyBytes).fill(7);
    const tooLong = new Uint8Array(keyBytes + 1);
    await inTempDir(async (dir) => {
      const options = completeOptions({ dir, durability: "group" });
      const first = await module.open(options);
      await first.client.put("ycsb", key, bytes("value")).finally(() => first.close());
      const { client, close } = await module.open(options);
      try {
        expect((await client.get("ycsb", key)).values.map(text)).toEqual(["value"]);
        const refused = client.put("ycsb", tooLong, bytes("value"));
        await expect(refused).rejects.toMatchObject({ code: "CLUSTER_LIMIT" });
        if (conflicts === "linearizable") return;
        // A bound need not be a key that the engine can store.
        const to = new Uint8Array(65_405).fill(8);
        expect((await client.scanPage("ycsb", { from: key, to })).entries).toHaveLength(1);
      } finally {
        await close();
      }
    });
  });

  test("runs on an engine whose keys are shorter than the prefix of a hint can be", async () => {
    const memory = await loadEngine("memory");
    const engine = { ...memory, supports: { ...memory.supports, maxKeyBytes: 64 } };
    expect(createClusterModule(engine, CLUSTER, systemTimer).supports.maxKeyBytes).toBe(64);
  });

  test("writes under a new writer id after it is reopened", async () => {
    await inTempDir(async (dir) => {
      for (const value of ["one", "two"]) {
        const cluster = await openCluster({ dir });
        const { context } = await cluster.client.get("ycsb", KEY);
        const seen = context === undefined ? {} : { context };
        await cluster.client.put("ycsb", KEY, bytes(value), seen);
        const { values } = await cluster.client.get("ycsb", KEY);
        expect(values.map(text)).toEqual([value]);
        await cluster.close();
      }
    });
  });

  test("leaves no timers or locks behind when it is closed", async () => {
    const waiting = new Set<() => void>();
    const timer: Timer = {
      ...systemTimer,
      after: (delayNs, callback) => {
        const cancel = systemTimer.after(delayNs, () => {
          waiting.delete(stop);
          callback();
        });
        const stop = (): void => {
          waiting.delete(stop);
          cancel();
        };
        waiting.add(stop);
        return stop;
      },
    };
    await inTempDir(async (dir) => {
      const cluster = await openCluster({ dir, timer });
      await cluster.client.put("ycsb", KEY, bytes("value"));
      await expect(openCluster({ dir })).rejects.toMatchObject({ code: "ENGINE_LOCKED" });
      await cluster.close();
      await cluster.close();
      expect(waiting.size).toBe(0);
      const late = cluster.client.get("ycsb", KEY);
      await expect(late).rejects.toMatchObject({ code: "CLUSTER_CLOSED" });
      await (await openCluster({ dir })).close();
    });
  });

  test("rejects a missing directory, or one of another cluster or engine", async () => {
    await inTempDir(async (dir) => {
      const store = path.join(dir, "store");
      await expect(openCluster({ dir: store, errorIfMissing: true })).rejects.toMatchObject({
        code: "ENGINE_NOT_FOUND",
      });
      expect(fs.existsSync(store)).toBe(false);
      await (await openCluster({ dir: store })).close();
      const mismatches = [
        { nodes: { dc1: 4 } },
        { replicas: { dc1: 2 } },
        { conflicts: "lww" } as const,
      ];
      for (const changes of mismatches) {
        const error = await openCluster({ dir: store, changes }).catch((thrown: unknown) => thrown);
        expect((error as EngineError).code).toBe("ENGINE_WRONG_FOLDER");
        expect((error as EngineError).message).toContain("cluster:memory:nodes=3:n=3:dvv");
      }
      await (await openCluster({ dir: store, changes: { read: { level: "ONE" } } })).close();
      const memory = await loadEngine("memory");
      const plainEngine = memory.open(completeOptions({ dir: store }));
      await expect(plainEngine).rejects.toMatchObject({ code: "ENGINE_WRONG_FOLDER" });
    });
  });

  test("closes the other nodes if one node fails to open", async () => {
    await inTempDir(async (dir) => {
      await (await openCluster({ dir })).close();
      const files = fs.readdirSync(path.join(dir, "n2"), { recursive: true, encoding: "utf8" });
      const name = files.find((each) => each.includes("ycsb") && each.endsWith("ENGINE"));
      const marker = path.join(dir, "n2", name!);
      const before = fs.readFileSync(marker);
      fs.writeFileSync(marker, "something else");
      await expect(openCluster({ dir })).rejects.toThrow(EngineError);
      fs.writeFileSync(marker, before);
      await (await openCluster({ dir })).close();
    });
  });

  test("rejects engines that a node cannot run on", async () => {
    const engine = await loadEngine("null");
    expect(() => createClusterModule(engine, CLUSTER, systemTimer)).toThrow(/require persistence/);
    const memory = await loadEngine("memory");
    const { supports, name } = createClusterModule(
      memory,
      { ...CLUSTER, conflicts: "linearizable" },
      systemTimer,
    );
    expect(supports.durability).toEqual(["group", "sync"]);
    expect(supports.scan).toBe(false);
    expect(name).toBe("memory x3 n3 linearizable");
  });
});
