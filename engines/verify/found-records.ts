// Reads every valid record from files that may be damaged, and describes the gaps between the
// records.
//
// Steps for a log:
//  1. In the active log, a torn tail is distinguished from damage as when the store is opened. But
//     if valid records follow, they are salvaged, and the invalid bytes count as damage.
//  2. Every offset at which a record can start is tried. The invalid bytes up to the next valid
//     record form a gap.
//  3. The keys in a gap are taken from the segment's hint file (its key index). Without a hint file
//     they are read from the gap itself, where they may be damaged too.
//
// Steps for a table:
//  1. The index locates the blocks. If the index is damaged, they are found by their checksums.
//  2. A damaged block is a gap. Its keys lie between those of the neighbouring blocks, and the
//     filter, if it is intact, rules out keys that were not in the table.
//  3. Large values are read from their value files. An invalid value is a gap in its value file,
//     with a known key.

import path from "node:path";
import { corruption, ioError } from "../errors.ts";
import { readHint, readHintCoveredBytes } from "../hashlog/hint.ts";
import { EntryKind } from "../lsm/table/block.ts";
import { findBlocks, isEntryBlock } from "../lsm/table/block-search.ts";
import { EntryRun } from "../lsm/table/entry-run.ts";
import { openFilter } from "../lsm/table/filter.ts";
import { BlockReader, readTableMetadata, type TableMetadata } from "../lsm/table/table-file.ts";
import { TableIndex } from "../lsm/table/table-index.ts";
import { getValueFilePath } from "../lsm/table/value-file.ts";
import { ValueReader } from "../lsm/table/value-reader.ts";
import type { File, FileSystem } from "../storage/filesystem.ts";
import {
  LOG_HEADER_BYTES,
  LogWindow,
  readLogHeader,
  readRecordLength,
  replayLog,
} from "../storage/log/log-file.ts";
import {
  hashKey,
  keyLengthAt,
  kindAt,
  RECORD_HEADER_BYTES,
  RecordKind,
  recordBytes,
  sequenceAt,
  valueLengthAt,
} from "../storage/record.ts";
import { type StoreFile, unlessDamaged } from "./store-files.ts";

/** The number of bytes to read before yielding to other work. */
const YIELD_BYTES = 64 * 1024;

export interface Entry {
  readonly key: Uint8Array;
  /** Undefined for a delete. */
  readonly value: Uint8Array | undefined;
  readonly sequence: number;
}

/** A record in a gap. Its value is lost, and only these fields are known. */
export interface LostRecord {
  readonly key: Uint8Array;
  /** Undefined if no intact source, such as a hint file, provides it. */
  readonly sequence: number | undefined;
  readonly isDelete: boolean;
}

/** The keys that a damaged part of a table may have contained. */
export interface KeyRange {
  /** Inclusive; undefined for no bound. */
  readonly from: Uint8Array | undefined;
  /** Inclusive; undefined for no bound. */
  readonly to: Uint8Array | undefined;
  /** Returns false if the table's filter rules the key out. */
  readonly mayHold: (key: Uint8Array) => boolean;
}

/** A part of a file that cannot be read. */
export interface Gap {
  /** The damaged file, if it differs from the file being read (a table's value file). */
  readonly path?: string;
  readonly offset: number;
  readonly bytes: number;
  readonly message: string;
  /** `torn`: may be a write that a crash interrupted. `harmless`: the bytes held no record. */
  readonly kind: "damage" | "torn" | "harmless";
  readonly records: readonly LostRecord[];
  /** Whether `records` is complete, and comes from an intact source. */
  readonly isKnown: boolean;
  /** An upper bound on the number of records in the gap. Default: unbounded. */
  readonly recordsMax?: number;
  /** Only for a table. */
  readonly range?: KeyRange;
  /** The highest sequence number in the table, if it is known. */
  readonly newestSequence?: number;
}

/** Consecutive entries, or a gap. */
export interface ScannedRange {
  readonly entries: readonly Entry[];
  readonly gap?: Gap;
}

const NO_ENTRIES: readonly Entry[] = [];

/** Yields the file's entries and gaps in order. Throws EngineError, but never for damage. */
export function* scanDamagedFile(fileSystem: FileSystem, file: StoreFile): Generator<ScannedRange> {
  if (!fileSystem.existsSync(file.path)) {
    yield describeLostFile(fileSystem, file, "the file is missing");
    return;
  }
  const opened = fileSystem.openSync(file.path, "read");
  try {
    // A file is only listed once its header is durable, so this file has been truncated.
    if (opened.sizeSync() < LOG_HEADER_BYTES) {
      yield describeLostFile(fileSystem, file, "the file is shorter than its header");
      return;
    }
    if (file.name.endsWith(".sst")) yield* new TableSalvager(fileSystem, opened, file).run();
    else yield* new LogSalvager(fileSystem, opened, file).run();
  } catch (error) {
    throw ioError(error, `cannot read ${file.path}`, file.path);
  } finally {
    opened.closeSync();
  }
}

function describeLostFile(fileSystem: FileSystem, file: StoreFile, message: string): ScannedRange {
  const { records, end } = readHintedRecords(fileSystem, file, 0, Number.POSITIVE_INFINITY);
  const range = { from: undefined, to: undefined, mayHold: () => true };
  const gap: Gap = {
    offset: 0,
    bytes: file.sizeBytes ?? 0,
    message,
    kind: "damage",
    records,
    isKnown: file.sizeBytes !== undefined && end >= file.sizeBytes,
    ...(file.name.endsWith(".sst") ? { range } : {}),
  };
  return { entries: NO_ENTRIES, gap };
}

/**
 * Returns the records from `from` to `to` in a segment's hint file, and the end offset it covers.
 */
function readHintedRecords(
  fileSystem: FileSystem,
  { path: filePath, id }: StoreFile,
  from: number,
  to: number,
): { readonly records: LostRecord[]; readonly end: number } {
  const records: LostRecord[] = [];
  const isLog = filePath.endsWith(".log");
  const hint = isLog ? readHint(fileSystem, path.dirname(filePath), id) : undefined;
  hint?.forEach((kind, bytes, start, keyLength, _valueLength, offset, sequence) => {
    if (offset < from || offset >= to) return;
    const key = bytes.slice(start, start + keyLength);
    records.push({ key, sequence, isDelete: kind === RecordKind.delete });
  });
  return { records, end: hint?.coveredBytes ?? 0 };
}

class LogSalvager {
  readonly #fileSystem: FileSystem;
  readonly #opened: File;
  readonly #file: StoreFile;
  readonly #window: LogWindow;
  #fileBytes = 0;

  constructor(fileSystem: FileSystem, opened: File, file: StoreFile) {
    this.#fileSystem = fileSystem;
    this.#opened = opened;
    this.#file = file;
    this.#window = new LogWindow(opened);
  }

  *run(): Generator<ScannedRange> {
    const { id, sizeBytes = 0, isLast } = this.#file;
    if (unlessDamaged(() => readLogHeader(this.#opened, id)) === undefined) {
      const message = "the header fails verification, but holds no records";
      const location = { offset: 0, bytes: LOG_HEADER_BYTES, message };
      yield this.#createGap({ ...location, kind: "harmless", records: [], isKnown: true });
    }
    // Step 1.
    const tornAt = isLast ? this.#findTornTail() : undefined;
    const isSealed = this.#file.sizeBytes !== undefined;
    const fileBytes = isSealed
      ? this.#window.sizeBytes
      : Math.max(tornAt ?? 0, this.#window.dataEnd);
    this.#fileBytes = fileBytes;
    const end = tornAt ?? fileBytes;
    let gapAt = -1;
    let found: Entry[] = [];
    let yieldAt = YIELD_BYTES;
    for (let offset = LOG_HEADER_BYTES; offset < end;) {
      const length = readRecordLength(this.#window, id, offset);
      if (length === 0 && gapAt < 0) gapAt = offset;
      const isGapOver = length > 0 && gapAt >= 0;
      if (isGapOver || offset >= yieldAt) {
        yield { entries: found };
        found = [];
        yieldAt = offset + YIELD_BYTES;
      }
      if (isGapOver) {
        yield this.#describeDamage(gapAt, offset);
        gapAt = -1;
      }
      if (length > 0) this.#collectEntry(offset, length, found);
      // Records begin at multiples of 4.
      offset += Math.max(4, length);
    }
    yield { entries: found };
    const expectedEnd = Math.max(end, sizeBytes);
    if (gapAt >= 0 || end < sizeBytes)
      yield this.#describeDamage(gapAt < 0 ? end : gapAt, expectedEnd);
    if (end < fileBytes) yield this.#describeTornTail(end, fileBytes);
  }

  /** Returns the offset of a torn tail, or else the end of the log; undefined if it is damaged. */
  #findTornTail(): number | undefined {
    const { path: filePath, id, sizeBytes } = this.#file;
    const hinted = () => readHintCoveredBytes(this.#fileSystem, path.dirname(filePath), id) ?? 0;
    return unlessDamaged(() => {
      // The length that is known to have been synced: invalid bytes before it are not a torn tail.
      const provenBytes = sizeBytes ?? hinted();
      const log = { file: this.#opened, fileId: id, isLast: true, provenBytes };
      const { end } = replayLog(this.#fileSystem, log, () => {});
      return this.#hasRecordAfter(end) ? undefined : end;
    });
  }

  /** Returns whether valid records follow the gap at `end`, as can happen after a power failure. */
  #hasRecordAfter(end: number): boolean {
    const { id } = this.#file;
    let offset = end;
    // Skip the valid records of an incomplete batch.
    for (let length = -1; length !== 0; offset += length) {
      length = readRecordLength(this.#window, id, offset);
    }
    for (; offset < this.#window.sizeBytes; offset += 4) {
      if (readRecordLength(this.#window, id, offset) > 0) return true;
    }
    return false;
  }

  #collectEntry(offset: number, length: number, found: Entry[]): void {
    const at = this.#window.locate(offset, length);
    const { buffer } = this.#window;
    const kind = kindAt(buffer, at);
    if (kind === RecordKind.syncMark) return;
    const keyStart = at + RECORD_HEADER_BYTES;
    const keyEnd = keyStart + keyLengthAt(buffer, at);
    const value =
      kind === RecordKind.delete
        ? undefined
        : buffer.bytes.slice(keyEnd, keyEnd + valueLengthAt(buffer, at));
    found.push({
      key: buffer.bytes.slice(keyStart, keyEnd),
      value,
      sequence: sequenceAt(buffer, at),
    });
  }

  #createGap(gap: Gap): ScannedRange {
    return { entries: NO_ENTRIES, gap };
  }

  /** Step 3: describes a damaged range, with the keys that it held. */
  #describeDamage(offset: number, end: number): ScannedRange {
    const hinted = readHintedRecords(this.#fileSystem, this.#file, offset, end);
    const isTruncated = end > this.#window.sizeBytes;
    const bytes = end - offset;
    const location = { offset, bytes };
    const message = isTruncated
      ? "the end of the file is missing"
      : `${bytes} bytes fail verification`;
    if (hinted.end >= end) {
      return this.#createGap({
        ...location,
        message,
        kind: "damage",
        records: hinted.records,
        isKnown: true,
      });
    }
    if (bytes === RECORD_HEADER_BYTES && !isTruncated && hinted.end <= offset) {
      const at = this.#window.locate(offset, RECORD_HEADER_BYTES);
      if (kindAt(this.#window.buffer, at) === RecordKind.syncMark) {
        const what = "a sync mark fails verification, but holds no data";
        return this.#createGap({
          ...location,
          message: what,
          kind: "harmless",
          records: [],
          isKnown: true,
        });
      }
    }
    const read = this.#readDamagedKeys(Math.max(offset, hinted.end), end);
    const records = [...hinted.records, ...read.records];
    const recordsMax = hinted.records.length + read.recordsMax;
    return this.#createGap({
      ...location,
      message,
      kind: "damage",
      records,
      isKnown: false,
      recordsMax,
    });
  }

  #describeTornTail(offset: number, end: number): ScannedRange {
    const message =
      "an incomplete write, probably interrupted by a crash before it was acknowledged";
    const { records } = this.#readDamagedKeys(offset, end);
    const location = { offset, bytes: end - offset };
    return this.#createGap({ ...location, message, kind: "torn", records, isKnown: false });
  }

  /**
   * Reads the keys of damaged records by following their length fields while these are plausible.
   */
  #readDamagedKeys(
    from: number,
    to: number,
  ): { readonly records: LostRecord[]; readonly recordsMax: number } {
    const window = this.#window;
    const records: LostRecord[] = [];
    let offset = from;
    while (offset < to) {
      const head = window.locate(offset, RECORD_HEADER_BYTES);
      if (head < 0) break;
      const kind = kindAt(window.buffer, head);
      const isPlausible = kind >= RecordKind.put && kind <= RecordKind.syncMark;
      // Stop if a bad length may have led here. In the first record, the kind itself may be
      // damaged.
      if (!isPlausible && offset > from) break;
      const isDelete = kind === RecordKind.delete;
      const keyLength = keyLengthAt(window.buffer, head);
      const next = offset + recordBytes(keyLength, valueLengthAt(window.buffer, head));
      const at = window.locate(offset, RECORD_HEADER_BYTES + keyLength);
      if (at < 0 || (next > to && to < this.#fileBytes)) break;
      const keyStart = at + RECORD_HEADER_BYTES;
      const key = window.buffer.bytes.slice(keyStart, keyStart + keyLength);
      // Zeros would read as an empty key.
      if (keyLength > 0) records.push({ key, sequence: undefined, isDelete });
      offset = next;
    }
    // If the lengths do not chain up to the end, assume records of the minimum size.
    const reachedEnd = offset >= to && records.length > 0;
    return { records, recordsMax: reachedEnd ? records.length : (to - from) / RECORD_HEADER_BYTES };
  }
}

interface TableBlock {
  readonly offset: number;
  readonly storedLength: number;
}

class TableSalvager {
  readonly #opened: File;
  readonly #file: StoreFile;
  readonly #reader: BlockReader;
  readonly #metadata: TableMetadata | undefined;
  readonly #run = new EntryRun();
  readonly #values: ValueFileSalvager;

  constructor(fileSystem: FileSystem, opened: File, file: StoreFile) {
    this.#values = new ValueFileSalvager(fileSystem, path.dirname(file.path));
    this.#opened = opened;
    this.#file = file;
    this.#reader = new BlockReader(opened, file.id);
    this.#metadata = unlessDamaged(() => readTableMetadata(opened, file.id));
  }

  *run(): Generator<ScannedRange> {
    try {
      yield* this.#readBlocks();
      for (const gap of this.#values.gaps()) yield { entries: NO_ENTRIES, gap };
    } finally {
      this.#values.close();
    }
  }

  *#readBlocks(): Generator<ScannedRange> {
    const metadata = this.#metadata;
    const filter = this.#readFilter();
    const offsets = metadata && this.#readOffsets(metadata);
    const filterLength = metadata?.filterLength ?? 0;
    if (metadata === undefined)
      yield this.#createHarmlessGap(0, "the table's trailing metadata cannot be read");
    else if (offsets === undefined)
      yield this.#createHarmlessGap(metadata.indexOffset, "the table's index is damaged");
    if (filterLength > 0 && filter === undefined) {
      yield this.#createHarmlessGap(metadata!.filterOffset, "the table's filter is damaged");
    }
    const openedFilter = filter && openFilter(metadata!, filter);
    const mayHold = (key: Uint8Array): boolean => openedFilter?.mayContain(hashKey(key)) ?? true;
    const limit = metadata?.filterOffset ?? this.#opened.sizeSync();
    let end = 0;
    let lastKey = metadata?.smallest;
    let isPastData = false;
    for (const block of offsets ?? findBlocks(this.#opened, this.#file.id, limit)) {
      const entries = block && this.#readEntries(block);
      if (block === undefined || entries === undefined) {
        yield { entries: NO_ENTRIES };
        continue;
      }
      isPastData = entries.length === 0;
      if (block.offset > end) {
        yield this.#createGap(end, block.offset, { from: lastKey, to: entries[0]?.key, mayHold });
      }
      if (isPastData) break;
      yield { entries };
      end = block.offset + block.storedLength;
      lastKey = entries.at(-1)!.key;
    }
    if (isPastData || (metadata !== undefined && end === limit)) return;
    const last = Math.max(limit, metadata === undefined ? (this.#file.sizeBytes ?? 0) : 0);
    yield this.#createGap(end, last, { from: lastKey, to: metadata?.largest, mayHold });
  }

  #readOffsets(metadata: TableMetadata): TableBlock[] | undefined {
    return unlessDamaged(() => {
      const block = this.#reader.read(metadata.indexOffset, metadata.indexLength);
      const { offsets } = new TableIndex(block, metadata.smallest, metadata.largest);
      return Array.from(offsets.subarray(0, -1), (offset, i) => ({
        offset,
        storedLength: offsets[i + 1]! - offset,
      }));
    });
  }

  #readFilter(): Uint8Array | undefined {
    const { filterOffset = 0, filterLength = 0 } = this.#metadata ?? {};
    if (filterLength === 0) return undefined;
    return unlessDamaged(() => this.#reader.read(filterOffset, filterLength));
  }

  /**
   * Returns the entries of a block: undefined if it is damaged, empty for the filter or the index.
   */
  #readEntries({ offset, storedLength }: TableBlock): readonly Entry[] | undefined {
    const block = unlessDamaged(() => this.#reader.read(offset, storedLength));
    if (block === undefined) return undefined;
    if (!isEntryBlock(block)) return NO_ENTRIES;
    const run = this.#run;
    // Sequence numbers are stored relative to a base. If that is lost, any base still orders the
    // versions of a key, which are all in one block.
    run.decode(block, this.#metadata?.baseSequence ?? 1);
    // After the first block, only the index block starts with an empty key.
    if (offset > 0 && run.keyLength(0) === 0) return NO_ENTRIES;
    return Array.from({ length: run.count }, (_, at): Entry | undefined => {
      const key = run.keys.slice(run.keyStart(at), run.keyEnds[at]);
      const sequence = run.sequences[at]!;
      const start = run.valueStarts[at]!;
      const stored = run.values.subarray(start, start + run.valueLengths[at]!);
      if (run.kinds[at] === EntryKind.delete) return { key, value: undefined, sequence };
      if (run.kinds[at] === EntryKind.value) return { key, value: stored.slice(), sequence };
      const value = this.#values.read(stored, key, sequence);
      return value && { key, value, sequence };
    }).filter((entry) => entry !== undefined);
  }

  #createHarmlessGap(offset: number, what: string): ScannedRange {
    const message = `${what}; the data blocks can be located without it`;
    const gap = {
      offset,
      bytes: 0,
      message,
      kind: "harmless",
      records: [],
      isKnown: true,
    } as const;
    return { entries: NO_ENTRIES, gap };
  }

  #createGap(offset: number, end: number, range: KeyRange): ScannedRange {
    const bytes = end - offset;
    const message = `${bytes} bytes of records fail verification`;
    const gap: Gap = {
      offset,
      bytes,
      message,
      kind: "damage",
      records: [],
      isKnown: false,
      range,
      ...(this.#metadata === undefined ? {} : { newestSequence: this.#metadata.maxSequence }),
    };
    return { entries: NO_ENTRIES, gap };
  }
}

/** Reads the large values that a table's entries point to, which are stored in value files. */
class ValueFileSalvager {
  readonly #fileSystem: FileSystem;
  readonly #dir: string;
  readonly #opened: File[] = [];
  readonly #reader = new ValueReader((id) => this.#open(id), false);
  /** The damaged values, by the id of their value file. */
  readonly #gaps = new Map<number, { offset: number; bytes: number; records: LostRecord[] }>();

  constructor(fileSystem: FileSystem, dir: string) {
    this.#fileSystem = fileSystem;
    this.#dir = dir;
  }

  /** Undefined if the value is damaged. */
  read(pointer: Uint8Array, key: Uint8Array, sequence: number): Uint8Array | undefined {
    const reader = this.#reader;
    return unlessDamaged(() => {
      try {
        reader.read(pointer, 0, key.length);
        return reader.bytes.slice(reader.start, reader.start + reader.length);
      } catch (error) {
        this.#recordLoss(key, sequence);
        throw error;
      }
    });
  }

  *gaps(): Generator<Gap> {
    for (const [id, { offset, bytes, records }] of this.#gaps) {
      const message = `${records.length} large values fail verification`;
      const location = { path: getValueFilePath(this.#dir, id), offset, bytes };
      yield { ...location, message, kind: "damage", records, isKnown: true };
    }
  }

  close(): void {
    for (const file of this.#opened) file.closeSync();
  }

  #recordLoss(key: Uint8Array, sequence: number): void {
    const { fileId, offset, valueLength } = this.#reader.pointer;
    const gap = this.#gaps.getOrInsert(fileId, { offset, bytes: 0, records: [] });
    gap.offset = Math.min(gap.offset, offset);
    gap.bytes += recordBytes(key.length, valueLength);
    gap.records.push({ key, sequence: sequence || undefined, isDelete: false });
  }

  #open(id: number): File {
    const file = getValueFilePath(this.#dir, id);
    if (!this.#fileSystem.existsSync(file)) throw corruption(file, 0, "the file is missing");
    const opened = this.#fileSystem.openSync(file, "read");
    this.#opened.push(opened);
    return opened;
  }
}
