// Starts the servers of stores from the programs on this machine, to measure them or to hurt them.
// Here is what they have in common; each kind of store has a file that knows its programs
// (local-redis.ts, local-etcd.ts).

import assert from "node:assert";
import { HOST } from "../../faults/free-ports.ts";
import { type LinkWorld, ServerLinks } from "../../faults/server-links.ts";
import { ServerNetwork } from "../../faults/server-network.ts";
import { StoreError } from "../../system/store-error.ts";
import { type PortBlock, takePorts, takePortsAgain } from "./port-block.ts";
import { ServerFolder } from "./server-folder.ts";
import { ServerProcesses } from "./server-processes.ts";

/** The servers of one store, named like `redis-1`. Faults reach them by their names. */
export interface LocalServers {
  /** For `--store`. It is another one after `promote`. */
  readonly address: string;
  readonly names: readonly string[];
  isRunning(name: string): boolean;
  /** Ends the server at once, as `kill -9` does. Resolves when it has ended. */
  kill(name: string): Promise<void>;
  /** Starts a server again that has ended; one that runs is shut down in order before. */
  restart(name: string): Promise<void>;
  /** The server does nothing until `goOn`, and its connections stay open. */
  pause(name: string): Promise<void>;
  goOn(name: string): Promise<void>;
  /**
   * Nothing passes between this server and the others until `heal`, and no connection closes.
   * Clients still reach it. Only for servers that were started with `canCut`.
   */
  cut(name: string): Promise<void>;
  heal(name: string): Promise<void>;
  /** Makes this server the primary, or leader. The others follow it once they can be told. */
  promote(name: string): Promise<void>;
  /** Undoes all faults but `promote`. Resolves when every server has all data. */
  recover(): Promise<void>;
  /** Says so if the system has ended a server for its limit of memory. */
  whyKilled(): string | undefined;
  /** Ends all servers, and removes their data unless it is to be kept. */
  close(): Promise<void>;
}

export interface LocalOptions {
  /**
   * Whether links can be cut. All that servers send each other then passes through this process,
   * or through a network of their own, which costs time. Default: false.
   */
  readonly canCut?: boolean;
  /** Whether the data stays after `close`. Default: false. */
  readonly keeps?: boolean;
  /** Limit for the memory of each server, with the page cache of its files. Default: none. */
  readonly memoryBytes?: number | undefined;
}

interface ServerParts {
  readonly folder: ServerFolder;
  readonly processes: ServerProcesses;
  readonly block: PortBlock;
  /** Where clients reach each server. */
  readonly ports: ReadonlyMap<string, number>;
  /** Where the other servers reach it, which may be the same port. */
  readonly peerPorts: ReadonlyMap<string, number>;
  /** Undefined if servers reach each other directly. */
  readonly links: ServerLinks | undefined;
  /** Undefined if all servers are at the address of this machine. */
  readonly network: ServerNetwork | undefined;
}

interface ServersShape extends LocalOptions {
  readonly names: readonly string[];
  /**
   * Whether a server listens for others at a port of its own. Such servers write these ports into
   * their data, so that they need the same ones again.
   */
  readonly hasPeerPorts: boolean;
  /**
   * Whether a server has one address for all others. Links are then cut in a network of their own,
   * since no proxy can stand between two servers. Default: false.
   */
  readonly hasOneAddress?: boolean;
  /** What tells their data from that of others with the same names. Default: nothing. */
  readonly layout?: string;
}

/**
 * Resolves when all servers serve and have all data.
 *
 * Rejects with STORE_PROGRAM if one does not start, and with the errors of `ServerFolder`.
 */
export async function startServers<T extends ServerGroup>(
  dir: string,
  { names, hasPeerPorts, hasOneAddress, layout, memoryBytes, ...options }: ServersShape,
  world: LinkWorld,
  make: (parts: ServerParts) => T,
): Promise<T> {
  const { canCut = false, keeps = false } = options;
  const folder = new ServerFolder(dir, names, keeps, layout);
  let block: PortBlock | undefined;
  let network: ServerNetwork | undefined;
  try {
    block = await (hasPeerPorts ? lastingPorts(folder, 2 * names.length) : takePorts(names.length));
    network = canCut && hasOneAddress ? await ServerNetwork.open(names) : undefined;
  } catch (error) {
    block?.release();
    folder.close();
    throw error;
  }
  const portsByName = (ports: readonly number[]) =>
    new Map(names.map((name, i) => [name, ports[i]!]));
  const ports = portsByName(block.ports);
  const peerPorts = portsByName(block.ports.slice(-names.length));
  const processes = new ServerProcesses(folder.path, world.timer, memoryBytes);
  const links = canCut && !hasOneAddress ? new ServerLinks(peerPorts, world) : undefined;
  const servers = make({ folder, processes, block, ports, peerPorts, links, network });
  try {
    await servers.recover();
    return servers;
  } catch (error) {
    await servers.close();
    throw error;
  }
}

/** Data that was kept gets its ports again. */
async function lastingPorts(folder: ServerFolder, count: number): Promise<PortBlock> {
  const before = folder.readPorts();
  if (before === undefined) {
    const block = await takePorts(count);
    folder.writePorts(block.ports);
    return block;
  }
  const block = await takePortsAgain(before);
  if (block !== undefined) return block;
  const what = `the servers of ${folder.path} need the ports ${before.join(", ")}`;
  throw new StoreError("STORE_PROGRAM", `${what}, and some are taken: end what listens there`);
}

export abstract class ServerGroup implements LocalServers {
  readonly names: readonly string[];
  protected readonly parts: ServerParts;

  constructor(parts: ServerParts) {
    this.parts = parts;
    this.names = [...parts.ports.keys()];
  }

  abstract readonly address: string;
  abstract restart(name: string): Promise<void>;
  abstract promote(name: string): Promise<void>;
  abstract recover(): Promise<void>;

  isRunning(name: string): boolean {
    return this.parts.processes.isRunning(name);
  }

  /** Whether it runs, is not paused, and has its links. */
  protected isInReach(name: string): boolean {
    const { processes } = this.parts;
    return processes.isRunning(name) && !processes.isPaused(name) && !this.#cuts?.isCut(name);
  }

  protected hostOf(name: string): string {
    return this.parts.network?.hostOf(name) ?? HOST;
  }

  /** What cuts servers off. */
  get #cuts(): ServerLinks | ServerNetwork | undefined {
    return this.parts.links ?? this.parts.network;
  }

  kill(name: string): Promise<void> {
    return this.parts.processes.kill(name);
  }

  async pause(name: string): Promise<void> {
    this.parts.processes.pause(name);
  }

  async goOn(name: string): Promise<void> {
    this.parts.processes.goOn(name);
  }

  async cut(name: string): Promise<void> {
    assert(this.#cuts !== undefined, "links are cut only with `canCut`");
    await this.#cuts.cut(name);
  }

  async heal(name: string): Promise<void> {
    await this.#cuts?.heal(name);
  }

  whyKilled(): string | undefined {
    return this.parts.processes.whyKilled();
  }

  /** Undoes the faults of one server. */
  protected async bringBack(name: string): Promise<void> {
    await this.heal(name);
    if (this.isRunning(name)) await this.goOn(name);
    else await this.restart(name);
  }

  async close(): Promise<void> {
    const { processes, folder, block } = this.parts;
    await processes.close();
    await this.#cuts?.close();
    folder.close();
    block.release();
  }
}
