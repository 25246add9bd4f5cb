// Fetches one node's copy of a key, and turns a failed call into the state of that node.

import { type ServiceError, status } from "@grpc/grpc-js";
import { ClusterError } from "../../errors.ts";
import type { MissingCopy } from "../../inspection/compare-copies.ts";
import type { KeyCopy, KeyCopyRequest } from "../../inspection/key-copy.ts";
import type { NodeId } from "../../runtime.ts";
import type { AdminClient } from "./admin-client.ts";

const TIMEOUT_MS = 3000;

/** Rejects if the node refuses the credentials (CLUSTER_REFUSED) or the key (CLUSTER_LIMIT). */
export async function fetchKeyCopy(
  admin: AdminClient,
  node: NodeId,
  request: KeyCopyRequest,
): Promise<KeyCopy | MissingCopy> {
  try {
    const copy = await admin.inspectKey(request, TIMEOUT_MS);
    if (copy.node !== node) return { state: "unreachable", reason: `${copy.node} has its address` };
    return copy.failure === "" ? copy : { state: "unreadable", reason: copy.failure };
  } catch (error) {
    if (!(error instanceof ClusterError)) throw error;
    const code = getStatus(error);
    const isRefused = code === status.UNAUTHENTICATED || code === status.PERMISSION_DENIED;
    if (isRefused || error.code === "CLUSTER_LIMIT") throw error;
    const state = error.code === "CLUSTER_KEYSPACE" ? "unreadable" : "unreachable";
    // The advice about addresses and TLS is left out, since the cluster has supplied the address.
    const reason = /connect E[A-Z]+ \S+(?=: )/.exec(error.message)?.[0] ?? error.message;
    return { state, reason: SHORT_REASONS.get(code) ?? reason };
  }
}

const SHORT_REASONS: ReadonlyMap<status | undefined, string> = new Map([
  [status.UNIMPLEMENTED, "it is still starting"],
  [status.DEADLINE_EXCEEDED, `it did not respond within ${TIMEOUT_MS / 1000} s`],
]);

function getStatus(error: Error): status | undefined {
  return (error.cause as ServiceError | undefined)?.code;
}
