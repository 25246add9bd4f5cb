// Tests the result of a register request: its value, whether it wrote, and which voters decided it.
// A failed request returns its error code, followed by "not-done" if it had no effect, or "unknown"
// if it may have had one.

import { describe, expect, test } from "vitest";
import { encodeVoteMessage } from "../../../cluster/consensus/vote-messages.ts";
import { decodeOptionalText, encodeOptionalText } from "./register-process.ts";
import { SmallCluster } from "./small-cluster.ts";

const NODES = ["n1", "n2", "n3"];
const seed = 1;
const TIMEOUT_MS = 1000;

async function compareAndSet(
  cluster: SmallCluster,
  node: string,
  [expected, value]: readonly [string | null, string | null],
  number: number,
): Promise<readonly [isSwapped: boolean, value: string | null]> {
  const id = { client: 9, number };
  const registers = cluster.getRegisters(node);
  const answer = await registers.compareAndSet(
    ...([
      encodeOptionalText("k")!,
      encodeOptionalText(expected),
      encodeOptionalText(value),
      id,
      TIMEOUT_MS,
    ] as const),
  );
  return [answer.isSwapped, decodeOptionalText(answer.value)];
}

describe("a request", () => {
  test("to compare and set writes only if the current value is the expected value", async () => {
    await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      const steps = [
        ["n1", ["a", "b"], [false, null]],
        ["n2", [null, "a"], [true, "a"]],
        ["n3", [null, "b"], [false, "a"]],
        ["n1", ["a", ""], [true, ""]],
        ["n2", [null, "c"], [false, ""]],
        ["n2", ["", null], [true, null]],
        ["n3", [null, "d"], [true, "d"]],
      ] as const;
      for (const [number, [node, pair, answer]] of steps.entries()) {
        expect(await compareAndSet(cluster, node, pair, number), `step ${number}`).toEqual(answer);
      }
    });
  });

  test("that is retried through another coordinator is applied only once", async () => {
    const script = async (cluster: SmallCluster): Promise<void> => {
      expect(await compareAndSet(cluster, "n1", [null, "a"], 1)).toEqual([true, "a"]);
      expect(await compareAndSet(cluster, "n1", ["a", null], 2)).toEqual([true, null]);
      // The expected value matches again, but the retry must not write again.
      expect(await compareAndSet(cluster, "n2", [null, "a"], 1)).toEqual([true, null]);
      expect(await cluster.get("n3", "k")).toBe(null);
    };
    await SmallCluster.run({ seed, nodes: NODES }, script);
    const runWithBug = SmallCluster.run(
      { seed, nodes: NODES, planted: "consensus-retry-twice" },
      script,
    );
    await expect(runWithBug).rejects.toThrow();
  });

  test("reports the quorum that decided it, even if the coordinator is not a voter", async () => {
    const options = { seed, nodes: [...NODES, "n4"], getVoters: () => ({ voters: NODES }) };
    const world = await SmallCluster.run(options, async (cluster) => {
      const put = (number: number) =>
        cluster
          .getRegisters("n4")
          .put(
            encodeOptionalText("k")!,
            encodeOptionalText("a"),
            { client: 1, number },
            TIMEOUT_MS,
          );
      const { answeredBy, isSwapped } = await put(1);
      expect(isSwapped).toBe(true);
      expect(answeredBy.length).toBeGreaterThanOrEqual(2);
      expect(NODES).toEqual(expect.arrayContaining([...answeredBy]));
      cluster.getMachine("n2").kill();
      expect((await put(2)).answeredBy).toEqual(["n1", "n3"]);
      expect(await cluster.get("n4", "k")).toBe("a");
    });
    // The probe counts reads that completed in a single round.
    expect(world.probes.marks()["consensus read at once"]).toBe(1);
  });

  test('without a majority times out, as "not-done" if nothing was proposed', async () => {
    await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      expect(await cluster.put("n1", "k", "a")).toBe("done");
      cluster.getMachine("n2").kill();
      cluster.getMachine("n3").kill();
      const beganMs = cluster.world.nowMs;
      // n1 still holds the promises from its last change, so it proposes the next change
      // immediately.
      expect(await cluster.put("n1", "k", "b")).toBe("CLUSTER_TIMEOUT unknown");
      expect(cluster.world.nowMs - beganMs).toBeLessThanOrEqual(TIMEOUT_MS + 1);
      expect(await cluster.put("n1", "k", "c")).toBe("CLUSTER_TIMEOUT not-done");
      expect(await cluster.get("n1", "k")).toBe("CLUSTER_TIMEOUT not-done");
      for (const node of ["n2", "n3"]) await cluster.restart(node);
      // The write of unknown outcome, which only n1 has, may or may not take effect.
      expect(["a", "b"]).toContain(await cluster.get("n2", "k"));
      expect(await cluster.put("n3", "k", "d")).toBe("done");
      expect(await cluster.get("n1", "k")).toBe("d");
    });
  });

  test("for a key with too few voters is rejected before anything is sent", async () => {
    const options = { seed, nodes: NODES, getVoters: () => ({ voters: ["n1"] }) };
    await SmallCluster.run(options, async (cluster) => {
      expect(await cluster.get("n1", "k")).toBe("CLUSTER_UNAVAILABLE not-done");
      expect(await cluster.put("n1", "k", "a")).toBe("CLUSTER_UNAVAILABLE not-done");
    });
  });

  test("fails if it is pending when the node stops, or if it arrives later", async () => {
    await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      expect(await cluster.put("n1", "k", "a")).toBe("done");
      const registers = cluster.getRegisters("n1");
      const pending = [
        cluster.put("n1", "k", "b"),
        cluster.get("n1", "k"),
        cluster.put("n1", "l", "b"),
      ];
      registers.stop();
      expect(await Promise.all(pending)).toEqual([
        "CLUSTER_CLOSED unknown",
        "CLUSTER_CLOSED not-done",
        "CLUSTER_CLOSED not-done",
      ]);
      expect(await cluster.get("n1", "k")).toBe("CLUSTER_CLOSED not-done");
      registers.receive("n2", encodeVoteMessage({ kind: "hello", disk: 1 }));
      expect(await cluster.put("n2", "k", "c")).toBe("done");
    });
  });

  test("is not affected by malformed messages", async () => {
    await SmallCluster.run({ seed, nodes: NODES }, async (cluster) => {
      expect(await cluster.put("n1", "k", "a")).toBe("done");
      for (const bytes of [[], [0], [3, 1], [8, 0, 0, 0], [255, 255, 255]]) {
        const receive = (): void => cluster.getRegisters("n1").receive("n2", new Uint8Array(bytes));
        expect(receive).toThrow(expect.objectContaining({ code: "CLUSTER_MESSAGE" }));
      }
      expect(await cluster.get("n1", "k")).toBe("a");
    });
  });
});
