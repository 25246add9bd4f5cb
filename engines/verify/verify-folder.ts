// A complete, read-only check of a data folder.
//
// Steps:
//  1. The marker file identifies the engine; the lock, if there is one, ensures that the folder is
//     not open.
//  2. Every file of the store is checked (check-store.ts). The changes that the next open would
//     make are reported as notes.
//  3. Parts of files that no step has read are reported.

import path from "node:path";
import type { VerifyProblem } from "../engine.ts";
import { EngineError, ioError } from "../errors.ts";
import { completeOptions } from "../options.ts";
import { listBuiltInEngines } from "../registry.ts";
import { listDataFiles } from "../storage/file-tree.ts";
import { type FileSystem, readFileSize } from "../storage/filesystem.ts";
import { claimFolder, type FolderIdentity, MARKER_NAME, readIdentity } from "../storage/folder.ts";
import { nodeFileSystem } from "../storage/machine.ts";
import { MANIFEST_NAME } from "../storage/manifest.ts";
import { type CheckedLog, checkStore, STORE_FORMATS, type StoreFormat } from "./check-store.ts";
import { ReadOnlyFileSystem } from "./read-only-files.ts";
import { isDataFile } from "./store-files.ts";

const FOLDER_ADVICE = "use the data folder of an engine, a node or a cluster";

export interface FolderProblem extends VerifyProblem {
  /** The recommended action. The name `cure` is part of the JSON output. */
  readonly cure: string;
}

/** A finding that is not damage. */
export interface FolderNote {
  readonly file: string;
  readonly message: string;
}

export interface FolderReport {
  readonly engine: string;
  readonly format: number;
  readonly filesChecked: number;
  readonly recordsChecked: number;
  readonly bytesChecked: number;
  /** The number of live keys; undefined when the store is damaged. */
  readonly liveRecords: number | undefined;
  readonly problems: readonly FolderProblem[];
  readonly notes: readonly FolderNote[];
}

interface VerifyFolderOptions {
  readonly dir: string;
  /** Defaults to the real file system. It is never written. */
  readonly fileSystem?: FileSystem;
  /** Called with the bytes read so far, and the total size; some parts are read repeatedly. */
  readonly onProgress?: (bytesRead: number, totalBytes: number) => void;
}

const REPAIR_COMMAND = "`ringbench repair DIR --out NEW`";
const ADVICE =
  "restore a checkpoint, load the data again, or salvage " +
  `the remaining data with ${REPAIR_COMMAND}`;
const ADVICE_SIDE_FILE = "remove this file: the engine recreates it at the next clean close";
const ADVICE_MARKER = `run ${REPAIR_COMMAND} to salvage the data and list any other damage`;

const EMPTY_COUNTS = {
  filesChecked: 0,
  recordsChecked: 0,
  bytesChecked: 0,
  liveRecords: undefined,
};

/**
 * Throws EngineError: ENGINE_NOT_FOUND or ENGINE_WRONG_FOLDER when it is not a data folder, or has
 * an unknown format; ENGINE_LOCKED when it is in use; and ENGINE_UNSUPPORTED for an engine without
 * such a check. Damage is reported in the result, never thrown.
 */
export async function verifyFolder(options: VerifyFolderOptions): Promise<FolderReport> {
  const { dir, fileSystem = nodeFileSystem } = options;
  const { file, identity } = readMarker(fileSystem, dir);
  if (identity === undefined) {
    const what = fileSystem.existsSync(file) ? "damaged at offset 0" : "missing";
    const message = `${file} is ${what}: cannot determine which engine wrote this folder`;
    const problems = [{ file, offset: 0, message, cure: ADVICE_MARKER }];
    return { ...EMPTY_COUNTS, engine: "unknown", format: 0, problems, notes: [] };
  }
  const store = getStoreFormat(dir, identity.engine);
  const coverage = new Coverage();
  const totalBytes = addFiles(coverage, fileSystem, dir);
  using files = new ReadOnlyFileSystem(fileSystem, (...range) => {
    coverage.recordRead(...range);
    options.onProgress?.(coverage.bytesRead, totalBytes);
  });
  try {
    claimFolder(files, dir, store.identity, true);
    const report = await checkStore(store, completeOptions({ dir, fileSystem: files }));
    files.checkStillClosed(dir);
    // `sideProblems` is damage in optional files that only speed up opening, such as hint files.
    const { sideProblems, orphans, tornLog, ...found } = report;
    const problems = [
      ...found.problems.map((problem) => ({ ...problem, cure: ADVICE })),
      ...sideProblems.map((problem) => ({ ...problem, cure: ADVICE_SIDE_FILE })),
    ];
    // Skip files that are read and then removed on opening: a clean close recreates them.
    const unread = orphans
      .map((file) => path.resolve(file))
      .filter((file) => !coverage.wasRead(file));
    const notes = unread.map((file) => describeOrphan(fileSystem, file));
    if (tornLog !== undefined) notes.push(describeTornLog(tornLog));
    notes.sort((a, b) => (a.file < b.file ? -1 : 1));
    if (problems.length === 0) notes.push(...describeUnreadFiles(coverage, notes));
    return { ...found, ...identity, problems, notes };
  } catch (error) {
    throw ioError(error, `cannot check ${dir}`, dir);
  }
}

/** Throws ENGINE_WRONG_FOLDER or ENGINE_UNSUPPORTED for an engine with other file formats. */
export function getStoreFormat(dir: string, name: string): StoreFormat {
  const format = STORE_FORMATS.find(({ identity }) => identity.engine === name);
  if (format !== undefined) return format;
  if (!listBuiltInEngines().includes(name)) {
    const what = `${dir} holds data of engine ${name}, which is not built into ringbench`;
    throw new EngineError(
      "ENGINE_WRONG_FOLDER",
      `${what}; use that engine's own verification tool, if it has one`,
    );
  }
  throw new EngineError(
    "ENGINE_UNSUPPORTED",
    `${dir} holds data of engine ${name}, which has no read-only check; copy the folder, and ` +
      `run the tools of ${name} on the copy`,
  );
}

interface FolderMarker {
  readonly file: string;
  /** Undefined if the marker file is damaged, or is missing from a folder that looks like ours. */
  readonly identity: FolderIdentity | undefined;
}

/**
 * Reads the marker file. Throws ENGINE_NOT_FOUND for a missing or empty folder, and
 * ENGINE_WRONG_FOLDER for a path that is not one of our data folders.
 */
export function readMarker(fileSystem: FileSystem, dir: string): FolderMarker {
  if (!fileSystem.existsSync(dir)) {
    throw new EngineError("ENGINE_NOT_FOUND", `the folder ${dir} does not exist`);
  }
  const file = path.join(dir, MARKER_NAME);
  if (fileSystem.existsSync(file)) {
    return { file, identity: readIdentity(fileSystem.readFileSync(file)) };
  }
  let names: string[];
  try {
    names = fileSystem.listSync(dir);
  } catch {
    throw new EngineError("ENGINE_WRONG_FOLDER", `${dir} is not a folder; ${FOLDER_ADVICE}`);
  }
  if (!looksLikeStoreFolder(names)) throw createNoMarkerError(dir, names);
  return { file, identity: undefined };
}

/** LevelDB and RocksDB use file names like ours, but also have a CURRENT file. */
function looksLikeStoreFolder(names: readonly string[]): boolean {
  if (names.includes("CURRENT")) return false;
  return names.some((name) => name === MANIFEST_NAME || isDataFile(name));
}

function createNoMarkerError(dir: string, names: readonly string[]): EngineError {
  if (names.length === 0) {
    return new EngineError("ENGINE_NOT_FOUND", `${dir} is empty: there is nothing to check`);
  }
  const what =
    `${dir} is not a ringbench data folder: it contains ` +
    `${names[0]}, but no ${MARKER_NAME} file; ${FOLDER_ADVICE}`;
  return new EngineError("ENGINE_WRONG_FOLDER", what);
}

/** Tracks the reads of every data file; returns their total size. */
function addFiles(coverage: Coverage, fileSystem: FileSystem, dir: string): number {
  let bytes = 0;
  for (const file of listDataFiles(fileSystem, path.resolve(dir))) {
    const sizeBytes = readFileSize(fileSystem, file);
    coverage.add(file, sizeBytes);
    bytes += sizeBytes;
  }
  return bytes;
}

function describeOrphan(fileSystem: FileSystem, file: string): FolderNote {
  const sizeBytes = readFileSize(fileSystem, file);
  const message = `the file is not referenced: the next open will remove it (${sizeBytes} bytes)`;
  return { file, message };
}

function describeTornLog({ file, end, tornBytes }: CheckedLog): FolderNote {
  const message =
    `the last ${tornBytes} bytes, from offset ${end}, are an incomplete record, ` +
    "probably from a write that a crash interrupted; the next open will truncate them";
  return { file: path.resolve(file.path), message };
}

function describeUnreadFiles(coverage: Coverage, notes: readonly FolderNote[]): FolderNote[] {
  return coverage
    .listUnread()
    .filter(({ file }) => !notes.some((note) => path.resolve(note.file) === file))
    .map(({ file, bytes, isEntirelyUnread }) => ({
      file,
      message: isEntirelyUnread
        ? "the file is not part of the store, and is never read"
        : `about ${bytes} bytes of the file are unused`,
    }));
}

const BLOCK_BYTES = 4096;

interface ReadBlocks {
  readonly blocks: Uint8Array;
  unread: number;
}

// Tracks which blocks of which files were read, since unread parts were not checked.

class Coverage {
  readonly #files = new Map<string, ReadBlocks>();
  /** The number of bytes read, counting repeated reads. */
  bytesRead = 0;

  /** Starts to track a file of this length. */
  add(file: string, sizeBytes: number): void {
    const count = Math.ceil(sizeBytes / BLOCK_BYTES);
    this.#files.set(file, { blocks: new Uint8Array(count), unread: count });
  }

  recordRead(file: string, position: number, length: number): void {
    this.bytesRead += length;
    const found = this.#files.get(file);
    if (found === undefined || length === 0) return;
    const last = Math.min(
      found.blocks.length - 1,
      Math.floor((position + length - 1) / BLOCK_BYTES),
    );
    for (let block = Math.floor(position / BLOCK_BYTES); block <= last; block++) {
      if (found.blocks[block] === 1) continue;
      found.blocks[block] = 1;
      found.unread--;
    }
  }

  /** Whether any part of the file was read. */
  wasRead(file: string): boolean {
    const found = this.#files.get(file);
    return found !== undefined && found.unread < found.blocks.length;
  }

  /**
   * Lists the files with unread blocks, the approximate unread bytes, and whether all are unread.
   */
  listUnread(): {
    readonly file: string;
    readonly bytes: number;
    readonly isEntirelyUnread: boolean;
  }[] {
    return [...this.#files]
      .filter(([, { unread }]) => unread > 0)
      .map(([file, { unread, blocks }]) => ({
        file,
        bytes: unread * BLOCK_BYTES,
        isEntirelyUnread: unread === blocks.length,
      }));
  }
}
