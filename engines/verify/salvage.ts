// Reads the newest intact record of each key from a store that is damaged or cannot be opened.
// Nothing in the folder is changed.
//
// All files are read twice (found-records.ts): first for the newest record of each key, then for
// the values. Deleted keys are not returned. The `rank` of a file orders the files by age: lower is
// newer.
//
// If the newest record of a key is damaged, an older one is returned instead, even if the key was
// deleted since. The caller must be able to detect this, for example from the causal history of
// versions.
//
// Limitation: engines with other file formats are not supported.

import type { FileSystem } from "../storage/filesystem.ts";
import { scanDamagedFile } from "./found-records.ts";
import { NewestRecords } from "./newest-records.ts";
import { listStoreFiles } from "./store-files.ts";

export interface SalvagedRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/**
 * Yields the records, and undefined wherever the caller may pause for other work. Throws
 * EngineError, but never for damage.
 */
export function* salvageRecords(
  fileSystem: FileSystem,
  dir: string,
): Generator<SalvagedRecord | undefined> {
  const newest = new NewestRecords();
  const { files } = listStoreFiles(fileSystem, dir);
  for (const file of files) {
    for (const { entries } of scanDamagedFile(fileSystem, file)) {
      yield undefined;
      for (const entry of entries) newest.add(entry, file.rank, false);
    }
  }
  for (const file of files) {
    for (const { entries } of scanDamagedFile(fileSystem, file)) {
      yield undefined;
      for (const entry of entries) {
        const { key, value } = entry;
        if (value !== undefined && newest.take(entry, file.rank)) yield { key, value };
      }
    }
  }
}
