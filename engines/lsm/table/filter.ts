// The filter of a table rules out most keys that the table does not contain. There are two kinds,
// Bloom and binary fuse, and each table records which kind it has.

import {
  buildBloomFilter,
  estimateBloomFalsePositiveRate,
  getBloomProbeCount,
  mayContain,
} from "./bloom.ts";
import { buildFuse, computeFuseWidth, FuseFilter } from "./fuse.ts";

/** The filter kinds, indexed by the number that is stored in the table file. */
export const FILTER_KINDS = ["bloom", "fuse"] as const;

export type FilterKind = (typeof FILTER_KINDS)[number];

/** The table metadata that is needed to query its filter. */
export interface FilterMetadata {
  /** The size of the filter in bytes; 0 if the table has no filter. */
  readonly filterLength: number;
  /** Bits that each key sets in a Bloom filter, or the length of a fingerprint in a fuse filter. */
  readonly filterProbes: number;
  /** An index into FILTER_KINDS. */
  readonly filterKind: number;
}

export interface Filter {
  /** Returns false only if no key with this hash was added. */
  mayContain(hash: number): boolean;
}

interface BuiltFilter extends Omit<FilterMetadata, "filterLength"> {
  /** Empty if there is no filter. */
  readonly bytes: Uint8Array;
}

/** Builds a filter from these key hashes (`hashKey`). May reorder `hashes`. */
export function buildTableFilter(
  kind: FilterKind,
  hashes: Uint32Array,
  bitsPerKey: number,
): BuiltFilter {
  const isFuse = kind === "fuse";
  return {
    filterKind: FILTER_KINDS.indexOf(kind),
    filterProbes: isFuse ? computeFuseWidth(bitsPerKey) : getBloomProbeCount(bitsPerKey),
    bytes: isFuse ? buildFuse(hashes, bitsPerKey) : buildBloomFilter(hashes, bitsPerKey),
  };
}

/** Returns the expected false positive rate of a filter with about the given number of keys. */
export function estimateFalsePositiveRate(
  kind: FilterKind,
  keys: number,
  bitsPerKey: number,
): number {
  return kind === "fuse"
    ? 2 ** -computeFuseWidth(bitsPerKey)
    : estimateBloomFalsePositiveRate(keys, bitsPerKey);
}

/**
 * Returns undefined if the table has no filter, or a filter of an unknown kind. The caller must
 * then assume that any key may be present.
 */
export function openFilter(
  { filterLength, filterProbes, filterKind }: FilterMetadata,
  bytes: Uint8Array,
): Filter | undefined {
  if (filterLength === 0) return undefined;
  const kind = FILTER_KINDS[filterKind];
  if (kind === undefined) return undefined;
  return kind === "fuse"
    ? new FuseFilter(bytes, filterProbes)
    : new BloomFilter(bytes, filterProbes);
}

class BloomFilter implements Filter {
  readonly #bytes: Uint8Array;
  readonly #probes: number;

  constructor(bytes: Uint8Array, probes: number) {
    this.#bytes = bytes;
    this.#probes = probes;
  }

  mayContain(hash: number): boolean {
    return mayContain(this.#bytes, this.#probes, hash);
  }
}
