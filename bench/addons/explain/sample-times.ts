// Divides the CPU time of a thread among its stacks.
//
// V8 samples by wall time, and the system reports only a thread's total CPU time. The two are
// reconciled by how likely a sample is to be CPU time:
//  1. A sample of JavaScript is, for one sampling interval.
//  2. A sample of a native call is, as far as CPU time is left.
//  3. Syncs, and the time by which a sample is late, share the rest. A sample is late if its thread
//     or the sampler had no core, or if a system call delayed the sampler's signal.
//  4. Idle time and Atomics.wait come last.

import {
  type ProfileNode,
  SAMPLING_INTERVAL_US,
  SYNC_CALL,
  type ThreadProfile,
} from "./cpu-profile.ts";

/**
 * Interrupts and brief preemptions take this much of the wall time of running code at most. Only a
 * larger lack of CPU time is blamed on native calls.
 */
const INTERRUPTED_SHARE_MAX = 0.1;

export interface NodeTime {
  readonly cpuNs: number;
  /** The time without CPU use in a native call or in Atomics.wait. */
  readonly blockedNs: number;
}

export interface ThreadTimes {
  readonly byNode: ReadonlyMap<number, NodeTime>;
  /** CPU time outside the sampled stacks, such as the event loop's system calls. */
  readonly loopNs: number;
  readonly idleNs: number;
  /** The time in which JavaScript was on the stack, but the thread had no core. */
  readonly preemptedNs: number;
}

/** The wall time of samples, in the classes of the list above. */
interface WallTime {
  scriptNs: number;
  nativeNs: number;
  /** Syncs, and late samples of native calls. */
  slowNativeNs: number;
  lateScriptNs: number;
  waitNs: number;
  idleNs: number;
}

function createWallTime(): WallTime {
  return { scriptNs: 0, nativeNs: 0, slowNativeNs: 0, lateScriptNs: 0, waitNs: 0, idleNs: 0 };
}

export function divideThreadTime(
  thread: ThreadProfile,
  isNativeCall: (node: ProfileNode) => boolean,
): ThreadTimes {
  const walls = classifySamples(thread, isNativeCall);
  const total = createWallTime();
  for (const wall of walls.values()) {
    for (const key of Object.keys(total) as (keyof WallTime)[]) total[key] += wall[key];
  }
  const busyNs = total.scriptNs + total.nativeNs;
  let leftNs = thread.cpuNs ?? busyNs;
  /** Assigns CPU time to the given wall time, and returns the share of it that was covered. */
  const cover = (wallNs: number, shareMax = 1): number => {
    const share = wallNs > 0 ? Math.min(shareMax, leftNs / wallNs) : 0;
    leftNs = Math.max(0, leftNs - share * wallNs);
    return share;
  };
  const runningShare = Math.min(1, Math.max(1 - INTERRUPTED_SHARE_MAX, leftNs / (busyNs || 1)));
  const scriptShare = cover(total.scriptNs, runningShare);
  const nativeShare = cover(total.nativeNs);
  const lateShare = cover(total.slowNativeNs + total.lateScriptNs);
  // Which function ran while a sample was late is unknown, so all get a proportional part.
  const scriptFactor = scriptShare + (lateShare * total.lateScriptNs) / (total.scriptNs || 1);
  const byNode = new Map<number, NodeTime>();
  for (const [id, wall] of walls) {
    const nativeCpuNs = wall.nativeNs * nativeShare + wall.slowNativeNs * lateShare;
    const interruptedNs = wall.nativeNs * (1 - Math.max(runningShare, nativeShare));
    const offCoreNs = wall.nativeNs + wall.slowNativeNs - nativeCpuNs - interruptedNs;
    byNode.set(id, {
      cpuNs: wall.scriptNs * scriptFactor + nativeCpuNs,
      blockedNs: Math.max(0, offCoreNs) + wall.waitNs,
    });
  }
  const preemptedNs =
    total.scriptNs * (1 - scriptShare) +
    total.lateScriptNs * (1 - lateShare) +
    total.nativeNs * (1 - Math.max(runningShare, nativeShare));
  return { byNode, loopNs: leftNs, idleNs: Math.max(0, total.idleNs - leftNs), preemptedNs };
}

function classifySamples(
  { profile, waitShares }: ThreadProfile,
  isNativeCall: (node: ProfileNode) => boolean,
): Map<number, WallTime> {
  // The sampler sleeps a little longer than it is asked to.
  const medianUs = Float64Array.from(profile.timeDeltas).sort()[profile.timeDeltas.length >> 1];
  const intervalUs = Math.min(medianUs ?? 0, 2 * SAMPLING_INTERVAL_US);
  const sums = new Map<number, { onTimeNs: number; lateNs: number }>();
  for (const [index, id] of profile.samples.entries()) {
    const deltaUs = profile.timeDeltas[index] ?? 0;
    const sum = sums.get(id) ?? { onTimeNs: 0, lateNs: 0 };
    sum.onTimeNs += Math.min(deltaUs, intervalUs) * 1e3;
    sum.lateNs += Math.max(0, deltaUs - intervalUs) * 1e3;
    sums.set(id, sum);
  }
  const walls = new Map<number, WallTime>();
  for (const node of profile.nodes) {
    const sum = sums.get(node.id);
    if (sum === undefined) continue;
    const { onTimeNs, lateNs } = sum;
    const { functionName, url } = node.callFrame;
    const wall = createWallTime();
    if (url === "" && functionName === "(idle)") wall.idleNs = onTimeNs + lateNs;
    else if (url === "" && SYNC_CALL.test(functionName)) wall.slowNativeNs = onTimeNs + lateNs;
    else if (isNativeCall(node)) [wall.nativeNs, wall.slowNativeNs] = [onTimeNs, lateNs];
    else {
      const waitShare = waitShares[node.id] ?? 0;
      wall.waitNs = (onTimeNs + lateNs) * waitShare;
      wall.scriptNs = onTimeNs * (1 - waitShare);
      wall.lateScriptNs = lateNs * (1 - waitShare);
    }
    walls.set(node.id, wall);
  }
  return walls;
}
