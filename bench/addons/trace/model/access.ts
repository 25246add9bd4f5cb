// Classifies an access by what preceded it. Fitting counts these classes, and generating reproduces
// the counts, so both use this file. A change here needs a new version of the model's format.
//
// Keys are numbered by their position in sorted order. The depth of a key is its reuse distance:
// the number of other keys accessed since its last access, or -1 before the first.
//
// Ranges are described by neighbours, not by fixed blocks: a store cuts its blocks at places that
// depend on the engine and on the size of values, and locality must survive any such cut.

import { RecencyStack } from "./recency-stack.ts";

/**
 * Keys form groups of 2^3, and are neighbours if their groups are at most 3 apart. That reaches 24
 * to 31 keys each way: about a block of 4 KiB of small records.
 */
const GROUP_BITS = 3;
const NEIGHBOUR_GROUPS = 3;
/** Depths are below 2^25, which exceeds the number of operations in a trace. */
const OCTAVES = 25;
export const DEPTH_CLASSES = 1 + Math.ceil(OCTAVES / 2);
export const NEIGHBOUR_CLASSES = 1 + OCTAVES;
export const OFFSET_CLASSES = 12;

/** Returns 0 for a first access, and then one class for every two octaves. */
export function toDepthClass(depth: number): number {
  return (33 - Math.clz32(depth + 1)) >>> 1;
}

/** The history of accesses to keys 0 to `keyCount` - 1, and the classes of the next access. */
export class AccessHistory {
  readonly stack: RecencyStack;
  /**
   * 0 if no neighbour was accessed after the key itself; otherwise the class c of the latest
   * neighbour, whose depth is from 2^(c - 1) - 1 to 2^c - 2.
   */
  neighbourClass = 0;
  /** Twice the logarithm of the distance from that neighbour, rounded up; plus 1 if downwards. */
  offsetClass = 0;
  /** The key of each group that was accessed last. */
  readonly #latestKeys: Uint32Array;

  constructor(keyCount: number) {
    this.stack = new RecencyStack(keyCount);
    const groupCount = Math.ceil(keyCount / 2 ** GROUP_BITS);
    this.#latestKeys = new Uint32Array(groupCount).map((_, group) => group << GROUP_BITS);
  }

  /** Sets the classes that an access to this key would have. */
  classify(key: number): void {
    const { stamps } = this.stack;
    const own = key >>> GROUP_BITS;
    const last = Math.min(this.#latestKeys.length - 1, own + NEIGHBOUR_GROUPS);
    let latest = key;
    let latestStamp = stamps[key]!;
    for (let group = Math.max(0, own - NEIGHBOUR_GROUPS); group <= last; group++) {
      const other = this.#latestKeys[group]!;
      const stamp = stamps[other]!;
      if (stamp <= latestStamp) continue;
      latest = other;
      latestStamp = stamp;
    }
    const isAlone = latest === key;
    this.neighbourClass = isAlone ? 0 : 32 - Math.clz32(this.stack.findDepth(latest) + 1);
    const octave = 32 - Math.clz32(Math.abs(key - latest) - 1);
    this.offsetClass = isAlone ? 0 : 2 * octave + (key < latest ? 1 : 0);
  }

  record(key: number): void {
    this.stack.touch(key);
    this.#latestKeys[key >>> GROUP_BITS] = key;
  }
}
