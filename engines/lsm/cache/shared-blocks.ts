// A cache of decompressed blocks that all threads of a shared engine use, so that they do not each
// keep a copy. The cache is set-associative: the table id and block index determine the set of
// frames that may hold a block.
//
// Steps of `find`:
//  1. Search the frames of the set for the block.
//  2. Copy the block, because another thread may replace it at any time.
//  3. Discard the copy if the frame was modified in the meantime.
//
// Invariants:
//  I1. The version of a frame is odd while its content is being changed, and is higher afterwards
//      (a seqlock). If a thread dies during a change, the version stays odd and the frame is never
//      used again.

const FRAMES_PER_SET = 8;

/** The index of each 32-bit word in a frame header; `words` is the header length. */
const FrameHeader = { version: 0, table: 1, block: 2, length: 3, wasUsed: 4, words: 5 } as const;

/** The shared memory that another thread needs in order to use the cache. */
export interface SharedBlocksMemory {
  /** Identifies the cache, because each message delivers the buffers as new objects. */
  readonly id: number;
  /** The headers of all frames (see `FrameHeader`). */
  readonly heads: Int32Array<SharedArrayBuffer>;
  readonly frames: SharedArrayBuffer;
  readonly frameBytes: number;
}

let lastId = 0;

export class SharedBlocks {
  readonly memory: SharedBlocksMemory;
  readonly #setCount: number;
  readonly #heads: Int32Array;
  /** Views of the frames that this thread has used so far. */
  readonly #frames: (Uint8Array | undefined)[];
  readonly #copy: Buffer;
  /** Views of the start of `#copy`, indexed by length, so that a read allocates nothing. */
  readonly #copies: (Buffer | undefined)[] = [];
  #clockHand = 0;

  constructor(memory: SharedBlocksMemory) {
    this.memory = memory;
    this.#heads = memory.heads;
    const frameCount = memory.heads.length / FrameHeader.words;
    this.#setCount = frameCount / FRAMES_PER_SET;
    this.#frames = new Array(frameCount).fill(undefined);
    this.#copy = Buffer.alloc(memory.frameBytes);
  }

  /** Creates a cache for blocks of about `blockBytes`; undefined if not even one set fits. */
  static ofSize(sizeBytes: number, blockBytes: number): SharedBlocks | undefined {
    const frameBytes = (blockBytes + Math.ceil(blockBytes / 8) + 7) & ~7;
    const setBytes = FRAMES_PER_SET * (frameBytes + 4 * FrameHeader.words);
    const frameCount = Math.floor(sizeBytes / setBytes) * FRAMES_PER_SET;
    if (frameCount === 0) return undefined;
    const heads = new Int32Array(new SharedArrayBuffer(4 * FrameHeader.words * frameCount));
    const frames = new SharedArrayBuffer(frameCount * frameBytes);
    return new SharedBlocks({ id: ++lastId, heads, frames, frameBytes });
  }

  get sizeBytes(): number {
    return this.memory.heads.byteLength + this.memory.frames.byteLength;
  }

  /** Returns a copy of the block, which is valid until the next call. */
  find(table: number, block: number): Uint8Array | undefined {
    const heads = this.#heads;
    const first = this.#findFirstFrame(table, block);
    for (let frame = first; frame < first + FRAMES_PER_SET; frame++) {
      const head = frame * FrameHeader.words;
      if (heads[head + FrameHeader.block] !== block || heads[head + FrameHeader.table] !== table)
        continue;
      const version = Atomics.load(heads, head);
      const length = heads[head + FrameHeader.length]!;
      const isSameBlock =
        heads[head + FrameHeader.block] === block && heads[head + FrameHeader.table] === table;
      if ((version & 1) === 1 || !isSameBlock) continue;
      this.#copy.set(this.#getFrame(frame));
      // Use compare-exchange as a fence: earlier reads could be reordered after a plain load.
      if (Atomics.compareExchange(heads, head, version, version) !== version) continue;
      heads[head + FrameHeader.wasUsed] = 1;
      this.#copies[length] ??= this.#copy.subarray(0, length);
      return this.#copies[length];
    }
    return undefined;
  }

  /** Stores a copy of the block, evicting another if needed. Returns false if it is too long. */
  add(table: number, block: number, bytes: Uint8Array): boolean {
    if (bytes.length > this.memory.frameBytes) return false;
    const heads = this.#heads;
    const frame = this.#pickVictim(this.#findFirstFrame(table, block));
    const head = frame * FrameHeader.words;
    const version = Atomics.load(heads, head);
    // If another thread is writing the frame, skip caching; the block is simply read again later.
    if ((version & 1) === 1) return true;
    if (Atomics.compareExchange(heads, head, version, version + 1) !== version) return true;
    heads[head + FrameHeader.table] = table;
    heads[head + FrameHeader.block] = block;
    heads[head + FrameHeader.length] = bytes.length;
    heads[head + FrameHeader.wasUsed] = 0;
    this.#getFrame(frame).set(bytes);
    Atomics.store(heads, head, version + 2);
    return true;
  }

  /** Returns an empty frame of the set, or else the frame that the clock algorithm evicts. */
  #pickVictim(first: number): number {
    for (let frame = first; frame < first + FRAMES_PER_SET; frame++) {
      if (this.#heads[frame * FrameHeader.words + FrameHeader.length] === 0) return frame;
    }
    for (;;) {
      this.#clockHand = (this.#clockHand + 1) % FRAMES_PER_SET;
      const used = (first + this.#clockHand) * FrameHeader.words + FrameHeader.wasUsed;
      if (this.#heads[used] === 0) return first + this.#clockHand;
      this.#heads[used] = 0;
    }
  }

  #findFirstFrame(table: number, block: number): number {
    const hash = Math.imul(Math.imul(table, 0x9e3779b1) ^ block, 0x85ebca6b);
    return (((hash ^ (hash >>> 15)) >>> 0) % this.#setCount) * FRAMES_PER_SET;
  }

  #getFrame(frame: number): Uint8Array {
    const { frames, frameBytes } = this.memory;
    this.#frames[frame] ??= new Uint8Array(frames, frame * frameBytes, frameBytes);
    return this.#frames[frame];
  }
}
