// Connections to the PostgreSQL servers listed in an address: the primary and its replicas.
//
// The address does not say which server is the primary, so the servers are queried one by one. All
// connections share one such search, which is repeated when the primary is lost. This is how
// clients follow a failover.

import type * as pgDriver from "pg";
import type { Client } from "pg";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import { StoreError, type StoreErrorCode } from "../../../system/store-error.ts";
import { parseLogin } from "../login.ts";
import { listMembers } from "../served-store.ts";

const PORT = 5432;
const CONNECT_TIMEOUT_MS = 5000;
/** Without a timeout, a commit could wait forever for a standby that is down. */
const QUERY_TIMEOUT_MS = 10_000;
/** After a failed search for the primary, the next search starts no earlier than this. */
const SEARCH_INTERVAL_MS = 50;

interface Server {
  /** HOST:PORT */
  readonly endpoint: string;
  readonly newClient: () => Client;
}

interface OpenConnection {
  readonly client: Client;
  readonly endpoint: string;
  readonly isReplica: boolean;
  /** The PID of the backend process that serves the connection. */
  readonly backendPid: number;
}

export class Servers {
  readonly #all: readonly Server[];
  /** The synchronous_commit setting of all connections. */
  readonly #synchronousCommit: string;
  /** The schema of the table, or null for the server's default. */
  readonly #schema: string | null;
  /** Whether authentication must use channel binding, which ties it to the server's certificate. */
  readonly #requiresChannelBinding: boolean;
  /** Whether a connection can send a request before the previous response has arrived. */
  readonly pipelines: boolean;
  /** The last known primary. */
  #primary: Server;
  #search: Promise<Server> | undefined;
  #nextSearchAtMs = 0;

  constructor(driver: Pick<typeof pgDriver, "Client">, address: URL, write: string) {
    const { name, password, database } = parseLogin(address);
    const binding = address.searchParams.get("channel_binding");
    this.#requiresChannelBinding = binding === "require";
    this.#schema = address.searchParams.get("schema");
    const settings = {
      user: name || undefined,
      password: password || undefined,
      database: database || undefined,
      ssl: usesTls(address),
      application_name: address.searchParams.get("application_name") ?? "ringbench",
      options: address.searchParams.get("options") ?? undefined,
      enableChannelBinding: (binding ?? "disable") !== "disable",
      connectionTimeoutMillis: CONNECT_TIMEOUT_MS,
      query_timeout: QUERY_TIMEOUT_MS,
      // When clients share a connection, each can send without waiting for the others' responses.
      pipeline: true,
    };
    this.#all = listMembers(address).map(({ hostname, port: given }) => {
      const port = Number(given || PORT);
      const host = hostname.replace(/^\[|\]$/g, "");
      const newClient = () => new driver.Client({ ...settings, host, port });
      return { endpoint: `${hostname}:${port}`, newClient };
    });
    this.#primary = this.#all[0]!;
    // Older versions of the driver ignore the `pipeline` setting.
    this.pipelines = this.#primary.newClient().pipeline === true;
    this.#synchronousCommit = write;
  }

  /** All servers except the last known primary. */
  get replicas(): readonly Server[] {
    return this.#all.filter((server) => server !== this.#primary);
  }

  /** Rejects with StoreError. */
  async openPrimary(): Promise<OpenConnection> {
    if (this.#search === undefined || wallClockMs() >= this.#nextSearchAtMs) {
      this.#nextSearchAtMs = Number.POSITIVE_INFINITY;
      this.#search = this.#findPrimary();
    }
    const search = this.#search;
    const server = await search;
    try {
      const opened = await this.#open(server);
      if (!opened.isReplica) return opened;
      opened.client.end(() => {});
      throw this.#createNoPrimaryError();
    } catch (error) {
      // Allow a new search immediately, unless another connection has already started one.
      if (this.#search === search) this.#nextSearchAtMs = 0;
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
    this.#nextSearchAtMs = wallClockMs() + SEARCH_INTERVAL_MS;
    throw failure ?? this.#createNoPrimaryError();
  }

  /**
   * Opens a connection to one of the replicas, or to the primary if no replica responds. Rejects
   * with StoreError.
   *
   * @param index the index of the connection, used to spread connections over the replicas
   */
  async openReplica(index: number): Promise<OpenConnection> {
    const { replicas } = this;
    const first = index % (replicas.length || 1);
    for (const server of [...replicas.slice(first), ...replicas.slice(0, first)]) {
      const opened = await this.#open(server).catch(() => undefined);
      if (opened?.isReplica) return opened;
      // This is an old primary that has not yet been demoted after a failover.
      opened?.client.end(() => {});
    }
    return this.openPrimary();
  }

  /**
   * Rejects with STORE_UNSUPPORTED if a second connection is served by the same backend process as
   * `first`. That indicates a connection pooler, behind which connections overwrite each other's
   * settings and prepared statements.
   */
  async checkNoPooler(first: Connection): Promise<void> {
    const { client, endpoint, backendPid } = await this.openPrimary();
    await client.end();
    if (backendPid !== first.backendPid) return;
    throw new StoreError(
      "STORE_UNSUPPORTED",
      `${endpoint} is a connection pooler; ${POOLER_ADVICE}`,
    );
  }

  /**
   * Rejects with STORE_LEVEL if the address lists no replicas or lists another primary. Also
   * rejects if a replica does not respond.
   */
  async checkReplicas(): Promise<void> {
    const { endpoint: primary } = this.#primary;
    if (this.replicas.length === 0) {
      const advice =
        "start a replica and add it to the address, as in postgres://PRIMARY:5432,REPLICA:5432/";
      throw new StoreError("STORE_LEVEL", `the address lists no replica of ${primary}; ${advice}`);
    }
    for (const server of this.replicas) {
      const { client, endpoint, isReplica } = await this.#open(server);
      client.end(() => {});
      if (isReplica) continue;
      throw new StoreError(
        "STORE_LEVEL",
        `${endpoint} is not a replica of ${primary}; remove it from the address`,
      );
    }
  }

  /** Rejects with StoreError. */
  async #open({ endpoint, newClient }: Server): Promise<OpenConnection> {
    const client = newClient();
    // Errors are reported through the failing request, so the event can be ignored.
    client.on("error", () => {});
    let isBound = false;
    client.connection.on("authenticationSASL", ({ mechanisms }: SaslMessage) => {
      isBound = mechanisms.includes("SCRAM-SHA-256-PLUS");
    });
    try {
      await client.connect();
      if (this.#requiresChannelBinding && !isBound) throw createChannelBindingError(endpoint);
      const values = [this.#synchronousCommit, this.#schema];
      const setupQuery = { text: SETUP, values, rowMode: "array" } as const;
      const { rows } = await client.query<unknown[]>(setupQuery);
      const [, isReplica, backendPid] = rows[0] as [string, boolean, number];
      return { client, endpoint, isReplica, backendPid };
    } catch (error) {
      client.end(() => {});
      throw error instanceof StoreError ? error : toStoreError(error as Error, endpoint);
    }
  }

  #createNoPrimaryError(): StoreError {
    const endpoints = this.#all.map(({ endpoint }) => endpoint).join(", ");
    if (this.#all.length === 1) {
      const problem = `${endpoints} is a standby and does not accept writes`;
      return new StoreError("STORE_READ_ONLY", `${problem}; use the address of its primary`);
    }
    // A standby may be promoted soon, so use an error code that does not abort the run.
    const advice = "add their primary to the address, or promote one of them";
    return new StoreError(
      "STORE_UNREACHABLE",
      `${endpoints} are all read-only standbys; ${advice}`,
    );
  }
}

/** The SASL authentication mechanisms that a server offers. */
interface SaslMessage {
  readonly mechanisms: readonly string[];
}

const SETUP = `SELECT set_config('synchronous_commit', $1, false), pg_is_in_recovery(),
  pg_backend_pid(),
  set_config('search_path', coalesce(quote_ident($2), current_setting('search_path')), false)`;

/**
 * Returns whether to use TLS. Any one of these parameters enables it, even if another disables it.
 */
function usesTls({ searchParams }: URL): boolean {
  const ssl = searchParams.get("ssl") ?? "false";
  const isRequested = ["true", "1"].includes(ssl) || searchParams.has("sslrootcert");
  return isRequested || (searchParams.get("sslmode") ?? "disable") !== "disable";
}

function createChannelBindingError(endpoint: string): StoreError {
  const advice = "enable TLS (sslmode=require), or remove channel_binding from the address";
  return new StoreError("STORE_PASSWORD", `${endpoint} does not offer channel binding; ${advice}`);
}

interface Statement {
  /**
   * The name of the prepared statement. The server does not cache the plan of an unnamed statement.
   */
  readonly name?: string;
  readonly text: string;
}

export type Row = readonly unknown[];

/** A connection that reconnects on the next request after it has been lost. */
export class Connection {
  readonly #open: () => Promise<OpenConnection>;
  #endpoint = "";
  #backendPid = 0;
  #client: Client | undefined;
  #opening: Promise<void> | undefined;

  constructor(open: () => Promise<OpenConnection>) {
    this.#open = open;
  }

  /** The HOST:PORT of the current server, or of the most recent one. */
  get endpoint(): string {
    return this.#endpoint;
  }

  /** The PID of the current backend process, or of the most recent one. */
  get backendPid(): number {
    return this.#backendPid;
  }

  /** Rejects with StoreError. */
  open(): Promise<void> {
    if (this.#client !== undefined) return Promise.resolve();
    const open = async () => {
      const { client, endpoint, backendPid } = await this.#open();
      client.on("error", () => {
        if (this.#client === client) this.#client = undefined;
      });
      this.#client = client;
      this.#endpoint = endpoint;
      this.#backendPid = backendPid;
    };
    this.#opening ??= open().finally(() => {
      this.#opening = undefined;
    });
    return this.#opening;
  }

  /** Runs a statement and resolves to the rows as converted by `read`. Rejects with StoreError. */
  query<T>(statement: Statement, values: unknown[], read: (rows: readonly Row[]) => T): Promise<T> {
    const client = this.#client;
    if (client === undefined) return this.open().then(() => this.query(statement, values, read));
    const { name, text } = statement;
    return new Promise((resolve, reject) => {
      client.query<Row[]>({ name, text, values, rowMode: "array" }, (error, result) => {
        if (!error) {
          resolve(read(result.rows));
          return;
        }
        const failure = toStoreError(error, this.endpoint);
        // The server reports its shutdown before the socket closes, so drop the client now.
        if (failure.code === "STORE_LOST" && this.#client === client) this.#client = undefined;
        reject(failure);
      });
    });
  }

  async close(): Promise<void> {
    await this.#opening?.catch(() => {});
    await this.#client?.end();
  }
}

export async function closeAll(connections: ReadonlySet<Connection>): Promise<void> {
  await Promise.all([...connections].map((connection) => connection.close()));
}

const PASSWORD_ADVICE =
  "specify the user name and password as postgres://NAME:PASSWORD@HOST:PORT/DATABASE";
const HBA_ADVICE =
  "allow this user in pg_hba.conf, or try appending ?sslmode=require to the address";
const CERTIFICATE_ADVICE =
  "set NODE_EXTRA_CA_CERTS to the CA certificate file, or use the " +
  "host name that is in the certificate";
const ADDRESS_ADVICE = "check the address and that the store is running";
const POOLER_ADVICE =
  "connect to the server directly, because a pooler does not preserve synchronous_commit";
const READ_ONLY_ADVICE =
  "use the address of the primary, or set default_transaction_read_only to off";

/**
 * Maps errors from the server, Node and the driver to an error code and advice. The patterns are
 * matched against "CODE MESSAGE", and the first match wins.
 */
const FAILURES: readonly (readonly [RegExp, StoreErrorCode, string])[] = [
  [/^28000 no PostgreSQL user name/, "STORE_PASSWORD", PASSWORD_ADVICE],
  [/^28000/, "STORE_PASSWORD", HBA_ADVICE],
  [/^28P01|client password/, "STORE_PASSWORD", PASSWORD_ADVICE],
  [/^42501/, "STORE_PASSWORD", "grant this user permission to create tables in the schema"],
  [/^25006/, "STORE_READ_ONLY", READ_ONLY_ADVICE],
  [/^(42P05|26000)/, "STORE_UNSUPPORTED", POOLER_ADVICE],
  [/^53100/, "STORE_FULL", "free up disk space on the server"],
  [/^53300/, "STORE_REFUSED", "close other connections, or raise max_connections"],
  [/^3D000/, "STORE_REFUSED", "create the database, or specify another one after HOST:PORT/"],
  [/^3F000/, "STORE_REFUSED", "create the schema named in the address, or specify another one"],
  [
    /support SSL/,
    "STORE_CERTIFICATE",
    "remove sslmode from the address, or configure a certificate on the server",
  ],
  [/^\S*CERT|^UNABLE_TO|^ERR_(TLS|SSL)/, "STORE_CERTIFICATE", CERTIFICATE_ADVICE],
  [/^(ECONNREFUSED|ENOTFOUND|EHOSTUNREACH|EAI_AGAIN|57P03)/, "STORE_UNREACHABLE", ADDRESS_ADVICE],
  [/timeout expired/, "STORE_UNREACHABLE", ADDRESS_ADVICE],
  [/^57014|read timeout/, "STORE_TIMEOUT", "check the server and its standbys"],
  // The server is shutting down, or the code is not a SQLSTATE (which always contains digits).
  [/^(08|57P|\D* )/, "STORE_LOST", "check that the store is still running"],
];

function toStoreError(error: Error & { readonly code?: string }, endpoint: string): StoreError {
  const { code = "", message } = error;
  const [, errorCode, advice] =
    FAILURES.find(([pattern]) => pattern.test(`${code} ${message}`)) ?? [];
  // The message is empty if the host name has several addresses and none of them responded.
  const first = message.split("\n")[0] || "no server is responding at this address";
  // Replace the driver's protocol-level message with a clearer one.
  const description = /client password must be/.test(first)
    ? "the server requires a password"
    : first;
  const text = advice === undefined ? description : `${description}; ${advice}`;
  return new StoreError(errorCode ?? "STORE_REFUSED", `${endpoint}: ${text}`, { cause: error });
}
