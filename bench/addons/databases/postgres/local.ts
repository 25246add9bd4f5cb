// Runs PostgreSQL on this machine: a primary and streaming replicas. There is no automatic
// failover: a replica becomes the primary only through `promote`, as if an operator had promoted
// it.
//
// After a promotion, the other servers may have writes that the new primary is missing, so each of
// them is rebuilt from a new base backup. A server that is down, paused or partitioned is rebuilt
// when it returns. A partitioned old primary keeps accepting writes until then, and loses them.
//
// If there are replicas, a commit at `on`, `remote_write` or `remote_apply` always waits for one
// replica. A new primary without a replica blocks such commits until a replica connects.

import { randomBytes } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import type { Client } from "pg";
import { HOST } from "../../../faults/free-ports.ts";
import type { ServerLinkDeps } from "../../../faults/server-links.ts";
import { StoreError } from "../../../system/store-error.ts";
import { loadDriver } from "../driver.ts";
import {
  type LocalOptions,
  LocalServers,
  type ServerParts,
  startServers,
} from "../servers/local-servers.ts";
import type { ServerUser } from "../servers/server-processes.ts";

const POLL_INTERVAL_MS = 20;
/** The superuser of these servers. Its password is included in the address. */
const SUPERUSER = "ringbench";
/** Stored in the directory of the first server. */
const PASSWORD_FILE = "password";
/** A marker file in the directory of a server whose data has diverged from the primary's. */
const OUTDATED = "outdated";

/**
 * Returns a shell script that creates the data directory if it is missing, and then execs its
 * arguments (the server command). The directory is renamed into place atomically, so a startup that
 * was killed can be retried.
 */
const buildStartScript = (createCommand: string): string => {
  return `[ -d data ] || { rm -rf new && ${createCommand} && mv new data; } && exec "$@"`;
};
const AUTH_FLAGS = `-U ${SUPERUSER} -A scram-sha-256 --pwfile ${PASSWORD_FILE}`;
const PRIMARY_SCRIPT = buildStartScript(`initdb -D new ${AUTH_FLAGS} --locale C -E UTF8 --no-sync`);
const REPLICA_SCRIPT = buildStartScript(
  'pg_basebackup -D new -d "$PRIMARY" -S "$SLOT" -c fast --no-sync && touch new/standby.signal',
);

/**
 * Starts the primary, `postgres-1`, and its replicas. Rejects with the errors of `startServers`.
 */
export async function startLocalPostgres(
  dir: string,
  options: LocalOptions,
  linkDeps: ServerLinkDeps,
): Promise<LocalServers> {
  const binDir = findBinDir();
  const user = process.getuid?.() === 0 ? findUnprivilegedUser(dir, linkDeps) : undefined;
  const create = (parts: ServerParts) => new LocalPostgres(parts, { binDir, user });
  return startServers(dir, options, linkDeps, { kind: "postgres", hasPeerPorts: false, create });
}

interface PostgresConfig {
  /** The directory that contains the PostgreSQL binaries. */
  readonly binDir: string;
  readonly user: ServerUser | undefined;
}

class LocalPostgres extends LocalServers {
  readonly #config: PostgresConfig;
  readonly #password: string;
  #primary: string;
  /** Settles when the other servers have been rebuilt from a newly promoted primary. */
  #rebuilding: Promise<unknown> = Promise.resolve();

  constructor(parts: ServerParts, config: PostgresConfig) {
    super(parts);
    this.#config = config;
    const isPrimary = (name: string) =>
      this.#hasAnyFile(name, "data") && !this.#hasAnyFile(name, "data/standby.signal", OUTDATED);
    this.#primary = this.names.find(isPrimary) ?? this.names[0]!;
    const password = this.#getPath(this.names[0]!, PASSWORD_FILE);
    if (!fs.existsSync(password)) {
      fs.writeFileSync(password, randomBytes(16).toString("hex"), { mode: 0o600 });
    }
    this.#password = fs.readFileSync(password, "utf8");
    const { user } = config;
    if (user === undefined) return;
    const ownedPaths = [password, ...this.names.map((name) => this.#getPath(name))];
    for (const each of ownedPaths) fs.chownSync(each, user.uid, user.gid);
  }

  /** Lists the primary first. */
  get address(): string {
    return this.#formatAddress(
      this.#primary,
      ...this.names.filter((name) => name !== this.#primary),
    );
  }

  /** A server whose data is outdated stays down while the primary is unreachable. */
  async restart(name: string): Promise<void> {
    const { processes, ports, options } = this.parts;
    // SIGINT requests a fast shutdown, which does not wait for connected clients.
    await processes.stop(name, "SIGINT");
    const isPrimary = name === this.#primary;
    if (!isPrimary && (this.#hasAnyFile(name, OUTDATED) || !this.#hasAnyFile(name, "data"))) {
      if (!this.isReachable(this.#primary)) return;
      fs.rmSync(this.#getPath(name, "data"), { recursive: true, force: true });
      fs.rmSync(this.#getPath(name, OUTDATED), { force: true });
      await this.#createReplicationSlot(name);
    }
    const { binDir, user } = this.#config;
    const settings = {
      listen_addresses: HOST,
      port: ports.get(name),
      unix_socket_directories: "",
      cluster_name: name,
      fsync: options.durability === "group" || options.durability === "sync" ? "on" : "off",
      // A promoted replica keeps its readers' connections and must also accept the writers'.
      max_connections: 300,
      // By default, a replica waits five seconds before it reconnects to a lost primary.
      wal_retrieve_retry_interval: "100ms",
      synchronous_standby_names: this.names.length > 1 ? "ANY 1 (*)" : "",
      ...(isPrimary ? {} : await this.#getReplicationSettings(name)),
    };
    const args = Object.entries(settings).flatMap(([key, value]) => ["-c", `${key}=${value}`]);
    const script = isPrimary ? PRIMARY_SCRIPT : REPLICA_SCRIPT;
    await processes.start(name, {
      command: ["sh", "-c", script, "sh", "postgres", "-D", "data", ...args],
      env: {
        PATH: `${binDir}${path.delimiter}${process.env.PATH}`,
        PGPASSWORD: this.#password,
        PRIMARY: `${settings.primary_conninfo}`,
        SLOT: toSlotName(name),
      },
      ...(user && { user }),
      // The readiness check.
      answers: async (pid) => this.#isReady(name, pid),
    });
  }

  /**
   * Uses an immediate shutdown. As in a crash, nothing is flushed, but no processes or shared
   * memory are left behind.
   */
  override kill(name: string): Promise<void> {
    return this.parts.processes.stop(name, "SIGQUIT");
  }

  /** Also pauses the backend processes, because each connection is served by a separate process. */
  override async pause(name: string): Promise<void> {
    if (!this.isRunning(name) || this.parts.processes.isPaused(name)) return;
    // A server that is still starting up rejects the connection, and has no client backends.
    const client = await this.#connect(name).catch(() => undefined);
    // Once the postmaster is paused, no new backends are created.
    await super.pause(name);
    if (client === undefined) return;
    const { rows } = await client.query<{ pid: number }>("SELECT pid FROM pg_stat_activity");
    const pids = rows.map(({ pid }) => pid);
    await this.parts.processes.pauseChildren(name, pids);
    client.connection.stream.destroy();
  }

  override async resume(name: string): Promise<void> {
    await super.resume(name);
    await this.#rebuildOutdated();
  }

  override async heal(name: string): Promise<void> {
    await super.heal(name);
    await this.#rebuildOutdated();
  }

  async promote(name: string): Promise<void> {
    if (!this.isRunning(name) || this.parts.processes.isPaused(name)) {
      throw new StoreError("STORE_UNREACHABLE", `cannot promote ${name}: it is down or paused`);
    }
    if (name === this.#primary) return;
    await this.#query(name, "SELECT pg_promote()");
    this.#primary = name;
    const others = this.names.filter((other) => other !== name);
    for (const other of others) fs.writeFileSync(this.#getPath(other, OUTDATED), "");
    // Rebuild the other servers in the background; clients do not need to wait for them.
    void this.#rebuildOutdated();
  }

  async recover(): Promise<void> {
    for (const name of this.names) {
      await super.heal(name);
      await super.resume(name);
    }
    await this.#rebuildOutdated();
    const others = this.names.filter((name) => name !== this.#primary);
    await this.recoverServer(this.#primary);
    await Promise.all(others.map((name) => this.recoverServer(name)));
    const [targetLsn] = await this.#query(this.#primary, "SELECT pg_current_wal_lsn()::text");
    const areBothRunning = (name: string) => this.isRunning(name) && this.isRunning(this.#primary);
    for (const name of others) {
      while (areBothRunning(name) && !(await this.#hasCaughtUp(name, `${targetLsn}`))) {
        await this.parts.processes.sleep(POLL_INTERVAL_MS);
      }
    }
  }

  override async close(): Promise<void> {
    await Promise.all(this.names.map((name) => this.kill(name)));
    await super.close();
  }

  #getPath(name: string, file = ""): string {
    return path.join(this.parts.folder.path, name, file);
  }

  /** Returns whether any of the files exists in the server's directory. */
  #hasAnyFile(name: string, ...files: readonly string[]): boolean {
    return files.some((file) => fs.existsSync(this.#getPath(name, file)));
  }

  #formatAddress(...names: readonly string[]): string {
    const endpoints = names.map((name) => `${HOST}:${this.getPort(name)}`);
    return `postgres://${SUPERUSER}:${this.#password}@${endpoints.join()}/postgres`;
  }

  /**
   * Reads the status from the server's PID file instead of connecting, because another server may
   * be listening on the port.
   */
  #isReady(name: string, pid: number): boolean {
    if (!this.#hasAnyFile(name, "data/postmaster.pid")) return false;
    const lines = fs.readFileSync(this.#getPath(name, "data/postmaster.pid"), "utf8").split("\n");
    return lines[0] === `${pid}` && lines[7]?.trim() === "ready";
  }

  /** Returns the settings that connect a replica to the primary. */
  async #getReplicationSettings(name: string) {
    const port = await this.parts.links?.getLinkPort(name, this.#primary);
    const hostAndPort = `host=${HOST} port=${port ?? this.getPort(this.#primary)}`;
    return {
      primary_conninfo: `${hostAndPort} user=${SUPERUSER} sslmode=disable`,
      primary_slot_name: toSlotName(name),
    };
  }

  /**
   * Creates a replication slot, so that the primary retains the WAL that this replica has not yet
   * received.
   */
  async #createReplicationSlot(name: string): Promise<void> {
    const selectSlot = `SELECT FROM pg_replication_slots WHERE slot_name = '${toSlotName(name)}'`;
    const createCommand = `SELECT pg_create_physical_replication_slot('${toSlotName(name)}', true)`;
    await this.#query(this.#primary, `${createCommand} WHERE NOT EXISTS (${selectSlot})`);
  }

  /**
   * Rebuilds every reachable server with outdated data from the primary. Never rejects: `recover`
   * restarts any server that has exited.
   */
  #rebuildOutdated(): Promise<unknown> {
    this.#rebuilding = this.#rebuilding.then(() => {
      const canRebuild = (name: string) =>
        this.#hasAnyFile(name, OUTDATED) && this.isReachable(name);
      const outdated = this.isReachable(this.#primary) ? this.names.filter(canRebuild) : [];
      return Promise.allSettled(outdated.map((name) => this.restart(name)));
    });
    return this.#rebuilding;
  }

  /**
   * Returns whether a replica is streaming from the primary and has replayed the WAL up to the
   * given LSN.
   */
  async #hasCaughtUp(name: string, targetLsn: string): Promise<boolean> {
    const streams = `SELECT count(*) FROM pg_stat_replication
      WHERE application_name = '${name}' AND state = 'streaming'`;
    if ((await this.#query(this.#primary, streams))[0] !== "1") return false;
    return (
      (await this.#query(name, `SELECT pg_last_wal_replay_lsn() >= '${targetLsn}'`))[0] === true
    );
  }

  /** Runs a query and resolves to the first row. Rejects if the server does not respond. */
  async #query(name: string, query: string): Promise<readonly unknown[]> {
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
    const client = new driver.Client({ connectionString: this.#formatAddress(name), ssl: false });
    client.on("error", () => {});
    await client.connect();
    return client;
  }
}

/** Replication slot names cannot contain "-". */
function toSlotName(name: string): string {
  return name.replaceAll("-", "_");
}

/**
 * Returns the directory of the PostgreSQL binaries, or throws STORE_PROGRAM. Debian installs them
 * in one directory per version, which is not on the PATH.
 */
function findBinDir(): string {
  const versions = fs.globSync("/usr/lib/postgresql/*/bin");
  versions.sort((a, b) => b.localeCompare(a, "en", { numeric: true }));
  const folders = [...(process.env.PATH ?? "").split(path.delimiter), ...versions];
  const found = folders.find((folder) => {
    return ["initdb", "postgres"].every((name) => fs.existsSync(path.join(folder, name)));
  });
  if (found !== undefined) return found;
  const advice = "install it, or add the directory that contains initdb to PATH";
  throw new StoreError("STORE_PROGRAM", `cannot find PostgreSQL on this machine; ${advice}`);
}

/**
 * Returns the user to run the servers as when this process is root, because PostgreSQL refuses to
 * run as root. Throws STORE_PROGRAM if there is no postgres user, or if that user cannot access the
 * directory.
 */
function findUnprivilegedUser(dir: string, { warn }: ServerLinkDeps): ServerUser {
  const refusal = "PostgreSQL refuses to run as root";
  const users = fs.readFileSync("/etc/passwd", "utf8");
  const [, name, uid, gid] = /^(_?postgres):[^:]*:(\d+):(\d+):/m.exec(users) ?? [];
  if (name === undefined) {
    const advice = "run ringbench as another user, or create the user (useradd --system postgres)";
    throw new StoreError(
      "STORE_PROGRAM",
      `${refusal}, and the user postgres does not exist; ${advice}`,
    );
  }
  const user = { uid: Number(uid), gid: Number(gid) };
  for (
    let ancestor = path.resolve(dir);
    ancestor !== path.dirname(ancestor);
    ancestor = path.dirname(ancestor)
  ) {
    const found = fs.statSync(ancestor, { throwIfNoEntry: false });
    if (found === undefined || found.uid === user.uid || (found.mode & 0o001) !== 0) continue;
    const advice = "use a different directory, or grant access (chmod o+x)";
    const problem = `${refusal}, and the user ${name} cannot traverse ${ancestor}`;
    throw new StoreError("STORE_PROGRAM", `${problem}; ${advice}`);
  }
  warn?.(`running as root, so the PostgreSQL servers are started as the user ${name}`);
  return user;
}
