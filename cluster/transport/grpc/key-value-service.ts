// The gRPC service `KeyValue` accepts requests from clients in any language, and passes them to its
// node's coordinator.
//
// Steps of a request:
//  1. The service converts it to the message that ringbench's own client would send
//     (wire/message.ts), but does not encode it.
//  2. When the node has room for the message (request-scheduler.ts), the coordinator handles it as
//     for any other client (replication/coordinator.ts).
//  3. If the ring has changed meanwhile, or the node was overloaded, the service retries, because
//     these clients have no view of the ring or of the node's limits. All attempts of a write carry
//     the same id, so that it takes effect only once.
//
// Invariants:
//  I1. A failure is reported as `not-done` only if no attempt can have taken effect.

import { NO_LEVEL, READ_MODE, TIMEOUT_MS_MAX } from "../../client/options.ts";
import { ClusterError, type ClusterErrorCode, type WriteFate } from "../../errors.ts";
import { type Keyspace, keepsSiblings } from "../../keyspace.ts";
import { type Consistency, toReadConsistency } from "../../replication/consistency.ts";
import type { Coordinator } from "../../replication/coordinator.ts";
import { encodeContext } from "../../versioning/codec.ts";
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
import { KeyValueCalls, type KeyValueCallsParts } from "./key-value-calls.ts";
import type { Operation } from "./request-scheduler.ts";
import { fitPage, readResponseLimit } from "./response-size.ts";
import { truncateErrorText } from "./status.ts";
import { UNNUMBERED, WriteNumbering } from "./write-numbering.ts";

const DEFAULT_PAGE_KEYS = 100;
const WRITE_ATTEMPTS_MAX = 4;
/** Reads get more, because a burst of unexpectedly large values takes a while to drain. */
const READ_ATTEMPTS_MAX = 8;
/** The backoff before the second attempt, in ms; it doubles for each later attempt. */
const BACKOFF_MS = 20;
const RETRYABLE_CODES: ReadonlySet<ClusterErrorCode> = new Set([
  "CLUSTER_EPOCH",
  "CLUSTER_OVERLOADED",
]);
/** A first attempt is certain to be the only one, because a retry follows only its rejection. */
const FIRST_ATTEMPT = { ...UNNUMBERED, aloneMs: TIMEOUT_MS_MAX };
/**
 * The context of a read that found nothing. Protobuf cannot distinguish empty bytes from an absent
 * field, and a delete without a context would remove values that were written after that read.
 */
const EMPTY_CONTEXT = encodeContext({ entries: [], timeMs: 0, timeCounter: 0 }).slice();

interface KeyValueParts extends KeyValueCallsParts {
  readonly keyspaces: readonly Pick<Keyspace, "name" | "conflicts">[];
}

export class KeyValueService {
  readonly #calls: KeyValueCalls;
  readonly #parts: KeyValueParts;
  readonly #numbering: WriteNumbering;

  constructor(parts: KeyValueParts) {
    this.#parts = parts;
    this.#calls = new KeyValueCalls(parts, this.#run.bind(this));
    this.#numbering = new WriteNumbering(parts.runtime.random, (message) => {
      this.#calls.scheduler.coordinator?.recordFinished(message);
    });
  }

  /** Handles the requests. Until it is set, they fail because the node is starting. */
  set coordinator(coordinator: Pick<Coordinator, "receive" | "recordFinished"> | undefined) {
    this.#calls.scheduler.coordinator = coordinator;
  }

  /** Returns the gRPC handlers of the service's methods. */
  handlers() {
    const calls = this.#calls;
    return {
      get: calls.handleSingle(this.#get.bind(this)),
      put: calls.handleSingle(this.#put.bind(this)),
      delete: calls.handleSingle(this.#delete.bind(this)),
      compareAndSet: calls.handleSingle(this.#compareAndSet.bind(this)),
      scan: calls.handleSingle(async (request: ScanRequest, operation, { metadata }) => {
        const { bytesMax } = readResponseLimit(metadata);
        return fitPage(await this.#scan(request, operation), bytesMax);
      }),
      batch: calls.handleBatch,
      session: calls.handleSession,
    };
  }

  async #run(proto: OperationProto, operation: Operation): Promise<OperationResultProto> {
    const { id } = proto;
    try {
      if (proto.get) return { id, get: await this.#get(proto.get, operation) };
      if (proto.put) return { id, write: await this.#put(proto.put, operation) };
      if (proto.delete) return { id, write: await this.#delete(proto.delete, operation) };
      if (proto.compareAndSet) {
        const compareAndSet = await this.#compareAndSet(proto.compareAndSet, operation);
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

  async #get(request: GetRequest, operation: Operation): Promise<GetResponse> {
    const { values, context, answeredBy } = await this.#request<AnswerMessage>(operation, {
      ...this.#createCommonFields(request.keyspace),
      kind: Kind.get,
      mode: READ_MODE,
      key: toPlainBytes(request.key),
      consistency: toConsistency(request.consistency),
    });
    const seen = context ?? (this.#keepsSiblings(request.keyspace) ? EMPTY_CONTEXT : undefined);
    return { values, context: seen, answeredBy: toAnsweredByProto(answeredBy) };
  }

  #put({ value, ...request }: PutRequest, operation: Operation): Promise<WriteResponse> {
    return this.#putOrDelete(request, toPlainBytes(value), operation);
  }

  /**
   * In a keyspace that keeps siblings, a delete without a context would succeed but remove nothing,
   * so the key is read first to obtain a context.
   */
  async #delete(request: DeleteRequest, operation: Operation): Promise<WriteResponse> {
    if (request.context.length > 0 || !this.#keepsSiblings(request.keyspace)) {
      return this.#putOrDelete(request, undefined, operation);
    }
    const { context = [] } = await this.#request<AnswerMessage>(operation, {
      ...this.#createCommonFields(request.keyspace),
      kind: Kind.get,
      mode: READ_MODE,
      key: toPlainBytes(request.key),
      consistency: toReadConsistency(toConsistency(request.consistency)),
    });
    return this.#putOrDelete({ ...request, context: Buffer.from(context) }, undefined, operation);
  }

  /** @param value undefined for a delete */
  async #putOrDelete(
    { keyspace, key, context, consistency }: DeleteRequest,
    value: Uint8Array | undefined,
    operation: Operation,
  ): Promise<WriteResponse> {
    const fields = this.#createCommonFields(keyspace);
    const { answeredBy } = await this.#request<AnswerMessage>(operation, {
      ...fields,
      ...FIRST_ATTEMPT,
      kind: Kind.put,
      key: toPlainBytes(key),
      value,
      wantsValues: false,
      context: context.length === 0 ? undefined : toPlainBytes(context),
      consistency: toConsistency(consistency),
    });
    return { answeredBy: toAnsweredByProto(answeredBy) };
  }

  async #compareAndSet(
    { keyspace, key, expected, value }: CompareAndSetRequest,
    operation: Operation,
  ): Promise<CompareAndSetResponse> {
    const fields = this.#createCommonFields(keyspace);
    const { isSwapped, values, answeredBy } = await this.#request<AnswerMessage>(operation, {
      ...fields,
      ...FIRST_ATTEMPT,
      kind: Kind.compareAndSet,
      key: toPlainBytes(key),
      expected: expected && toPlainBytes(expected),
      value: value && toPlainBytes(value),
    });
    const found = isSwapped ? undefined : values[0];
    return { isSwapped, found, answeredBy: toAnsweredByProto(answeredBy) };
  }

  async #scan(request: ScanRequest, operation: Operation): Promise<ScanResponse> {
    const { keyspace, from, to, limit, consistency } = request;
    const { entries, next, answeredBy } = await this.#request<ManyAnswerMessage>(operation, {
      ...this.#createCommonFields(keyspace),
      kind: Kind.scan,
      limit: limit || DEFAULT_PAGE_KEYS,
      from: toPlainBytes(from),
      to: to && toPlainBytes(to),
      consistency: toConsistency(consistency),
    });
    return { entries, next, answeredBy: toAnsweredByProto(answeredBy) };
  }

  /**
   * Returns the fields common to all messages. Epoch 0 means that the sender has no ring, and the
   * scheduler sets the timeout.
   */
  #createCommonFields(keyspace: string) {
    return { attempt: 0, epoch: 0, keyspace: this.#resolveKeyspace(keyspace), timeoutMs: 0 };
  }

  /** Performs steps 2 and 3 (see the top of this file). Rejects with ClusterError. */
  async #request<Answer extends ClientAnswer>(
    operation: Operation,
    message: ClientMessage,
  ): Promise<Answer> {
    const { clock, random, timers } = this.#parts.runtime;
    // The outcome of a failed write: `unknown` once any attempt may have taken effect (I1).
    let fate: WriteFate = "not-done";
    let fields = message;
    const numbered = this.#numbering.beginRequest(message);
    for (let tries = 1; ; tries++) {
      let answer: ClientAnswer;
      try {
        answer = await this.#calls.scheduler.send(operation, fields, numbered.start);
        numbered.end(answer);
      } catch (error) {
        numbered.end();
        if (fate === "not-done" || !(error instanceof ClusterError)) throw error;
        throw new ClusterError(error.code, error.message, { fate });
      }
      const { error } = answer;
      if (error === undefined) return answer as Answer;
      if (error.fate === "unknown") fate = "unknown";
      const pauseMs = BACKOFF_MS * 2 ** (tries - 1) * (0.5 + 0.5 * random.nextDouble());
      const hasTime = clock.nowMs() + pauseMs < operation.deadlineMs;
      const attemptsMax = "id" in message ? WRITE_ATTEMPTS_MAX : READ_ATTEMPTS_MAX;
      if (!RETRYABLE_CODES.has(error.code) || tries === attemptsMax || !hasTime) {
        throw new ClusterError(error.code, error.text, { fate });
      }
      await new Promise<void>((resolve) => void timers.after(pauseMs, resolve));
      fields = { ...message, ...("id" in message && { aloneMs: 0 }) };
    }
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
