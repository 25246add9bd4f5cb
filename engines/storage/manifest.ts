// The manifest lists the files of a store, and is always replaced atomically.
//
//   ringbench-manifest 1
//   000001.log 134217704
//   000003.log open
//   000002.sst 4194304 1
//   checksum 9f3c0a1e
//
// The file that is being written is `open`; every other file is listed with its length in bytes,
// which reveals truncation even at a record boundary. The optional third field is the level of a
// table. A missing file counts as corruption, never as an empty store. A file that is not listed
// was left by a crash, and has no acknowledged data.

import path from "node:path";
import type { EngineOptions } from "../engine.ts";
import { corruption } from "../errors.ts";
import { type FileSystem, readFileSize } from "./filesystem.ts";
import { replaceFile } from "./folder.ts";
import { LOG_HEADER_BYTES } from "./log/log-file.ts";
import { checksumBytes } from "./record.ts";

export const MANIFEST_NAME = "MANIFEST";
const FIRST_LINE = "ringbench-manifest 1";

export interface ManifestEntry {
  readonly name: string;
  /** The length of a file that is complete; undefined for the open one. */
  readonly sizeBytes: number | undefined;
  /** The level of a table, in an engine that has levels. */
  readonly level?: number;
}

export function formatManifest(entries: readonly ManifestEntry[]): string {
  const lines = entries.map(({ name, sizeBytes, level }) =>
    [name, sizeBytes ?? "open", ...(level === undefined ? [] : [level])].join(" "),
  );
  const body = [FIRST_LINE, ...lines, ""].join("\n");
  return body + formatChecksumLine(body);
}

export function writeManifest(
  fileSystem: FileSystem,
  dir: string,
  entries: readonly ManifestEntry[],
): void {
  replaceFile(fileSystem, dir, MANIFEST_NAME, new TextEncoder().encode(formatManifest(entries)));
}

/** Returns the entries in their order; undefined if there is no manifest yet. */
export function readManifest(fileSystem: FileSystem, dir: string): ManifestEntry[] | undefined {
  const file = path.join(dir, MANIFEST_NAME);
  if (!fileSystem.existsSync(file)) return undefined;
  const text = new TextDecoder().decode(fileSystem.readFileSync(file));
  const bodyEnd = text.lastIndexOf("checksum ");
  const body = text.slice(0, Math.max(0, bodyEnd));
  if (!body.startsWith(`${FIRST_LINE}\n`) || text.slice(bodyEnd) !== formatChecksumLine(body)) {
    throw corruption(file, Math.max(0, bodyEnd), "the manifest fails verification");
  }
  return body
    .split("\n")
    .slice(1, -1)
    .map((line) => {
      const [name = "", size = "", level] = line.split(" ");
      const sizeBytes = size === "open" ? undefined : Number(size);
      return { name, sizeBytes, ...(level === undefined ? {} : { level: Number(level) }) };
    });
}

/** Returns the last line of a manifest: the checksum of all preceding lines. */
export function formatChecksumLine(body: string): string {
  const checksum = checksumBytes(new TextEncoder().encode(body), 0);
  return `checksum ${checksum.toString(16).padStart(8, "0")}\n`;
}

/**
 * Returns the entries of the manifest, or an empty list for a new store. Throws ENGINE_CORRUPTION
 * if the manifest is missing although a file accepted by `isDataFile` contains data.
 */
export function readListedFiles(
  { fileSystem, dir }: EngineOptions,
  isDataFile: (name: string) => boolean,
): ManifestEntry[] {
  const entries = readManifest(fileSystem, dir);
  if (entries !== undefined) return entries;
  for (const name of fileSystem.listSync(dir).filter(isDataFile)) {
    if (readFileSize(fileSystem, path.join(dir, name)) > LOG_HEADER_BYTES) {
      throw corruption(
        path.join(dir, MANIFEST_NAME),
        0,
        `the manifest is missing, but ${name} contains data`,
      );
    }
  }
  return [];
}

/**
 * Returns the id of a listed file. Throws ENGINE_CORRUPTION if the file is not one of the engine's,
 * is missing, or has the wrong length.
 *
 * @param parseId returns 0 or undefined for the name of any other file
 */
export function checkListed(
  { fileSystem, dir }: EngineOptions,
  entry: ManifestEntry,
  parseId: (name: string) => number | undefined,
): number {
  const id = parseId(entry.name);
  if (!id) {
    const problem = `the manifest lists an unexpected file ${entry.name}`;
    throw corruption(path.join(dir, MANIFEST_NAME), 0, problem);
  }
  const file = path.join(dir, entry.name);
  if (!fileSystem.existsSync(file)) {
    throw corruption(file, 0, "the file is listed in the manifest, but missing");
  }
  if (entry.sizeBytes === undefined) return id;
  const sizeBytes = readFileSize(fileSystem, file);
  if (sizeBytes === entry.sizeBytes) return id;
  const at = Math.min(sizeBytes, entry.sizeBytes);
  throw corruption(
    file,
    at,
    `the file has ${sizeBytes} bytes, but the manifest lists ${entry.sizeBytes}`,
  );
}

/** Lists the remains of a crash: temporary files, and those that `isOrphan` accepts. */
export function listOrphans(
  { fileSystem, dir }: EngineOptions,
  isOrphan: (name: string) => boolean,
): string[] {
  const names = fileSystem.listSync(dir).filter((name) => name.endsWith(".tmp") || isOrphan(name));
  return names.map((name) => path.join(dir, name));
}

export function removeOrphans(options: EngineOptions, isOrphan: (name: string) => boolean): void {
  for (const file of listOrphans(options, isOrphan)) options.fileSystem.removeSync(file);
}
