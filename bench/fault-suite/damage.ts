// The ways in which the files of a closed store can be damaged, and the numbering of their cases.

import type { RandomLike } from "../../engines/storage/memory-disk/memory-file.ts";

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

interface DamageSite {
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
  readonly countCases: (bytes: Uint8Array) => number;
  readonly change: (site: DamageSite) => Change | undefined;
}

const countBlocks = (bytes: Uint8Array) => Math.ceil(bytes.length / BLOCK_BYTES);

function replaceBlock(
  { bytes, nth }: DamageSite,
  what: string,
  replace: (block: Uint8Array) => Uint8Array,
): Change | undefined {
  const from = nth * BLOCK_BYTES;
  const changed = bytes.slice();
  const block = changed.subarray(from, from + BLOCK_BYTES);
  block.set(replace(block).subarray(0, block.length));
  if (Buffer.compare(changed, bytes) === 0) return undefined;
  const to = from + block.length;
  return { from, to, what: `${what} at byte ${from} of ${bytes.length}`, bytes: changed };
}

export const DAMAGES = {
  "changed byte": {
    countCases: (bytes) => bytes.length,
    change: ({ bytes, nth, random }) => {
      const changed = bytes.slice();
      changed[nth]! ^= 1 + random.nextBelow(255);
      const what = `byte ${nth} of ${bytes.length} changed from ${bytes[nth]} to ${changed[nth]}`;
      return { from: nth, to: nth + 1, what, bytes: changed };
    },
  },
  "cut file": {
    countCases: (bytes) => bytes.length,
    change: ({ bytes, nth }) => {
      const what = `truncated to ${nth} of ${bytes.length} bytes`;
      return { from: nth, to: bytes.length, what, bytes: bytes.subarray(0, nth) };
    },
  },
  "swapped blocks": {
    countCases: (bytes) => Math.max(0, countBlocks(bytes) - 1),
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
    countCases: countBlocks,
    change: (site) => replaceBlock(site, "zeros", (block) => new Uint8Array(block.length)),
  },
  "repeated block": {
    countCases: (bytes) => Math.max(0, countBlocks(bytes) - 1),
    change: (site) => {
      const { bytes, nth } = site;
      const before = bytes.slice(nth * BLOCK_BYTES, (nth + 1) * BLOCK_BYTES);
      const next = { ...site, nth: nth + 1 };
      return replaceBlock(next, "a copy of the previous block", () => before);
    },
  },
  "missing file": {
    countCases: () => 1,
    change: ({ bytes }) => ({ from: 0, to: bytes.length, what: "deleted", bytes: undefined }),
  },
  "older file": {
    countCases: () => 1,
    change: ({ bytes, older }) => {
      if (older === undefined || Buffer.compare(older, bytes) === 0) return undefined;
      return { from: 0, to: bytes.length, what: "replaced with an earlier version", bytes: older };
    },
  },
} as const satisfies Readonly<Record<string, DamageKind>>;

export type DamageName = keyof typeof DAMAGES;

/** Lock files, which are recreated each time the store is opened. */
const LOCK_FILES = /(?:^|\/)(?:LOCK.*|lock\.mdb|.*-shm)$/;

function listDamageableFiles(files: Files): readonly string[] {
  return [...files.keys()].filter((name) => !LOCK_FILES.test(name)).sort();
}

export function countDamageCases(kind: DamageName, files: Files): number {
  const counts = listDamageableFiles(files).map((name) =>
    DAMAGES[kind].countCases(files.get(name)!),
  );
  return counts.reduce((sum, count) => sum + count, 0);
}

interface DamageInputs {
  readonly files: Files;
  readonly older: Files;
  readonly random: RandomLike;
}

/**
 * Returns damage case `n`, counting from 0. Cases go round-robin over the files, so small files are
 * damaged as often as large ones until their cases are exhausted. Within a file, consecutive cases
 * are spread over its entire length.
 */
export function createDamage(
  kind: DamageName,
  n: number,
  inputs: DamageInputs,
): Damage | undefined {
  const { countCases, change }: DamageKind = DAMAGES[kind];
  const { files, older, random } = inputs;
  const all = listDamageableFiles(files)
    .map((name) => ({ name, count: countCases(files.get(name)!) }))
    .sort((a, b) => a.count - b.count);
  let left = n;
  let casesPerFile = 0;
  for (let i = 0; i < all.length; i++) {
    const remainingFiles = all.length - i;
    const casesInRound = (all[i]!.count - casesPerFile) * remainingFiles;
    if (left >= casesInRound) {
      left -= casesInRound;
      casesPerFile = all[i]!.count;
      continue;
    }
    const { name, count } = all[i + (left % remainingFiles)]!;
    const nth = permute(casesPerFile + Math.floor(left / remainingFiles), count);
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
function permute(i: number, count: number): number {
  let step = Math.max(1, Math.round(count * 0.618));
  while (gcd(step, count) !== 1) step++;
  return (i * step) % count;
}

function gcd(a: number, b: number): number {
  return b === 0 ? a : gcd(b, a % b);
}
