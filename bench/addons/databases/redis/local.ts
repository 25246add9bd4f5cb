// Runs Redis on this machine: a primary and its replicas. There is no automatic failover: a replica
// becomes the primary only through `promote`, as if an operator had promoted it.
//
// A server that is down, paused or partitioned cannot be reconfigured, so it is pointed at the new
// primary when it returns. A partitioned old primary keeps accepting writes until then, and loses
// them.

import net from "node:net";
import type { Durability } from "../../../../engines/engine.ts";
import { HOST } from "../../../faults/free-ports.ts";
import type { ServerLinkDeps } from "../../../faults/server-links.ts";
import { StoreError } from "../../../system/store-error.ts";
import {
  type LocalOptions,
  LocalServers,
  type ServerParts,
  startServers,
} from "../servers/local-servers.ts";
import { parseRedisInfo } from "./log.ts";

const POLL_INTERVAL_MS = 20;

const SYNCED_LOG_ARGS = ["--appendonly", "yes", "--appendfsync", "always"];
export const REDIS_PERSISTENCE_ARGS: Readonly<Record<Durability, readonly string[]>> = {
  memory: ["--appendonly", "no"],
  // Not `everysec`, with which Redis may reply before it has passed the write to the operating
  // system.
  os: ["--appendonly", "yes", "--appendfsync", "no"],
  group: SYNCED_LOG_ARGS,
  // Redis has no sync per write: even `appendfsync always` syncs once for all writes of an
  // event-loop iteration.
  sync: SYNCED_LOG_ARGS,
};

/** Starts `redis-1`, the primary, and its replicas. Rejects with the errors of `startServers`. */
export function startLocalRedis(dir: string, options: LocalOptions, linkDeps: ServerLinkDeps) {
  const create = (parts: ServerParts) => new LocalRedis(parts);
  return startServers(dir, options, linkDeps, { kind: "redis", hasPeerPorts: false, create });
}

class LocalRedis extends LocalServers {
  #primary = this.names[0]!;

  get address(): string {
    return `redis://${HOST}:${this.getPort(this.#primary)}`;
  }

  async restart(name: string): Promise<void> {
    const { processes, options } = this.parts;
    await processes.stop(name);
    const role =
      name === this.#primary ? [] : ["--replicaof", await this.#getPrimaryEndpoint(name)];
    const settings = [...REDIS_PERSISTENCE_ARGS[options.durability], ...role];
    await processes.start(name, createRedisStartOptions(this.getPort(name), settings));
  }

  override async resume(name: string): Promise<void> {
    await super.resume(name);
    await this.#attachToPrimary(name);
  }

  override async heal(name: string): Promise<void> {
    await super.heal(name);
    await this.#attachToPrimary(name);
  }

  async promote(name: string): Promise<void> {
    if (!this.isRunning(name) || this.parts.processes.isPaused(name)) {
      throw new StoreError("STORE_UNREACHABLE", `cannot promote ${name}: it is down or paused`);
    }
    this.#primary = name;
    await sendRedisCommand(this.getPort(name), "REPLICAOF NO ONE");
    await Promise.all(this.names.map((other) => this.#attachToPrimary(other)));
  }

  async recover(): Promise<void> {
    // Recover the primary first, because a replica that cannot reach it waits before retrying.
    const others = this.names.filter((name) => name !== this.#primary);
    await this.recoverServer(this.#primary);
    await Promise.all(others.map((name) => this.recoverServer(name)));
    const targetOffset = Number(
      (await fetchInfo(this.getPort(this.#primary))).get("master_repl_offset"),
    );
    const areBothRunning = (name: string) => this.isRunning(name) && this.isRunning(this.#primary);
    for (const name of others) {
      while (areBothRunning(name) && !(await this.#hasCaughtUp(name, targetOffset))) {
        await this.parts.processes.sleep(POLL_INTERVAL_MS);
      }
    }
  }

  /**
   * Returns whether a replica is connected to the primary and has replicated up to the given
   * offset.
   */
  async #hasCaughtUp(name: string, targetOffset: number): Promise<boolean> {
    const port = this.getPort(name);
    const replicaInfo = await fetchInfo(port);
    if (replicaInfo.get("master_link_status") !== "up") return false;
    if (!(Number(replicaInfo.get("slave_repl_offset")) >= targetOffset)) return false;
    const primaryValues = [...(await fetchInfo(this.getPort(this.#primary))).values()];
    return primaryValues.some((value) => value.includes(`port=${port},state=online`));
  }

  /** Returns the host and port at which a replica reaches the primary. */
  async #getPrimaryEndpoint(name: string): Promise<string> {
    const port = await this.parts.links?.getLinkPort(name, this.#primary);
    return `${HOST} ${port ?? this.getPort(this.#primary)}`;
  }

  /** Makes a server replicate from the current primary, if the server is reachable. */
  async #attachToPrimary(name: string): Promise<void> {
    if (name === this.#primary || !this.isReachable(name)) return;
    await sendRedisCommand(this.getPort(name), `REPLICAOF ${await this.#getPrimaryEndpoint(name)}`);
  }
}

/** Returns the command and the readiness check for a server that runs in its own directory. */
export function createRedisStartOptions(port: number, settings: readonly string[], host = HOST) {
  const listenArgs = ["--bind", host, "--port", `${port}`, "--dir", "."];
  // By default, the primary delays a full sync by five seconds in case more replicas request one.
  const replicationArgs = ["--save", "", "--repl-diskless-sync-delay", "0"];
  return {
    command: ["redis-server", ...listenArgs, ...replicationArgs, ...settings],
    // Check the process ID, because another server may be listening on the port.
    answers: async (pid: number) => {
      const fields = parseRedisInfo(await sendRedisCommand(port, "INFO", host));
      return fields.get("process_id") === `${pid}` && fields.get("loading") === "0";
    },
  };
}

/** Returns the server's INFO fields, or an empty map if it does not respond. */
async function fetchInfo(port: number): Promise<ReadonlyMap<string, string>> {
  return parseRedisInfo(await sendRedisCommand(port, "INFO"));
}

/** Sends one or more commands and resolves to the raw reply, or to "" if there is no reply. */
export function sendRedisCommand(port: number, command: string, host = HOST): Promise<string> {
  return new Promise((resolve) => {
    let reply = "";
    const socket = net.connect(port, host);
    socket.setEncoding("utf8");
    socket.on("data", (text) => {
      reply += text;
    });
    socket.on("error", () => {});
    socket.on("close", () => resolve(reply));
    // QUIT makes the server close the connection after it has replied.
    socket.write(`${command}\r\nQUIT\r\n`);
  });
}
