// Estimates the adapter's cost from pairs of a native loop and the adapter's loop (overhead.ts).

export interface LoopCost {
  readonly nativeNs: number;
  /** The time that the adapter adds; noise can make it negative. */
  readonly addedNs: number;
  readonly ratio: number;
  /** Like `addedNs` in elapsed time, which is less if the adapter also costs other threads time. */
  readonly addedElapsedNs: number;
}

export type LoopPair = Record<
  "native" | "adapter",
  { readonly cpuNs: number; readonly elapsedNs: number }
>;

function findMedian(pairs: readonly LoopPair[], read: (pair: LoopPair) => number): number {
  return pairs.map(read).sort((a, b) => a - b)[pairs.length >> 1]!;
}

export function summarizePairs(pairs: readonly LoopPair[]): LoopCost {
  // Other processes can disturb most pairs, but they only add time. Loops are compared only within
  // a pair, since the speed of a shared processor changes by more than the adapter costs.
  const sumElapsedNs = ({ native, adapter }: LoopPair) => native.elapsedNs + adapter.elapsedNs;
  const fastest = pairs.toSorted((a, b) => sumElapsedNs(a) - sumElapsedNs(b)).slice(0, 3);
  return {
    nativeNs: findMedian(pairs, ({ native }) => native.cpuNs),
    addedNs: findMedian(pairs, ({ native, adapter }) => adapter.cpuNs - native.cpuNs),
    ratio: findMedian(pairs, ({ native, adapter }) => adapter.cpuNs / native.cpuNs),
    addedElapsedNs: findMedian(
      fastest,
      ({ native, adapter }) => adapter.elapsedNs - native.elapsedNs,
    ),
  };
}
