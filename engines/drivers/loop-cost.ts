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

export function summarizePairs(pairs: readonly LoopPair[]): LoopCost {
  const median = (read: (pair: LoopPair) => number) => {
    return pairs.map(read).sort((a, b) => a - b)[pairs.length >> 1]!;
  };
  // Other processes can disturb most pairs, but they only add time.
  const findFastest = (loop: keyof LoopPair) =>
    Math.min(...pairs.map((pair) => pair[loop].elapsedNs));
  return {
    nativeNs: median(({ native }) => native.cpuNs),
    addedNs: median(({ native, adapter }) => adapter.cpuNs - native.cpuNs),
    ratio: median(({ native, adapter }) => adapter.cpuNs / native.cpuNs),
    addedElapsedNs: findFastest("adapter") - findFastest("native"),
  };
}
