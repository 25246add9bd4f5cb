// Tests the staleness oracle with scripted reads and writes, for stores that hold one value per key
// and stores that keep siblings. Among its counts, `ownWritesMissed` are violations of
// read-your-writes, `readsGoneBack` violations of monotonic reads, and `writesMissed` the writes
// that some read failed to see. `gone` counts the acknowledged writes that the store itself lost,
// and `goneEarlier` those lost before the measurement. Events use Jepsen's fields `process`, `type`
// and `f`.

import { describe, expect, test } from "vitest";
import { HistoryLog } from "../../../bench/staleness/history-log.ts";
import { StalenessOracle } from "../../../bench/staleness/oracle.ts";

const KEY = new TextEncoder().encode("key");
const VALUE = new Uint8Array(20);
const ANN = 0;
const BOB = 1;
const CAT = 2;

function setUp(keepsSiblings = false, centres?: readonly string[]) {
  const clock = { nowMs: 0, now: () => clock.nowMs * 1e6 };
  const oracle = new StalenessOracle(clock, keepsSiblings, centres);
  /**
   * Reads the values `after` and then writes, or writes blindly if `after` is absent. Returns the
   * stored value.
   */
  const write = (client: number, after?: readonly Uint8Array[]): Uint8Array => {
    let seen: ReturnType<typeof oracle.endRead> | undefined;
    if (after !== undefined) {
      oracle.beginRead(client, 1, KEY);
      seen = oracle.endRead(client, after);
    }
    const value = oracle.beginWrite(client, 1, KEY, VALUE, seen)!;
    clock.nowMs += 1;
    oracle.endWrite(client);
    return value;
  };
  const read = (client: number, ...values: readonly Uint8Array[]): void => {
    oracle.beginRead(client, 1, KEY);
    clock.nowMs += 1;
    oracle.endRead(client, values);
  };
  return { clock, oracle, write, read };
}

test("a sibling that was never replaced is still expected after many writes", () => {
  const { oracle, write, read } = setUp(true);
  const values = Array.from({ length: 200 }, () => write(ANN));
  read(BOB, ...values);
  expect(oracle.computeStaleness()).toMatchObject({ reads: 1, staleReads: 0 });
  read(BOB, ...values.slice(1));
  expect(oracle.computeStaleness()).toMatchObject({ reads: 2, staleReads: 1 });
});

test("a rejected write is not expected, and its client keeps its process number", () => {
  const { clock, oracle, write, read } = setUp();
  oracle.history = new HistoryLog(clock);
  const first = write(ANN);
  oracle.beginWrite(BOB, 1, KEY, VALUE, []);
  oracle.endRejectedWrite(BOB);
  read(BOB, first);
  expect(oracle.computeStaleness()).toMatchObject({
    reads: 1,
    staleReads: 0,
    writes: 1,
    lostUpdates: 0,
  });
  const events = oracle.history.events.map(({ type, f, process }) => `${process} ${type} ${f}`);
  expect(events.slice(2)).toEqual(["1 invoke put", "1 fail put", "1 invoke get", "1 ok get"]);
});

test("stale reads are counted per reader's data centre, after the warm-up", () => {
  const { oracle, write, read } = setUp(false, ["eu", "us"]);
  const first = write(ANN);
  read(BOB, first);
  oracle.reset();
  const second = write(ANN);
  read(ANN, second);
  read(BOB, first);
  read(CAT, second);
  expect(oracle.computeStaleness()).toMatchObject({
    reads: 3,
    staleReads: 1,
    centres: { eu: { reads: 2, staleReads: 0 }, us: { reads: 1, staleReads: 1 } },
  });
  expect(setUp().oracle.computeStaleness()).not.toHaveProperty("centres");
});

describe("with a store that holds one value per key", () => {
  test("a read of an overwritten value is stale, with its lag in versions and time", () => {
    const { clock, oracle, write, read } = setUp();
    const first = write(ANN);
    const second = write(ANN);
    write(BOB);
    clock.nowMs += 10;
    read(BOB, first);
    read(ANN, second);
    expect(oracle.computeStaleness()).toMatchObject({
      reads: 2,
      staleReads: 2,
      versionsBehindMax: 2,
      writes: 3,
      writesMissed: 2,
      ownWritesMissed: 1,
      readsGoneBack: 0,
      lostUpdates: 0,
    });
    expect(oracle.computeStaleness().behindMs!.max).toBeCloseTo(11, 1);
  });

  test("a read need not see a write that was unacknowledged when the read began", () => {
    const { oracle, write, read } = setUp();
    const first = write(ANN);
    oracle.beginRead(BOB, 1, KEY);
    write(ANN);
    oracle.endRead(BOB, [first]);
    oracle.beginWrite(ANN, 1, KEY, VALUE, undefined);
    oracle.fail(ANN, "late");
    expect(oracle.computeStaleness().staleReads).toBe(0);
    read(BOB, first);
    expect(oracle.computeStaleness()).toMatchObject({ staleReads: 1, readsGoneBack: 0 });
  });

  test("a read that returns a value from before the run, or nothing, is stale", () => {
    const { oracle, write, read } = setUp();
    read(ANN, VALUE);
    write(ANN);
    read(ANN, VALUE);
    read(ANN);
    expect(oracle.computeStaleness()).toMatchObject({
      reads: 3,
      staleReads: 2,
      ownWritesMissed: 2,
    });
  });

  test("an empty read after a delete is fresh, and the deleted value is stale", () => {
    const { oracle, write, read } = setUp();
    const value = write(ANN);
    oracle.beginWrite(BOB, 1, KEY, undefined, undefined);
    oracle.endWrite(BOB);
    read(ANN);
    expect(oracle.computeStaleness().staleReads).toBe(0);
    read(ANN, value);
    expect(oracle.computeStaleness()).toMatchObject({ staleReads: 1, readsGoneBack: 1 });
  });

  test("one of two concurrent read-modify-writes is a lost update", () => {
    const { oracle, write } = setUp();
    const first = write(ANN);
    for (const client of [ANN, BOB]) oracle.beginRead(client, 1, KEY);
    const [seen, seenToo] = [ANN, BOB].map((client) => oracle.endRead(client, [first]));
    oracle.beginWrite(ANN, 1, KEY, VALUE, seen);
    const last = oracle.beginWrite(BOB, 1, KEY, VALUE, seenToo)!;
    oracle.endWrite(ANN);
    oracle.endWrite(BOB);
    for (const writes of oracle.listWrittenKeys()) oracle.checkFinalValues(writes, [last]);
    expect(oracle.computeStaleness().lostUpdates).toBe(1);
  });

  test("an update that no replica has at the end is lost", () => {
    const { oracle, write } = setUp();
    const first = write(ANN);
    write(ANN, [first]);
    for (const writes of oracle.listWrittenKeys()) oracle.checkFinalValues(writes, [first]);
    expect(oracle.computeStaleness()).toMatchObject({ lostUpdates: 1, gone: 1 });
    expect(oracle.computeStaleness().goneExample).toEqual([
      expect.stringMatching(/^0\.002 s: the write of key by client 0 is acknowledged$/),
      "at the end: key has the value of an earlier write",
    ]);
  });

  test("a write with an unknown outcome is remembered after many more failed writes", () => {
    const { oracle, write } = setUp();
    write(ANN);
    const unanswered = oracle.beginWrite(BOB, 1, KEY, VALUE, undefined)!;
    oracle.fail(BOB, "no answer");
    for (let i = 0; i < 200; i++) {
      oracle.beginWrite(CAT, 1, KEY, VALUE, undefined);
      oracle.fail(CAT, "no connection");
    }
    for (const writes of oracle.listWrittenKeys()) oracle.checkFinalValues(writes, [unanswered]);
    expect(oracle.computeStaleness()).toMatchObject({ lostUpdates: 0, gone: 0 });
  });

  test("a delete with an unknown outcome can explain a missing value", () => {
    const { oracle, write, read } = setUp();
    const value = write(ANN);
    oracle.beginWrite(BOB, 1, KEY, undefined, undefined);
    oracle.fail(BOB, "no answer");
    read(CAT);
    for (const writes of oracle.listWrittenKeys()) oracle.checkFinalValues(writes, []);
    expect(oracle.computeStaleness()).toMatchObject({ staleReads: 0, lostUpdates: 0, gone: 0 });
    read(CAT, value);
    expect(oracle.computeStaleness()).toMatchObject({ staleReads: 0, readsGoneBack: 1 });
  });

  test("a slow operation is not stale, however many writes complete during it", () => {
    const { oracle, write, read } = setUp();
    const first = write(ANN);
    const slow = oracle.beginWrite(BOB, 1, KEY, VALUE, undefined)!;
    oracle.beginRead(CAT, 1, KEY);
    for (let i = 0; i < 200; i++) write(ANN);
    oracle.endRead(CAT, [first]);
    read(CAT, slow);
    oracle.endWrite(BOB);
    expect(oracle.computeStaleness()).toMatchObject({ reads: 2, staleReads: 0 });
    read(CAT, first);
    expect(oracle.computeStaleness()).toMatchObject({ reads: 3, staleReads: 1 });
  });

  test("an update is not lost if the update it read is acknowledged after it", () => {
    const { oracle, write } = setUp();
    const first = write(ANN);
    oracle.beginRead(ANN, 1, KEY);
    const early = oracle.beginWrite(ANN, 1, KEY, VALUE, oracle.endRead(ANN, [first]))!;
    const last = write(BOB, [early]);
    oracle.endWrite(ANN);
    for (const writes of oracle.listWrittenKeys()) oracle.checkFinalValues(writes, [last]);
    expect(oracle.computeStaleness()).toMatchObject({ lostUpdates: 0, gone: 0 });
  });

  test("values left by an earlier run are not writes in the history", () => {
    const leftover = setUp().write(ANN);
    const { clock, oracle, read } = setUp();
    oracle.history = new HistoryLog(clock);
    oracle.beginWrite(ANN, 2, new TextEncoder().encode("other"), VALUE, undefined);
    oracle.endWrite(ANN);
    read(BOB, leftover);
    expect(oracle.history.events.at(-1)).toMatchObject({ f: "get", siblings: [] });
  });

  test("lost writes from the load phase are counted separately, in goneEarlier", () => {
    const { oracle, write } = setUp();
    write(ANN);
    oracle.reset();
    for (const writes of oracle.listWrittenKeys()) oracle.checkFinalValues(writes, []);
    expect(oracle.computeStaleness()).toMatchObject({ lostUpdates: 1, gone: 0, goneEarlier: 1 });
  });
});

describe("with a store that keeps siblings", () => {
  test("a read must return every sibling, or a value that replaced it", () => {
    const { oracle, write, read } = setUp(true);
    const first = write(ANN);
    const second = write(BOB);
    read(ANN, first, second);
    expect(oracle.computeStaleness().staleReads).toBe(0);
    read(ANN, second);
    expect(oracle.computeStaleness()).toMatchObject({
      staleReads: 1,
      ownWritesMissed: 1,
      readsGoneBack: 1,
    });
    const both = write(BOB, [first, second]);
    read(ANN, both);
    expect(oracle.computeStaleness().staleReads).toBe(1);
    for (const writes of oracle.listWrittenKeys()) oracle.checkFinalValues(writes, [both]);
    expect(oracle.computeStaleness().lostUpdates).toBe(0);
  });

  test("reading a descendant of a write counts as seeing it, however old the write", () => {
    const { oracle, write, read } = setUp(true);
    let last = write(ANN);
    read(ANN, last);
    for (let i = 0; i < 200; i++) last = write(BOB, [last]);
    read(ANN, last);
    expect(oracle.computeStaleness()).toMatchObject({
      staleReads: 0,
      ownWritesMissed: 0,
      readsGoneBack: 0,
    });
    read(ANN);
    expect(oracle.computeStaleness()).toMatchObject({
      staleReads: 1,
      ownWritesMissed: 1,
      readsGoneBack: 1,
    });
  });

  test("a write that was replaced before its acknowledgement is not expected later", () => {
    const { oracle, write, read } = setUp(true);
    const first = write(ANN);
    oracle.beginRead(ANN, 1, KEY);
    let last = oracle.beginWrite(ANN, 1, KEY, VALUE, oracle.endRead(ANN, [first]))!;
    for (let i = 0; i < 200; i++) last = write(BOB, [last]);
    oracle.endWrite(ANN);
    last = write(BOB, [last]);
    read(CAT, last);
    for (const writes of oracle.listWrittenKeys()) oracle.checkFinalValues(writes, [last]);
    expect(oracle.computeStaleness()).toMatchObject({ staleReads: 0, lostUpdates: 0, gone: 0 });
  });

  test("a slow read may return a later write that has been replaced many times", () => {
    const { oracle, write } = setUp(true);
    const first = write(ANN);
    oracle.beginRead(CAT, 1, KEY);
    const later = write(BOB, [first]);
    let last = later;
    for (let i = 0; i < 200; i++) last = write(BOB, [last]);
    oracle.endRead(CAT, [later]);
    expect(oracle.computeStaleness().staleReads).toBe(0);
  });

  test("a client does not miss its own write after another client deleted it", () => {
    const { oracle, write, read } = setUp(true);
    const first = write(ANN);
    oracle.beginRead(BOB, 1, KEY);
    oracle.beginWrite(BOB, 1, KEY, undefined, oracle.endRead(BOB, [first]));
    oracle.endWrite(BOB);
    read(ANN, write(CAT));
    expect(oracle.computeStaleness()).toMatchObject({
      staleReads: 0,
      ownWritesMissed: 0,
      readsGoneBack: 0,
    });
    read(ANN, first);
    expect(oracle.computeStaleness().staleReads).toBe(1);
  });

  test("a read may return its key's first write, even if the write began later", () => {
    const { oracle, write, read } = setUp(true);
    oracle.beginRead(ANN, 1, KEY);
    const first = write(BOB);
    const last = oracle.beginWrite(ANN, 1, KEY, VALUE, oracle.endRead(ANN, [first]))!;
    oracle.endWrite(ANN);
    read(BOB, last);
    expect(oracle.computeStaleness()).toMatchObject({ staleReads: 0, ownWritesMissed: 0 });
  });

  test("a delete counts as missed only by a read that returns the deleted value", () => {
    const { oracle, write, read } = setUp(true);
    const first = write(ANN);
    const seen = [ANN, BOB, CAT].map((client) => {
      oracle.beginRead(client, 1, KEY);
      return oracle.endRead(client, [first]);
    });
    oracle.beginWrite(ANN, 1, KEY, undefined, seen[0]);
    oracle.beginWrite(BOB, 1, KEY, undefined, seen[1]);
    for (const client of [ANN, BOB]) oracle.endWrite(client);
    read(ANN);
    const concurrent = oracle.beginWrite(CAT, 1, KEY, VALUE, seen[2])!;
    oracle.endWrite(CAT);
    read(ANN, concurrent);
    for (const writes of oracle.listWrittenKeys()) oracle.checkFinalValues(writes, [concurrent]);
    expect(oracle.computeStaleness()).toMatchObject({
      staleReads: 0,
      readsGoneBack: 0,
      lostUpdates: 0,
    });
    read(BOB, first);
    expect(oracle.computeStaleness()).toMatchObject({ staleReads: 1, ownWritesMissed: 1 });
  });
});

test("many concurrent writes to one key are checked quickly", () => {
  const { oracle } = setUp();
  const begin = (client: number) => oracle.beginWrite(client, 1, KEY, VALUE, undefined);
  // Each round of four writes replaces the previous round, but not the first write, which is still
  // in flight.
  begin(ANN);
  for (let round = 0; round < 15; round++) {
    for (let client = 1; client <= 4; client++) begin(client);
    for (let client = 1; client <= 4; client++) oracle.endWrite(client);
  }
  begin(BOB);
  oracle.endWrite(ANN);
  oracle.endWrite(BOB);
  expect(oracle.computeStaleness().writes).toBe(62);
});

test("a reset after the warm-up clears the counts but remembers the writes", () => {
  const { oracle, write, read } = setUp();
  const first = write(ANN);
  write(ANN);
  read(BOB, first);
  oracle.reset();
  expect(oracle.computeStaleness()).toMatchObject({ reads: 0, staleReads: 0, writes: 0 });
  read(BOB, first);
  expect(oracle.computeStaleness()).toMatchObject({ reads: 1, staleReads: 1 });
});

test("stale reads are still detected after a key's old writes have been pruned", () => {
  const { oracle, write, read } = setUp();
  const first = write(ANN);
  let last = first;
  for (let i = 0; i < 1000; i++) last = write(ANN);
  read(BOB, last);
  expect(oracle.computeStaleness().staleReads).toBe(0);
  read(BOB, first);
  expect(oracle.computeStaleness()).toMatchObject({ staleReads: 1, readsGoneBack: 1 });
  expect(oracle.computeStaleness().versionsBehindMax).toBeGreaterThan(50);
});

test("measurements that alternate get their own stale reads, and their own lost writes", () => {
  const { oracle, write, read } = setUp();
  const one = oracle.createCounts();
  const two = oracle.createCounts();
  oracle.countIn(one);
  const first = write(ANN);
  write(ANN);
  read(BOB, first);
  oracle.countIn(undefined);
  read(BOB, first);
  oracle.countIn(two);
  for (const writes of oracle.listWrittenKeys()) oracle.checkFinalValues(writes, [first]);
  expect(oracle.computeStaleness()).toMatchObject({ reads: 0, writes: 0, gone: 0 });
  oracle.countIn(one);
  expect(oracle.computeStaleness()).toMatchObject({ reads: 1, staleReads: 1, writes: 2, gone: 1 });
});
