// A simulated clock and timers, for tests of individual components.

import type { NodeClock, NodeTimers } from "../../../cluster/runtime.ts";
import { Scheduler } from "../../../cluster/simulation/world/scheduler.ts";
import { Random } from "../../../workloads/random.ts";

export interface VirtualTime {
  readonly clock: NodeClock;
  readonly timers: NodeTimers;
  readonly scheduler: Scheduler;
  /** Advances the clock by the given time, and fires the timers that become due. */
  pass(ms: number): Promise<void>;
}

export function createVirtualTime(): VirtualTime {
  const scheduler = new Scheduler(new Random(1));
  return {
    scheduler,
    clock: { nowMs: () => scheduler.nowUs / 1000, wallMs: () => scheduler.nowUs / 1000 },
    timers: {
      after: (delayMs, callback) => {
        // The event kind "plain" means that the callback leaves no promises pending.
        const handle = scheduler.schedule(delayMs * 1000, callback, "plain");
        return () => scheduler.cancel(handle);
      },
    },
    pass: (ms) => scheduler.run(scheduler.nowUs + ms * 1000),
  };
}
