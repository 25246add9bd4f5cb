// Goal: a size-limited history log keeps all operations of a subset of the keys, and checks them
// correctly.

import { expect, test } from "vitest";
import { HistoryLog } from "../../../bench/staleness/history-log.ts";
import { checkRegisterHistory } from "../../../bench/staleness/registers.ts";
import { checkLinearizability } from "../../../cluster/checking/linearizability.ts";

const createKey = (i: number) => new TextEncoder().encode(`user${i}`);

function fill(log: HistoryLog, keys: number, staleKey?: number): void {
  for (let write = 1; write <= 20 * keys; write++) {
    const key = createKey(write % keys);
    log.write(0, key, write);
    // Another client reads concurrently, and sees either this write or the previous one.
    log.read(1, key);
    log.recordSuccess(0);
    const before = write <= keys ? [] : [write - keys];
    log.recordSuccess(1, write % 2 === 0 ? [write] : before);
    log.read(2, key);
    const isStale = write % keys === staleKey && write > 19 * keys;
    log.recordSuccess(2, [isStale ? write - keys : write]);
  }
}

function createLog(eventsMax?: number): HistoryLog {
  let now = 0;
  return new HistoryLog({ now: () => (now += 1000) }, eventsMax);
}

test("below its size limit, a log keeps every event", () => {
  const log = createLog();
  fill(log, 10);
  expect(log.events).toHaveLength(10 * 20 * 6);
  expect(log.events.every(({ index }, at) => index === at)).toBe(true);
  expect(checkRegisterHistory(log)).toEqual({ verdict: true, operations: 600, keys: 10 });
});

test("above its size limit, a log drops entire keys and keeps the rest complete", () => {
  const log = createLog(2000);
  fill(log, 100);
  expect(log.events.length).toBeGreaterThan(200);
  expect(log.events.length).toBeLessThanOrEqual(2000);
  const byKey = Map.groupBy(log.events, ({ key }) => key);
  expect(new Set([...byKey.values()].map(({ length }) => length))).toEqual(new Set([20 * 6]));
  expect(checkLinearizability(log.events, { model: "register" }).linearizable).toBe(true);
});

test("the history of a single key is checked up to the size limit", () => {
  const log = createLog(1000);
  fill(log, 1);
  for (let write = 21; write < 1000; write++) {
    log.write(0, createKey(0), write);
    log.recordSuccess(0);
    log.read(1, createKey(0));
    log.recordSuccess(1, [write === 100 ? 1 : write]);
  }
  expect(log.events).toHaveLength(1000);
  expect(checkRegisterHistory(log)).toMatchObject({ verdict: false, keys: 1 });
});

test("binary keys remain distinct", () => {
  const log = createLog();
  for (const [i, key] of [[0, 200], [0, 201], [0xef, 0xbb, 0xbf], []].entries()) {
    log.write(0, Uint8Array.from(key), i + 1);
    log.recordSuccess(0);
  }
  const keys = log.events.filter(({ type }) => type === "ok").map(({ key }) => key);
  expect(keys).toEqual(["0x00c8", "0x00c9", "\ufeff", ""]);
});

test("a stale read is shown with the two writes that prove it stale", () => {
  const log = createLog();
  fill(log, 10, 3);
  const { verdict, example } = checkRegisterHistory(log);
  expect(verdict).toBe(false);
  expect(example).toEqual([
    expect.stringMatching(/^0\.\d{6} s to 0\.\d{6} s: client 0 writes w183 to user3$/),
    expect.stringMatching(/client 0 writes w193 to user3$/),
    expect.stringMatching(/client 2 reads w183 from user3$/),
  ]);
});

test("after an unknown outcome, a client gets a new process number, as in Jepsen", () => {
  const log = createLog();
  log.write(0, createKey(1), 1);
  log.recordUnknownOutcome(0, "no answer");
  log.read(0, createKey(1));
  log.recordSuccess(0, [1]);
  expect(log.events.map(({ process, type }) => `${process} ${type}`)).toEqual([
    "0 invoke",
    "0 info",
    "1 invoke",
    "1 ok",
  ]);
});
