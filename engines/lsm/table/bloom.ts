// A blocked Bloom filter with cache lines of 64 bytes: all bits of a key are in one line, so that a
// check costs one cache miss (Putze, Sanders, Singler: Cache-, Hash- and Space-Efficient Bloom
// Filters, WEA 2007, section 3). The number of keys per line varies randomly, which slightly raises
// the false positive rate for k probes:
//
//   rate = sum over i of Poisson(i; 512 / bitsPerKey) * (1 - (1 - 1/512)^(k i))^k
//
// In a lookup, the high 32 bits of hash * lines select the line. Then k 9-bit numbers, derived from
// the hash by repeated multiplication, select the bits.

const LINE_BYTES = 64;
const LINE_BITS = LINE_BYTES * 8;
const PROBES_MAX = 16;
const GOLDEN_RATIO_32 = 0x9e3779b1 | 0;

/**
 * Caches the best number of probes by bits per key, since computing it takes longer than building a
 * small filter.
 */
const bestProbes = new Map<number, number>();

/**
 * Returns the number of probes, 1 to 16, with the lowest expected false positive rate; 0 for no
 * filter.
 */
export function getBloomProbeCount(bitsPerKey: number): number {
  if (bitsPerKey === 0) return 0;
  return bestProbes.getOrInsertComputed(bitsPerKey, () => findBestProbes(bitsPerKey));
}

function findBestProbes(bitsPerKey: number): number {
  let best = 1;
  let lowestRate = computeFalsePositiveRate(bitsPerKey, best);
  for (let probes = 2; probes <= PROBES_MAX; probes++) {
    const rate = computeFalsePositiveRate(bitsPerKey, probes);
    if (rate >= lowestRate) continue;
    best = probes;
    lowestRate = rate;
  }
  return best;
}

/** Computes the false positive rate, 0 to 1, by the formula at the top of this file. */
function computeFalsePositiveRate(bitsPerKey: number, probes: number): number {
  const mean = LINE_BITS / bitsPerKey;
  let rate = 0;
  let poisson = Math.exp(-mean);
  for (let keys = 0; keys < mean * 4 + 64; keys++) {
    const bitSetProbability = 1 - (1 - 1 / LINE_BITS) ** (probes * keys);
    rate += poisson * bitSetProbability ** probes;
    poisson *= mean / (keys + 1);
  }
  return rate;
}

/**
 * Returns the expected false positive rate, 0 to 1, of a filter with about the given number of
 * keys.
 */
export function estimateBloomFalsePositiveRate(keys: number, bitsPerKey: number): number {
  if (bitsPerKey === 0) return 1;
  // The size is rounded up to full lines, which adds half a line on average.
  return computeFalsePositiveRate(
    bitsPerKey + LINE_BITS / 2 / keys,
    getBloomProbeCount(bitsPerKey),
  );
}

/**
 * Builds a filter from these key hashes (`hashKey`). It is empty if there are no hashes or
 * `bitsPerKey` is 0.
 */
export function buildBloomFilter(hashes: Uint32Array, bitsPerKey: number): Uint8Array {
  if (hashes.length === 0 || bitsPerKey === 0) return new Uint8Array(0);
  const lines = Math.max(1, Math.ceil((hashes.length * bitsPerKey) / LINE_BITS));
  const filter = new Uint8Array(lines * LINE_BYTES);
  const probes = getBloomProbeCount(bitsPerKey);
  for (let i = 0; i < hashes.length; i++) {
    const hash = hashes[i]!;
    const line = Math.floor((hash * lines) / 0x1_0000_0000) * LINE_BYTES;
    let bits = remix(hash);
    for (let probe = 0; probe < probes; probe++) {
      const bit = bits >>> 23;
      filter[line + (bit >>> 3)] = filter[line + (bit >>> 3)]! | (1 << (bit & 7));
      bits = Math.imul(bits, GOLDEN_RATIO_32);
    }
  }
  return filter;
}

/** Returns false only if no key with this hash was added. */
export function mayContain(filter: Uint8Array, probes: number, hash: number): boolean {
  const lines = filter.length / LINE_BYTES;
  const line = Math.floor((hash * lines) / 0x1_0000_0000) * LINE_BYTES;
  let bits = remix(hash);
  for (let probe = 0; probe < probes; probe++) {
    const bit = bits >>> 23;
    if ((filter[line + (bit >>> 3)]! & (1 << (bit & 7))) === 0) return false;
    bits = Math.imul(bits, GOLDEN_RATIO_32);
  }
  return true;
}

/** Mixes the hash again, since its high bits already determine the line. */
function remix(hash: number): number {
  let bits = Math.imul(hash ^ (hash >>> 15), 0x85ebca6b);
  bits = Math.imul(bits ^ (bits >>> 13), 0xc2b2ae35);
  return bits ^ (bits >>> 16);
}
