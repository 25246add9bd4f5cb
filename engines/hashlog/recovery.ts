// Opens the segments of a store and builds the index. An index entry has three words: `a` is the
// slot (number) of the record's segment, or 0 for a deleted key; `b` is the record's offset; `c` is
// the length of its value.
//
// Steps:
//  1. The manifest lists the segments. A missing one is an error.
//  2. An intact hint file provides the keys and positions of its segment. Segments without one, and
//     parts that it does not cover, are scanned and verified record by record.
//  3. After a clean close, live.hint marks the newest record of each key. Otherwise the record with
//     the highest sequence number wins, regardless of its file.
//  4. Once every file has been found intact, the torn tail of the active segment is truncated, and
//     live.hint and unlisted files are removed. Before that nothing is changed.

import path from "node:path";
import type { Durability, EngineOptions } from "../engine.ts";
import { corruption } from "../errors.ts";
import { openCached } from "../storage/file-cache.ts";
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
  RecordKind,
  recordBytes,
  sequenceAt,
  valueLengthAt,
} from "../storage/record.ts";
import { computeSegmentFingerprint, readHint } from "./hint.ts";
import { describeOtherVersion, LIVE_NAME, type LiveRecords, readLiveFile } from "./live-file.ts";
import { createEmptySegment, parseSegmentId, type Segment } from "./segments.ts";

export interface RecoveredSegments {
  /** Segments in the order of the manifest; the last one is active. */
  readonly segments: Segment[];
  readonly lastDurability: Durability | undefined;
  readonly sequence: number;
  /** The number of live keys. */
  readonly keys: number;
  /** Reported as `stats().recovery`. */
  readonly info: Record<string, number | string | boolean>;
}

/** The state shared by the steps. */
class Recovery {
  readonly index: KeyIndex;
  readonly live: LiveRecords | undefined;
  readonly sequences = new SequenceTable();
  /** Indexed by slot. */
  readonly segments: Segment[] = [];
  sequence: number;
  keys = 0;
  hintedRecords = 0;
  scannedRecords = 0;

  constructor(index: KeyIndex, live: LiveRecords | undefined) {
    this.index = index;
    this.live = live;
    this.sequence = live?.sequence ?? 0;
    if (live !== undefined) index.startLoad(live.keys);
  }

  /** Step 3 for one record, whose key is `bytes[start..start + keyLength)`. */
  apply(
    segment: Segment,
    kind: number,
    bytes: Uint8Array,
    start: number,
    keyLength: number,
    valueLength: number,
    offset: number,
    sequence: number,
  ): void {
    if (sequence < segment.minSequence) segment.minSequence = sequence;
    if (sequence > this.sequence) this.sequence = sequence;
    const length = recordBytes(keyLength, valueLength);
    const { index } = this;
    if (kind === RecordKind.delete) segment.tombstoneBytes += length;
    if (this.live !== undefined) {
      if (kind === RecordKind.delete) return;
      if (this.live.isLive(segment.id, offset)) {
        const id = index.load(bytes, start, keyLength);
        index.entries.set(id, segment.slot, offset, valueLength);
        segment.liveBytes += length;
        this.keys++;
      } else segment.deadPutBytes += length;
      return;
    }
    const id = index.insertRange(bytes, start, keyLength);
    if (!this.sequences.recordIfNewest(id, sequence)) {
      if (kind === RecordKind.put) segment.deadPutBytes += length;
      return;
    }
    const { entries } = index;
    const oldSlot = entries.a(id);
    if (oldSlot !== 0) {
      const oldBytes = recordBytes(keyLength, entries.c(id));
      const old = this.segments[oldSlot]!;
      old.liveBytes -= oldBytes;
      old.deadPutBytes += oldBytes;
      this.keys--;
    }
    if (kind === RecordKind.delete) {
      entries.set(id, 0, 0, 0);
      return;
    }
    entries.set(id, segment.slot, offset, valueLength);
    segment.liveBytes += length;
    this.keys++;
  }
}

export function recoverSegments(options: EngineOptions, index: KeyIndex): RecoveredSegments {
  const { fileSystem, dir } = options;
  const listed = readListedFiles(options, (name) => parseSegmentId(name) !== undefined);
  const live = readLiveFile(fileSystem, dir, listed);
  const recovery = new Recovery(index, live);
  try {
    let last: RecoveredSegment | undefined;
    for (const [i, entry] of listed.entries()) {
      last = recoverSegment(options, recovery, entry, i + 1, i === listed.length - 1);
    }
    if (live !== undefined) index.finishLoad();
    if (live !== undefined && recovery.keys !== live.keys) {
      const problem =
        `the file records ${live.keys} keys, but ` + `${recovery.keys} were found; remove it`;
      throw corruption(path.join(dir, LIVE_NAME), 16, problem);
    }
    const segments = recovery.segments.slice(1);
    const tornBytes = last?.tornBytes ?? 0;
    finishRecovery(options, listed, segments);
    return {
      segments,
      lastDurability: last?.durability,
      sequence: recovery.sequence,
      keys: recovery.keys,
      info: {
        segments: segments.length,
        clean: live !== undefined,
        recordsFromHints: recovery.hintedRecords,
        recordsScanned: recovery.scannedRecords,
        tornBytes,
      },
    };
  } catch (error) {
    for (const segment of recovery.segments) segment?.file.closeSync();
    throw error;
  }
}

/**
 * Step 4. The writes of a killed process are in the kernel's cache, but perhaps not on the device.
 * They are synced here, because the manifest will list them, and a flush will report them as
 * durable.
 */
function finishRecovery(
  options: EngineOptions,
  listed: readonly ManifestEntry[],
  segments: readonly Segment[],
): void {
  const last = segments.at(-1);
  if (last !== undefined) truncateLog(last.file, last.sizeBytes);
  for (const segment of segments) {
    if (segment.synced) continue;
    segment.file.syncSync();
    segment.synced = true;
  }
  const names = new Set(listed.map((entry) => entry.name));
  removeOrphans(options, (name) => {
    if (name === LIVE_NAME) return true;
    const log = name.replace(/\.hint$/, ".log");
    return parseSegmentId(log) !== undefined && !names.has(log);
  });
}

interface RecoveredSegment {
  readonly durability: Durability;
  readonly tornBytes: number;
}

function recoverSegment(
  options: EngineOptions,
  recovery: Recovery,
  entry: ManifestEntry,
  slot: number,
  isLast: boolean,
): RecoveredSegment {
  const { fileSystem, dir } = options;
  const filePath = path.join(dir, entry.name);
  const id = checkListed(options, entry, parseSegmentId);
  const file = openCached(fileSystem, filePath, "write");
  const segment = createEmptySegment(id, slot, file);
  recovery.segments[slot] = segment;
  const found = readHint(fileSystem, dir, id);
  // If the fingerprint does not match, the hint only proves that the segment once had this many
  // intact bytes.
  const isMatching =
    found?.fingerprint === computeSegmentFingerprint(file, found?.coveredBytes ?? 0);
  const hint = isMatching ? found : undefined;
  hint?.forEach((kind, bytes, start, keyLength, valueLength, offset, sequence) => {
    recovery.hintedRecords++;
    recovery.apply(segment, kind, bytes, start, keyLength, valueLength, offset, sequence);
  });
  if (hint !== undefined) recovery.sequence = Math.max(recovery.sequence, hint.maxSequence);
  const provenBytes = Math.max(found?.coveredBytes ?? 0, entry.sizeBytes ?? 0);
  const from = hint?.coveredBytes ?? LOG_HEADER_BYTES;
  const log = { file, fileId: id, from, isLast, provenBytes };
  const { end, tornBytes, durability } = replayLog(fileSystem, log, (buffer, at, offset) => {
    const kind = kindAt(buffer, at);
    if (kind === RecordKind.syncMark) return;
    recovery.scannedRecords++;
    const start = at + RECORD_HEADER_BYTES;
    const sequence = sequenceAt(buffer, at);
    const keyLength = keyLengthAt(buffer, at);
    const valueLength = valueLengthAt(buffer, at);
    recovery.apply(segment, kind, buffer.bytes, start, keyLength, valueLength, offset, sequence);
  });
  segment.sizeBytes = end;
  const { live } = recovery;
  if (live !== undefined && live.getFingerprint(id) !== computeSegmentFingerprint(file, end)) {
    throw corruption(path.join(dir, LIVE_NAME), 0, describeOtherVersion(entry.name));
  }
  if (hint !== undefined && hint.coveredBytes === end) {
    segment.hintBytes = hint.sizeBytes;
    segment.synced = true;
  }
  return { durability, tornBytes };
}
