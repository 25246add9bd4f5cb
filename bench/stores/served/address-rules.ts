// The paths and parameters that each kind of store accepts after HOST:PORT, and advice for
// converting the address formats of other tools.

interface AddressRules {
  readonly path: RegExp;
  /** Advice for a path that does not match `path`. */
  readonly pathCure: string;
  /**
   * The accepted values of each parameter that the store's adapter reads, or that has no effect.
   */
  readonly used: Readonly<Record<string, readonly string[] | "any">>;
  /**
   * Advice for unsupported parameters and values. For any other parameter, the advice is to remove
   * it.
   */
  readonly instead: Readonly<Record<string, string>>;
}

const LOGIN = "put NAME:PASSWORD@ before the host";
const HOST = "specify the server as HOST:PORT before the path; Unix sockets are not supported";
const AUTHORITY =
  "certificates are always verified; set NODE_EXTRA_CA_CERTS to " +
  "trust your own certificate authority";
const CLIENT_CERTIFICATE = "client certificates are not supported";
const NO_TLS = "TLS is not supported for this store";

const login = { user: LOGIN, username: LOGIN, password: LOGIN };

const REDIS = {
  ...login,
  host: HOST,
  port: HOST,
  ssl_cert_reqs: AUTHORITY,
  ssl_ca_certs: AUTHORITY,
};
const DATABASE =
  "put the database number after the port, as in redis://HOST:PORT/3; Unix sockets are not supported";
const ONE_DATABASE = "Redis Cluster supports only database 0";

/** Keyed by the name of the store kind. */
export const RULES: Readonly<Record<string, AddressRules>> = {
  cassandra: {
    path: /^\/?$/,
    pathCure: "ringbench creates its own keyspace: remove the path after the port",
    used: {},
    instead: {
      ...login,
      ssl: NO_TLS,
      tls: NO_TLS,
      consistency: "set consistency levels with --reads and --writes",
    },
  },
  etcd: {
    path: /^\/?$/,
    pathCure: "etcd has no databases: remove the path after the port",
    used: {},
    instead: {
      ...login,
      ssl: "use etcds:// for TLS",
      tls: "use etcds:// for TLS",
      cacert: AUTHORITY,
      cert: CLIENT_CERTIFICATE,
      key: CLIENT_CERTIFICATE,
    },
  },
  postgres: {
    path: /^/,
    pathCure: "",
    used: {
      sslmode: ["disable", "allow", "prefer", "require", "verify-ca", "verify-full"],
      ssl: ["true", "false", "1", "0"],
      channel_binding: ["disable", "prefer", "require"],
      target_session_attrs: ["any", "read-write", "primary"],
      application_name: "any",
      options: "any",
      schema: "any",
      sslrootcert: ["system"],
    },
    instead: {
      ...login,
      host: HOST,
      hostaddr: HOST,
      port: HOST,
      dbname: "put /DATABASE after the port",
      currentSchema: "use schema=NAME",
      search_path: "use schema=NAME",
      ssl: AUTHORITY,
      sslmode: AUTHORITY,
      sslrootcert: AUTHORITY,
      sslcert: CLIENT_CERTIFICATE,
      sslkey: CLIENT_CERTIFICATE,
      pgbouncer:
        "connect directly to the server, since a connection pooler " +
        "does not preserve synchronous_commit",
    },
  },
  redis: {
    path: /^\/?\d*$/,
    pathCure: DATABASE,
    used: {},
    instead: {
      ...REDIS,
      db: DATABASE,
      database: DATABASE,
      ssl: "use rediss:// for TLS",
      tls: "use rediss:// for TLS",
    },
  },
  "redis-cluster": {
    path: /^\/?0?$/,
    pathCure: ONE_DATABASE,
    used: {},
    instead: { ...REDIS, db: ONE_DATABASE, database: ONE_DATABASE, ssl: NO_TLS, tls: NO_TLS },
  },
};

const POSTGRES = "use postgres://NAME:PASSWORD@HOST:PORT/DATABASE";

/**
 * Patterns for the address formats of other tools, each with advice on the equivalent in ringbench.
 */
export const OTHER_SPELLINGS: readonly (readonly [RegExp, string])[] = [
  [
    /^[\w.]+="?\w+:\/\/|^["']|^[\w-]+ .*:\/\//,
    "pass only the URL, without quotes, a variable name or a command",
  ],
  [/^https?:/, "for etcd, use etcd://HOST:PORT,HOST:PORT, or etcds:// for https"],
  [/^(valkey|keydb|dragonfly):/, "use redis://"],
  [/^valkeys:/, "use rediss://"],
  [/^scylla(db)?:/, "use cassandra://"],
  [
    /^rediss?[+-]sentinel:/,
    "Redis Sentinel is not supported: use redis://HOST:PORT of the primary",
  ],
  [/^(unix|redis-socket):/, "Unix sockets are not supported: use redis://127.0.0.1:PORT"],
  [/^(jdbc:)?postgres(ql)?[:+]/, POSTGRES],
  [
    /^(?!.*:\/\/).*=/,
    `${POSTGRES}, redis://:PASSWORD@HOST:PORT or cassandra://NAME:PASSWORD@HOST:PORT`,
  ],
];
