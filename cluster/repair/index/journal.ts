// The journal lets a key index survive a kill of its process. It holds the hash trees as of a
// checkpoint, and every key that may have changed since then; recovery.ts reads only those
// keys again. A kill loses nothing that the kernel has, so the journal is never synced.
//
// A checkpoint replaces the journal with a short one:
//  1. While no key is dirty, create the next journal. Keys are now noted in both.
//  2. Append the trees, a few in each event-loop tick.
//  3. Wait until all earlier writes to the data and to the index would survive a kill.
//  4. Make the next journal the current one.
//
// Invariants:
//  I1. A key is noted before its record or its index entry changes, and when it becomes dirty.
//  I2. An index entry changes only after a note that has its previous hash. So the first such note
//      after a tree has the hash that this tree includes. Without one, the index engine has it.
//  I3. If a note cannot be written, the journal is removed before the change is made.
//  I4. A journal begins with the latest writes before it, by which recovery recognises older data.
//      While no put is known, it gets the fingerprint of the data's files whenever that changes.
//
// The file can be read only in the boot in which it was written:
//
//   file       := origin (tree | change | doubt | correction | files)* END
//   record     := (8 * length + kind) payload checksum    32-bit little-endian words, padded
//   origin     := text that names the boot and the files  kind 0
//   tree       := one tree, as in the file TREES          kind 1
//   change     := before after key                        kind 2; two hashes of six bytes
//   doubt      := before after key                        kind 3; equal hashes if not for a write
//   correction := before after key                        kind 4
//   files      := the fingerprint of the data, as text    kind 5
//
// Each record overwrites END and brings a new one, so a file that has lost its tail is recognised
// even if it was cut between two records.
//
// A kill in the middle of an append looks like damage, and so causes a rebuild. So does a kill
// within FINGERPRINT_MS of a change of the data's files while no put is known (I4). No put is known
// after a build without writes, after a failed write, or after the removal of the latest key.
//
// Each write appends some 20 bytes and its key, and a checkpoint writes less than a byte for each
// key of the store. In YCSB A the journal lowered the rate by 2.0 ± 2.5 % on `lsm`, and by 0.9 ±
// 2.0 % on `rocksdb-native`. For that measurement two clusters ran at the same time, and a patch
// switched the journal from one to the other every 2 s.
//
// Rejected alternatives, besides those in README.md:
//  - A checkpoint could flush both engines, but the flush of a driver blocks the event loop, and
//    `lmdb` syncs every commit after its first flush. So only an engine at durability `memory` is
//    flushed.
//  - The journal could be written once per event-loop tick, but an engine may hand a record to the
//    kernel at any time after `put`.
//  - A bitmap of changed leaves would be smaller, but the keys of a leaf are scattered over the
//    data, and the index may lack the new ones.

import { KEY_BYTES_MAX } from "../../../engines/engine.ts";
import { ignoreIoErrors, ioError } from "../../../engines/errors.ts";
import type { File } from "../../../engines/storage/filesystem.ts";
import { checksumWords } from "../../../engines/storage/record.ts";
import type { Runtime } from "../../runtime.ts";
import { HASH_BYTES, NO_HASH } from "../../versioning/codec.ts";
import { getUint48, putUint48 } from "../../wire/bytes.ts";
import { InterruptiblePauses } from "../pacing.ts";
import type { HashTree, PartitionTrees } from "./hash-trees.ts";

/** The number of notes after which a checkpoint is due. It bounds the work of a recovery. */
const CHECKPOINT_NOTES = 32_768;
/** A key that cannot be read prevents checkpoints, but must not let the journal fill the disk. */
const NOTES_MAX = 32 * CHECKPOINT_NOTES;
/** A long key counts as one more note for each time that it has this length. */
const NOTE_KEY_BYTES = 256;
const STEP_BYTES = 64 * 1024;
const POLL_MS = 100;
const RETRY_MS = 1000;
/** An engine also changes its files without writes, as in a compaction. */
const FINGERPRINT_MS = 1000;

/** A key with the hash that a write gave it, which is NO_HASH for a removal. */
export interface Write {
  readonly key: Uint8Array;
  readonly hash: number;
}

/** The methods of `IndexFolder` that a journal needs. */
interface JournalFolder {
  readonly dir: string;
  readonly supportsJournal: boolean;
  createJournal(): JournalWriter;
  reopenJournal(endOffset: number): JournalWriter;
  commitJournal(): void;
  removeOtherJournals(): void;
  discard(): void;
  encodeTree(tree: HashTree): Uint8Array;
  fingerprintData(): string;
}

interface IndexJournalParts {
  readonly runtime: Runtime;
  readonly folder: JournalFolder;
  readonly trees: PartitionTrees;
  /** Whether the index is complete, and no key is dirty. */
  readonly isReady: () => boolean;
  /** Performs step 3. Rejects with EngineError. */
  readonly secureWrites: () => Promise<void>;
  /** Supervises background work: an error in it stops the node. */
  readonly watch: (work: Promise<unknown>) => void;
}

export class IndexJournal {
  readonly #parts: IndexJournalParts;
  readonly #pauses: InterruptiblePauses;
  readonly #record = new JournalRecord();
  #current: JournalWriter | undefined;
  #next: JournalWriter | undefined;
  /** The number of notes since the last checkpoint began. */
  #notes = 0;
  readonly #latest = new LatestWrites();
  #isWatchingFiles = false;
  /** The last fingerprint in the current journal. */
  #fingerprint: string | undefined;
  /** Whether the folder still has a journal that lacks a note (I3). */
  #isRemovalDue = false;
  #isRequested = false;
  #isWorking = false;
  #isStopped = false;

  constructor(parts: IndexJournalParts) {
    this.#parts = parts;
    this.#pauses = new InterruptiblePauses(parts.runtime);
  }

  /** Continues the journal of a killed process. Throws EngineError. */
  resume(endOffset: number): void {
    this.#current = this.#parts.folder.reopenJournal(endOffset);
  }

  /** Whether changes must be noted. */
  get isActive(): boolean {
    return this.#current !== undefined || this.#next !== undefined || this.#isRemovalDue;
  }

  /**
   * Notes that a write is about to change the hash of a key. Throws EngineError if the journal can
   * neither be written nor removed; the change must then not be made.
   */
  noteChange(key: Uint8Array, before: number, after: number): void {
    this.#note(JournalKind.change, key, before, after);
  }

  /** Like `noteChange`, for an index entry that is about to follow its record. */
  noteCorrection(key: Uint8Array, before: number, after: number): void {
    this.#note(JournalKind.correction, key, before, after);
  }

  /**
   * Like `noteChange`, for a key whose record may differ from its index entry. The hashes are those
   * of the record, if it is about to be written.
   */
  noteDoubt(key: Uint8Array, before = NO_HASH, after = NO_HASH): void {
    this.#note(JournalKind.doubt, key, before, after);
  }

  /** Must be called with each write that changes the hash of a record, and nothing else (I4). */
  recordWrite(key: Uint8Array, hash: number): void {
    this.#latest.add(key, hash);
    if (hash === NO_HASH) this.#watchFiles();
  }

  /** Must be called if the data may lack the latest writes. */
  forgetWrites(): void {
    this.#latest.clear();
    this.#watchFiles();
  }

  get latestWrites(): Write[] {
    return this.#latest.list();
  }

  /** Starts a checkpoint as soon as the index is ready and has all its trees. */
  requestCheckpoint(): void {
    this.#isRequested = true;
    if (this.#isWorking || !this.#parts.folder.supportsJournal) return;
    this.#isWorking = true;
    this.#parts.watch(this.#checkpointWhileRequested());
  }

  /** Removes the journal, so that a kill is followed by a rebuild. Throws EngineError. */
  discard(): void {
    this.#isRemovalDue = true;
    try {
      this.#parts.folder.discard();
      this.#isRemovalDue = false;
    } finally {
      this.#closeFiles();
    }
  }

  /** Leaves the journal in its folder, where it is valid until the trees are saved. */
  stop(): void {
    this.#isStopped = true;
    this.#pauses.interruptAll();
    this.#closeFiles();
  }

  #closeFiles(): void {
    void this.#current?.close();
    void this.#next?.close();
    this.#current = undefined;
    this.#next = undefined;
  }

  #watchFiles(): void {
    if (this.#isWatchingFiles || this.#latest.hasPut || this.#current === undefined) return;
    this.#isWatchingFiles = true;
    this.#parts.watch(this.#noteFingerprints());
  }

  async #noteFingerprints(): Promise<void> {
    for (;;) {
      await this.#pauses.pause(FINGERPRINT_MS);
      if (this.#latest.hasPut || this.#current === undefined) break;
      // A missing fingerprint costs a rebuild at worst.
      ignoreIoErrors(() => {
        const digest = this.#parts.folder.fingerprintData();
        if (digest === this.#fingerprint) return;
        this.#fingerprint = digest;
        this.#append(this.#record.encode(JournalKind.files, Buffer.from(digest)), 1);
      });
    }
    this.#isWatchingFiles = false;
  }

  #note(kind: JournalKind, key: Uint8Array, before: number, after: number): void {
    if (!this.isActive) return;
    const notes = 1 + Math.floor(key.length / NOTE_KEY_BYTES);
    this.#append(this.#record.encodeChange(kind, key, before, after), notes);
  }

  #append(record: JournalRecord, notes: number): void {
    const { probes } = this.#parts.runtime;
    this.#notes += notes;
    if (this.#notes >= CHECKPOINT_NOTES || probes.buggify("an index journal is full")) {
      this.requestCheckpoint();
    }
    if (!this.#isRemovalDue && this.#notes < NOTES_MAX && this.#tryAppend(record)) return;
    probes.mark("an index journal was given up");
    this.requestCheckpoint();
    this.discard();
  }

  #tryAppend(record: JournalRecord): boolean {
    try {
      this.#current?.append(record);
      this.#next?.append(record);
      return true;
    } catch {
      return false;
    }
  }

  async #checkpointWhileRequested(): Promise<void> {
    const { trees, isReady, folder } = this.#parts;
    // The first pause lets the write that made the request finish.
    for (let delayMs = 0; this.#isRequested && !this.#isStopped;) {
      await this.#pauses.pause(delayMs);
      delayMs = POLL_MS;
      const hasAllTrees = trees.trees() !== undefined;
      if (this.#isStopped || !isReady()) continue;
      if (!hasAllTrees && this.#notes < CHECKPOINT_NOTES) continue;
      const notes = this.#notes;
      this.#notes = 0;
      this.#isRequested = !hasAllTrees;
      try {
        await this.#checkpoint();
      } catch (error) {
        // This rethrows a failed assertion. After any other error the current journal is intact.
        ioError(error, "cannot save a checkpoint of the key index", folder.dir);
        void this.#next?.close();
        this.#next = undefined;
        this.#notes += notes;
        this.#isRequested = true;
        delayMs = RETRY_MS;
      }
    }
    this.#isWorking = false;
  }

  async #checkpoint(): Promise<void> {
    const { runtime, folder, trees, secureWrites } = this.#parts;
    if (this.#isRemovalDue) this.discard();
    const next = folder.createJournal();
    this.#next = next;
    for (const { key, hash } of this.latestWrites) {
      next.append(this.#record.encodeChange(JournalKind.change, key, hash, hash));
    }
    let stepBytes = 0;
    for (const partition of trees.partitions) {
      const tree = trees.getTree(partition);
      if (tree === undefined) continue;
      next.append(this.#record.encode(JournalKind.tree, folder.encodeTree(tree)));
      stepBytes += this.#record.sizeBytes;
      if (stepBytes < STEP_BYTES && !runtime.probes.buggify("a checkpoint pauses")) continue;
      stepBytes = 0;
      await this.#pauses.pause(0);
      if (this.#next !== next) return;
    }
    if (!runtime.probes.isPlanted("checkpoint-unflushed")) await secureWrites();
    if (this.#next !== next) return;
    const digest = this.#latest.hasPut ? undefined : folder.fingerprintData();
    if (digest) next.append(this.#record.encode(JournalKind.files, Buffer.from(digest)));
    folder.commitJournal();
    this.#fingerprint = digest;
    const previous = this.#current;
    this.#current = next;
    this.#next = undefined;
    ignoreIoErrors(() => folder.removeOtherJournals());
    void previous?.close();
    this.#watchFiles();
    runtime.probes.mark("an index journal got a checkpoint");
  }
}

/**
 * The latest put, and the latest removal after it. Data from before the put lacks its hash, and
 * data from between the two has the removed key. A removal alone does not prove that data is
 * current, because still older data lacks the key too, but data that has the key is old.
 */
class LatestWrites {
  readonly #putKey = new Uint8Array(KEY_BYTES_MAX);
  #putKeyBytes = 0;
  #putHash = NO_HASH;
  readonly #removedKey = new Uint8Array(KEY_BYTES_MAX);
  #removedKeyBytes = -1;

  get hasPut(): boolean {
    return this.#putHash !== NO_HASH;
  }

  add(key: Uint8Array, hash: number): void {
    if (hash !== NO_HASH) {
      this.#putKey.set(key);
      this.#putKeyBytes = key.length;
      this.#putHash = hash;
      this.#removedKeyBytes = -1;
      return;
    }
    this.#removedKey.set(key);
    this.#removedKeyBytes = key.length;
    const isPutKey =
      key.length === this.#putKeyBytes && key.every((byte, i) => byte === this.#putKey[i]);
    if (isPutKey) this.#putHash = NO_HASH;
  }

  clear(): void {
    this.#putHash = NO_HASH;
    this.#removedKeyBytes = -1;
  }

  list(): Write[] {
    const put = { key: this.#putKey.slice(0, this.#putKeyBytes), hash: this.#putHash };
    const removal = { key: this.#removedKey.slice(0, this.#removedKeyBytes), hash: NO_HASH };
    return [...(this.hasPut ? [put] : []), ...(this.#removedKeyBytes < 0 ? [] : [removal])];
  }
}

export const JournalKind = {
  origin: 0,
  tree: 1,
  change: 2,
  doubt: 3,
  correction: 4,
  files: 5,
} as const;
export type JournalKind = (typeof JournalKind)[keyof typeof JournalKind];

const WORD_BYTES = 4;
const KINDS = 8;
const END = 0xffff_ffff;
/** The words of a record besides its payload: length and kind, checksum, and END. */
const FRAME_WORDS = 3;

/** Encodes one record at a time in a reused buffer. */
export class JournalRecord {
  #words = new Uint32Array(64);
  bytes = new Uint8Array(this.#words.buffer);
  /** The length of the record and the END that follows it. */
  sizeBytes = 0;

  encode(kind: JournalKind, payload: Uint8Array): this {
    this.#begin(kind, payload.length);
    this.bytes.set(payload, WORD_BYTES);
    return this.#end();
  }

  encodeChange(kind: JournalKind, key: Uint8Array, before: number, after: number): this {
    this.#begin(kind, 2 * HASH_BYTES + key.length);
    putUint48(this.bytes, WORD_BYTES, before);
    putUint48(this.bytes, WORD_BYTES + HASH_BYTES, after);
    this.bytes.set(key, WORD_BYTES + 2 * HASH_BYTES);
    return this.#end();
  }

  #begin(kind: JournalKind, payloadBytes: number): void {
    const payloadWords = Math.ceil(payloadBytes / WORD_BYTES);
    if (payloadWords + FRAME_WORDS > this.#words.length) {
      this.#words = new Uint32Array(payloadWords + FRAME_WORDS);
      this.bytes = new Uint8Array(this.#words.buffer);
    }
    this.#words[payloadWords] = 0;
    this.#words[0] = KINDS * payloadBytes + kind;
    this.sizeBytes = (payloadWords + FRAME_WORDS) * WORD_BYTES;
  }

  #end(): this {
    const count = this.sizeBytes / WORD_BYTES - 2;
    this.#words[count] = checksumWords(this.#words, 0, count, 0);
    this.#words[count + 1] = END;
    return this;
  }
}

export function decodeChange(payload: Uint8Array) {
  const key = payload.subarray(2 * HASH_BYTES);
  return { key, before: getUint48(payload, 0), after: getUint48(payload, HASH_BYTES) };
}

/** Appends to a journal. Its methods throw the errors of the operating system. */
export class JournalWriter {
  readonly #file: File;
  #endOffset: number;

  /** @param endOffset the offset of END, or 0 in a new file */
  constructor(file: File, endOffset: number) {
    this.#file = file;
    this.#endOffset = endOffset;
    // This lets the file map its tail, so that an append needs no system call.
    file.expectAppends?.(true);
  }

  append({ bytes, sizeBytes }: JournalRecord): void {
    this.#file.writeSync(bytes, 0, sizeBytes, this.#endOffset);
    this.#endOffset += sizeBytes - WORD_BYTES;
  }

  /** Never rejects. Another thread frees the blocks of a removed file. */
  async close(): Promise<void> {
    try {
      if (this.#file.close === undefined) this.#file.closeSync();
      else await this.#file.close();
    } catch {
      // Nothing depends on a journal that is no longer written.
    }
  }
}

export interface JournalContent {
  readonly records: readonly { readonly kind: number; readonly payload: Uint8Array }[];
  readonly endOffset: number;
}

/** Returns undefined for a file that is damaged or incomplete. */
export function decodeJournal(file: Uint8Array): JournalContent | undefined {
  const words = new Uint32Array(Math.floor(file.length / WORD_BYTES));
  const bytes = new Uint8Array(words.buffer);
  bytes.set(file.subarray(0, bytes.length));
  const records = [];
  let at = 0;
  while (words[at] !== END) {
    const head = words[at] ?? 0;
    const payloadBytes = Math.floor(head / KINDS);
    const count = 1 + Math.ceil(payloadBytes / WORD_BYTES);
    if (at + count >= words.length) return undefined;
    if (words[at + count] !== checksumWords(words, at, count, 0)) return undefined;
    const start = (at + 1) * WORD_BYTES;
    records.push({ kind: head % KINDS, payload: bytes.subarray(start, start + payloadBytes) });
    at += count + 1;
  }
  return { records, endOffset: at * WORD_BYTES };
}
