// Tests the limit on the memory held by writes in progress. It counts bytes, since a few large
// writes use as much memory as many small writes.

import { expect, test } from "vitest";
import { WriteMemoryLimit } from "../../cluster/replication/request-table.ts";
import { bytes, runInCluster } from "./replication/small-cluster.ts";

test("clients may use half of the limit, and the rest is reserved for other nodes", () => {
  const limit = new WriteMemoryLimit(100);
  // The second argument is true for a write from a client.
  expect(limit.tryReserve(40, true)).toBe(true);
  expect(limit.tryReserve(11, true)).toBe(false);
  expect(limit.tryReserve(60, false)).toBe(true);
  expect(limit.tryReserve(1, false)).toBe(false);
  expect(limit.tryReserve(0, true)).toBe(true);
  limit.release(100);
  expect(limit.tryReserve(50, true)).toBe(true);
});

test("a node limits the bytes of concurrent writes, but admits one of any size", async () => {
  await runInCluster({ requestBytesMax: 4000 }, async (cluster) => {
    const at = cluster.listPrimaries("k")[0]!;
    const client = cluster.client({ at, attemptsMax: 1 });
    const putAll = async (count: number, valueBytes: number): Promise<string[]> => {
      const puts = Array.from({ length: count }, (_, i) =>
        client.put("data", bytes(`k${i}`), new Uint8Array(valueBytes)).then(
          () => "done",
          ({ code, fate }) => `${code} ${fate}`,
        ),
      );
      // The network may reorder the writes.
      return (await Promise.all(puts)).sort();
    };
    // The fate "not-done" means that the write certainly had no effect.
    const refused = "CLUSTER_OVERLOADED not-done";
    expect(await putAll(4, 900)).toEqual([refused, refused, "done", "done"]);
    expect(await putAll(2, 5000)).toEqual([refused, "done"]);
    expect(await putAll(2, 900)).toEqual(["done", "done"]);
  });
});
