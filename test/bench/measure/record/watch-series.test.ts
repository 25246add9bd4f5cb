import { describe, expect, test } from "vitest";
import { EventLog } from "../../../../bench/measure/record/watch-series.ts";
import type { EngineEvent } from "../../../../engines/engine.ts";
import { getEventBusyMs } from "../../../../reports/analysis/events.ts";
import { VirtualTime } from "../../virtual-time.ts";

const MS = 1e6;

function createBeginEvent(
  id: number,
  kind: EngineEvent["kind"] = "flush",
  detail?: string,
): EngineEvent {
  return { kind, phase: "begin", id, ...(detail === undefined ? {} : { detail }) };
}

function createEndEvent(
  id: number,
  bytes?: number,
  kind: EngineEvent["kind"] = "flush",
): EngineEvent {
  return { kind, phase: "end", id, ...(bytes === undefined ? {} : { bytes }) };
}

// A row is the measurement of one benchmark, from `beginRow` to `endRow`.
describe("EventLog", () => {
  function setUp() {
    const time = new VirtualTime(0);
    const log = new EventLog(time);
    const emit = log.listen();
    return { time, log, emit };
  }

  test("pairs begin and end events, with times relative to the start of the row", () => {
    const { time, log, emit } = setUp();
    time.spend(500 * MS);
    log.beginRow(time.now());
    time.spend(10 * MS);
    emit(createBeginEvent(1, "compaction", "2 files"));
    time.spend(5 * MS);
    emit(createBeginEvent(2));
    expect(log.open.map(({ kind }) => kind)).toEqual(["compaction", "flush"]);
    time.spend(1 * MS);
    emit(createEndEvent(2, 100));
    time.spend(4 * MS);
    emit({ ...createEndEvent(1, 7, "compaction"), detail: "2 files into 1" });
    expect(log.endRow()).toEqual({
      events: [
        { kind: "compaction", startMs: 10, endMs: 20, detail: "2 files into 1", bytes: 7 },
        { kind: "flush", startMs: 15, endMs: 16, bytes: 100 },
      ],
      dropped: 0,
    });
  });

  test("includes events that began before the row or were unfinished at its end", () => {
    const { time, log, emit } = setUp();
    emit(createBeginEvent(1));
    time.spend(30 * MS);
    log.beginRow(time.now());
    time.spend(5 * MS);
    emit(createEndEvent(1));
    emit(createBeginEvent(2, "merge", "segment 4"));
    time.spend(5 * MS);
    expect(log.endRow().events).toEqual([
      { kind: "flush", startMs: -30, endMs: 5 },
      { kind: "merge", startMs: 5, detail: "segment 4" },
    ]);
    log.beginRow(time.now());
    time.spend(2 * MS);
    emit(createEndEvent(2, undefined, "merge"));
    expect(log.endRow().events).toEqual([
      { kind: "merge", startMs: -5, endMs: 2, detail: "segment 4" },
    ]);
  });

  test("keeps no events from between rows", () => {
    const { time, log, emit } = setUp();
    log.beginRow(time.now());
    log.endRow();
    emit(createBeginEvent(1));
    emit(createEndEvent(1));
    log.beginRow(time.now());
    expect(log.endRow()).toEqual({ events: [], dropped: 0 });
  });

  test("ignores a replaced engine's listener, and discards its unfinished events", () => {
    const { time, log, emit } = setUp();
    log.beginRow(time.now());
    emit(createBeginEvent(1));
    const emitFromNewEngine = log.listen();
    expect(log.open).toEqual([]);
    emit(createEndEvent(1));
    emit(createBeginEvent(2, "snapshot"));
    emitFromNewEngine(createBeginEvent(1, "merge"));
    emitFromNewEngine(createEndEvent(1, 5, "merge"));
    const events = [{ kind: "merge", startMs: 0, endMs: 0, bytes: 5 }];
    expect(log.endRow()).toEqual({ events, dropped: 0 });
  });

  test("merges 100,000 events into a bounded number without losing any", () => {
    const { time, log, emit } = setUp();
    log.beginRow(time.now());
    for (let id = 0; id < 100_000; id++) {
      emit(createBeginEvent(id, "stall"));
      time.spend(0.1 * MS);
      emit(createEndEvent(id, 1, "stall"));
      time.spend(0.4 * MS);
    }
    expect(log.endedByKind).toEqual(new Map([["stall", 100_000]]));
    const { events, dropped } = log.endRow();
    expect(events.length).toBeLessThanOrEqual(1000);
    expect(events.length).toBeGreaterThan(200);
    expect(dropped).toBe(0);
    const sum = (read: (event: (typeof events)[number]) => number) =>
      events.reduce((total, event) => total + read(event), 0);
    expect(sum((event) => event.count ?? 1)).toBe(100_000);
    expect(sum((event) => event.bytes!)).toBe(100_000);
    expect(sum((event) => getEventBusyMs(event)!)).toBeCloseTo(10_000, 0);
  });

  test("drops and counts events that never end, so that memory stays bounded", () => {
    const { time, log, emit } = setUp();
    log.beginRow(time.now());
    for (let id = 0; id < 5000; id++) emit(createBeginEvent(id));
    const { events, dropped } = log.endRow();
    expect(events.length + dropped).toBe(5000);
    expect(events.length).toBeLessThanOrEqual(256);
  });

  test("drops and counts an end event that has no begin event", () => {
    const { time, log, emit } = setUp();
    log.beginRow(time.now());
    emit(createEndEvent(77));
    expect(log.endRow()).toEqual({ events: [], dropped: 1 });
  });
});
