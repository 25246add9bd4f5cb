import { describe, expect, test } from "vitest";
import { OpenLoop } from "../../../../bench/measure/loops/open-loop.ts";
import {
  ClientSchedules,
  ConstantArrivals,
  type Dispatch,
  SharedQueue,
} from "../../../../bench/measure/loops/schedule.ts";
import { Recorder } from "../../../../bench/measure/record/recorder.ts";
import { Outcome } from "../../../../bench/measure/target.ts";
import { type Behaviour, createCountingClients, FakeTarget } from "../../fake-target.ts";
import { VirtualTime } from "../../virtual-time.ts";

const BASE_NS = 50_000;
/**
 * The cost of one clock reading. It is high because the loop spins on the clock, and cheaper
 * readings would slow the test.
 */
const CLOCK_READ_NS = 500;

function createRecorder(): Recorder {
  return new Recorder({ latency: true, openLoop: true, startNs: 0, notFoundFails: true });
}

function setUp(dispatch: Dispatch, clientCount: number, behaviour: (t: VirtualTime) => Behaviour) {
  const time = new VirtualTime(CLOCK_READ_NS);
  const target = new FakeTarget(behaviour(time));
  const recorder = createRecorder();
  const clients = createCountingClients(clientCount);
  const loop = new OpenLoop({ clock: time, timer: time, target, recorder, clients, dispatch });
  return { time, recorder, loop };
}

/** Creates a store that responds after BASE_NS, but not while it is stalled. */
function createStallingStore(time: VirtualTime, fromNs: number, toNs: number): Behaviour {
  return () => {
    const nowNs = time.currentNs;
    const stalled = nowNs >= fromNs && nowNs < toNs;
    return time.promiseAt((stalled ? toNs : nowNs) + BASE_NS, undefined);
  };
}

/** Creates a store that blocks the thread for BASE_NS, after waiting for the end of any stall. */
function createBlockingStore(time: VirtualTime, fromNs: number, toNs: number): Behaviour {
  return () => {
    const nowNs = time.currentNs;
    time.spend(nowNs >= fromNs && nowNs < toNs ? toNs - nowNs : 0);
    time.spend(BASE_NS);
    return Outcome.ok;
  };
}

describe("coordinated omission: a stall of 1.4 s in 30 s at 2000/s", () => {
  const rate = 2000;
  const windowS = 30;
  const stallS = 1.4;
  const p99S = stallS * (1 - (0.01 * windowS) / stallS);

  for (const [name, store] of [
    ["that responds with promises", createStallingStore],
    ["that blocks the thread", createBlockingStore],
  ] as const) {
    test(`in a store ${name}, affects response time but not service time`, async () => {
      const queue = new SharedQueue(new ConstantArrivals(0, rate), 8, rate * windowS);
      const { time, recorder, loop } = setUp(queue, 8, (t) => store(t, 10e9, 10e9 + stallS * 1e9));
      await time.runUntil(loop.run());
      const { operations, perOperation } = recorder.finish(time.now());
      expect(operations).toBe(rate * windowS);
      const { response, service } = perOperation[0]!;
      // The queue that built up needs a moment to drain, which adds a little to the analytic value.
      expect(response!.p99 / 1e9).toBeGreaterThan(p99S);
      expect(response!.p99 / 1e9).toBeLessThan(p99S + 0.05);
      expect(response!.max / 1e9).toBeGreaterThan(stallS);
      expect(response!.max / 1e9).toBeLessThan(stallS + 0.01);
      expect(service!.p99).toBeLessThan(1.5 * BASE_NS);
      // The store was the bottleneck, not the generator.
      expect(loop.lateness.valueAtPercentile(99)).toBeLessThan(30_000);
    });
  }
});

describe("open loop", () => {
  test("without a stall, response time is close to service time", async () => {
    const queue = new SharedQueue(new ConstantArrivals(0, 1000), 4, 5000);
    const { time, recorder, loop } = setUp(queue, 4, (t) => createStallingStore(t, 0, 0));
    await time.runUntil(loop.run());
    const { perOperation, elapsedNs } = recorder.finish(time.now());
    expect(elapsedNs).toBeGreaterThan(4.999e9);
    expect(elapsedNs).toBeLessThan(5.001e9);
    expect(perOperation[0]!.response!.p99).toBeLessThan(BASE_NS + 50_000);
  });

  test.each([
    ["", false],
    [", and even if it may sleep", true],
  ])(
    "detects a generator that cannot sustain the rate, however busy its clients%s",
    async (_, sleeps) => {
      const queue = new SharedQueue(new ConstantArrivals(0, 1e6), 1, 100_000);
      const time = new VirtualTime(CLOCK_READ_NS);
      const recorder = createRecorder();
      const slowGenerator = {
        next(): void {
          time.spend(3000);
        },
      };
      const target = new FakeTarget(() => {
        time.spend(100);
        return Outcome.ok;
      });
      // If the store runs in another process, the generator sleeps instead of spinning.
      target.isElsewhere = sleeps;
      const clients = [slowGenerator];
      const loop = new OpenLoop({
        clock: time,
        timer: time,
        target,
        recorder,
        clients,
        dispatch: queue,
      });
      await time.runUntil(loop.run());
      const { perOperation } = recorder.finish(time.now());
      // `workLateness` is the part of the send delay that the generator's own work caused,
      // excluding late timers.
      const lateness = loop.workLateness.valueAtPercentile(99);
      expect(lateness).toBeGreaterThan(0.5 * perOperation[0]!.response!.p99);
    },
  );

  test("a timer that fires late counts as generator lateness", async () => {
    const time = new VirtualTime(CLOCK_READ_NS);
    const recorder = createRecorder();
    const target = new FakeTarget(() => {
      time.spend(1000);
      return Outcome.ok;
    });
    const lateTimer = {
      microtask: (callback: () => void) => time.microtask(callback),
      nextTurn: (callback: () => void) => time.nextTurn(callback),
      after: (delayNs: number, callback: () => void) => time.after(delayNs + 3e6, callback),
    };
    const dispatch = new SharedQueue(new ConstantArrivals(0, 100), 4, 500);
    const clients = createCountingClients(4);
    const loop = new OpenLoop({
      clock: time,
      timer: lateTimer,
      target,
      recorder,
      clients,
      dispatch,
    });
    await time.runUntil(loop.run());
    expect(loop.lateness.valueAtPercentile(50)).toBeGreaterThan(1.7e6);
    expect(loop.lateness.valueAtPercentile(50)).toBeLessThan(1.9e6);
  });

  test("with a remote target, sleeps and then sends all due operations together", async () => {
    const time = new VirtualTime(CLOCK_READ_NS);
    const sentNs: number[] = [];
    const target = new FakeTarget(() => {
      sentNs.push(time.currentNs);
      return time.promiseAt(time.currentNs + BASE_NS, undefined);
    });
    target.isElsewhere = true;
    let ticks = 0;
    const timer = {
      microtask: (callback: () => void) => time.microtask(callback),
      nextTurn: (callback: () => void) => {
        ticks++;
        time.nextTurn(callback);
      },
      after: (delayNs: number, callback: () => void) =>
        time.after(Math.max(1e6, delayNs), callback),
    };
    const recorder = createRecorder();
    const clients = createCountingClients(64);
    const dispatch = new SharedQueue(new ConstantArrivals(0, 10_000), 64, 5000);
    const loop = new OpenLoop({ clock: time, timer, target, recorder, clients, dispatch });
    await time.runUntil(loop.run());
    expect(sentNs).toHaveLength(5000);
    expect(ticks).toBe(0);
    const bundles = sentNs.filter((at, i) => at - (sentNs[i - 1] ?? 0) > 1e5).length;
    expect(bundles).toBeLessThan(1100);
    // Response time starts when the operation was due, so it includes the timer's delay.
    const { response } = recorder.finish(time.now()).perOperation[0]!;
    expect(response!.p50).toBeGreaterThan(4e5);
    expect(response!.max).toBeLessThan(1.3e6);
    expect(loop.lateness.valueAtPercentile(50)).toBeGreaterThan(4e5);
    expect(loop.workLateness.valueAtPercentile(99)).toBeLessThan(1e5);
  });

  test("stop counts operations that were due but never sent as backlog", async () => {
    const queue = new SharedQueue(new ConstantArrivals(0, 1000), 1, Number.POSITIVE_INFINITY);
    const { time, recorder, loop } = setUp(
      queue,
      1,
      (t) => () => t.promiseAt(t.currentNs + 1e7, 0),
    );
    time.at(1e9, () => loop.stop());
    await time.runUntil(loop.run());
    const { operations } = recorder.finish(time.now());
    expect(operations).toBeGreaterThanOrEqual(99);
    expect(operations).toBeLessThanOrEqual(101);
    expect(operations + loop.backlog).toBe(1001);
  });

  test("with per-client schedules, a due operation waits for its own client", async () => {
    const sentBy: number[] = [];
    const schedules = new ClientSchedules([0, 5e5], 1000, [10, 10]);
    const { time, recorder, loop } = setUp(schedules, 2, (t) => (client) => {
      sentBy.push(client);
      // Client 0 is slow once, so its own operations queue up, while client 1 is unaffected.
      return t.promiseAt(t.currentNs + (sentBy.length === 1 ? 5e6 : 1000), 0);
    });
    await time.runUntil(loop.run());
    expect(sentBy.filter((client) => client === 0)).toHaveLength(10);
    expect(sentBy.slice(0, 5)).toEqual([0, 1, 1, 1, 1]);
    const { perOperation } = recorder.finish(time.now());
    expect(perOperation[0]!.response!.p50).toBeLessThan(4e6);
    expect(perOperation[0]!.response!.max).toBeGreaterThan(5e6);
  });
});

describe("ClientSchedules", () => {
  test("takes the earliest due operation first, whatever the order of release", () => {
    const startTimesNs = [5, 3, 9, 1, 7, 2, 8, 4, 6, 0];
    const schedules = new ClientSchedules(startTimesNs, 1e8, new Array(10).fill(3));
    const taken: number[] = [];
    while (schedules.dueNs() < Number.POSITIVE_INFINITY) {
      taken.push(schedules.dueNs());
      schedules.release(schedules.take());
    }
    // A period of 10 ns: the three rounds follow each other without a gap.
    expect(taken).toEqual(Array.from({ length: 30 }, (_, i) => i));
    expect(schedules.backlog(1000)).toBe(0);
  });

  test("skips busy clients until they are released", () => {
    const schedules = new ClientSchedules([0, 1, 2], 1e8, [2, 2, 2]);
    const first = schedules.take();
    expect(first).toBe(0);
    expect([schedules.take(), schedules.take()]).toEqual([1, 2]);
    expect(schedules.dueNs()).toBe(Number.POSITIVE_INFINITY);
    expect(schedules.backlog(11)).toBe(2);
    schedules.release(2);
    expect(schedules.dueNs()).toBe(12);
    schedules.release(0);
    expect(schedules.dueNs()).toBe(10);
  });
});
