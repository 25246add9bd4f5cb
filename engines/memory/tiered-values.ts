// Reads the value of any key: hot values from memory, and cold values from files.
//
// The parameters `a`, `b` and `c` are the three words of an index entry: the file number, the
// position of the record, and the value length (I1 in memory.ts).
//
// Invariants:
//  I1. A value in memory is the newest value of its key. The exception is the key `#superseded`,
//      whose value is dropped before the next access to memory, and hidden from other threads until
//      then.
//  I2. Only gets count as uses and bring values into memory; scans and snapshots do not.

import type { EngineStats } from "../engine.ts";
import { corruption } from "../errors.ts";
import { type HotUpdate, HotValues } from "../storage/hot/hot-values.ts";
import type { EntryArena } from "../storage/index/entry-arena.ts";
import type { VersionedIndex } from "../storage/index/versioned-index.ts";
import type { LogWriter } from "../storage/log/log-writer.ts";
import { readRecord } from "../storage/log/read-record.ts";
import type { Clock } from "../storage/machine.ts";
import { RECORD_HEADER_BYTES, ReadPool, recordBytes, valueLengthAt } from "../storage/record.ts";
import { type FileTable, OFFSET_UNIT_BYTES } from "./files.ts";

/** One in this many gets is timed. Must be a power of two. */
const SAMPLE_EVERY = 64;

export class TieredValues {
  readonly #versions: VersionedIndex;
  readonly #cold: ColdReader;
  readonly #clock: Clock;
  readonly #hot: HotValues;
  /** The id of a key whose value in memory is outdated, or 0. */
  #superseded = 0;
  #isShared = false;
  /** Releases the write lock that hides the superseded value from other threads. */
  #release: (() => void) | undefined;
  readonly bytesRead = { get: 0, scan: 0, snapshot: 0 };
  /** The reads from files for gets and scans. */
  fileReads = 0;
  #gets = 0;
  #hits = 0;
  #misses = 0;
  /** The value of `#misses` when the current sampled get began. */
  #missesBefore = 0;
  readonly #hitTimes = new LatencySample();
  readonly #missTimes = new LatencySample();

  constructor(versions: VersionedIndex, cold: ColdReader, clock: Clock, memoryBytes: number) {
    this.#versions = versions;
    this.#cold = cold;
    this.#clock = clock;
    this.#hot = new HotValues(memoryBytes);
  }

  /** Moves the hot values to shared memory that other threads can read (hot-reader.ts). */
  share(sendUpdate: (update: HotUpdate) => void): void {
    this.getHotValues().share(sendUpdate);
    this.#isShared = true;
  }

  /** Returns the cache of hot values, after dropping any superseded value (I1). */
  getHotValues(): HotValues {
    if (this.#superseded !== 0) {
      const id = this.#superseded;
      this.#superseded = 0;
      const { entries } = this.#versions.index;
      this.#hot.remove(entries.keyPage(id), entries.keyStart(id), entries.keyLength(id));
      this.#unlockSuperseded();
    }
    return this.#hot;
  }

  /** Returns the value of the key if it is in memory. */
  getHot(key: Uint8Array): Uint8Array | undefined {
    const hot = this.getHotValues();
    const address = hot.find(key, 0, key.length);
    if (address === 0) return undefined;
    this.#hits++;
    return hot.read(address);
  }

  /** Returns the value of an index entry for a get. The entry may be current or from a snapshot. */
  get(id: number, a: number, b: number, c: number): Uint8Array {
    const { entries } = this.#versions.index;
    const address = this.#findAddress(id, a, b);
    if (address !== 0) {
      this.#hits++;
      return this.#hot.read(address);
    }
    this.#misses++;
    const value = this.#readCold(id, a, b, c, "get");
    if (entries.pointsTo(id, a, b)) {
      const keyLength = entries.keyLength(id);
      this.#hot.put(entries.keyPage(id), entries.keyStart(id), keyLength, value);
    }
    return value;
  }

  /** Caches the new value of a key. */
  put(id: number, value: Uint8Array): void {
    // The outdated value is overwritten by this one.
    if (this.#superseded === id) this.#superseded = 0;
    const { entries } = this.#versions.index;
    this.getHotValues().put(
      entries.keyPage(id),
      entries.keyStart(id),
      entries.keyLength(id),
      value,
    );
    this.#unlockSuperseded();
  }

  #unlockSuperseded(): void {
    if (this.#release === undefined) return;
    this.#release();
    this.#release = undefined;
  }

  /** Marks the value in memory, if any, as outdated. */
  supersede(id: number): void {
    this.getHotValues();
    this.#superseded = id;
    if (!this.#isShared) return;
    const { entries } = this.#versions.index;
    const keyLength = entries.keyLength(id);
    this.#release = this.#hot.lockForWrite(entries.keyPage(id), entries.keyStart(id), keyLength);
  }

  /** Reads a value for a scan from its file, without bringing it into memory (I2). */
  readForScan(id: number, a: number, b: number, c: number): Uint8Array {
    return this.#readCold(id, a, b, c, "scan");
  }

  /** Returns a view of the value for writing a snapshot file, valid until the next call. */
  readonly view = (id: number, a: number, b: number, c: number): Uint8Array => {
    const address = this.#findAddress(id, a, b);
    if (address === 0) return this.#readCold(id, a, b, c, "snapshot");
    const { records } = this.#hot;
    const start = records.valueStart(address);
    return records.pageBytes(address).subarray(start, start + c);
  };

  /** Counts a get. Returns its start time if it is sampled, else -1. */
  beginGet(): number {
    this.#gets = (this.#gets + 1) & (SAMPLE_EVERY - 1);
    if (this.#gets !== 0) return -1;
    this.#missesBefore = this.#misses;
    return this.#clock.now();
  }

  /** Ends a sampled get that found a value. */
  endGet(startNs: number): void {
    const times = this.#misses > this.#missesBefore ? this.#missTimes : this.#hitTimes;
    times.add(this.#clock.now() - startNs);
  }

  stats(): EngineStats {
    const hitLatencyNs = this.#hitTimes.meanNs;
    const missLatencyNs = this.#missTimes.meanNs;
    return {
      cacheHits: this.#hits,
      cacheMisses: this.#misses,
      ...(hitLatencyNs === undefined ? {} : { hitLatencyNs }),
      ...(missLatencyNs === undefined ? {} : { missLatencyNs }),
    };
  }

  /** Returns the memory address of an index entry's value, or 0 if it is not in memory. */
  #findAddress(id: number, a: number, b: number): number {
    const { entries } = this.#versions.index;
    if (!entries.pointsTo(id, a, b)) return 0;
    return this.getHotValues().find(
      entries.keyPage(id),
      entries.keyStart(id),
      entries.keyLength(id),
    );
  }

  #readCold(
    id: number,
    a: number,
    b: number,
    c: number,
    purpose: "get" | "scan" | "snapshot",
  ): Uint8Array {
    const before = this.#cold.bytesRead;
    const value = this.#cold.read(this.#versions.index.entries, id, a, b, c);
    const bytes = this.#cold.bytesRead - before;
    this.bytesRead[purpose] += bytes;
    if (bytes > 0 && purpose !== "snapshot") this.fileReads++;
    return value;
  }
}

// Reads values from files, and verifies the checksum, position and key of each.

export class ColdReader {
  readonly #files: FileTable;
  readonly #writer: LogWriter;
  readonly #pool = new ReadPool();
  /** The number of bytes read from files. */
  bytesRead = 0;

  constructor(files: FileTable, writer: LogWriter) {
    this.#files = files;
    this.#writer = writer;
  }

  /**
   * Reads the `length`-byte value of entry `id` from the record at `unit` (in units of
   * `OFFSET_UNIT_BYTES`) of file `number`. The caller owns the result. Throws ENGINE_CORRUPTION,
   * with file and offset, or ENGINE_IO.
   */
  read(entries: EntryArena, id: number, number: number, unit: number, length: number): Uint8Array {
    const stored = this.#files.get(number);
    const offset = unit * OFFSET_UNIT_BYTES;
    const valueAt = RECORD_HEADER_BYTES + entries.keyLength(id);
    const { fileId, tail, tailStart } = this.#writer;
    if (stored.id === fileId && offset >= tailStart) {
      return this.#pool.copy(tail.bytes, offset - tailStart + valueAt, length);
    }
    const bytes = recordBytes(entries.keyLength(id), length);
    const at = this.#pool.take(bytes);
    const { buffer } = this.#pool;
    readRecord(buffer, at, bytes, stored, offset, entries, id);
    this.bytesRead += bytes;
    if (valueLengthAt(buffer, at) !== length) {
      throw corruption(stored.file.path, offset, "the record has a value of another length");
    }
    return buffer.bytes.subarray(at + valueAt, at + valueAt + length);
  }
}

// The mean latency of sampled gets. Sampling spares all other gets from reading the clock.

class LatencySample {
  #count = 0;
  #sumNs = 0;

  add(elapsedNs: number): void {
    this.#count++;
    this.#sumNs += elapsedNs;
  }

  /** Undefined without samples. */
  get meanNs(): number | undefined {
    return this.#count === 0 ? undefined : this.#sumNs / this.#count;
  }
}
