// One file (inode) of a MemoryDisk: its state in the kernel's page cache, and its state on the
// device.
//
// `#bytes` is the kernel's state. A version is the state at the start of a sync. It stores only the
// old size, and the old content of pages that have been overwritten since. So appending costs no
// extra memory, and completing a sync only drops versions, however long the file is.
//
// Steps of `losePower`:
//  1. For each sector changed since the oldest version, keep either the device's or the kernel's
//     content. Rarely, use the content at the start of an unfinished sync or, where the file has
//     grown, the content of a removed file.
//  2. Choose a size that the file has had since that version, or one that includes the last kept
//     sector.
//
// Invariants:
//  I1. There is at least one version, and the oldest is the state on the device, except for the
//      pages in `#lost`.
//  I2. The pages of a version are valid up to its size. A page that is in neither this version nor
//      a later one has its current content.
//  I3. The array contains only zeros after the file size.
//  I4. Shared bytes (`#isShared`) are copied before the first write.
//  I5. `#lost` holds the on-device content of the pages whose sync failed. A later sync only
//      persists such a page if it has been written again.

import assert from "node:assert";

const PAGE_BYTES = 4096;
/** The unit in which the device writes. */
const SECTOR_BYTES = 512;
/** One in this many unsynced sectors gets an intermediate version or a removed file's data. */
const STALE_SECTOR_ONE_IN = 32;

/** A seeded random number generator. */
export interface RandomLike {
  /** Uniform over the integers 0 <= x < bound. */
  nextBelow(bound: number): number;
}

interface Version {
  readonly sizeBytes: number;
  /** The old content, by page number, of pages overwritten while this was the newest version. */
  pages: Map<number, Uint8Array> | undefined;
}

const NO_BYTES = new Uint8Array(0);

export class MemoryFile {
  #bytes: Uint8Array;
  #isShared: boolean;
  sizeBytes: number;
  /** I1: versions, oldest first; a sync makes the last one durable. */
  #versions: Version[];
  /** The number of the oldest version. Versions are numbered from the creation of the file. */
  #firstVersion = 0;
  /** I5: the content on the device, by page number. */
  readonly #lost = new Map<number, Uint8Array>();
  /** The size on the device after a failed sync that should have changed it. */
  #lostSizeBytes: number | undefined;
  /** Bytes written since the last sync began. */
  unsyncedBytes = 0;
  #isChanged = false;

  /** @param bytes durable content, which is not copied, and must not be changed by others (I4) */
  constructor(bytes: Uint8Array = NO_BYTES) {
    this.#bytes = bytes;
    this.#isShared = true;
    this.sizeBytes = bytes.length;
    this.#versions = [{ sizeBytes: bytes.length, pages: undefined }];
  }

  /** Returns a view of all bytes, which later writes do not change. */
  share(): Uint8Array {
    this.#isShared = true;
    return this.#bytes.subarray(0, this.sizeBytes);
  }

  /** Returns the number of bytes read. */
  read(buffer: Uint8Array, offset: number, length: number, position: number): number {
    const count = Math.min(length, this.sizeBytes - position);
    if (count <= 0) return 0;
    buffer.set(this.#bytes.subarray(position, position + count), offset);
    return count;
  }

  write(buffer: Uint8Array, offset: number, length: number, position: number): void {
    if (length === 0) return;
    const end = position + length;
    this.#ensureWritable(end);
    this.#saveOldPages(position, end);
    const isEntireBuffer = offset === 0 && length === buffer.length;
    this.#bytes.set(isEntireBuffer ? buffer : buffer.subarray(offset, offset + length), position);
    if (end > this.sizeBytes) this.sizeBytes = end;
    this.unsyncedBytes += length;
    this.#isChanged = true;
  }

  truncate(sizeBytes: number): void {
    this.#ensureWritable(sizeBytes);
    if (sizeBytes < this.sizeBytes) {
      this.#saveOldPages(sizeBytes, this.sizeBytes);
      this.#bytes.fill(0, sizeBytes, this.sizeBytes);
    }
    this.sizeBytes = sizeBytes;
    this.#isChanged = true;
  }

  /** Returns the number of the version that the sync makes durable. */
  beginSync(): number {
    if (this.#isChanged) {
      this.#versions.push({ sizeBytes: this.sizeBytes, pages: undefined });
      this.#isChanged = false;
    }
    this.unsyncedBytes = 0;
    return this.#firstVersion + this.#versions.length - 1;
  }

  /** Records that this version, and so all older ones, are durable. */
  endSync(version: number): void {
    const count = version - this.#firstVersion;
    if (count < 0) return; // A failed sync or a power loss came in between.
    if (this.#lost.size > 0) {
      for (const page of this.#listChangedPages(count)) this.#lost.delete(page);
    }
    this.#lostSizeBytes = undefined;
    if (count === 0) return;
    this.#versions.splice(0, count);
    this.#firstVersion = version;
    assert(
      this.#versions.length > 0,
      "I1: a simulated file must keep at least one version of its content",
    );
  }

  /**
   * Fails a sync as Linux does: its pages count as clean from then on, although they may not be on
   * the device, and the next sync succeeds without them (Rebello et al., "Can Applications Recover
   * from fsync Failures?", USENIX ATC 2020, section 3). A sync that is already running succeeds as
   * well, since the kernel reports the error to only one of several.
   */
  failSync(): void {
    const sizeBytes = this.durableSizeBytes;
    for (const page of this.#listChangedPages(this.#versions.length)) {
      if (!this.#lost.has(page)) this.#lost.set(page, this.#copyPage(0, page));
    }
    this.#resetVersions();
    this.#lostSizeBytes = sizeBytes;
  }

  /**
   * Simulates a power failure. Without `random`, only durable data survives. `stale` is the content
   * of a removed file, which may reappear in unsynced sectors.
   */
  losePower(random?: RandomLike, stale: Uint8Array = NO_BYTES): void {
    const pages = [
      ...new Set([...this.#listChangedPages(this.#versions.length), ...this.#lost.keys()]),
    ];
    pages.sort((a, b) => a - b);
    const kernelBytes = this.sizeBytes;
    const versions = this.#versions.map((version) => version.sizeBytes);
    const sizes = [this.durableSizeBytes, ...versions.slice(1), kernelBytes];
    this.#ensureWritable(Math.max(...sizes));
    const keptEnd = this.#tearSectors(pages, random, stale);
    sizes.push(Math.max(this.durableSizeBytes, Math.min(keptEnd, kernelBytes)));
    this.sizeBytes = sizes[random === undefined ? 0 : random.nextBelow(sizes.length)]!;
    this.#bytes.fill(0, this.sizeBytes);
    this.#lost.clear();
    this.#resetVersions();
  }

  /** The size that is durable. */
  get durableSizeBytes(): number {
    return this.#lostSizeBytes ?? this.#versions[0]!.sizeBytes;
  }

  /** Flips a bit of durable data; the kernel's copy, if separate, stays intact. */
  flip(position: number, bit: number): void {
    assert(position < this.durableSizeBytes, "only durable data can have a bit flipped");
    this.#ensureWritable(position + 1);
    const page = Math.floor(position / PAGE_BYTES);
    const old = this.#lost.get(page) ?? this.#findOldPage(0, page);
    const holder = old ?? this.#bytes;
    const at = old === undefined ? position : position - page * PAGE_BYTES;
    holder[at] = holder[at]! ^ (1 << bit);
  }

  /** Makes the current state the only version. */
  #resetVersions(): void {
    this.#firstVersion += this.#versions.length;
    this.#versions = [{ sizeBytes: this.sizeBytes, pages: undefined }];
    this.#lostSizeBytes = undefined;
    this.#isChanged = false;
    this.unsyncedBytes = 0;
  }

  /** Saves the old bytes from `start` to `end`, which are about to change (I2). */
  #saveOldPages(start: number, end: number): void {
    const version = this.#versions[this.#versions.length - 1]!;
    const limit = Math.min(end, version.sizeBytes);
    if (start >= limit) return;
    version.pages ??= new Map();
    const last = Math.floor((limit - 1) / PAGE_BYTES);
    for (let page = Math.floor(start / PAGE_BYTES); page <= last; page++) {
      if (version.pages.has(page)) continue;
      const pageStart = page * PAGE_BYTES;
      const pageEnd = Math.min(pageStart + PAGE_BYTES, version.sizeBytes);
      version.pages.set(page, copyRange(this.#bytes, pageStart, pageEnd));
    }
  }

  /** Returns the pages written while one of the oldest `count` versions was the newest. */
  #listChangedPages(count: number): Set<number> {
    const changed = new Set<number>();
    for (let i = 0; i < count; i++) {
      const { sizeBytes, pages } = this.#versions[i]!;
      if (pages !== undefined) for (const page of pages.keys()) changed.add(page);
      const next = this.#versions[i + 1]?.sizeBytes ?? this.sizeBytes;
      for (let at = sizeBytes; at < next; at = (Math.floor(at / PAGE_BYTES) + 1) * PAGE_BYTES) {
        changed.add(Math.floor(at / PAGE_BYTES));
      }
    }
    return changed;
  }

  /** Returns the old content of a page in the version at this index (I2), if it has changed. */
  #findOldPage(index: number, page: number): Uint8Array | undefined {
    for (let i = index; i < this.#versions.length; i++) {
      const old = this.#versions[i]!.pages?.get(page);
      if (old !== undefined) return old;
    }
    return undefined;
  }

  /** Returns a copy of the page in the version at this index, limited to that version's size. */
  #copyPage(index: number, page: number): Uint8Array {
    if (index === 0) {
      const lost = this.#lost.get(page);
      if (lost !== undefined) return copyRange(lost, 0, lost.length);
    }
    const start = page * PAGE_BYTES;
    const sizeBytes = index === 0 ? this.durableSizeBytes : this.#versions[index]!.sizeBytes;
    const length = Math.max(0, Math.min(PAGE_BYTES, sizeBytes - start));
    const old = this.#findOldPage(index, page);
    return old === undefined
      ? copyRange(this.#bytes, start, start + length)
      : copyRange(old, 0, Math.min(length, old.length));
  }

  /**
   * Performs step 1 in place. Returns the end of the last sector that keeps the kernel's content.
   */
  #tearSectors(
    pages: readonly number[],
    random: RandomLike | undefined,
    stale: Uint8Array,
  ): number {
    // Vary the severity: a failure may lose little, nearly everything, or all after some point.
    // Each sector survives with a probability of `keptQuarters` / 4.
    const keptQuarters = random === undefined ? 0 : random.nextBelow(5);
    const sectors = pages.length * (PAGE_BYTES / SECTOR_BYTES);
    let sectorsLeft = random?.nextBelow(4) === 0 ? random.nextBelow(sectors + 1) : sectors;
    const kernelBytes = this.sizeBytes;
    const durableBytes = this.durableSizeBytes;
    let keptEnd = 0;
    for (const page of pages) {
      const durable = this.#copyPage(0, page);
      const index = random === undefined ? 0 : random.nextBelow(this.#versions.length);
      const intermediate = index > 0 ? this.#copyPage(index, page) : undefined;
      for (let at = 0; at < PAGE_BYTES; at += SECTOR_BYTES) {
        const position = page * PAGE_BYTES + at;
        const isReached = sectorsLeft-- > 0;
        const isKept = isReached && random !== undefined && random.nextBelow(4) < keptQuarters;
        const isOlder =
          isReached && random !== undefined && random.nextBelow(STALE_SECTOR_ONE_IN) === 0;
        // A truncated block was not written, so it has its old content if the truncation is lost.
        if (position >= kernelBytes) this.#putSector(durable, at, position);
        else if (isOlder && intermediate !== undefined) this.#putSector(intermediate, at, position);
        else if (isOlder && position >= durableBytes) this.#putSector(stale, position, position);
        else if (isKept) keptEnd = position + SECTOR_BYTES;
        else this.#putSector(durable, at, position);
      }
    }
    return keptEnd;
  }

  /** Replaces the sector at `position` by the one at `from` of `source`, padded with zeros. */
  #putSector(source: Uint8Array, from: number, position: number): void {
    const end = Math.min(position + SECTOR_BYTES, this.#bytes.length);
    if (position >= end) return;
    this.#bytes.fill(0, position, end);
    const sourceEnd = Math.min(from + SECTOR_BYTES, from + end - position);
    this.#bytes.set(source.subarray(from, sourceEnd), position);
  }

  /** Ensures that the array is not shared (I4), and can hold `sizeBytes`. */
  #ensureWritable(sizeBytes: number): void {
    if (!this.#isShared && sizeBytes <= this.#bytes.length) return;
    const isGrowing = sizeBytes > this.#bytes.length && !this.#isShared;
    const copy = new Uint8Array(Math.max(isGrowing ? sizeBytes * 2 : sizeBytes, this.sizeBytes));
    copy.set(this.#bytes.subarray(0, this.sizeBytes));
    this.#bytes = copy;
    this.#isShared = false;
  }
}

/** Copies bytes; `slice` of a Node buffer would be a view. */
function copyRange(source: Uint8Array, start: number, end: number): Uint8Array {
  const copy = new Uint8Array(end - start);
  copy.set(source.subarray(start, end));
  return copy;
}
