// The folder of a key index: the files of its engine, and a file with the hash trees, whose
// presence means that the index can be trusted. That file is written last at a clean stop, and
// removed before the first change; so after a crash it is missing, and the index is built again.
//
//   file := "rbAT" format count tree* checksum     numbers as in wire/bytes.ts
//   tree := after to keys level sum*               2^level sums of six bytes
//   checksum: XXH32 of all preceding bytes, 32-bit little-endian
//
// `after` and `to` are the bounds of the tree's partition. docs/internals/repair.md has an example.
//
// Invariants:
//  I1. The removal of the file is durable before the index changes.

import assert from "node:assert";
import path from "node:path";
import { ioError } from "../../engines/errors.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { makeFolder, replaceFile } from "../../engines/storage/folder.ts";
import { checksumBytes } from "../../engines/storage/record.ts";
import { HASH_BYTES } from "../versioning/codec.ts";
import { stateError } from "../versioning/errors.ts";
import { ByteReader, ByteWriter, getUint48, putUint48 } from "../wire/bytes.ts";
import { HashTree } from "./hash-trees.ts";
import { LEVEL_MAX, Partition } from "./key-index.ts";

const TREES_FILE = "TREES";
const ENGINE_FOLDER = "data";
/** The engine's lock file is never removed, since another process may be checking it. */
const LOCK_PREFIX = "LOCK";
const MAGIC = [0x72, 0x62, 0x41, 0x54];
const FORMAT = 2;
const CHECKSUM_BYTES = 4;
const NUMBERS_BYTES_MAX = 40;

export class IndexFolder {
  readonly dir: string;
  /** The folder for the engine of the index, which may be opened after `claim`. */
  readonly engineDir: string;
  readonly #files: FileSystem;

  constructor(files: FileSystem, dir: string) {
    this.dir = dir;
    this.engineDir = path.join(dir, ENGINE_FOLDER);
    this.#files = files;
  }

  /**
   * Takes over the folder, and returns the trees saved at a clean stop. After a crash there are
   * none: it returns undefined, and removes the engine's files, which the engine might refuse to
   * open. Must be called after the data engine was opened, whose lock keeps other processes out.
   * Throws EngineError.
   */
  claim(): HashTree[] | undefined {
    const files = this.#files;
    const file = path.join(this.dir, TREES_FILE);
    try {
      makeFolder(files, this.dir);
      const trees = files.existsSync(file) ? decodeTrees(files.readFileSync(file)) : undefined;
      files.removeSync(file);
      if (trees === undefined) {
        for (const name of files.listSync(this.engineDir)) {
          if (name.startsWith(LOCK_PREFIX)) continue;
          const entry = path.join(this.engineDir, name);
          if (files.removeTreeSync === undefined) files.removeSync(entry);
          else files.removeTreeSync(entry);
        }
        if (files.existsSync(this.engineDir)) files.syncDirSync(this.engineDir);
      }
      files.syncDirSync(this.dir);
      return trees;
    } catch (error) {
      throw ioError(error, `cannot prepare the key index in ${this.dir}`, file);
    }
  }

  /** Saves the trees of an index that is complete, durable and closed. Throws EngineError. */
  release(trees: readonly HashTree[]): void {
    try {
      replaceFile(this.#files, this.dir, TREES_FILE, encodeTrees(trees));
    } catch (error) {
      throw ioError(error, "cannot save the hash trees", path.join(this.dir, TREES_FILE));
    }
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
function decodeTrees(bytes: Uint8Array): HashTree[] | undefined {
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
