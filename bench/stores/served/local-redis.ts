// Redis on this machine: a primary, and replicas that follow it. Nothing watches them, so that a
// replica takes over only when `promote` says so, as an operator would.
//
// A server that is down, paused or cut off cannot be told whom to follow. It learns of its new
// primary when it is back; a primary that was cut off takes writes until then, and loses them.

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
  // With everysec it may answer before it has handed over what it writes.
  os: ["--appendonly", "yes", "--appendfsync", "no"],
  group: ["--appendonly", "yes", "--appendfsync", "always"],
};

interface LocalRedisOptions extends LocalOptions {
  readonly replicas: number;
  /** What an acknowledged write survives on each server; the default is `os`. */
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
      throw new StoreError("STORE_UNREACHABLE", `${name} is down or paused, and cannot take over`);
    }
    this.#primary = name;
    await askRedis(this.#portOf(name), "REPLICAOF NO ONE");
    await Promise.all(this.names.map((other) => this.#tellRole(other)));
  }

  async recover(): Promise<void> {
    // The primary first, since replicas that do not find it wait before they try again.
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

  /** Whether a replica follows the primary, and has all that was written up to this offset. */
  async #hasAll(name: string, written: number): Promise<boolean> {
    const port = this.#portOf(name);
    const own = await factsOf(port);
    if (own.get("master_link_status") !== "up") return false;
    if (!(Number(own.get("slave_repl_offset")) >= written)) return false;
    const known = [...(await factsOf(this.#portOf(this.#primary))).values()];
    return known.some((fact) => fact.includes(`port=${port},state=online`));
  }

  /** The host and port at which a replica reaches the primary. */
  async #primaryFor(name: string): Promise<string> {
    const port = await this.parts.links?.portFor(name, this.#primary);
    return `${HOST} ${port ?? this.#portOf(this.#primary)}`;
  }

  /** Tells a server whom it follows, if it can be told. */
  async #tellRole(name: string): Promise<void> {
    if (name === this.#primary || !this.isInReach(name)) return;
    await askRedis(this.#portOf(name), `REPLICAOF ${await this.#primaryFor(name)}`);
  }
}

/** How a server is started in its own folder. */
export function redisStart(port: number, settings: readonly string[], host = HOST) {
  const place = ["--bind", host, "--port", `${port}`, "--dir", "."];
  // Else a replica waits five seconds for others that may want the same copy.
  const copies = ["--save", "", "--repl-diskless-sync-delay", "0"];
  return {
    command: ["redis-server", ...place, ...copies, ...settings],
    // Another server may have taken the port.
    answers: async (pid: number) => {
      const facts = factsIn(await askRedis(port, "INFO", host));
      return facts.get("process_id") === `${pid}` && facts.get("loading") === "0";
    },
  };
}

/** What the server says of itself; empty when it does not answer. */
async function factsOf(port: number): Promise<ReadonlyMap<string, string>> {
  return factsIn(await askRedis(port, "INFO"));
}

/** The facts in an answer to INFO. */
export function factsIn(answer: string): ReadonlyMap<string, string> {
  const facts = answer.matchAll(/^(\w+):(.*)\r$/gm);
  return new Map([...facts].map(([, name, value]) => [name!, value!]));
}

/** Sends one command or more, and resolves with the answer as it is; with "" when there is none. */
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
    // The server closes the connection after its answer.
    socket.write(`${command}\r\nQUIT\r\n`);
  });
}
