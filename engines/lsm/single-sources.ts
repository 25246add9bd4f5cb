// Merges sources that have each key once, and only entries that the scan sees. Without snapshots
// these are all: an older version of a key is then in an older part of the store.
//
// Of a key that several sources have, the newest part decides; the others step over it.
//
// Keys that wait to be merged are neighbours, so that they begin alike. The next four bytes, as a
// number, are the head of a source. Whole keys are compared only where heads are equal.
//
// Invariants:
//  I1. The sources are in the order of their next keys, and no two have the same one.
//  I2. While there are several sources, all keys that are left in their runs have their first
//      `#commonBytes` in common, and each head has the bytes behind these.

import { commonLength, compareRanges, orderedWord } from "../storage/keys.ts";
import { EntryKind } from "./block.ts";
import type { EntrySource } from "./entry-source.ts";
import type { ScanRecords } from "./scan-records.ts";

export class SingleSources {
  /** The sources as given, the newest first. */
  readonly #byAge: readonly EntrySource[];
  readonly #sources: EntrySource[] = [];
  readonly #reverse: boolean;
  readonly #onSkip: (source: EntrySource) => void;
  #commonBytes = 0;

  /**
   * @param sources the newest first
   * @param onSkip called for each entry that a newer one replaces
   */
  constructor(
    sources: readonly EntrySource[],
    reverse: boolean,
    onSkip: (source: EntrySource) => void,
  ) {
    this.#byAge = sources;
    this.#reverse = reverse;
    this.#onSkip = onSkip;
    this.renewHeads();
    for (let rank = 0; rank < sources.length; rank++) sources[rank]!.rank = rank;
    for (const source of sources) {
      if (source.done) continue;
      this.#sources.unshift(source);
      this.#settle();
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

  /** Moves the top source on. */
  advance(): void {
    const sources = this.#sources;
    const top = sources[0]!;
    if (sources.length === 1) top.advance();
    else this.#step(top, sources[1]!);
    if (top.done) sources.shift();
    else this.#settle();
  }

  /**
   * Adds records to the chunk until it has `countMax`, or until an entry is not a value in a block
   * that the chunk has copied, or ends its run. That is `pushEntry` and `advance` in one loop.
   */
  moveInto(chunk: ScanRecords, countMax: number): void {
    const sources = this.#sources;
    const step = this.#reverse ? -1 : 1;
    while (chunk.count < countMax && sources.length > 0) {
      const top = sources[0]!;
      const { run, at } = top;
      if (at === top.lastAt || run.kinds[at] !== EntryKind.value || !chunk.holds(run)) return;
      chunk.pushHeld(run, at, top.keyStart, top.keyLength);
      const start = run.keyStarts[at + step]!;
      const end = run.keyEnds[at + step]!;
      top.at = at + step;
      top.keyStart = start;
      top.keyLength = end - start;
      if (sources.length === 1) continue;
      top.head = orderedWord(run.keys, start + this.#commonBytes, end);
      if (step * (top.head - sources[1]!.head) >= 0) this.#settle();
    }
  }

  /** Finds what the keys have in common now. Between two calls it only gets shorter. */
  renewHeads(): void {
    let first: EntrySource | undefined;
    let common = 0;
    for (const source of this.#byAge) {
      if (source.done) continue;
      if (first === undefined) [first, common] = [source, source.keyLength];
      const ofEnd = commonWith(first, source, source.lastAt);
      common = Math.min(common, ofEnd, commonWith(first, source, source.at));
    }
    this.#setCommon(common);
  }

  #setCommon(common: number): void {
    this.#commonBytes = common;
    for (const source of this.#byAge) if (!source.done) this.#readHead(source);
  }

  #readHead(source: EntrySource): void {
    const { run, keyStart, keyLength } = source;
    source.head = orderedWord(run.keys, keyStart + this.#commonBytes, keyStart + keyLength);
  }

  /** Moves a source on, and keeps I2 by the key of another. */
  #step(source: EntrySource, other: EntrySource): void {
    const isLast = source.at === source.lastAt;
    source.advance();
    if (source.done) return;
    // The keys of a new run lie between the key before it and its last one.
    const common = isLast ? commonWith(other, source, source.lastAt) : this.#commonBytes;
    if (common < this.#commonBytes) this.#setCommon(common);
    else this.#readHead(source);
  }

  /** Moves the first source to its place (I1). */
  #settle(): void {
    const sources = this.#sources;
    let moved = sources[0]!;
    for (let at = 0; at + 1 < sources.length; ) {
      const other = sources[at + 1]!;
      const ascending = moved.head - other.head || compare(moved, other, this.#commonBytes);
      const order = this.#reverse ? -ascending : ascending;
      if (order < 0) break;
      if (order > 0) {
        sources[at] = other;
        sources[++at] = moved;
        continue;
      }
      // The older of the two steps over the key, and goes on behind it.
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

function compare(left: EntrySource, right: EntrySource, from: number): number {
  const [leftLength, rightLength] = [left.keyLength - from, right.keyLength - from];
  const [leftAt, rightAt] = [left.keyStart + from, right.keyStart + from];
  return compareRanges(left.run.keys, leftAt, leftLength, right.run.keys, rightAt, rightLength);
}

/** Returns how many bytes the next key of one source has in common with an entry of another. */
function commonWith(one: EntrySource, { run }: EntrySource, at: number): number {
  const lengthMax = Math.min(one.keyLength, run.keyLength(at));
  return commonLength(one.run.keys, one.keyStart, run.keys, run.keyStart(at), lengthMax);
}
