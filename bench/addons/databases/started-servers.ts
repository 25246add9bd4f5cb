// `--store redis`: database servers that a command starts on this machine and stops when it exits.

import type { Durability } from "../../../engines/engine.ts";
import { formatBytes } from "../../../reports/format.ts";
import type { Session } from "../../run/benchmark.ts";
import type { HostContext } from "../../run/context.ts";
import { isLocalStoreName } from "../../spec/store-addresses.ts";
import { DataDir } from "../../system/data-dir.ts";
import type { LocalServers } from "./servers/local-servers.ts";
import { LOCAL_KINDS } from "./start-local.ts";

type ServerContext = HostContext & Pick<Session, "fail">;

/**
 * Starts one deployment per kind of database and durability level, shared by all of a command's
 * benchmarks. If a server exits, the command fails.
 */
export class StartedServers {
  readonly #context: ServerContext;
  readonly #dataParent: string;
  readonly #memoryBytes: number | undefined;
  readonly #running = new Map<string, LocalServers>();
  #dataDir: DataDir | undefined;

  /** @param memoryBytes the memory limit of each server; undefined for no limit */
  constructor(context: ServerContext, dataParent: string, memoryBytes?: number) {
    this.#context = context;
    this.#dataParent = dataParent;
    this.#memoryBytes = memoryBytes;
  }

  /**
   * Returns the address of a store. An address is returned unchanged; a database name starts that
   * database if it is not yet running. Rejects with StoreError if it cannot be started.
   */
  async resolveAddress(store: string, durability: Durability): Promise<string> {
    if (!isLocalStoreName(store)) return store;
    const name = `${store}-${durability}`;
    const existing = this.#running.get(name);
    if (existing !== undefined) return existing.address;
    const limit = this.#memoryBytes;
    const limitNote =
      limit === undefined ? "" : `, limited to ${formatBytes(limit)} of memory per server`;
    this.#context.warn(`starting ${store} with durability ${durability}${limitNote}`);
    this.#dataDir ??= new DataDir(this.#dataParent);
    // Some servers run as another user, and need permission to traverse the directory.
    this.#dataDir.allowTraversal();
    const nodes = LOCAL_KINDS[store].nodes.default;
    const options = { nodes, replicas: 0, durability, memoryBytes: limit };
    const dir = this.#dataDir.emptyDir(name);
    const servers = await LOCAL_KINDS[store].start(dir, options, this.#context);
    this.#running.set(name, servers);
    const exited = servers.watchExits();
    exited.throwIfAborted();
    exited.addEventListener("abort", () => this.#context.fail(exited.reason));
    return servers.address;
  }

  /**
   * Stops the servers and removes all data. If a server fails to stop, still removes the data and
   * then rejects with that error.
   */
  async close(): Promise<void> {
    const outcomes = await Promise.allSettled(
      Array.from(this.#running.values(), (servers) => servers.close()),
    );
    this.#dataDir?.close();
    for (const outcome of outcomes) if (outcome.status === "rejected") throw outcome.reason;
  }
}
