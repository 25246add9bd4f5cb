// Minimising a long non-linearizable history must keep exactly the operations that demonstrate the
// violation.

import { expect, test } from "vitest";
import type { HistoryEvent, HistoryFunction } from "../../../cluster/checking/history.ts";
import { checkLinearizability } from "../../../cluster/checking/linearizability.ts";
import { findMinimalViolation } from "../../../cluster/checking/shortest.ts";

class HistoryRecorder {
  readonly events: HistoryEvent[] = [];

  record(process: number, f: HistoryFunction, value?: string | null): void {
    const invocation = { process, f, key: "k", ...(f === "put" ? { value: value! } : {}) };
    this.#add({ ...invocation, type: "invoke" });
    this.#add({ ...invocation, type: "ok", ...(f === "get" ? { value: value! } : {}) });
  }

  #add(event: Omit<HistoryEvent, "index" | "time">): void {
    const index = this.events.length;
    this.events.push({ index, time: index, ...event });
  }
}

const describeMinimalViolation = (events: readonly HistoryEvent[]) =>
  findMinimalViolation(events).map(({ invoke, completion }) => `${invoke.f} ${completion?.value}`);

test("a stale read among 1,000 operations is reduced to two writes and that read", () => {
  const recorder = new HistoryRecorder();
  for (let i = 0; i < 250; i++) {
    recorder.record(1, "put", `w${i}`);
    recorder.record(2, "get", `w${i}`);
  }
  recorder.record(3, "get", "w100");
  for (let i = 250; i < 500; i++) {
    recorder.record(1, "put", `w${i}`);
    recorder.record(2, "get", `w${i}`);
  }
  const [first, second, read, ...rest] = describeMinimalViolation(recorder.events);
  expect([first, read, rest]).toEqual(["put w100", "get w100", []]);
  expect(second).toMatch(/^put w(1\d\d|2[0-4]\d)$/);
});

test("a vanished value is reduced to its write and the empty read", () => {
  const recorder = new HistoryRecorder();
  for (let i = 0; i < 20; i++) recorder.record(1, "get", null);
  recorder.record(1, "put", "w1");
  recorder.record(2, "get", null);
  expect(describeMinimalViolation(recorder.events)).toEqual(["put w1", "get null"]);
});

test("a deleted value that reappears is reduced to its write, the delete and the read", () => {
  const recorder = new HistoryRecorder();
  recorder.record(1, "put", "w1");
  recorder.record(1, "delete");
  recorder.record(2, "get", null);
  recorder.record(2, "get", "w1");
  expect(checkLinearizability(recorder.events, { model: "register" }).linearizable).toBe(false);
  expect(describeMinimalViolation(recorder.events)).toEqual([
    "put w1",
    "delete undefined",
    "get w1",
  ]);
});
