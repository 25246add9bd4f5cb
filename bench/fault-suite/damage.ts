// The ways in which the files of a closed store can be damaged, and the numbering of their cases.

import type { RandomLike } from "../../engines/storage/memory-file.ts";

/** File contents, keyed by path relative to the store's directory. */
export type Files = ReadonlyMap<string, Uint8Array>;

export interface Damage {
  readonly file: string;
  /** Offset of the first damaged byte. */
  readonly from: number;
  /** End of the damaged range, exclusive. The bytes after it are unchanged. */
  readonly to: number;
  /** Describes the change to the file, such as "truncated to 17 of 300 bytes". */
  readonly what: string;
  readonly files: Files;
}

const BLOCK_BYTES = 512;

interface Place {
  readonly name: string;
  readonly bytes: Uint8Array;
  /** Index of the case among those that are possible for this file. */
  readonly nth: number;
  readonly random: RandomLike;
  /** An earlier version of the same file, if there is one. */
  readonly older: Uint8Array | undefined;
}

type Change = Pick<Damage, "from" | "to" | "what"> & { readonly bytes: Uint8Array | undefined };

/**
 * Counts the cases for a file, and applies one of them. `change` returns undefined if the case
 * would change nothing.
 */
interface DamageKind {
  readonly countOf: (bytes: Uint8Array) => number;
  readonly change: (place: Place) => Change | undefined;
}

const blocksOf = (bytes: Uint8Array) => Math.ceil(bytes.length / BLOCK_BYTES);

function replaceBlock(
  { bytes, nth }: Place,
  what: string,
  by: (block: Uint8Array) => Uint8Array,
): Change | undefined {
  const from = nth * BLOCK_BYTES;
  const changed = bytes.slice();
  const block = changed.subarray(from, from + BLOCK_BYTES);
  block.set(by(block).subarray(0, block.length));
  if (Buffer.compare(changed, bytes) === 0) return undefined;
  const to = from + block.length;
  return { from, to, what: `${what} at byte ${from} of ${bytes.length}`, bytes: changed };
}

export const DAMAGES = {
  "changed byte": {
    countOf: (bytes) => bytes.length,
    change: ({ bytes, nth, random }) => {
      const changed = bytes.slice();
      changed[nth]! ^= 1 + random.nextBelow(255);
      const what = `byte ${nth} of ${bytes.length} changed from ${bytes[nth]} to ${changed[nth]}`;
      return { from: nth, to: nth + 1, what, bytes: changed };
    },
  },
  "cut file": {
    countOf: (bytes) => bytes.length,
    change: ({ bytes, nth }) => {
      const what = `truncated to ${nth} of ${bytes.length} bytes`;
      return { from: nth, to: bytes.length, what, bytes: bytes.subarray(0, nth) };
    },
  },
  "swapped blocks": {
    countOf: (bytes) => Math.max(0, blocksOf(bytes) - 1),
    change: ({ bytes, nth }) => {
      const from = nth * BLOCK_BYTES;
      const changed = bytes.slice();
      const second = bytes.subarray(from + BLOCK_BYTES, from + 2 * BLOCK_BYTES);
      changed.set(second, from);
      changed.set(bytes.subarray(from, from + BLOCK_BYTES), from + second.length);
      if (Buffer.compare(changed, bytes) === 0) return undefined;
      const what = `the block at byte ${from} was swapped with the next block`;
      return { from, to: from + BLOCK_BYTES + second.length, what, bytes: changed };
    },
  },
  "zeroed block": {
    countOf: blocksOf,
    change: (place) => replaceBlock(place, "zeros", (block) => new Uint8Array(block.length)),
  },
  "repeated block": {
    countOf: (bytes) => Math.max(0, blocksOf(bytes) - 1),
    change: (place) => {
      const { bytes, nth } = place;
      const before = bytes.slice(nth * BLOCK_BYTES, (nth + 1) * BLOCK_BYTES);
      const next = { ...place, nth: nth + 1 };
      return replaceBlock(next, "a copy of the previous block", () => before);
    },
  },
  "missing file": {
    countOf: () => 1,
    change: ({ bytes }) => ({ from: 0, to: bytes.length, what: "deleted", bytes: undefined }),
  },
  "older file": {
    countOf: () => 1,
    change: ({ bytes, older }) => {
      if (older === undefined || Buffer.compare(older, bytes) === 0) return undefined;
      return { from: 0, to: bytes.length, what: "replaced with an earlier version", bytes: older };
    },
  },
} as const satisfies Readonly<Record<string, DamageKind>>;

export type DamageName = keyof typeof DAMAGES;

/** Lock files, which are recreated each time the store is opened. */
const LOCKS = /(?:^|\/)(?:LOCK.*|lock\.mdb|.*-shm)$/;

function damageableFiles(files: Files): readonly string[] {
  return [...files.keys()].filter((name) => !LOCKS.test(name)).sort();
}

export function casesOf(kind: DamageName, files: Files): number {
  const counts = damageableFiles(files).map((name) => DAMAGES[kind].countOf(files.get(name)!));
  return counts.reduce((sum, count) => sum + count, 0);
}

interface Asked {
  readonly files: Files;
  readonly older: Files;
  readonly random: RandomLike;
}

/**
 * Returns damage case `n`, counting from 0. Cases go round-robin over the files, so small files are
 * damaged as often as large ones until their cases are exhausted. Within a file, consecutive cases
 * are spread over its entire length.
 */
export function damageOf(kind: DamageName, n: number, asked: Asked): Damage | undefined {
  const { countOf, change }: DamageKind = DAMAGES[kind];
  const { files, older, random } = asked;
  const all = damageableFiles(files)
    .map((name) => ({ name, count: countOf(files.get(name)!) }))
    .sort((a, b) => a.count - b.count);
  let left = n;
  let done = 0;
  for (let i = 0; i < all.length; i++) {
    const alive = all.length - i;
    const round = (all[i]!.count - done) * alive;
    if (left >= round) {
      left -= round;
      done = all[i]!.count;
      continue;
    }
    const { name, count } = all[i + (left % alive)]!;
    const nth = spread(done + Math.floor(left / alive), count);
    const bytes = files.get(name)!;
    const changed = change({ name, bytes, nth, random, older: older.get(name) });
    if (changed === undefined) return undefined;
    const damaged = new Map(files);
    if (changed.bytes === undefined) damaged.delete(name);
    else damaged.set(name, changed.bytes);
    const { from, to, what } = changed;
    return { file: name, from, to, what: `${name}: ${what}`, files: damaged };
  }
  return undefined;
}

/** Maps `i` through a permutation of 0 to `count` - 1 whose stride follows the golden ratio. */
function spread(i: number, count: number): number {
  let step = Math.max(1, Math.round(count * 0.618));
  while (divisor(step, count) !== 1) step++;
  return (i * step) % count;
}

function divisor(a: number, b: number): number {
  return b === 0 ? a : divisor(b, a % b);
}
