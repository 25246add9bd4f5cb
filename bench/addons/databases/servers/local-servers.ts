// Starts store servers from the binaries installed on this machine, for benchmarks and fault
// injection. This file contains the shared code; each kind of store has its own file
// (redis/local.ts, etcd/local.ts, ...).

import assert from "node:assert";
import type { Durability } from "../../../../engines/engine.ts";
import { HOST } from "../../../faults/free-ports.ts";
import { type PortBlock, reservePortBlock, reserveSamePorts } from "../../../faults/port-block.ts";
import { type ServerLinkDeps, ServerLinks } from "../../../faults/server-links.ts";
import { StoreError } from "../../../system/store-error.ts";
import { ServerNetwork } from "./network.ts";
import { ServerFolder } from "./server-folder.ts";
import { ServerProcesses } from "./server-processes.ts";

export interface LocalOptions {
  /** The number of servers that accept writes. */
  readonly nodes: number;
  /** The number of replicas per node. */
  readonly replicas: number;
  /** The durability of an acknowledged write on each server. */
  readonly durability: Durability;
  /** Whether the server software may be downloaded. Default: false. */
  readonly downloads?: boolean;
  /**
   * Whether the links between servers can be cut. All traffic between servers then passes through
   * this process or through a separate virtual network, which adds latency. Default: false.
   */
  readonly canCut?: boolean;
  /** Whether to keep the data after `close`. Default: false. */
  readonly keeps?: boolean;
  /** The memory limit of each server, including the page cache for its files. Default: no limit. */
  readonly memoryBytes?: number | undefined;
}

export interface ServerParts {
  readonly options: LocalOptions;
  readonly folder: ServerFolder;
  readonly processes: ServerProcesses;
  readonly block: PortBlock;
  /** The client port of each server. */
  readonly ports: ReadonlyMap<string, number>;
  /** The port on which each server accepts its peers, which may be the same as the client port. */
  readonly peerPorts: ReadonlyMap<string, number>;
  /** Undefined if the servers connect to each other directly. */
  readonly links: ServerLinks | undefined;
  /** Undefined unless the servers run in a separate virtual network. */
  readonly network: ServerNetwork | undefined;
}

interface ServerSetup {
  readonly kind: string;
  /**
   * Whether each server listens for its peers on a separate port. Such servers store these ports in
   * their data, so they need the same ports when the data is reused.
   */
  readonly hasPeerPorts: boolean;
  /**
   * Whether each server advertises a single address to all its peers. No proxy can then be placed
   * between two servers, so links are cut in a separate virtual network. Default: false.
   */
  readonly advertisesOneAddress?: boolean;
  /**
   * Describes the topology, to distinguish the data from that of another group with the same server
   * names. Optional.
   */
  readonly layout?: string;
  readonly create: (parts: ServerParts) => LocalServers;
}

/** Returns `redis-1`, `redis-2`, ... The servers that accept writes come first. */
export function nameServers(kind: string, counts: Pick<LocalOptions, "nodes" | "replicas">) {
  return Array.from({ length: counts.nodes * (1 + counts.replicas) }, (_, i) => `${kind}-${i + 1}`);
}

/**
 * Starts the servers, and resolves when all of them serve requests and have caught up.
 *
 * Rejects with STORE_PROGRAM if a server fails to start, and with the errors of `ServerFolder`.
 */
export async function startServers(
  dir: string,
  options: LocalOptions,
  linkDeps: ServerLinkDeps,
  { kind, hasPeerPorts, advertisesOneAddress, layout, create }: ServerSetup,
): Promise<LocalServers> {
  const { canCut = false, keeps = false, memoryBytes } = options;
  const names = nameServers(kind, options);
  const folder = new ServerFolder(dir, names, keeps, layout);
  let block: PortBlock | undefined;
  let network: ServerNetwork | undefined;
  try {
    block = await (hasPeerPorts
      ? reservePersistentPorts(folder, 2 * names.length)
      : reservePortBlock(names.length));
    network = canCut && advertisesOneAddress ? await ServerNetwork.open(names) : undefined;
  } catch (error) {
    block?.release();
    folder.close();
    throw error;
  }
  const mapPortsByName = (ports: readonly number[]) =>
    new Map(names.map((name, i) => [name, ports[i]!]));
  const ports = mapPortsByName(block.ports);
  const peerPorts = mapPortsByName(block.ports.slice(-names.length));
  const processes = new ServerProcesses(folder.path, linkDeps.timer, memoryBytes);
  const links = canCut && !advertisesOneAddress ? new ServerLinks(peerPorts, linkDeps) : undefined;
  const servers = create({ options, folder, processes, block, ports, peerPorts, links, network });
  try {
    await servers.recover();
    return servers;
  } catch (error) {
    await servers.close();
    throw error;
  }
}

/**
 * Reserves ports and records them in the directory, so that kept data gets the same ports again.
 */
async function reservePersistentPorts(folder: ServerFolder, count: number): Promise<PortBlock> {
  const savedPorts = folder.readPorts();
  if (savedPorts === undefined) {
    const block = await reservePortBlock(count);
    folder.writePorts(block.ports);
    return block;
  }
  const block = await reserveSamePorts(savedPorts);
  if (block !== undefined) return block;
  const problem = `the servers in ${folder.path} require the ports ${savedPorts.join(", ")}`;
  throw new StoreError(
    "STORE_PROGRAM",
    `${problem}, but some are in use; stop the processes that listen on them`,
  );
}

/** The servers of one store, with names like `redis-1`. Faults target a server by its name. */
export abstract class LocalServers {
  readonly names: readonly string[];
  /** The options, directory, processes, ports and links of the servers. */
  protected readonly parts: ServerParts;

  constructor(parts: ServerParts) {
    this.parts = parts;
    this.names = [...parts.ports.keys()];
  }

  /** The address to pass to `--store`. It changes after `promote`. */
  abstract readonly address: string;
  /** Restarts a server. If it is still running, it is first shut down gracefully. */
  abstract restart(name: string): Promise<void>;
  /**
   * Makes this server the primary or leader. The other servers follow it once they are reachable.
   */
  abstract promote(name: string): Promise<void>;
  /** Undoes all faults except `promote`. Resolves when every server has caught up. */
  abstract recover(): Promise<void>;

  isRunning(name: string): boolean {
    return this.parts.processes.isRunning(name);
  }

  /** Returns whether the server is running, and is neither paused nor partitioned. */
  protected isReachable(name: string): boolean {
    const { processes } = this.parts;
    return (
      processes.isRunning(name) && !processes.isPaused(name) && !this.#partitioner?.isCut(name)
    );
  }

  protected getHost(name: string): string {
    return this.parts.network?.getHost(name) ?? HOST;
  }

  protected getPort(name: string): number {
    return this.parts.ports.get(name)!;
  }

  /** The mechanism that partitions servers, if there is one. */
  get #partitioner(): ServerLinks | ServerNetwork | undefined {
    return this.parts.links ?? this.parts.network;
  }

  /** Kills the server immediately, like `kill -9`. Resolves when it has exited. */
  kill(name: string): Promise<void> {
    return this.parts.processes.kill(name);
  }

  /** Suspends the server until `resume` is called. Its connections stay open. */
  async pause(name: string): Promise<void> {
    this.parts.processes.pause(name);
  }

  async resume(name: string): Promise<void> {
    this.parts.processes.resume(name);
  }

  /**
   * Partitions this server from the other servers until `heal` is called, without closing any
   * connection. Clients can still reach it. Requires that the servers were started with `canCut`.
   */
  async cut(name: string): Promise<void> {
    assert(this.#partitioner !== undefined, "cutting links requires the `canCut` option");
    await this.#partitioner.cut(name);
  }

  async heal(name: string): Promise<void> {
    await this.#partitioner?.heal(name);
  }

  /** See `ServerProcesses.watchExits`. */
  watchExits(): AbortSignal {
    return this.parts.processes.watchExits();
  }

  /** Undoes the faults of one server. */
  protected async recoverServer(name: string): Promise<void> {
    await this.heal(name);
    if (this.isRunning(name)) await this.resume(name);
    else await this.restart(name);
  }

  /** Stops all servers, and removes their data unless `keeps` is set. */
  async close(): Promise<void> {
    const { processes, folder, block } = this.parts;
    await processes.close();
    await this.#partitioner?.close();
    folder.close();
    block.release();
  }
}
