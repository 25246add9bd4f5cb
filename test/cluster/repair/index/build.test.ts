// A node that builds its key index must stay responsive.

import { expect, onTestFinished, test, vi } from "vitest";
import { IndexBuild } from "../../../../cluster/repair/index/build.ts";
import { VersionIndex } from "../../../../cluster/repair/index/version-index.ts";
import { bytes, runInCluster } from "../../replication/small-cluster.ts";
import { SmallNetwork } from "../small-network.ts";

const KEYS = 500;

test("a build reads no further while the index engine stalls its puts", async () => {
  const network = new SmallNetwork({ seed: 1, engine: "memory" });
  const node = await network.open("a");
  for (let i = 0; i < KEYS; i++) await node.put(`k${i}`, "v");
  const stall = Promise.withResolvers<void>();
  let puts = 0;
  const done = new IndexBuild({
    runtime: node.runtime,
    data: node.data,
    waitUntilVisible: () => undefined,
    put: () => puts++,
    waitForPuts: () => stall.promise,
    markDirty: () => {},
    isCancelled: () => false,
  }).run();
  await network.runUntil(network.sleep(1000));
  expect(puts).toBeGreaterThan(0);
  expect(puts).toBeLessThan(KEYS / 2);
  stall.resolve();
  await network.runUntil(done);
  expect(puts).toBe(KEYS);
});

test("a client prefers other coordinators to a node whose index is not ready", async () => {
  await runInCluster({ nodes: { dc1: 3 }, antiEntropy: { intervalMs: 1e6 } }, async (cluster) => {
    const client = cluster.client();
    const countCoordinators = async (): Promise<number[]> => {
      const coordinators: string[] = [];
      for (let i = 0; i < 60; i++) {
        coordinators.push((await client.get("data", bytes(`k${i}`))).coordinator);
      }
      const groups = Map.groupBy(coordinators, (node) => node);
      return [...groups.values()].map(({ length }) => length);
    };
    await cluster.sleep(1000);
    expect(Math.min(...(await countCoordinators()))).toBeGreaterThan(5);
    let building: VersionIndex | undefined;
    const isReady = vi.spyOn(VersionIndex.prototype, "isReady", "get");
    onTestFinished(() => isReady.mockRestore());
    isReady.mockImplementation(function (this: VersionIndex) {
      building ??= this;
      return this !== building;
    });
    expect(Math.min(...(await countCoordinators()))).toBeLessThanOrEqual(2);
    client.close();
  });
});
