import { describe, expect, test } from "vitest";
import { FaultCounts } from "../../../../cluster/simulation/world/faults.ts";
import { type LinkState, SimulatedNetwork } from "../../../../cluster/simulation/world/network.ts";
import { Scheduler } from "../../../../cluster/simulation/world/scheduler.ts";
import type { Distance } from "../../../../cluster/simulation/world/wan.ts";
import { Random } from "../../../../workloads/random.ts";

const DATAGRAMS = 2000;

interface Deliveries {
  readonly numbers: number[];
  readonly timesUs: number[];
  readonly faults: Record<string, number>;
}

/** Sends `DATAGRAMS` datagrams from a to b, one per millisecond, over a link in the given state. */
async function sendAll(
  seed: number,
  state: Partial<LinkState>,
  slowness = 1,
  distance?: Distance,
): Promise<Deliveries> {
  const random = new Random(seed);
  const counts = new FaultCounts();
  const scheduler = new Scheduler(random.split("ties"));
  const getDistance = (from: string, to: string) =>
    `${from}${to}` === "ab" ? distance : undefined;
  const network = new SimulatedNetwork(scheduler, random.split("network"), counts, getDistance);
  const seen: Deliveries = { numbers: [], timesUs: [], faults: {} };
  network.attach("b", (from, datagram) => {
    expect(from).toBe("a");
    seen.numbers.push(datagram[0]! + 256 * datagram[1]!);
    seen.timesUs.push(scheduler.nowUs);
    return true;
  });
  Object.assign(network.link("a", "b"), state);
  network.addSlowness("b", slowness - 1);
  for (let i = 0; i < DATAGRAMS; i++) {
    const datagram = new Uint8Array([i % 256, i >>> 8]);
    // A "plain" event leaves no pending promises, so the scheduler need not wait for any.
    scheduler.schedule(1000 * i, () => network.send("a", "b", datagram), "plain");
  }
  await scheduler.run(10_000_000);
  return { ...seen, faults: counts.byKind() };
}

describe("the simulated network", () => {
  test("delivers each datagram once, with a delay, when there are no faults", async () => {
    const { numbers, timesUs, faults } = await sendAll(1, {});
    expect([...numbers].sort((a, b) => a - b)).toEqual(
      Array.from({ length: DATAGRAMS }, (_, i) => i),
    );
    for (const [i, number] of numbers.entries()) {
      expect(timesUs[i]! - 1000 * number).toBeGreaterThanOrEqual(80);
    }
    expect(faults).toEqual({});
  });

  test("drops and duplicates about the configured percentage, and counts them", async () => {
    const lost = await sendAll(2, { lossPercent: 10 });
    expect(lost.faults.loss).toBe(DATAGRAMS - lost.numbers.length);
    expect(lost.faults.loss! / DATAGRAMS).toBeCloseTo(0.1, 1);
    const duplicated = await sendAll(3, { duplicatePercent: 20 });
    expect(duplicated.faults.duplicate).toBe(duplicated.numbers.length - DATAGRAMS);
    expect(duplicated.faults.duplicate! / DATAGRAMS).toBeCloseTo(0.2, 1);
  });

  test("adds the WAN delay between data centres, which a slow node does not multiply", async () => {
    const distance = { oneWayMs: 100, jitterMs: 20 };
    const measureDelaysMs = async (slowness: number): Promise<number[]> => {
      const { numbers, timesUs } = await sendAll(5, {}, slowness, distance);
      return numbers.map((number, i) => timesUs[i]! / 1000 - number).sort((a, b) => a - b);
    };
    const delaysMs = await measureDelaysMs(1);
    expect(delaysMs[0]).toBeGreaterThan(100);
    expect(delaysMs[DATAGRAMS / 2]).toBeLessThan(106);
    expect(delaysMs.at(-1)).toBeLessThan(125);
    expect((await measureDelaysMs(10))[DATAGRAMS / 2]).toBeLessThan(112);
  });

  test('never duplicates a datagram that is sent in "once" mode', async () => {
    const scheduler = new Scheduler(new Random(1));
    const network = new SimulatedNetwork(scheduler, new Random(2), new FaultCounts());
    let received = 0;
    network.attach("b", () => ++received > 0);
    network.link("a", "b").duplicatePercent = 100;
    network.send("a", "b", new Uint8Array(1), "once");
    await scheduler.run(1_000_000);
    expect(received).toBe(1);
    network.send("a", "b", new Uint8Array(1));
    await scheduler.run(2_000_000);
    expect(received).toBe(3);
  });

  test("a cut link drops datagrams, and counts them by kind of fault", async () => {
    const partitioned = await sendAll(4, { partitions: 1 });
    expect(partitioned.numbers).toEqual([]);
    expect(partitioned.faults).toEqual({ partition: DATAGRAMS });
    expect((await sendAll(4, { oneWayCuts: 1 })).faults).toEqual({ "one-way": DATAGRAMS });
  });

  test("a clogged link holds all datagrams until the clog ends, then delivers them", async () => {
    const { numbers, timesUs, faults } = await sendAll(5, { cloggedUntilUs: 1_000_000 });
    expect(numbers.length).toBe(DATAGRAMS);
    expect(Math.min(...timesUs)).toBeGreaterThan(1_000_000);
    expect(faults.clog).toBe(1000);
  });

  test("reordering lets later datagrams overtake, and a slow node adds delay", async () => {
    const plain = await sendAll(6, {});
    expect(plain.faults.reorder).toBeUndefined();
    const reordered = await sendAll(6, { reorderPercent: 50 });
    expect(reordered.faults.reorder!).toBeGreaterThan(DATAGRAMS / 10);
    const slow = await sendAll(6, {}, 20);
    const getLastArrivalUs = (seen: Deliveries): number => seen.timesUs.at(-1)!;
    expect(getLastArrivalUs(slow)).toBeGreaterThan(getLastArrivalUs(plain));
    expect(slow.faults["slow-node"]).toBe(DATAGRAMS);
  });

  test("the same seed gives the same deliveries, and another seed does not", async () => {
    const state = { lossPercent: 10, duplicatePercent: 10, reorderPercent: 10 };
    expect(await sendAll(7, state)).toEqual(await sendAll(7, state));
    expect(await sendAll(7, state)).not.toEqual(await sendAll(8, state));
  });
});
