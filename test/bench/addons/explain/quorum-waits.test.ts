// Real coordinators in virtual time, from the hook in their requests to the final sentences.

import { expect, it } from "vitest";
import {
  QuorumRecorder,
  summarizeQuorumWaits,
} from "../../../../bench/addons/explain/quorum-recorder.ts";
import type { QuorumWait } from "../../../../reports/model/explanation.ts";
import { describeQuorumWaits } from "../../../../reports/text/explanation/quorum-wait-text.ts";
import { bytes, runInCluster } from "../../../cluster/replication/small-cluster.ts";

it("names the replica that did not respond to requests that timed out", async () => {
  let recorder: QuorumRecorder | undefined;
  const traceRequest = (node: string) => recorder?.traceRequest(node);
  await runInCluster({ nodes: { dc1: 3 }, traceRequest }, async (cluster) => {
    recorder = new QuorumRecorder({
      clock: { now: () => cluster.world.nowMs * 1e6 },
      timer: {
        after: (delayNs, callback) => {
          const handle = cluster.world.scheduler.schedule(delayNs / 1e3, callback);
          return () => cluster.world.scheduler.cancel(handle);
        },
      },
      isThreadShared: false,
    });
    const consistency = { level: "ALL" } as const;
    const client = cluster.client({ at: "n1" });
    await client.put("data", bytes("unmeasured"), bytes("v"), { consistency });
    recorder.beginMeasurement();
    await client.put("data", bytes("k"), bytes("v"), { consistency });
    await client.get("data", bytes("k"), { consistency });
    cluster.silence("n2", true);
    await client.put("data", bytes("k"), bytes("v"), { consistency }).catch(() => {});
    await client.get("data", bytes("k"), { consistency }).catch(() => {});
    await cluster.sleep(100);
    const buckets = recorder.stop();
    expect(buckets.reduce((sum, { requests }) => sum + requests, 0)).toBe(4);
    const waits = buckets.flatMap((bucket) => bucket.waits);
    const long = waits.filter(({ totalNs }) => totalNs > 500e6);
    expect(long.map(({ replica, step }) => `${step} on ${replica}`).sort()).toEqual([
      "timed-out read on n2",
      "timed-out write on n2",
    ]);
    const steps = waits.map(({ step }) => step);
    expect(steps).toEqual(expect.arrayContaining(["local write", "write", "digest"]));
  });
});

/** A recorder whose heartbeat runs only in `pass`, so that `block` simulates a stalled thread. */
function createRecorder(isThreadShared = false) {
  let nowNs = 0;
  let beat = () => {};
  const after = (_: number, callback: () => void) => {
    beat = callback;
    return () => {};
  };
  const clock = { now: () => nowNs };
  const recorder = new QuorumRecorder({ clock, timer: { after }, isThreadShared });
  recorder.beginMeasurement();
  const block = (ms: number) => void (nowNs += ms * 1e6);
  const pass = (ms: number) => {
    for (let i = 0; i < ms; i++) {
      block(1);
      beat();
    }
  };
  const write = (coordinator: string, replica: string, wait: () => void) => {
    const trace = recorder.traceRequest(coordinator)!;
    wait();
    trace.endWait([replica], "write");
    trace.finish();
  };
  return { block, pass, write, summarize: () => summarizeQuorumWaits(recorder.stop()).quorumWaits };
}

it("counts only the slowest 1 % of the requests", () => {
  const { pass, write, summarize } = createRecorder();
  for (let i = 0; i < 990; i++) write("n1", "n3", () => pass(5));
  for (let i = 0; i < 10; i++) write(i % 2 === 0 ? "n1" : "n3", "n2", () => pass(40));
  expect(summarize()).toMatchObject([{ replica: "n2", step: "write", count: 10, totalNs: 400e6 }]);
  expect(describeQuorumWaits(summarize())[0]).toBe(
    "In the slowest 1 % of requests, 100 % of the time was spent waiting for the write on n2.",
  );
});

it.each([
  [false, "n1"],
  [true, "all nodes"],
])("does not charge a replica when the coordinator was blocked (shared: %s)", (isShared, name) => {
  const { block, write, summarize } = createRecorder(isShared);
  write("n1", "n2", () => block(100));
  expect(summarize()).toMatchObject([{ replica: name, step: "coordinator", totalNs: 100e6 }]);
});

it("names no node if the waits are spread evenly", () => {
  const waits = ["n1", "n2", "n3"].map(
    (replica, i): QuorumWait => ({ replica, step: "write", count: 9, totalNs: 12 - i }),
  );
  const text = describeQuorumWaits(waits).join(" ");
  expect(text).toContain("no replica stands out");
  expect(text).not.toMatch(/n\d/);
});

it("does not blame a replica for which only one coordinator waited", () => {
  const wait = { replica: "n2", step: "write", count: 10, totalNs: 9, coordinatorNs: { n1: 9 } };
  expect(describeQuorumWaits([wait])[0]).toContain("to the coordinator n1. Either node");
});

it("names all replicas that caused timeouts, even if none has most of the time", () => {
  const step = "timed-out read";
  const waits = ["n3", "n2"].map((replica) => ({ replica, step, count: 1, totalNs: 5 }));
  expect(describeQuorumWaits(waits).at(-1)).toBe(
    "Requests timed out without a response from n2 and n3.",
  );
});

it.each([
  ["write", 9, "too few requests"],
  ["coordinator", 10, "the coordinator was busy"],
])("names no node for the step %s with %i waits", (step, count, expected) => {
  const text = describeQuorumWaits([{ replica: "n1", step, count, totalNs: 5 }]).join(" ");
  expect(text).toContain(expected);
  expect(text).not.toContain("n1");
});
