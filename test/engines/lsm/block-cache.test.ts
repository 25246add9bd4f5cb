// Checks that the block cache stays within its capacity, notifies the owner of every evicted item,
// and evicts unused items first. It is tested with random operations against a model, and then with
// real tables.

import { describe, expect, it } from "vitest";
import { BlockCache, CachedItem, type CacheOwner } from "../../../engines/lsm/block-cache.ts";
import { TableSeeker } from "../../../engines/lsm/table.ts";
import { hashKey } from "../../../engines/storage/record.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes, createXorshift } from "../support/stores.ts";
import { openTable, put, writeTable } from "./entries.ts";

/** Tracks its cached items, as a table does. */
class Owner implements CacheOwner {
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

const OVERHEAD_BYTES = new CachedItem(0, new Owner(), 0, 0).chargeBytes;
const ITEM_CHARGE_BYTES = 1000 + OVERHEAD_BYTES;

function add(cache: BlockCache, owner: Owner, slot: number, sizeBytes: number): void {
  const item = new CachedItem(slot, owner, slot, sizeBytes);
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
            owner.items.delete(item.slot);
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
  const BLOCKS = 50;
  const MISSES_PER_ADMISSION = 16;
  const createBlock = (slot: number) => new Uint8Array(1030 + (slot % 50)).fill(slot);

  /** Returns a function that reads a block through the cache, and returns whether it was a hit. */
  function createReader(buffers = new Set<ArrayBufferLike>()): (slot: number) => boolean {
    const cache = new BlockCache(BLOCKS * (1088 + OVERHEAD_BYTES));
    const items = new Map<number, CachedItem<Uint8Array>>();
    const owner = { evict: (slot: number) => void items.delete(slot) };
    return (slot) => {
      const cached = items.get(slot);
      if (cached !== undefined) {
        cached.wasUsed = true;
        if (Buffer.compare(cached.content, createBlock(slot)) !== 0) expect.fail(`block ${slot}`);
        return true;
      }
      const item = cache.offerBlock(createBlock(slot), owner, slot);
      if (item !== undefined) items.set(slot, item);
      if (item !== undefined) buffers.add(item.content.buffer);
      return false;
    };
  }

  it("allocates no more buffers for blocks of similar lengths", () => {
    const buffers = new Set<ArrayBufferLike>();
    const read = createReader(buffers);
    const random = createXorshift(3);
    for (let step = 0; step < 20_000; step++) read(random(250));
    expect(buffers.size).toBe(BLOCKS);
  });

  it("keeps most of its blocks while many others are read once", () => {
    const read = createReader();
    const slots = Array.from({ length: BLOCKS }, (_, slot) => slot);
    slots.forEach(read);
    for (let slot = BLOCKS; slot < BLOCKS + 10 * MISSES_PER_ADMISSION; slot++) read(slot);
    // About ten are evicted.
    expect(slots.toReversed().filter(read).length).toBeGreaterThan(BLOCKS - 20);
  });

  it.each([0, 1])("admits a hot block that alternates with cold ones (phase %i)", (phase) => {
    const read = createReader();
    let cold = 1000;
    while (cold < 1000 + BLOCKS + phase) read(cold++);
    for (let round = 0; round < 200; round++) [7, cold++].forEach(read);
    expect(read(7)).toBe(true);
  });

  it("admits a new working set, even one that is read in a loop", () => {
    const read = createReader();
    for (let slot = 0; slot < BLOCKS; slot++) read(slot);
    const slots = Array.from({ length: 2 * MISSES_PER_ADMISSION }, (_, i) => 100 + i);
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
      const oneTableBytes = mapBytes + 8 * 300;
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
