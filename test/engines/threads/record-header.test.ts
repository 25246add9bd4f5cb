// Goal: an attached thread never returns bytes of another record, even if an index entry is wrong.
// It reads a record either from a file or from the log's tail, which is in shared memory.

import fs from "node:fs";
import path from "node:path";
import { describe, expect, test } from "vitest";
import type { EngineHandle } from "../../../engines/engine.ts";
import { KeyIndex } from "../../../engines/storage/index/key-index.ts";
import { LogReader } from "../../../engines/storage/log/log-reader.ts";
import { createRecordBuffer, encodeRecord, RecordKind } from "../../../engines/storage/record.ts";
import type { OwnerLink } from "../../../engines/threads/attached-engine.ts";
import { inTempDir } from "../support/stores.ts";

const FILE = { id: 1, name: "log" };
const KEY = Buffer.from("key");
const LOG = createRecordBuffer(256);

let end = 0;
function append(kind: RecordKind, key: Uint8Array, value: string): number {
  const at = end;
  end += encodeRecord(LOG, at, FILE.id, at, kind, 0, 1, key, Buffer.from(value));
  return at;
}

const MATCHING_OFFSET = append(RecordKind.put, KEY, "abc");
const OTHER_KEY_OFFSET = append(RecordKind.put, Buffer.from("kez"), "xyz");
const DELETE_OFFSET = append(RecordKind.delete, KEY, "");

class Reader extends LogReader {
  /** Reads the key through an index entry with the given offset and length. */
  readAt(source: string, offset: number, valueLength: number): string {
    const index = new KeyIndex();
    index.entries.set(index.insert(KEY), 1, offset, valueLength);
    index.share((update) => this.applyUpdate(update));
    this.applyUpdate({ kind: "file", slot: 1, file: FILE });
    if (source === "the tail") {
      this.applyUpdate({ kind: "tail", part: { fileId: FILE.id, start: 0, end, buffer: LOG } });
    }
    const value = this.read(KEY);
    this.closeFiles();
    return value === LogReader.retry ? "retry" : Buffer.from(value as Uint8Array).toString();
  }
}

describe.each(["the tail", "a file"])("a read from %s", (source) => {
  test.each([
    ["returns the value if the index entry is correct", MATCHING_OFFSET, 3, "abc"],
    ["retries if the length extends into the next record", MATCHING_OFFSET, 20, "retry"],
    ["retries if the length differs only within the padding", MATCHING_OFFSET, 2, "retry"],
    ["retries if the record belongs to another key", OTHER_KEY_OFFSET, 3, "retry"],
    ["retries if the record is a delete", DELETE_OFFSET, 0, "retry"],
  ])("%s", async (_, offset, valueLength, expected) => {
    await inTempDir(async (dir) => {
      fs.writeFileSync(path.join(dir, FILE.name), LOG.bytes);
      const reader = new Reader(
        "hashlog",
        { options: { dir } } as EngineHandle,
        {} as OwnerLink,
        1,
      );
      expect(reader.readAt(source, offset, valueLength)).toBe(expected);
    });
  });
});
