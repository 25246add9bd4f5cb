// The memory of the block cache (block-cache.ts). Blocks lie back to back in segments, so caching a
// block allocates nothing, and memory is freed in pieces that the system can take back.
//
//   entry := blockNumber: i32, length: i32, wasUsed: i32, the block, padding to 4 bytes
//
// Invariants:
//  I1. An entry is live exactly if its table's `CachedBlocks` points to it.
//  I2. A segment without live entries is freed or refilled at once.

const Header = { number: 0, length: 1, wasUsed: 2 } as const;
const HEADER_BYTES = 12;

export function computeEntryBytes(blockBytes: number): number {
  return HEADER_BYTES + ((blockBytes + 3) & ~3);
}

/** Locates the cached blocks of one table. */
export class CachedBlocks {
  static readonly BYTES_PER_BLOCK = 12;
  readonly segments: (BlockSegment | undefined)[];
  /** For a cached block, the offset of its entry. For another, the time of its last miss. */
  readonly places: Int32Array;

  constructor(blockCount: number) {
    this.segments = new Array(blockCount).fill(undefined);
    this.places = new Int32Array(blockCount);
  }

  /** @param isUse whether the block gets a second chance before it is evicted */
  find(number: number, isUse: boolean): Uint8Array | undefined {
    return this.segments[number]?.read(this.places[number]!, isUse);
  }
}

export class BlockSegment {
  readonly #memory: ArrayBuffer;
  readonly #bytes: Uint8Array;
  readonly #words: Int32Array;
  /** The table of each entry, in order. */
  readonly #owners: CachedBlocks[] = [];
  #end = 0;
  liveCount = 0;

  constructor(sizeBytes: number) {
    this.#memory = Buffer.allocUnsafeSlow(sizeBytes).buffer;
    this.#bytes = new Uint8Array(this.#memory);
    this.#words = new Int32Array(this.#memory);
  }

  get freeBytes(): number {
    return this.#bytes.length - this.#end;
  }

  read(offset: number, isUse: boolean): Uint8Array {
    const words = this.#words;
    if (isUse) words[(offset >> 2) + Header.wasUsed] = 1;
    return new Uint8Array(
      this.#memory,
      offset + HEADER_BYTES,
      words[(offset >> 2) + Header.length],
    );
  }

  add(owner: CachedBlocks, number: number, block: Uint8Array): void {
    const offset = this.#end;
    this.#words[(offset >> 2) + Header.number] = number;
    this.#words[(offset >> 2) + Header.length] = block.length;
    this.#words[(offset >> 2) + Header.wasUsed] = 0;
    this.#bytes.set(block, offset + HEADER_BYTES);
    this.#end += computeEntryBytes(block.length);
    this.#owners.push(owner);
    this.liveCount++;
    owner.segments[number] = this;
    owner.places[number] = offset;
  }

  /** Evicts all blocks, or those not used since the last call. The others move to the front. */
  evictBlocks(which: "all" | "unused"): void {
    const words = this.#words;
    const owners = this.#owners;
    let offset = 0;
    this.#end = 0;
    this.liveCount = 0;
    for (const owner of owners) {
      const from = offset;
      const number = words[(from >> 2) + Header.number]!;
      offset += computeEntryBytes(words[(from >> 2) + Header.length]!);
      if (owner.segments[number] !== this || owner.places[number] !== from) continue;
      if (which === "all" || words[(from >> 2) + Header.wasUsed] === 0) {
        owner.segments[number] = undefined;
        owner.places[number] = 0;
        continue;
      }
      words[(from >> 2) + Header.wasUsed] = 0;
      if (from > this.#end) this.#bytes.copyWithin(this.#end, from, offset);
      owner.places[number] = this.#end;
      owners[this.liveCount++] = owner;
      this.#end += offset - from;
    }
    owners.length = this.liveCount;
  }

  /** Moves the blocks to `other` if they fit. Call it right after `evictBlocks`. */
  tryMoveTo(other: BlockSegment): boolean {
    if (other === this || other.freeBytes < this.#end) return false;
    let offset = 0;
    for (const owner of this.#owners) {
      const block = this.read(offset, false);
      other.add(owner, this.#words[(offset >> 2) + Header.number]!, block);
      offset += computeEntryBytes(block.length);
    }
    return true;
  }

  /** Frees the memory now. V8 would wait for its next full collection (shared-memory.ts). */
  free(): void {
    this.evictBlocks("all");
    this.#memory.transfer(0);
  }
}
