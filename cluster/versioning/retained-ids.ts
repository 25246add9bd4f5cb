// Decides which request ids a set retains after their versions have been overwritten.
//
// A retry can turn one request into two events on different actors. A write that has seen only one
// of them must replace both, and only the request id shows that they belong together (dvv-set.ts).
// Each actor therefore retains the id of its own event for as long as a second one may exist. A
// merge never shortens an entry, so the actor alone decides, each time it adds an event.
//
// Steps:
//  1. Keep the newest `requestMemory` slots, and all slots down to the oldest live one.
//  2. Among the older slots, select those whose request may have a second event.
//  3. Slots must be contiguous, so number the selected ids again, as events that are superseded
//     from the start, just below the new event. The ids in between can then go.

import { type Actor, compareActors, DvvEntry, isLive, type Version } from "./dvv-set.ts";

/** Returns those of the superseded versions whose request may have another event. */
export type SelectUnsettled = (superseded: readonly Version[]) => readonly Version[];

/**
 * Drops the ids that the actor no longer needs. Its newest event must not have left this replica
 * yet, because step 3 changes the number of that event.
 *
 * @param selectUnsettled by default, no request has another event
 */
export function dropSettledIds(
  entries: readonly DvvEntry[],
  actor: Actor,
  requestMemory: number,
  selectUnsettled?: SelectUnsettled,
): readonly DvvEntry[] {
  const at = entries.findIndex((entry) => compareActors(entry, actor) === 0);
  const { counter, slots } = entries[at]!;
  let length = slots.length;
  while (length > Math.max(1, requestMemory) && !isLive(slots[length - 1]!)) length--;
  if (length === slots.length) return entries;
  const unsettled = selectUnsettled?.(slots.slice(length)) ?? [];
  const kept =
    unsettled.length === 0
      ? slots.slice(0, length)
      : [slots[0]!, ...unsettled, ...slots.slice(1, length)];
  return entries.with(at, new DvvEntry(actor, counter + unsettled.length, kept));
}
