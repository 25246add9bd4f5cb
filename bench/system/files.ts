// Looks at files that may be absent, such as those in /proc, which vanish with their process.

import fs from "node:fs";

/** Returns undefined if `read` throws. */
export function tryRead<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch {
    return undefined;
  }
}

/** Returns "" for a file that cannot be read. */
export function readTextOrEmpty(file: string): string {
  return tryRead(() => fs.readFileSync(file, "utf8")) ?? "";
}

/** Returns no entries for a folder that cannot be read. */
export function listEntries(dir: string): fs.Dirent[] {
  return tryRead(() => fs.readdirSync(dir, { withFileTypes: true })) ?? [];
}

export function isFile(file: string): boolean {
  return fs.statSync(file, { throwIfNoEntry: false })?.isFile() ?? false;
}

export function isDirectory(file: string): boolean {
  return fs.statSync(file, { throwIfNoEntry: false })?.isDirectory() ?? false;
}

/** Opens a file for reading, for the duration of `use`, which must be synchronous. */
export function withDescriptor<T>(file: string, use: (descriptor: number) => T): T {
  const descriptor = fs.openSync(file, "r");
  try {
    return use(descriptor);
  } finally {
    fs.closeSync(descriptor);
  }
}
