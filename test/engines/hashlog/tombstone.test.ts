// A partial merge keeps a tombstone as long as another segment may hold a superseded record of its
// key, and drops it otherwise.

import { describe, expect, it } from "vitest";
import type { MergeContext } from "../../../engines/hashlog/merge-output.ts";
import { MergeJob } from "../../../engines/hashlog/merger.ts";
import { type Segment, SegmentTable } from "../../../engines/hashlog/segments.ts";
import { completeOptions } from "../../../engines/options.ts";
import { VersionedIndex } from "../../../engines/storage/index/versioned-index.ts";
import { LOG_HEADER_BYTES, scanLog } from "../../../engines/storage/log/log-file.ts";
import { LogWriter } from "../../../engines/storage/log/log-writer.ts";
import {
  createRecordBuffer,
  encodeRecord,
  kindAt,
  RecordKind,
  recordBytes,
  sequenceAt,
} from "../../../engines/storage/record.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import { bytes, inTempDir } from "../support/stores.ts";

type TestRecord = readonly [RecordKind, number, string];

class TestStore {
  readonly options;
  readonly table: SegmentTable;
  readonly versions = new VersionedIndex();
  #active: Segment | undefined;

  constructor(dir: string) {
    const fileSystem = new FaultyFileSystem();
    this.options = completeOptions({ dir, fileSystem, cacheBytes: 0 });
    this.table = new SegmentTable(this.options, []);
  }

  /** Adds a segment with the given [kind, sequence, key] records, none of which is live. */
  add(records: readonly TestRecord[]): Segment {
    const segment = this.table.append(Math.min(...records.map(([, sequence]) => sequence)));
    const buffer = createRecordBuffer(4096);
    for (const [kind, sequence, key] of records) {
      const value = bytes(kind === RecordKind.put ? "value" : "");
      const { id, file, sizeBytes } = segment;
      const length = recordBytes(key.length, value.length);
      encodeRecord(buffer, 0, id, sizeBytes, kind, 0, sequence, bytes(key), value);
      file.writeSync(buffer.bytes, 0, length, sizeBytes);
      segment.sizeBytes += length;
      if (kind === RecordKind.put) segment.deadPutBytes += length;
      else segment.tombstoneBytes += length;
    }
    this.#active = segment;
    return segment;
  }

  /** Merges the given segments, and returns the sequence numbers of the surviving tombstones. */
  mergeAndListTombstones(inputs: readonly Segment[]): number[] {
    const { options, table, versions } = this;
    const { sizeBytes, id, file } = this.#active!;
    const writer = new LogWriter({
      durability: "os",
      writeGrouping: "one",
      bufferBytes: 4096,
      onCommit: () => {},
      onRollback: () => {},
    });
    writer.switchTo(id, file, sizeBytes);
    const store: MergeContext = {
      options,
      versions,
      writer,
      table,
      active: () => this.#active!,
      sequence: () => 1000,
      nextEventId: () => 1,
      changeManifest: (change) => change(),
      onWritten: () => {},
      onDropped: () => {},
      retire: () => {},
      count: () => {},
    };
    // `listed` holds the segments that are in the manifest.
    const before = new Set(table.listed);
    const job = new MergeJob(store, inputs, 1024 * 1024);
    for (let step = 0; step < 20 && !job.isDone; step++) job.step(100, false);
    expect(job.isDone).toBe(true);
    expect(table.listed.some((segment) => inputs.includes(segment))).toBe(false);
    const kept: number[] = [];
    for (const output of table.listed.filter((segment) => !before.has(segment))) {
      // `provenBytes` is the length of the file that is known to be intact.
      const { sizeBytes: provenBytes } = output;
      const scan = { file: output.file, fileId: output.id, from: LOG_HEADER_BYTES };
      scanLog({ ...scan, durability: "os", isLast: false, provenBytes }, (buffer, at) => {
        expect(kindAt(buffer, at)).toBe(RecordKind.delete);
        kept.push(sequenceAt(buffer, at));
      });
    }
    table.closeFiles();
    return kept;
  }
}

const { put, delete: remove } = RecordKind;

describe("tombstones in a merge", () => {
  // Columns: title, the records of each segment, the indexes of the segments to merge, and the
  // sequence numbers of the surviving tombstones.
  it.each<[string, readonly TestRecord[][], readonly number[], readonly number[]]>([
    [
      "are kept if an older record is in another segment",
      [[[put, 10, "key"]], [[remove, 20, "key"]]],
      [1],
      [20],
    ],
    [
      "are dropped if all older records are merged too",
      [[[put, 10, "key"]], [[remove, 20, "key"]]],
      [0, 1],
      [],
    ],
    [
      "are dropped if the other segments are all newer",
      [[[remove, 20, "key"]], [[put, 30, "x"]]],
      [0],
      [],
    ],
    [
      "are kept only if they are newer than a record in another segment",
      [
        [[put, 10, "key"]],
        [
          [remove, 5, "early"],
          [remove, 20, "key"],
          [remove, 21, "late"],
        ],
      ],
      [1],
      [20, 21],
    ],
  ])("%s", async (_name, segments, inputs, expected) => {
    await inTempDir(async (dir) => {
      const store = new TestStore(dir);
      const listed = segments.map((records) => store.add(records));
      store.add([[put, 1000, "active"]]);
      expect(store.mergeAndListTombstones(inputs.map((i) => listed[i]!))).toEqual(expected);
    });
  });
});
