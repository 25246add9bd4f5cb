// Converts request errors to gRPC statuses. The trailers carry the error's code and its `fate`,
// which is whether a failed write may have taken effect.

import { Metadata, type StatusObject, status } from "@grpc/grpc-js";
import { EngineError } from "../../../engines/errors.ts";
import { ClusterError, type ClusterErrorCode } from "../../errors.ts";
import { RingError } from "../../ring/ring-error.ts";

const STATUS: Readonly<Record<ClusterErrorCode, status>> = {
  CLUSTER_SETTINGS: status.INVALID_ARGUMENT,
  CLUSTER_KEYSPACE: status.INVALID_ARGUMENT,
  CLUSTER_LIMIT: status.INVALID_ARGUMENT,
  CLUSTER_CONTEXT: status.INVALID_ARGUMENT,
  CLUSTER_MESSAGE: status.INVALID_ARGUMENT,
  CLUSTER_UNAVAILABLE: status.UNAVAILABLE,
  CLUSTER_QUORUM: status.UNAVAILABLE,
  CLUSTER_CLOSED: status.UNAVAILABLE,
  CLUSTER_TIMEOUT: status.DEADLINE_EXCEEDED,
  CLUSTER_OVERLOADED: status.RESOURCE_EXHAUSTED,
  CLUSTER_SIBLINGS: status.FAILED_PRECONDITION,
  CLUSTER_CLOCK: status.FAILED_PRECONDITION,
  CLUSTER_CHANGE: status.FAILED_PRECONDITION,
  CLUSTER_REFUSED: status.FAILED_PRECONDITION,
  CLUSTER_EPOCH: status.ABORTED,
};

/** Rewrites the gRPC error of a call that reached no node, and adds advice. */
export function describeUnreachable(details: string): string {
  if (!/^(No connection|Name resolution)/.test(details)) return details;
  const [text] = details.split(/\.? Resolution note:/);
  const reason = text!.replace(/^No connection established\. Last error: (Error: )?/, "");
  return addUnreachableAdvice(reason);
}

export function addUnreachableAdvice(reason: string): string {
  return `${reason}: check that a node is listening at this address, and whether it requires TLS`;
}

/** Statuses are sent as headers, which many clients limit to 8 KiB in total. */
const TEXT_LENGTH_MAX = 2000;

/** Limits the length of an error message, which may quote the entire request. */
export function truncateErrorText(text: string): string {
  return text.length > TEXT_LENGTH_MAX ? `${text.slice(0, TEXT_LENGTH_MAX)}...` : text;
}

/** Converts any error, including unexpected ones, because no request may crash a node. */
export function toGrpcStatus(
  error: unknown,
): Pick<StatusObject, "code" | "details"> & Partial<StatusObject> {
  const metadata = new Metadata();
  if (error instanceof EngineError || error instanceof RingError) {
    metadata.set("ringbench-code", error.code);
    return {
      code: status.FAILED_PRECONDITION,
      details: truncateErrorText(error.message),
      metadata,
    };
  }
  if (!(error instanceof ClusterError)) {
    return { code: status.INTERNAL, details: truncateErrorText(String(error)) };
  }
  metadata.set("ringbench-code", error.code);
  metadata.set("ringbench-fate", error.fate);
  return { code: STATUS[error.code], details: truncateErrorText(error.message), metadata };
}
