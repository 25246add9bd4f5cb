// Checks that the block cache stays within its capacity, notifies the owner of every evicted item,
// and evicts unused items first. It is tested with random operations against a model, and then with
// real tables.

import { describe, expect, it } from "vitest";
import { BlockCache, CachedItem } from "../../../../engines/lsm/cache/block-cache.ts";
import { CachedBlocks } from "../../../../engines/lsm/cache/block-segment.ts";
import { TableSeeker } from "../../../../engines/lsm/table/table.ts";
import { hashKey } from "../../../../engines/storage/record.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes, createXorshift } from "../../support/stores.ts";
import { openTable, put, writeTable } from "../entries.ts";

/** Tracks cached items by a slot number. */
class Owner {
  readonly items = new Map<number, CachedItem<number>>();
  /** The evicted slots, in order. */
  evicted: number[] = [];

  evict(slot: number): void {
    const item = this.items.get(slot);
    if (item === undefined) throw new Error(`slot ${slot} is not cached`);
    expect(item.wasUsed, "a recently used item must get a second chance").toBe(false);
    this.items.delete(slot);
    this.evicted.push(slot);
  }

  get chargeBytes(): number {
    return [...this.items.values()].reduce((sum, { chargeBytes }) => sum + chargeBytes, 0);
  }
}

const OVERHEAD_BYTES = new CachedItem(0, { evict: () => {} }, 0).chargeBytes;
const ITEM_CHARGE_BYTES = 1000 + OVERHEAD_BYTES;

function add(cache: BlockCache, owner: Owner, slot: number, sizeBytes: number): void {
  const item = new CachedItem(slot, { evict: () => owner.evict(slot) }, sizeBytes);
  cache.add(item);
  owner.items.set(slot, item);
}

describe("the block cache", () => {
  it("stays bounded, and consistent with its owners, under random use", () => {
    for (const capacityBytes of [0, 1000, 20_000]) {
      const random = createXorshift(capacityBytes + 1);
      const cache = new BlockCache(capacityBytes);
      const owners = [new Owner(), new Owner(), new Owner()];
      for (let step = 0; step < 4000; step++) {
        const owner = owners[random(3)]!;
        const item = owner.items.get(random(60));
        if (item !== undefined) {
          if (random(5) > 0) item.wasUsed = true;
          else {
            cache.remove(item);
            owner.items.delete(item.content);
          }
        } else {
          const slot = random(60);
          if (!owner.items.has(slot))
            add(cache, owner, slot, random(20) === 0 ? 30_000 : random(900));
        }
        const sum = owners.reduce((total, { chargeBytes }) => total + chargeBytes, 0);
        expect(cache.usedBytes, `step ${step}`).toBe(sum);
        const count = owners.reduce((total, { items }) => total + items.size, 0);
        if (count > 1) expect(cache.usedBytes).toBeLessThanOrEqual(capacityBytes);
      }
    }
  });

  it("keeps frequently used items while other items are evicted", () => {
    const cache = new BlockCache(20 * ITEM_CHARGE_BYTES);
    const owner = new Owner();
    for (let slot = 0; slot < 5; slot++) add(cache, owner, slot, 1000);
    for (let slot = 5; slot < 500; slot++) {
      for (let hot = 0; hot < 5; hot++) owner.items.get(hot)!.wasUsed = true;
      add(cache, owner, slot, 1000);
    }
    expect([0, 1, 2, 3, 4].every((slot) => owner.items.has(slot))).toBe(true);
    expect(owner.evicted).toHaveLength(480);
    expect(new Set(owner.evicted).size).toBe(480);
  });

  it("still evicts an item when all items were recently used", () => {
    const cache = new BlockCache(3 * ITEM_CHARGE_BYTES);
    const owner = new Owner();
    for (let slot = 0; slot < 3; slot++) add(cache, owner, slot, 1000);
    for (const item of owner.items.values()) item.wasUsed = true;
    add(cache, owner, 3, 1000);
    expect(owner.items.size).toBe(3);
    expect(owner.items.has(3)).toBe(true);
  });
});

describe("a full block cache", () => {
  const BLOCKS = 320;
  const createBlock = (number: number) => new Uint8Array(1030 + (number % 50)).fill(number);
  const createCache = () => new BlockCache(BLOCKS * 1250);

  /** Returns a function that reads a block through the cache, and returns whether it was a hit. */
  function createReader(
    cache = createCache(),
    blocks = new CachedBlocks(10_000),
  ): (number: number) => boolean {
    return (number) => {
      const cached = blocks.find(number, true);
      if (cached === undefined) cache.offerBlock(createBlock(number), blocks, number);
      else if (Buffer.compare(cached, createBlock(number)) !== 0) expect.fail(`block ${number}`);
      return cached !== undefined;
    };
  }

  const listMemory = (blocks: CachedBlocks) => {
    return new Set(blocks.segments.flatMap((_, i) => blocks.find(i, false)?.buffer ?? []));
  };
  const listNumbers = (from: number, length: number) => Array.from({ length }, (_, i) => from + i);

  it("allocates no more memory", () => {
    const blocks = new CachedBlocks(5 * BLOCKS);
    const read = createReader(createCache(), blocks);
    listNumbers(0, 2 * BLOCKS).forEach(read);
    const before = listMemory(blocks);
    const random = createXorshift(3);
    for (let step = 0; step < 20_000; step++) read(random(5 * BLOCKS));
    expect([...listMemory(blocks)].filter((memory) => !before.has(memory))).toEqual([]);
  });

  it("frees its memory at once when it shrinks, and when a table is removed", () => {
    const cache = createCache();
    const blocks = new CachedBlocks(BLOCKS);
    listNumbers(0, BLOCKS).forEach(createReader(cache, blocks));
    const memory = [...listMemory(blocks)];
    const sumBytes = () => memory.reduce((sum, { byteLength }) => sum + byteLength, 0);
    cache.resize(100_000);
    expect(sumBytes()).toBeGreaterThan(50_000);
    expect(sumBytes()).toBeLessThanOrEqual(100_000);
    cache.removeBlocks(blocks);
    expect([sumBytes(), cache.usedBytes]).toEqual([0, 0]);
  });

  it("keeps the blocks that are used when it shrinks", () => {
    const cache = createCache();
    const read = createReader(cache);
    const hot = listNumbers(0, BLOCKS / 2).filter((number) => number % 2 === 0);
    [...listNumbers(0, BLOCKS), ...hot].forEach(read);
    cache.resize(cache.capacityBytes / 2);
    expect(hot.every(read)).toBe(true);
  });

  it("returns the right bytes while tables come and go, and its size changes", () => {
    const cache = createCache();
    const random = createXorshift(5);
    const tables = [0, 1, 2].map(() => new CachedBlocks(BLOCKS));
    let hits = 0;
    for (let step = 0; step < 30_000; step++) {
      const table = random(3);
      if (random(1000) === 0) cache.resize(random(BLOCKS * 1250));
      if (random(1000) === 0) {
        cache.removeBlocks(tables[table]!);
        tables[table] = new CachedBlocks(BLOCKS);
      }
      if (createReader(cache, tables[table])(random(1 + random(BLOCKS)))) hits++;
      if (cache.usedBytes > cache.capacityBytes) expect.fail(`step ${step}: over the capacity`);
    }
    expect(hits).toBeGreaterThan(3000);
  });

  it("keeps its blocks while many others are read once", () => {
    const read = createReader();
    listNumbers(0, 10 * BLOCKS).forEach(read);
    expect(listNumbers(0, BLOCKS).every(read)).toBe(true);
  });

  it("keeps the blocks that are used while it admits others", () => {
    const read = createReader();
    const hot = listNumbers(0, BLOCKS).filter((number) => number % 5 === 0);
    listNumbers(0, 2 * BLOCKS).forEach(read);
    for (let cold = 1000; cold < 3000; cold += 50) {
      expect(hot.every(read)).toBe(true);
      for (const number of listNumbers(cold, 50)) [number, number].forEach(read);
    }
    expect(read(1)).toBe(false);
  });

  it.each([0, 1])("admits a hot block that alternates with cold ones (phase %i)", (phase) => {
    const read = createReader();
    let cold = 1000;
    while (cold < 1000 + 2 * BLOCKS + phase) read(cold++);
    for (let round = 0; round < 200; round++) [7, cold++].forEach(read);
    expect(read(7)).toBe(true);
  });

  it("admits a new working set, even one that is read in a loop", () => {
    const read = createReader();
    for (let slot = 0; slot < 2 * BLOCKS; slot++) read(slot);
    const slots = listNumbers(1000, BLOCKS / 2);
    for (let round = 0; round < 200; round++) slots.forEach(read);
    expect(slots.every(read)).toBe(true);
  });
});

describe("tables that share a block cache", () => {
  it("charge it for blocks, indexes and filters, and read correctly despite evictions", () => {
    const fileSystem = new MemoryFileSystem();
    const makeKey = (table: number, i: number) => bytes(`${table}:${String(i).padStart(4, "0")}`);
    const random = createXorshift(11);
    for (const capacityBytes of [0, 3000, 12_000, 1_000_000]) {
      const cache = new BlockCache(capacityBytes);
      const tables = [0, 1, 2].map((t) => {
        const entries = Array.from({ length: 300 }, (_, i) =>
          put(makeKey(t, i), i + 1, makeKey(t, i)),
        );
        const id = capacityBytes * 10 + t + 1;
        return openTable(fileSystem, writeTable(fileSystem, id, entries), cache);
      });
      const seeker = new TableSeeker();
      let peakBytes = 0;
      for (let step = 0; step < 3000; step++) {
        const t = random(3);
        const wanted = makeKey(t, random(300));
        tables[t]!.get(wanted, hashKey(wanted), Number.POSITIVE_INFINITY, seeker);
        const { valueStart, valueLength } = seeker.inBlock;
        const value = seeker.block.subarray(valueStart, valueStart + valueLength);
        if (Buffer.compare(value, wanted) !== 0)
          expect.fail(`step ${step}: get returned a wrong value`);
        peakBytes = Math.max(peakBytes, cache.usedBytes);
      }
      const { filterLength } = tables[0]!.metadata;
      const mapBytes = filterLength + tables[0]!.loadIndexAndFilter().index.memoryBytes;
      const oneTableBytes = mapBytes + CachedBlocks.BYTES_PER_BLOCK * 300;
      expect(peakBytes).toBeLessThanOrEqual(
        Math.max(capacityBytes, oneTableBytes + OVERHEAD_BYTES),
      );
      if (capacityBytes === 1_000_000) {
        expect(peakBytes).toBeGreaterThan(3 * mapBytes);
        expect(cache.misses, "each block is read once").toBe(
          tables.reduce((sum, { metadata }) => sum + metadata.blockCount, 0),
        );
      }
      for (const table of tables) table.close();
      expect(cache.usedBytes, "closed tables must leave nothing in the cache").toBe(0);
    }
  });
});
