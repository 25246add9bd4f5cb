// `--store redis`: databases that a command starts on this machine, and ends with itself.

import type { Durability } from "../../engines/engine.ts";
import { formatBytes } from "../../reports/text/format.ts";
import type { LocalServers } from "../stores/served/local-servers.ts";
import {
  countsOf,
  LOCAL_KINDS,
  LOCAL_STORES,
  type LocalStore,
} from "../stores/served/start-local.ts";
import { DataDir } from "../system/data-dir.ts";
import type { HostContext } from "./context.ts";

/** Whether `--store` names a database to start, and not one that runs. */
export function isStarted(store: string): store is LocalStore {
  return LOCAL_STORES.includes(store as LocalStore);
}

/** One of each kind and durability serves all questions of a command. */
export class StartedServers {
  readonly #context: HostContext;
  readonly #dataParent: string;
  readonly #memoryBytes: number | undefined;
  readonly #running = new Map<string, LocalServers>();
  #dataDir: DataDir | undefined;

  /** @param memoryBytes limit of each server; undefined for none */
  constructor(context: HostContext, dataParent: string, memoryBytes?: number) {
    this.#context = context;
    this.#dataParent = dataParent;
    this.#memoryBytes = memoryBytes;
  }

  /**
   * Returns an address as it is, and starts a database that is only named. Rejects with StoreError
   * if it cannot be started.
   */
  async addressOf(store: string, durability: Durability): Promise<string> {
    if (!isStarted(store)) return store;
    const name = `${store}-${durability}`;
    const before = this.#running.get(name);
    if (before !== undefined) return before.address;
    const limit = this.#memoryBytes;
    const within = limit === undefined ? "" : `, within ${formatBytes(limit)} of memory each`;
    this.#context.warn(`starting ${store} with durability ${durability}${within}`);
    this.#dataDir ??= new DataDir(this.#dataParent);
    // Some servers run as another user.
    this.#dataDir.letThrough();
    const { nodes } = LOCAL_KINDS[store];
    const shape = countsOf(store, { nodes: nodes.default, replicas: 0 });
    const options = { ...shape, durability, memoryBytes: limit };
    const dir = this.#dataDir.emptyDir(name);
    const servers = await LOCAL_KINDS[store].start(dir, options, this.#context);
    this.#running.set(name, servers);
    return servers.address;
  }

  /** Removes all data, also if a server does not end; then rejects with its error. */
  async close(): Promise<void> {
    const ends = await Promise.allSettled(
      Array.from(this.#running.values(), (servers) => servers.close()),
    );
    this.#dataDir?.close();
    for (const end of ends) if (end.status === "rejected") throw end.reason;
  }
}
