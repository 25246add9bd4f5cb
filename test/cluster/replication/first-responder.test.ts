import { expect, test } from "vitest";
import { bytes, runInCluster, type SmallCluster, toSortedTexts } from "./small-cluster.ts";

/**
 * The one-way latency from n1 to each node. They differ, so that responses arrive in a fixed order.
 */
const ONE_WAY_MS: Readonly<Record<string, number>> = { n2: 50, n3: 75 };
const ALL = { consistency: { level: "ALL" } } as const;
const MODE = { fanOut: "all", digests: true, repair: "off", hedge: false } as const;
const TIMEOUTS = { timeoutMs: 10_000, attemptTimeoutMs: 10_000 };

/** The faults that hit n2 after n1 has received its digest and requested its versions. */
const FAULTS: Readonly<Record<string, (cluster: SmallCluster) => void>> = {
  slow: ({ world }) => {
    world.network.link("n2", "n1").cloggedUntilUs = world.scheduler.nowUs + 200_000;
  },
  failing: ({ failingReads }) => failingReads.add("n2"),
  silent: (cluster) => cluster.silence("n2", true),
};

// The response of n3, which has no versions, arrives after 250 ms.
test.each([
  ["slow", "waits for it", ["new"], 300, 500],
  ["failing", "does not wait for it", [], 200, 300],
  ["silent", "waits for a tenth of the timeout", [], 1080, 1130],
])(
  "if the first responder alone has a write and is then %s, the read %s",
  async (fault, _, values, atLeastMs, atMostMs) => {
    const getDistance = (from: string, to: string) => {
      const oneWayMs = from === "n1" ? ONE_WAY_MS[to] : to === "n1" ? ONE_WAY_MS[from] : undefined;
      return oneWayMs === undefined ? undefined : { oneWayMs, jitterMs: 0 };
    };
    await runInCluster({ nodes: { dc1: 3 }, client: TIMEOUTS, getDistance }, async (cluster) => {
      const client = cluster.client({ at: "n1" });
      await client.put("data", bytes("k"), bytes("new"), ALL);
      for (const node of ["n1", "n3"]) await cluster.loseKey(node, "k");
      const startedMs = cluster.world.nowMs;
      const read = client.get("data", bytes("k"), { consistency: { count: 2 }, mode: MODE });
      await cluster.sleep(130);
      FAULTS[fault]!(cluster);
      expect(toSortedTexts((await read).values)).toEqual(values);
      const tookMs = cluster.world.nowMs - startedMs;
      expect(tookMs).toBeGreaterThan(atLeastMs);
      expect(tookMs).toBeLessThan(atMostMs);
    });
  },
);
