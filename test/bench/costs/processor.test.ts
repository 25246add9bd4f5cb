import { expect, test } from "vitest";
import { FramePart, VirtualProcessor } from "../../../bench/costs/processor.ts";
import { loadCostProfile } from "../../../bench/costs/profile.ts";
import type { NodeNetwork } from "../../../cluster/runtime.ts";
import { Kind } from "../../../cluster/wire/message.ts";
import { Random } from "../../../workloads/random.ts";
import { makeCostProfile } from "../../support/cost-profile.ts";
import { simulate } from "../measure/simulate.ts";

const COSTS = { socketReadUs: 1000, commitUs: 100, requestUs: 10, messageUs: 1 };

/** Returns the cost of the frames, each with one message, that arrive while the node is busy. */
function measureCostUs(frames: readonly (readonly [from: string, kind: number])[]): number {
  const due: (() => void)[] = [];
  let deliver: Parameters<NodeNetwork["onDatagram"]>[0] = () => {};
  const processor = new VirtualProcessor({
    profile: makeCostProfile({ ...COSTS, writeUs: 0, kilobyteUs: 0 }),
    clock: { nowMs: () => 0 },
    timers: { after: (_ms: number, callback: () => void) => due.push(callback) },
    network: { onDatagram: (handler: typeof deliver) => (deliver = handler) },
    ...{ random: new Random(1), getDelayUs: () => 0, getSlowness: () => 1, onWait() {} },
  } as unknown as ConstructorParameters<typeof VirtualProcessor>[0]);
  processor.onDatagram(() => {});
  processor.block(0);
  for (const [from, kind] of frames) {
    const part = new FramePart(0, true);
    part.messages.push(Uint8Array.of(kind));
    deliver(from, part);
  }
  while (due.length > 0) due.shift()!();
  return processor.demandUs;
}

test("the frames on one socket share a read, and their writes share a commit", () => {
  const write = ["n1", Kind.merge] as const;
  expect(measureCostUs([write, write, write])).toBe(1103);
  expect(measureCostUs([write, ["n2", Kind.merge], ["client", Kind.get]])).toBe(3213);
});

// Real nodes have 0.5 to 0.9 times the throughput of QUORUM at ALL.
test("with a slow node, ALL has less throughput than QUORUM", async () => {
  const measure = async (count: number) => {
    const cluster = { slow: 3, read: { count }, write: { count }, conflicts: "lww" } as const;
    const profile = loadCostProfile("auto", "lsm")!;
    return (await simulate({ profile, cluster, workload: { operations: 4000 } })).opsPerSec;
  };
  expect((await measure(3)) / (await measure(2))).toBeLessThan(0.95);
});
