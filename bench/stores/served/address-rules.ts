// What the addresses of each kind of store may say behind HOST:PORT, and how to write as one what
// other programs take.

interface AddressRules {
  readonly path: RegExp;
  /** What to write instead of another path. */
  readonly pathCure: string;
  /** The values of each parameter that the store's own file reads, or that change nothing. */
  readonly used: Readonly<Record<string, readonly string[] | "any">>;
  /** How to say what other parameters say; those that are nowhere here can be left out. */
  readonly instead: Readonly<Record<string, string>>;
}

const LOGIN = "write NAME:PASSWORD@ in front of the host";
const HOST = "write the server as HOST:PORT in front of the path; sockets are not reached";
const AUTHORITY =
  "certificates are always verified; NODE_EXTRA_CA_CERTS names the file of an authority of yours";
const CLIENT_CERTIFICATE = "ringbench has no certificates of clients";
const NO_TLS = "ringbench reaches this store without TLS only";

const login = { user: LOGIN, username: LOGIN, password: LOGIN };

const REDIS = {
  ...login,
  host: HOST,
  port: HOST,
  ssl_cert_reqs: AUTHORITY,
  ssl_ca_certs: AUTHORITY,
};
const DATABASE =
  "write the number of the database behind the port, as in redis://HOST:PORT/3; sockets are not reached";
const ONE_DATABASE = "a cluster has only the database 0";

/** By the names of kinds. */
export const RULES: Readonly<Record<string, AddressRules>> = {
  cassandra: {
    path: /^\/?$/,
    pathCure: "ringbench writes into a keyspace of its own: leave out what is behind the port",
    used: {},
    instead: {
      ...login,
      ssl: NO_TLS,
      tls: NO_TLS,
      consistency: "--reads and --writes name the levels",
    },
  },
  etcd: {
    path: /^\/?$/,
    pathCure: "etcd has no databases: leave out what is behind the port",
    used: {},
    instead: {
      ...login,
      ssl: "write etcds:// for TLS",
      tls: "write etcds:// for TLS",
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
      dbname: "write /DATABASE behind the port",
      currentSchema: "write schema=NAME",
      search_path: "write schema=NAME",
      ssl: AUTHORITY,
      sslmode: AUTHORITY,
      sslrootcert: AUTHORITY,
      sslcert: CLIENT_CERTIFICATE,
      sslkey: CLIENT_CERTIFICATE,
      pgbouncer: "name the server itself, since a pooler forgets what commits are to wait for",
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
      ssl: "write rediss:// for TLS",
      tls: "write rediss:// for TLS",
    },
  },
  "redis-cluster": {
    path: /^\/?0?$/,
    pathCure: ONE_DATABASE,
    used: {},
    instead: { ...REDIS, db: ONE_DATABASE, database: ONE_DATABASE, ssl: NO_TLS, tls: NO_TLS },
  },
};

const POSTGRES = "write postgres://NAME:PASSWORD@HOST:PORT/DATABASE";

/** Addresses of other programs by how they begin, and how they are written here. */
export const OTHER_SPELLINGS: readonly (readonly [RegExp, string])[] = [
  [/^[\w.]+="?\w+:\/\/|^["']|^[\w-]+ .*:\/\//, "give the address alone, from its first letter on"],
  [/^https?:/, "for etcd write etcd://HOST:PORT,HOST:PORT, or etcds:// for https"],
  [/^(valkey|keydb|dragonfly):/, "write redis://"],
  [/^valkeys:/, "write rediss://"],
  [/^scylla(db)?:/, "write cassandra://"],
  [/^rediss?[+-]sentinel:/, "sentinels are not asked: write redis://HOST:PORT of the primary"],
  [/^(unix|redis-socket):/, "sockets are not reached: write redis://127.0.0.1:PORT"],
  [/^(jdbc:)?postgres(ql)?[:+]/, POSTGRES],
  [
    /^(?!.*:\/\/).*=/,
    `${POSTGRES}, redis://:PASSWORD@HOST:PORT or cassandra://NAME:PASSWORD@HOST:PORT`,
  ],
];
