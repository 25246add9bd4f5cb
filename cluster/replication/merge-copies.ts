// Merges the copies of one key from all members into this node's replica (retry-ledger.ts). A node
// that is no replica of the key may hold a copy too, as a fallback or with a hint.

import type { NodeContext } from "../node-context.ts";
import type { NodeId } from "../runtime.ts";
import { type ReadMode, Status } from "../wire/message.ts";
import type { QuorumRequirement } from "./consistency.ts";
import { ReadRequest } from "./read-request.ts";
import { type LocalKeyspace, mergeLocal } from "./replica.ts";

const READ_TIMEOUT_MS = 5000;
const ONE_NODE: QuorumRequirement = { nodes: 1, primaries: 0, perDc: [] };
const PLAIN_READ: ReadMode = { fanOut: "all", digests: false, repair: "off", hedge: false };
/** A fallback may hand its copy to a member that has already been read, so all are read twice. */
const PASSES = 2;

/**
 * Resolves to false if a member could not be read, if the ring has changed meanwhile, or if this
 * node is not a replica of the key.
 */
export async function mergeAllCopies(
  self: NodeContext,
  local: LocalKeyspace,
  key: Uint8Array,
): Promise<boolean> {
  const { epoch, runtime, requests, liveness } = self;
  const others = requests.members.filter((node) => node !== runtime.nodeId);
  const isReplica = local.topology.primariesOf(key).some(({ node }) => node === runtime.nodeId);
  if (!isReplica || !others.every((node) => liveness.isUp(node))) return false;
  for (let pass = 0; pass < PASSES; pass++) {
    for (const node of others) {
      if (requests.isFull || !(await mergeCopy(self, local, key, node))) return false;
      if (self.epoch !== epoch) return false;
    }
  }
  return true;
}

function mergeCopy(
  self: NodeContext,
  local: LocalKeyspace,
  key: Uint8Array,
  node: NodeId,
): Promise<boolean> {
  const { promise, resolve } = Promise.withResolvers<boolean>();
  const merge = (versions: Uint8Array): void => {
    const copy = { key, versions, standsInFor: undefined };
    mergeLocal(self, local, copy, (status) => resolve(status === Status.ok));
  };
  new ReadRequest(self, local, {
    key,
    contacts: [{ node, dc: self.dc, role: "primary" }],
    requirement: ONE_NODE,
    mode: PLAIN_READ,
    deadlineMs: self.runtime.clock.nowMs() + READ_TIMEOUT_MS,
    listener: {
      readDone: (_, versions) => (versions === undefined ? resolve(true) : merge(versions)),
      readFailed: () => resolve(false),
    },
    from: self.runtime.nodeId,
    attempt: 0,
  }).start();
  return promise;
}
