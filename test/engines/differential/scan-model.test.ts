// Compares scans with a Map, while overwrites, merges and evictions change what the engines cache.
// Chunks are held across all of these, and after their cursor has closed.

import { afterEach, describe, expect, it, vi } from "vitest";
import type {
  Cursor,
  Engine,
  EngineOptions,
  ScanChunk,
  ScanOptions,
  Snapshot,
} from "../../../engines/engine.ts";
import { HashLogCache } from "../../../engines/hashlog/cache.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { HotPages, HotRecords } from "../../../engines/storage/hot/hot-records.ts";
import { bytes, createXorshift, getSmallFileSettings, inTempDir, open } from "../support/stores.ts";

const KEY_COUNT = 3000;
const STEP_COUNT = 4000;
const OPEN_SCANS_MAX = 5;

type Model = readonly (string | undefined)[];

interface OpenScan {
  readonly cursor: Cursor;
  /** The records that the cursor has yet to return, as `key=value`. */
  readonly pending: string[];
  /** The views of the last chunk, and what they must hold until the next call of `next`. */
  held: { readonly views: Uint8Array[][]; readonly records: string[] };
  isClosed: boolean;
}

const formatKey = (index: number) => `key${String(index).padStart(4, "0")}${"x".repeat(index % 5)}`;
const decode = (view: Uint8Array) => Buffer.from(view).toString("latin1");
const readViews = (views: Uint8Array[][]) => views.map((pair) => pair.map(decode).join("="));

function assertSame(actual: unknown, expected: unknown, what: string): void {
  // `expect` is too slow for every step, but describes a difference well.
  if (JSON.stringify(actual) !== JSON.stringify(expected)) expect(actual, what).toEqual(expected);
}

class ModelRun {
  readonly #engine: Engine;
  readonly #random: (below: number) => number;
  readonly #model: (string | undefined)[];
  readonly #scans: OpenScan[] = [];
  #snapshot: { readonly snapshot: Snapshot; readonly model: Model } | undefined;
  #writes = 0;
  #phaseEnds = 0;

  constructor(engine: Engine, model: Model, seed: number) {
    this.#engine = engine;
    this.#model = [...model];
    this.#random = createXorshift(seed);
  }

  /** Phases with few writes let the caches fill, and phases without cursors free old files. */
  async step(number: number): Promise<void> {
    const phase = Math.floor(number / 250) % 4;
    const choice = this.#random(100);
    if (choice < (phase === 0 ? 3 : 25)) await this.#write();
    else if (choice < 45) await this.#get();
    else if (choice < 80) await this.#scanAtOnce();
    else if (phase === 1 || phase === 2) await this.#useOpenScan();
    if (number % 250 === 249) await this.#endPhase(phase);
  }

  async #write(): Promise<void> {
    const isRangeDelete = this.#random(60) === 0;
    const first = this.#pickKey();
    const count = isRangeDelete ? this.#random(500) : 1 + this.#random(12);
    for (let i = 0; i < count; i++) {
      const index = isRangeDelete ? (first + i) % KEY_COUNT : this.#pickKey();
      const key = bytes(formatKey(index));
      if (isRangeDelete || this.#random(20) === 0) {
        this.#model[index] = undefined;
        await this.#engine.delete(key);
        continue;
      }
      // A value of the same length is overwritten in place.
      const length = (this.#random(2) === 0 && this.#model[index]?.length) || this.#random(400);
      const value = `${++this.#writes}.`.repeat(length).slice(0, length);
      this.#model[index] = value;
      await this.#engine.put(key, bytes(value));
    }
  }

  async #get(): Promise<void> {
    for (let i = 0; i < 10; i++) {
      const index = this.#pickKey();
      const old = this.#random(4) === 0 ? this.#snapshot : undefined;
      const value = await this.#engine.get(bytes(formatKey(index)), old?.snapshot);
      assertSame(value && decode(value), (old?.model ?? this.#model)[index], `get ${index}`);
      value?.fill(0);
    }
  }

  #pickKey(): number {
    return this.#random(this.#random(2) === 0 ? KEY_COUNT / 10 : KEY_COUNT);
  }

  #openScan(lengthMax: number): OpenScan {
    const random = this.#random;
    const old = random(4) === 0 ? this.#snapshot : undefined;
    const reverse = random(3) === 0;
    const keysOnly = random(10) === 0;
    const hasEnd = random(2) === 0;
    const start = this.#pickKey();
    const end = hasEnd ? start + (reverse ? -1 : 1) * random(lengthMax) : undefined;
    const limit = hasEnd && random(2) === 0 ? -1 : 1 + random(lengthMax);
    const [low, high] = reverse ? [end, start] : [start, end];
    const options: ScanOptions = {
      ...(low !== undefined && low >= 0 && { gte: bytes(formatKey(low)) }),
      ...(high !== undefined && { lt: bytes(formatKey(high)) }),
      ...(old && { snapshot: old.snapshot }),
      reverse,
      keysOnly,
      limit,
    };
    const model = old?.model ?? this.#model;
    const pending: string[] = [];
    const step = reverse ? -1 : 1;
    let index = reverse ? start - 1 : start;
    for (; index >= Math.max(low ?? 0, 0) && index < (high ?? KEY_COUNT); index += step) {
      if (pending.length === limit) break;
      const value = model[index];
      if (value !== undefined) pending.push(`${formatKey(index)}=${keysOnly ? "" : value}`);
    }
    const held = { views: [], records: [] };
    return { cursor: this.#engine.scan(options), pending, held, isClosed: false };
  }

  /** Checks the held chunk, and reads the next one. Returns whether there was one. */
  async #advance(scan: OpenScan): Promise<boolean> {
    this.#checkHeld(scan);
    // The chunk holds copies, so the engine must not notice this.
    for (const view of scan.held.views.flat()) view.fill(0);
    const chunk = await scan.cursor.next();
    const views = chunk === undefined ? [] : listViews(chunk);
    scan.held = { views, records: scan.pending.splice(0, views.length) };
    this.#checkHeld(scan);
    if (chunk === undefined) assertSame([], scan.pending, "the rest of a scan");
    return chunk !== undefined;
  }

  #checkHeld({ held }: OpenScan): void {
    assertSame(readViews(held.views), held.records, "the records of a chunk");
  }

  async #scanAtOnce(): Promise<void> {
    const scan = this.#openScan(60);
    while (await this.#advance(scan));
    await scan.cursor.close();
  }

  async #useOpenScan(): Promise<void> {
    const at = this.#random(OPEN_SCANS_MAX);
    const scan = this.#scans[at];
    if (scan === undefined) this.#scans.push(this.#openScan(900));
    else if (scan.isClosed) this.#checkHeld(this.#scans.splice(at, 1)[0]!);
    else if (this.#random(4) === 0 || !(await this.#advance(scan))) {
      await scan.cursor.close();
      scan.isClosed = true;
    }
  }

  async #endPhase(phase: number): Promise<void> {
    if (phase === 0)
      this.#snapshot = { snapshot: this.#engine.snapshot(), model: [...this.#model] };
    if (phase > 0 && ++this.#phaseEnds % 4 === 0) await this.#engine.compact();
    if (phase === 2) await this.closeAll();
  }

  async closeAll(): Promise<void> {
    for (const scan of this.#scans.splice(0)) {
      await scan.cursor.close();
      this.#checkHeld(scan);
    }
    this.#snapshot?.snapshot.close();
    this.#snapshot = undefined;
  }
}

function listViews(chunk: ScanChunk): Uint8Array[][] {
  return Array.from({ length: chunk.count }, (_, i) => [chunk.key(i), chunk.value(i)]);
}

/** Loads a store, reopens it so that its cache is empty, and runs the steps. Returns its stats. */
async function runModel(name: string, cacheBytes: number, seed: number) {
  const module = await loadEngine(name);
  const settings: EngineOptions["settings"] = {
    ...getSmallFileSettings(module),
    ...(name === "memory" && { memoryBytes: cacheBytes }),
  };
  const options = { settings, cacheBytes, durability: seed % 2 ? "os" : "memory" } as const;
  return await inTempDir(async (dir) => {
    const model = Array.from({ length: KEY_COUNT }, (_, i) => `${i},`.repeat(50));
    const loaded = await open(module, dir, options);
    for (let i = 0; i < KEY_COUNT; i++) {
      const index = (i * 1237) % KEY_COUNT;
      await loaded.put(bytes(formatKey(index)), bytes(model[index]!));
    }
    await loaded.close();
    const engine = await open(module, dir, options);
    const run = new ModelRun(engine, model, seed);
    let valueBytesMax = 0;
    try {
      for (let number = 0; number < STEP_COUNT; number++) {
        await run.step(number);
        if (name !== "hashlog") continue;
        const { tail = 0, values = 0 } = engine.stats().memoryBytes!;
        valueBytesMax = Math.max(valueBytesMax, values);
        if (values > 0) expect(tail + values).toBeLessThanOrEqual(cacheBytes);
      }
      await run.closeAll();
      return { ...engine.stats(), valueBytesMax };
    } finally {
      await engine.close();
    }
  });
}

const SMALL_CACHE_BYTES = 512 * 1024;
const LARGE_CACHE_BYTES = 8 * 1024 * 1024;

afterEach(() => void vi.restoreAllMocks());

describe.each([
  { cacheBytes: SMALL_CACHE_BYTES, seed: 1 },
  { cacheBytes: LARGE_CACHE_BYTES, seed: 2 },
])("scans agree with a model, with a cache of $cacheBytes B and seed $seed", (options) => {
  const { cacheBytes, seed } = options;

  it("hashlog", async () => {
    const { bytesWritten, valueBytesMax } = await runModel("hashlog", cacheBytes, seed);
    expect(bytesWritten!.merge).toBeGreaterThan(0);
    expect(valueBytesMax).toBeGreaterThan(SMALL_CACHE_BYTES / 2);
  });

  it("memory", async () => {
    const { bytesRead, bytesWritten } = await runModel("memory", cacheBytes, seed);
    expect(bytesWritten!.snapshot).toBeGreaterThan(0);
    if (cacheBytes === SMALL_CACHE_BYTES) expect(bytesRead!.scan).toBeGreaterThan(0);
  });

  it("lsm", async () => {
    const { bytesWritten } = await runModel("lsm", cacheBytes, seed);
    expect(bytesWritten!.compaction).toBeGreaterThan(0);
  });
});

describe("the model finds a planted bug", () => {
  const MISMATCH = /the records of a chunk|get \d+/;

  it("a value that stays in hashlog's cache after a write", async () => {
    vi.spyOn(HashLogCache.prototype, "removeValue").mockImplementation(() => {});
    await expect(runModel("hashlog", LARGE_CACHE_BYTES, 2)).rejects.toThrow(MISMATCH);
  });

  it("a shortcut of memory that is followed to a dead record", async () => {
    vi.spyOn(HotRecords.prototype, "isLive").mockImplementation(function (this: HotRecords, ...id) {
      return this.pages.hasSerial(...id);
    });
    await expect(runModel("memory", LARGE_CACHE_BYTES, 2)).rejects.toThrow(MISMATCH);
  });

  it("a shortcut of memory that is followed into a reused page", async () => {
    vi.spyOn(HotPages.prototype, "hasSerial").mockImplementation(function (this: HotPages, at) {
      return this.getPage(at) !== undefined;
    });
    await expect(runModel("memory", SMALL_CACHE_BYTES, 1)).rejects.toThrow();
  });
});
