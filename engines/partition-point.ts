// Binary search. Hot paths spell it out instead, because the callback would slow them down.

/**
 * Returns the number of leading items for which `isBefore` holds. It must hold for no later item.
 */
export function findPartitionPoint<T>(items: ArrayLike<T>, isBefore: (item: T) => boolean): number {
  let low = 0;
  let high = items.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(items[middle]!)) low = middle + 1;
    else high = middle;
  }
  return low;
}
