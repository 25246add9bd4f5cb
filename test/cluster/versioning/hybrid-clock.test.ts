import * as fc from "fast-check";
import { describe, expect, it } from "vitest";
import { compareTimes, HybridClock } from "../../../cluster/versioning/hybrid-clock.ts";

function getState(clock: HybridClock): [number, number] {
  return [clock.timeMs, clock.counter];
}

describe("HybridClock", () => {
  it("follows the algorithm in Figure 5 of the hybrid logical clock paper", () => {
    const clock = new HybridClock(100);
    clock.tick(10);
    expect(getState(clock)).toEqual([10, 0]);
    clock.tick(10);
    expect(getState(clock)).toEqual([10, 1]);
    clock.tick(11);
    expect(getState(clock)).toEqual([11, 0]);
    clock.receive(20, 5, 12);
    expect(getState(clock)).toEqual([20, 6]);
    clock.receive(20, 3, 13);
    expect(getState(clock)).toEqual([20, 7]);
    clock.receive(20, 9, 14);
    expect(getState(clock)).toEqual([20, 10]);
    clock.receive(19, 90, 15);
    expect(getState(clock)).toEqual([20, 11]);
    clock.receive(21, 4, 30);
    expect(getState(clock)).toEqual([30, 0]);
  });

  it("starts the counter at the microseconds of the wall clock", () => {
    const clock = new HybridClock(100);
    clock.tick(10.25);
    expect(getState(clock)).toEqual([10, 250]);
    clock.tick(10.25);
    expect(getState(clock)).toEqual([10, 251]);
    clock.receive(10, 700, 10.5);
    expect(getState(clock)).toEqual([10, 701]);
    clock.receive(10, 3, 10.75);
    expect(getState(clock)).toEqual([10, 750]);
    clock.receive(12, 3, 11.5);
    expect(getState(clock)).toEqual([12, 4]);
  });

  it("keeps advancing when the wall clock jumps back, unless that is beyond the drift", () => {
    const clock = new HybridClock(100);
    clock.tick(1000);
    clock.tick(900);
    expect(getState(clock)).toEqual([1000, 1]);
    clock.tick(899);
    expect(getState(clock)).toEqual([899, 0]);
    clock.tick(-5);
    expect(getState(clock)[0]).toBe(0);
  });

  it("ignores a timestamp beyond the allowed drift", () => {
    const clock = new HybridClock(50);
    clock.receive(1050, 0, 1000);
    expect(getState(clock)).toEqual([1050, 1]);
    clock.receive(1051, 0, 1000);
    expect(getState(clock)).toEqual([1050, 1]);
  });

  it("orders each event after those it has seen, whatever the wall clocks show", async () => {
    const step = fc.record({
      from: fc.nat(2),
      to: fc.nat(2),
      walls: fc.tuple(fc.nat(30), fc.nat(30)),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const clocks = [new HybridClock(99), new HybridClock(99), new HybridClock(99)];
        let highest = 0;
        for (const { from, to, walls } of steps) {
          const sender = clocks[from]!;
          const receiver = clocks[to]!;
          const before = getState(sender);
          sender.tick(walls[0]);
          expect(compareTimes(...getState(sender), ...before)).toBeGreaterThan(0);
          const [sentMs, sentCounter] = getState(sender);
          const receiverBefore = getState(receiver);
          receiver.receive(sentMs, sentCounter, walls[1]);
          highest = Math.max(highest, ...walls);
          expect(compareTimes(...getState(receiver), sentMs, sentCounter)).toBeGreaterThan(0);
          expect(compareTimes(...getState(receiver), ...receiverBefore)).toBeGreaterThan(0);
          expect(receiver.timeMs).toBeLessThanOrEqual(highest);
        }
      }),
    );
  });
});
