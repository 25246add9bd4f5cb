// Bounds the number of events of a row: short events are merged, long ones are kept.
//
// Steps:
//  1. Time is divided into slots whose width in milliseconds is a power of two, so that merged
//     events can be merged again.
//  2. Events of one kind that begin in the same slot and last at most one slot become one event,
//     from the first start to the last end, with their count and their total time and bytes.
//  3. While there are still too many events, the slots are made twice as wide.
//
// Unfinished events are never merged.

import type { RowEvent } from "../model/result.ts";

/** Returns the milliseconds spent within an event, or undefined if it is unfinished. */
export function getEventBusyMs(event: RowEvent): number | undefined {
  if (event.busyMs !== undefined) return event.busyMs;
  return event.endMs === undefined ? undefined : event.endMs - event.startMs;
}

/**
 * Returns at most `countMax` events, sorted by start. The limit is exceeded only if nothing more
 * can be merged: one event per kind and all unfinished events always remain.
 */
export function mergeEvents(events: readonly RowEvent[], countMax: number): RowEvent[] {
  let merged = [...events].sort((a, b) => a.startMs - b.startMs);
  if (merged.length <= countMax) return merged;
  const first = merged[0]!.startMs;
  const last = Math.max(...merged.map((event) => event.endMs ?? event.startMs));
  const spanMs = last - first;
  let slotMs = 2 ** Math.ceil(Math.log2(Math.max(1, spanMs / countMax)));
  for (;;) {
    merged = mergeInSlots(merged, slotMs);
    // Slots this wide already merge everything, wherever their edges lie.
    if (merged.length <= countMax || slotMs > 4 * spanMs) return merged;
    slotMs *= 2;
  }
}

function mergeInSlots(events: readonly RowEvent[], slotMs: number): RowEvent[] {
  const kept: RowEvent[] = [];
  const slots = new Map<string, number>();
  for (const event of events) {
    const isShort = event.endMs !== undefined && event.endMs - event.startMs <= slotMs;
    const slot = `${event.kind} ${Math.floor(event.startMs / slotMs)}`;
    const index = isShort ? slots.get(slot) : undefined;
    if (index !== undefined) {
      kept[index] = mergePair(kept[index]!, event);
      continue;
    }
    if (isShort) slots.set(slot, kept.length);
    kept.push(event);
  }
  return kept;
}

/** Merges two events that have ended. */
function mergePair(a: RowEvent, b: RowEvent): RowEvent {
  const bytes = a.bytes === undefined && b.bytes === undefined ? undefined : sum(a.bytes, b.bytes);
  return {
    kind: a.kind,
    startMs: Math.min(a.startMs, b.startMs),
    endMs: Math.max(a.endMs!, b.endMs!),
    count: (a.count ?? 1) + (b.count ?? 1),
    busyMs: sum(getEventBusyMs(a), getEventBusyMs(b)),
    ...(a.detail !== undefined && a.detail === b.detail ? { detail: a.detail } : {}),
    ...(bytes === undefined ? {} : { bytes }),
  };
}

function sum(a: number | undefined, b: number | undefined): number {
  return (a ?? 0) + (b ?? 0);
}
