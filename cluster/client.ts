// The client of a cluster. It sends each request to a suitable coordinator, tries another
// coordinator if there is no response, and reports the outcome of every request
// (client/requests.ts).
//
// Rules:
//  C1. The values, contexts and keys in a response are views into the received message and must not
//      be modified. The keys, values and contexts of a request must not be modified until it has
//      completed.
//  C2. Requests reject only with ClusterError. Requests that cannot possibly succeed are rejected
//      before anything is sent.
//  C3. A retry reuses the id of its request, so that a write is applied only once.
//
// Under overload, requests wait in the client (client/pending.ts). If they were refused at once,
// callers that retry would keep the process too busy to read responses. The limit applies from the
// start, because a first burst would otherwise fill all nodes for seconds.
//
// Downsides: a burst of 10,000 requests is spread over some tens of milliseconds. While one request
// waits, later ones are delayed by up to 10 ms. An overloaded client process refuses late.

import {
  type ClientOptions,
  type ClientRuntime,
  checkTimeout,
  type DeleteOptions,
  NO_LEVEL,
  READ_MODE,
  type ReadOptions,
  type RequestOptions,
  resolveClientLimits,
  type WriteOptions,
} from "./client/options.ts";
import type { FinalResponse, ResultConverter } from "./client/pending.ts";
import { ClientRequests } from "./client/requests.ts";
import { type KeyspaceRoutes, Routes, requireBytes } from "./client/routes.ts";
import { ClusterError } from "./errors.ts";
import { keepsSiblings } from "./keyspace.ts";
import type { Ownership } from "./ownership/ownership.ts";
import { type Consistency, toReadConsistency } from "./replication/consistency.ts";
import type { NodeId } from "./runtime.ts";
import {
  type AnsweredBy,
  type AnswerMessage,
  type ClientMessage,
  type GetMessage,
  Kind,
  type ManyAnswerMessage,
  type ManyEntry,
  type ReadMode,
} from "./wire/message.ts";

export interface ScanRange {
  /** Inclusive. Default: the first key. */
  readonly from?: Uint8Array;
  /** Exclusive. Default: up to the last key. */
  readonly to?: Uint8Array;
  /** The number of keys per page, at least 1. Default: 100. */
  readonly pageKeys?: number;
}

const NO_BYTES = new Uint8Array(0);
const NO_OPTIONS: ReadOptions & WriteOptions = {};

export class ClusterClient {
  readonly #routes: Routes;
  readonly #requests: ClientRequests;
  readonly #clock: ClientRuntime["clock"];
  readonly #timeoutMs: number;
  /** The last `mode` option, and the same with defaults filled in; most requests repeat it. */
  #lastModeOption: Partial<ReadMode> = READ_MODE;
  #lastMode: ReadMode = READ_MODE;

  /** @throws ClusterError CLUSTER_SETTINGS */
  constructor(runtime: ClientRuntime, options: ClientOptions) {
    const limits = resolveClientLimits(options);
    this.#clock = runtime.clock;
    this.#timeoutMs = limits.timeoutMs;
    this.#routes = new Routes(options);
    this.#requests = new ClientRequests(runtime, this.#routes, { ...options, ...limits });
  }

  /** The number of requests that are waiting for a response. */
  get pending(): number {
    return this.#requests.size;
  }

  /**
   * Switches to another ring (an assignment of keys to nodes). Further attempts of pending requests
   * also use the new ring.
   */
  useOwnership(ownership: Ownership): void {
    this.#routes.setOwnership(ownership);
  }

  get(keyspace: string, key: Uint8Array, options: ReadOptions = NO_OPTIONS): Promise<GetResult> {
    try {
      const { consistency = NO_LEVEL, timeoutMs = this.#timeoutMs } = options;
      const routes = this.#validateRequest("read", keyspace, key, NO_BYTES, consistency, timeoutMs);
      const message: GetMessage = {
        kind: Kind.get,
        attempt: this.#requests.nextAttempt(),
        epoch: this.#routes.epoch,
        keyspace,
        timeoutMs,
        key,
        consistency,
        mode: this.#resolveMode(options.mode),
      };
      return this.#begin(routes, message, consistency, toGetResult);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  put(
    keyspace: string,
    key: Uint8Array,
    value: Uint8Array,
    options: WriteOptions = NO_OPTIONS,
  ): Promise<WriteResult> {
    // Internally, an undefined value means a delete, so map it to `null`, which fails the type
    // check.
    return this.#write(keyspace, key, value ?? (null as never), options);
  }

  /**
   * Deletes a key; also succeeds if the key has no value. In a keyspace with siblings, a delete
   * removes only the values covered by its context, so without the `context` option the key is read
   * first, within the same `timeoutMs`. `context: undefined` is the context of a read that found
   * nothing, so it removes no values.
   */
  delete(
    keyspace: string,
    key: Uint8Array,
    options: DeleteOptions = NO_OPTIONS,
  ): Promise<WriteResult> {
    try {
      const { consistency = NO_LEVEL, timeoutMs = this.#timeoutMs, blind } = options;
      const routes = this.#validateRequest(
        "write",
        keyspace,
        key,
        undefined,
        consistency,
        timeoutMs,
      );
      if ("context" in options || blind === true || !keepsSiblings(routes.keyspace)) {
        return this.#write(keyspace, key, undefined, options);
      }
      // The key is needed again after the read, when the caller may have reused its buffer.
      const keyCopy = new Uint8Array(key);
      return this.#readAndDelete(keyspace, keyCopy, { ...options, consistency, timeoutMs });
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async #readAndDelete(
    keyspace: string,
    key: Uint8Array,
    options: WriteOptions & Required<RequestOptions>,
  ): Promise<WriteResult> {
    const endMs = this.#clock.nowMs() + options.timeoutMs;
    const readOptions = {
      consistency: toReadConsistency(options.consistency),
      timeoutMs: options.timeoutMs,
    };
    const { context } = await this.get(keyspace, key, readOptions);
    const timeoutMs = Math.max(1, endMs - this.#clock.nowMs());
    return this.#write(keyspace, key, undefined, { ...options, context, timeoutMs });
  }

  /**
   * Sets the key to `value` if it currently has the value `expected`. Requires a linearizable
   * keyspace. An undefined `expected` means that the key must be absent; an undefined `value`
   * deletes the key. A mismatch is reported in the result, not as an error.
   */
  compareAndSet(
    keyspace: string,
    key: Uint8Array,
    expected: Uint8Array | undefined,
    value: Uint8Array | undefined,
    options: Pick<RequestOptions, "timeoutMs"> = NO_OPTIONS,
  ): Promise<SwapResult> {
    try {
      const { timeoutMs = this.#timeoutMs } = options;
      const routes = this.#validateRequest("write", keyspace, key, value, NO_LEVEL, timeoutMs);
      if (expected !== undefined) requireBytes("expected value", expected);
      if (routes.keyspace.conflicts !== "linearizable") {
        const advice = "use a linearizable keyspace";
        const message =
          `keyspace ${JSON.stringify(keyspace)} does not ` + `support compare-and-set; ${advice}`;
        throw new ClusterError("CLUSTER_KEYSPACE", message);
      }
      const header = this.#createHeader(keyspace, timeoutMs);
      const id = this.#requests.ids.begin();
      const kind = Kind.compareAndSet;
      const { aloneMs, writes } = this.#requests;
      // `openFrom` and `aloneMs` help to deduplicate retries; see `#write`.
      const openFrom = writes.getLowestPending(id.number);
      const message = { ...header, kind, key, expected, value, id, openFrom, aloneMs };
      return this.#begin(routes, message, NO_LEVEL, toSwapResult);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  getMany(
    keyspace: string,
    keys: readonly Uint8Array[],
    options: ReadOptions = NO_OPTIONS,
  ): Promise<ManyResult> {
    try {
      const { consistency = NO_LEVEL, timeoutMs = this.#timeoutMs } = options;
      const routes = this.#validateRequest(
        "read",
        keyspace,
        NO_BYTES,
        NO_BYTES,
        consistency,
        timeoutMs,
      );
      for (const key of keys) routes.checkKey(key);
      const header = this.#createHeader(keyspace, timeoutMs);
      const mode = this.#resolveMode(options.mode);
      const kind = Kind.getMany;
      const message = { ...header, kind, keys, consistency, mode };
      return this.#begin(routes, message, consistency, toManyResult);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Reads one page. It may have fewer keys than requested and still not be the last. */
  scanPage(
    keyspace: string,
    range: ScanRange,
    options: RequestOptions = NO_OPTIONS,
  ): Promise<ScanPage> {
    try {
      const { consistency = NO_LEVEL, timeoutMs = this.#timeoutMs } = options;
      const { from = NO_BYTES, to, pageKeys: limit = 100 } = range;
      const routes = this.#validateRequest(
        "read",
        keyspace,
        from,
        NO_BYTES,
        consistency,
        timeoutMs,
      );
      if (to !== undefined) routes.checkKey(to);
      if (!Number.isSafeInteger(limit) || limit < 1) {
        const message = `pageKeys must be a positive integer, got ${limit}`;
        throw new ClusterError("CLUSTER_SETTINGS", message);
      }
      const header = this.#createHeader(keyspace, timeoutMs);
      const kind = Kind.scan;
      const message = { ...header, kind, from, to, limit, consistency };
      return this.#begin(routes, message, consistency, toScanPage);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Reads the keys of a range page by page. There is no snapshot: each key has the value that it
   * had when it was read. After an error, resume from the `next` of the last page.
   */
  async *scan(
    keyspace: string,
    range: ScanRange = {},
    options: RequestOptions = NO_OPTIONS,
  ): AsyncGenerator<ScanPage, void, undefined> {
    let from = range.from ?? NO_BYTES;
    for (;;) {
      const page = await this.scanPage(keyspace, { ...range, from }, options);
      yield page;
      if (page.next === undefined) return;
      from = page.next;
    }
  }

  /** Rejects pending and later requests with CLUSTER_CLOSED. May be called twice. */
  close(): void {
    this.#requests.close();
  }

  #write(
    keyspace: string,
    key: Uint8Array,
    value: Uint8Array | undefined,
    options: WriteOptions,
  ): Promise<WriteResult> {
    try {
      const { consistency = NO_LEVEL, timeoutMs = this.#timeoutMs } = options;
      const { context, wantsValues = false } = options;
      const routes = this.#validateRequest("write", keyspace, key, value, consistency, timeoutMs);
      if (context !== undefined) requireBytes("context", context);
      const header = this.#createHeader(keyspace, timeoutMs);
      const id = this.#requests.ids.begin();
      const { aloneMs, writes } = this.#requests;
      const change = {
        key,
        value,
        context,
        id,
        // The lowest number of any pending write; writes with lower numbers are never retried.
        openFrom: writes.getLowestPending(id.number),
        // How long this attempt remains the only one, unless it is rejected.
        aloneMs,
      };
      const message = { ...header, kind: Kind.put, ...change, consistency, wantsValues };
      return this.#begin(routes, message, consistency, toGetResult);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  #validateRequest(
    operation: "read" | "write",
    keyspace: string,
    key: Uint8Array,
    value: Uint8Array | undefined,
    consistency: Consistency,
    timeoutMs: number,
  ): KeyspaceRoutes {
    const routes = this.#routes.getKeyspaceRoutes(keyspace);
    routes.checkKey(key);
    if (value !== undefined) routes.checkValue(value);
    if (timeoutMs !== this.#timeoutMs) checkTimeout("timeoutMs", timeoutMs);
    routes.check(operation, consistency);
    return routes;
  }

  #begin<T>(
    routes: KeyspaceRoutes,
    message: ClientMessage,
    consistency: Consistency,
    toResult: ResultConverter<T>,
  ): Promise<T> {
    return this.#requests.begin(routes, message, routes.isLocal(consistency), toResult);
  }

  /**
   * Returns the fields common to all request messages. `epoch` is the version of the client's ring.
   */
  #createHeader(keyspace: string, timeoutMs: number) {
    const { epoch } = this.#routes;
    return { attempt: this.#requests.nextAttempt(), epoch, keyspace, timeoutMs };
  }

  /**
   * Fills in the defaults of a read mode. Caches the last result, because most requests repeat it.
   */
  #resolveMode(mode: Partial<ReadMode> | undefined): ReadMode {
    if (mode === undefined) return READ_MODE;
    if (mode !== this.#lastModeOption) {
      this.#lastModeOption = mode;
      this.#lastMode = { ...READ_MODE, ...mode };
    }
    return this.#lastMode;
  }
}

/** The fields that all results have. */
interface BaseResult {
  /** The primary and fallback replicas that responded, and their data centres. */
  readonly answeredBy: AnsweredBy;
  /** The node that coordinated the request and sent the response. */
  readonly coordinator: NodeId;
  /** The number of attempts that were sent, at least 1. */
  readonly attempts: number;
}

export interface GetResult extends BaseResult {
  /** All siblings; empty when the key has no value. */
  readonly values: readonly Uint8Array[];
  /** Pass this to a write to overwrite these values; undefined if the key was never written. */
  readonly context: Uint8Array | undefined;
}

export interface WriteResult extends BaseResult {
  /** With `wantsValues`, the values on the coordinating replica after the write. */
  readonly values: readonly Uint8Array[];
  readonly context: Uint8Array | undefined;
}

export interface SwapResult extends BaseResult {
  readonly isSwapped: boolean;
  /** The value found instead of the expected one; undefined if absent, or if the swap succeeded. */
  readonly found: Uint8Array | undefined;
}

export interface ManyResult extends BaseResult {
  /** One entry per key, in the given order; a key that could not be read has an error. */
  readonly entries: readonly ManyEntry[];
}

export interface ScanPage extends BaseResult {
  /** The keys that have a value, in ascending order. */
  readonly entries: readonly ManyEntry[];
  /** The first key that was not read, to be used as the next `from`. Undefined at the end. */
  readonly next: Uint8Array | undefined;
}

/** Also converts the response to a write, which has the same fields. */
function toGetResult(response: FinalResponse, attempts: number, coordinator: NodeId): GetResult {
  const { values, context, answeredBy } = response as AnswerMessage;
  return { values, context, answeredBy, coordinator, attempts };
}

function toSwapResult(response: FinalResponse, attempts: number, coordinator: NodeId): SwapResult {
  const { isSwapped, values, answeredBy } = response as AnswerMessage;
  return { isSwapped, found: isSwapped ? undefined : values[0], answeredBy, coordinator, attempts };
}

function toManyResult(response: FinalResponse, attempts: number, coordinator: NodeId): ManyResult {
  const { entries, answeredBy } = response as ManyAnswerMessage;
  return { entries, answeredBy, coordinator, attempts };
}

function toScanPage(response: FinalResponse, attempts: number, coordinator: NodeId): ScanPage {
  const { entries, next, answeredBy } = response as ManyAnswerMessage;
  return { entries, next, answeredBy, coordinator, attempts };
}
