// Turns the kernel's read-ahead off for files that get random reads and do not fit in memory.
//
// Linux takes cached pages before a miss as a sign of a sequential read (`page_cache_sync_ra` in
// mm/readahead.c), so it also reads ahead after many random reads. That warms a store which fits in
// memory. In a larger store, the extra pages only occupy the device and evict other pages.

/** A read of this length belongs to a scan or a large value, and both gain from read-ahead. */
const LONG_READ_BYTES_MIN = 64 * 1024;

export interface ReadAheadSystem {
  readMemoryBytes(): number;
  readFileBytes(fd: number): number;
  setReadAhead(fd: number, isEnabled: boolean): void;
}

export class ReadAheadControl {
  readonly #system: ReadAheadSystem;
  /** The open files in which a short read has missed the page cache. */
  readonly #files = new Map<number, { readonly sizeBytes: number; readsAhead: boolean }>();
  #totalBytes = 0;
  #memoryBytes: number | undefined;

  constructor(system: ReadAheadSystem) {
    this.#system = system;
  }

  noteMiss(fd: number, length: number): void {
    if (length >= LONG_READ_BYTES_MIN) return;
    let file = this.#files.get(fd);
    if (file === undefined) {
      file = { sizeBytes: this.#system.readFileBytes(fd), readsAhead: true };
      this.#files.set(fd, file);
      this.#totalBytes += file.sizeBytes;
    }
    this.#memoryBytes ??= this.#system.readMemoryBytes();
    const fitsInMemory = this.#totalBytes <= this.#memoryBytes;
    if (file.readsAhead === fitsInMemory) return;
    file.readsAhead = fitsInMemory;
    this.#system.setReadAhead(fd, fitsInMemory);
  }

  noteRead(fd: number, length: number): void {
    if (length < LONG_READ_BYTES_MIN) return;
    const file = this.#files.get(fd);
    if (file === undefined || file.readsAhead) return;
    file.readsAhead = true;
    this.#system.setReadAhead(fd, true);
  }

  noteClose(fd: number): void {
    this.#totalBytes -= this.#files.get(fd)?.sizeBytes ?? 0;
    this.#files.delete(fd);
  }
}
