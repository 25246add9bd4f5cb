// Opens the files of a memory store, and rebuilds the index and the cache of hot values.
//
// Steps:
//  1. Read the manifest, which lists the logs and any snapshot files.
//  2. Read and verify each file in order. For each key, the record with the highest sequence number
//     wins. The records of a snapshot file carry the sequence number of the last write before the
//     snapshot was started.
//  3. Cache values as if they had just been written. The values read last, which are the newest,
//     end up in memory; values that do not fit remain only in their files.
//  4. Once every file has been found intact, truncate the torn tail of the open log and remove
//     unlisted files. Nothing is modified before this step.

import path from "node:path";
import type { Durability, EngineOptions } from "../engine.ts";
import { openCached } from "../storage/file-cache.ts";
import type { HotValues } from "../storage/hot/hot-values.ts";
import { SequenceTable } from "../storage/index/id-table.ts";
import type { KeyIndex } from "../storage/index/key-index.ts";
import { LOG_HEADER_BYTES, replayLog, truncateLog } from "../storage/log/log-file.ts";
import {
  checkListed,
  type ManifestEntry,
  readListedFiles,
  removeOrphans,
} from "../storage/manifest.ts";
import {
  keyLengthAt,
  kindAt,
  RECORD_HEADER_BYTES,
  type RecordBuffer,
  RecordKind,
  recordBytes,
  sequenceAt,
  valueLengthAt,
} from "../storage/record.ts";
import {
  type FileTable,
  isLogName,
  OFFSET_UNIT_BYTES,
  parseStoreFileId,
  type StoreFile,
} from "./files.ts";

export interface RecoveredMemory {
  /** The files, in manifest order. */
  readonly files: StoreFile[];
  /** The durability of the last file, if it is a log. */
  readonly openLogDurability: Durability | undefined;
  readonly sequence: number;
  readonly keys: number;
  /** The size of the live keys and values; `liveRecordBytes` is the size of their records. */
  readonly liveBytes: number;
  readonly liveRecordBytes: number;
  readonly recoveryStats: Record<string, number | string | boolean>;
}

interface Recovery {
  readonly options: EngineOptions;
  readonly index: KeyIndex;
  readonly hot: HotValues;
  readonly table: FileTable;
  readonly files: StoreFile[];
  readonly sequences: SequenceTable;
  durability: Durability | undefined;
  tornBytes: number;
  sequence: number;
  keys: number;
  liveBytes: number;
  liveRecordBytes: number;
  records: number;
}

/** Recovers the store. On failure, closes all files and throws EngineError. */
export function recoverMemory(
  options: EngineOptions,
  index: KeyIndex,
  hot: HotValues,
  table: FileTable,
): RecoveredMemory {
  const listed = readListedFiles(options, (name) => parseStoreFileId(name) > 0);
  const files: StoreFile[] = [];
  const recovery: Recovery = {
    options,
    index,
    hot,
    table,
    files,
    sequences: new SequenceTable(),
    durability: undefined,
    tornBytes: 0,
    sequence: 0,
    keys: 0,
    liveBytes: 0,
    liveRecordBytes: 0,
    records: 0,
  };
  try {
    for (const [i, entry] of listed.entries()) {
      readFile(recovery, entry, i === listed.length - 1);
    }
    truncateAndSyncLogs(files);
  } catch (error) {
    for (const file of files) table.forget(file);
    throw error;
  }
  const last = files.at(-1);
  const { tornBytes, durability } = recovery;
  const names = new Set(listed.map((entry) => entry.name));
  removeOrphans(options, (name) => parseStoreFileId(name) > 0 && !names.has(name));
  return {
    ...recovery,
    openLogDurability: last !== undefined && isLogName(last.name) ? durability : undefined,
    recoveryStats: { files: files.length, recordsScanned: recovery.records, tornBytes },
  };
}

/**
 * Truncates the torn tail and syncs the logs. The writes of a killed process are in the page cache,
 * but may not be on the device. They must be synced now, because the manifest will list them and a
 * flush will report them as durable.
 */
function truncateAndSyncLogs(files: readonly StoreFile[]): void {
  const last = files.at(-1);
  if (last !== undefined) truncateLog(last.file, last.sizeBytes);
  for (const { name, file } of files) if (isLogName(name)) file.syncSync();
}

/** Step 2 for one file. */
function readFile(recovery: Recovery, entry: ManifestEntry, isLast: boolean): void {
  const { fileSystem, dir } = recovery.options;
  const id = checkListed(recovery.options, entry, parseStoreFileId);
  const file = openCached(fileSystem, path.join(dir, entry.name), "write");
  const stored = recovery.table.add(id, entry.name, file, LOG_HEADER_BYTES);
  recovery.files.push(stored);
  // The length that the manifest guarantees: invalid bytes before it are corruption, not a torn
  // tail.
  const log = { file, fileId: id, isLast, provenBytes: entry.sizeBytes ?? 0 };
  const { end, tornBytes, durability } = replayLog(fileSystem, log, (buffer, at, offset) =>
    applyRecord(recovery, stored, buffer, at, offset),
  );
  stored.sizeBytes = end;
  recovery.durability = durability;
  recovery.tornBytes = tornBytes;
}

/** Steps 2 and 3 for one record. */
function applyRecord(
  recovery: Recovery,
  { number }: StoreFile,
  buffer: RecordBuffer,
  at: number,
  offset: number,
): void {
  const kind = kindAt(buffer, at);
  if (kind === RecordKind.syncMark) return;
  const { index, hot } = recovery;
  const { entries } = index;
  recovery.records++;
  const sequence = sequenceAt(buffer, at);
  recovery.sequence = Math.max(recovery.sequence, sequence);
  const keyStart = at + RECORD_HEADER_BYTES;
  const keyLength = keyLengthAt(buffer, at);
  const keyEnd = keyStart + keyLength;
  const id = index.insert(buffer.bytes.subarray(keyStart, keyEnd));
  if (!recovery.sequences.recordIfNewest(id, sequence)) return;
  // In an index entry, `a` is the file number (0 if the key has no value), and `c` the value
  // length.
  if (entries.a(id) !== 0) countLiveRecord(recovery, keyLength, entries.c(id), -1);
  if (kind === RecordKind.delete) {
    entries.set(id, 0, 0, 0);
    hot.remove(buffer.bytes, keyStart, keyLength);
    return;
  }
  const valueLength = valueLengthAt(buffer, at);
  const value = buffer.bytes.subarray(keyEnd, keyEnd + valueLength);
  entries.set(id, number, offset / OFFSET_UNIT_BYTES, valueLength);
  hot.put(buffer.bytes, keyStart, keyLength, value);
  countLiveRecord(recovery, keyLength, valueLength, 1);
}

function countLiveRecord(
  recovery: Recovery,
  keyLength: number,
  valueLength: number,
  sign: number,
): void {
  recovery.keys += sign;
  recovery.liveBytes += sign * (keyLength + valueLength);
  recovery.liveRecordBytes += sign * recordBytes(keyLength, valueLength);
}
