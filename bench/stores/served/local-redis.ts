// Runs Redis on this machine: a primary and its replicas. There is no automatic failover: a replica
// becomes the primary only through `promote`, as if an operator had promoted it.
//
// A server that is down, paused or partitioned cannot be reconfigured, so it is pointed at the new
// primary when it returns. A partitioned old primary keeps accepting writes until then, and loses
// them.

import net from "node:net";
import type { Durability } from "../../../engines/engine.ts";
import { HOST } from "../../faults/free-ports.ts";
import type { LinkWorld } from "../../faults/server-links.ts";
import { StoreError } from "../../system/store-error.ts";
import {
  type LocalOptions,
  type LocalServers,
  ServerGroup,
  startServers,
} from "./local-servers.ts";

const ASK_EVERY_MS = 20;

export const REDIS_LOGS: Readonly<Record<Exclude<Durability, "sync">, readonly string[]>> = {
  memory: ["--appendonly", "no"],
  // Not `everysec`, with which Redis may reply before it has passed the write to the operating
  // system.
  os: ["--appendonly", "yes", "--appendfsync", "no"],
  group: ["--appendonly", "yes", "--appendfsync", "always"],
};

interface LocalRedisOptions extends LocalOptions {
  readonly replicas: number;
  /** The durability of an acknowledged write on each server. Default: `os`. */
  readonly durability?: keyof typeof REDIS_LOGS;
}

/** Starts `redis-1`, the primary, and its replicas. Rejects with the errors of `startServers`. */
export function startLocalRedis(
  dir: string,
  { replicas, durability = "os", ...options }: LocalRedisOptions,
  world: LinkWorld,
): Promise<LocalServers> {
  const names = Array.from({ length: 1 + replicas }, (_, i) => `redis-${i + 1}`);
  return startServers(dir, { ...options, names, hasPeerPorts: false }, world, (parts) => {
    return new LocalRedis(parts, REDIS_LOGS[durability]);
  });
}

class LocalRedis extends ServerGroup {
  readonly #log: readonly string[];
  #primary: string;

  constructor(parts: ConstructorParameters<typeof ServerGroup>[0], log: readonly string[]) {
    super(parts);
    this.#log = log;
    this.#primary = this.names[0]!;
  }

  get address(): string {
    return `redis://${HOST}:${this.#portOf(this.#primary)}`;
  }

  async restart(name: string): Promise<void> {
    const { processes } = this.parts;
    await processes.stop(name);
    const role = name === this.#primary ? [] : ["--replicaof", await this.#primaryFor(name)];
    await processes.start(name, redisStart(this.#portOf(name), [...this.#log, ...role]));
  }

  override async goOn(name: string): Promise<void> {
    await super.goOn(name);
    await this.#tellRole(name);
  }

  override async heal(name: string): Promise<void> {
    await super.heal(name);
    await this.#tellRole(name);
  }

  async promote(name: string): Promise<void> {
    if (!this.isRunning(name) || this.parts.processes.isPaused(name)) {
      throw new StoreError("STORE_UNREACHABLE", `cannot promote ${name}: it is down or paused`);
    }
    this.#primary = name;
    await askRedis(this.#portOf(name), "REPLICAOF NO ONE");
    await Promise.all(this.names.map((other) => this.#tellRole(other)));
  }

  async recover(): Promise<void> {
    // Recover the primary first, because a replica that cannot reach it waits before retrying.
    const others = this.names.filter((name) => name !== this.#primary);
    await this.bringBack(this.#primary);
    await Promise.all(others.map((name) => this.bringBack(name)));
    const written = Number((await factsOf(this.#portOf(this.#primary))).get("master_repl_offset"));
    const bothRun = (name: string) => this.isRunning(name) && this.isRunning(this.#primary);
    for (const name of others) {
      while (bothRun(name) && !(await this.#hasAll(name, written))) {
        await this.parts.processes.sleep(ASK_EVERY_MS);
      }
    }
  }

  #portOf(name: string): number {
    return this.parts.ports.get(name)!;
  }

  /**
   * Returns whether a replica is connected to the primary and has replicated up to the given
   * offset.
   */
  async #hasAll(name: string, written: number): Promise<boolean> {
    const port = this.#portOf(name);
    const own = await factsOf(port);
    if (own.get("master_link_status") !== "up") return false;
    if (!(Number(own.get("slave_repl_offset")) >= written)) return false;
    const known = [...(await factsOf(this.#portOf(this.#primary))).values()];
    return known.some((fact) => fact.includes(`port=${port},state=online`));
  }

  /** Returns the host and port at which a replica reaches the primary. */
  async #primaryFor(name: string): Promise<string> {
    const port = await this.parts.links?.portFor(name, this.#primary);
    return `${HOST} ${port ?? this.#portOf(this.#primary)}`;
  }

  /** Makes a server replicate from the current primary, if the server is reachable. */
  async #tellRole(name: string): Promise<void> {
    if (name === this.#primary || !this.isInReach(name)) return;
    await askRedis(this.#portOf(name), `REPLICAOF ${await this.#primaryFor(name)}`);
  }
}

/** Returns the command and the readiness check for a server that runs in its own directory. */
export function redisStart(port: number, settings: readonly string[], host = HOST) {
  const place = ["--bind", host, "--port", `${port}`, "--dir", "."];
  // By default, the primary delays a full sync by five seconds in case more replicas request one.
  const copies = ["--save", "", "--repl-diskless-sync-delay", "0"];
  return {
    command: ["redis-server", ...place, ...copies, ...settings],
    // Check the process ID, because another server may be listening on the port.
    answers: async (pid: number) => {
      const facts = factsIn(await askRedis(port, "INFO", host));
      return facts.get("process_id") === `${pid}` && facts.get("loading") === "0";
    },
  };
}

/** Returns the server's INFO fields, or an empty map if it does not respond. */
async function factsOf(port: number): Promise<ReadonlyMap<string, string>> {
  return factsIn(await askRedis(port, "INFO"));
}

/** Parses a reply to INFO into its fields. */
export function factsIn(answer: string): ReadonlyMap<string, string> {
  const facts = answer.matchAll(/^(\w+):(.*)\r$/gm);
  return new Map([...facts].map(([, name, value]) => [name!, value!]));
}

/** Sends one or more commands and resolves to the raw reply, or to "" if there is no reply. */
export function askRedis(port: number, command: string, host = HOST): Promise<string> {
  return new Promise((resolve) => {
    let answer = "";
    const socket = net.connect(port, host);
    socket.setEncoding("utf8");
    socket.on("data", (text) => {
      answer += text;
    });
    socket.on("error", () => {});
    socket.on("close", () => resolve(answer));
    // QUIT makes the server close the connection after it has replied.
    socket.write(`${command}\r\nQUIT\r\n`);
  });
}
