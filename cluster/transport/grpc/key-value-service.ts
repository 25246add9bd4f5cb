// The gRPC service `KeyValue` accepts requests from clients in any language, and passes them to its
// node's coordinator.
//
// Steps of a request:
//  1. The service converts it to the message that ringbench's own client would send
//     (wire/message.ts), but does not encode it.
//  2. The coordinator accepts or rejects the message and responds, as for any other client
//     (replication/coordinator.ts).
//  3. If the ring has changed meanwhile, or the node was overloaded, the service retries, because
//     these clients have no view of the ring or of the node's limits. All attempts of a write carry
//     the same id, so that it takes effect only once.
//
// Invariants:
//  I1. A failure is reported as `not-done` only if no attempt can have taken effect.

import type { Metadata, ServerDuplexStream, ServerUnaryCall, sendUnaryData } from "@grpc/grpc-js";
import { KEY_BYTES_MAX } from "../../../engines/engine.ts";
import { NO_LEVEL, READ_MODE, TIMEOUT_MS_MAX } from "../../client/options.ts";
import { WriteIds } from "../../client/write-ids.ts";
import type { RetryInfo } from "../../consensus/request.ts";
import { ClusterError, type ClusterErrorCode, type WriteFate } from "../../errors.ts";
import { type Keyspace, keepsSiblings } from "../../keyspace.ts";
import { type Consistency, toReadConsistency } from "../../replication/consistency.ts";
import type { Coordinator } from "../../replication/coordinator.ts";
import type { Runtime } from "../../runtime.ts";
import { encodeContext } from "../../versioning/codec.ts";
import type { RequestId } from "../../versioning/dvv-set.ts";
import {
  type AnsweredBy,
  type AnswerMessage,
  type ClientAnswer,
  type ClientMessage,
  Kind,
  type ManyAnswerMessage,
} from "../../wire/message.ts";
import type {
  AnsweredByProto,
  BatchRequest,
  BatchResponse,
  CompareAndSetRequest,
  CompareAndSetResponse,
  ConsistencyProto,
  DeleteRequest,
  GetRequest,
  GetResponse,
  OperationProto,
  OperationResultProto,
  PutRequest,
  ScanRequest,
  ScanResponse,
  WriteResponse,
} from "./definition.ts";
import { CHANNEL_OPTIONS } from "./dial.ts";
import { toGrpcStatus, truncateErrorText } from "./status.ts";

/** How many operations of a session run concurrently. Further operations wait in the stream. */
const SESSION_OPERATIONS_MAX = 4096;
/** How long a request without a deadline may take, in ms. */
const DEFAULT_TIMEOUT_MS = 5000;
const DEFAULT_PAGE_KEYS = 100;
const ATTEMPTS_MAX = 4;
/** The backoff before the second attempt, in ms; it doubles for each later attempt. */
const BACKOFF_MS = 20;
const RETRYABLE_CODES: ReadonlySet<ClusterErrorCode> = new Set([
  "CLUSTER_EPOCH",
  "CLUSTER_OVERLOADED",
]);
const SCAN_TIMEOUT_ERROR = new ClusterError(
  "CLUSTER_TIMEOUT",
  "the scan timed out: request fewer keys, or use a longer deadline",
);
/**
 * The context of a read that found nothing. Protobuf cannot distinguish empty bytes from an absent
 * field, and a delete without a context would remove values that were written after that read.
 */
const EMPTY_CONTEXT = encodeContext({ entries: [], timeMs: 0, timeCounter: 0 }).slice();

interface KeyValueParts {
  readonly keyspaces: readonly Pick<Keyspace, "name" | "conflicts">[];
  /** How many requests may be open; more are refused at once. */
  readonly requestsMax: number;
  readonly runtime: Pick<Runtime, "clock" | "timers" | "random">;
}

export class KeyValueService {
  /** Handles the requests; undefined until the node has started. */
  coordinator: Pick<Coordinator, "receive" | "recordFinished"> | undefined;
  readonly #parts: KeyValueParts;
  /** Replicas see all callers of this service as one client. */
  readonly #ids: WriteIds;
  #openRequests = 0;
  /** The sequence numbers of the writes in flight, in ascending order. */
  readonly #openWrites = new Set<number>();

  constructor(parts: KeyValueParts) {
    this.#parts = parts;
    this.#ids = new WriteIds(parts.runtime.random, (message) => {
      this.coordinator?.recordFinished(message);
    });
  }

  /** Returns the gRPC handlers of the service's methods. */
  handlers() {
    return {
      get: this.#unary((request: GetRequest, timeoutMs) => this.#get(request, timeoutMs)),
      put: this.#unary((request: PutRequest, timeoutMs) => this.#put(request, timeoutMs)),
      delete: this.#unary((request: DeleteRequest, timeoutMs) => this.#delete(request, timeoutMs)),
      compareAndSet: this.#unary((request: CompareAndSetRequest, timeoutMs) =>
        this.#compareAndSet(request, timeoutMs),
      ),
      scan: this.#unary(async (request: ScanRequest, timeoutMs, metadata) => {
        const { bytesMax } = readResponseLimit(metadata);
        return fitPage(await this.#scan(request, timeoutMs), bytesMax);
      }),
      batch: this.#unary(async ({ operations }: BatchRequest, timeoutMs, metadata) => {
        const size = readResponseLimit(metadata);
        const results = await Promise.all(operations.map((op) => this.#run(op, timeoutMs)));
        return { results: fitResults(results, size) };
      }),
      session: (stream: ServerDuplexStream<BatchRequest, BatchResponse>) => this.#session(stream),
    };
  }

  #unary<Request, Response>(
    run: (request: Request, timeoutMs: number, metadata: Metadata) => Promise<Response>,
  ) {
    return (call: ServerUnaryCall<Request, Response>, done: sendUnaryData<Response>): void => {
      run(call.request, this.#computeRemainingMs(call.getDeadline()), call.metadata).then(
        (response) => done(null, response),
        (error: unknown) => done(toGrpcStatus(error)),
      );
    };
  }

  /** Returns the time until a call's deadline, in ms. */
  #computeRemainingMs(deadline: Date | number): number {
    const atMs = Number(deadline);
    if (atMs === Number.POSITIVE_INFINITY) return DEFAULT_TIMEOUT_MS;
    // Some clients express "no deadline" as a deadline in the far future.
    return Math.min(TIMEOUT_MS_MAX, Math.max(1, atMs - this.#parts.runtime.clock.wallMs()));
  }

  /**
   * Sends results as they become ready. Results that are ready in the same tick are combined into
   * as few messages as possible.
   */
  #session(stream: ServerDuplexStream<BatchRequest, BatchResponse>): void {
    let responseLimit: ResponseLimit;
    try {
      responseLimit = readResponseLimit(stream.metadata);
    } catch (error) {
      stream.emit("error", toGrpcStatus(error));
      return;
    }
    const { bytesMax } = responseLimit;
    let open = 0;
    let results: OperationResultProto[] = [];
    let bytes = 0;
    let hasEnded = false;
    // Backpressure: the session is not read while its client is not reading the results.
    let isFull = false;
    const send = (): void => {
      if (results.length > 0 && !stream.write({ results })) isFull = true;
      results = [];
      bytes = 0;
    };
    const flush = (): void => {
      send();
      if (hasEnded && open === 0) stream.end();
    };
    const queueResult = (found: OperationResultProto): void => {
      let result = found;
      let size = estimateResultBytes(found);
      if (size > bytesMax) {
        result = fitResults([found], responseLimit)[0]!;
        size = estimateResultBytes(result);
      }
      if (bytes + size > bytesMax) send();
      bytes += size;
      if (results.push(result) === 1) queueMicrotask(flush);
    };
    const resume = (): void => {
      if (open < SESSION_OPERATIONS_MAX && !isFull) stream.resume();
    };
    stream.on("drain", () => {
      isFull = false;
      resume();
    });
    stream.on("data", ({ operations }: BatchRequest) => {
      for (const operation of operations) {
        open++;
        void this.#run(operation, DEFAULT_TIMEOUT_MS).then((result) => {
          open--;
          queueResult(result);
          resume();
        });
      }
      if (open >= SESSION_OPERATIONS_MAX || isFull) stream.pause();
    });
    stream.on("end", () => {
      hasEnded = true;
      flush();
    });
    stream.on("error", () => {});
  }

  async #run(operation: OperationProto, timeoutMs: number): Promise<OperationResultProto> {
    const { id } = operation;
    try {
      if (operation.get) return { id, get: await this.#get(operation.get, timeoutMs) };
      if (operation.put) return { id, write: await this.#put(operation.put, timeoutMs) };
      if (operation.delete) return { id, write: await this.#delete(operation.delete, timeoutMs) };
      if (operation.compareAndSet) {
        const compareAndSet = await this.#compareAndSet(operation.compareAndSet, timeoutMs);
        return { id, compareAndSet };
      }
      throw new ClusterError(
        "CLUSTER_MESSAGE",
        `operation ${id} is empty: set one of get, put, delete or compare_and_set`,
      );
    } catch (error) {
      if (!(error instanceof ClusterError)) {
        const message = truncateErrorText(String(error));
        return { id, failure: { code: "INTERNAL", message, mayBeDone: true } };
      }
      const { code, fate } = error;
      const message = truncateErrorText(error.message);
      return { id, failure: { code, message, mayBeDone: fate === "unknown" } };
    }
  }

  async #get(request: GetRequest, timeoutMs: number): Promise<GetResponse> {
    const { values, context, answeredBy } = await this.#request<AnswerMessage>({
      ...this.#createCommonFields(request.keyspace, timeoutMs),
      kind: Kind.get,
      mode: READ_MODE,
      key: toPlainBytes(request.key),
      consistency: toConsistency(request.consistency),
    });
    const seen = context ?? (this.#keepsSiblings(request.keyspace) ? EMPTY_CONTEXT : undefined);
    return { values, context: seen, answeredBy: toAnsweredByProto(answeredBy) };
  }

  #put({ value, ...request }: PutRequest, timeoutMs: number): Promise<WriteResponse> {
    return this.#putOrDelete(request, toPlainBytes(value), timeoutMs);
  }

  /**
   * In a keyspace that keeps siblings, a delete without a context would succeed but remove nothing,
   * so the key is read first to obtain a context.
   */
  async #delete(request: DeleteRequest, timeoutMs: number): Promise<WriteResponse> {
    if (request.context.length > 0 || !this.#keepsSiblings(request.keyspace)) {
      return this.#putOrDelete(request, undefined, timeoutMs);
    }
    const { clock } = this.#parts.runtime;
    const endMs = clock.nowMs() + timeoutMs;
    const { context = [] } = await this.#request<AnswerMessage>({
      ...this.#createCommonFields(request.keyspace, timeoutMs),
      kind: Kind.get,
      mode: READ_MODE,
      key: toPlainBytes(request.key),
      consistency: toReadConsistency(toConsistency(request.consistency)),
    });
    const leftMs = Math.max(1, endMs - clock.nowMs());
    return this.#putOrDelete({ ...request, context: Buffer.from(context) }, undefined, leftMs);
  }

  /** @param value undefined for a delete */
  async #putOrDelete(
    { keyspace, key, context, consistency }: DeleteRequest,
    value: Uint8Array | undefined,
    timeoutMs: number,
  ): Promise<WriteResponse> {
    const fields = this.#createCommonFields(keyspace, timeoutMs);
    const { answeredBy } = await this.#write((id, retryInfo) => ({
      ...fields,
      kind: Kind.put,
      key: toPlainBytes(key),
      value,
      id,
      ...retryInfo,
      wantsValues: false,
      context: context.length === 0 ? undefined : toPlainBytes(context),
      consistency: toConsistency(consistency),
    }));
    return { answeredBy: toAnsweredByProto(answeredBy) };
  }

  async #compareAndSet(
    { keyspace, key, expected, value }: CompareAndSetRequest,
    timeoutMs: number,
  ): Promise<CompareAndSetResponse> {
    const fields = this.#createCommonFields(keyspace, timeoutMs);
    const { isSwapped, values, answeredBy } = await this.#write((id, retryInfo) => ({
      ...fields,
      kind: Kind.compareAndSet,
      key: toPlainBytes(key),
      id,
      ...retryInfo,
      expected: expected && toPlainBytes(expected),
      value: value && toPlainBytes(value),
    }));
    const found = isSwapped ? undefined : values[0];
    return { isSwapped, found, answeredBy: toAnsweredByProto(answeredBy) };
  }

  async #scan(request: ScanRequest, timeoutMs: number): Promise<ScanResponse> {
    const { keyspace, from, to, limit, consistency } = request;
    const { entries, next, answeredBy } = await this.#request<ManyAnswerMessage>({
      ...this.#createCommonFields(keyspace, timeoutMs),
      kind: Kind.scan,
      limit: limit || DEFAULT_PAGE_KEYS,
      from: toPlainBytes(from),
      to: to && toPlainBytes(to),
      consistency: toConsistency(consistency),
    });
    return { entries, next, answeredBy: toAnsweredByProto(answeredBy) };
  }

  /** Returns the fields common to all messages. Epoch 0 means that the sender has no ring. */
  #createCommonFields(keyspace: string, timeoutMs: number) {
    return { attempt: 0, epoch: 0, keyspace: this.#resolveKeyspace(keyspace), timeoutMs };
  }

  /** Sends a write under a new id, which counts as in flight until the write ends. */
  async #write(
    createMessage: (id: RequestId, retryInfo: RetryInfo) => ClientMessage,
  ): Promise<AnswerMessage> {
    const id = this.#ids.begin();
    this.#openWrites.add(id.number);
    const [openFrom = id.number] = this.#openWrites;
    let mayBeDuplicated = false;
    try {
      // `openFrom` is the lowest write number in flight. `aloneMs` is how long this attempt is
      // certain to be the only one: a retry is sent only after the attempt was rejected.
      const message = createMessage(id, { openFrom, aloneMs: TIMEOUT_MS_MAX });
      const answer = await this.#request<AnswerMessage>(message);
      mayBeDuplicated = message.kind === Kind.put && !answer.isSwapped;
      return answer;
    } catch (error) {
      mayBeDuplicated = !(error instanceof ClusterError) || error.fate === "unknown";
      throw error;
    } finally {
      this.#ids.finish(id, mayBeDuplicated);
      this.#openWrites.delete(id.number);
    }
  }

  /** Performs steps 2 and 3 (see the top of this file). Rejects with ClusterError. */
  async #request<Answer extends ClientAnswer>(message: ClientMessage): Promise<Answer> {
    if (this.#openRequests === this.#parts.requestsMax) {
      const text =
        `${this.#openRequests} requests are already in flight: ` +
        "try another node, or retry later";
      throw new ClusterError("CLUSTER_OVERLOADED", text);
    }
    this.#openRequests++;
    try {
      return (await this.#requestWithRetries(message)) as Answer;
    } finally {
      this.#openRequests--;
    }
  }

  async #requestWithRetries(message: ClientMessage): Promise<ClientAnswer> {
    const { clock, random, timers } = this.#parts.runtime;
    const endMs = clock.nowMs() + message.timeoutMs;
    // The outcome of a failed write: `unknown` once any attempt may have taken effect (I1).
    let fate: WriteFate = "not-done";
    let fields = message;
    for (let tries = 1; ; tries++) {
      const answer = await this.#tryOnce(fields);
      const { error } = answer;
      if (error === undefined) {
        // An earlier attempt may have created a version too, which `isSwapped` reports for a put.
        const mayBeDuplicated = message.kind === Kind.put && fate === "unknown";
        return mayBeDuplicated ? { ...(answer as AnswerMessage), isSwapped: false } : answer;
      }
      if (error.fate === "unknown") fate = "unknown";
      const pauseMs = BACKOFF_MS * 2 ** (tries - 1) * (0.5 + 0.5 * random.nextDouble());
      const timeoutMs = endMs - clock.nowMs() - pauseMs;
      if (!RETRYABLE_CODES.has(error.code) || tries === ATTEMPTS_MAX || timeoutMs <= 0) {
        throw new ClusterError(error.code, error.text, { fate });
      }
      await new Promise<void>((resolve) => void timers.after(pauseMs, resolve));
      fields = { ...message, timeoutMs, ...("id" in message && { aloneMs: 0 }) };
    }
  }

  #tryOnce(message: ClientMessage): Promise<ClientAnswer> {
    const { coordinator } = this;
    if (coordinator === undefined) {
      throw new ClusterError(
        "CLUSTER_CLOSED",
        "the node is starting: use another node until it is ready",
      );
    }
    return new Promise((resolve, reject) => {
      // A scan of this node's own store has no deadline, so it needs a timer here. The coordinator
      // enforces the deadlines of all other requests.
      const stopWaiting =
        message.kind === Kind.scan
          ? this.#parts.runtime.timers.after(message.timeoutMs, () => reject(SCAN_TIMEOUT_ERROR))
          : undefined;
      coordinator.receive((answer) => {
        stopWaiting?.();
        resolve(answer);
      }, message);
    });
  }

  #keepsSiblings(given: string): boolean {
    const name = this.#resolveKeyspace(given);
    for (const keyspace of this.#parts.keyspaces) {
      if (keyspace.name === name) return keepsSiblings(keyspace);
    }
    return false;
  }

  #resolveKeyspace(name: string): string {
    const { keyspaces } = this.#parts;
    if (name !== "") return name;
    if (keyspaces.length === 1) return keyspaces[0]!.name;
    const message =
      "the request must name a keyspace, one of: " +
      `${keyspaces.map((keyspace) => keyspace.name).join(", ")}`;
    throw new ClusterError("CLUSTER_KEYSPACE", message);
  }
}

/**
 * Returns a plain Uint8Array view of the same bytes. Hot code is optimised for plain arrays only,
 * and `slice` of a Buffer does not copy.
 */
function toPlainBytes(buffer: Buffer): Uint8Array {
  return new Uint8Array(buffer.buffer, buffer.byteOffset, buffer.length);
}

function toConsistency(given: ConsistencyProto | null): Consistency {
  if (given === null) return NO_LEVEL;
  const { level, count, primaries } = given;
  return {
    ...(level === "UNSPECIFIED" ? {} : { level }),
    ...(count === 0 ? {} : { count }),
    ...(primaries === 0 ? {} : { primaries }),
  };
}

function toAnsweredByProto({ primaries, fallbacks, dcs }: AnsweredBy): AnsweredByProto {
  return { primaries, fallbacks, dataCentres: dcs };
}

/** The metadata key for the largest message that the client accepts, in bytes; -1 for any size. */
const SIZE_KEY = "ringbench-message-bytes-max";
const DEFAULT_BYTES_MAX = 4 * 1024 * 1024;
const SENT_BYTES_MAX = CHANNEL_OPTIONS["grpc.max_send_message_length"];
/** An upper bound for a field's tag plus its length as a varint. */
const FIELD_BYTES = 6;
/** An upper bound for an operation's id plus the nested messages that wrap its result. */
const RESULT_BYTES = 11 + 4 * FIELD_BYTES;
/** An upper bound for the result of a failed operation. */
const FAILURE_BYTES = 512;

/**
 * The response size that a third-party client accepts. By default gRPC clients accept messages of
 * up to 4 MiB, and a larger one fails the call: an entire session, or all results of a batch. So
 * scan pages and session responses are split. A larger value or batch is sent anyway, because the
 * client may have raised its limit. If the client has declared its limit, only the read that does
 * not fit fails. Size estimates are slightly above the real protobuf sizes.
 */
interface ResponseLimit {
  /** The maximum size of one message, in bytes. */
  readonly bytesMax: number;
  /** Whether the caller declared the limit, so that a larger message is certain to be rejected. */
  readonly isDeclared: boolean;
}

/** Returns the caller's size limit. @throws ClusterError CLUSTER_SETTINGS */
function readResponseLimit(metadata: Metadata): ResponseLimit {
  const [given] = metadata.get(SIZE_KEY);
  if (given === undefined) return { bytesMax: DEFAULT_BYTES_MAX, isDeclared: false };
  if (given === "-1") return { bytesMax: SENT_BYTES_MAX, isDeclared: true };
  if (/^\d+$/.test(String(given))) {
    return { bytesMax: Math.min(Number(given), SENT_BYTES_MAX), isDeclared: true };
  }
  const advice =
    "use the size in bytes of the largest message that the client accepts, or -1 for any size";
  throw new ClusterError(
    "CLUSTER_SETTINGS",
    `invalid value "${given}" for metadata ${SIZE_KEY}: ${advice}`,
  );
}

/**
 * Truncates the page to the limit, but keeps at least one key. The next page begins after the cut.
 */
function fitPage(page: ScanResponse, bytesMax: number): ScanResponse {
  const { entries } = page;
  let bytes = estimateAnsweredByBytes(page) + KEY_BYTES_MAX + FIELD_BYTES;
  for (let i = 0; i < entries.length; i++) {
    bytes += FIELD_BYTES + estimateFieldBytes(entries[i]!.key) + estimateValuesBytes(entries[i]!);
    if (bytes > bytesMax && i > 0) {
      return { ...page, entries: entries.slice(0, i), next: entries[i]!.key };
    }
  }
  return page;
}

/**
 * Returns the results in order. The result of a read that exceeds the caller's declared limit is
 * replaced by a failure; the result of a write never is.
 */
function fitResults(
  results: readonly OperationResultProto[],
  { bytesMax, isDeclared }: ResponseLimit,
): readonly OperationResultProto[] {
  if (!isDeclared) return results;
  let remainingBytes = bytesMax;
  for (const result of results)
    remainingBytes -= isLarge(result) ? FAILURE_BYTES : estimateResultBytes(result);
  return results.map((result) => {
    if (!isLarge(result)) return result;
    const extraBytes = estimateResultBytes(result) - FAILURE_BYTES;
    if (extraBytes > remainingBytes) return createTooLargeFailure(result, bytesMax);
    remainingBytes -= extraBytes;
    return result;
  });
}

function estimateResultBytes({ get, write, compareAndSet, failure }: OperationResultProto): number {
  if (get) return RESULT_BYTES + estimateAnsweredByBytes(get) + estimateValuesBytes(get);
  if (write) return RESULT_BYTES + estimateAnsweredByBytes(write);
  if (failure) return FAILURE_BYTES + 3 * failure.message.length;
  return (
    RESULT_BYTES +
    estimateAnsweredByBytes(compareAndSet!) +
    estimateFieldBytes(compareAndSet!.found)
  );
}

function isLarge(result: OperationResultProto): boolean {
  const { get, compareAndSet } = result;
  // A compare-and-set that swapped has no value, so its result is always returned.
  return (get ?? compareAndSet?.found) !== undefined && estimateResultBytes(result) > FAILURE_BYTES;
}

function createTooLargeFailure(
  result: OperationResultProto,
  bytesMax: number,
): OperationResultProto {
  const problem =
    `the result has ${estimateResultBytes(result)} bytes, and does not fit in ` +
    `a response of at most ${bytesMax} bytes`;
  const advice =
    "request fewer keys at once, or raise the client's option " +
    `grpc.max_receive_message_length and declare the new limit in the metadata ${SIZE_KEY}`;
  const failure = { code: "CLUSTER_LIMIT", message: `${problem}: ${advice}`, mayBeDone: false };
  return { id: result.id, failure };
}

function estimateValuesBytes({ values, context }: Pick<GetResponse, "values" | "context">): number {
  let bytes = estimateFieldBytes(context);
  for (const value of values) bytes += estimateFieldBytes(value);
  return bytes;
}

function estimateFieldBytes(part: Uint8Array | undefined): number {
  return part === undefined ? 0 : FIELD_BYTES + part.length;
}

function estimateAnsweredByBytes({ answeredBy }: Pick<GetResponse, "answeredBy">): number {
  const { primaries, fallbacks, dataCentres } = answeredBy;
  return (
    FIELD_BYTES +
    estimateNameListBytes(primaries) +
    estimateNameListBytes(fallbacks) +
    estimateNameListBytes(dataCentres)
  );
}

/** Names of nodes and data centres are ASCII. */
function estimateNameListBytes(names: readonly string[]): number {
  let bytes = 0;
  for (const name of names) bytes += FIELD_BYTES + name.length;
  return bytes;
}
