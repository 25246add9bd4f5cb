// A queue workload, in which every key is deleted shortly after it is written. However long it
// runs, the stores hold only the keys that were deleted within the last few `graceMs`.

import { expect, test } from "vitest";
import { bytes, runInCluster } from "../replication/small-cluster.ts";
import { isNightly } from "../simulation/run-scenario.ts";

const WRITE_INTERVAL_MS = 100;
const QUEUE_LENGTH = 3;
const NODES = 3;

/** The peak size of all stores together. */
interface Peak {
  records: number;
  bytes: number;
}

async function runQueue(queued: number, graceMs: number, engine = "memory"): Promise<Peak> {
  const peak: Peak = { records: 0, bytes: 0 };
  const antiEntropy = { intervalMs: 10_000, confirmMs: 100, graceMs };
  const options = { nodes: { dc1: NODES }, antiEntropy, engine, client: { timeoutMs: 500 } };
  await runInCluster(options, async (cluster) => {
    const client = cluster.client();
    const contexts: Uint8Array[] = [];
    for (let i = 0; i < queued; i++) {
      const value = bytes(`value ${i}`.padEnd(100, "."));
      const { context } = await client.put("data", bytes(`q${i}`), value, { wantsValues: true });
      contexts.push(context!);
      const done = i - QUEUE_LENGTH;
      const seen = contexts[done];
      if (seen !== undefined) await client.delete("data", bytes(`q${done}`), { context: seen });
      const stored = cluster.sumStored();
      peak.records = Math.max(peak.records, stored.records);
      peak.bytes = Math.max(peak.bytes, stored.bytes);
      await cluster.sleep(WRITE_INTERVAL_MS);
    }
    // The last write may still have been in flight to a replica.
    peak.records = Math.max(peak.records, cluster.sumStored().records);
  });
  return peak;
}

test("the space used by a queue workload does not grow over time", async () => {
  const graceMs = 1000;
  const short = await runQueue(60, graceMs);
  const long = await runQueue(180, graceMs);
  expect(long.records).toBeLessThan(1.3 * short.records);
  expect(long.bytes).toBeLessThan(1.3 * short.bytes);
  // A tombstone stays until all nodes have confirmed it, and then for the grace period (`graceMs`)
  // and a few of the reaper's polling intervals.
  expect(long.records).toBeLessThan((NODES * 3 * graceMs) / WRITE_INTERVAL_MS);
  expect((await runQueue(60, 600_000)).records).toBe(60 * NODES);
});

// The same workload, for five minutes of simulated time.
test.runIf(isNightly).each(["memory", "hashlog"])(
  "nightly: a queue of 3,000 keys on %s uses bounded space",
  async (engine) => {
    const { records } = await runQueue(3000, 4000, engine);
    expect(records).toBeLessThan((NODES * 3 * 4000) / WRITE_INTERVAL_MS);
  },
);
