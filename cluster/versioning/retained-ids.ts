// Decides which request ids a set retains after their versions have been overwritten.
//
// A retry can turn one request into two events on different actors. A write that has seen only one
// of them must replace both, and only the request id shows that they belong together (dvv-set.ts).
// A set therefore retains the id of an event for as long as a second one may exist. A merge never
// removes ids on its own; only a write does, in these steps:
//  1. Keep each actor's newest `requestMemory` slots, and all slots down to its oldest live one.
//  2. Among the older slots, select those whose request may have a second event.
//  3. Slots must be contiguous. So the writing actor numbers its selected ids again, as events that
//     are superseded from the start, just below the new event. The ids in between can then go.
//  4. Other actors may never write again, for example after a crash. Their entries are cut below
//     their oldest selected id.

import { type Actor, compareActors, DvvEntry, isLive, type Version } from "./dvv-set.ts";

/** Returns those of the superseded versions whose request may have another event. */
export type SelectUnsettled = (superseded: readonly Version[]) => readonly Version[];

/** Fewer ids than this take too little space to be worth any work on the hot path. */
export const SPARE_IDS_MIN = 8;

/**
 * Drops the ids that the set no longer needs. The actor's newest event must not have left this
 * replica yet, because step 3 changes the number of that event.
 *
 * @param selectUnsettled by default, no request has another event
 */
export function dropSettledIds(
  entries: readonly DvvEntry[],
  actor: Actor,
  requestMemory: number,
  selectUnsettled?: SelectUnsettled,
): readonly DvvEntry[] {
  const countKept = (entry: DvvEntry): number => {
    const { slots } = entry;
    let length = slots.length;
    while (length > Math.max(1, requestMemory) && !isLive(slots[length - 1]!)) length--;
    const isOwn = compareActors(entry, actor) === 0;
    return isOwn || slots.length - length >= SPARE_IDS_MIN ? length : slots.length;
  };
  const older: Version[] = [];
  for (const entry of entries) {
    for (let i = countKept(entry); i < entry.slots.length; i++) older.push(entry.slots[i]!);
  }
  if (older.length === 0) return entries;
  const selected = selectUnsettled?.(older) ?? [];
  const unsettled = selected.length === 0 ? undefined : new Set(selected);
  return entries.map((entry) => {
    const { counter, slots } = entry;
    const length = countKept(entry);
    if (length === slots.length) return entry;
    if (unsettled === undefined) return new DvvEntry(entry, counter, slots.slice(0, length));
    if (compareActors(entry, actor) !== 0) {
      const end = Math.max(length, 1 + slots.findLastIndex((slot) => unsettled.has(slot)));
      return new DvvEntry(entry, counter, slots.slice(0, end));
    }
    const carried = slots.filter((slot) => unsettled.has(slot));
    const kept = [slots[0]!, ...carried, ...slots.slice(1, length)];
    return new DvvEntry(entry, counter + carried.length, kept);
  });
}
