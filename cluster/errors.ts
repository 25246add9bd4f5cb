// The errors of cluster requests. Dispatch on `code`, never on the message.

/**
 * - `CLUSTER_SETTINGS`: the settings of a keyspace or request are invalid: W greater than N, a
 *   level that the topology cannot provide, an unknown data centre.
 * - `CLUSTER_KEYSPACE`: the keyspace does not exist, or does not support the operation.
 * - `CLUSTER_LIMIT`: a key or value exceeds the keyspace's limit, or a response exceeds the
 *   client's limit.
 * - `CLUSTER_UNAVAILABLE`: too few replicas are up. Nothing was sent.
 * - `CLUSTER_QUORUM`: too many replicas failed for the rest to form a quorum.
 * - `CLUSTER_TIMEOUT`: the deadline passed before enough replicas had responded; or a retry came
 *   too late to determine whether the first attempt took effect.
 * - `CLUSTER_OVERLOADED`: the node is overloaded, and rejected the request without executing it.
 * - `CLUSTER_SIBLINGS`: the write would give a key too many siblings, or too many bytes of them.
 * - `CLUSTER_EPOCH`: the node and the caller use different versions of the ring.
 * - `CLUSTER_CLOCK`: a write needs a replica whose clock is wrong.
 * - `CLUSTER_CONTEXT`: the context does not come from a read of this store.
 * - `CLUSTER_MESSAGE`: a message from another node or a client is malformed. Sets `position`.
 * - `CLUSTER_CLOSED`: the node or client is closed or not yet open.
 * - `CLUSTER_CHANGE`: the requested ring change is invalid, or not possible at the moment.
 * - `CLUSTER_REFUSED`: the cluster refused this node or client, or an end rejected a certificate.
 */
export const CLUSTER_ERROR_CODES = [
  "CLUSTER_SETTINGS",
  "CLUSTER_KEYSPACE",
  "CLUSTER_LIMIT",
  "CLUSTER_UNAVAILABLE",
  "CLUSTER_QUORUM",
  "CLUSTER_TIMEOUT",
  "CLUSTER_OVERLOADED",
  "CLUSTER_SIBLINGS",
  "CLUSTER_EPOCH",
  "CLUSTER_CLOCK",
  "CLUSTER_CONTEXT",
  "CLUSTER_MESSAGE",
  "CLUSTER_CLOSED",
  "CLUSTER_CHANGE",
  "CLUSTER_REFUSED",
] as const;
export type ClusterErrorCode = (typeof CLUSTER_ERROR_CODES)[number];

/**
 * The fate of a write that ended in an error. `not-done`: it has not taken effect and never will.
 * `unknown`: it may have taken effect, or may still do so.
 */
export type WriteFate = "not-done" | "unknown";

export interface ClusterErrorDetails {
  readonly fate?: WriteFate;
  /** The byte offset at which the message is malformed. */
  readonly position?: number;
}

export class ClusterError extends Error {
  readonly code: ClusterErrorCode;
  readonly fate: WriteFate;
  readonly position: number | undefined;

  constructor(code: ClusterErrorCode, message: string, details: ClusterErrorDetails = {}) {
    super(message);
    this.name = "ClusterError";
    this.code = code;
    this.fate = details.fate ?? "not-done";
    this.position = details.position;
  }
}

/** Creates the error for a malformed message. */
export function createMessageError(position: number, problem: string): ClusterError {
  const message =
    `malformed message at byte ${position}: ${problem}; check that all ` +
    "nodes and clients run the same version";
  return new ClusterError("CLUSTER_MESSAGE", message, { position });
}

export function createSettingsError(message: string): ClusterError {
  return new ClusterError("CLUSTER_SETTINGS", message);
}
