// PostgreSQL on this machine: a primary, and replicas that get its log as a stream. Nothing watches
// them, so that a replica takes over only when `promote` says so, as an operator would.
//
// The others may then have writes that the new primary lacks. So each gets a new copy of all data.
// A server that is down, paused or cut off gets it when it is back; a primary that was cut off
// takes writes until then, and loses them.
//
// With replicas, a commit at `on`, `remote_write` and `remote_apply` waits for one of them, always:
// a new primary without a replica keeps such commits waiting until it has one again.

import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import type { Client } from "pg";
import type { Durability } from "../../../engines/engine.ts";
import { HOST } from "../../faults/free-ports.ts";
import type { LinkWorld } from "../../faults/server-links.ts";
import { StoreError } from "../../system/store-error.ts";
import { loadDriver } from "./driver.ts";
import {
  type LocalOptions,
  type LocalServers,
  ServerGroup,
  startServers,
} from "./local-servers.ts";
import type { ServerUser } from "./server-processes.ts";

const ASK_EVERY_MS = 20;
/** The administrator of these servers, whose password is in the address. */
const NAME = "ringbench";
/** In the folder of the first server. */
const PASSWORD_FILE = "password";
/** In the folder of a server whose data has another history than that of the primary. */
const OUTDATED = "outdated";

/**
 * The data appears as a whole, so that a start that was killed can be done again. The arguments are
 * the server, which the shell becomes.
 */
const serveWith = (make: string): string => {
  return `[ -d data ] || { rm -rf new && ${make} && mv new data; } && exec "$@"`;
};
const LOGIN = `-U ${NAME} -A scram-sha-256 --pwfile ${PASSWORD_FILE}`;
const NEW = serveWith(`initdb -D new ${LOGIN} --locale C -E UTF8 --no-sync`);
const COPY = serveWith(
  'pg_basebackup -D new -d "$PRIMARY" -S "$SLOT" -c fast --no-sync && touch new/standby.signal',
);

interface LocalPostgresOptions extends LocalOptions {
  readonly replicas: number;
  /** What an acknowledged write survives on each server: with `os` no log is synced. */
  readonly durability: Durability;
}

/** Starts `postgres-1`, the primary, and replicas. Rejects with the errors of `startServers`. */
export async function startLocalPostgres(
  dir: string,
  { replicas, durability, ...options }: LocalPostgresOptions,
  world: LinkWorld,
): Promise<LocalServers> {
  const names = Array.from({ length: 1 + replicas }, (_, i) => `postgres-${i + 1}`);
  const programs = programsFolder();
  const user = process.getuid?.() === 0 ? otherUser(dir, world) : undefined;
  const syncs = durability === "group" || durability === "sync";
  return startServers(dir, { ...options, names, hasPeerPorts: false }, world, (parts) => {
    return new LocalPostgres(parts, { programs, user, syncs });
  });
}

interface PostgresWays {
  /** The folder of its programs. */
  readonly programs: string;
  readonly user: ServerUser | undefined;
  readonly syncs: boolean;
}

class LocalPostgres extends ServerGroup {
  readonly #ways: PostgresWays;
  readonly #password: string;
  #primary: string;
  /** The others get the data of a new primary. */
  #following: Promise<unknown> = Promise.resolve();

  constructor(parts: ConstructorParameters<typeof ServerGroup>[0], ways: PostgresWays) {
    super(parts);
    this.#ways = ways;
    const isPrimary = (name: string) =>
      this.#has(name, "data") && !this.#has(name, "data/standby.signal", OUTDATED);
    this.#primary = this.names.find(isPrimary) ?? this.names[0]!;
    const password = this.#pathOf(this.names[0]!, PASSWORD_FILE);
    if (!fs.existsSync(password)) {
      fs.writeFileSync(password, randomBytes(16).toString("hex"), { mode: 0o600 });
    }
    this.#password = fs.readFileSync(password, "utf8");
    const { user } = ways;
    if (user === undefined) return;
    const own = [password, ...this.names.map((name) => this.#pathOf(name))];
    for (const each of own) fs.chownSync(each, user.uid, user.gid);
  }

  /** The primary comes first. */
  get address(): string {
    return this.#addressOf(this.#primary, ...this.names.filter((name) => name !== this.#primary));
  }

  /** A server whose data is outdated stays down while the primary is out of reach. */
  async restart(name: string): Promise<void> {
    const { processes, ports } = this.parts;
    // Clients that stay connected do not keep it.
    await processes.stop(name, "SIGINT");
    const isPrimary = name === this.#primary;
    if (!isPrimary && (this.#has(name, OUTDATED) || !this.#has(name, "data"))) {
      if (!this.isInReach(this.#primary)) return;
      fs.rmSync(this.#pathOf(name, "data"), { recursive: true, force: true });
      fs.rmSync(this.#pathOf(name, OUTDATED), { force: true });
      await this.#keepLogFor(name);
    }
    const { programs, user, syncs } = this.#ways;
    const settings = {
      listen_addresses: HOST,
      port: ports.get(name),
      unix_socket_directories: "",
      cluster_name: name,
      fsync: syncs ? "on" : "off",
      // Those who read from a replica are still there when it takes over, and the writers come.
      max_connections: 300,
      // Else a replica waits for five seconds before it looks for a lost primary again.
      wal_retrieve_retry_interval: "100ms",
      synchronous_standby_names: this.names.length > 1 ? "ANY 1 (*)" : "",
      ...(isPrimary ? {} : await this.#sourceFor(name)),
    };
    const words = Object.entries(settings).flatMap(([key, value]) => ["-c", `${key}=${value}`]);
    await processes.start(name, {
      command: ["sh", "-c", isPrimary ? NEW : COPY, "sh", "postgres", "-D", "data", ...words],
      env: {
        PATH: `${programs}${path.delimiter}${process.env.PATH}`,
        PGPASSWORD: this.#password,
        PRIMARY: `${settings.primary_conninfo}`,
        SLOT: slotOf(name),
      },
      ...(user && { user }),
      answers: async (pid) => this.#isReady(name, pid),
    });
  }

  /** As after a crash, nothing is written out; but no process and no shared memory stays. */
  override kill(name: string): Promise<void> {
    return this.parts.processes.stop(name, "SIGQUIT");
  }

  /** Each connection has a process of its own. */
  override async pause(name: string): Promise<void> {
    if (!this.isRunning(name) || this.parts.processes.isPaused(name)) return;
    // While it starts, it has none.
    const client = await this.#connect(name).catch(() => undefined);
    // From here on there are no new ones.
    await super.pause(name);
    if (client === undefined) return;
    const { rows } = await client.query<{ pid: number }>("SELECT pid FROM pg_stat_activity");
    const pids = rows.map(({ pid }) => pid);
    await this.parts.processes.pauseOthers(name, pids);
    client.connection.stream.destroy();
  }

  override async goOn(name: string): Promise<void> {
    await super.goOn(name);
    await this.#followPrimary();
  }

  override async heal(name: string): Promise<void> {
    await super.heal(name);
    await this.#followPrimary();
  }

  async promote(name: string): Promise<void> {
    if (!this.isRunning(name) || this.parts.processes.isPaused(name)) {
      throw new StoreError("STORE_UNREACHABLE", `${name} is down or paused, and cannot take over`);
    }
    if (name === this.#primary) return;
    await this.#ask(name, "SELECT pg_promote()");
    this.#primary = name;
    const others = this.names.filter((other) => other !== name);
    for (const other of others) fs.writeFileSync(this.#pathOf(other, OUTDATED), "");
    // Clients need not wait for it.
    void this.#followPrimary();
  }

  async recover(): Promise<void> {
    for (const name of this.names) {
      await super.heal(name);
      await super.goOn(name);
    }
    await this.#followPrimary();
    const others = this.names.filter((name) => name !== this.#primary);
    await this.bringBack(this.#primary);
    await Promise.all(others.map((name) => this.bringBack(name)));
    const [written] = await this.#ask(this.#primary, "SELECT pg_current_wal_lsn()::text");
    const bothRun = (name: string) => this.isRunning(name) && this.isRunning(this.#primary);
    for (const name of others) {
      while (bothRun(name) && !(await this.#hasAll(name, `${written}`))) {
        await this.parts.processes.sleep(ASK_EVERY_MS);
      }
    }
  }

  override async close(): Promise<void> {
    await Promise.all(this.names.map((name) => this.kill(name)));
    await super.close();
  }

  #pathOf(name: string, file = ""): string {
    return path.join(this.parts.folder.path, name, file);
  }

  /** Whether any of the files is there. */
  #has(name: string, ...files: readonly string[]): boolean {
    return files.some((file) => fs.existsSync(this.#pathOf(name, file)));
  }

  #addressOf(...names: readonly string[]): string {
    const places = names.map((name) => `${HOST}:${this.parts.ports.get(name)}`);
    return `postgres://${NAME}:${this.#password}@${places.join()}/postgres`;
  }

  /** As the server says in its own file. Another one may have taken the port. */
  #isReady(name: string, pid: number): boolean {
    if (!this.#has(name, "data/postmaster.pid")) return false;
    const lines = fs.readFileSync(this.#pathOf(name, "data/postmaster.pid"), "utf8").split("\n");
    return lines[0] === `${pid}` && lines[7]?.trim() === "ready";
  }

  /** Where a replica gets its data. */
  async #sourceFor(name: string) {
    const port = await this.parts.links?.portFor(name, this.#primary);
    const place = `host=${HOST} port=${port ?? this.parts.ports.get(this.#primary)}`;
    return {
      primary_conninfo: `${place} user=${NAME} sslmode=disable`,
      primary_slot_name: slotOf(name),
    };
  }

  /** Lets the primary keep what this replica has not got yet. */
  async #keepLogFor(name: string): Promise<void> {
    const isThere = `SELECT FROM pg_replication_slots WHERE slot_name = '${slotOf(name)}'`;
    const make = `SELECT pg_create_physical_replication_slot('${slotOf(name)}', true)`;
    await this.#ask(this.#primary, `${make} WHERE NOT EXISTS (${isThere})`);
  }

  /**
   * Lets servers with outdated data start again from that of the primary, as far as they can be
   * told. Never rejects: `recover` starts again what has ended.
   */
  #followPrimary(): Promise<unknown> {
    this.#following = this.#following.then(() => {
      const canTell = (name: string) => this.#has(name, OUTDATED) && this.isInReach(name);
      const told = this.isInReach(this.#primary) ? this.names.filter(canTell) : [];
      return Promise.allSettled(told.map((name) => this.restart(name)));
    });
    return this.#following;
  }

  /** Whether a replica follows the primary, and shows all that was written up to this place. */
  async #hasAll(name: string, written: string): Promise<boolean> {
    const streams = `SELECT count(*) FROM pg_stat_replication
      WHERE application_name = '${name}' AND state = 'streaming'`;
    if ((await this.#ask(this.#primary, streams))[0] !== "1") return false;
    return (await this.#ask(name, `SELECT pg_last_wal_replay_lsn() >= '${written}'`))[0] === true;
  }

  /** Resolves with the first row. Rejects when the server does not answer. */
  async #ask(name: string, query: string): Promise<readonly unknown[]> {
    const client = await this.#connect(name);
    try {
      const { rows } = await client.query<unknown[]>({ text: query, rowMode: "array" });
      return rows[0] ?? [];
    } finally {
      await client.end();
    }
  }

  async #connect(name: string): Promise<Client> {
    const driver = await loadDriver("pg", async () => (await import("pg")).default);
    const client = new driver.Client({ connectionString: this.#addressOf(name), ssl: false });
    client.on("error", () => {});
    await client.connect();
    return client;
  }
}

/** Names of slots have no "-". */
function slotOf(name: string): string {
  return name.replaceAll("-", "_");
}

/** Throws STORE_PROGRAM. Debian keeps them in a folder for each version, and not on the PATH. */
function programsFolder(): string {
  const versions = fs.globSync("/usr/lib/postgresql/*/bin");
  versions.sort((a, b) => b.localeCompare(a, "en", { numeric: true }));
  const folders = [...(process.env.PATH ?? "").split(path.delimiter), ...versions];
  const found = folders.find((folder) => {
    return ["initdb", "postgres"].every((name) => fs.existsSync(path.join(folder, name)));
  });
  if (found !== undefined) return found;
  const cure = "install it, or put the folder of its initdb on the PATH";
  throw new StoreError("STORE_PROGRAM", `PostgreSQL is not on this machine: ${cure}`);
}

/**
 * Who runs the servers when we are root, whom PostgreSQL refuses. Throws STORE_PROGRAM if there is
 * nobody, or if he cannot reach the folder.
 */
function otherUser(dir: string, { warn }: LinkWorld): ServerUser {
  const refusal = "PostgreSQL refuses to run as root";
  const users = fs.readFileSync("/etc/passwd", "utf8");
  const [, name, uid, gid] = /^(_?postgres):[^:]*:(\d+):(\d+):/m.exec(users) ?? [];
  if (name === undefined) {
    const cure = "run ringbench as another user, or add one (useradd --system postgres)";
    throw new StoreError("STORE_PROGRAM", `${refusal}, and there is no user postgres: ${cure}`);
  }
  const user = { uid: Number(uid), gid: Number(gid) };
  for (let each = path.resolve(dir); each !== path.dirname(each); each = path.dirname(each)) {
    const found = fs.statSync(each, { throwIfNoEntry: false });
    if (found === undefined || found.uid === user.uid || (found.mode & 0o001) !== 0) continue;
    const cure = "take a folder elsewhere, or let him pass (chmod o+x)";
    const what = `${refusal}, and the user ${name} cannot go through ${each}`;
    throw new StoreError("STORE_PROGRAM", `${what}: ${cure}`);
  }
  warn?.(`as root, it starts the servers of PostgreSQL as the user ${name}`);
  return user;
}
