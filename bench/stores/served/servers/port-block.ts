// Reserves ports for servers that are stopped and restarted. The port of a stopped server appears
// to be free, so each group of servers reserves a block of ports with a lock, which is released
// when the process exits.

import path from "node:path";
import { EngineError } from "../../../../engines/errors.ts";
import type { FolderLock } from "../../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../../engines/storage/machine.ts";
import { findFreePorts, findPortsInUse, PORTS_DIR } from "../../../faults/free-ports.ts";

/** `cluster up` and experiments use the ports below this one. */
const FIRST_PORT = 7401;
const BLOCK_PORTS = 20;

export interface PortBlock {
  readonly ports: readonly number[];
  /** Releases the reservation. */
  readonly release: () => void;
}

/**
 * Reserves a block with the given number of free ports. Rejects with ClusterError CLUSTER_SETTINGS
 * if no ports are free.
 */
export async function reservePortBlock(count: number): Promise<PortBlock> {
  for (let first = FIRST_PORT; ; first += BLOCK_PORTS) {
    const lock = lockBlock(first);
    if (lock === undefined) continue;
    const ports = await findFreePorts(first, count);
    if (ports.at(-1)! < first + BLOCK_PORTS) return { ports, release: lock.release };
    lock.release();
  }
}

/**
 * Reserves the ports of an earlier block again. Resolves to undefined if any of them is reserved or
 * in use.
 */
export async function reserveSamePorts(ports: readonly number[]): Promise<PortBlock | undefined> {
  const lock = lockBlock(ports[0]! - ((ports[0]! - FIRST_PORT) % BLOCK_PORTS));
  if (lock === undefined) return undefined;
  if ((await findPortsInUse(ports)).length === 0) return { ports, release: lock.release };
  lock.release();
  return undefined;
}

/** Returns undefined if another group holds the lock on the block. */
function lockBlock(first: number): FolderLock | undefined {
  try {
    const dir = path.join(PORTS_DIR, `${first}`);
    nodeFileSystem.makeDirSync(dir);
    return nodeFileSystem.lockSync(dir);
  } catch (error) {
    if (error instanceof EngineError && error.code === "ENGINE_LOCKED") return undefined;
    // A file system that does not support locks must not prevent the servers from starting.
    return { release: () => {} };
  }
}
