// Goal: a full disk loses no acknowledged write and is reported as ENGINE_NO_SPACE, and writes
// resume without reopening once space is freed. Method: fill a small disk, in memory and (if
// mounting is permitted) as a real mount, and then free some space.

import { describe, expect, it } from "vitest";
import { systemTimer } from "../../../bench/measure/time/timer.ts";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Durability, Engine, EngineEvent, EngineModule } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { canMount } from "../../skips/skips.ts";
import { createSmallMemoryDisk, type Disk, mountSmallDisk } from "../support/disk.ts";
import {
  bytes,
  createXorshift,
  getSmallFileSettings,
  OWN_ENGINES,
  open,
  readContents,
  text,
} from "../support/stores.ts";

const SEED = 5;
/** Files are at most 64 KiB, and the eighth of the disk that is freed must hold several of them. */
const DISK_BYTES = 2 * 1024 * 1024;
/** After this many rejected writes, the disk is considered full for every kind of write. */
const REJECTIONS_WHEN_FULL = 40;
const WRITES_MAX = 20_000;
const VALUE_BYTES_MAX = 6000;

/** Incompressible text from which values are sliced. */
const LETTERS = ((random) =>
  String.fromCharCode(...Array.from({ length: 2 * VALUE_BYTES_MAX }, () => 33 + random(94))))(
  createXorshift(SEED),
);

/** Writes to a store, and tracks the acknowledged writes. */
class Writer {
  readonly engine: Engine;
  readonly acknowledged: Map<string, string>;
  rejections = 0;
  readonly #random = createXorshift(SEED);
  #writes = 0;

  constructor(engine: Engine, acknowledged: Map<string, string>) {
    this.engine = engine;
    this.acknowledged = acknowledged;
  }

  /** Issues a put, or occasionally a batch or a delete, to a new or existing key. */
  async write(): Promise<void> {
    const i = this.#writes++;
    if (i > WRITES_MAX) throw new Error("the disk did not fill up");
    const key = `key${this.#random(i % 3 === 0 ? 1_000_000 : 50)}`;
    const value = this.#value(i);
    if (i % 17 === 16) {
      await this.attempt(
        () => this.engine.delete(bytes(key)),
        () => this.acknowledged.delete(key),
      );
    } else if (i % 11 === 10) {
      const batch = new WriteBatch().put(bytes(key), bytes(value));
      await this.attempt(
        () => this.engine.batch(batch.put(bytes(`${key}+`), bytes(value))),
        () => this.acknowledged.set(key, value).set(`${key}+`, value),
      );
    } else {
      await this.attempt(
        () => this.engine.put(bytes(key), bytes(value)),
        () => this.acknowledged.set(key, value),
      );
    }
  }

  #value(i: number): string {
    const start = this.#random(VALUE_BYTES_MAX);
    return `${i}:${LETTERS.slice(start, start + this.#random(VALUE_BYTES_MAX))}`;
  }

  /** Returns whether the call succeeded. Any failure must be ENGINE_NO_SPACE. */
  async attempt(call: () => unknown, done: () => void): Promise<boolean> {
    try {
      await call();
    } catch (error) {
      this.rejections++;
      expect(error, String(error)).toBeInstanceOf(EngineError);
      expect((error as EngineError).code, String(error)).toBe("ENGINE_NO_SPACE");
      expect((error as EngineError).file, String(error)).toBeDefined();
      expect(String(error)).toContain((error as EngineError).file);
      return false;
    }
    done();
    return true;
  }

  async fill(): Promise<void> {
    const end = this.rejections + REJECTIONS_WHEN_FULL;
    while (this.rejections < end) await this.write();
  }

  /** Asserts by scan and by get that the store holds exactly the acknowledged writes. */
  async check(what: string): Promise<void> {
    const found = await readContents(this.engine);
    expect([...found.keys()].sort(), what).toEqual([...this.acknowledged.keys()].sort());
    const wrong: string[] = [];
    for (const [key, value] of this.acknowledged) {
      if (found.get(key) !== value) wrong.push(`${key} by scan`);
      if (text(await this.engine.get(bytes(key))) !== value) wrong.push(`${key} by get`);
    }
    expect(wrong, what).toEqual([]);
  }
}

/** Counts the flushes and compactions that are running. */
class JobCounter {
  #running = 0;

  readonly onEvent = ({ kind, phase }: EngineEvent): void => {
    if (kind === "flush" || kind === "compaction") this.#running += phase === "begin" ? 1 : -1;
  };

  async waitUntilIdle(): Promise<void> {
    do await new Promise<void>((resolve) => systemTimer.nextTurn(resolve));
    while (this.#running > 0);
  }
}

async function fillDiskAndResume(module: EngineModule, durability: Durability, disk: Disk) {
  const { dir, fileSystem } = disk;
  const settings = getSmallFileSettings(module);
  const jobs = new JobCounter();
  const { onEvent } = jobs;
  const options = { durability, fileSystem, settings, cacheBytes: 256 * 1024, onEvent };
  const writer = new Writer(await open(module, dir, options), new Map());
  await writer.fill();
  await writer.check("full");
  await writer.attempt(
    () => writer.engine.compact(),
    () => {},
  );
  await writer.check("full, after trying to compact");
  await writer.fill();
  // A job on a worker thread could otherwise report a failure from before the space was freed.
  await jobs.waitUntilIdle();
  disk.free();
  const before = writer.rejections;
  for (let i = 0; i < 20; i++) await writer.write();
  expect(writer.rejections - before, "writes rejected after space was freed").toBe(0);
  await writer.check("after freeing space");
  await writer.fill();
  await writer.attempt(
    () => writer.engine.close(),
    () => {},
  );
  // Opening may need space too. If it fails, it must succeed once space is freed.
  const opened: Engine[] = [];
  const tryOpen = () =>
    writer.attempt(
      async () => opened.push(await open(module, dir, options)),
      () => {},
    );
  if (!(await tryOpen())) {
    disk.free();
    expect(await tryOpen(), "must open after space was freed").toBe(true);
  }
  const reopened = new Writer(opened[0]!, writer.acknowledged);
  await reopened.check("reopened");
  await reopened.engine.close();
}

describe.each(OWN_ENGINES)("$name on a disk that fills up", (module) => {
  it.each<Durability>(["os", "group", "sync"])(
    "at %s, in memory: keeps all acknowledged writes, and resumes when space is freed",
    (durability) => fillDiskAndResume(module, durability, createSmallMemoryDisk(DISK_BYTES)),
  );

  it.skipIf(!canMount())("behaves the same on a real tmpfs (needs mount)", async () => {
    const disk = mountSmallDisk(DISK_BYTES);
    try {
      await fillDiskAndResume(module, "os", disk);
    } finally {
      disk.remove();
    }
  });
});
