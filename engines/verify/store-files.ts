// Lists the files of a store that may be damaged, in reading order: newest first.
//
//  1. The manifest lists the files with their lengths, and the tables of `lsm` with their levels.
//     For any key, a table is newer than all tables in deeper levels. A single changed byte in the
//     manifest is corrected.
//  2. If the manifest is missing or has more damage, all data files in the folder are used. Some
//     may be leftovers of a crash, which can resurrect old values and deleted keys. Sequence
//     numbers then decide which record is newer. A table with damaged metadata has no usable
//     sequence numbers, and counts as the oldest.

import path from "node:path";
import { EngineError } from "../errors.ts";
import { readTableMetadata } from "../lsm/table/table-file.ts";
import { type FileSystem, withFile } from "../storage/filesystem.ts";
import { MANIFEST_NAME, type ManifestEntry, readManifest } from "../storage/manifest.ts";
import { correctManifestEntries, decodeLatin1, parseReadableEntries } from "./damaged-manifest.ts";

const DATA_FILE = /^(\d{6,10})\.(log|snap|sst|val)$/;
/** The rank of a table without sequence numbers: higher (older) than that of any other table. */
const UNSEQUENCED_RANK = 2 ** 20;
const VALUES_RANK = UNSEQUENCED_RANK + 1;

export interface StoreFile {
  readonly name: string;
  readonly path: string;
  readonly id: number;
  /** A record in a file of lower rank is newer. Within a rank, the sequence number decides. */
  readonly rank: number;
  /** The length according to the manifest; undefined for an open file, or if it is unknown. */
  readonly sizeBytes: number | undefined;
  /** Whether this is the active log, the only file that may have a torn tail. */
  readonly isLast: boolean;
}

export interface StoreFiles {
  readonly files: readonly StoreFile[];
  /** The value files of `lsm`. A value that no table points to may be stale or deleted. */
  readonly valueFiles: readonly StoreFile[];
  readonly manifest: ManifestState;
}

export interface ManifestState {
  /** A description of the damage to the manifest; absent if there is none. */
  readonly problem?: string;
  /** Whether all files are known, with their lengths and levels. */
  readonly isKnown: boolean;
}

/** Returns whether the name is that of a store's data file. */
export function isDataFile(name: string): boolean {
  return DATA_FILE.test(name);
}

/** Throws file system errors, but never throws for damage. */
export function listStoreFiles(fileSystem: FileSystem, dir: string): StoreFiles {
  const { entries, manifest } = recoverManifestEntries(fileSystem, dir);
  if (manifest.isKnown) return { ...rankFiles(dir, entries, () => false), manifest };
  const isUnsequenced = (name: string): boolean => !hasSequences(fileSystem, dir, name);
  const { files, valueFiles } = rankFiles(dir, entries, isUnsequenced);
  // It is unknown whether the store was closed cleanly, so no tail is assumed to be torn.
  return { files: files.map((file) => ({ ...file, isLast: false })), valueFiles, manifest };
}

export interface KnownEntries {
  /** In manifest order. The levels are omitted if the manifest could not be recovered. */
  readonly entries: readonly ManifestEntry[];
  readonly manifest: ManifestState;
}

/** Returns the manifest's entries (case 1 above), or reconstructs them from the folder (case 2). */
export function recoverManifestEntries(fileSystem: FileSystem, dir: string): KnownEntries {
  const listed = unlessDamaged(() => readManifest(fileSystem, dir));
  if (listed !== undefined) return { entries: listed, manifest: { isKnown: true } };
  const file = path.join(dir, MANIFEST_NAME);
  const exists = fileSystem.existsSync(file);
  const manifest = exists ? fileSystem.readFileSync(file) : new Uint8Array();
  const problem = exists ? "the manifest fails verification" : "the manifest is missing";
  const corrected = correctManifestEntries(manifest);
  if (corrected !== undefined) {
    return { entries: corrected, manifest: { problem, isKnown: true } };
  }
  const read = parseReadableEntries(decodeLatin1(manifest));
  const sizes = new Map(read.map(({ name, sizeBytes }) => [name, sizeBytes]));
  const presentNames = fileSystem.listSync(dir).filter(isDataFile);
  const entries = [...new Set([...presentNames, ...sizes.keys()])]
    .sort(compareByAge)
    .map((name) => ({ name, sizeBytes: sizes.get(name) }));
  return { entries, manifest: { problem, isKnown: false } };
}

/**
 * Returns false for a table whose metadata, which holds its base sequence number, is unreadable.
 */
function hasSequences(fileSystem: FileSystem, dir: string, name: string): boolean {
  const filePath = path.join(dir, name);
  if (!name.endsWith(".sst") || !fileSystem.existsSync(filePath)) return true;
  return withFile(
    fileSystem,
    filePath,
    "read",
    (file) => unlessDamaged(() => readTableMetadata(file, parseFileId(name))) !== undefined,
  );
}

/** Orders files as a manifest does: logs last, and otherwise oldest first. */
function compareByAge(left: string, right: string): number {
  const isLog = (name: string): number => (name.endsWith(".log") ? 1 : 0);
  return isLog(left) - isLog(right) || parseFileId(left) - parseFileId(right);
}

function rankFiles(
  dir: string,
  entries: readonly ManifestEntry[],
  isUnsequenced: (name: string) => boolean,
): Pick<StoreFiles, "files" | "valueFiles"> {
  const level0Names = entries.filter(({ level }) => level === 0).map(({ name }) => name);
  const computeRank = ({ name, level }: ManifestEntry): number => {
    if (isValueFile(name)) return VALUES_RANK;
    if (isUnsequenced(name)) return UNSEQUENCED_RANK;
    if (level === undefined) return 0;
    return level === 0 ? 1 + level0Names.indexOf(name) : level0Names.length + level;
  };
  const all = entries
    .filter(({ name }) => isDataFile(name))
    .map((entry, i, all) => ({
      name: entry.name,
      path: path.join(dir, entry.name),
      id: parseFileId(entry.name),
      rank: computeRank(entry),
      sizeBytes: entry.sizeBytes,
      isLast: i === all.length - 1 && entry.name.endsWith(".log"),
    }))
    .sort((left, right) => left.rank - right.rank || right.id - left.id);
  return {
    files: all.filter(({ name }) => !isValueFile(name)),
    valueFiles: all.filter(({ name }) => isValueFile(name)),
  };
}

function isValueFile(name: string): boolean {
  return name.endsWith(".val");
}

function parseFileId(name: string): number {
  return Number(DATA_FILE.exec(name)![1]);
}

/** Runs `read`, and returns undefined if it finds corruption. */
export function unlessDamaged<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    if (error instanceof EngineError && error.code === "ENGINE_CORRUPTION") return undefined;
    throw error;
  }
}
