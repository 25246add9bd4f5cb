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

const CHUNK_BYTES = 256 * 1024;

/**
 * Yields the content of a file or a pipe. Each chunk is valid until the next one. All but the last
 * are full, although a pipe may return less than a magic number at a time.
 */
export function* readFileChunks(file: string): Generator<Buffer, undefined> {
  const buffer = Buffer.allocUnsafe(CHUNK_BYTES);
  const descriptor = fs.openSync(file, "r");
  try {
    let length = 0;
    for (;;) {
      const count = fs.readSync(descriptor, buffer, length, CHUNK_BYTES - length, null);
      if (count === 0) break;
      length = (length + count) % CHUNK_BYTES;
      if (length === 0) yield buffer;
    }
    if (length > 0) yield buffer.subarray(0, length);
  } finally {
    fs.closeSync(descriptor);
  }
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
