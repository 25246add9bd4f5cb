// Compares and merges plain vector clocks, which count the events of each actor and hold no values.
// Both functions walk the two clocks in step, in ascending order of actors.

import { compareActors, type Order, toOrder, type VectorClock } from "./dvv-set.ts";

/**
 * Compares two clocks. They are concurrent if each has seen more events of some actor than the
 * other.
 */
export function compareClocks(a: VectorClock, b: VectorClock): Order {
  let isAhead = false;
  let isBehind = false;
  let i = 0;
  let k = 0;
  while (i < a.length || k < b.length) {
    const x = a[i];
    const y = b[k];
    const actorOrder = x === undefined ? 1 : y === undefined ? -1 : compareActors(x, y);
    const known = actorOrder <= 0 ? x!.counter : 0;
    const other = actorOrder >= 0 ? y!.counter : 0;
    if (known > other) isAhead = true;
    if (known < other) isBehind = true;
    if (actorOrder <= 0) i++;
    if (actorOrder >= 0) k++;
  }
  return toOrder(isAhead, isBehind);
}
