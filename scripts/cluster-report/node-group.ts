// Runs the node processes of one cluster: the founders n1 to n3, and n4, which joins later. Each
// node may come from another checkout. The nodes have default settings, and `lsm` at durability
// `os`.

import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import { createChildEnvironment } from "../../bench/system/process/child-environment.ts";
import { killOnExit } from "../../bench/system/process/reaper.ts";
import type { NodeEvent } from "../../cluster/node-parts.ts";
import { createClientCredentials, type Identity } from "../../cluster/transport/grpc/access.ts";
import { AdminClient } from "../../cluster/transport/grpc/admin-client.ts";
import type { StatusResponse } from "../../cluster/transport/grpc/admin-service.ts";
import type { Connection } from "../../cluster/transport/grpc/connect.ts";
import { wallClockMs } from "../../engines/storage/machine.ts";
import type { CheckoutModules } from "./checkout.ts";
import { pollUntil } from "./waiting.ts";

export const GROUP_KEYSPACE = "data";
export const FOUNDERS = ["n1", "n2", "n3"] as const;
export const GROUP_NODES = [...FOUNDERS, "n4"] as const;
export type GroupNode = (typeof GROUP_NODES)[number];

/** A status costs the node CPU time, so it is requested rarely. */
const STATUS_INTERVAL_SECONDS = 0.25;
const LOG_LINES_SHOWN = 8;

export interface NodeGroupOptions {
  readonly dir: string;
  /** One port for each of `GROUP_NODES`. */
  readonly ports: readonly number[];
  /** The checkout of nodes and clients, unless they name another one. */
  readonly modules: CheckoutModules;
  /** Further settings of all nodes. */
  readonly settings?: object;
  readonly tls?: Readonly<Record<GroupNode | "client", Identity>>;
}

/** These options of one node process replace or extend those of the group. */
type StartOptions = Partial<Pick<NodeGroupOptions, "modules" | "settings">>;

export class NodeGroup {
  /** The events that the nodes have logged, in the order of their arrival. */
  readonly events: (NodeEvent & { readonly source: GroupNode })[] = [];
  readonly #options: NodeGroupOptions;
  readonly #running = new Map<GroupNode, { child: ChildProcess; admin: AdminClient }>();
  readonly #connections: Connection[] = [];
  /** Describes the first node that has ended by itself. */
  #crash: string | undefined;

  constructor(options: NodeGroupOptions) {
    this.#options = options;
    fs.mkdirSync(options.dir, { recursive: true });
  }

  getNodeDir(id: GroupNode): string {
    return path.join(this.#options.dir, id);
  }

  getStoreDir(id: GroupNode, part: "data" | "index"): string {
    return path.join(this.getNodeDir(id), "keyspaces", GROUP_KEYSPACE, part);
  }

  getAdmin(id: GroupNode): AdminClient {
    return this.#running.get(id)!.admin;
  }

  /** Resolves when the node serves. */
  async start(id: GroupNode, own: StartOptions = {}): Promise<void> {
    const { tls, modules } = { ...this.#options, ...own };
    const file = this.#writeSettings(id, { ...this.#options.settings, ...own.settings });
    const [program, ...args] = modules.buildNodeCommand(file, FOUNDERS.length);
    const child = spawn(program!, args, { env: createChildEnvironment(), stdio: "pipe" });
    killOnExit(child, "process");
    const credentials = tls && createClientCredentials(tls.client);
    const admin = new AdminClient(this.#getAddress(id), wallClockMs, credentials);
    this.#running.set(id, { child, admin });
    const log: string[] = [];
    createInterface(child.stderr).on("line", (line) => {
      if (line.startsWith("{") && line.endsWith("}")) {
        this.events.push({ ...JSON.parse(line), source: id });
      } else log.push(line);
    });
    child.once("close", (code, signal) => {
      if (this.#running.get(id)?.child !== child) return;
      this.#crash ??= [`${id} ended with ${code ?? signal}`, ...log.slice(-LOG_LINES_SHOWN)].join(
        "\n",
      );
    });
    await Promise.race([once(child.stdout, "data"), once(child, "close")]);
    this.#throwIfCrashed();
  }

  /** Starts the founders, and resolves when each has all its data and reaches the others. */
  async startFounders(own: Partial<Record<GroupNode, StartOptions>> = {}): Promise<void> {
    await Promise.all(FOUNDERS.map((id) => this.start(id, own[id])));
    await this.waitForStatus(({ lacking, unreached }) => lacking.length + unreached.length === 0);
  }

  /** Resolves when the process has ended, and all its events have arrived. */
  async stop(id: GroupNode, signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    const { child, admin } = this.#running.get(id)!;
    this.#running.delete(id);
    admin.close();
    if (child.kill(signal)) await once(child, "close");
  }

  /** Closes the clients, and stops all nodes. */
  async close(signal: "SIGTERM" | "SIGKILL"): Promise<void> {
    for (const connection of this.#connections.splice(0)) connection.close();
    await Promise.all([...this.#running.keys()].map((id) => this.stop(id, signal)));
  }

  async connect(modules = this.#options.modules): Promise<Connection> {
    const { tls } = this.#options;
    const addresses = FOUNDERS.map((id) => this.#getAddress(id)).join();
    const connection = await modules.connectCluster(addresses, tls && { tls: tls.client });
    this.#connections.push(connection);
    return connection;
  }

  /** Begins to add a running node to the ring. */
  async beginJoin(id: GroupNode): Promise<void> {
    await this.getAdmin("n1").change({ join: [{ id, dataCentre: "dc1", rack: id, capacity: 1 }] });
  }

  /** Resolves to whether the node is a member, and the ring stable, within the time limit. */
  waitForJoin(id: GroupNode, limitSeconds?: number): Promise<boolean> {
    const hasJoined = async (): Promise<boolean> => {
      const { step, members } = await this.getAdmin(id).status();
      return step === "stable" && members.some((member) => member.id === id);
    };
    return this.waitFor(hasJoined, limitSeconds, STATUS_INTERVAL_SECONDS);
  }

  /** Returns the number of keys that repairs and transfers have changed since the node started. */
  async countCopiedKeys(id: GroupNode): Promise<number> {
    return (await this.getAdmin(id).status()).activity!.antiEntropyRepairs;
  }

  /** Like `pollUntil`, but rejects if a node ends by itself. */
  waitFor(...[condition, ...times]: Parameters<typeof pollUntil>): Promise<boolean> {
    const check = (): boolean | Promise<boolean> => {
      this.#throwIfCrashed();
      return condition();
    };
    return pollUntil(check, ...times);
  }

  /** Resolves to whether the statuses of all running nodes met the condition within the limit. */
  waitForStatus(
    isMet: (status: StatusResponse) => boolean,
    limitSeconds?: number,
  ): Promise<boolean> {
    const areAllMet = async (): Promise<boolean> => {
      const statuses = [...this.#running.values()].map(({ admin }) => admin.status());
      return (await Promise.all(statuses)).every(isMet);
    };
    return this.waitFor(areAllMet, limitSeconds, STATUS_INTERVAL_SECONDS);
  }

  /** Resolves to whether, within the limit, no node has a hint to deliver or a comparison due. */
  waitUntilRepairsEnd(limitSeconds?: number): Promise<boolean> {
    return this.waitForStatus(({ pendingHints, activity }) => {
      return pendingHints === 0 && activity!.dueComparisons === 0;
    }, limitSeconds);
  }

  /**
   * Resolves when the node has every version that another replica has, which needs the indexes of
   * all replicas. The check repairs nothing. Rejects at the time limit.
   */
  async waitUntilCaughtUp(id: GroupNode, limitSeconds: number): Promise<void> {
    const request = { keyspace: GROUP_KEYSPACE, waits: true, skippedNodes: [] };
    const signal = AbortSignal.timeout(limitSeconds * 1000);
    try {
      await this.getAdmin(id).checkReplicas(request, signal);
    } catch (cause) {
      this.#throwIfCrashed();
      if (!signal.aborted) throw cause;
      throw new Error(`${id} has not caught up with the other replicas in ${limitSeconds} s`);
    }
  }

  #throwIfCrashed(): void {
    if (this.#crash !== undefined) throw new Error(this.#crash);
  }

  #getAddress(id: GroupNode): string {
    return `127.0.0.1:${this.#options.ports[GROUP_NODES.indexOf(id)]}`;
  }

  /** Returns the path of the file. */
  #writeSettings(id: GroupNode, settings: object): string {
    const { tls } = this.#options;
    const nodes = FOUNDERS.map((founder) => ({ id: founder, address: this.#getAddress(founder) }));
    const isFounder = nodes.some((node) => node.id === id);
    const config = {
      id,
      listen: this.#getAddress(id),
      dir: this.getNodeDir(id),
      keyspaces: [{ name: GROUP_KEYSPACE, replicas: { dc1: 3 }, durability: "os" }],
      ...(isFounder ? { nodes } : { seeds: nodes.map(({ address }) => address) }),
      tls: tls?.[id],
      ...settings,
    };
    const file = `${config.dir}.json`;
    fs.writeFileSync(file, JSON.stringify(config));
    return file;
  }
}
