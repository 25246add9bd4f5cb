// Opens and recovers the files of a store.
//
// Steps:
//  1. Read the manifest, which lists value files, tables and logs. A missing file or an unexpected
//     length is reported as corruption.
//  2. Read and verify the tail of each table. The index, filter and blocks are verified when they
//     are used.
//  3. Scan each log, verify every record, and build a memtable. Only the last log may have a torn
//     tail.
//  4. If every file is valid, truncate the torn tail and remove files that the manifest does not
//     list. Nothing is modified before this step.

import path from "node:path";
import type { Durability, EngineOptions } from "../engine.ts";
import { corruption } from "../errors.ts";
import { openCached } from "../storage/file-cache.ts";
import type { File } from "../storage/filesystem.ts";
import type { FolderIdentity } from "../storage/folder.ts";
import { replayLog, truncateLog } from "../storage/log/log-file.ts";
import {
  checkListed,
  MANIFEST_NAME,
  type ManifestEntry,
  readListedFiles,
  removeOrphans,
} from "../storage/manifest.ts";
import { sequenceAt } from "../storage/record.ts";
import { LogImage, Memtable } from "./memtable.ts";
import { readTableMetadata, type TableMetadata } from "./table/table-file.ts";
import { formatValueFileName } from "./table/value-file.ts";
import { LEVELS_MAX } from "./version.ts";

/** A store's format version is the newest table format it has ever contained (table-file.ts). */
export const LSM_IDENTITY: FolderIdentity = { engine: "lsm", format: 1, formatMax: 3 };

interface RecoveredTable {
  readonly file: File;
  readonly metadata: TableMetadata;
  readonly level: number;
}

export interface RecoveredStore {
  readonly tables: readonly RecoveredTable[];
  /** Memtables, oldest first; `endOffset` is the end of the log. */
  readonly memtables: readonly { readonly memtable: Memtable; readonly endOffset: number }[];
  /** The durability level of the last log. */
  readonly lastDurability: Durability | undefined;
  readonly sequence: number;
  readonly lastId: number;
  /** Statistics about the recovery, reported by `stats()`. */
  readonly metadata: Record<string, number | string | boolean>;
}

/** Returns the id in the name of a table, a value file or a log; undefined for another name. */
function parseFileId(name: string): number | undefined {
  const match = /^(\d{6,10})\.(log|sst|val)$/.exec(name);
  return match === null ? undefined : Number(match[1]);
}

/**
 * Recovers the store. On failure, closes all files and throws EngineError. `imageBytes` is the
 * memtable size limit.
 */
export function recoverStore(options: EngineOptions, imageBytes: number): RecoveredStore {
  const listed = readListedFiles(options, (name) => parseFileId(name) !== undefined);
  const recovery = new Recovery(options, imageBytes);
  try {
    for (const [i, entry] of listed.entries()) recovery.recoverFile(entry, i === listed.length - 1);
    recovery.truncateAndSyncLogs();
    const names = new Set(listed.map(({ name }) => name));
    removeOrphans(options, (name) => parseFileId(name) !== undefined && !names.has(name));
    return recovery.getResult();
  } catch (error) {
    for (const file of recovery.opened) file.closeSync();
    throw error;
  }
}

class Recovery {
  readonly #options: EngineOptions;
  readonly #imageBytes: number;
  readonly opened: File[] = [];
  readonly #tables: RecoveredTable[] = [];
  readonly #valueFiles = new Set<number>();
  readonly #memtables: { memtable: Memtable; endOffset: number }[] = [];
  #lastDurability: Durability | undefined;
  #sequence = 0;
  #lastId = 0;
  #tornBytes = 0;
  #scannedRecords = 0;

  constructor(options: EngineOptions, imageBytes: number) {
    this.#options = options;
    this.#imageBytes = imageBytes;
  }

  recoverFile(entry: ManifestEntry, isLast: boolean): void {
    const { fileSystem, dir } = this.#options;
    const id = checkListed(this.#options, entry, parseFileId);
    this.#lastId = Math.max(this.#lastId, id);
    if (entry.name === formatValueFileName(id)) {
      this.#valueFiles.add(id);
      return;
    }
    const isTable = entry.name.endsWith(".sst");
    const filePath = path.join(dir, entry.name);
    const file = isTable
      ? openCached(fileSystem, filePath, "read")
      : fileSystem.openSync(filePath, "write");
    this.opened.push(file);
    if (isTable) this.#recoverTable(file, id, entry.level ?? 0);
    else this.#recoverLog(file, id, entry.sizeBytes, isLast);
  }

  /**
   * Truncates the torn tail and syncs the logs. After a process is killed, their records may exist
   * only in the page cache, but the manifest is about to list them and a flush will report them as
   * durable.
   */
  truncateAndSyncLogs(): void {
    const last = this.#memtables.at(-1);
    if (last !== undefined) truncateLog(last.memtable.log.file, last.endOffset);
    for (const { memtable } of this.#memtables) memtable.log.file.syncSync();
  }

  getResult(): RecoveredStore {
    return {
      tables: this.#tables,
      memtables: this.#memtables,
      lastDurability: this.#lastDurability,
      sequence: this.#sequence,
      lastId: this.#lastId,
      metadata: {
        scannedRecords: this.#scannedRecords,
        tornBytes: this.#tornBytes,
        tables: this.#tables.length,
        logs: this.#memtables.length,
      },
    };
  }

  #recoverTable(file: File, id: number, level: number): void {
    const metadata = readTableMetadata(file, id);
    if (!(level >= 0 && level < LEVELS_MAX))
      throw corruption(file.path, 0, `invalid level ${level}`);
    const unlisted = metadata.valueUses.find((use) => !this.#valueFiles.has(use.id));
    if (unlisted !== undefined) {
      const what =
        `the manifest does not list ${formatValueFileName(unlisted.id)}, which ${file.path} ` +
        "references";
      throw corruption(path.join(this.#options.dir, MANIFEST_NAME), 0, what);
    }
    this.#tables.push({ file, metadata, level });
    this.#sequence = Math.max(this.#sequence, metadata.maxSequence);
  }

  #recoverLog(file: File, id: number, sizeBytes: number | undefined, isLast: boolean): void {
    const fileBytes = file.sizeSync();
    const image = LogImage.allocate(isLast ? Math.max(this.#imageBytes, fileBytes) : fileBytes);
    // `provenBytes` is the length that is known to have been intact.
    const log = { file, fileId: id, isLast, provenBytes: sizeBytes ?? 0 };
    const scan = replayLog(this.#options.fileSystem, log, (buffer, at, offset, length) => {
      image.buffer.bytes.set(buffer.bytes.subarray(at, at + length), offset);
      this.#sequence = Math.max(this.#sequence, readRecordSequence(image, offset));
      this.#scannedRecords++;
    });
    this.#lastDurability = scan.durability;
    this.#tornBytes = scan.tornBytes;
    const memtable = Memtable.fromRecoveredLog({ id, file }, image, scan.end);
    this.#memtables.push({ memtable, endOffset: scan.end });
  }
}

/** Returns the sequence number of a record, or 0 for a sync mark, which stores an offset there. */
function readRecordSequence(image: LogImage, offset: number): number {
  return image.isRecord(offset) ? sequenceAt(image.buffer, offset) : 0;
}
