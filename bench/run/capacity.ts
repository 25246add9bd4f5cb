// Estimates the machine's capacity for stores that are measured concurrently.

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { freeBytesAt } from "../doctor/environment.ts";

/**
 * Disk space needed per byte of data. Compactions write a second copy before removing the first.
 */
export const DISK_COPIES = 2.5;
/** Fraction of the memory available to stores. The page cache and the programs need the rest. */
const MEMORY_SHARE = 1 / 4;

export function freeDiskBytes(dir: string): number {
  return freeBytesAt(existingFolder(dir));
}

export function existingFolder(dir: string): string {
  return fs.existsSync(dir) ? dir : existingFolder(path.dirname(path.resolve(dir)));
}

/** Returns the total bytes of data and caches that concurrent stores may use. */
export function roomBytes(dir: string): number {
  return Math.min(os.totalmem() * MEMORY_SHARE, freeDiskBytes(dir) / DISK_COPIES);
}
