// Lists the files in a folder tree, using a FileSystem, which can list names but has no `stat`.

import path from "node:path";
import { type FileSystem, readFileSize, withFile } from "./filesystem.ts";
import { SEAL_NAME } from "./folder.ts";

/** Matches the folder's lock files and its seal, which hold no data. */
const NON_DATA_NAMES = new RegExp(`^(?:LOCK|${SEAL_NAME})`);

/** Returns the paths of all data files in `dir` and below, in order of name. */
export function listDataFiles(fileSystem: FileSystem, dir: string): string[] {
  const found: string[] = [];
  for (const name of fileSystem.listSync(dir)) {
    if (NON_DATA_NAMES.test(name)) continue;
    const file = path.join(dir, name);
    if (isFolder(fileSystem, file)) found.push(...listDataFiles(fileSystem, file));
    else found.push(file);
  }
  return found;
}

/** Returns the size of each data file in `dir` and below, by its path from `dir`. */
export function measureFiles(fileSystem: FileSystem, dir: string): Record<string, number> {
  const measure = (name: string): number => {
    try {
      return readFileSize(fileSystem, name);
    } catch {
      return 0;
    }
  };
  // An empty or unreadable folder, such as lost+found, is listed like a file.
  const names = listDataFiles(fileSystem, dir);
  return Object.fromEntries(names.map((name) => [path.relative(dir, name), measure(name)]));
}

/**
 * Listing a regular file throws on the real file system, and returns no names on simulated ones.
 */
export function isFolder(fileSystem: FileSystem, file: string): boolean {
  try {
    return fileSystem.listSync(file).length > 0;
  } catch {
    return false;
  }
}

/** Writes a file, creating its parent folders and replacing any existing file. */
export function putFile(fileSystem: FileSystem, file: string, content: Uint8Array): void {
  fileSystem.makeDirSync(path.dirname(file));
  fileSystem.removeSync(file);
  withFile(fileSystem, file, "create", (opened) => opened.writeSync(content, 0, content.length, 0));
}

const ZEROED_BLOCK = Buffer.alloc(4096);

/** Returns a view without the zeroed blocks at the end, such as those of fjall's log of 64 MiB. */
export function trimPadding(content: Uint8Array): Uint8Array {
  const blockBytes = ZEROED_BLOCK.length;
  let end = content.length;
  while (end > blockBytes && ZEROED_BLOCK.equals(content.subarray(end - blockBytes, end))) {
    end -= blockBytes;
  }
  return content.subarray(0, end);
}
