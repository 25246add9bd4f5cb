// Draws the key of each operation. It is an LRU stack model (Mattson et al., 1970) with feedback:
//
//  1. Each depth bin has a credit: its share of the operations up to a horizon ahead, less the
//     accesses that it has had. The horizon allows bursts, such as a run over neighbours that were
//     all last read together. It stops at the last operation, so the final counts are the model's.
//  2. A bin deeper than the stack lends its credit to first accesses, as in a cache that fills.
//  3. A candidate is a key at a drawn depth, or a neighbour of a recent key. It is refused if its
//     bin has no credit, so key reuse takes precedence over everything else.
//  4. The first candidate whose neighbour class is within its quota is taken, or else the one
//     that exceeds it least.

import type { Random } from "../../../../workloads/random.ts";
import {
  AccessHistory,
  DEPTH_CLASSES,
  NEIGHBOUR_CLASSES,
  OFFSET_CLASSES,
  toDepthClass,
} from "./access.ts";
import type { TraceModel } from "./model.ts";
import { drawFraction, Quotas } from "./quotas.ts";

/** After this many tries, the best candidate so far is taken. */
const CANDIDATES_MAX = 6;
/** If this many tries find no candidate, any key of the drawn bin will do. */
const NEIGHBOUR_TRIES_MAX = 16;
const HORIZON_OPERATIONS_MAX = 8192;
/** Credits are renewed after this many operations. */
const ROUND_OPERATIONS = 64;
/** Once all keys are used, this share of them, the least recently used, stands in for new keys. */
const RECYCLED_SHARE = 1 / 8;
const GAP_STEPS_MAX = 256;
const NONE = -1;

export interface Accesses {
  /** The position of each operation's key in sorted order, below `keyCount`. */
  readonly keys: Uint32Array;
  readonly depthClasses: Uint8Array;
  readonly keyCount: number;
}

export function drawKeys(
  model: TraceModel,
  operations: number,
  keyCount: number,
  random: Random,
): Accesses {
  const keys = new Uint32Array(operations);
  const depthClasses = new Uint8Array(operations);
  const horizon = Math.min(HORIZON_OPERATIONS_MAX, Math.ceil(operations / 16));
  const drawer = new KeyDrawer(model, keyCount, horizon, random);
  for (let i = 0; i < operations; i++) {
    if (i % ROUND_OPERATIONS === 0)
      drawer.renewCredits(Math.min(operations, i + ROUND_OPERATIONS + horizon));
    keys[i] = drawer.next();
    depthClasses[i] = toDepthClass(drawer.history.stack.findDepth(keys[i]!));
    drawer.history.record(keys[i]!);
  }
  return { keys, depthClasses, keyCount };
}

class KeyDrawer {
  readonly history: AccessHistory;
  readonly #random: Random;
  readonly #keyCount: number;
  /** Bin 0 is for first accesses. Bin b has the depths from `#ends[b - 1]` to below `#ends[b]`. */
  readonly #ends: Uint32Array;
  readonly #depthClasses: Uint8Array;
  /** The bin of each depth + 1, as far as there are bins. */
  readonly #bins: Uint8Array;
  readonly #shares: Float64Array;
  readonly #counts: Float64Array;
  readonly #credits: Float64Array;
  /** The running sum of the positive credits at the start of the round. */
  readonly #creditSums: Float64Array;
  readonly #neighbours: Quotas;
  readonly #offsets: Quotas;
  /** The first `#unusedCount` entries include all keys that were never accessed. */
  readonly #unused: Uint32Array;
  #unusedCount: number;
  #dueOperations = 0;

  constructor(model: TraceModel, keyCount: number, horizon: number, random: Random) {
    this.history = new AccessHistory(keyCount);
    this.#random = random;
    this.#keyCount = keyCount;
    const ends = [0, ...model.reuse.map(([end]) => Math.min(end, keyCount))];
    const counts = [model.keys, ...model.reuse.map(([, count]) => count)];
    this.#ends = Uint32Array.from(ends);
    this.#depthClasses = Uint8Array.from(ends, (_, bin) => toDepthClass(ends[bin - 1] ?? -1));
    this.#bins = new Uint8Array(ends.at(-1)! + 1);
    for (let bin = 1; bin < ends.length; bin++)
      this.#bins.fill(bin, ends[bin - 1]! + 1, ends[bin]! + 1);
    this.#shares = Float64Array.from(counts, (count) => count / model.operations);
    this.#counts = new Float64Array(ends.length);
    this.#credits = new Float64Array(ends.length);
    this.#creditSums = new Float64Array(ends.length);
    this.#neighbours = new Quotas(model.neighbours, DEPTH_CLASSES, NEIGHBOUR_CLASSES, horizon);
    this.#offsets = new Quotas(model.offsets, NEIGHBOUR_CLASSES, OFFSET_CLASSES, horizon);
    this.#unused = new Uint32Array(keyCount).map((_, key) => key);
    this.#unusedCount = keyCount;
  }

  /** Steps 1 and 2. */
  renewCredits(dueOperations: number): void {
    const credits = this.#credits;
    const { size } = this.history.stack;
    this.#dueOperations = dueOperations;
    for (let bin = 0; bin < credits.length; bin++) {
      credits[bin] = this.#shares[bin]! * dueOperations - this.#counts[bin]!;
      if (bin === 0 || (this.#ends[bin - 1]! < size && this.#ends[bin]! <= size)) continue;
      credits[0]! += credits[bin]!;
      credits[bin] = 0;
    }
    let sum = 0;
    for (let bin = 0; bin < credits.length; bin++) {
      sum += Math.max(0, credits[bin]!);
      this.#creditSums[bin] = sum;
    }
  }

  /** Steps 3 and 4. The caller records the access in `history`. */
  next(): number {
    const { history } = this;
    let best = NONE;
    let bestBin = 0;
    let leastExcess = Number.POSITIVE_INFINITY;
    for (let tries = 0; tries < CANDIDATES_MAX || best === NONE; tries++) {
      let bin = this.#drawBin();
      const drawnClass = this.#neighbours.draw(this.#depthClasses[bin]!, this.#random);
      const isDirect = drawnClass === 0 || tries >= NEIGHBOUR_TRIES_MAX;
      const key = isDirect ? this.#drawInBin(bin) : this.#drawNeighbour(drawnClass);
      if (key === NONE) continue;
      if (!isDirect) bin = this.#findBinWithCredit(key);
      if (bin === NONE) continue;
      history.classify(key);
      const row = this.#depthClasses[bin]!;
      const excess = this.#neighbours.measureExcess(row, history.neighbourClass);
      if (excess >= leastExcess) continue;
      best = key;
      bestBin = bin;
      leastExcess = excess;
      if (excess === 0) break;
    }
    if (leastExcess > 0) history.classify(best);
    const row = this.#depthClasses[bestBin]!;
    this.#neighbours.count(row, history.neighbourClass);
    this.#offsets.count(history.neighbourClass, history.offsetClass);
    this.#counts[bestBin]!++;
    this.#credits[bestBin]!--;
    return best;
  }

  /** Draws a bin in proportion to its credit. */
  #drawBin(): number {
    const sums = this.#creditSums;
    const draw = drawFraction(this.#random) * sums[sums.length - 1]!;
    let low = 0;
    for (let high = sums.length - 1; low < high;) {
      const middle = (low + high) >>> 1;
      if (sums[middle]! > draw) high = middle;
      else low = middle + 1;
    }
    if (this.#credits[low]! > 0) return low;
    // The credits add up to the operations that remain until the horizon, so some bin has one.
    this.renewCredits(this.#dueOperations);
    return this.#drawBin();
  }

  #drawInBin(bin: number): number {
    const { stack } = this.history;
    if (bin === 0)
      return stack.size === this.#keyCount ? stack.findItem(stack.size - 1) : this.#drawUnused();
    const start = this.#ends[bin - 1]!;
    return stack.findItem(start + this.#random.nextBelow(this.#ends[bin]! - start));
  }

  #drawUnused(): number {
    const { stamps } = this.history.stack;
    for (;;) {
      const index = this.#random.nextBelow(this.#unusedCount);
      let key = this.#unused[index]!;
      if (stamps[key] !== 0) {
        this.#unused[index] = this.#unused[--this.#unusedCount]!;
        continue;
      }
      // Runs that always began in the middle of a gap would leave ever shorter gaps.
      const lowest = this.#random.nextInt32() < 0 ? key : Math.max(0, key - GAP_STEPS_MAX);
      while (key > lowest && stamps[key - 1] === 0) key--;
      return key;
    }
  }

  #drawNeighbour(neighbourClass: number): number {
    const { stack } = this.history;
    const width = 1 << (neighbourClass - 1);
    const depth = width - 1 + (this.#random.nextInt32() & (width - 1));
    if (depth >= stack.size) return NONE;
    const offsetClass = this.#offsets.draw(neighbourClass, this.#random);
    const farthest = 1 << (offsetClass >>> 1);
    const distance = farthest - (this.#random.nextInt32() & ((farthest - 1) >>> 1));
    const key = stack.findItem(depth) + (offsetClass & 1 ? -distance : distance);
    return key >= 0 && key < this.#keyCount ? key : NONE;
  }

  #findBinWithCredit(key: number): number {
    const { stack } = this.history;
    const depth = stack.findDepth(key);
    const bin = depth + 1 < this.#bins.length ? this.#bins[depth + 1]! : NONE;
    if (bin !== NONE && this.#credits[bin]! > 0) return bin;
    const isRecycled = stack.size === this.#keyCount && depth >= (1 - RECYCLED_SHARE) * stack.size;
    return isRecycled && this.#credits[0]! > 0 ? 0 : NONE;
  }
}
