// The paths and parameters that each kind of store accepts after HOST:PORT, and advice for
// converting the address formats of other tools.

interface AddressRules {
  readonly path: RegExp;
  /** Advice for a path that does not match `path`. */
  readonly pathAdvice: string;
  /**
   * The accepted values of each parameter that the store's adapter reads, or that has no effect.
   */
  readonly used: Readonly<Record<string, readonly string[] | "any">>;
  /**
   * Advice for unsupported parameters and values. For any other parameter, the advice is to remove
   * it.
   */
  readonly parameterAdvice: Readonly<Record<string, string>>;
}

const LOGIN_ADVICE = "put NAME:PASSWORD@ before the host";
const HOST_ADVICE =
  "specify the server as HOST:PORT before the path; Unix sockets are not supported";
const CA_ADVICE =
  "certificates are always verified; set NODE_EXTRA_CA_CERTS to " +
  "trust your own certificate authority";
const CLIENT_CERTIFICATE = "client certificates are not supported";
const NO_TLS = "TLS is not supported for this store";

const loginParameterAdvice = { user: LOGIN_ADVICE, username: LOGIN_ADVICE, password: LOGIN_ADVICE };

const REDIS_PARAMETER_ADVICE = {
  ...loginParameterAdvice,
  host: HOST_ADVICE,
  port: HOST_ADVICE,
  ssl_cert_reqs: CA_ADVICE,
  ssl_ca_certs: CA_ADVICE,
};
const DATABASE_ADVICE =
  "put the database number after the port, as in redis://HOST:PORT/3; Unix sockets are not supported";
const ONE_DATABASE = "Redis Cluster supports only database 0";

/** Keyed by the name of the store kind. */
export const ADDRESS_RULES: Readonly<Record<string, AddressRules>> = {
  cassandra: {
    path: /^\/?$/,
    pathAdvice: "ringbench creates its own keyspace: remove the path after the port",
    used: {},
    parameterAdvice: {
      ...loginParameterAdvice,
      ssl: NO_TLS,
      tls: NO_TLS,
      consistency: "set consistency levels with --read-level and --write-level",
    },
  },
  etcd: {
    path: /^\/?$/,
    pathAdvice: "etcd has no databases: remove the path after the port",
    used: {},
    parameterAdvice: {
      ...loginParameterAdvice,
      ssl: "use etcds:// for TLS",
      tls: "use etcds:// for TLS",
      cacert: CA_ADVICE,
      cert: CLIENT_CERTIFICATE,
      key: CLIENT_CERTIFICATE,
    },
  },
  postgres: {
    path: /^/,
    pathAdvice: "",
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
    parameterAdvice: {
      ...loginParameterAdvice,
      host: HOST_ADVICE,
      hostaddr: HOST_ADVICE,
      port: HOST_ADVICE,
      dbname: "put /DATABASE after the port",
      currentSchema: "use schema=NAME",
      search_path: "use schema=NAME",
      ssl: CA_ADVICE,
      sslmode: CA_ADVICE,
      sslrootcert: CA_ADVICE,
      sslcert: CLIENT_CERTIFICATE,
      sslkey: CLIENT_CERTIFICATE,
      pgbouncer:
        "connect directly to the server, since a connection pooler " +
        "does not preserve synchronous_commit",
    },
  },
  redis: {
    path: /^\/?\d*$/,
    pathAdvice: DATABASE_ADVICE,
    used: {},
    parameterAdvice: {
      ...REDIS_PARAMETER_ADVICE,
      db: DATABASE_ADVICE,
      database: DATABASE_ADVICE,
      ssl: "use rediss:// for TLS",
      tls: "use rediss:// for TLS",
    },
  },
  "redis-cluster": {
    path: /^\/?0?$/,
    pathAdvice: ONE_DATABASE,
    used: {},
    parameterAdvice: {
      ...REDIS_PARAMETER_ADVICE,
      db: ONE_DATABASE,
      database: ONE_DATABASE,
      ssl: NO_TLS,
      tls: NO_TLS,
    },
  },
};

const POSTGRES_ADVICE = "use postgres://NAME:PASSWORD@HOST:PORT/DATABASE";

/**
 * Patterns for the address formats of other tools, each with advice on the equivalent in ringbench.
 */
export const OTHER_ADDRESS_FORMATS: readonly (readonly [RegExp, string])[] = [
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
  [/^(jdbc:)?postgres(ql)?[:+]/, POSTGRES_ADVICE],
  [
    /^(?!.*:\/\/).*=/,
    `${POSTGRES_ADVICE}, redis://:PASSWORD@HOST:PORT or cassandra://NAME:PASSWORD@HOST:PORT`,
  ],
];
