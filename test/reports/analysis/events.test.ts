import { describe, expect, test } from "vitest";
import { getEventBusyMs, mergeEvents } from "../../../reports/analysis/events.ts";
import type { RowEvent } from "../../../reports/model/result.ts";
import { seededRandom } from "../fixture.ts";

const KINDS = ["flush", "compaction", "stall"];

/** Generates events: most are brief, a few are long, and some are unfinished. */
function generateEvents(seed: number, count: number): RowEvent[] {
  const random = seededRandom(seed);
  return Array.from({ length: count }, () => {
    const startMs = 60_000 * random();
    const durationMs = random() < 0.02 ? 5000 * random() : 10 * random();
    return {
      kind: KINDS[Math.floor(random() * KINDS.length)]!,
      startMs,
      ...(random() < 0.001 ? {} : { endMs: startMs + durationMs }),
      ...(random() < 0.5 ? { bytes: Math.floor(1000 * random()) } : {}),
    };
  });
}

function computeTotals(events: readonly RowEvent[], kind: string) {
  const ofKind = events.filter((event) => event.kind === kind);
  const sum = (read: (event: RowEvent) => number) =>
    ofKind.reduce((total, event) => total + read(event), 0);
  return {
    count: sum((event) => event.count ?? 1),
    bytes: sum((event) => event.bytes ?? 0),
    busyMs: Math.round(sum((event) => getEventBusyMs(event) ?? 0)),
    open: ofKind.filter((event) => event.endMs === undefined).length,
    first: Math.min(...ofKind.map((event) => event.startMs)),
    last: Math.max(...ofKind.map((event) => event.endMs ?? 0)),
  };
}

describe("merging events", () => {
  test.each([1, 2, 3, 4, 5])(
    "preserves the count, duration and bytes of each kind, seed %d",
    (seed) => {
      const events = generateEvents(seed, 5000);
      for (const countMax of [1000, 200, 40]) {
        const merged = mergeEvents(events, countMax);
        expect(merged.length).toBeLessThanOrEqual(countMax);
        for (const kind of KINDS)
          expect(computeTotals(merged, kind)).toEqual(computeTotals(events, kind));
        const startTimes = merged.map((event) => event.startMs);
        expect(startTimes).toEqual([...startTimes].sort((a, b) => a - b));
      }
    },
  );

  test("can be applied to events that are already merged", () => {
    const events = generateEvents(9, 5000);
    const twice = mergeEvents(mergeEvents(events, 500), 50);
    expect(twice.length).toBeLessThanOrEqual(50);
    for (const kind of KINDS)
      expect(computeTotals(twice, kind)).toEqual(computeTotals(events, kind));
  });

  test("combines short events, and leaves long events unchanged", () => {
    const long = { kind: "compaction", startMs: 100, endMs: 9000, detail: "all of it" };
    const short = Array.from({ length: 500 }, (_, i) => {
      return { kind: "compaction", startMs: i * 20, endMs: i * 20 + 1 };
    });
    const merged = mergeEvents([...short, long], 100);
    expect(merged).toContainEqual(long);
  });

  test("only sorts the events if their number is within the limit", () => {
    const events = [
      { kind: "flush", startMs: 5, endMs: 6, detail: "b" },
      { kind: "flush", startMs: 1, endMs: 2, detail: "a" },
    ];
    expect(mergeEvents(events, 2)).toEqual([events[1], events[0]]);
  });

  test("keeps a detail only if all merged events share it", () => {
    const createStall = (startMs: number, detail: string) => ({
      kind: "stall",
      startMs,
      endMs: startMs + 1,
      detail,
    });
    expect(mergeEvents([createStall(0, "debt"), createStall(1, "debt")], 1)[0]!.detail).toBe(
      "debt",
    );
    const differing = mergeEvents(
      [createStall(0, "debt"), createStall(1, "files"), createStall(2, "debt")],
      1,
    );
    expect(differing).toEqual([{ kind: "stall", startMs: 0, endMs: 3, count: 3, busyMs: 3 }]);
  });

  test("may exceed the limit if events are unfinished or all of different kinds", () => {
    const open = Array.from({ length: 30 }, (_, i) => ({ kind: "merge", startMs: i }));
    expect(mergeEvents(open, 10)).toHaveLength(30);
    const kinds = Array.from({ length: 30 }, (_, i) => {
      return { kind: `kind ${i}`, startMs: 0, endMs: 0 };
    });
    expect(mergeEvents(kinds, 10)).toHaveLength(30);
  });
});
