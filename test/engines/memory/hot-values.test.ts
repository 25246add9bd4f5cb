// Goal: the hot values (the memory engine's value cache) are exactly those that the eviction policy
// selects, they stay within the budget, and a scan does not displace them. Method: random calls
// compared with a simple model of the policy (policy-model.ts), and a trace that contains a scan,
// compared with LRU.

import { describe, expect, it, vi } from "vitest";
import { HotPages } from "../../../engines/storage/hot/hot-records.ts";
import { HotValues } from "../../../engines/storage/hot/hot-values.ts";
import { createXorshift } from "../support/stores.ts";
import { PolicyModel } from "./policy-model.ts";

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
const BUDGET_BYTES = 64 * 1024;

function read(hot: HotValues, key: Uint8Array): Uint8Array | undefined {
  const address = hot.find(key, 0, key.length);
  return address === 0 ? undefined : hot.read(address);
}

/** Reads a value without counting the read as an access. */
function peek(hot: HotValues, key: Uint8Array): Uint8Array | undefined {
  const address = hot.find(key, 0, key.length);
  if (address === 0) return undefined;
  const start = hot.records.valueStart(address);
  return hot.records.pageBytes(address).slice(start, start + hot.records.valueLength(address));
}

describe("hot values", () => {
  it.each(isNightly ? [1, 2, 3, 4] : [3, 4])("match the model's contents, seed %i", (seed) => {
    const random = createXorshift(seed);
    const hot = new HotValues(BUDGET_BYTES);
    const model = new PolicyModel(BUDGET_BYTES);
    const keys = Array.from({ length: 1500 }, (_, i) => `key${i}`.padEnd(4 + (i % 13), "-"));
    // The seed selects the value sizes: overwrites that rarely leave dead records, overwrites that
    // often do, or a mix with some large values.
    const pickSize = () =>
      [60, 60 + random(8), random(200), random(20) === 0 ? 3000 : 90][seed - 1]!;
    const pick = () => keys[random(4) === 0 ? random(keys.length) : random(120)]!;
    for (let step = 0; step < 6000; step++) {
      const key = pick();
      const bytes = Buffer.from(key);
      const action = random(20);
      if (action === 0) {
        hot.remove(bytes, 0, bytes.length);
        model.remove(key);
      } else if (action < 6) {
        const value = new Uint8Array(pickSize()).fill(step);
        hot.put(bytes, 0, bytes.length, value);
        model.put(key, value);
      } else {
        const found = read(hot, bytes);
        const expected = model.get(key);
        expect(found, `seed ${seed}, step ${step}, get ${key}`).toEqual(expected);
        if (found === undefined) {
          const value = new Uint8Array(pickSize()).fill(step);
          hot.put(bytes, 0, bytes.length, value);
          model.put(key, value);
        }
      }
      const what = `seed ${seed}, step ${step}, ${key}`;
      expect(hot.valueBytes, what).toBe(model.memoryBytes());
      expect(hot.valueBytes, what).toBeLessThanOrEqual(BUDGET_BYTES);
      if (step % 50 !== 0) continue;
      const contents = model.contents();
      expect(hot.count, what).toBe(contents.size);
      for (const [cachedKey, value] of contents)
        expect(peek(hot, Buffer.from(cachedKey)), what).toEqual(value);
    }
    expect(hot.evictions).toBe(model.evictions);
    expect(hot.evictions).toBeGreaterThan(300);
  });

  it("release memory when values are removed", () => {
    const hot = new HotValues(4 * 1024 * 1024);
    const key = (i: number) => Buffer.from(`key${i}`);
    for (let i = 0; i < 20_000; i++) hot.put(key(i), 0, key(i).length, new Uint8Array(100));
    for (let i = 0; i < 20_000; i++) hot.remove(key(i), 0, key(i).length);
    expect(hot.count).toBe(0);
    // Only the page that was being filled and the spare pages remain.
    expect(hot.valueBytes).toBeLessThanOrEqual(5 * hot.records.pages.pageBytes);
  });

  it("use bounded memory when values repeatedly change size", () => {
    const hot = new HotValues(16 * 1024 * 1024);
    const random = createXorshift(9);
    const keys = Array.from({ length: 2000 }, (_, i) => Buffer.from(`key${i}`));
    let live = 0;
    const sizes = new Map<Buffer, number>();
    for (let step = 0; step < 100_000; step++) {
      const key = keys[random(keys.length)]!;
      const size = 50 + random(1000);
      live += size - (sizes.get(key) ?? 0);
      sizes.set(key, size);
      hot.put(key, 0, key.length, new Uint8Array(size));
    }
    expect(hot.count).toBe(sizes.size);
    expect(hot.evictions).toBe(0);
    expect(hot.valueBytes).toBeLessThan(live * 2);
  });
});

/** A reference LRU cache with the same byte budget. */
class Lru {
  readonly #values = new Map<number, number>();
  readonly #budgetBytes: number;
  #bytes = 0;

  constructor(budgetBytes: number) {
    this.#budgetBytes = budgetBytes;
  }

  get(key: number, sizeBytes: number): boolean {
    const isHit = this.#values.delete(key);
    this.#values.set(key, sizeBytes);
    if (!isHit) this.#bytes += sizeBytes;
    for (const [oldest, size] of this.#values) {
      if (this.#bytes <= this.#budgetBytes) break;
      this.#values.delete(oldest);
      this.#bytes -= size;
    }
    return isHit;
  }
}

/** Creates a Zipf sampler with exponent 1 over 0 to count - 1, by inverting the cumulative sums. */
function zipf(count: number, random: (below: number) => number): () => number {
  const sums = new Float64Array(count);
  let sum = 0;
  for (let i = 0; i < count; i++) {
    sum += 1 / (i + 1);
    sums[i] = sum;
  }
  return () => {
    const wanted = (random(2 ** 31) / 2 ** 31) * sum;
    let low = 0;
    let high = count - 1;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (sums[middle]! < wanted) low = middle + 1;
      else high = middle;
    }
    return low;
  };
}

describe("a scan made of individual gets", () => {
  it("barely lowers the hit rate, unlike with LRU", () => {
    const budgetBytes = 512 * 1024;
    const value = new Uint8Array(100);
    const hot = new HotValues(budgetBytes);
    const lru = new Lru(budgetBytes);
    const draw = zipf(20_000, createXorshift(5));
    const access = (key: number): [boolean, boolean] => {
      const bytes = Buffer.from(`k${String(key).padStart(8, "0")}`);
      const isHot = read(hot, bytes) !== undefined;
      if (!isHot) hot.put(bytes, 0, bytes.length, value);
      return [isHot, lru.get(key, 128)];
    };
    const measureHitRates = (count: number): [number, number] => {
      let hits = 0;
      let lruHits = 0;
      for (let i = 0; i < count; i++) {
        const [isHot, inLru] = access(draw());
        hits += isHot ? 1 : 0;
        lruHits += inLru ? 1 : 0;
      }
      return [hits / count, lruHits / count];
    };
    measureHitRates(200_000);
    const [before, lruBefore] = measureHitRates(4000);
    for (let key = 1_000_000; key < 1_020_000; key++) access(key);
    const [after, lruAfter] = measureHitRates(4000);
    process.stdout.write(
      `hit rate before and after a scan: ${before} ${after}, LRU: ${lruBefore} ${lruAfter}\n`,
    );
    expect(before).toBeGreaterThan(lruBefore);
    expect(before - after).toBeLessThan(0.06);
    expect(lruBefore - lruAfter).toBeGreaterThan(2 * (before - after));
  });
});

it("evicts when the page numbers run out before the budget does", () => {
  const pagesMax = 20;
  const value = new Uint8Array(20_000);
  const spy = vi.spyOn(HotPages.prototype, "hasFreeNumbers", "get");
  spy.mockImplementation(function (this: HotPages) {
    return this.words.filter((words) => words.length > 0).length < pagesMax;
  });
  const hot = new HotValues(2 ** 30);
  for (let i = 0; i < 100; i++) hot.put(Uint8Array.of(i), 0, 1, value);
  spy.mockRestore();
  expect(hot.count).toBe(pagesMax);
});
