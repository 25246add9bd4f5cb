// Connections to the servers of PostgreSQL that an address names: to the primary, or to replicas.
//
// Only the servers themselves know who is the primary. They are asked in turn, once for all
// connections that look for it, and again when it is gone. So clients find who takes over.

import type { Client } from "pg";
import { wallClockMs } from "../../../engines/storage/machine.ts";
import { StoreError, type StoreErrorCode } from "../../system/store-error.ts";
import { loginOf } from "./login.ts";
import { MEMBERS } from "./served-store.ts";

const PORT = 5432;
const CONNECT_MS_MAX = 5000;
/** A commit may wait for a standby that is away, without an end. */
const ANSWER_MS_MAX = 10_000;
/** For so long, nobody looks for a primary again that was not there. */
const SEARCH_EVERY_MS = 50;

interface Server {
  /** HOST:PORT */
  readonly place: string;
  readonly newClient: () => Client;
}

interface Opened {
  readonly client: Client;
  readonly place: string;
  readonly isReplica: boolean;
  /** The process of the server that serves it. */
  readonly process: number;
}

export class Servers {
  readonly #all: readonly Server[];
  /** The synchronous_commit of all connections. */
  readonly #write: string;
  /** Where the table is, if not where the server would put it. */
  readonly #schema: string | null;
  /** Whether the login must be tied to the certificate of the server. */
  readonly #mustBind: boolean;
  /** Whether connections take a request before the one before it is answered. */
  readonly pipelines: boolean;
  /** As far as is known. */
  #primary: Server;
  #search: Promise<Server> | undefined;
  #searchAgainMs = 0;

  constructor(driver: Pick<typeof import("pg"), "Client">, address: URL, write: string) {
    const { name, password, database } = loginOf(address);
    const binding = address.searchParams.get("channel_binding");
    this.#mustBind = binding === "require";
    this.#schema = address.searchParams.get("schema");
    const settings = {
      user: name || undefined,
      password: password || undefined,
      database: database || undefined,
      ssl: isSecured(address),
      application_name: address.searchParams.get("application_name") ?? "ringbench",
      options: address.searchParams.get("options") ?? undefined,
      enableChannelBinding: (binding ?? "disable") !== "disable",
      connectionTimeoutMillis: CONNECT_MS_MAX,
      query_timeout: ANSWER_MS_MAX,
      // More clients than connections send on without waiting for the answers of others.
      pipeline: true,
    };
    const others = address.searchParams.get(MEMBERS)?.split(",") ?? [];
    const urls = [address, ...others.map((host) => new URL(`${address.protocol}//${host}`))];
    this.#all = urls.map(({ hostname, port: given }) => {
      const port = Number(given || PORT);
      const host = hostname.replace(/^\[|\]$/g, "");
      const newClient = () => new driver.Client({ ...settings, host, port });
      return { place: `${hostname}:${port}`, newClient };
    });
    this.#primary = this.#all[0]!;
    // Older drivers do not know the setting.
    this.pipelines = this.#primary.newClient().pipeline === true;
    this.#write = write;
  }

  /** Those that are not the primary. */
  get replicas(): readonly Server[] {
    return this.#all.filter((server) => server !== this.#primary);
  }

  /** Rejects with StoreError. */
  async openPrimary(): Promise<Opened> {
    if (this.#search === undefined || wallClockMs() >= this.#searchAgainMs) {
      this.#searchAgainMs = Number.POSITIVE_INFINITY;
      this.#search = this.#findPrimary();
    }
    const search = this.#search;
    const server = await search;
    try {
      const opened = await this.#open(server);
      if (!opened.isReplica) return opened;
      opened.client.end(() => {});
      throw this.#noPrimary();
    } catch (error) {
      // Somebody else may have found the next one meanwhile.
      if (this.#search === search) this.#searchAgainMs = 0;
      throw error;
    }
  }

  async #findPrimary(): Promise<Server> {
    let failure: unknown;
    for (const server of this.#all) {
      try {
        const { client, isReplica } = await this.#open(server);
        client.end(() => {});
        if (isReplica) continue;
        this.#primary = server;
        return server;
      } catch (error) {
        failure ??= error;
      }
    }
    this.#searchAgainMs = wallClockMs() + SEARCH_EVERY_MS;
    throw failure ?? this.#noPrimary();
  }

  /**
   * Opens a connection to one of the replicas, or to the primary while none answers. Rejects with
   * StoreError.
   *
   * @param turn counts the connections, which are spread over all replicas
   */
  async openReplica(turn: number): Promise<Opened> {
    const { replicas } = this;
    const first = turn % (replicas.length || 1);
    for (const server of [...replicas.slice(first), ...replicas.slice(0, first)]) {
      const opened = await this.#open(server).catch(() => undefined);
      if (opened?.isReplica) return opened;
      // An old primary, which does not know yet that another one took over.
      opened?.client.end(() => {});
    }
    return this.openPrimary();
  }

  /**
   * Rejects with STORE_UNSUPPORTED if another connection is served by the process of this one: then
   * a pooler shares it out, and the settings and statements of a connection are those of the last.
   */
  async refusePooler(first: Connection): Promise<void> {
    const { client, place, process } = await this.openPrimary();
    await client.end();
    if (process !== first.process) return;
    throw new StoreError("STORE_UNSUPPORTED", `${place} is a pooler of connections; ${POOLER}`);
  }

  /** Rejects with STORE_LEVEL if the address names no replicas, and if one does not answer. */
  async checkReplicas(): Promise<void> {
    const { place: primary } = this.#primary;
    if (this.replicas.length === 0) {
      const cure = "start some, and name them too, as in postgres://PRIMARY:5432,REPLICA:5432/";
      throw new StoreError("STORE_LEVEL", `the address names no replica of ${primary}: ${cure}`);
    }
    for (const server of this.replicas) {
      const { client, place, isReplica } = await this.#open(server);
      client.end(() => {});
      if (isReplica) continue;
      throw new StoreError("STORE_LEVEL", `${place} is no replica of ${primary}: leave it out`);
    }
  }

  /** Rejects with StoreError. */
  async #open({ place, newClient }: Server): Promise<Opened> {
    const client = newClient();
    // Who asks gets the error.
    client.on("error", () => {});
    let isBound = false;
    client.connection.on("authenticationSASL", ({ mechanisms }: Offer) => {
      isBound = mechanisms.includes("SCRAM-SHA-256-PLUS");
    });
    try {
      await client.connect();
      if (this.#mustBind && !isBound) throw noBinding(place);
      const values = [this.#write, this.#schema];
      const question = { text: SETUP, values, rowMode: "array" } as const;
      const { rows } = await client.query<unknown[]>(question);
      const [, isReplica, process] = rows[0] as [string, boolean, number];
      return { client, place, isReplica, process };
    } catch (error) {
      client.end(() => {});
      throw error instanceof StoreError ? error : storeError(error as Error, place);
    }
  }

  #noPrimary(): StoreError {
    const places = this.#all.map(({ place }) => place).join(", ");
    if (this.#all.length === 1) {
      const what = `${places} is a standby and takes no writes`;
      return new StoreError("STORE_READ_ONLY", `${what}: give the address of its primary`);
    }
    // One of them may take over soon, so that this does not end a run.
    const cure = "name their primary too, or promote one";
    return new StoreError("STORE_UNREACHABLE", `${places} are standbys, without writes: ${cure}`);
  }
}

/** The ways to log in that a server offers. */
interface Offer {
  readonly mechanisms: readonly string[];
}

const SETUP = `SELECT set_config('synchronous_commit', $1, false), pg_is_in_recovery(),
  pg_backend_pid(),
  set_config('search_path', coalesce(quote_ident($2), current_setting('search_path')), false)`;

/** Each of the parameters may ask for TLS, and none takes it back. */
function isSecured({ searchParams }: URL): boolean {
  const ssl = searchParams.get("ssl") ?? "false";
  const isAsked = ["true", "1"].includes(ssl) || searchParams.has("sslrootcert");
  return isAsked || (searchParams.get("sslmode") ?? "disable") !== "disable";
}

function noBinding(place: string): StoreError {
  const cure = "ask for TLS too (sslmode=require), or leave channel_binding out";
  return new StoreError("STORE_PASSWORD", `${place} offers no channel binding: ${cure}`);
}

interface Statement {
  /** Under which the server keeps its plan; without a name it keeps none. */
  readonly name?: string;
  readonly text: string;
}

export type Row = readonly unknown[];

/** One connection, which is opened again when it was lost and somebody asks. */
export class Connection {
  readonly #open: () => Promise<Opened>;
  #place = "";
  #process = 0;
  #client: Client | undefined;
  #opening: Promise<void> | undefined;

  constructor(open: () => Promise<Opened>) {
    this.#open = open;
  }

  /** The server that it goes to, or went to last. */
  get place(): string {
    return this.#place;
  }

  /** The process of the server that serves it, or served it last. */
  get process(): number {
    return this.#process;
  }

  /** Rejects with StoreError. */
  open(): Promise<void> {
    if (this.#client !== undefined) return Promise.resolve();
    const open = async () => {
      const { client, place, process } = await this.#open();
      client.on("error", () => {
        if (this.#client === client) this.#client = undefined;
      });
      this.#client = client;
      this.#place = place;
      this.#process = process;
    };
    this.#opening ??= open().finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  /** Resolves to what `read` makes of the rows. Rejects with StoreError. */
  ask<T>(statement: Statement, values: unknown[], read: (rows: readonly Row[]) => T): Promise<T> {
    const client = this.#client;
    if (client === undefined) return this.open().then(() => this.ask(statement, values, read));
    const { name, text } = statement;
    return new Promise((resolve, reject) => {
      client.query<Row[]>({ name, text, values, rowMode: "array" }, (error, result) => {
        if (!error) {
          resolve(read(result.rows));
          return;
        }
        const told = storeError(error, this.place);
        // The server says that it ends before the connection does.
        if (told.code === "STORE_LOST" && this.#client === client) this.#client = undefined;
        reject(told);
      });
    });
  }

  async close(): Promise<void> {
    await this.#opening?.catch(() => {});
    await this.#client?.end();
  }
}

export async function closeAll(connections: ReadonlySet<Connection>): Promise<void> {
  await Promise.all([...connections].map((each) => each.close()));
}

const PASSWORD = "give name and password as postgres://NAME:PASSWORD@HOST:PORT/DATABASE";
const ENTRY = "let this user in (pg_hba.conf), or try ?sslmode=require after the address";
const AUTHORITY = "set NODE_EXTRA_CA_CERTS to the file of its authority, or use the name in it";
const ADDRESS = "check the address, and start the store";
const POOLER = "name the server itself, since a pooler forgets what commits are to wait for";
const WRITABLE = "give the address of its primary, or set default_transaction_read_only off";

/** By the code, or else the message, of the server, of Node or of the driver; and the cure. */
const FAILURES: readonly (readonly [RegExp, StoreErrorCode, string])[] = [
  [/^28000 no PostgreSQL user name/, "STORE_PASSWORD", PASSWORD],
  [/^28000/, "STORE_PASSWORD", ENTRY],
  [/^28P01|client password/, "STORE_PASSWORD", PASSWORD],
  [/^42501/, "STORE_PASSWORD", "let this user create tables there"],
  [/^25006/, "STORE_READ_ONLY", WRITABLE],
  [/^(42P05|26000)/, "STORE_UNSUPPORTED", POOLER],
  [/^53100/, "STORE_FULL", "make room on its disk"],
  [/^53300/, "STORE_REFUSED", "end other connections, or raise max_connections"],
  [/^3D000/, "STORE_REFUSED", "create it, or name another after HOST:PORT/"],
  [/^3F000/, "STORE_REFUSED", "create the schema of the address, or name another"],
  [/support SSL/, "STORE_CERTIFICATE", "leave sslmode out, or let it have a certificate"],
  [/^\S*CERT|^UNABLE_TO|^ERR_(TLS|SSL)/, "STORE_CERTIFICATE", AUTHORITY],
  [/^(ECONNREFUSED|ENOTFOUND|EHOSTUNREACH|EAI_AGAIN|57P03)/, "STORE_UNREACHABLE", ADDRESS],
  [/timeout expired/, "STORE_UNREACHABLE", ADDRESS],
  [/^57014|read timeout/, "STORE_TIMEOUT", "look at the store, and at its standbys"],
  // The server ends, or it is no code of the server, all of which have digits.
  [/^(08|57P|\D* )/, "STORE_LOST", "look at the store"],
];

function storeError(error: Error & { readonly code?: string }, place: string): StoreError {
  const { code = "", message } = error;
  const [, as, cure] = FAILURES.find(([pattern]) => pattern.test(`${code} ${message}`)) ?? [];
  // Without a message nobody answered, at any of several addresses of the name.
  const first = message.split("\n")[0] || "nothing answers there";
  // The driver says this in terms of its protocol.
  const said = /client password must be/.test(first) ? "it wants a password" : first;
  const text = cure === undefined ? said : `${said}; ${cure}`;
  return new StoreError(as ?? "STORE_REFUSED", `${place}: ${text}`, { cause: error });
}
