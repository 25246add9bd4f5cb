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
import { NO_DCS, withDc } from "../wire/bytes.ts";
import {
  type AnsweredBy,
  type AnswerMessage,
  type ClientAnswer,
  type ClientMessage,
  type GetManyMessage,
  type GetMessage,
  Kind,
  type ManyAnswerMessage,
  type ManyEntry,
  type PutMessage,
  type Requester,
  type ScanMessage,
} from "../wire/message.ts";
import type { Consistency } from "./consistency.ts";
import { DuplicateFilter } from "./duplicate-filter.ts";
import { applyPlantedQuorumBugs, computeQuorumRequirement } from "./quorum-count.ts";
import { type ReadListener, ReadRequest } from "./read-request.ts";
import type { LocalKeyspace } from "./replica.ts";
import {
  checkBounds,
  checkKey,
  checkKeyCount,
  checkNoEmptyKey,
  checkNoLevel,
  checkPut,
  checkValue,
  fitPageStart,
} from "./request-checks.ts";
import { computeWriteBytes, type LoadLimit } from "./request-table.ts";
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

export class Coordinator implements ReadListener, WriteListener {
  readonly #node: NodeContext;
  readonly #served: ReadonlyMap<string, ServedKeyspace>;
  readonly #limit: LoadLimit;
  readonly #responder: ClientResponder;
  readonly #contacts: ContactLists;
  /** Detects duplicate writes by client id, which is new each time the client starts. */
  readonly #duplicates = new DuplicateFilter<number>(DUPLICATE_WINDOW, INCARNATION_GAP);
  #isClosed = false;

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
    const isWrite = message.kind === Kind.put || message.kind === Kind.compareAndSet;
    const mayBeDuplicate = isWrite && typeof from === "string";
    if (mayBeDuplicate && this.#duplicates.isDuplicate(message.id.client, message.attempt)) return;
    if (this.#isClosed) {
      const text = "the node is shutting down; retry on another node";
      this.#responder.fail(from, message, new ClusterError("CLUSTER_CLOSED", text));
      return;
    }
    const bytes = isWrite ? computeWriteBytes(message.key, message.value) : 0;
    const why = this.#admitOrExplain(waitedMs, bytes);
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
  #admitOrExplain(waitedMs: number | undefined, bytes: number): string | undefined {
    if (waitedMs !== undefined) {
      this.#limit.recordQueueDelay(waitedMs, this.#node.runtime.clock.nowMs());
      if (waitedMs > QUEUE_DELAY_MAX_MS) {
        this.#limit.countRefusal();
        return `is overloaded (the request was queued for ${Math.round(waitedMs)} ms)`;
      }
    }
    if (!this.#node.requests.isFull && this.#limit.tryEnter(bytes)) return undefined;
    const open = Math.max(this.#limit.active, this.#node.requests.size);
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
    const vnode = local.topology.vnodeOf(key);
    const contacts = this.#contacts.getReadContacts(local.topology, vnode);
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

  #put(from: Requester, message: PutMessage, local: LocalKeyspace): void {
    const { key, value, context: contextBytes, consistency } = message;
    checkPut(local, message);
    const context = decodeOptionalContext(contextBytes);
    const vnode = local.topology.vnodeOf(key);
    const isAny = consistency.level === "ANY";
    const { contacts, down } = this.#contacts.getWriteContacts(local.topology, vnode, isAny);
    const { id, attempt, wantsValues } = message;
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
      requirement: this.#computeRequirement(local, consistency, "write", vnode),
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
    const collector = new MultiGetCollector(keys, done);
    if (keys.length === 0) done(collector);
    keys.forEach((key, index) => {
      const contacts = this.#contacts.getReadContacts(local.topology, local.topology.vnodeOf(key));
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
    this.#send(from, attempt, request.answeredBy(), found);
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
  ): void {
    const kind = Kind.answer;
    const isSwapped = error === undefined;
    this.send(to, { kind, attempt, error, answeredBy, values, context, isSwapped });
  }
}

/** An error's `fate` states whether the request may have taken effect. */
function toWireError({ code, message, fate }: ClusterError): NonNullable<AnswerMessage["error"]> {
  return { code, text: message, fate };
}

/**
 * The maximum size of the values in one message between processes. The rest is reserved for keys.
 */
const VALUES_BYTES_MAX = 224 * 1024 * 1024;

/**
 * Collects the response to a multi-key read. Each key is read separately, and a failed read does
 * not fail the other reads. The exception is a ring change during the request: then the entire
 * request fails, so that the client retries all keys.
 */
export class MultiGetCollector implements ReadListener {
  readonly #entries: (ManyEntry | undefined)[];
  readonly #onDone: (collector: MultiGetCollector) => void;
  readonly #primaries = new Set<string>();
  readonly #fallbacks = new Set<string>();
  #dcs = NO_DCS;
  #pendingReads: number;
  #valuesBytes = 0;

  constructor(keys: readonly Uint8Array[], onDone: (collector: MultiGetCollector) => void) {
    this.#entries = keys.map(() => undefined);
    this.#pendingReads = keys.length;
    this.#onDone = onDone;
  }

  /** The `attempt` of each read is the index of its key. */
  readDone(request: ReadRequest, versions: Uint8Array | undefined): void {
    const { key, attempt } = request.parts;
    const { primaries, fallbacks, dcs } = request.answeredBy();
    for (const node of primaries) this.#primaries.add(node);
    for (const node of fallbacks) this.#fallbacks.add(node);
    for (const dc of dcs) this.#dcs = withDc(this.#dcs, dc);
    const found = extractValuesAndContext(request.local.policy, versions);
    const bytes = found.values.reduce((sum, { length }) => sum + length, 0);
    if (this.#valuesBytes + bytes > VALUES_BYTES_MAX) {
      const text =
        "the value does not fit into one response with the other values; request fewer keys";
      this.#settle(attempt, { ...NO_VALUES_FOUND, key, error: { code: "CLUSTER_LIMIT", text } });
      return;
    }
    this.#valuesBytes += bytes;
    this.#settle(attempt, { key, ...found });
  }

  readFailed({ parts: { key, attempt } }: ReadRequest, { code, message }: ClusterError): void {
    this.#settle(attempt, { ...NO_VALUES_FOUND, key, error: { code, text: message } });
  }

  createResponse(attempt: number): ManyAnswerMessage {
    const [primaries, fallbacks] = [[...this.#primaries], [...this.#fallbacks]];
    const stale = this.#entries.find((entry) => entry?.error?.code === "CLUSTER_EPOCH");
    return {
      kind: Kind.manyAnswer,
      attempt,
      error: stale?.error && { ...stale.error, fate: "not-done" },
      answeredBy: { primaries, fallbacks, dcs: this.#dcs },
      entries: stale === undefined ? (this.#entries as ManyEntry[]) : [],
      next: undefined,
    };
  }

  #settle(index: number, entry: ManyEntry): void {
    this.#entries[index] = entry;
    if (--this.#pendingReads === 0) this.#onDone(this);
  }
}
