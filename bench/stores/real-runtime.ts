// The real clock, timers, files and random numbers for nodes and clients of a cluster.

import type { NodeId, NodeNetwork, NodeProbes, Runtime } from "../../cluster/runtime.ts";
import { type Clock, nodeFileSystem, wallClockMs } from "../../engines/storage/machine.ts";
import { Random } from "../../workloads/random.ts";
import type { Timer } from "../measure/timer.ts";
import { fineWallClock } from "./fine-wall-clock.ts";

/** Only the simulation uses probes and deliberately injected bugs. */
const NO_PROBES: NodeProbes = {
  buggify: () => false,
  mark: () => {},
  isPlanted: () => false,
};

export interface RealParts {
  readonly clock: Clock;
  readonly timer: Timer;
}

/** Number of random streams created by this process. */
let made = 0;

/**
 * Returns a unique random stream, independent of other calls, other processes and the workload's
 * seed. It is used to generate unique names.
 */
export function uniqueRandom(label: string): Random {
  return new Random(wallClockMs()).split(process.pid).split(++made).split(label);
}

/**
 * Creates a runtime with a unique random stream, which is required because clients draw their IDs
 * from it.
 */
export function realRuntime(nodeId: NodeId, network: NodeNetwork, parts: RealParts): Runtime {
  return { ...realWorld(nodeId, parts), network };
}

/** A runtime without a network, for callers that provide their own. */
export function realWorld(nodeId: NodeId, { clock, timer }: RealParts): Omit<Runtime, "network"> {
  return {
    nodeId,
    clock: { nowMs: () => clock.now() / 1e6, wallMs: fineWallClock(wallClockMs, clock) },
    timers: { after: (delayMs, callback) => timer.after(delayMs * 1e6, callback) },
    random: uniqueRandom(nodeId),
    files: nodeFileSystem,
    probes: NO_PROBES,
  };
}
