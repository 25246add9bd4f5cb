// How many stores a machine has room for at once, when they are measured side by side.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { freeBytesAt } from "../doctor/environment.ts";

/** Compactions write a second copy before they remove the first. */
export const DISK_COPIES = 2.5;
/** The page cache and the programs need the rest. */
const MEMORY_SHARE = 1 / 4;

export function freeDiskBytes(dir: string): number {
  return freeBytesAt(existingFolder(dir));
}

export function existingFolder(dir: string): string {
  return fs.existsSync(dir) ? dir : existingFolder(path.dirname(path.resolve(dir)));
}

/** Bytes of data and caches that several stores may have together. */
export function roomBytes(dir: string): number {
  return Math.min(os.totalmem() * MEMORY_SHARE, freeDiskBytes(dir) / DISK_COPIES);
}
