// Times a fixed piece of work, to compare this machine with the one on which a profile was
// measured. Profiles store the result, so any change to the work makes them wrong.

import type { Clock } from "../../engines/storage/machine.ts";

/** A step is much shorter than a time slice, so most steps run without losing the core. */
const MESSAGES_PER_STEP = 500;
const STEPS = 3000;
const PROBE_NS_MAX = 1e9;

/**
 * Returns the median duration of a step, or undefined if the clock is too coarse to show it. Blocks
 * the thread for up to a second.
 */
export function probeProcessorUs(clock: Clock): number | undefined {
  const records = new Map<string, Uint8Array>();
  const durationsNs: number[] = [];
  const startNs = clock.now();
  let nowNs = startNs;
  while (durationsNs.length < STEPS && nowNs - startNs < PROBE_NS_MAX) {
    const fromNs = nowNs;
    handleMessages(records);
    nowNs = clock.now();
    if (nowNs === fromNs) return undefined;
    durationsNs.push(nowNs - fromNs);
  }
  return Math.ceil(durationsNs.sort((a, b) => a - b)[durationsNs.length >> 1]! / 1000);
}

/** Like a node, it allocates, copies bytes and looks up keys. */
function handleMessages(records: Map<string, Uint8Array>): void {
  for (let i = 0; i < MESSAGES_PER_STEP; i++) {
    const key = `user${(i * 7919) % 1000}`;
    const previous = records.get(key);
    const value = new Uint8Array(64);
    for (let at = 0; at < value.length; at++) value[at] = (previous?.[at] ?? at) + i;
    records.set(key, value);
  }
}
