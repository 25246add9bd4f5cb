// The messages between clients and nodes. codec.ts defines their encoding.
//
// A message arrives intact or not at all; it may arrive twice, late, or never (runtime.ts). So
// every handler is idempotent, and every wait for a message has a deadline.

import type { RetryInfo } from "../consensus/request.ts";
import type { ClusterErrorCode, WriteFate } from "../errors.ts";
import type { Consistency } from "../replication/consistency.ts";
import type { NodeId } from "../runtime.ts";
import type { RequestId } from "../versioning/dvv-set.ts";

/**
 * The first byte of a message. Each kind is documented at its interface below; the last seven at
 * `PayloadKind`.
 */
export const Kind = {
  get: 1,
  put: 2,
  compareAndSet: 3,
  getMany: 4,
  scan: 5,
  finishedWrites: 6,
  answer: 16,
  manyAnswer: 17,
  read: 32,
  readAnswer: 33,
  coordinate: 34,
  coordinateAnswer: 35,
  merge: 36,
  mergeAnswer: 37,
  scanPart: 38,
  scanPartAnswer: 39,
  consensus: 48,
  entropy: 49,
  plan: 50,
  membership: 51,
  scaling: 52,
  stamp: 53,
  clock: 54,
  rebuilding: 55,
} as const;

/** How a read queries the replicas. */
export interface ReadMode {
  /** `all` queries every replica, `r` only as many as must respond. */
  readonly fanOut: "all" | "r";
  /** Requests only a digest from all replicas but one. */
  readonly digests: boolean;
  /**
   * When stale replicas are sent the missing versions: `blocking` before the response, as far as
   * the consistency level requires; `background` after the response.
   */
  readonly repair: "background" | "blocking" | "off";
  /** With fan-out `r`: queries another replica when one is slow, within a budget. */
  readonly hedge: boolean;
}

/** The fields of every client request. */
interface ClientRequestHeader {
  /** The client's id for this attempt; the response echoes it. */
  readonly attempt: number;
  /** The epoch (version) of the client's copy of the ring; 0 if it has none. */
  readonly epoch: number;
  readonly keyspace: string;
  /** How long the client will wait after sending, in ms. */
  readonly timeoutMs: number;
}

export interface GetMessage extends ClientRequestHeader {
  readonly kind: typeof Kind.get;
  readonly key: Uint8Array;
  readonly consistency: Consistency;
  readonly mode: ReadMode;
}

export interface PutMessage extends ClientRequestHeader, RetryInfo {
  readonly kind: typeof Kind.put;
  readonly key: Uint8Array;
  /** Undefined for a delete. */
  readonly value: Uint8Array | undefined;
  /** The context of a read; undefined when the writer has seen no version. */
  readonly context: Uint8Array | undefined;
  readonly id: RequestId;
  readonly consistency: Consistency;
  /**
   * If set, the response includes values as for a get: those that the coordinating replica held
   * after the write.
   */
  readonly wantsValues: boolean;
}

/** Valid only in a linearizable keyspace. */
export interface CompareAndSetMessage extends ClientRequestHeader, RetryInfo {
  readonly kind: typeof Kind.compareAndSet;
  readonly key: Uint8Array;
  /** Undefined when no value is expected. */
  readonly expected: Uint8Array | undefined;
  /** Undefined for a delete. */
  readonly value: Uint8Array | undefined;
  readonly id: RequestId;
}

export interface GetManyMessage extends ClientRequestHeader {
  readonly kind: typeof Kind.getMany;
  readonly keys: readonly Uint8Array[];
  readonly consistency: Consistency;
  readonly mode: ReadMode;
}

export interface ScanMessage extends ClientRequestHeader {
  readonly kind: typeof Kind.scan;
  /** Inclusive; empty for the first key. */
  readonly from: Uint8Array;
  /** Exclusive; undefined for no upper bound. */
  readonly to: Uint8Array | undefined;
  /** The maximum number of keys with a value in one answer, at least 1. */
  readonly limit: number;
  readonly consistency: Consistency;
}

/**
 * Reports that a client's writes below a number have finished, and that none of them has become
 * more than one version, except for `retried` (client/write-ids.ts). There is no response.
 */
export interface FinishedWritesMessage {
  readonly kind: typeof Kind.finishedWrites;
  readonly client: number;
  readonly below: number;
  readonly retried: readonly number[];
  /** Whether the client has stopped using this id. */
  readonly isLast: boolean;
}

/** The nodes that answered. */
export interface AnsweredBy {
  readonly primaries: readonly NodeId[];
  readonly fallbacks: readonly NodeId[];
  /** The data centres of those nodes, each once. */
  readonly dcs: readonly string[];
}

export interface AnswerMessage {
  readonly kind: typeof Kind.answer;
  readonly attempt: number;
  /** Undefined on success. `fate` is whether a failed write may still have taken effect. */
  readonly error:
    | { readonly code: ClusterErrorCode; readonly text: string; readonly fate: WriteFate }
    | undefined;
  readonly answeredBy: AnsweredBy;
  /** All siblings for a get; the value found for a compare-and-set that did not swap. */
  readonly values: readonly Uint8Array[];
  readonly context: Uint8Array | undefined;
  /**
   * False for a compare-and-set that found another value. False for a put if the coordinator asked
   * a second replica to create the version while the first may have done so too.
   */
  readonly isSwapped: boolean;
}

export interface ManyEntry {
  readonly key: Uint8Array;
  readonly values: readonly Uint8Array[];
  readonly context: Uint8Array | undefined;
  /** For getMany: the reason why this key could not be read. */
  readonly error?: { readonly code: ClusterErrorCode; readonly text: string };
}

/** The entries of getMany are in the order of its keys, those of a scan in ascending order. */
export interface ManyAnswerMessage {
  readonly kind: typeof Kind.manyAnswer;
  readonly attempt: number;
  readonly error: AnswerMessage["error"];
  readonly answeredBy: AnsweredBy;
  readonly entries: readonly ManyEntry[];
  /** The first key of the next page of a scan; undefined at the end. */
  readonly next: Uint8Array | undefined;
}

/** The fields of every request from one node to another. */
interface ReplicaRequestHeader {
  /**
   * The request number, which the sender chooses and the response echoes; 0 if no response is
   * needed.
   */
  readonly number: number;
  readonly epoch: number;
  readonly keyspace: string;
}

export interface ReadMessage extends ReplicaRequestHeader {
  readonly kind: typeof Kind.read;
  readonly key: Uint8Array;
  readonly isDigest: boolean;
  /** If set, the replica responds only once the versions that it found are durable. */
  readonly isDurable: boolean;
}

/** The result of a request on a replica. */
export const Status = {
  ok: 0,
  /** The engine failed: its disk is full or broken. */
  failed: 1,
  overloaded: 2,
  /** The key has too many siblings; only in response to a `coordinate` request. */
  siblings: 3,
  /** The replica's ring has a different epoch. */
  epoch: 4,
  /** The replica's clock is wrong. */
  clock: 5,
  /** The keyspace is unknown, the request is malformed, or a fallback stores no hints. */
  refused: 6,
  /** The replica lost data and is still rebuilding, so it refuses reads. */
  rebuilding: 7,
} as const;
export type Status = (typeof Status)[keyof typeof Status];

export interface ReadAnswerMessage {
  readonly kind: typeof Kind.readAnswer;
  readonly number: number;
  readonly status: Status;
  readonly isDigest: boolean;
  /** `getDigest` (replication/replica.ts); 0 when nothing is stored. */
  readonly digest: number;
  /** Undefined when nothing is stored, and in an answer with only a digest. */
  readonly versions: Uint8Array | undefined;
}

/** Requests that a replica coordinate a write: number it as an event of its own, and store it. */
export interface CoordinateMessage extends ReplicaRequestHeader {
  readonly kind: typeof Kind.coordinate;
  readonly key: Uint8Array;
  readonly value: Uint8Array | undefined;
  readonly context: Uint8Array | undefined;
  readonly id: RequestId;
  /** For a fallback: the primary on whose behalf the receiver stores the write, with a hint. */
  readonly standsInFor: NodeId | undefined;
}

export interface CoordinateAnswerMessage {
  readonly kind: typeof Kind.coordinateAnswer;
  readonly number: number;
  readonly status: Status;
  /** The versions that the other replicas merge; undefined unless `ok`. */
  readonly versions: Uint8Array | undefined;
}

/** Requests that a replica merge versions. */
export interface MergeMessage extends ReplicaRequestHeader {
  readonly kind: typeof Kind.merge;
  readonly key: Uint8Array;
  readonly versions: Uint8Array;
  readonly standsInFor: NodeId | undefined;
}

export interface MergeAnswerMessage {
  readonly kind: typeof Kind.mergeAnswer;
  readonly number: number;
  readonly status: Status;
}

/** Requests a node's keys in these vnodes, in order, with their versions. */
export interface ScanPartMessage extends ReplicaRequestHeader {
  readonly kind: typeof Kind.scanPart;
  readonly from: Uint8Array;
  readonly to: Uint8Array | undefined;
  readonly limit: number;
  /** Vnodes in ascending order. */
  readonly vnodes: readonly number[];
}

export interface ScanPartAnswerMessage {
  readonly kind: typeof Kind.scanPartAnswer;
  readonly number: number;
  readonly status: Status;
  readonly keys: readonly Uint8Array[];
  readonly versions: readonly Uint8Array[];
  /** Whether there may be more after the last key. */
  readonly hasMore: boolean;
}

/** A message whose payload is decoded by the component that it is addressed to. */
export interface PayloadMessage {
  readonly kind: PayloadKind;
  /** Messages that do not belong to a user keyspace use a reserved name here. */
  readonly keyspace: string;
  readonly payload: Uint8Array;
}

/**
 * - `consensus`: the consensus registers of linearizable keyspaces, and the one that decides ring
 *   changes
 * - `entropy`: anti-entropy, which compares replicas
 * - `plan`: changes of the ring, that is, of which nodes own which keys
 * - `membership`: the members of the cluster, and which of them are up
 * - `scaling`: load reports for the autoscaler
 * - `stamp`: the stamps that reveal a restored store
 * - `clock`: the wall clock of a node
 * - `rebuilding`: asks a client to prefer other coordinators; the payload is empty
 */
export type PayloadKind = (typeof Kind)[
  | "consensus"
  | "entropy"
  | "plan"
  | "membership"
  | "scaling"
  | "stamp"
  | "clock"
  | "rebuilding"];

/** An answer to a client's request. */
export type ClientAnswer = AnswerMessage | ManyAnswerMessage;

/** The recipient of a response: a client's name on the network, or a callback in this process. */
export type Requester = NodeId | ((answer: ClientAnswer) => void);

export type ClientMessage =
  GetMessage | PutMessage | CompareAndSetMessage | GetManyMessage | ScanMessage;

export type Message =
  | ClientMessage
  | FinishedWritesMessage
  | ClientAnswer
  | ReadMessage
  | ReadAnswerMessage
  | CoordinateMessage
  | CoordinateAnswerMessage
  | MergeMessage
  | MergeAnswerMessage
  | ScanPartMessage
  | ScanPartAnswerMessage
  | PayloadMessage;
