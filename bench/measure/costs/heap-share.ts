// Estimates how much of a process's anonymous memory belongs to its JavaScript heap.
//
// When V8 shrinks its heap, it keeps the pages in a pool for a while (`--memory-pool-timeout`),
// and no statistic counts them. So the estimate falls only as far as the process's memory does.

export class HeapShare {
  #bytes = 0;
  #anonymousBytes = 0;

  /** @param heapBytes the size that V8 reports */
  update(heapBytes: number, anonymousBytes: number): number {
    const releasedBytes = Math.max(0, this.#anonymousBytes - anonymousBytes);
    this.#bytes = Math.max(heapBytes, this.#bytes - releasedBytes);
    this.#anonymousBytes = anonymousBytes;
    return this.#bytes;
  }
}
