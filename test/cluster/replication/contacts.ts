// Shorthand constructors of contacts, keyspaces and quorum requirements for this folder's tests. A
// contact is a node that a request is sent to: a primary, a fallback for a primary that is down, or
// a pending node, which becomes a replica once the current ring change completes.

import { createKeyspace, type Keyspace } from "../../../cluster/keyspace.ts";
import type { Contact, QuorumRequirement } from "../../../cluster/replication/consistency.ts";
import type { ReplicationRule } from "../../../cluster/ring/nodes.ts";

export function createUsersKeyspace(replicas: ReplicationRule): Keyspace {
  return createKeyspace({ name: "users", replicas });
}

export function createPrimary(node: string, dc = "a"): Contact {
  return { node, dc, role: "primary" };
}

export function createFallback(node: string, dc = "a"): Contact {
  return { node, dc, role: "fallback", standsInFor: "down-primary" };
}

export function createPending(node: string, dc = "a"): Contact {
  return { node, dc, role: "pending" };
}

/** Returns a requirement for this many nodes, primaries, and nodes per data centre. */
export function createQuorum(
  nodes: number,
  primaries = 0,
  perDc: QuorumRequirement["perDc"] = [],
): QuorumRequirement {
  return { nodes, primaries, perDc };
}
