// A fast merge for sources that hold at most one version of each key, and only entries visible to
// the scan. Without snapshots this is true of all sources, because an older version of a key is
// then always in an older memtable or table.
//
// If several sources have the same key, the newest source wins and the other sources skip the key.
// A source is read one "run" at a time, which is a batch of decoded entries (`EntryRun`).
//
// The keys being merged are close in key order, so they share a prefix. The four bytes after that
// prefix, read as a number, are the "head" of a source. Full keys are compared only if the heads
// are equal.
//
// Invariants:
//  I1. The sources are sorted by their next keys, and no two sources have the same next key.
//  I2. While there are several sources, all keys remaining in their current runs share the first
//      `#commonBytes` bytes, and each head holds the bytes that follow this prefix.

import { compareRanges, countCommonPrefix, readSortPrefix } from "../../storage/keys.ts";
import { EntryKind } from "../table/block.ts";
import type { EntrySource } from "../table/entry-source.ts";
import type { ScanRecords } from "./scan-records.ts";

export class SingleVersionMerger {
  /** The sources in their original order, newest first. */
  readonly #byAge: readonly EntrySource[];
  readonly #sources: EntrySource[] = [];
  readonly #reverse: boolean;
  readonly #onSkip: (source: EntrySource) => void;
  #commonBytes = 0;

  /**
   * @param sources the sources to merge, newest first
   * @param onSkip called for each entry that is shadowed by a newer entry
   */
  constructor(
    sources: readonly EntrySource[],
    reverse: boolean,
    onSkip: (source: EntrySource) => void,
  ) {
    this.#byAge = sources;
    this.#reverse = reverse;
    this.#onSkip = onSkip;
    this.recomputeHeads();
    for (let rank = 0; rank < sources.length; rank++) sources[rank]!.rank = rank;
    for (const source of sources) {
      if (source.done) continue;
      this.#sources.unshift(source);
      this.#restoreOrder();
    }
  }

  /** The source with the next entry; undefined at the end. */
  get top(): EntrySource | undefined {
    return this.#sources[0];
  }

  /** The number of sources that have entries left. */
  get count(): number {
    return this.#sources.length;
  }

  /** Advances the top source to its next entry. */
  advance(): void {
    const sources = this.#sources;
    const top = sources[0]!;
    if (sources.length === 1) top.advance();
    else this.#step(top, sources[1]!);
    if (top.done) sources.shift();
    else this.#restoreOrder();
  }

  /**
   * Adds records to the chunk until it holds `countMax`. Stops early at the last entry of a run,
   * and at an entry that is not an inline value in a block that the chunk has copied. This fuses
   * `pushEntry` and `advance` into one loop.
   */
  moveInto(chunk: ScanRecords, countMax: number): void {
    const sources = this.#sources;
    const step = this.#reverse ? -1 : 1;
    while (chunk.count < countMax && sources.length > 0) {
      const top = sources[0]!;
      const { run, at } = top;
      if (at === top.lastAt || run.kinds[at] !== EntryKind.value || !chunk.holds(run)) return;
      chunk.pushFromCopiedBlock(run, at, top.keyStart, top.keyLength);
      const start = run.keyStarts[at + step]!;
      const end = run.keyEnds[at + step]!;
      top.at = at + step;
      top.keyStart = start;
      top.keyLength = end - start;
      if (sources.length === 1) continue;
      top.head = readSortPrefix(run.keys, start + this.#commonBytes, end);
      if (step * (top.head - sources[1]!.head) >= 0) this.#restoreOrder();
    }
  }

  /** Recomputes the common prefix and the heads. Between calls, the prefix can only shrink. */
  recomputeHeads(): void {
    let first: EntrySource | undefined;
    let common = 0;
    for (const source of this.#byAge) {
      if (source.done) continue;
      if (first === undefined) [first, common] = [source, source.keyLength];
      const commonWithLastKey = computeCommonPrefixLength(first, source, source.lastAt);
      common = Math.min(
        common,
        commonWithLastKey,
        computeCommonPrefixLength(first, source, source.at),
      );
    }
    this.#setCommonPrefix(common);
  }

  #setCommonPrefix(common: number): void {
    this.#commonBytes = common;
    for (const source of this.#byAge) if (!source.done) this.#readHead(source);
  }

  #readHead(source: EntrySource): void {
    const { run, keyStart, keyLength } = source;
    source.head = readSortPrefix(run.keys, keyStart + this.#commonBytes, keyStart + keyLength);
  }

  /** Advances `source`, and maintains I2 by comparing its keys with the next key of `other`. */
  #step(source: EntrySource, other: EntrySource): void {
    const isLast = source.at === source.lastAt;
    source.advance();
    if (source.done) return;
    // The keys of a new run lie between the previous key and the run's last key.
    const common = isLast
      ? computeCommonPrefixLength(other, source, source.lastAt)
      : this.#commonBytes;
    if (common < this.#commonBytes) this.#setCommonPrefix(common);
    else this.#readHead(source);
  }

  /** Moves the first source to its sorted position (I1). */
  #restoreOrder(): void {
    const sources = this.#sources;
    let moved = sources[0]!;
    for (let at = 0; at + 1 < sources.length;) {
      const other = sources[at + 1]!;
      const ascending = moved.head - other.head || compareNextKeys(moved, other, this.#commonBytes);
      const order = this.#reverse ? -ascending : ascending;
      if (order < 0) break;
      if (order > 0) {
        sources[at] = other;
        sources[++at] = moved;
        continue;
      }
      // Equal keys: the older source skips the key, and is then sorted in after the newer source.
      let newer = other;
      if (moved.rank < other.rank) {
        at++;
        newer = moved;
        moved = other;
      }
      this.#onSkip(moved);
      this.#step(moved, newer);
      if (!moved.done) continue;
      sources.splice(at, 1);
      break;
    }
  }
}

function compareNextKeys(left: EntrySource, right: EntrySource, from: number): number {
  const leftLength = left.keyLength - from;
  const rightLength = right.keyLength - from;
  const leftAt = left.keyStart + from;
  const rightAt = right.keyStart + from;
  return compareRanges(left.run.keys, leftAt, leftLength, right.run.keys, rightAt, rightLength);
}

/** Returns the common prefix length of the first source's next key and entry `at` of the second. */
function computeCommonPrefixLength(source: EntrySource, { run }: EntrySource, at: number): number {
  const lengthMax = Math.min(source.keyLength, run.keyLength(at));
  return countCommonPrefix(source.run.keys, source.keyStart, run.keys, run.keyStart(at), lengthMax);
}
