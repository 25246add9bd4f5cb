// Writes tables in the background: a flush turns a memtable into a table, and a compaction merges
// several tables.
//
// Steps of a flush:
//  1. Sort the records of the log image (the memtable's in-memory copy of its log) by key, with the
//     newest record of each key first.
//  2. Keep the newest record of each key, and older records that a snapshot sees. Deletes are kept,
//     since older tables may hold the key.
//
// Steps of a compaction, for each entry in order (keys ascending, the newest version of a key
// first):
//  1. The newest version of a key is kept, and an older version only if a snapshot sees it.
//  2. If no other table can hold an older version of the key, and no snapshot distinguishes the
//     versions, a delete is dropped, and the sequence number of a value is set to 0.
//  3. An output table ends when it reaches the target size, but never between two versions of a
//     key. From a quarter of that size on, it also ends at a table boundary of the next level, so
//     that a later merge into that level involves fewer tables. It always ends before a table that
//     stays in the output level (untouched-tables.ts).
//  4. A value in a value file that is mostly garbage is moved to the output's value file
//     (value-file.ts).
//  5. The number of entries read must match the tables' entry counts; a missing entry means
//     corruption.

import { corruption } from "../../errors.ts";
import { openCached } from "../../storage/file-cache.ts";
import type { File, FileSystem } from "../../storage/filesystem.ts";
import { sortIdsByKey } from "../../storage/index/sort-keys.ts";
import { compareRanges } from "../../storage/keys.ts";
import { LOG_HEADER_BYTES } from "../../storage/log/log-file.ts";
import { recordBytes, sequenceAt } from "../../storage/record.ts";
import { LogImage } from "../memtable.ts";
import { hasSequenceBetween } from "../snapshots.ts";
import { EntryKind } from "../table/block.ts";
import { EntrySource, LastKey, MergedSources, TableFeeder } from "../table/entry-source.ts";
import { Table } from "../table/table.ts";
import type { TableMetadata } from "../table/table-file.ts";
import { TableOutput } from "../table/table-writer.ts";
import { getValueFilePath } from "../table/value-file.ts";
import { ValueReader } from "../table/value-reader.ts";
import {
  type CompactionJob,
  type FlushJob,
  type Job,
  type JobSteps,
  type KeyRange,
  type PartRange,
  SPLIT_FRACTION_MIN,
} from "./job.ts";
import { unpackTable } from "./unpack.ts";
import { findUntouchedTables } from "./untouched-tables.ts";

/** A job can pause after this many bytes of keys and values. */
const STEP_BYTES = 64 * 1024;
const PREFETCH_RECORDS = 32;

/** Runs a job in steps. If it throws EngineError, it leaves no files behind. */
export function runJob(job: Job, fileSystem: FileSystem): JobSteps {
  if (job.kind === "unpack") return unpackTable(job, fileSystem);
  return job.kind === "flush" ? runFlush(job, fileSystem) : runCompaction(job, fileSystem);
}

function* runFlush(job: FlushJob, fileSystem: FileSystem): JobSteps {
  const image = LogImage.view(job.memory);
  const { buffer } = image;
  const { bytes } = buffer;
  const records = image.listRecordOffsets(LOG_HEADER_BYTES, job.endOffset);
  const baseSequence = sequenceAt(buffer, records[0]!);
  const sorted = sortIdsByKey(image, records);
  yield 0;
  const output = new TableOutput(fileSystem, job.dir, job.tableOptions);
  try {
    const writer = output.start(job.tableId, baseSequence, baseSequence);
    let newerSequence = Number.POSITIVE_INFINITY;
    let stepBytes = 0;
    for (let i = 0; i < sorted.length; i++) {
      if (stepBytes >= STEP_BYTES) {
        yield stepBytes;
        stepBytes = 0;
      }
      if (i % PREFETCH_RECORDS === 0) image.prefetch(sorted, i, i + PREFETCH_RECORDS);
      const offset = sorted[i]!;
      const keyStart = image.keyStart(offset);
      const keyLength = image.keyLength(offset);
      const valueLength = image.valueLength(offset);
      // The steps add up to the size of the log, since writers follow them (back-pressure.ts).
      stepBytes += recordBytes(keyLength, valueLength);
      const sequence = sequenceAt(buffer, offset);
      const isNewest = writer.isNewKey(bytes, keyStart, keyLength);
      const isKept = isNewest || hasSequenceBetween(job.snapshots, sequence, newerSequence);
      newerSequence = sequence;
      if (!isKept) continue;
      const kind = image.isPut(offset) ? EntryKind.value : EntryKind.delete;
      const valueStart = keyStart + keyLength;
      writer.add(
        isNewest,
        bytes,
        keyStart,
        keyLength,
        sequence,
        false,
        kind,
        bytes,
        valueStart,
        valueLength,
      );
    }
    yield* output.finish();
    const { tables } = output;
    return { tables, bytesRead: 0, bytesWritten: sumWrittenBytes(tables) };
  } catch (cause) {
    throw output.discard(cause);
  }
}

/** The size of the tables, and of the value files that were written with them. */
function sumWrittenBytes(tables: readonly TableMetadata[]): number {
  return tables.reduce((sum, { id, sizeBytes, valueUses }) => {
    return sum + sizeBytes + (valueUses.find((use) => use.id === id)?.fileBytes ?? 0);
  }, 0);
}

/**
 * The read-ahead size. It is small because each input has such a buffer, which is garbage-collected
 * only long after the job.
 */
const READ_AHEAD_BYTES = 64 * 1024;
const NO_BYTES = new Uint8Array(0);

function* runCompaction(job: CompactionJob, fileSystem: FileSystem): JobSteps {
  const inputs = new Inputs(job, fileSystem);
  const { dir, tableOptions } = job;
  const output = new TableOutput(fileSystem, dir, tableOptions, inputs.valueFileSizes);
  try {
    return yield* merge(job, inputs, output);
  } catch (cause) {
    throw output.discard(cause);
  } finally {
    inputs.close();
  }
}

function* merge(job: CompactionJob, inputs: Inputs, output: TableOutput): JobSteps {
  const { snapshots, tableBytes } = job;
  const { baseSequence, newestSequence } = inputs;
  const oldestSnapshot = snapshots[0] ?? Number.POSITIVE_INFINITY;
  const olderRanges = new OlderRanges(job.older);
  const kept = job.keepsUntouched ? inputs.removeUntouched(SPLIT_FRACTION_MIN * tableBytes) : [];
  const splitter = new OutputSplitter(job, kept);
  const sources = inputs.createSources();
  const lastGroup = sources.at(-1)!;
  const end = job.range?.end;
  const ids = [...job.outputIds];
  const last = new LastKey();
  const merged = new MergedSources(sources, false);
  let newerSequence = Number.POSITIVE_INFINITY;
  let entriesRead = 0;
  let rangeEntries = 0;
  let stepBytes = 0;
  for (let source = merged.top; source !== undefined; source = merged.top) {
    const { run, keyStart, keyLength, sequence } = source;
    // The last group has only keys before `end`, so the range is complete once that group is
    // exhausted.
    if (end !== undefined && lastGroup.done && compareTo(end, run.keys, keyStart, keyLength) <= 0) {
      break;
    }
    const isNewest = last.update(run.keys, keyStart, keyLength);
    let { valueLength } = source;
    if (isNewest || hasSequenceBetween(snapshots, sequence, newerSequence)) {
      const isOldest =
        sequence === 0 ||
        (sequence <= oldestSnapshot && !olderRanges.mayHold(run.keys, keyStart, keyLength));
      if (!source.isDelete || !isOldest) {
        if (
          isNewest &&
          splitter.shouldEndTable(output, ids.length, run.keys, keyStart, keyLength)
        ) {
          yield* output.finish();
        }
        const writer = output.writer ?? output.start(ids.shift()!, baseSequence, newestSequence);
        const value = inputs.valueOf(source);
        writer.add(
          isNewest,
          run.keys,
          keyStart,
          keyLength,
          Math.max(sequence, value.sequence),
          isOldest,
          value.kind,
          value.bytes,
          value.start,
          value.length,
        );
        valueLength = value.length;
      }
    }
    newerSequence = sequence;
    if (job.range === undefined || source === lastGroup) entriesRead++;
    else rangeEntries++;
    stepBytes += keyLength + valueLength;
    merged.advance();
    if (stepBytes < STEP_BYTES) continue;
    yield stepBytes;
    stepBytes = 0;
  }
  checkEntryCount(inputs, entriesRead);
  yield* output.finish();
  const { tables } = output;
  const bytesWritten = sumWrittenBytes(tables);
  const keptIds = kept.map(({ id }) => id);
  return { tables, bytesRead: inputs.bytesRead, bytesWritten, rangeEntries, keptIds };
}

/** Throws a corruption error unless the merge has read as many entries as the inputs declare. */
function checkEntryCount(inputs: Inputs, entriesRead: number): void {
  if (entriesRead === inputs.entryCount) return;
  const first = inputs.groups.flat()[0]!;
  const expected = `expected ${inputs.entryCount} entries in the compaction inputs`;
  throw corruption(first.file.path, 0, `${expected}, found ${entriesRead}`);
}

/** The value or value pointer of an entry, as it is written to the output. */
interface OutputValue {
  kind: EntryKind;
  bytes: Uint8Array;
  start: number;
  length: number;
  /**
   * The sequence number stored with a value that is moved out of a value file; otherwise 0. It is
   * needed because an earlier compaction may have set the entry's own sequence number to 0.
   */
  sequence: number;
}

/**
 * The input tables of a job, and the value files that it moves values out of. The job opens its own
 * file handles for them.
 */
class Inputs {
  readonly groups: Table[][] = [];
  readonly #dir: string;
  readonly #fileSystem: FileSystem;
  readonly #range: PartRange | undefined;
  readonly #garbageValueFiles: ReadonlySet<number>;
  readonly #valueFiles: File[] = [];
  readonly #values: ValueReader;
  readonly #outputValue: OutputValue = {
    kind: 0,
    bytes: NO_BYTES,
    start: 0,
    length: 0,
    sequence: 0,
  };
  bytesRead = 0;

  constructor({ groups, dir, garbageValueFiles, range }: CompactionJob, fileSystem: FileSystem) {
    this.#range = range;
    this.#dir = dir;
    this.#fileSystem = fileSystem;
    this.#garbageValueFiles = new Set(garbageValueFiles);
    this.#values = new ValueReader((id) => this.#openValues(id), false, this.#onRead);
    try {
      for (const ids of groups) {
        const group: Table[] = [];
        this.groups.push(group);
        for (const id of ids) group.push(Table.openForJob(fileSystem, dir, id));
      }
    } catch (error) {
      this.close();
      throw error;
    }
  }

  /**
   * The number of entries in the tables that are merged completely, not just within a key range.
   */
  get entryCount(): number {
    const completeTables = this.#range === undefined ? this.groups.flat() : this.groups.at(-1)!;
    return completeTables.reduce((sum, { metadata }) => sum + metadata.entryCount, 0);
  }

  get baseSequence(): number {
    return Math.min(...this.groups.flat().map((table) => table.metadata.baseSequence));
  }

  get newestSequence(): number {
    return Math.max(...this.groups.flat().map((table) => table.metadata.maxSequence));
  }

  get valueFileSizes(): Map<number, number> {
    const uses = this.groups.flat().flatMap(({ metadata }) => metadata.valueUses);
    return new Map(uses.map(({ id, fileBytes }) => [id, fileBytes]));
  }

  readonly #onRead = (bytes: number): void => {
    this.bytesRead += bytes;
  };

  /**
   * Returns the entry's value or value pointer. If the pointer refers to a file that is mostly
   * garbage, returns the value read from that file instead. The result is valid until the next
   * call.
   */
  valueOf(source: EntrySource): Readonly<OutputValue> {
    const { run, kind, keyLength, valueStart, valueLength } = source;
    const outputValue = this.#outputValue;
    const values = this.#values;
    if (kind === EntryKind.pointer && this.#garbageValueFiles.size > 0) {
      values.pointer.decode(run.values, valueStart);
      if (this.#garbageValueFiles.has(values.pointer.fileId)) {
        values.read(run.values, valueStart, keyLength);
        outputValue.kind = EntryKind.value;
        outputValue.bytes = values.bytes;
        outputValue.start = values.start;
        outputValue.length = values.length;
        outputValue.sequence = values.sequence;
        return outputValue;
      }
    }
    outputValue.kind = kind;
    outputValue.bytes = run.values;
    outputValue.start = valueStart;
    outputValue.length = valueLength;
    outputValue.sequence = 0;
    return outputValue;
  }

  /**
   * Takes the untouched tables out of the last group, and returns them. Smaller ones are merged, or
   * a level to which keys are appended would collect them.
   */
  removeUntouched(sizeBytesMin: number): TableMetadata[] {
    const last = this.groups.at(-1)!;
    const candidates = last.filter(({ metadata }) => metadata.sizeBytes >= sizeBytesMin);
    const untouched = findUntouchedTables(candidates, this.groups.slice(0, -1), this.#onRead);
    this.groups[this.groups.length - 1] = last.filter((table) => !untouched.includes(table));
    for (const table of untouched) table.close();
    return untouched.map(({ metadata }) => metadata);
  }

  createSources(): EntrySource[] {
    const key = this.#range?.start;
    const start = key && { key, inclusive: true };
    const options = {
      reverse: false,
      start,
      aheadBytesMax: READ_AHEAD_BYTES,
      onRead: this.#onRead,
    };
    return this.groups.map(
      (group) => new EntrySource(new TableFeeder(group, options), false, start),
    );
  }

  close(): void {
    for (const table of this.groups.flat()) table.close();
    for (const file of this.#valueFiles) file.closeSync();
  }

  #openValues(id: number): File {
    const file = openCached(this.#fileSystem, getValueFilePath(this.#dir, id), "read");
    this.#valueFiles.push(file);
    return file;
  }
}

/** Decides where to end each output table. Keys must be passed in ascending order. */
class OutputSplitter {
  /** The tables of the next level. */
  readonly #next: readonly KeyRange[];
  /** The tables after the last key that stay in the output level, the nearest one last. */
  readonly #keptAhead: KeyRange[];
  readonly #tableBytes: number;
  #at = 0;
  /**
   * Whether `#at` was updated for the previous key. If not, the next key only repositions it, and
   * does not count as crossing a boundary.
   */
  #isPositioned = false;

  constructor({ older, tableBytes }: CompactionJob, kept: readonly KeyRange[]) {
    this.#next = older.find((list) => list.length > 0) ?? [];
    this.#keptAhead = kept.toReversed();
    this.#tableBytes = tableBytes;
  }

  /**
   * Returns whether the current table should end before this key.
   *
   * @param idsLeft the unused output ids, of which each kept table ahead may need one
   */
  shouldEndTable(
    output: TableOutput,
    idsLeft: number,
    keys: Uint8Array,
    start: number,
    length: number,
  ): boolean {
    const kept = this.#keptAhead;
    const keptCount = kept.length;
    while (kept.length > 0 && compareTo(kept.at(-1)!.largest, keys, start, length) < 0) kept.pop();
    if (kept.length < keptCount) {
      this.#isPositioned = false;
      return true;
    }
    if (idsLeft <= keptCount) return false;
    if (!output.isFull(SPLIT_FRACTION_MIN * this.#tableBytes)) return false;
    const next = this.#next;
    const before = this.#at;
    while (this.#at < next.length && compareTo(next[this.#at]!.largest, keys, start, length) < 0) {
      this.#at++;
    }
    const isAtBoundary = this.#isPositioned && this.#at > before;
    const isEnd = isAtBoundary || output.isFull(this.#tableBytes);
    this.#isPositioned = !isEnd;
    return isEnd;
  }
}

/**
 * Determines whether other tables may hold an older version of a key. Keys must be passed in
 * ascending order.
 */
class OlderRanges {
  readonly #lists: readonly (readonly KeyRange[])[];
  /** For each list, the index of the first range that does not end before the last key passed. */
  readonly #at: number[];

  constructor(lists: readonly (readonly KeyRange[])[]) {
    this.#lists = lists.filter((list) => list.length > 0);
    this.#at = this.#lists.map(() => 0);
  }

  mayHold(keys: Uint8Array, start: number, length: number): boolean {
    let holds = false;
    for (let i = 0; i < this.#lists.length; i++) {
      const list = this.#lists[i]!;
      let at = this.#at[i]!;
      while (at < list.length && compareTo(list[at]!.largest, keys, start, length) < 0) at++;
      this.#at[i] = at;
      if (at < list.length && compareTo(list[at]!.smallest, keys, start, length) <= 0) holds = true;
    }
    return holds;
  }
}

function compareTo(key: Uint8Array, keys: Uint8Array, start: number, length: number): number {
  return compareRanges(key, 0, key.length, keys, start, length);
}
