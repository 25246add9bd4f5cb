// Tests what a write waits for at each durability level, and which writes are grouped. The log is
// written to a fake file whose syncs the test completes.
//
// The durability levels are `memory` (buffered in the process), `os` (written but not synced),
// `group` (group commit) and `sync` (one sync per write). Write grouping `one` writes each put
// separately, and `tick` combines the puts of one tick. A `scratch` store is disposable. A sync
// mark is a log record that stores the offset up to which the file was synced.

import { describe, expect, it } from "vitest";
import type { Durability } from "../../../../engines/engine.ts";
import type { File } from "../../../../engines/storage/filesystem.ts";
import { LogWriter } from "../../../../engines/storage/log/log-writer.ts";
import { RecordKind } from "../../../../engines/storage/record.ts";
import { bytes } from "../../support/stores.ts";

/** A fake file that records the calls made on it. */
class TestFile implements File {
  readonly path = "test.log";
  readonly calls: string[] = [];
  sizeBytes = 0;
  /** The pending syncs, oldest first. */
  readonly syncs: PromiseWithResolvers<void>[] = [];

  readSync(): number {
    return 0;
  }
  read(): Promise<number> {
    return Promise.resolve(0);
  }
  writeSync(_buffer: Uint8Array, _offset: number, length: number, position: number): void {
    this.calls.push(`write ${length} at ${position}`);
    this.sizeBytes = position + length;
  }
  syncSync(): void {
    this.calls.push("sync (blocking)");
  }
  sync(): Promise<void> {
    this.calls.push("sync");
    const pending = Promise.withResolvers<void>();
    this.syncs.push(pending);
    return pending.promise;
  }
  truncateSync(sizeBytes: number): void {
    this.calls.push(`truncate to ${sizeBytes}`);
  }
  sizeSync(): number {
    return this.sizeBytes;
  }
  closeSync(): void {}
}

function createWriter(durability: Durability, writeGrouping: "one" | "tick", scratch = false) {
  const file = new TestFile();
  const writer = new LogWriter({
    durability,
    writeGrouping,
    scratch,
    bufferBytes: 4096,
    onCommit: () => {},
    onRollback: () => {},
  });
  writer.switchTo(1, file, 24);
  let sequence = 0;
  const put = () => {
    writer.append(RecordKind.put, 0, ++sequence, bytes("key1"), bytes("value123"));
    return writer.commit();
  };
  return { file, writer, put };
}

/** Runs pending microtasks. */
const settle = async () => {
  for (let i = 0; i < 20; i++) await undefined;
};

/** The size of a record: a 20-byte header, a 4-byte key and an 8-byte value. */
const RECORD_BYTES = 32;
const SYNC_MARK_BYTES = 20;

describe("LogWriter", () => {
  it("acknowledges without writing at memory, and issues one write(2) per put at os", () => {
    const memory = createWriter("memory", "one");
    expect(memory.put()).toBeUndefined();
    expect(memory.file.calls).toEqual([]);
    const os = createWriter("os", "one");
    expect(os.put()).toBeUndefined();
    expect(os.put()).toBeUndefined();
    expect(os.file.calls).toEqual([
      `write ${RECORD_BYTES} at 24`,
      `write ${RECORD_BYTES} at ${24 + RECORD_BYTES}`,
    ]);
  });

  it("shares one write and one promise among the writers of a tick", async () => {
    const { file, put } = createWriter("os", "tick");
    const first = put();
    expect(put()).toBe(first);
    expect(put()).toBe(first);
    expect(file.calls).toEqual([]);
    await first;
    expect(file.calls).toEqual([`write ${3 * RECORD_BYTES} at 24`]);
    const next = put();
    expect(next).not.toBe(first);
    await next;
  });

  it("syncs each write at sync, and adds a sync mark before all but the first", () => {
    const { file, put } = createWriter("sync", "one");
    put();
    put();
    expect(file.calls).toEqual([
      `write ${RECORD_BYTES} at 24`,
      "sync (blocking)",
      `write ${SYNC_MARK_BYTES + RECORD_BYTES} at ${24 + RECORD_BYTES}`,
      "sync (blocking)",
    ]);
  });

  it("acknowledges a group only when a sync that began after its write has ended", async () => {
    const { file, put } = createWriter("group", "tick");
    const done: string[] = [];
    void Promise.resolve(put()).then(() => done.push("first"));
    await settle();
    expect(file.calls).toEqual([`write ${RECORD_BYTES} at 24`, "sync"]);
    // These writes arrive while the sync is running, so that sync must not acknowledge them.
    void Promise.resolve(put()).then(() => done.push("second"));
    void Promise.resolve(put()).then(() => done.push("third"));
    await settle();
    expect(done).toEqual([]);
    expect(file.syncs.length).toBe(1);
    file.syncs[0]!.resolve();
    await settle();
    expect(done).toEqual(["first"]);
    expect(file.syncs.length).toBe(2);
    expect(file.calls.at(-2)).toBe(`write ${2 * RECORD_BYTES} at ${24 + RECORD_BYTES}`);
    file.syncs[1]!.resolve();
    await settle();
    expect(done).toEqual(["first", "second", "third"]);
  });

  it("rejects all waiting writes when a sync fails, and accepts no more", async () => {
    const { file, put } = createWriter("group", "tick");
    const first = Promise.resolve(put());
    const outcome = Promise.allSettled([first, settle().then(() => put())]);
    await settle();
    file.syncs[0]!.reject(Object.assign(new Error("EIO"), { code: "EIO" }));
    const codes = (await outcome).map((result) =>
      result.status === "rejected" ? (result.reason as { code: string }).code : "fulfilled",
    );
    expect(codes).toEqual(["ENGINE_IO", "ENGINE_IO"]);
    expect(() => put()).toThrow(expect.objectContaining({ code: "ENGINE_READ_ONLY" }));
    expect(file.syncs.length, "a failed sync must not be retried").toBe(1);
  });

  it("writes and syncs a file when sealing it; scratch stores below group skip the sync", () => {
    for (const durability of ["memory", "os", "group", "sync"] as const) {
      for (const scratch of [false, true]) {
        const { file, writer, put } = createWriter(durability, "tick", scratch);
        void put();
        const isSynced = writer.seal();
        expect(file.sizeBytes, durability).toBe(24 + RECORD_BYTES);
        const shouldSync = !scratch || durability === "group" || durability === "sync";
        expect(file.calls.at(-1)?.startsWith("sync"), durability).toBe(shouldSync);
        expect(isSynced).toBe(shouldSync);
      }
    }
  });

  it("writes and syncs everything on flush, at every level", async () => {
    for (const durability of ["memory", "os", "group", "sync"] as const) {
      const { file, writer, put } = createWriter(durability, "tick");
      const put1 = put();
      const flushed = writer.flush();
      await settle();
      expect(file.sizeBytes, durability).toBe(24 + RECORD_BYTES);
      while (file.syncs.length > 0) {
        file.syncs.shift()!.resolve();
        await settle();
      }
      await Promise.all([put1, flushed]);
      expect(file.calls.filter((call) => call.startsWith("sync")).length).toBeGreaterThan(0);
    }
  });
});
