// The store adapter for etcd (v3 API).
//
// Each record is one key with the prefix `ringbench:SPACE:`, where SPACE is the namespace of a
// run's records. etcd sorts keys bytewise, so scans need no extra index.
//
// Consistency levels. A `linearizable` read waits until a majority confirms that the contacted
// member is up to date. A `serializable` read is served by that member alone, which may be lagging
// or partitioned. Writes are always `quorum`: a majority has logged them.
//
// Members. An address may list several members. Reads are spread over them, with each logical
// client reading from one member. Writes go to the first member. If a member is unreachable, the
// request goes to the next one.
//
// Durability is `group`: members sync their logs before they respond, with one sync for all pending
// writes. A `serializable` read may therefore be stale, but no acknowledged write is lost.
//
// Authentication. A token expires after a few minutes, or when the member that issued it stops.
// Each connection has its own token. If the token is rejected, the request had no effect, so the
// connection logs in again and retries.

import { isIP } from "node:net";
import { checkServerIdentity, createSecureContext, type PeerCertificate } from "node:tls";
import { fileURLToPath } from "node:url";
import {
  Client,
  credentials,
  Metadata,
  type MethodDefinition,
  type ServiceDefinition,
  type ServiceError,
  status,
} from "@grpc/grpc-js";
import { loadSync } from "@grpc/proto-loader";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import type { Found, FoundRange, StoreClient } from "../../../measure/store-client.ts";
import { STORE_ERRORS, StoreError, type StoreErrorCode } from "../../../system/store-error.ts";
import { DatabaseClient, getKeyAfter, toDone } from "../client.ts";
import { type Login, parseLogin } from "../login.ts";
import {
  listMembers,
  OWNER_MARK,
  type ServedKind,
  type ServedSpace,
  type ServedStore,
  type StoreUse,
} from "../served-store.ts";

const PORT = 2379;
const CONNECT_TIMEOUT_MS = 5000;
/**
 * etcd itself times a request out after 7 s without a majority; this timeout covers a member that
 * has stopped responding.
 */
const RESPONSE_TIMEOUT_MS = 10_000;
const RECONNECT_MS = 50;
/** Bounds the size of a delete, so that it does not block other requests for long. */
const KEYS_PER_DELETE = 10_000;

const CHANNEL_OPTIONS = {
  // A scan response may exceed the default limit of 4 MiB.
  "grpc.max_receive_message_length": -1,
  "grpc.initial_reconnect_backoff_ms": RECONNECT_MS,
  "grpc.max_reconnect_backoff_ms": RECONNECT_MS,
  // Ignore HTTP proxies set in the environment, so that only the store is measured.
  "grpc.enable_http_proxy": 0,
  "grpc.enable_channelz": 0,
} as const;

export const etcdKind: ServedKind = {
  name: "etcd",
  schemes: ["etcd", "etcds"],
  reads: ["linearizable", "serializable"],
  writes: ["quorum"],
  members: true,
  async connect(address, use) {
    const members = new Members(listMembers(address), parseLogin(address));
    try {
      return await openStore(members, use);
    } catch (error) {
      members.close();
      throw error;
    }
  },
};

interface RangeRequest {
  readonly key: Uint8Array;
  /** Exclusive. If it is absent, the request covers only `key`. */
  readonly rangeEnd?: Uint8Array;
  readonly limit?: number;
  readonly serializable?: boolean;
  readonly keysOnly?: boolean;
}

interface RangeResponse {
  readonly kvs: readonly { readonly key: Uint8Array; readonly value: Uint8Array }[];
  readonly more: boolean;
}

interface PutRequest {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly lease?: Lease;
}

/** An opaque 64-bit lease ID. */
type Lease = object;

interface TxnRequest {
  readonly compare: readonly {
    readonly target: "VALUE" | "VERSION";
    readonly key: Uint8Array;
    readonly value?: Uint8Array;
    readonly version?: number;
  }[];
  readonly success: readonly { readonly requestPut: PutRequest }[];
}

const PROTO_FILE = fileURLToPath(new URL("./etcd.proto", import.meta.url));
const PROTO = loadSync(PROTO_FILE, { defaults: true });
const RANGE = getMethod<RangeRequest, RangeResponse>("KV", "Range");
const PUT = getMethod<PutRequest, object>("KV", "Put");
const TXN = getMethod<TxnRequest, { succeeded: boolean }>("KV", "Txn");
const GRANT = getMethod<{ TTL: number }, { ID: Lease }>("Lease", "LeaseGrant");
const DELETE = getMethod<Pick<RangeRequest, "key" | "rangeEnd">, object>("KV", "DeleteRange");
const STATUS = getMethod<object, { version: string }>("Maintenance", "Status");
const MEMBER_LIST = getMethod<object, { members: readonly object[] }>("Cluster", "MemberList");
const LOG_IN = getMethod<Login, { token: string }>("Auth", "Authenticate");

function getMethod<Req, Res>(service: string, name: string): MethodDefinition<Req, Res> {
  return (PROTO[`etcdserverpb.${service}`] as ServiceDefinition)[name] as MethodDefinition<
    Req,
    Res
  >;
}

/**
 * A connection to one member. All logical clients share it, because HTTP/2 multiplexes requests.
 */
class Connection {
  readonly endpoint: string;
  readonly #client: Client;
  readonly #credentials: Login;
  /** Carries the auth token after a login. */
  #metadata = new Metadata();
  /** The most recent login attempt, which may have failed. */
  #login: Promise<void> | undefined;

  constructor(address: URL, user: Login) {
    this.#credentials = user;
    const { hostname, port, protocol } = address;
    this.endpoint = `${hostname}:${port || PORT}`;
    this.#client =
      protocol === "etcds:"
        ? createTlsClient(this.endpoint, hostname)
        : new Client(this.endpoint, credentials.createInsecure(), CHANNEL_OPTIONS);
  }

  /** Rejects with StoreError. */
  request<Req, Res>(method: MethodDefinition<Req, Res>, request: Req, timeoutMs: number) {
    const send = () => this.#send(method, request, timeoutMs, this.#metadata);
    // Log in only if there is a user name: every etcd user has one, and a password from
    // RINGBENCH_STORE_PASSWORD may be meant for another store.
    return this.#credentials.name === "" ? send() : this.#sendAuthenticated(send);
  }

  async #sendAuthenticated<T>(send: () => Promise<T>): Promise<T> {
    const login = (this.#login ??= this.#logIn());
    await login;
    try {
      return await send();
    } catch (error) {
      if (!(error instanceof TokenExpiredError)) throw error;
      // If several requests are rejected at once, only the first logs in again; the rest wait for
      // that login.
      if (this.#login === login) this.#login = this.#logIn();
      await this.#login;
      return send();
    }
  }

  async #logIn(): Promise<void> {
    try {
      // Send no token: an expired token would make the login itself fail.
      const metadata = new Metadata();
      const { token } = await this.#send(LOG_IN, this.#credentials, CONNECT_TIMEOUT_MS, metadata);
      this.#metadata = new Metadata();
      this.#metadata.set("token", token);
    } catch (error) {
      this.#login = undefined;
      throw error;
    }
  }

  #send<Req, Res>(
    { path, requestSerialize, responseDeserialize }: MethodDefinition<Req, Res>,
    request: Req,
    timeoutMs: number,
    metadata: Metadata,
  ): Promise<Res> {
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        metadata,
        { deadline: wallClockMs() + timeoutMs },
        (error, response) => {
          if (error === null) resolve(response!);
          else reject(toStoreError(error, this.endpoint));
        },
      );
    });
  }

  close(): void {
    this.#client.close();
  }
}

/** The index of the member that receives the writes. */
const WRITE_MEMBER = 0;

class Members {
  readonly count: number;
  readonly #connections: readonly Connection[];

  constructor(addresses: readonly URL[], user: Login) {
    this.count = addresses.length;
    this.#connections = addresses.map((address) => new Connection(address, user));
  }

  /**
   * Sends a request to the member with the given index. If that member is unreachable, the request
   * had no effect and is sent to the next member. Rejects with StoreError.
   */
  async request<Req, Res>(
    method: MethodDefinition<Req, Res>,
    request: Req,
    member = WRITE_MEMBER,
    timeoutMs = RESPONSE_TIMEOUT_MS,
  ): Promise<Res> {
    for (let tries = 1; ; tries++) {
      const connection = this.#connections[(member + tries - 1) % this.count]!;
      try {
        return await connection.request(method, request, timeoutMs);
      } catch (error) {
        const isReachable = STORE_ERRORS.codeOf(error) !== "STORE_UNREACHABLE";
        if (isReachable || tries === this.count) throw error;
      }
    }
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }
}

/**
 * Creates a TLS client. TLS does not allow an IP address as the server name (SNI), but grpc-js
 * would send one. For an IP address, a placeholder name is sent instead, and the certificate is
 * checked against the address.
 */
function createTlsClient(endpoint: string, hostname: string): Client {
  const host = hostname.replace(/^\[|\]$/g, "");
  const checkIdentity = (_: string, certificate: PeerCertificate) => {
    return checkServerIdentity(host, certificate);
  };
  // Trust Node's certificate authorities, as the other adapters do; gRPC's own may be configured
  // differently.
  const security = credentials.createFromSecureContext(createSecureContext(), {
    checkServerIdentity: checkIdentity,
  });
  const name = isIP(host) === 0 ? {} : { "grpc.ssl_target_name_override": "etcd" };
  return new Client(endpoint, security, { ...CHANNEL_OPTIONS, ...name });
}

async function openStore(members: Members, use: StoreUse): Promise<ServedStore> {
  const { version } = await members.request(STATUS, {}, WRITE_MEMBER, CONNECT_TIMEOUT_MS);
  const copies = (await members.request(MEMBER_LIST, {})).members.length;
  const names = createSpaceKeys(use.space);
  const isLinearizable = use.read === "linearizable";
  const readGuarantee = isLinearizable ? "never stale" : "may be stale";
  const writeGuarantee = `${use.write} writes: no acknowledged write is lost`;
  return {
    clients: Array.from({ length: members.count }, (_, member) => {
      return new EtcdClient(members, member, names, !isLinearizable);
    }),
    version: `etcd ${version}`,
    copies,
    durability: "group",
    // etcd guarantees that no fault loses an acknowledged write.
    keepsWrites: true,
    // The consistency guarantee.
    promise: isLinearizable ? "linearizable" : "eventual",
    notes: [`${use.read} reads: ${readGuarantee}; ${writeGuarantee}`],
    ...createSpace(members, names),
  };
}

function createSpace(members: Members, { marker, records, end }: SpaceKeys): ServedSpace {
  return {
    async owner() {
      const [mark] = (await members.request(RANGE, { key: marker })).kvs;
      if (mark !== undefined) return `${mark.value}` === OWNER_MARK ? "ringbench" : "somebody else";
      const firstRecordRequest = { key: records, rangeEnd: end, limit: 1, keysOnly: true };
      const { kvs } = await members.request(RANGE, firstRecordRequest);
      return kvs.length > 0 ? "somebody else" : "nobody";
    },
    async claim() {
      await members.request(PUT, { key: marker, value: Buffer.from(OWNER_MARK) });
    },
    // Whether the space supports scans in key order.
    hasOrder: async () => true,
    async clear() {
      const page = { key: records, rangeEnd: end, limit: KEYS_PER_DELETE, keysOnly: true };
      for (let next: Buffer | undefined = records; next !== undefined;) {
        const { kvs, more } = await members.request(RANGE, page);
        next = more ? getKeyAfter(kvs.at(-1)!.key) : undefined;
        await members.request(DELETE, { key: records, rangeEnd: next ?? end });
      }
      // Delete the marker last, so that an interrupted clear can be retried.
      await members.request(DELETE, { key: marker });
    },
    close: async () => members.close(),
  };
}

/** The marker key and the key range of one key space. */
interface SpaceKeys {
  readonly marker: Buffer;
  /** The prefix of every record key. */
  readonly records: Buffer;
  /** Greater than the key of any record. */
  readonly end: Buffer;
}

function createSpaceKeys(space: string): SpaceKeys {
  const marker = `ringbench:${space}`;
  // ";" is the character after ":".
  const records = Buffer.from(`${marker}:`);
  const end = Buffer.from(`${marker};`);
  return { marker: Buffer.from(marker), records, end };
}

/**
 * Implements record expiry: etcd deletes a record when its lease expires. Granting a lease costs a
 * write, so records written within the same second share one lease, which lasts one second longer
 * than requested.
 */
class Leases {
  readonly #members: Members;
  #last: Promise<Lease> | undefined;
  #expireSeconds = 0;
  #untilMs = 0;

  constructor(members: Members) {
    this.#members = members;
  }

  acquire(expireSeconds: number): Promise<Lease> {
    const now = wallClockMs();
    if (this.#last === undefined || now >= this.#untilMs || expireSeconds !== this.#expireSeconds) {
      const lease = this.#members.request(GRANT, { TTL: expireSeconds + 1 }).then(({ ID }) => ID);
      this.#last = lease;
      // If the grant fails, only the writes that waited for it fail; the next write requests a new
      // lease.
      lease.catch(() => {
        if (this.#last === lease) this.#last = undefined;
      });
      this.#expireSeconds = expireSeconds;
      this.#untilMs = now + 1000;
    }
    return this.#last;
  }
}

class EtcdClient extends DatabaseClient implements StoreClient {
  readonly expires = true;
  readonly #members: Members;
  /** The index of the member that this client reads from. */
  readonly #member: number;
  readonly #prefix: Buffer;
  readonly #end: Buffer;
  readonly #serializable: boolean;
  readonly #leases: Leases;

  constructor(
    members: Members,
    member: number,
    { records, end }: SpaceKeys,
    serializable: boolean,
  ) {
    super();
    this.#members = members;
    this.#member = member;
    this.#prefix = records;
    this.#end = end;
    this.#serializable = serializable;
    this.#leases = new Leases(members);
  }

  get(key: Uint8Array): Promise<Found> {
    const request = { key: this.#toStoreKey(key), serializable: this.#serializable };
    return this.#members.request(RANGE, request, this.#member).then(toFound);
  }

  /** Uses a linearizable read, which sees every acknowledged write. */
  getFromAll(key: Uint8Array): Promise<Found> {
    return this.#members.request(RANGE, { key: this.#toStoreKey(key) }).then(toFound);
  }

  put(
    key: Uint8Array,
    value: Uint8Array,
    _context?: Uint8Array,
    expireSeconds = 0,
  ): Promise<Found> {
    const request = { key: this.#toStoreKey(key), value };
    if (expireSeconds === 0) return this.#members.request(PUT, request).then(toDone);
    return this.#leases.acquire(expireSeconds).then((lease) => {
      return this.#members.request(PUT, { ...request, lease }).then(toDone);
    });
  }

  async compareAndSet(
    key: Uint8Array,
    expected: Uint8Array | undefined,
    value: Uint8Array,
    expireSeconds = 0,
  ): Promise<boolean> {
    const name = this.#toStoreKey(key);
    const lease = expireSeconds === 0 ? {} : { lease: await this.#leases.acquire(expireSeconds) };
    const requestPut = { key: name, value, ...lease };
    const state =
      expected === undefined
        ? ({ target: "VERSION", version: 0 } as const)
        : ({ target: "VALUE", value: expected } as const);
    const request = { compare: [{ key: name, ...state }], success: [{ requestPut }] };
    return (await this.#members.request(TXN, request)).succeeded;
  }

  delete(key: Uint8Array): Promise<Found> {
    return this.#members.request(DELETE, { key: this.#toStoreKey(key) }).then(toDone);
  }

  scan(from: Uint8Array, limit: number): Promise<FoundRange> {
    const range = { key: this.#toStoreKey(from), rangeEnd: this.#end, limit };
    const request = { ...range, serializable: this.#serializable };
    return this.#members.request(RANGE, request, this.#member).then(this.#toFoundRange);
  }

  #toStoreKey(key: Uint8Array): Buffer {
    return Buffer.concat([this.#prefix, key]);
  }

  readonly #toFoundRange = ({ kvs, more }: RangeResponse): FoundRange => {
    const entries = kvs.map(({ key, value }) => {
      return { key: key.subarray(this.#prefix.length), values: [value] };
    });
    return { entries, next: more ? getKeyAfter(entries.at(-1)!.key) : undefined };
  };
}

function toFound({ kvs }: RangeResponse): Found {
  return { values: kvs.length === 0 ? [] : [kvs[0]!.value], attempts: 1 };
}

const PASSWORD_ADVICE = "specify the user name and password as etcd://NAME:PASSWORD@HOST:PORT";
const CERTIFICATE_ADVICE =
  "set NODE_EXTRA_CA_CERTS to the CA certificate file, or use the " +
  "host name that is in the certificate";
const QUOTA_ADVICE =
  "compact and defragment etcd and disarm its alarm, or raise --quota-backend-bytes";
const REQUEST_SIZE_ADVICE = "use smaller values, or raise --max-request-bytes (default 1.5 MiB)";
const ADDRESS_ADVICE = "check the address (use etcds:// for TLS) and that the store is running";

/**
 * Matches the errors for a token that has expired, or that was issued before the permissions last
 * changed.
 */
const TOKEN_EXPIRED = /invalid auth token|revision of auth store is old/;

/** A request was rejected because its auth token is no longer valid. */
class TokenExpiredError extends StoreError {}

/**
 * Maps error text from etcd, gRPC and TLS to an error code and advice. The first matching pattern
 * wins, and only the matched text is shown to the user.
 */
const FAILURES: readonly (readonly [RegExp, StoreErrorCode, string])[] = [
  [
    /authentication is not enabled/,
    "STORE_PASSWORD",
    "remove the user name and password from the address",
  ],
  [
    TOKEN_EXPIRED,
    "STORE_PASSWORD",
    "the auth token expires immediately; raise the TTL in etcd's --auth-token",
  ],
  [/authentication failed|user name is empty|permission denied/, "STORE_PASSWORD", PASSWORD_ADVICE],
  [/not supported for learner/, "STORE_READ_ONLY", "use the address of a voting member"],
  [/database space exceeded/, "STORE_FULL", QUOTA_ADVICE],
  [/request is too large|message larger than max/, "STORE_UNSUPPORTED", REQUEST_SIZE_ADVICE],
  [
    /alert (bad certificate|certificate required)/,
    "STORE_CERTIFICATE",
    "the server requires a client certificate",
  ],
  [/[^:. ][^:.]*certificate[^:;]*/, "STORE_CERTIFICATE", CERTIFICATE_ADVICE],
  [/No connection established|Name resolution failed/, "STORE_UNREACHABLE", ADDRESS_ADVICE],
  [
    /request timed out|Deadline exceeded/,
    "STORE_TIMEOUT",
    "check the etcd members and the network",
  ],
];

/** After these status codes, the operation may or may not have been applied. */
const OUTCOME_UNKNOWN: ReadonlySet<status> = new Set([
  ...[status.UNAVAILABLE, status.CANCELLED, status.INTERNAL, status.UNKNOWN],
]);

function toStoreError(error: ServiceError, endpoint: string): StoreError {
  const { code, details } = error;
  for (const [pattern, errorCode, advice] of FAILURES) {
    const matchedText = pattern.exec(details)?.[0];
    if (matchedText === undefined) continue;
    const ErrorClass = pattern === TOKEN_EXPIRED ? TokenExpiredError : StoreError;
    return new ErrorClass(errorCode, `${endpoint}: ${matchedText}; ${advice}`, { cause: error });
  }
  const errorCode = OUTCOME_UNKNOWN.has(code) ? "STORE_LOST" : "STORE_REFUSED";
  return new StoreError(errorCode, `${endpoint}: ${details.split("\n")[0]}`, { cause: error });
}
