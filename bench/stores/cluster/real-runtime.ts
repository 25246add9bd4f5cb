// The real clock, timers, files and random numbers for nodes and clients of a cluster.

import type { NodeId, NodeNetwork, NodeProbes, Runtime } from "../../../cluster/runtime.ts";
import { type Clock, nodeFileSystem, wallClockMs } from "../../../engines/storage/machine.ts";
import { Random } from "../../../workloads/random.ts";
import type { Timer } from "../../measure/time/timer.ts";
import { createFineWallClock } from "./fine-wall-clock.ts";

/**
 * No-op versions of the simulation's hooks: `buggify` enables rare code paths, `mark` counts that a
 * code path was reached, and `isPlanted` enables a deliberately injected bug.
 */
const NO_PROBES: NodeProbes = {
  buggify: () => false,
  mark: () => {},
  isPlanted: () => false,
};

export interface RealRuntimeDeps {
  readonly clock: Clock;
  readonly timer: Timer;
}

/** Number of random streams created by this process. */
let streamCount = 0;

/**
 * Returns a unique random stream, independent of other calls, other processes and the workload's
 * seed. It is used to generate unique names.
 */
export function createUniqueRandom(label: string): Random {
  return new Random(wallClockMs()).split(process.pid).split(++streamCount).split(label);
}

/**
 * Creates a runtime with a unique random stream, which is required because clients draw their IDs
 * from it.
 */
export function createRealRuntime(
  nodeId: NodeId,
  network: NodeNetwork,
  deps: RealRuntimeDeps,
): Runtime {
  return { ...createRuntimeWithoutNetwork(nodeId, deps), network };
}

/** The runtime of a gRPC client. `turns` schedules callbacks in the event loop. */
export function createClientRuntime(name: string, deps: RealRuntimeDeps) {
  return { ...createRuntimeWithoutNetwork(name, deps), turns: deps.timer };
}

/** A runtime without a network, for callers that provide their own. */
export function createRuntimeWithoutNetwork(
  nodeId: NodeId,
  { clock, timer }: RealRuntimeDeps,
): Omit<Runtime, "network"> {
  return {
    nodeId,
    clock: { nowMs: () => clock.now() / 1e6, wallMs: createFineWallClock(wallClockMs, clock) },
    timers: { after: (delayMs, callback) => timer.after(delayMs * 1e6, callback) },
    nextTurn: (callback) => timer.nextTurn(callback),
    random: createUniqueRandom(nodeId),
    files: nodeFileSystem,
    probes: NO_PROBES,
  };
}
