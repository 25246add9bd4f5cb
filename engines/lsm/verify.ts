// Reads and verifies every byte of an open store, or of the tables of a closed store.

import type { Durability, VerifyProblem, VerifyReport } from "../engine.ts";
import { corruption, EngineError } from "../errors.ts";
import { type File, yieldThroughFile } from "../storage/filesystem.ts";
import { compareRanges } from "../storage/keys.ts";
import { LogWindow, verifyLogFiles } from "../storage/log/log-file.ts";
import { keyLengthAt, RECORD_HEADER_BYTES, valueLengthAt } from "../storage/record.ts";
import { BlockCache } from "./cache/block-cache.ts";
import { createTableSources } from "./read/scan.ts";
import { EntryKind } from "./table/block.ts";
import { RunPool } from "./table/entry-run.ts";
import { EntrySource, LastKey, MergedSources, TableFeeder } from "./table/entry-source.ts";
import { createTableCounters, Table } from "./table/table.ts";
import { readTableMetadata } from "./table/table-file.ts";
import { formatValueFileName, ValuePointer } from "./table/value-file.ts";
import type { Tree } from "./tree.ts";
import { LEVELS_MAX, type LeveledTable, TreeVersion } from "./version.ts";

const READ_AHEAD_BYTES = 1024 * 1024;
/** Verification yields to the event loop after this many entries. */
const PAUSE_ENTRIES = 20_000;
/** The read size for fetching the header and key of a value record. */
const HEAD_BYTES = 1024;

/** Returns a report of any corruption found; throws only for other failures. */
export async function verifyTree(tree: Tree, durability: Durability): Promise<VerifyReport> {
  tree.writer.writeAll();
  const version = tree.version.hold();
  const logs = tree.files.reopenLogs(tree.sealed, tree.active);
  try {
    const checked = await verifyLogFiles(logs, durability);
    const problems: VerifyProblem[] = [...checked.problems];
    let { filesChecked, recordsChecked, bytesChecked } = checked;
    const values = new ValueFileVerifier();
    for (const [id, { fileBytes }] of version.valueFiles) {
      const problem = await values.verify(tree.files.values.getFile(id), id, fileBytes);
      if (problem !== undefined) problems.push(problem);
      filesChecked++;
      bytesChecked += fileBytes;
    }
    for (const table of version.tables()) {
      filesChecked++;
      bytesChecked += table.metadata.sizeBytes;
      try {
        recordsChecked += await verifyTable(table, values);
      } catch (error) {
        if (!(error instanceof EngineError)) throw error;
        problems.push({
          file: error.file ?? table.file.path,
          offset: error.offset ?? 0,
          message: error.message,
        });
      }
    }
    return { filesChecked, recordsChecked, bytesChecked, problems };
  } finally {
    for (const { file } of logs) file.closeSync();
    version.release();
  }
}

/** Tracks verified value files, so that the pointers in tables can be checked against them. */
class ValueFileVerifier {
  /** A read window for each value file, by id; undefined for a corrupt file. */
  readonly #files = new Map<number, LogWindow | undefined>();
  readonly #pointer = new ValuePointer();

  /** Verifies a value file, and returns the first problem, if any. */
  async verify(file: File, id: number, sizeBytes: number): Promise<VerifyProblem | undefined> {
    const { problems } = await verifyLogFiles([{ file, id, sizeBytes }], "sync");
    this.#files.set(id, problems.length === 0 ? new LogWindow(file, HEAD_BYTES) : undefined);
    return problems[0];
  }

  /** Throws ENGINE_CORRUPTION unless the pointer leads to a record with the same key and length. */
  check(table: File, { run, keyStart, keyLength, valueStart }: EntrySource): void {
    const pointer = this.#pointer;
    pointer.decode(run.values, valueStart);
    const { fileId, offset, valueLength } = pointer;
    if (!this.#files.has(fileId)) {
      throw corruption(
        table.path,
        0,
        `the table points to ${formatValueFileName(fileId)}, which the manifest does not list`,
      );
    }
    const window = this.#files.get(fileId);
    if (window === undefined) return;
    const at = window.locate(offset, RECORD_HEADER_BYTES + keyLength);
    const { buffer } = window;
    const isMatch =
      at >= 0 &&
      keyLengthAt(buffer, at) === keyLength &&
      valueLengthAt(buffer, at) === valueLength &&
      compareRanges(
        buffer.bytes,
        at + RECORD_HEADER_BYTES,
        keyLength,
        run.keys,
        keyStart,
        keyLength,
      ) === 0;
    if (isMatch) return;
    const location = `offset ${offset} of ${formatValueFileName(fileId)}`;
    throw corruption(
      table.path,
      0,
      `the table points to ${location}, which does not hold the expected value`,
    );
  }
}

/** Verifies the tables of a closed store one at a time, without caching blocks. */
export class OfflineTableVerifier {
  readonly #cache = new BlockCache(0);
  readonly #values = new ValueFileVerifier();
  readonly #tables: LeveledTable[] = [];

  /** Verifies a value file; call it before verifying tables. Throws on corruption. */
  async verifyValues(file: File, id: number): Promise<void> {
    const problem = await this.#values.verify(file, id, file.sizeSync());
    if (problem === undefined) return;
    const { message, offset } = problem;
    throw new EngineError("ENGINE_CORRUPTION", message, { file: file.path, offset });
  }

  /** Verifies every byte of a table, and returns the number of entries. Throws on corruption. */
  async verify(file: File, id: number, level: number): Promise<number> {
    const metadata = readTableMetadata(file, id);
    if (!(level >= 0 && level < LEVELS_MAX))
      throw corruption(file.path, 0, `invalid level ${level}`);
    const counters = createTableCounters();
    // A table allocates a cache slot per block. No block is cached here, so skip that allocation.
    const table = new Table(file, { ...metadata, blockCount: 0 }, this.#cache, counters);
    this.#tables.push({ level, table });
    return await verifyTable(table, this.#values);
  }

  /** Visits each key that has a value, once, in order. */
  forEachLiveKey(visit: (bytes: Uint8Array, start: number, length: number) => void): void {
    const version = TreeVersion.empty(() => {}).applyEdit(new Set(), this.#tables);
    const options = { reverse: false, start: undefined, onRead: () => {}, ignoresCache: true };
    const sources = createTableSources(version, options, new RunPool());
    const merged = new MergedSources(sources, false);
    const last = new LastKey();
    for (let top = merged.top; top !== undefined; merged.advance(), top = merged.top) {
      const { run, keyStart, keyLength, isDelete } = top;
      // The newest version of a key comes first.
      if (!last.update(run.keys, keyStart, keyLength)) continue;
      if (!isDelete) visit(run.keys, keyStart, keyLength);
    }
  }
}

/** Verifies a table, and returns the number of entries. Throws on corruption. */
async function verifyTable(table: Table, values: ValueFileVerifier): Promise<number> {
  const { metadata, file } = table;
  readTableMetadata(file, metadata.id);
  table.reload();
  const feeder = new TableFeeder([table], {
    reverse: false,
    start: undefined,
    aheadBytesMax: READ_AHEAD_BYTES,
    onRead: () => {},
    ignoresCache: true,
  });
  const source = new EntrySource(feeder, false, undefined);
  let entries = 0;
  const last = new LastKey();
  while (!source.done) {
    const { run, keyStart, keyLength } = source;
    if (last.compareTo(run.keys, keyStart, keyLength) > 0) {
      throw new EngineError("ENGINE_CORRUPTION", `${file.path}: keys are out of order`, {
        file: file.path,
        offset: 0,
      });
    }
    last.set(run.keys, keyStart, keyLength);
    if (source.kind === EntryKind.pointer) values.check(file, source);
    entries++;
    source.advance();
    if (entries % PAUSE_ENTRIES === 0) await yieldThroughFile(file);
  }
  if (entries !== metadata.entryCount) {
    const what = `${file.path} has ${entries} entries, expected ${metadata.entryCount}`;
    throw new EngineError("ENGINE_CORRUPTION", what, { file: file.path, offset: 0 });
  }
  return entries;
}
