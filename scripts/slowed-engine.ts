// An engine with a known slowdown, which the regression gate must detect. RINGBENCH_SLOWDOWN=0.2
// makes gets and puts, and the time between them, 20% longer. With 0 there is no delay, but the
// clock is still read.

import type { Engine, EngineModule } from "../engines/engine.ts";
import { memoryModule } from "../engines/memory/memory.ts";
import { systemClock } from "../engines/storage/machine.ts";

/** A longer interval means that the process was preempted, so it is not stretched. */
const PREEMPTED_NS = 50_000;
/** Shorter delays are accumulated, since reading the clock would take longer than the delay. */
const DELAY_MIN_NS = 20_000;

export const engine: EngineModule = {
  ...memoryModule,
  name: "slowed",
  description: "the memory engine, slowed by the fraction in RINGBENCH_SLOWDOWN",
  open: async (options) =>
    wrapWithSlowdown(await memoryModule.open(options), parseSlowdown(process.env)),
};

function parseSlowdown({ RINGBENCH_SLOWDOWN = "0" }: NodeJS.ProcessEnv): number {
  const slowdown = Number(RINGBENCH_SLOWDOWN);
  if (slowdown >= 0) return slowdown;
  throw new RangeError(
    `RINGBENCH_SLOWDOWN must be a non-negative number such as 0.2, got ${RINGBENCH_SLOWDOWN}`,
  );
}

function wrapWithSlowdown(store: Engine, slowdown: number): Engine {
  let pendingDelayNs = 0;
  let endedNs = systemClock.now();
  /** Counts from the end of the previous call, which includes the time between two calls. */
  const stretch = (): void => {
    let nowNs = systemClock.now();
    const tookNs = nowNs - endedNs;
    if (tookNs < PREEMPTED_NS) pendingDelayNs += slowdown * tookNs;
    if (pendingDelayNs >= DELAY_MIN_NS) {
      const untilNs = nowNs + pendingDelayNs;
      while (nowNs < untilNs) nowNs = systemClock.now();
      pendingDelayNs = 0;
    }
    endedNs = nowNs;
  };
  const get: Engine["get"] = (key) => {
    const found = store.get(key);
    stretch();
    return found;
  };
  const put: Engine["put"] = (key, value) => {
    const done = store.put(key, value);
    stretch();
    return done;
  };
  return new Proxy(store, {
    get(target, name) {
      if (name === "get") return get;
      if (name === "put") return put;
      const value = Reflect.get(target, name, target) as unknown;
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}
