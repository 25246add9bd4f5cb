// Checks that the filter has no false negatives, and that its false-positive rate is within 20% of
// the formula. The rate is measured for filters on their own and for the engine.

import { describe, expect, it } from "vitest";
import { lsmModule } from "../../../../engines/lsm/lsm.ts";
import {
  buildBloomFilter,
  getBloomProbeCount,
  mayContain,
} from "../../../../engines/lsm/table/bloom.ts";
import { hashKey } from "../../../../engines/storage/record.ts";
import { MemoryFileSystem } from "../../support/memory-filesystem.ts";
import { bytes, open } from "../../support/stores.ts";
import { STORE_DIR } from "../../support/tiny-store.ts";

const KEYS = 30_000;
const ABSENT_KEYS = 200_000;
/** A filter is divided into cache lines (see bloom.ts). */
const LINE_BYTES = 64;
const LINE_BITS = LINE_BYTES * 8;
const TOLERANCE = 0.2;

function hashKeys(prefix: string, count: number): Uint32Array {
  return Uint32Array.from({ length: count }, (_, i) => hashKey(Buffer.from(`${prefix}${i}`)));
}

/**
 * Returns the false-positive rate of a blocked Bloom filter with lines of `LINE_BITS` (Putze,
 * Sanders, Singler, WEA 2007, section 3): the rate of one line, averaged over the Poisson
 * distribution of the number of keys in a line.
 */
function computeBlockedRate(bitsPerKey: number, probes: number): number {
  const mean = LINE_BITS / bitsPerKey;
  let rate = 0;
  let logFactorial = 0;
  for (let keys = 0; keys < 500; keys++) {
    if (keys > 0) logFactorial += Math.log(keys);
    const probability = Math.exp(keys * Math.log(mean) - mean - logFactorial);
    rate += probability * (1 - (1 - 1 / LINE_BITS) ** (probes * keys)) ** probes;
  }
  return rate;
}

/** The rate of a classic Bloom filter (B. Bloom, 1970), which a blocked filter cannot beat. */
function computeClassicRate(bitsPerKey: number, probes: number): number {
  return (1 - Math.exp(-probes / bitsPerKey)) ** probes;
}

describe("a Bloom filter", () => {
  const present = hashKeys("key", KEYS);
  const absent = hashKeys("other", ABSENT_KEYS);

  it.each([4, 8, 10, 16])(
    "has no false negatives, and the expected false-positive rate, at %i bits per key",
    (bits) => {
      const filter = buildBloomFilter(present, bits);
      const probes = getBloomProbeCount(bits);
      expect(filter.length * 8).toBeGreaterThanOrEqual(KEYS * bits);
      expect(filter.length * 8).toBeLessThan(KEYS * bits + LINE_BYTES * 8);
      for (const hash of present) {
        if (!mayContain(filter, probes, hash)) expect.fail(`false negative for hash ${hash}`);
      }
      let positives = 0;
      for (const hash of absent) if (mayContain(filter, probes, hash)) positives++;
      const expected = computeBlockedRate(bits, probes);
      expect(positives / ABSENT_KEYS).toBeGreaterThan(expected * (1 - TOLERANCE));
      expect(positives / ABSENT_KEYS).toBeLessThan(expected * (1 + TOLERANCE));
      expect(expected).toBeGreaterThan(computeClassicRate(bits, probes));
      expect(expected).toBeLessThan(computeClassicRate(bits, probes) * (bits > 12 ? 3 : 1.5));
    },
  );

  it("is empty for zero bits or no keys, and works for a single key", () => {
    expect(buildBloomFilter(present, 0)).toHaveLength(0);
    expect(buildBloomFilter(new Uint32Array(0), 10)).toHaveLength(0);
    const singleKeyFilter = buildBloomFilter(Uint32Array.of(0xffff_ffff), 10);
    expect(singleKeyFilter).toHaveLength(LINE_BYTES);
    expect(mayContain(singleKeyFilter, getBloomProbeCount(10), 0xffff_ffff)).toBe(true);
  });

  it("spreads keys over all lines", () => {
    const filter = buildBloomFilter(present, 10);
    for (let at = 0; at < filter.length; at += LINE_BYTES) {
      expect(filter.subarray(at, at + LINE_BYTES).some((byte) => byte !== 0)).toBe(true);
    }
  });
});

describe("lsm with 10 filter bits per key", () => {
  it("has the expected false-positive rate for absent keys between existing ones", async () => {
    const fileSystem = new MemoryFileSystem();
    const settings = { filterBitsPerKey: 10 };
    const options = { fileSystem, settings, cacheBytes: 16 * 1024 * 1024 };
    const engine = await open(lsmModule, STORE_DIR, options);
    const makeKey = (i: number) => Buffer.from(String(i).padStart(8, "0"));
    for (let i = 0; i < KEYS; i++) await engine.put(makeKey(i * 10), bytes("value"));
    await engine.compact();
    const before = engine.stats();
    for (let i = 0; i < ABSENT_KEYS; i++) {
      const between = makeKey((i % (KEYS - 1)) * 10 + 1 + Math.floor(i / KEYS));
      if (engine.get(between) !== undefined) expect.fail(`lookup ${i} found a key that is absent`);
    }
    const { filterChecks = 0, filterFalsePositives = 0 } = engine.stats();
    const checks = filterChecks - before.filterChecks!;
    expect(checks).toBe(ABSENT_KEYS);
    const rate = (filterFalsePositives - before.filterFalsePositives!) / checks;
    const expected = computeBlockedRate(10, getBloomProbeCount(10));
    expect(rate).toBeGreaterThan(expected * (1 - TOLERANCE));
    expect(rate).toBeLessThan(expected * (1 + TOLERANCE));
    await engine.close();
  });
});
