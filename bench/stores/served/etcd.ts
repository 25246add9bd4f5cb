// etcd, by version 3 of its API.
//
// A record is one key under `ringbench:SPACE:`. etcd keeps keys in the order of their bytes, so
// that scans need no more.
//
// Levels. Reads: a `linearizable` one waits until a majority confirms what the asked member knows.
// A `serializable` one is answered by that member alone, which may be behind or cut off. Writes: a
// `quorum` has each in its log, always.
//
// Members. An address may name several, which share the reads: each logical client reads from one
// of them. Writes go to the first. If nothing answers there, the next one is asked.
//
// Durability is `group`: members sync their logs before they answer, once for all that waits. So a
// `serializable` read may be old, and yet no acknowledged write is lost.
//
// Logins. A token ends after some minutes, and with the member that gave it. Each connection has
// its own, and logs in again when it is refused: nothing has happened then.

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
import { wallClockMs } from "../../../engines/storage/machine.ts";
import type { Found, FoundRange, StoreClient } from "../../measure/store-client.ts";
import { STORE_ERRORS, StoreError, type StoreErrorCode } from "../../system/store-error.ts";
import { type Login, loginOf } from "./login.ts";
import {
  MEMBERS,
  type ServedKind,
  type ServedSpace,
  type ServedStore,
  type StoreUse,
} from "./served-store.ts";

const PORT = 2379;
const CONNECT_MS_MAX = 5000;
/** etcd itself gives a request up after 7 s without a majority; this is for a lost member. */
const ANSWER_MS_MAX = 10_000;
const RECONNECT_MS = 50;
/** One request must not hold the others up for long. */
const KEYS_PER_DELETE = 10_000;

const CHANNEL_OPTIONS = {
  // A scan may find more than the default of 4 MiB.
  "grpc.max_receive_message_length": -1,
  "grpc.initial_reconnect_backoff_ms": RECONNECT_MS,
  "grpc.max_reconnect_backoff_ms": RECONNECT_MS,
  // What is measured is the store, and not a proxy that the environment names.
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
    const others = address.searchParams.get(MEMBERS)?.split(",") ?? [];
    const all = [address, ...others.map((host) => new URL(`${address.protocol}//${host}`))];
    const members = new Members(all, loginOf(address));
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
  /** Not inclusive; only `key` without it. */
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

/** Its number has 64 bits. */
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
const RANGE = methodOf<RangeRequest, RangeResponse>("KV", "Range");
const PUT = methodOf<PutRequest, object>("KV", "Put");
const TXN = methodOf<TxnRequest, { succeeded: boolean }>("KV", "Txn");
const GRANT = methodOf<{ TTL: number }, { ID: Lease }>("Lease", "LeaseGrant");
const DELETE = methodOf<Pick<RangeRequest, "key" | "rangeEnd">, object>("KV", "DeleteRange");
const STATUS = methodOf<object, { version: string }>("Maintenance", "Status");
const MEMBER_LIST = methodOf<object, { members: readonly object[] }>("Cluster", "MemberList");
const LOG_IN = methodOf<Login, { token: string }>("Auth", "Authenticate");

function methodOf<Q, A>(service: string, name: string): MethodDefinition<Q, A> {
  return (PROTO[`etcdserverpb.${service}`] as ServiceDefinition)[name] as MethodDefinition<Q, A>;
}

/** All logical clients share it, since HTTP/2 carries many requests at once. */
class Connection {
  readonly place: string;
  readonly #client: Client;
  readonly #who: Login;
  /** Has the token of who logged in. */
  #metadata = new Metadata();
  /** The last one, which may have failed. */
  #login: Promise<void> | undefined;

  constructor(address: URL, who: Login) {
    this.#who = who;
    const { hostname, port, protocol } = address;
    this.place = `${hostname}:${port || PORT}`;
    this.#client =
      protocol === "etcds:"
        ? secureClient(this.place, hostname)
        : new Client(this.place, credentials.createInsecure(), CHANNEL_OPTIONS);
  }

  /** Resolves to what `read` makes of the answer. Rejects with StoreError. */
  ask<Q, A, T>(
    method: MethodDefinition<Q, A>,
    request: Q,
    read: (answer: A) => T,
    answerMsMax = ANSWER_MS_MAX,
  ): Promise<T> {
    const send = () => this.#send(method, request, read, answerMsMax, this.#metadata);
    // RINGBENCH_STORE_PASSWORD may be meant for another store; users of etcd always have a name.
    return this.#who.name === "" ? send() : this.#asUser(send);
  }

  async #asUser<T>(send: () => Promise<T>): Promise<T> {
    const login = (this.#login ??= this.#logIn());
    await login;
    try {
      return await send();
    } catch (error) {
      if (!(error instanceof LoginOver)) throw error;
      // Of all requests that are refused at once, the first logs in for the others.
      if (this.#login === login) this.#login = this.#logIn();
      await this.#login;
      return send();
    }
  }

  async #logIn(): Promise<void> {
    const metadataOf = ({ token }: { readonly token: string }) => {
      const metadata = new Metadata();
      metadata.set("token", token);
      return metadata;
    };
    try {
      // A token that has ended would have the login refused too.
      const none = new Metadata();
      this.#metadata = await this.#send(LOG_IN, this.#who, metadataOf, CONNECT_MS_MAX, none);
    } catch (error) {
      this.#login = undefined;
      throw error;
    }
  }

  #send<Q, A, T>(
    { path, requestSerialize, responseDeserialize }: MethodDefinition<Q, A>,
    request: Q,
    read: (answer: A) => T,
    answerMsMax: number,
    metadata: Metadata,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        path,
        requestSerialize,
        responseDeserialize,
        request,
        metadata,
        { deadline: wallClockMs() + answerMsMax },
        (error, answer) => {
          if (error === null) resolve(read(answer!));
          else reject(storeError(error, this.place));
        },
      );
    });
  }

  close(): void {
    this.#client.close();
  }
}

/** The member that takes the writes. */
const FIRST = 0;

class Members {
  readonly count: number;
  readonly #connections: readonly Connection[];

  constructor(addresses: readonly URL[], who: Login) {
    this.count = addresses.length;
    this.#connections = addresses.map((address) => new Connection(address, who));
  }

  /**
   * Asks the member with this number, or the next one if nothing answers there, since nothing has
   * happened then. Rejects with StoreError.
   */
  async ask<Q, A, T>(
    member: number,
    method: MethodDefinition<Q, A>,
    request: Q,
    read: (answer: A) => T,
    answerMsMax?: number,
  ): Promise<T> {
    for (let tries = 1; ; tries++) {
      const connection = this.#connections[(member + tries - 1) % this.count]!;
      try {
        return await connection.ask(method, request, read, answerMsMax);
      } catch (error) {
        const isThere = STORE_ERRORS.codeOf(error) !== "STORE_UNREACHABLE";
        if (isThere || tries === this.count) throw error;
      }
    }
  }

  close(): void {
    for (const each of this.#connections) each.close();
  }
}

/**
 * TLS has no addresses among the names of servers, and grpc-js would send one. So another name
 * stands for it, and the certificate is compared with the address.
 */
function secureClient(place: string, hostname: string): Client {
  const host = hostname.replace(/^\[|\]$/g, "");
  const checkIdentity = (_: string, certificate: PeerCertificate) => {
    return checkServerIdentity(host, certificate);
  };
  // The authorities that Node trusts, as with other stores; those of gRPC may be set apart.
  const security = credentials.createFromSecureContext(createSecureContext(), {
    checkServerIdentity: checkIdentity,
  });
  const name = isIP(host) === 0 ? {} : { "grpc.ssl_target_name_override": "etcd" };
  return new Client(place, security, { ...CHANNEL_OPTIONS, ...name });
}

/** The value of the marker: another one is somebody else's. */
const MARK = "made by ringbench";

async function openStore(members: Members, use: StoreUse): Promise<ServedStore> {
  const versionOf = (answer: { readonly version: string }) => answer.version;
  const version = await members.ask(FIRST, STATUS, {}, versionOf, CONNECT_MS_MAX);
  const copies = await members.ask(FIRST, MEMBER_LIST, {}, ({ members }) => members.length);
  const names = namesOf(use.space);
  const isLinearizable = use.read === "linearizable";
  const promise = isLinearizable ? "never stale" : "may be stale";
  const kept = `writes by a ${use.write}: none is lost`;
  return {
    clients: Array.from({ length: members.count }, (_, member) => {
      return new EtcdClient(members, member, names, !isLinearizable);
    }),
    version: `etcd ${version}`,
    copies,
    durability: "group",
    keepsWrites: true,
    promise: isLinearizable ? "linearizable" : "eventual",
    notes: [`reads ${use.read}: ${promise}; ${kept}`],
    ...spaceOn(members, names),
  };
}

function spaceOn(members: Members, { marker, records, end }: SpaceNames): ServedSpace {
  return {
    async owner() {
      const isAny = ({ kvs }: RangeResponse) => kvs.length > 0;
      const marks = ({ kvs }: RangeResponse) => kvs.map(({ value }) => String(value));
      const [mark] = await members.ask(FIRST, RANGE, { key: marker }, marks);
      if (mark !== undefined) return mark === MARK ? "ringbench" : "somebody else";
      const any = { key: records, rangeEnd: end, limit: 1, keysOnly: true };
      return (await members.ask(FIRST, RANGE, any, isAny)) ? "somebody else" : "nobody";
    },
    claim: () => members.ask(FIRST, PUT, { key: marker, value: Buffer.from(MARK) }, () => {}),
    hasOrder: async () => true,
    async clear() {
      const page = { key: records, rangeEnd: end, limit: KEYS_PER_DELETE, keysOnly: true };
      for (let next: Buffer | undefined = records; next !== undefined; ) {
        const { kvs, more } = await members.ask(FIRST, RANGE, page, (answer) => answer);
        next = more ? after(kvs.at(-1)!.key) : undefined;
        await members.ask(FIRST, DELETE, { key: records, rangeEnd: next ?? end }, () => {});
      }
      // Last, so that a clearing that was interrupted can be done again.
      await members.ask(FIRST, DELETE, { key: marker }, () => {});
    },
    close: async () => members.close(),
  };
}

/** Keys of a space. */
interface SpaceNames {
  readonly marker: Buffer;
  /** In front of each record's key. */
  readonly records: Buffer;
  /** Greater than the key of any record. */
  readonly end: Buffer;
}

function namesOf(space: string): SpaceNames {
  const marker = `ringbench:${space}`;
  // ";" is the character after ":".
  const [records, end] = [Buffer.from(`${marker}:`), Buffer.from(`${marker};`)];
  return { marker: Buffer.from(marker), records, end };
}

/** The next key that there can be. */
function after(key: Uint8Array): Buffer {
  return Buffer.concat([key, Buffer.alloc(1)]);
}

const DONE: Found = { values: [], attempts: 1 };

/**
 * Records vanish with their lease. Those of one second share it, since each lease costs a write of
 * its own; it lasts a second longer than asked for.
 */
class Leases {
  readonly #members: Members;
  #last: Promise<Lease> | undefined;
  #expireSeconds = 0;
  #untilMs = 0;

  constructor(members: Members) {
    this.#members = members;
  }

  for(expireSeconds: number): Promise<Lease> {
    const now = wallClockMs();
    if (this.#last === undefined || now >= this.#untilMs || expireSeconds !== this.#expireSeconds) {
      const leaseOf = ({ ID }: { readonly ID: Lease }) => ID;
      const lease = this.#members.ask(FIRST, GRANT, { TTL: expireSeconds + 1 }, leaseOf);
      this.#last = lease;
      // A refusal is of the writes that waited for it; the next write asks again.
      lease.catch(() => {
        if (this.#last === lease) this.#last = undefined;
      });
      this.#expireSeconds = expireSeconds;
      this.#untilMs = now + 1000;
    }
    return this.#last;
  }
}

class EtcdClient implements StoreClient {
  readonly wantsContext = false;
  readonly expires = true;
  readonly codeOf = STORE_ERRORS.codeOf;
  readonly isFatal = STORE_ERRORS.isFatal;
  readonly #members: Members;
  /** The one that it reads from. */
  readonly #member: number;
  readonly #prefix: Buffer;
  readonly #end: Buffer;
  readonly #serializable: boolean;
  readonly #leases: Leases;

  constructor(
    members: Members,
    member: number,
    { records, end }: SpaceNames,
    serializable: boolean,
  ) {
    this.#members = members;
    this.#member = member;
    this.#prefix = records;
    this.#end = end;
    this.#serializable = serializable;
    this.#leases = new Leases(members);
  }

  get(key: Uint8Array): Promise<Found> {
    const request = { key: this.#nameOf(key), serializable: this.#serializable };
    return this.#members.ask(this.#member, RANGE, request, foundOf);
  }

  /** A majority has all that any member has acknowledged. */
  getFromAll(key: Uint8Array): Promise<Found> {
    return this.#members.ask(FIRST, RANGE, { key: this.#nameOf(key) }, foundOf);
  }

  put(
    key: Uint8Array,
    value: Uint8Array,
    _context?: Uint8Array,
    expireSeconds = 0,
  ): Promise<Found> {
    const request = { key: this.#nameOf(key), value };
    if (expireSeconds === 0) return this.#members.ask(FIRST, PUT, request, doneOf);
    return this.#leases.for(expireSeconds).then((lease) => {
      return this.#members.ask(FIRST, PUT, { ...request, lease }, doneOf);
    });
  }

  async compareAndSet(
    key: Uint8Array,
    expected: Uint8Array | undefined,
    value: Uint8Array,
    expireSeconds = 0,
  ): Promise<boolean> {
    const name = this.#nameOf(key);
    const lease = expireSeconds === 0 ? {} : { lease: await this.#leases.for(expireSeconds) };
    const requestPut = { key: name, value, ...lease };
    const state =
      expected === undefined
        ? ({ target: "VERSION", version: 0 } as const)
        : ({ target: "VALUE", value: expected } as const);
    const request = { compare: [{ key: name, ...state }], success: [{ requestPut }] };
    return this.#members.ask(FIRST, TXN, request, ({ succeeded }) => succeeded);
  }

  delete(key: Uint8Array): Promise<Found> {
    return this.#members.ask(FIRST, DELETE, { key: this.#nameOf(key) }, doneOf);
  }

  scan(from: Uint8Array, limit: number): Promise<FoundRange> {
    const range = { key: this.#nameOf(from), rangeEnd: this.#end, limit };
    const request = { ...range, serializable: this.#serializable };
    return this.#members.ask(this.#member, RANGE, request, this.#rangeOf);
  }

  #nameOf(key: Uint8Array): Buffer {
    return Buffer.concat([this.#prefix, key]);
  }

  readonly #rangeOf = ({ kvs, more }: RangeResponse): FoundRange => {
    const entries = kvs.map(({ key, value }) => {
      return { key: key.subarray(this.#prefix.length), values: [value] };
    });
    return { entries, next: more ? after(entries.at(-1)!.key) : undefined };
  };
}

const doneOf = (): Found => DONE;

function foundOf({ kvs }: RangeResponse): Found {
  return { values: kvs.length === 0 ? [] : [kvs[0]!.value], attempts: 1 };
}

const PASSWORD = "give the name and the password as etcd://NAME:PASSWORD@HOST:PORT";
const AUTHORITY = "set NODE_EXTRA_CA_CERTS to the file of its authority, or use the name in it";
const SPACE = "compact and defragment it, disarm its alarm, or raise --quota-backend-bytes";
const SIZE = "take smaller values, or raise --max-request-bytes (1.5 MiB unless set)";
const ADDRESS = "check the address (etcds:// if it has TLS), and start the store";

/** The token has ended, or somebody has changed who may do what since it was given. */
const LOGIN_OVER = /invalid auth token|revision of auth store is old/;

/** A request was refused since its login has ended. */
class LoginOver extends StoreError {}

/** What etcd, gRPC and TLS say, as far as it is shown, and the cure. The first that fits counts. */
const FAILURES: readonly (readonly [RegExp, StoreErrorCode, string])[] = [
  [/authentication is not enabled/, "STORE_PASSWORD", "leave name and password out"],
  [LOGIN_OVER, "STORE_PASSWORD", "the login ends at once: let etcd's --auth-token last"],
  [/authentication failed|user name is empty|permission denied/, "STORE_PASSWORD", PASSWORD],
  [/not supported for learner/, "STORE_READ_ONLY", "give the address of a member that votes"],
  [/database space exceeded/, "STORE_FULL", SPACE],
  [/request is too large|message larger than max/, "STORE_UNSUPPORTED", SIZE],
  [/alert (bad certificate|certificate required)/, "STORE_CERTIFICATE", "it wants one of clients"],
  [/[^:. ][^:.]*certificate[^:;]*/, "STORE_CERTIFICATE", AUTHORITY],
  [/No connection established|Name resolution failed/, "STORE_UNREACHABLE", ADDRESS],
  [/request timed out|Deadline exceeded/, "STORE_TIMEOUT", "look at its members, and the network"],
];

/** With these the operation may have happened. */
const LOST: ReadonlySet<status> = new Set([
  ...[status.UNAVAILABLE, status.CANCELLED, status.INTERNAL, status.UNKNOWN],
]);

function storeError(error: ServiceError, place: string): StoreError {
  const { code, details } = error;
  for (const [pattern, as, cure] of FAILURES) {
    const said = pattern.exec(details)?.[0];
    if (said === undefined) continue;
    const ErrorOf = pattern === LOGIN_OVER ? LoginOver : StoreError;
    return new ErrorOf(as, `${place}: ${said}; ${cure}`, { cause: error });
  }
  const as = LOST.has(code) ? "STORE_LOST" : "STORE_REFUSED";
  return new StoreError(as, `${place}: ${details.split("\n")[0]}`, { cause: error });
}
