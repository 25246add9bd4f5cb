// Checks that writers wait in order, and only while background work is running that can end the
// wait. BackPressure is tested on its own, with a manual clock.

import { describe, expect, it } from "vitest";
import type { WriteBatch } from "../../../../engines/batch.ts";
import type { Batch, EngineEvent } from "../../../../engines/engine.ts";
import { EngineError } from "../../../../engines/errors.ts";
import { BackPressure } from "../../../../engines/lsm/compaction/back-pressure.ts";
import { completeOptions } from "../../../../engines/options.ts";
import { bytes, text } from "../../support/stores.ts";

// `spareUsage` is the fraction of the store's allowed extra disk space that unmerged data uses.
const IDLE = { level0Tables: 0, spareUsage: 0, isCompacting: false };
const SLOW = { level0Tables: 12, spareUsage: 0, isCompacting: true };
const STOP = { level0Tables: 24, spareUsage: 0, isCompacting: true };

const SETTINGS = { memtableBytes: 10_000, policy: { runs: 11 } };

interface Fixture {
  readonly pressure: BackPressure;
  readonly clock: { now(): number; time: number };
  /** The stall events that were reported. */
  readonly events: string[];
}

function createFixture(): Fixture {
  const clock = { time: 1000, now: () => clock.time };
  const events: string[] = [];
  const onEvent = ({ kind, phase, id }: EngineEvent) => void events.push(`${kind} ${phase} ${id}`);
  let lastId = 0;
  const options = completeOptions({ dir: "/store", clock, onEvent });
  return { pressure: new BackPressure(options, () => ++lastId, SETTINGS), clock, events };
}

function getBatchKey(batch: Batch): string {
  let key = "";
  batch.forEach((keyBytes) => {
    key = text(keyBytes)!;
  });
  return key;
}

function enqueuePut(pressure: BackPressure, key: string): Promise<void> {
  return pressure.wait((batch: WriteBatch) => batch.put(bytes(key), bytes("v")));
}

describe("back-pressure", () => {
  it("admits every write while the compaction backlog is small", () => {
    const { pressure } = createFixture();
    pressure.update(IDLE);
    expect(pressure.tryAdmit(2 ** 30)).toBe(true);
    pressure.update({ ...SLOW, isCompacting: false });
    expect(pressure.tryAdmit(2 ** 30), "no compaction is running that could end a wait").toBe(true);
  });

  it("admits a fraction of the compacted bytes while it throttles", () => {
    const { pressure } = createFixture();
    for (const gauges of [SLOW, { ...IDLE, spareUsage: 0.55, isCompacting: true }]) {
      pressure.update(IDLE);
      pressure.update(gauges);
      let admitted = 0;
      let compactedBytes = 0;
      for (let step = 0; step < 1000; step++) {
        pressure.credit(10_000);
        compactedBytes += 10_000;
        while (pressure.tryAdmit(100)) admitted += 100;
      }
      expect(admitted).toBeGreaterThan(compactedBytes / 8);
      expect(admitted).toBeLessThan(compactedBytes / 2);
    }
  });

  it("admits less as space usage grows, but never nothing", () => {
    const { pressure } = createFixture();
    const admitted = [0.3, 0.35, 0.4, 0.45, 0.55, 0.6, 2].map((spareUsage) => {
      pressure.update({ ...IDLE, spareUsage, isCompacting: true });
      let bytes = 0;
      for (let step = 0; step < 1000; step++) {
        pressure.credit(10_000);
        for (let put = 0; put < 100 && pressure.tryAdmit(100); put++) bytes += 100;
      }
      return bytes / 10_000_000;
    });
    const expected = [1, 1, 0.8, 0.6, 0.2, 1 / 32, 1 / 32];
    for (const [i, fraction] of expected.entries()) expect(admitted[i]).toBeCloseTo(fraction, 2);
  });

  it("does not accumulate unlimited credit", () => {
    const { pressure } = createFixture();
    pressure.update(SLOW);
    for (let step = 0; step < 1000; step++) pressure.credit(10_000);
    let admitted = 0;
    while (pressure.tryAdmit(100)) admitted += 100;
    expect(admitted).toBeLessThanOrEqual(10_100);
  });

  it("lets slow writers spend saved credit, and is behind only when half of it is gone", () => {
    const { pressure } = createFixture();
    pressure.update(IDLE);
    for (let step = 0; step < 10; step++) pressure.credit(1000);
    pressure.update({ ...IDLE, spareUsage: 0.6, isCompacting: true });
    expect([pressure.tryAdmit(4000), pressure.isBehind]).toEqual([true, false]);
    expect([pressure.tryAdmit(6000), pressure.isBehind]).toEqual([true, true]);
    expect(pressure.tryAdmit(1)).toBe(false);
  });

  it("stops writes when level 0 has too many tables, regardless of credit", () => {
    const { pressure } = createFixture();
    pressure.update(SLOW);
    pressure.credit(10_000);
    pressure.update(STOP);
    pressure.credit(1_000_000);
    expect(pressure.tryAdmit(1)).toBe(false);
    pressure.update(IDLE);
    expect(pressure.tryAdmit(1)).toBe(true);
  });

  it("resumes waiting writes in order, and counts their stall time once", async () => {
    const { pressure, clock, events } = createFixture();
    pressure.update(STOP);
    const done: string[] = [];
    const waits = ["a", "b", "c"].map((key) =>
      enqueuePut(pressure, key).then(() => done.push(key)),
    );
    expect(pressure.hasWaiting).toBe(true);
    clock.time += 500;
    const written: string[] = [];
    pressure.resume((batch) => {
      if (written.length === 2) return "wait";
      written.push(getBatchKey(batch));
      return undefined;
    });
    expect(pressure.hasWaiting).toBe(true);
    clock.time += 300;
    pressure.resume((batch) => {
      written.push(getBatchKey(batch));
      return Promise.resolve();
    });
    await Promise.all(waits);
    expect(written).toEqual(["a", "b", "c"]);
    expect(done).toEqual(["a", "b", "c"]);
    expect([pressure.stalls, pressure.stallNs, pressure.hasWaiting]).toEqual([1, 800, false]);
    expect(events).toEqual(["stall begin 1", "stall end 1"]);
  });

  it("rejects only the write that failed, and continues with the next", async () => {
    const { pressure } = createFixture();
    const results = ["a", "b"].map((key) =>
      enqueuePut(pressure, key).catch((error: Error) => error),
    );
    pressure.resume((batch) => {
      if (getBatchKey(batch) === "a") throw new EngineError("ENGINE_NO_SPACE", "full");
      return undefined;
    });
    expect(await results[0]).toMatchObject({ code: "ENGINE_NO_SPACE" });
    expect(await results[1]).toBeUndefined();
  });

  it("rejects all waiting writes when the background work fails", async () => {
    const { pressure, clock } = createFixture();
    const results = ["a", "b"].map((key) =>
      enqueuePut(pressure, key).catch((error: Error) => error),
    );
    clock.time += 40;
    pressure.rejectWaiting(new EngineError("ENGINE_IO", "broken"));
    for (const result of results) expect(await result).toMatchObject({ code: "ENGINE_IO" });
    expect([pressure.stallNs, pressure.hasWaiting]).toEqual([40, false]);
  });

  it("copies the key and value of a waiting write", async () => {
    const { pressure } = createFixture();
    const key = bytes("key");
    const wait = pressure.wait((batch) => batch.put(key, key));
    key.fill(0);
    pressure.resume((batch) => {
      expect(getBatchKey(batch)).toBe("key");
      return undefined;
    });
    await wait;
  });
});
