// Computes LRU stack distances (Mattson et al., 1970), from which the hit ratio of an LRU cache of
// any size follows. Models are checked against this, so it shares no code with their own stack.

/** The distance of the first access to an item. */
const FIRST_ACCESS = -1;

/**
 * Calls `visit` for each access with the number of other items accessed since the previous access
 * to the same item. An LRU cache of c items hits exactly if 0 <= distance < c.
 *
 * @param items the item of each access, each below `itemCount`
 */
export function forEachReuseDistance(
  items: Uint32Array,
  itemCount: number,
  visit: (distance: number, position: number) => void,
): void {
  // A Fenwick tree that counts, over 1-based positions, the latest access to each item.
  const tree = new Uint32Array(items.length + 1);
  const lastPositions = new Uint32Array(itemCount);
  let seenCount = 0;
  for (let position = 1; position <= items.length; position++) {
    const item = items[position - 1]!;
    const last = lastPositions[item]!;
    let olderCount = 0;
    for (let i = last; i > 0; i -= i & -i) olderCount += tree[i]!;
    visit(last === 0 ? FIRST_ACCESS : seenCount - olderCount, position - 1);
    if (last === 0) seenCount++;
    else for (let i = last; i < tree.length; i += i & -i) tree[i]!--;
    for (let i = position; i < tree.length; i += i & -i) tree[i]!++;
    lastPositions[item] = position;
  }
}
