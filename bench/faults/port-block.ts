// Reserves ports for servers that are stopped and restarted. The port of a stopped server appears
// to be free, so each group of servers reserves blocks of ports with locks, which are released when
// the process exits.

import path from "node:path";
import type { FolderLock } from "../../engines/storage/filesystem.ts";
import { findFreePorts, findPortsInUse, PORTS_DIR, tryLockPorts } from "./free-ports.ts";

/** `cluster up` uses the ports below this one. */
const FIRST_PORT = 7401;
const BLOCK_PORTS = 20;

export interface PortBlock {
  readonly ports: readonly number[];
  /** Releases the reservation. */
  readonly release: () => void;
}

/**
 * Reserves the given number of free ports, in adjacent blocks at or above `lowestPort`. Rejects
 * with ClusterError CLUSTER_SETTINGS if no ports are free.
 */
export async function reservePortBlock(count: number, lowestPort = FIRST_PORT): Promise<PortBlock> {
  const blockCount = Math.ceil(count / BLOCK_PORTS);
  for (let first = findBlockStart(lowestPort + BLOCK_PORTS - 1); ; first += BLOCK_PORTS) {
    const lock = lockBlocks(first, blockCount);
    if (lock === undefined) continue;
    const ports = await findFreePorts(first, count);
    if (ports.at(-1)! < first + blockCount * BLOCK_PORTS) return { ports, release: lock.release };
    lock.release();
  }
}

/**
 * Reserves the ports of an earlier block again. Resolves to undefined if any of them is reserved or
 * in use.
 */
export async function reserveSamePorts(ports: readonly number[]): Promise<PortBlock | undefined> {
  const lock = lockBlocks(findBlockStart(ports[0]!), Math.ceil(ports.length / BLOCK_PORTS));
  if (lock === undefined) return undefined;
  if ((await findPortsInUse(ports)).length === 0) return { ports, release: lock.release };
  lock.release();
  return undefined;
}

function findBlockStart(port: number): number {
  return port - ((port - FIRST_PORT) % BLOCK_PORTS);
}

/** Returns undefined if another group holds the lock on one of the blocks. */
function lockBlocks(first: number, blockCount: number): FolderLock | undefined {
  const locks: FolderLock[] = [];
  const release = (): void => {
    for (const lock of locks.splice(0)) lock.release();
  };
  for (let block = 0; block < blockCount; block++) {
    const lock = tryLockPorts(path.join(PORTS_DIR, `${first + block * BLOCK_PORTS}`));
    if (lock === undefined) {
      release();
      return undefined;
    }
    locks.push(lock);
  }
  return { release };
}
