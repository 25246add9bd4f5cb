// The folder of a key index, and the decision whether the index that it holds can be trusted.
//
//   data/         the files of the index's engine
//   TREES         after a clean stop, the hash trees; while there is a journal, an empty file
//   CLOSED        after a clean stop, the fingerprint of the data and its latest writes, as JSON
//   JOURNAL.7     the journal (journal.ts); the one with the highest number is current
//   JOURNAL.next  the journal of an unfinished checkpoint
//
// Without TREES the index is built again. Every release removes that file before its first change,
// whatever it holds, so a journal does not outlive the run of a release that would not write it.
//
//   TREES := "rbAT" format count tree* checksum    numbers as in wire/bytes.ts
//   tree  := after to keys level sum*              2^level sums of six bytes
//   checksum: XXH32 of all preceding bytes, 32-bit little-endian
//
// `after` and `to` are the bounds of the tree's partition. An example:
//
//   72 62 41 54    "rbAT"
//   02             format
//   01             one tree
//   09 64          of the positions (9, 100]
//   02             two keys
//   01             level 1: two leaves
//   000000000007   sum of the first leaf
//   000000000100   sum of the second leaf
//   a0e34e4f       checksum
//
// Invariants:
//  I1. The removal of the saved trees is durable before the index changes.
//  I2. A journal is used only in the boot that wrote it, and with the very files that it was
//      written for. A copy of a running node has files from different moments.

import assert from "node:assert";
import { createHash } from "node:crypto";
import path from "node:path";
import { ioError } from "../../../engines/errors.ts";
import { listDataFiles, measureFiles } from "../../../engines/storage/file-tree.ts";
import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { MARKER_NAME, makeFolder, replaceFile } from "../../../engines/storage/folder.ts";
import { getBootId } from "../../../engines/storage/log/log-file.ts";
import { checksumBytes } from "../../../engines/storage/record.ts";
import { HASH_BYTES } from "../../versioning/codec.ts";
import { stateError } from "../../versioning/errors.ts";
import { ByteReader, ByteWriter, getUint48, putUint48 } from "../../wire/bytes.ts";
import { HashTree } from "./hash-trees.ts";
import {
  decodeJournal,
  type JournalContent,
  JournalKind,
  JournalRecord,
  JournalWriter,
  type Write,
} from "./journal.ts";
import { LEVEL_MAX, Partition } from "./key-index.ts";

const TREES_FILE = "TREES";
const CLOSED_FILE = "CLOSED";
const JOURNAL_PREFIX = "JOURNAL.";
const NEXT_JOURNAL_FILE = `${JOURNAL_PREFIX}next`;
const JOURNAL_FORMAT = 2;
const ENGINE_FOLDER = "data";
/** The engine's lock file is never removed, since another process may be checking it. */
const LOCK_PREFIX = "LOCK";
const MAGIC = [0x72, 0x62, 0x41, 0x54];
const FORMAT = 2;
const CHECKSUM_BYTES = 4;
const NUMBERS_BYTES_MAX = 40;

/** The data that an index describes. */
export interface IndexedData {
  /** The folder of the data engine. */
  readonly dir: string;
  /** The id of the store, which a restore changes; undefined if it has no stamps. */
  readonly storeId: number | undefined;
  /** The fingerprint of `dir` before the engine was opened. */
  readonly filesBeforeOpen: Fingerprint;
}

interface Fingerprint {
  /** Changes when a file is added, removed, replaced or written to. */
  readonly digest: string;
  /** The time of the latest change of a file, which a copy cannot preserve (ctime in inode(7)). */
  readonly changedNs: bigint;
}

/** A clean stop saves this state of the index. */
export interface ClosedIndex {
  readonly trees: readonly HashTree[];
  readonly latestWrites?: readonly Write[];
}

/** The last process left a closed index, or the journal if it was killed. */
export type SavedIndex = ClosedIndex | JournalContent;

export class IndexFolder {
  readonly dir: string;
  /** The folder for the engine of the index, which may be opened after `claim`. */
  readonly engineDir: string;
  readonly #files: FileSystem;
  readonly #data: IndexedData;
  /** The number of the current journal; 0 before the first. */
  #journalNumber = 0;
  /** Why `claim` returned no index. */
  problem = "no index was saved";
  /** The latest writes before the last clean stop, if the files of the data have changed since. */
  expectedWrites: readonly Write[] = [];

  /** @param storeDir the folder in which that of the index is created */
  constructor(files: FileSystem, storeDir: string, data: IndexedData) {
    this.dir = path.join(storeDir, "index");
    this.engineDir = path.join(this.dir, ENGINE_FOLDER);
    this.#files = files;
    this.#data = data;
  }

  /**
   * Takes over the folder. If its index cannot be trusted, this returns undefined, and removes the
   * engine's files, which the engine might refuse to open. Must be called after the data engine
   * was opened, whose lock keeps other processes out. Throws EngineError.
   */
  claim(): SavedIndex | undefined {
    const files = this.#files;
    return this.#attempt("cannot prepare the key index", () => {
      makeFolder(files, this.dir);
      const treesBytes = this.#read(TREES_FILE);
      const journal = treesBytes?.length === 0 ? this.#readJournal() : undefined;
      if (journal !== undefined) return journal;
      if (treesBytes?.length === 0) {
        this.problem = "the journal is missing, damaged, or from another boot or other files";
      }
      const closed = treesBytes?.length ? this.#readClosed(treesBytes) : undefined;
      this.discard();
      files.removeSync(this.#locate(CLOSED_FILE));
      if (closed === undefined) {
        for (const name of files.listSync(this.engineDir)) {
          if (name.startsWith(LOCK_PREFIX)) continue;
          const entry = path.join(this.engineDir, name);
          if (files.removeTreeSync === undefined) files.removeSync(entry);
          else files.removeTreeSync(entry);
        }
        if (files.existsSync(this.engineDir)) files.syncDirSync(this.engineDir);
      }
      files.syncDirSync(this.dir);
      return closed;
    });
  }

  /** Saves an index that is complete, durable and closed, as is its data. Throws EngineError. */
  release({ trees, latestWrites = [] }: ClosedIndex): void {
    this.#attempt("cannot save the hash trees", () => {
      const writes = latestWrites.map(({ key, hash }) => [Buffer.from(key).toString("hex"), hash]);
      const treesBytes = encodeTrees(trees);
      const closed = { files: this.fingerprintData(), writes, trees: checksumBytes(treesBytes, 0) };
      replaceFile(this.#files, this.dir, CLOSED_FILE, Buffer.from(JSON.stringify(closed)));
      replaceFile(this.#files, this.dir, TREES_FILE, treesBytes);
      this.#discardJournals();
    });
  }

  /** Makes the next `claim` in this boot distrust the index. Throws EngineError. */
  discard(): void {
    this.#attempt("cannot remove the journal of the key index", () => {
      this.#files.removeSync(this.#locate(TREES_FILE));
      this.#discardJournals();
    });
  }

  /** Returns the digest of the data's files as they are now. Throws EngineError. */
  fingerprintData(): string {
    return fingerprintFiles(this.#files, this.#data.dir).digest;
  }

  /** Whether the data's files had this digest when the node started. */
  hadFingerprint(digest: string | undefined): boolean {
    return digest === this.#data.filesBeforeOpen.digest;
  }

  /** Whether the file system can tell a kill from a loss of power and from a restore (I2). */
  get supportsJournal(): boolean {
    return getBootId(this.#files) !== 0 && this.#files.identifySync !== undefined;
  }

  /** Creates the next journal. Throws EngineError, as do the following methods. */
  createJournal(): JournalWriter {
    const files = this.#files;
    const name = this.#locate(NEXT_JOURNAL_FILE);
    return this.#attempt("cannot create the journal of the key index", () => {
      files.openSync(this.#locate(TREES_FILE), "write").closeSync();
      files.removeSync(name);
      const file = files.openSync(name, "create");
      try {
        const writer = new JournalWriter(file, 0);
        writer.append(new JournalRecord().encode(JournalKind.origin, this.#describeOrigin(name)));
        return writer;
      } catch (error) {
        file.closeSync();
        throw error;
      }
    });
  }

  /**
   * Makes the next journal the current one. It gets a new name, because ext4 writes a file out
   * when it replaces another (`auto_da_alloc` in the kernel's admin-guide/ext4.rst).
   */
  commitJournal(): void {
    this.#attempt("cannot replace the journal of the key index", () => {
      const name = this.#locate(JOURNAL_PREFIX + (this.#journalNumber + 1));
      this.#files.renameSync(this.#locate(NEXT_JOURNAL_FILE), name);
      this.#journalNumber++;
    });
  }

  /** Opens the journal that `claim` returned. */
  reopenJournal(endOffset: number): JournalWriter {
    return this.#attempt("cannot open the journal of the key index", () => {
      const file = this.#files.openSync(this.#locate(this.#journalName), "write");
      return new JournalWriter(file, endOffset);
    });
  }

  /** Removes all journals but the current one. Throws the errors of the operating system. */
  removeOtherJournals(): void {
    for (const name of this.#listJournals()) {
      if (name !== this.#journalName) this.#files.removeSync(this.#locate(name));
    }
  }

  #discardJournals(): void {
    for (const name of this.#listJournals()) this.#files.removeSync(this.#locate(name));
  }

  /** Returns the payload of a tree in the journal. */
  encodeTree(tree: HashTree): Uint8Array {
    return encodeTrees([tree]);
  }

  get #journalName(): string {
    return JOURNAL_PREFIX + this.#journalNumber;
  }

  #listJournals(): string[] {
    return this.#files.listSync(this.dir).filter((name) => name.startsWith(JOURNAL_PREFIX));
  }

  #readJournal(): JournalContent | undefined {
    const numbers = this.#listJournals().map((name) => Number(name.slice(JOURNAL_PREFIX.length)));
    this.#journalNumber = Math.max(0, ...numbers.filter(Number.isSafeInteger));
    const bytes = this.supportsJournal ? this.#read(this.#journalName) : undefined;
    const journal = bytes && decodeJournal(bytes);
    const origin = journal?.records[0]?.payload;
    const isOwn = origin && this.#describeOrigin(this.#locate(this.#journalName)).equals(origin);
    return isOwn === true ? journal : undefined;
  }

  /** Returns a text that changes with the boot, and when files are replaced by copies (I2). */
  #describeOrigin(journal: string): Buffer {
    const files = this.#files;
    const folders = [this.#data.dir, this.engineDir];
    const growing = [journal, ...folders].map((name) => files.identifySync!(name)?.id);
    // Nothing writes to these files, so a copy over them shows in the time of their last change.
    const constant = [this.#locate(TREES_FILE), ...folders.map((it) => path.join(it, MARKER_NAME))];
    const origin = [JOURNAL_FORMAT, getBootId(files), this.#data.storeId, growing];
    return Buffer.from(JSON.stringify([origin, constant.map((it) => files.identifySync!(it))]));
  }

  #readClosed(treesBytes: Uint8Array): ClosedIndex | undefined {
    const trees = decodeTrees(treesBytes);
    const closedBytes = this.#read(CLOSED_FILE);
    this.problem = "the saved trees are damaged";
    if (trees === undefined) return undefined;
    this.problem = "the files of the data have changed since the last clean stop";
    if (closedBytes === undefined) {
      // Earlier releases saved only the trees, after they had closed the data.
      const savedNs = BigInt(this.#files.identifySync?.(this.#locate(TREES_FILE))?.changed ?? 0);
      return this.#data.filesBeforeOpen.changedNs <= savedNs ? { trees } : undefined;
    }
    try {
      const closed = JSON.parse(new TextDecoder().decode(closedBytes));
      const decode = ([key, hash]: [string, number]) => ({ key: Buffer.from(key, "hex"), hash });
      const latestWrites = closed.writes.map(decode);
      if (this.hadFingerprint(closed.files)) return { trees, latestWrites };
      // An earlier release that has changed the data leaves CLOSED, but saves other trees.
      if (closed.trees === checksumBytes(treesBytes, 0)) this.expectedWrites = latestWrites;
      return undefined;
    } catch {
      return undefined;
    }
  }

  #read(name: string): Uint8Array | undefined {
    const file = this.#locate(name);
    return this.#files.existsSync(file) ? this.#files.readFileSync(file) : undefined;
  }

  #locate(name: string): string {
    return path.join(this.dir, name);
  }

  #attempt<T>(problem: string, run: () => T): T {
    try {
      return run();
    } catch (error) {
      throw ioError(error, `${problem} in ${this.dir}`, this.dir);
    }
  }
}

/**
 * Opens no file where a journal is supported, since closing it would release the locks of a running
 * engine (fcntl(2), "Advisory record locking"). Throws EngineError.
 */
export function fingerprintFiles(files: FileSystem, dir: string): Fingerprint {
  try {
    const hash = createHash("sha256");
    let changedNs = 0n;
    if (files.identifySync === undefined) hash.update(JSON.stringify(measureFiles(files, dir)));
    for (const name of listDataFiles(files, dir)) {
      const identity = files.identifySync?.(name);
      hash.update(JSON.stringify([path.relative(dir, name), identity]));
      const fileNs = BigInt(identity?.changed ?? 0);
      if (fileNs > changedNs) changedNs = fileNs;
    }
    return { digest: hash.digest("hex"), changedNs };
  } catch (error) {
    throw ioError(error, `cannot list the files in ${dir}`, dir);
  }
}

function encodeTrees(trees: readonly HashTree[]): Uint8Array {
  const writer = new ByteWriter();
  let bytesMax = MAGIC.length + NUMBERS_BYTES_MAX;
  for (const { level } of trees) bytesMax += NUMBERS_BYTES_MAX + HASH_BYTES * 2 ** level;
  writer.begin(bytesMax);
  for (const byte of MAGIC) writer.bytes[writer.at++] = byte;
  writer.number(FORMAT);
  writer.number(trees.length);
  for (const tree of trees) {
    writer.number(tree.partition.after);
    writer.number(tree.partition.to);
    writer.number(tree.keys);
    writer.number(tree.level);
    for (let leaf = 0; leaf < 2 ** tree.level; leaf++) {
      putUint48(writer.bytes, writer.at, tree.leaf(leaf));
      writer.at += HASH_BYTES;
    }
  }
  const checksum = checksumBytes(writer.bytes.subarray(writer.start, writer.at), 0);
  for (let i = 0; i < CHECKSUM_BYTES; i++) writer.bytes[writer.at++] = (checksum >>> (8 * i)) & 255;
  return writer.take();
}

/** Returns undefined for a file that is damaged, or has another format. */
export function decodeTrees(bytes: Uint8Array): HashTree[] | undefined {
  const end = bytes.length - CHECKSUM_BYTES;
  if (end < MAGIC.length || MAGIC.some((byte, i) => bytes[i] !== byte)) return undefined;
  const checksum = checksumBytes(bytes.subarray(0, end), 0);
  for (let i = 0; i < CHECKSUM_BYTES; i++) {
    if (bytes[end + i] !== ((checksum >>> (8 * i)) & 255)) return undefined;
  }
  const reader = new ByteReader(bytes.subarray(0, end), MAGIC.length, stateError);
  if (reader.number() !== FORMAT) return undefined;
  const trees = Array.from({ length: reader.number() }, () => readTree(reader));
  assert(reader.at === end, "a trees file with a valid checksum must have no trailing bytes");
  return trees;
}

function readTree(reader: ByteReader): HashTree {
  const partition = new Partition(reader.number(), reader.number());
  const keys = reader.number();
  const level = reader.number();
  if (level > LEVEL_MAX) reader.fail("hash tree has too many leaves");
  const start = reader.skip(HASH_BYTES * 2 ** level);
  const sums = new Float64Array(2 ** level);
  for (let leaf = 0; leaf < sums.length; leaf++) {
    sums[leaf] = getUint48(reader.bytes, start + HASH_BYTES * leaf);
  }
  return HashTree.restore(partition, keys, sums);
}
