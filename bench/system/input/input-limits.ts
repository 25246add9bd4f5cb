// Refuses files that are too large to be read whole, or to be parsed in the heap. Node cannot catch
// a full heap, so the size of the parsed file must be estimated first.

import { constants } from "node:buffer";
import fs from "node:fs";
import v8 from "node:v8";
import { readFileChunks } from "../files.ts";

/** More could not become a string. */
export const INPUT_BYTES_MAX = constants.MAX_STRING_LENGTH;

/** A file is too large or is not text. The message is phrased to follow the file name. */
export class InputError extends Error {}

/** @param relation says how the file has come to its size */
export function createSizeError(relation = "is"): InputError {
  return new InputError(`${relation} more than the limit of 512 MiB; split it into smaller files`);
}

/** Reads a file or a pipe. Throws InputError. */
export function readLimitedFile(file: string): Buffer {
  const stats = fs.statSync(file);
  if (stats.size > INPUT_BYTES_MAX) throw createSizeError();
  if (stats.isFile()) return fs.readFileSync(file);
  // A pipe or a device has no size, and may never end.
  const chunks: Buffer[] = [];
  let totalBytes = 0;
  for (const chunk of readFileChunks(file)) {
    totalBytes += chunk.length;
    if (totalBytes > INPUT_BYTES_MAX) throw createSizeError();
    chunks.push(Buffer.from(chunk));
  }
  return Buffer.concat(chunks);
}

/** The heap that parsers need for a line, a value, and an object or list, by their delimiters. */
const HEAP_BYTES: Readonly<Record<string, number>> = { "\n": 64, ",": 32, "{": 128, "[": 128 };
const HEAP_BYTES_MAX = Math.max(...Object.values(HEAP_BYTES));

/** Throws InputError if the text has more lines and values than fit into the heap. */
export function checkHeapNeed(bytes: Buffer): void {
  const { total_available_size: freeBytes, heap_size_limit: limitBytes } = v8.getHeapStatistics();
  if (bytes.length * (HEAP_BYTES_MAX + 1) <= freeBytes) return;
  const costs = Uint8Array.from({ length: 256 }, (_, i) => HEAP_BYTES[String.fromCharCode(i)] ?? 0);
  let neededBytes = bytes.length;
  for (let i = 0; i < bytes.length && neededBytes <= freeBytes; i++)
    neededBytes += costs[bytes[i]!]!;
  if (neededBytes <= freeBytes) return;
  const limitMiB = Math.round(limitBytes / 2 ** 20);
  throw new InputError(
    `has too many lines or values for Node's heap limit of ${limitMiB} MiB; split it into ` +
      `smaller files, or raise the limit with NODE_OPTIONS=--max-old-space-size=${2 * limitMiB}`,
  );
}
