// Estimates the machine's capacity for stores that are measured concurrently.

import { readFreeBytes } from "../../doctor/environment.ts";
import { findExistingAncestor } from "../../system/data-dir.ts";
import { readJobMemory } from "../../system/process/job-memory.ts";

/**
 * Disk space needed per byte of data. Compactions write a second copy before removing the first.
 */
export const DISK_SPACE_FACTOR = 2.5;
/** Fraction of the memory available to stores. The page cache and the programs need the rest. */
const MEMORY_FRACTION = 1 / 4;

export function getFreeDiskBytes(dir: string): number {
  return readFreeBytes(findExistingAncestor(dir));
}

/** Returns the total bytes of data and caches that concurrent stores may use. */
export function computeCapacityBytes(dir: string): number {
  const { usableBytes } = readJobMemory();
  return Math.min(usableBytes * MEMORY_FRACTION, computeDiskCapacityBytes(dir));
}

/** Returns the total bytes of data that leave room on the disk for compactions. */
export function computeDiskCapacityBytes(dir: string): number {
  return getFreeDiskBytes(dir) / DISK_SPACE_FACTOR;
}
