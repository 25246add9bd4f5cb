// Finds free ports on this machine for new nodes.

import net from "node:net";
import { ClusterError } from "../../cluster/errors.ts";
import { EngineError } from "../../engines/errors.ts";
import type { FolderLock } from "../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../engines/storage/machine.ts";
import { sleep, type Timer } from "../measure/time/timer.ts";

export const HOST = "127.0.0.1";
/**
 * The lock directory through which this user's processes coordinate their choice of ports. It
 * ignores TMPDIR, because processes with different TMPDIR values still share the same ports.
 */
export const PORTS_DIR = `/tmp/ringbench-ports-${process.getuid?.()}`;
const PORT_MAX = 65_535;
const POLL_INTERVAL_NS = 50e6;
/** The number of failed attempts after which `onWait` is called. */
const ATTEMPTS_BEFORE_NOTICE = 40;

/**
 * Takes a lock that must be held from the search for free ports until the nodes listen there.
 * Otherwise, two processes of this user could choose the same ports.
 *
 * @param onWait called once if another process holds the lock for a long time; its stores may take
 *   minutes to open.
 */
export async function lockPorts(timer: Timer, onWait?: () => void): Promise<FolderLock> {
  for (let attempts = 1; ; attempts++) {
    const lock = tryLockPorts(PORTS_DIR);
    if (lock !== undefined) return lock;
    if (attempts === ATTEMPTS_BEFORE_NOTICE) onWait?.();
    await sleep(timer, POLL_INTERVAL_NS);
  }
}

/** Returns undefined if another holder has the lock of this directory. */
export function tryLockPorts(dir: string): FolderLock | undefined {
  try {
    nodeFileSystem.makeDirSync(dir);
    return nodeFileSystem.lockSync(dir);
  } catch (error) {
    const isHeld = error instanceof EngineError && error.code === "ENGINE_LOCKED";
    // File systems without locks must not prevent starting nodes or servers.
    return isHeld ? undefined : { release: () => {} };
  }
}

/** Returns the ports that are in use. */
export async function findPortsInUse(ports: readonly number[]): Promise<number[]> {
  const taken: number[] = [];
  for (const port of ports) if (!(await isFree(port))) taken.push(port);
  return taken;
}

/**
 * Returns `count` consecutive ports, starting at `first`. Rejects with ClusterError
 * CLUSTER_SETTINGS if any of them is in use.
 */
export async function requirePortRange(first: number, count: number): Promise<number[]> {
  const ports = Array.from({ length: count }, (_, i) => first + i);
  const taken = await findPortsInUse(ports.filter((port) => port <= PORT_MAX));
  if (taken.length === 0 && first + count - 1 <= PORT_MAX) return ports;
  const why =
    taken.length === 0
      ? `the highest port is ${PORT_MAX}`
      : `these ports are in use: ${taken.join(", ")}`;
  const advice = "choose another first port, or omit it to use the next free ports";
  const what = `the cluster requires ports ${first} to ${first + count - 1}`;
  throw new ClusterError("CLUSTER_SETTINGS", `${what}, but ${why}; ${advice}`);
}

/** Returns the first `count` free ports at or above `first`. */
export async function findFreePorts(first: number, count: number): Promise<number[]> {
  const ports: number[] = [];
  for (let port = first; ports.length < count && port <= PORT_MAX; port++) {
    if (await isFree(port)) ports.push(port);
  }
  if (ports.length === count) return ports;
  throw new ClusterError(
    "CLUSTER_SETTINGS",
    `cannot find ${count} free ports at or above ${first}`,
  );
}

function isFree(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = net.createServer();
    server.once("error", () => resolve(false));
    server.listen(port, HOST, () => server.close(() => resolve(true)));
  });
}
