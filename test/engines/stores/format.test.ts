// The hex example in each FORMAT.md must be a valid file: the scanner reads it, and the encoder
// reproduces it.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, it } from "vitest";
import { LOG_HEADER_BYTES, readLogHeader, scanLog } from "../../../engines/storage/log/log-file.ts";
import {
  createRecordBuffer,
  encodeRecord,
  keyLengthAt,
  kindAt,
  RECORD_HEADER_BYTES,
  type RecordKind,
  sequenceAt,
  valueLengthAt,
} from "../../../engines/storage/record.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import { inTempDir, text } from "../support/stores.ts";

/** Returns the bytes of the first hex block in a Markdown file. */
function readHexExample(page: string): Uint8Array {
  const markdown = fs.readFileSync(new URL(`../../../engines/${page}`, import.meta.url), "utf8");
  const block = /```hex\n([\s\S]*?)```/.exec(markdown)![1]!;
  const digits = block.replaceAll(/^[0-9a-f]{4} {2}/gm, "").replaceAll(/\s/g, "");
  return Uint8Array.from(Buffer.from(digits, "hex"));
}

describe("FORMAT.md", () => {
  // Each row has the page, the file id, the durability, and the records as `KIND SEQUENCE
  // key=value`. Kind 1 is a put, 2 a delete, and 3 a sync mark.
  it.each([
    ["hashlog/FORMAT.md", 1, "group", ["1 1 k1=apple", "3 52 =", "2 2 k1="]],
    ["memory/FORMAT.md", 2, "sync", ["1 3 k1=apple"]],
  ] as const)(
    "the example in %s parses and re-encodes",
    async (page, fileId, durability, expected) => {
      await inTempDir(async (dir) => {
        const content = readHexExample(page);
        const filePath = path.join(dir, "example.log");
        fs.writeFileSync(filePath, content);
        const file = new FaultyFileSystem().openSync(filePath, "write");
        expect(readLogHeader(file, fileId)).toBe(durability);
        const scan = { file, fileId, from: LOG_HEADER_BYTES, durability, isLast: false };
        const seen: string[] = [];
        // `provenBytes` is the length that is known to be intact, so no torn tail is tolerated.
        const result = scanLog({ ...scan, provenBytes: content.length }, (buffer, at, offset) => {
          const keyEnd = at + RECORD_HEADER_BYTES + keyLengthAt(buffer, at);
          const key = buffer.bytes.slice(at + RECORD_HEADER_BYTES, keyEnd);
          const value = buffer.bytes.slice(keyEnd, keyEnd + valueLengthAt(buffer, at));
          const kind = kindAt(buffer, at) as RecordKind;
          const sequence = sequenceAt(buffer, at);
          seen.push(`${kind} ${sequence} ${text(key)}=${text(value)}`);
          const reencoded = createRecordBuffer(64);
          const length = encodeRecord(reencoded, 0, fileId, offset, kind, 0, sequence, key, value);
          expect(reencoded.bytes.slice(0, length)).toEqual(content.slice(offset, offset + length));
        });
        expect(seen).toEqual(expected);
        expect(result.end).toBe(content.length);
        file.closeSync();
      });
    },
  );
});
