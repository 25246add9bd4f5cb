// A node's coordinator accepts client requests, forwards them to the replicas of the key, and
// responds. Any node can coordinate any request, even for keys that it does not hold.
//
// Steps:
//  1. Reject the request if the node is overloaded (`LoadLimit`).
//  2. Reject a request that the keyspace cannot serve, with the reason, before anything is sent.
//  3. Find the replicas of the key, choose which ones to contact (topology.ts), and determine how
//     many must respond (quorum-count.ts).
//  4. Contact them: write-request.ts, read-request.ts, scan-request.ts. Requests to a linearizable
//     keyspace go through its consensus registers (consensus/).
//  5. Respond (`ClientResponder`) with the values, the context and the participating nodes, or with
//     an error.
//
// Invariants:
//  I1. Every client message gets exactly one response, unless the node crashes.
//  I2. A rejected request has changed nothing, and neither has any duplicate of it.

import assert from "node:assert";
import type { Registers } from "../consensus/registers.ts";
import { ClusterError } from "../errors.ts";
import type { Keyspace } from "../keyspace.ts";
import type { NodeContext } from "../node-context.ts";
import { type Context, decodeContext } from "../versioning/codec.ts";
import { VersioningError } from "../versioning/errors.ts";
import {
  extractValuesAndContext,
  type FoundValues,
  NO_VALUES_FOUND,
} from "../versioning/found-values.ts";
import {
  type AnsweredBy,
  type AnswerMessage,
  type ClientAnswer,
  type ClientMessage,
  type FinishedWritesMessage,
  type GetManyMessage,
  type GetMessage,
  Kind,
  type PutMessage,
  type Requester,
  type ScanMessage,
} from "../wire/message.ts";
import type { Consistency, Contact } from "./consistency.ts";
import { DuplicateFilter } from "./duplicate-filter.ts";
import { computeWriteBytes } from "./memory-limit.ts";
import { MultiGetCollector } from "./multi-get.ts";
import { applyPlantedQuorumBugs, computeQuorumRequirement } from "./quorum-count.ts";
import { type ReadListener, ReadRequest } from "./read-request.ts";
import type { LocalKeyspace } from "./replica.ts";
import type { LoadLimit } from "./request-table.ts";
import { scanPage } from "./scan-request.ts";
import { ContactLists } from "./topology.ts";
import { LONGEST_WRITE_MS, type WriteListener, WriteRequest } from "./write-request.ts";

/** A write attempt is ignored if this many later attempts from its client arrived before it. */
const DUPLICATE_WINDOW = 2 ** 14;
/**
 * Sequence numbers that are further apart are attributed to different incarnations of a client. A
 * restarted client gets a new id, so this happens only when its sequence number wraps around.
 */
const INCARNATION_GAP = 2 ** 36;
/**
 * A request that was queued for longer than this is rejected. Its client has tried another node by
 * now, and a node this far behind would only serve requests that their clients have abandoned.
 */
const QUEUE_DELAY_MAX_MS = 1000;
/** The maximum number of keys in a page of a scan. */
const SCAN_LIMIT_MAX = 10_000;

/**
 * A keyspace that the node serves. A linearizable keyspace has `registers`; any other has `local`.
 */
export interface ServedKeyspace {
  readonly keyspace: Keyspace;
  /** The shortest key that the engine can store: 0 or 1. */
  readonly keyBytesMin: number;
  /** The longest bound of a scan. The engine does not lower it, since a bound is not stored. */
  readonly boundBytesMax: number;
  readonly local?: LocalKeyspace;
  readonly registers?: Registers;
}

const EMPTY = new Uint8Array(0);

export class Coordinator implements ReadListener, WriteListener {
  readonly #node: NodeContext;
  readonly #served: ReadonlyMap<string, ServedKeyspace>;
  readonly #limit: LoadLimit;
  readonly #responder: ClientResponder;
  readonly #contacts: ContactLists;
  /** Detects duplicate writes by client id, which is new each time the client starts. */
  readonly #duplicates = new DuplicateFilter<number>(DUPLICATE_WINDOW, INCARNATION_GAP);
  #isClosed = false;
  /** The number of requests from within the process. The router counts those from the network. */
  localRequestCount = 0;

  constructor(self: NodeContext, served: ReadonlyMap<string, ServedKeyspace>, limit: LoadLimit) {
    this.#node = self;
    this.#served = served;
    this.#limit = limit;
    this.#responder = new ClientResponder(self);
    this.#contacts = new ContactLists(self);
  }

  /** Rejects new requests from now on. Requests in flight continue. */
  close(): void {
    this.#isClosed = true;
  }

  /** @param waitedMs how long the message was queued before it was read, if known */
  receive(from: Requester, message: ClientMessage, waitedMs?: number): void {
    if (typeof from !== "string") this.localRequestCount++;
    const isWrite = message.kind === Kind.put || message.kind === Kind.compareAndSet;
    const mayBeDuplicate = isWrite && typeof from === "string";
    if (mayBeDuplicate && this.#duplicates.isDuplicate(message.id.client, message.attempt)) return;
    if (this.#isClosed) {
      const text = "the node is shutting down; retry on another node";
      this.#responder.fail(from, message, new ClusterError("CLUSTER_CLOSED", text));
      return;
    }
    const bytes = isWrite ? computeWriteBytes(message.key, message.value) : 0;
    const why = this.#admitOrExplain(from, isWrite, waitedMs, bytes);
    if (why !== undefined) {
      const text = `the node ${why}; retry later or on another node`;
      this.#responder.fail(from, message, new ClusterError("CLUSTER_OVERLOADED", text));
      return;
    }
    try {
      this.#start(from, message, this.#getServedKeyspace(message));
    } catch (error) {
      this.#limit.leave(bytes);
      this.#responder.fail(from, message, asClusterError(error));
    }
  }

  recordFinished(message: FinishedWritesMessage): void {
    this.#node.retries.recordFinished(message);
  }

  readDone(request: ReadRequest, versions: Uint8Array | undefined): void {
    this.#limit.leave();
    this.#responder.sendReadResult(request, versions);
  }

  readFailed(request: ReadRequest, error: ClusterError): void {
    this.#limit.leave();
    const { from, attempt } = request.parts;
    this.#responder.failAttempt(from, attempt, error, request.answeredBy());
  }

  writeDone(request: WriteRequest, versions: Uint8Array): void {
    this.#limit.leave(computeWriteBytes(request.parts.key, request.parts.value));
    this.#responder.sendWriteResult(request, versions);
  }

  writeFailed(request: WriteRequest, error: ClusterError): void {
    const { from, attempt, key, value } = request.parts;
    this.#limit.leave(computeWriteBytes(key, value));
    this.#responder.failAttempt(from, attempt, error, request.answeredBy());
  }

  /**
   * Admits the request and returns undefined, or returns the reason why the node is overloaded
   * (I2).
   */
  #admitOrExplain(
    from: Requester,
    isWrite: boolean,
    waitedMs: number | undefined,
    bytes: number,
  ): string | undefined {
    const { requests } = this.#node;
    if (waitedMs !== undefined) {
      this.#limit.recordQueueDelay(waitedMs, this.#node.runtime.clock.nowMs());
      if (waitedMs > QUEUE_DELAY_MAX_MS) {
        this.#limit.countRefusal();
        return `is overloaded (the request was queued for ${Math.round(waitedMs)} ms)`;
      }
    }
    const isCongested = !isWrite && typeof from === "string" && requests.isCongested(from);
    if (isCongested || (!isWrite && !requests.memory.admitsReads)) {
      this.#limit.countRefusal();
      return "is overloaded (too many results of reads are waiting to be sent)";
    }
    if (!requests.isFull && this.#limit.tryEnter(bytes)) return undefined;
    const open = Math.max(this.#limit.active, requests.size);
    return `is overloaded (${open} requests are open)`;
  }

  #start(
    from: Requester,
    message: ClientMessage,
    { keyspace, keyBytesMin, boundBytesMax, local, registers }: ServedKeyspace,
  ): void {
    if (keyBytesMin > 0) checkNoEmptyKey(message);
    if (registers !== undefined) {
      this.#runLinearizable(from, message, keyspace, registers);
      return;
    }
    assert(local !== undefined, "a keyspace without registers must have a local replica");
    if (
      typeof from === "string" &&
      (!local.completeness.isComplete || local.index?.isReady === false)
    ) {
      this.#node.send(from, { kind: Kind.rebuilding, keyspace: keyspace.name, payload: EMPTY });
    }
    switch (message.kind) {
      case Kind.get:
        this.#get(from, message, local);
        return;
      case Kind.put:
        this.#put(from, message, local);
        return;
      case Kind.getMany:
        this.#getMany(from, message, local);
        return;
      case Kind.compareAndSet: {
        const { name, conflicts } = local.keyspace;
        const text =
          `compare-and-set requires a linearizable keyspace, but keyspace ${name} uses ` +
          `${conflicts}; read the key, then put with the context of that read`;
        throw new ClusterError("CLUSTER_KEYSPACE", text);
      }
      case Kind.scan:
        checkBounds(keyspace.name, boundBytesMax, message);
        this.#scan(from, message, local);
        return;
    }
  }

  #get(from: Requester, message: GetMessage, local: LocalKeyspace): void {
    const { key, consistency, mode, attempt } = message;
    checkKey(local.keyspace, key);
    const contacts = this.#getReadContacts(local, key);
    const requirement = this.#computeRequirement(local, consistency, "read");
    const deadlineMs = this.#computeDeadlineMs(message);
    const parts = {
      key,
      contacts,
      requirement,
      mode,
      deadlineMs,
      listener: this,
      from,
      attempt,
    };
    new ReadRequest(this.#node, local, parts).start();
  }

  /** An incomplete replica comes last, since the first contact is asked for the versions. */
  #getReadContacts({ topology, completeness }: LocalKeyspace, key: Uint8Array): readonly Contact[] {
    const contacts = this.#contacts.getReadContacts(topology, topology.vnodeOf(key));
    if (completeness.isComplete || contacts[0]?.node !== this.#node.runtime.nodeId) return contacts;
    return [...contacts.slice(1), contacts[0]];
  }

  #put(from: Requester, message: PutMessage, local: LocalKeyspace): void {
    const { key, value, context: contextBytes, consistency } = message;
    checkPut(local, message);
    const context = decodeOptionalContext(contextBytes);
    const vnode = local.topology.vnodeOf(key);
    const { storesHints } = this.#node;
    // Without hints, ANY needs a replica. Cassandra acknowledges such a write although no node has
    // stored it (`hintMutation` and `shouldHint` in its StorageProxy).
    const isRaised = consistency.level === "ANY" && !storesHints;
    const needed: Consistency = isRaised ? { ...consistency, level: "ONE" } : consistency;
    const isAny = needed.level === "ANY";
    const { contacts, down } = this.#contacts.getWriteContacts(local.topology, vnode, isAny);
    const { id, attempt, wantsValues } = message;
    this.#node.retries.recordOpenFrom(id.client, message.openFrom);
    new WriteRequest(this.#node, local, {
      key,
      value,
      contextBytes,
      context,
      id,
      contacts,
      down,
      from,
      attempt,
      wantsValues,
      lacksFallbacks: isRaised || (!storesHints && local.keyspace.quorum === "sloppy"),
      requirement: this.#computeRequirement(local, needed, "write", vnode),
      deadlineMs: this.#computeDeadlineMs(message, LONGEST_WRITE_MS),
      listener: this,
    }).start();
  }

  #getMany(from: Requester, message: GetManyMessage, local: LocalKeyspace): void {
    const { keys, consistency, mode } = message;
    checkKeyCount(keys.length);
    for (const key of keys) checkKey(local.keyspace, key);
    const requirement = this.#computeRequirement(local, consistency, "read");
    const deadlineMs = this.#computeDeadlineMs(message);
    const done = (collector: MultiGetCollector): void => {
      this.#limit.leave();
      this.#responder.send(from, collector.createResponse(message.attempt));
    };
    const collector = new MultiGetCollector(keys, this.#node.requests.memory, done);
    if (keys.length === 0) done(collector);
    keys.forEach((key, index) => {
      const contacts = this.#getReadContacts(local, key);
      const listener = collector;
      const parts = {
        key,
        contacts,
        requirement,
        mode,
        deadlineMs,
        listener,
        from,
        attempt: index,
      };
      new ReadRequest(this.#node, local, parts).start();
    });
  }

  #scan(from: Requester, message: ScanMessage, local: LocalKeyspace): void {
    const scanning = scanPage(this.#node, local, {
      message: { ...message, limit: Math.min(message.limit, SCAN_LIMIT_MAX) },
      requirement: this.#computeRequirement(local, message.consistency, "read"),
      getContacts: (vnode) => this.#contacts.getReadContacts(local.topology, vnode),
      deadlineMs: this.#computeDeadlineMs(message),
    });
    scanning.then(
      (found) => {
        this.#limit.leave();
        const { attempt } = message;
        const page = { ...found, next: found.next && fitPageStart(local.keyspace, found.next) };
        this.#responder.send(from, { kind: Kind.manyAnswer, attempt, error: undefined, ...page });
      },
      (error: unknown) => {
        this.#limit.leave();
        this.#responder.fail(from, message, asClusterError(error));
      },
    );
  }

  /** Performs step 4 for a linearizable keyspace. */
  #runLinearizable(
    from: Requester,
    message: ClientMessage,
    keyspace: Keyspace,
    registers: Registers,
  ): void {
    const isWrite = message.kind === Kind.put || message.kind === Kind.compareAndSet;
    const bytes = isWrite ? computeWriteBytes(message.key, message.value) : 0;
    runOnRegisters(message, keyspace, registers).then(
      ({ value, isSwapped, answeredBy }) => {
        this.#limit.leave(bytes);
        this.#responder.send(from, {
          kind: Kind.answer,
          attempt: message.attempt,
          error: undefined,
          answeredBy: {
            primaries: answeredBy,
            fallbacks: [],
            dcs: this.#node.listDataCentres(answeredBy),
          },
          values: value === undefined ? [] : [value],
          context: undefined,
          isSwapped,
        });
      },
      (error: unknown) => {
        this.#limit.leave(bytes);
        this.#responder.fail(from, message, asClusterError(error));
      },
    );
  }

  #getServedKeyspace({ keyspace, epoch }: ClientMessage): ServedKeyspace {
    if (epoch !== 0 && epoch !== this.#node.epoch) {
      const text =
        `the request has ring epoch ${epoch}, but the node has epoch ${this.#node.epoch}; ` +
        "fetch the node's ring";
      throw new ClusterError("CLUSTER_EPOCH", text);
    }
    const served = this.#served.get(keyspace);
    if (served !== undefined) return served;
    const known = [...this.#served.keys()].join(", ");
    const text = `unknown keyspace ${keyspace}; use one of ${known}`;
    throw new ClusterError("CLUSTER_KEYSPACE", text);
  }

  #computeRequirement(
    { topology }: LocalKeyspace,
    consistency: Consistency,
    operation: "read" | "write",
    vnode?: number,
  ): ReturnType<typeof computeQuorumRequirement> {
    const pending =
      vnode === undefined
        ? []
        : topology.contactsOf(vnode).filter(({ role }) => role === "pending");
    const { keyspace } = topology;
    const context = { keyspace, topology, localDc: this.#node.dc, operation, pending };
    const requirement = computeQuorumRequirement(consistency, context);
    return applyPlantedQuorumBugs(requirement, operation, pending, this.#node.runtime.probes);
  }

  #computeDeadlineMs({ timeoutMs }: ClientMessage, maxMs = Number.POSITIVE_INFINITY): number {
    return this.#node.runtime.clock.nowMs() + Math.min(timeoutMs, maxMs);
  }
}

/**
 * Runs a request on the registers of a linearizable keyspace.
 * @throws ClusterError CLUSTER_KEYSPACE, CLUSTER_LIMIT or CLUSTER_SETTINGS, before anything is sent
 */
function runOnRegisters(
  message: ClientMessage,
  keyspace: Keyspace,
  registers: Registers,
): ReturnType<Registers["get"]> {
  if (message.kind === Kind.scan || message.kind === Kind.getMany) {
    const text =
      `scans and multi-key reads are not supported on linearizable keyspace ${keyspace.name}; ` +
      "get one key at a time";
    throw new ClusterError("CLUSTER_KEYSPACE", text);
  }
  const { key, timeoutMs } = message;
  checkKey(keyspace, key);
  if (message.kind !== Kind.compareAndSet) checkNoLevel(keyspace.name, message.consistency);
  if (message.kind === Kind.get) return registers.get(key, timeoutMs);
  const { value, id } = message;
  if (value !== undefined) checkValue(keyspace, value);
  if (message.kind === Kind.put) return registers.put(key, value, id, timeoutMs, message);
  return registers.compareAndSet(key, message.expected, value, id, timeoutMs, message);
}

/** The maximum number of keys in one request. */
const KEYS_MAX = 10_000;

function checkKeyCount(keys: number): void {
  if (keys <= KEYS_MAX) return;
  const text = `a request may have at most ${KEYS_MAX} keys, got ${keys}; split the request`;
  throw new ClusterError("CLUSTER_LIMIT", text);
}

export function checkKey(
  { name, keyBytesMax: max }: Pick<Keyspace, "name" | "keyBytesMax">,
  key: Uint8Array,
): void {
  if (key.length <= max) return;
  const text = `a key in keyspace ${name} must be at most ${max} bytes, got ${key.length}`;
  throw new ClusterError("CLUSTER_LIMIT", text);
}

function checkBounds(name: string, keyBytesMax: number, { from, to }: ScanMessage): void {
  checkKey({ name, keyBytesMax }, from);
  if (to !== undefined) checkKey({ name, keyBytesMax }, to);
}

function checkValue({ name, valueBytesMax: max }: Keyspace, value: Uint8Array): void {
  if (value.length <= max) return;
  const text = `a value in keyspace ${name} must be at most ${max} bytes, got ${value.length}`;
  throw new ClusterError("CLUSTER_LIMIT", text);
}

/** Validates a put. Its `timeoutMs` is the time left for this attempt and all retries together. */
function checkPut(
  { keyspace, retryWindowMs }: Pick<LocalKeyspace, "keyspace" | "retryWindowMs">,
  { key, value, timeoutMs }: PutMessage,
): void {
  checkKey(keyspace, key);
  if (value !== undefined) checkValue(keyspace, value);
  if (timeoutMs <= retryWindowMs) return;
  const text =
    `the write timeout in keyspace ${keyspace.name} must be at most ${retryWindowMs} ms (half ` +
    `of the grace period of tombstones), got ${timeoutMs} ms; lower the timeout or deadline, ` +
    "or raise tombstoneGraceSeconds (graceMs in the library) on all nodes";
  throw new ClusterError("CLUSTER_SETTINGS", text);
}

/**
 * A linearizable keyspace guarantees more than any consistency level, so it does not accept one.
 */
function checkNoLevel(name: string, { level, count, primaries }: Consistency): void {
  if (level === undefined && count === undefined && primaries === undefined) return;
  const given = level ?? `R or W ${count ?? ""}, PR or PW ${primaries ?? ""}`;
  const text = `linearizable keyspace ${name} does not accept a consistency level; remove ${given}`;
  throw new ClusterError("CLUSTER_SETTINGS", text);
}

/** Rejects an empty key, for an engine that cannot store one. The bounds of a scan may be empty. */
function checkNoEmptyKey(message: ClientMessage): void {
  if (message.kind === Kind.scan) return;
  const hasEmptyKey =
    message.kind === Kind.getMany ? message.keys.some(isEmpty) : isEmpty(message.key);
  if (!hasEmptyKey) return;
  const text =
    `a key in keyspace ${message.keyspace} must be at least 1 byte, because the engine of the ` +
    "node cannot store an empty key";
  throw new ClusterError("CLUSTER_LIMIT", text);
}

function isEmpty(key: Uint8Array): boolean {
  return key.length === 0;
}

/**
 * The page after a key starts at that key and a zero byte, which `checkKey` rejects if the key has
 * the maximum length. Returns the first valid key from there on, or undefined if there is none.
 */
function fitPageStart({ keyBytesMax }: Keyspace, start: Uint8Array): Uint8Array | undefined {
  if (start.length !== keyBytesMax + 1 || start.at(-1) !== 0) return start;
  const last = start.subarray(0, keyBytesMax).findLastIndex((byte) => byte < 255);
  if (last < 0) return undefined;
  return Buffer.concat([start.subarray(0, last), Uint8Array.of(start[last]! + 1)]);
}

function decodeOptionalContext(bytes: Uint8Array | undefined): Context | undefined {
  return bytes === undefined ? undefined : decodeContext(bytes);
}

function asClusterError(error: unknown): ClusterError {
  if (error instanceof ClusterError) return error;
  if (error instanceof VersioningError && error.code === "VERSION_CONTEXT") {
    return new ClusterError("CLUSTER_CONTEXT", error.message);
  }
  throw error;
}

const NO_RESPONDERS: AnsweredBy = { primaries: [], fallbacks: [], dcs: [] };

/** Builds responses and sends them to clients (step 5). */
export class ClientResponder {
  readonly #node: Pick<NodeContext, "send">;

  constructor(self: Pick<NodeContext, "send">) {
    this.#node = self;
  }

  sendReadResult(request: ReadRequest, versions: Uint8Array | undefined): void {
    const { from, attempt } = request.parts;
    this.#send(
      from,
      attempt,
      request.answeredBy(),
      extractValuesAndContext(request.local.policy, versions),
    );
  }

  sendWriteResult(request: WriteRequest, versions: Uint8Array): void {
    const { from, attempt, wantsValues } = request.parts;
    const found = wantsValues
      ? extractValuesAndContext(request.local.policy, versions)
      : NO_VALUES_FOUND;
    this.#send(from, attempt, request.answeredBy(), found, undefined, !request.mayBeDuplicated);
  }

  fail(to: Requester, message: ClientMessage, error: ClusterError): void {
    if (message.kind === Kind.getMany || message.kind === Kind.scan) {
      const { attempt } = message;
      const kind = Kind.manyAnswer;
      const entries: never[] = [];
      const wireError = toWireError(error);
      const answeredBy = NO_RESPONDERS;
      this.send(to, { kind, attempt, error: wireError, answeredBy, entries, next: undefined });
      return;
    }
    this.failAttempt(to, message.attempt, error);
  }

  failAttempt(
    to: Requester,
    attempt: number,
    error: ClusterError,
    answeredBy: AnsweredBy = NO_RESPONDERS,
  ): void {
    this.#send(to, attempt, answeredBy, NO_VALUES_FOUND, toWireError(error));
  }

  send(to: Requester, answer: ClientAnswer): void {
    if (typeof to === "string") this.#node.send(to, answer);
    else to(answer);
  }

  #send(
    to: Requester,
    attempt: number,
    answeredBy: AnsweredBy,
    { values, context }: FoundValues,
    error?: AnswerMessage["error"],
    isSwapped = error === undefined,
  ): void {
    const kind = Kind.answer;
    this.send(to, { kind, attempt, error, answeredBy, values, context, isSwapped });
  }
}

/** An error's `fate` states whether the request may have taken effect. */
function toWireError({ code, message, fate }: ClusterError): NonNullable<AnswerMessage["error"]> {
  return { code, text: message, fate };
}
