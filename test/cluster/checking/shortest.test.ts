// Minimising a long non-linearizable history must keep exactly the operations that demonstrate the
// violation.

import { expect, test } from "vitest";
import type { HistoryEvent, HistoryFunction } from "../../../cluster/checking/history.ts";
import { checkLinearizability } from "../../../cluster/checking/linearizability.ts";
import { findMinimalViolation } from "../../../cluster/checking/shortest.ts";

class Register {
  readonly events: HistoryEvent[] = [];

  run(process: number, f: HistoryFunction, value?: string | null): void {
    const asked = { process, f, key: "k", ...(f === "put" ? { value: value! } : {}) };
    this.#add({ ...asked, type: "invoke" });
    this.#add({ ...asked, type: "ok", ...(f === "get" ? { value: value! } : {}) });
  }

  #add(event: Omit<HistoryEvent, "index" | "time">): void {
    const index = this.events.length;
    this.events.push({ index, time: index, ...event });
  }
}

const told = (events: readonly HistoryEvent[]) =>
  findMinimalViolation(events).map(({ invoke, completion }) => `${invoke.f} ${completion?.value}`);

test("a stale read among 1,000 operations is reduced to two writes and that read", () => {
  const register = new Register();
  for (let i = 0; i < 250; i++) {
    register.run(1, "put", `w${i}`);
    register.run(2, "get", `w${i}`);
  }
  register.run(3, "get", "w100");
  for (let i = 250; i < 500; i++) {
    register.run(1, "put", `w${i}`);
    register.run(2, "get", `w${i}`);
  }
  const [first, second, read, ...rest] = told(register.events);
  expect([first, read, rest]).toEqual(["put w100", "get w100", []]);
  expect(second).toMatch(/^put w(1\d\d|2[0-4]\d)$/);
});

test("a vanished value is reduced to its write and the empty read", () => {
  const register = new Register();
  for (let i = 0; i < 20; i++) register.run(1, "get", null);
  register.run(1, "put", "w1");
  register.run(2, "get", null);
  expect(told(register.events)).toEqual(["put w1", "get null"]);
});

test("a deleted value that reappears is reduced to its write, the delete and the read", () => {
  const register = new Register();
  register.run(1, "put", "w1");
  register.run(1, "delete");
  register.run(2, "get", null);
  register.run(2, "get", "w1");
  expect(checkLinearizability(register.events, { model: "register" }).linearizable).toBe(false);
  expect(told(register.events)).toEqual(["put w1", "delete undefined", "get w1"]);
});
