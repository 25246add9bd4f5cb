// Checks that a memtable serves reads at every open snapshot, in both directions, even after writes
// were rolled back. Random writes, rollbacks and snapshots are compared with a list of all writes.

import { describe, expect, it } from "vitest";
import { LogImage, Memtable } from "../../../engines/lsm/memtable.ts";
import { EntryRun } from "../../../engines/lsm/table/entry-run.ts";
import { EntrySource, MemtableFeeder } from "../../../engines/lsm/table/entry-source.ts";
import type { File } from "../../../engines/storage/filesystem.ts";
import { LOG_HEADER_BYTES } from "../../../engines/storage/log/log-file.ts";
import { encodeRecord, hashKey, RecordKind } from "../../../engines/storage/record.ts";
import { MemoryFileSystem } from "../support/memory-filesystem.ts";
import { bytes, createXorshift } from "../support/stores.ts";
import { STORE_DIR } from "../support/tiny-store.ts";
import {
  byKeyThenNewest,
  type Entry,
  formatTestEntry,
  put,
  randomKey,
  tombstone,
} from "./entries.ts";

const LATEST = Number.POSITIVE_INFINITY;

function createLogFile(): File {
  const fileSystem = new MemoryFileSystem();
  fileSystem.makeDirSync(STORE_DIR);
  return fileSystem.openSync(`${STORE_DIR}/000001.log`, "create");
}

/** A memtable with a stand-in for its log, and a list of the entries that it should contain. */
class TestMemtable {
  readonly image = LogImage.allocate(1024 * 1024);
  readonly memtable = new Memtable({ id: 1, file: createLogFile() }, this.image);
  #end = LOG_HEADER_BYTES;
  #committedEnd = LOG_HEADER_BYTES;
  #sequence = 0;
  entries: Entry[] = [];
  #committed: Entry[] = [];
  readonly snapshots = new Set<number>();

  get sequence(): number {
    return this.#sequence;
  }

  write(key: Uint8Array, value: Uint8Array | undefined): void {
    const sequence = ++this.#sequence;
    const kind = value === undefined ? RecordKind.delete : RecordKind.put;
    const { buffer } = this.image;
    const offset = this.#end;
    const content = value ?? new Uint8Array(0);
    this.#end += encodeRecord(buffer, offset, 1, offset, kind, 0, sequence, key, content);
    this.memtable.add(hashKey(key), offset, this.snapshots.size > 0);
    this.entries.push(value === undefined ? tombstone(key, sequence) : put(key, sequence, value));
  }

  commit(): void {
    this.memtable.commit();
    this.#committed = [...this.entries];
    this.#committedEnd = this.#end;
  }

  rollback(): void {
    this.memtable.rollback();
    this.entries = [...this.#committed];
    this.#end = this.#committedEnd;
  }

  /** Returns the entries that a reader at `sequence` must see, in key order. */
  listVisible(sequence: number): Entry[] {
    const newest = new Map<string, Entry>();
    for (const entry of this.entries) {
      if (entry.sequence <= sequence) newest.set(Buffer.from(entry.key).toString("hex"), entry);
    }
    return [...newest.values()].sort(byKeyThenNewest);
  }

  get(key: Uint8Array, sequence: number): string | undefined {
    const offset = this.memtable.findAtSequence(hashKey(key), key, sequence);
    return offset === 0 ? undefined : formatTestEntry(this.#entryAt(offset));
  }

  scan(sequence: number, reverse: boolean): string[] {
    const feeder = new MemtableFeeder(this.memtable, sequence, reverse, undefined);
    const source = new EntrySource(feeder, reverse, undefined, new EntryRun());
    const seen: string[] = [];
    for (; !source.done; source.advance()) {
      const { run, keyStart, keyLength, isDelete, valueStart, valueLength } = source;
      seen.push(
        formatTestEntry({
          key: run.keys.slice(keyStart, keyStart + keyLength),
          sequence: source.sequence,
          isDelete,
          value: run.values.slice(valueStart, valueStart + valueLength),
        }),
      );
    }
    return seen;
  }

  #entryAt(offset: number): Entry {
    const { image } = this;
    const start = image.valueStart(offset);
    const value = image.buffer.bytes.slice(start, start + image.valueLength(offset));
    const { words } = image.buffer;
    const sequence = words[(offset >>> 2) + 3]!;
    const key = image.keyView(offset).slice();
    return { key, sequence, isDelete: !image.isPut(offset), value };
  }
}

function expectStateAt(
  subject: TestMemtable,
  sequence: number,
  keys: Iterable<Uint8Array>,
  label: string,
) {
  const visible = subject.listVisible(sequence);
  const expected = new Map(
    visible.map((e) => [Buffer.from(e.key).toString("hex"), formatTestEntry(e)]),
  );
  for (const key of keys) {
    const found = subject.get(key, sequence);
    expect(found, label).toBe(expected.get(Buffer.from(key).toString("hex")));
  }
  expect(subject.scan(sequence, false), label).toEqual(visible.map(formatTestEntry));
  expect(subject.scan(sequence, true), label).toEqual(visible.map(formatTestEntry).reverse());
}

describe("a memtable", () => {
  it("serves every open snapshot correctly after random writes and rollbacks", () => {
    for (let seed = 1; seed <= 25; seed++) {
      const random = createXorshift(seed);
      const subject = new TestMemtable();
      const keys = Array.from({ length: 30 }, () => randomKey(random));
      for (let step = 0; step < 150; step++) {
        const action = random(20);
        if (action < 12) {
          const key = keys[random(30)]!;
          subject.write(key, random(4) === 0 ? undefined : bytes(`${step}`));
        } else if (action < 15) subject.commit();
        else if (action < 17) subject.rollback();
        else if (action < 19) {
          // Commits first, because a snapshot does not see a write that is later rolled back.
          subject.commit();
          subject.snapshots.add(subject.sequence);
        } else subject.snapshots.delete([...subject.snapshots][0] ?? -1);
        if (step % 10 !== 0) continue;
        const label = `seed ${seed}, step ${step}`;
        for (const sequence of [LATEST, ...subject.snapshots])
          expectStateAt(subject, sequence, keys, label);
      }
    }
  });

  it("returns no other key's record at the offset of a rolled-back overwrite", () => {
    const subject = new TestMemtable();
    subject.write(bytes("k1"), bytes("one"));
    subject.commit();
    subject.snapshots.add(1);
    subject.write(bytes("k1"), bytes("two"));
    subject.rollback();
    subject.write(bytes("k2"), bytes("new"));
    subject.commit();
    expect(subject.get(bytes("k2"), 1)).toBeUndefined();
    expectStateAt(subject, 1, [bytes("k1"), bytes("k2")], "at sequence 1");
  });

  it("keeps many keys in order, and finds all of them after it has grown", () => {
    const subject = new TestMemtable();
    const random = createXorshift(2);
    const keys = Array.from({ length: 13_000 }, () => bytes(`${random(2 ** 30)}`));
    for (const [i, key] of keys.entries()) {
      subject.write(key, bytes(`${i}`));
      if (i === 100) expect(subject.scan(LATEST, false)).toHaveLength(101);
    }
    subject.commit();
    expectStateAt(subject, LATEST, keys, "all");
    subject.image.reserve(subject.image.capacityBytes);
    const { memoryBytes } = subject.memtable;
    expect(memoryBytes).toBeGreaterThan(subject.image.capacityBytes);
  });

  it("keeps the position of a scan while keys are added or rolled back", () => {
    for (const reverse of [false, true]) {
      const subject = new TestMemtable();
      for (let i = 0; i < 400; i++)
        subject.write(bytes(`key${String(i * 2).padStart(4, "0")}`), bytes("v"));
      subject.commit();
      const snapshotSequence = subject.sequence;
      const feeder = new MemtableFeeder(subject.memtable, snapshotSequence, reverse, undefined);
      subject.snapshots.add(snapshotSequence);
      const source = new EntrySource(feeder, reverse, undefined, new EntryRun());
      const seen: string[] = [];
      for (let step = 0; !source.done; step++) {
        const { run, keyStart, keyLength } = source;
        seen.push(new TextDecoder().decode(run.keys.slice(keyStart, keyStart + keyLength)));
        subject.write(bytes(`key${String(step * 2 + 1).padStart(4, "0")}`), bytes("later"));
        if (step % 3 === 0) subject.rollback();
        else subject.commit();
        source.advance();
      }
      const expected = subject
        .listVisible(snapshotSequence)
        .map(({ key }) => new TextDecoder().decode(key));
      expect(seen).toEqual(reverse ? expected.reverse() : expected);
    }
  });

  it("is rebuilt from its log with the same contents", () => {
    const subject = new TestMemtable();
    for (let i = 0; i < 300; i++)
      subject.write(bytes(`key${i % 70}`), i % 5 === 0 ? undefined : bytes(`${i}`));
    const last = subject.memtable.find(hashKey(bytes("key19")), bytes("key19"));
    expect(last).toBeGreaterThan(0);
    let end = LOG_HEADER_BYTES;
    for (const { key, value } of subject.entries) end += (20 + key.length + value.length + 3) & ~3;
    const rebuilt = Memtable.fromRecoveredLog(subject.memtable.log, subject.image, end);
    for (let i = 0; i < 70; i++) {
      const key = bytes(`key${i}`);
      expect(rebuilt.find(hashKey(key), key)).toBe(subject.memtable.find(hashKey(key), key));
    }
  });
});
