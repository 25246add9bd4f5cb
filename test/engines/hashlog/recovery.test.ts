// Recovery decides which of two records of a key is newer by sequence number, not by file order.

import { describe, expect, it } from "vitest";
import { hashlogModule } from "../../../engines/hashlog/hashlog.ts";
import { getSegmentPath } from "../../../engines/hashlog/segments.ts";
import { claimFolder } from "../../../engines/storage/folder.ts";
import {
  createLogFile,
  formatLogName,
  LOG_HEADER_BYTES,
} from "../../../engines/storage/log/log-file.ts";
import { writeManifest } from "../../../engines/storage/manifest.ts";
import { createRecordBuffer, encodeRecord, RecordKind } from "../../../engines/storage/record.ts";
import { FaultyFileSystem } from "../support/faulty-filesystem.ts";
import { bytes, inTempDir, open, readContents } from "../support/stores.ts";

describe("recovery", () => {
  it("keeps the record with the higher sequence number, whichever file it is in", async () => {
    await inTempDir(async (dir) => {
      const fileSystem = new FaultyFileSystem();
      claimFolder(fileSystem, dir, { engine: "hashlog", format: 1 }, false).release();
      const writeSegment = (id: number, records: [RecordKind, number, string, string][]) => {
        const file = createLogFile(fileSystem, getSegmentPath(dir, id), id, "os");
        const buffer = createRecordBuffer(4096);
        let at = LOG_HEADER_BYTES;
        for (const [kind, sequence, key, value] of records) {
          const length = encodeRecord(
            buffer,
            0,
            id,
            at,
            kind,
            0,
            sequence,
            bytes(key),
            bytes(value),
          );
          file.writeSync(buffer.bytes, 0, length, at);
          at += length;
        }
        file.closeSync();
        return { name: formatLogName(id), sizeBytes: at };
      };
      const newer = writeSegment(2, [
        [RecordKind.put, 20, "overwritten", "new"],
        [RecordKind.delete, 21, "deleted", ""],
      ]);
      const older = writeSegment(1, [
        [RecordKind.put, 10, "overwritten", "old"],
        [RecordKind.put, 11, "deleted", "old"],
        [RecordKind.put, 12, "kept", "old"],
      ]);
      writeManifest(fileSystem, dir, [newer, older]);
      const engine = await open(hashlogModule, dir);
      expect([...(await readContents(engine))]).toEqual([
        ["kept", "old"],
        ["overwritten", "new"],
      ]);
      await engine.put(bytes("deleted"), bytes("again"));
      await engine.close();
      const reopened = await open(hashlogModule, dir);
      expect((await readContents(reopened)).get("deleted")).toBe("again");
      await reopened.close();
    });
  });
});
