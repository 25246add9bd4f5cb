import { describe, expect, test } from "vitest";
import { WorkloadError } from "../../../workloads/errors.ts";
import { Random } from "../../../workloads/random.ts";
import { AcknowledgedCounter } from "../../../workloads/ycsb/request-keys.ts";

/** The maximum distance between an acknowledged number and the oldest unacknowledged one. */
const WINDOW = 2 ** 20;

describe("AcknowledgedCounter", () => {
  test("lastValue is the end of the acknowledged prefix, in any acknowledgement order", () => {
    const counter = new AcknowledgedCounter(10);
    expect(counter.lastValue).toBe(9);
    expect([counter.next(), counter.next(), counter.next()]).toEqual([10, 11, 12]);
    expect(counter.lastValue).toBe(9);
    counter.acknowledge(11);
    expect(counter.lastValue).toBe(9);
    counter.acknowledge(10);
    expect(counter.lastValue).toBe(11);
    counter.acknowledge(12);
    expect(counter.lastValue).toBe(12);
  });

  test("stays correct across 2^31 and three windows, with 1000 out-of-order numbers", () => {
    const seed = 11;
    const random = new Random(seed);
    const start = 2 ** 31 - 1 - 1000;
    const counter = new AcknowledgedCounter(start);
    const pending: number[] = [];
    const isAcknowledged = new Uint8Array(3 * WINDOW + 1);
    let oldest = start;
    for (let i = 0; i < 3 * WINDOW; i++) {
      pending.push(counter.next());
      if (pending.length < 1000) continue;
      const index = random.nextBelow(pending.length);
      const acknowledged = pending[index]!;
      pending[index] = pending.at(-1)!;
      pending.pop();
      isAcknowledged[acknowledged - start] = 1;
      counter.acknowledge(acknowledged);
      while (isAcknowledged[oldest - start] === 1) oldest++;
      if (counter.lastValue !== oldest - 1) {
        expect.fail(`seed ${seed}, step ${i}: got ${counter.lastValue}, expected ${oldest - 1}`);
      }
    }
  });

  test("a full window throws WORKLOAD_WINDOW_FULL and leaves the counter unchanged", () => {
    const counter = new AcknowledgedCounter(0);
    for (let i = 0; i <= WINDOW; i++) counter.next();
    for (let i = 1; i < WINDOW; i++) counter.acknowledge(i);
    try {
      counter.acknowledge(WINDOW);
      expect.fail("a number beyond the window was accepted");
    } catch (error) {
      expect(error).toBeInstanceOf(WorkloadError);
      expect((error as WorkloadError).code).toBe("WORKLOAD_WINDOW_FULL");
    }
    expect(counter.lastValue).toBe(-1);
    counter.acknowledge(0);
    expect(counter.lastValue).toBe(WINDOW - 1);
    counter.acknowledge(WINDOW);
    expect(counter.lastValue).toBe(WINDOW);
  });

  test("treats loaded numbers as acknowledged, and rejects numbers it has not issued", () => {
    const counter = new AcknowledgedCounter(100);
    counter.acknowledge(3);
    expect(counter.lastValue).toBe(99);
    expect(() => counter.acknowledge(100)).toThrow(RangeError);
    counter.acknowledge(counter.next());
    expect(() => counter.acknowledge(100)).toThrow(RangeError);
  });
});
