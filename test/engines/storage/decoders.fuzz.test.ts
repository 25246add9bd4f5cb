// Fuzzes the decoders of logs, manifests and marker files (which name a folder's engine and
// format): damaged input must either be rejected or decode to what was written.

import assert from "node:assert";
import path from "node:path";
import { test } from "vitest";
import type { Durability } from "../../../engines/engine.ts";
import type { File } from "../../../engines/storage/filesystem.ts";
import { claimFolder, MARKER_NAME, readIdentity } from "../../../engines/storage/folder.ts";
import {
  createLogFile,
  LOG_HEADER_BYTES,
  readLogHeader,
  scanLog,
} from "../../../engines/storage/log/log-file.ts";
import { MANIFEST_NAME, readManifest, writeManifest } from "../../../engines/storage/manifest.ts";
import {
  createRecordBuffer,
  encodeRecord,
  RecordKind,
  recordBytes,
} from "../../../engines/storage/record.ts";
import { fuzz } from "../../support/fuzz.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes } from "../support/stores.ts";

const DIR = "/store";
const FILE_ID = 7;
const LOG = path.join(DIR, "000007.log");

function withFile(file: string, content: Uint8Array): MemoryFileSystem {
  return new MemoryFileSystem(new Map([[file, content]]));
}

/** Creates a log with records of each kind and of several lengths, including a batch of three. */
function createLog(durability: Durability): Uint8Array {
  const fileSystem = new MemoryFileSystem();
  fileSystem.makeDirSync(DIR);
  const file = createLogFile(fileSystem, LOG, FILE_ID, durability);
  let offset = LOG_HEADER_BYTES;
  for (let i = 1; i <= 12; i++) {
    const kind = i === 6 ? RecordKind.syncMark : i % 5 === 0 ? RecordKind.delete : RecordKind.put;
    const key = bytes(kind === RecordKind.syncMark ? "" : `key${i}`);
    const value = bytes(kind === RecordKind.put ? `${i}`.repeat(i * 3) : "");
    const buffer = createRecordBuffer(recordBytes(key.length, value.length));
    const flags = i === 8 || i === 9 ? 1 : 0;
    const sequence = kind === RecordKind.syncMark ? offset : i;
    encodeRecord(buffer, 0, FILE_ID, offset, kind, flags, sequence, key, value);
    file.writeSync(buffer.bytes, 0, buffer.bytes.length, offset);
    offset += buffer.bytes.length;
  }
  return fileSystem.readFileSync(LOG);
}

/** Scans the log, and checks that each record equals the one originally written at its offset. */
function scan(file: File, sample: Uint8Array, durability: Durability, isLast: boolean): number {
  // `provenBytes` is the length that is known to have been intact and synced; 0 means unknown.
  const options = { file, fileId: FILE_ID, from: LOG_HEADER_BYTES, durability, provenBytes: 0 };
  let next = LOG_HEADER_BYTES;
  const { end, tornBytes } = scanLog({ ...options, isLast }, (buffer, at, offset, length) => {
    const record = buffer.bytes.subarray(at, at + length);
    const isWritten = Buffer.compare(record, sample.subarray(offset, offset + length)) === 0;
    assert(isWritten && offset === next, `wrong record at offset ${offset}`);
    next = offset + length;
  });
  assert.strictEqual(end, next);
  const content = new Uint8Array(file.sizeSync());
  file.readSync(content, 0, content.length, 0);
  const dataEnd = content.findLastIndex((byte) => byte !== 0) + 1;
  assert.strictEqual(tornBytes, end === content.length ? 0 : Math.max(0, dataEnd - end));
  return end;
}

test.each<Durability>(["os", "sync"])(
  "a damaged log at %s yields no wrong record",
  (durability) => {
    fuzz({
      samples: [createLog(durability)],
      rejectionCodes: ["ENGINE_CORRUPTION"],
      accepts(input, sample) {
        const file = withFile(LOG, input).openSync(LOG, "read");
        // The last log may have a torn end, which is truncated. Any other log is either intact or
        // corrupt.
        const end = scan(file, sample, durability, true);
        assert.strictEqual(readLogHeader(file, FILE_ID), durability);
        return scan(file, sample, durability, false) === end;
      },
    });
  },
);

test("a damaged manifest is rejected or decodes unchanged", () => {
  const entries = [
    { name: "000001.log", sizeBytes: 134217704 },
    { name: "000003.log", sizeBytes: undefined },
    { name: "000002.sst", sizeBytes: 4194304, level: 1 },
  ];
  const fileSystem = new MemoryFileSystem();
  fileSystem.makeDirSync(DIR);
  writeManifest(fileSystem, DIR, entries);
  const file = path.join(DIR, MANIFEST_NAME);
  fuzz({
    samples: [fileSystem.readFileSync(file)],
    rejectionCodes: ["ENGINE_CORRUPTION"],
    accepts(input) {
      assert.deepStrictEqual(readManifest(withFile(file, input), DIR), entries);
      return true;
    },
  });
});

test("a damaged marker file is rejected or decodes unchanged", () => {
  const identity = { engine: "hashlog", format: 1 };
  const fileSystem = new MemoryFileSystem();
  claimFolder(fileSystem, DIR, identity, false).release();
  fuzz({
    samples: [fileSystem.readFileSync(path.join(DIR, MARKER_NAME))],
    rejectionCodes: [],
    accepts(input) {
      const found = readIdentity(input);
      // A marker file from an old release has no checksum, so it may decode to any name.
      const isChecked = Buffer.from(input).includes("\nchecksum ");
      if (found !== undefined && isChecked) assert.deepStrictEqual(found, identity);
      return found !== undefined;
    },
  });
});
