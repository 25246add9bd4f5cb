// Asks every member for its status. The view of one node is not enough: it counts a member as up
// until its failure detector finds otherwise, and knows only its own hints and data.

import path from "node:path";
import { ClusterError } from "../../../../cluster/errors.ts";
import { decodeRing } from "../../../../cluster/ring/encoding.ts";
import type { Ring } from "../../../../cluster/ring/ring.ts";
import type { StatusResponse } from "../../../../cluster/transport/grpc/admin-service.ts";
import { listFaults } from "../../../stores/cluster/node-faults.ts";
import {
  findNodePid,
  isCluster,
  readSharedSettings,
} from "../../../stores/cluster/process-cluster.ts";
import { type AdminTarget, PROBE_TIMEOUT_MS } from "./target.ts";

export interface MemberSurvey {
  /** The status of the first node that responded. */
  readonly status: StatusResponse;
  /** The ring, without the change in progress. */
  readonly ring: Ring;
  /** The status of each member or joining node that responded, by name. */
  readonly replies: ReadonlyMap<string, StatusResponse>;
  /** The members that are down. */
  readonly down: readonly string[];
  /** Why members have refused this client, or it has refused them. */
  readonly refusals: readonly string[];
  /** The members that decide ring changes; empty if the node does not report them. */
  readonly voters: readonly string[];
  /** The folder of the cluster, if `cluster up` started it on this machine. */
  readonly dir: string | undefined;
}

export async function surveyMembers(target: AdminTarget): Promise<MemberSurvey> {
  const [status, { ring, voters }] = await target.call((admin) =>
    Promise.all([admin.status(), admin.ring()]),
  );
  const { cluster, node, members, joining, unreached } = status;
  const replies = new Map([[node, status]]);
  const others = [...members, ...joining].filter(
    ({ id, address }) => id !== node && address !== "",
  );
  const calls = await Promise.allSettled(
    others.map(({ id, address }) =>
      target.callNode(`${cluster}@${address}`, async (admin) => {
        const reply = await admin.status(PROBE_TIMEOUT_MS);
        if (reply.node === id) replies.set(id, reply);
      }),
    ),
  );
  const refusals = calls.flatMap((call, i) => {
    const error: unknown = call.status === "rejected" ? call.reason : undefined;
    const isRefusal = error instanceof ClusterError && error.code === "CLUSTER_REFUSED";
    return isRefusal ? `cannot ask ${others[i]!.id}: ${error.message}` : [];
  });
  const dir = target.flags.dir ?? (await findLocalFolder(target, status));
  // A firewall may hide a remote member from this client, so the cluster must miss it too.
  const missed = [...unreached, ...listSilentNodes(status)];
  const down = members
    .filter(
      ({ id, isUp }) => !replies.has(id) && (dir !== undefined || !isUp || missed.includes(id)),
    )
    .map(({ id }) => id);
  return { status, ring: decodeRing(ring), replies, down, refusals, voters, dir };
}

/** Returns why the cluster is degraded; it is not if the list is empty. */
export function listDegradations({ down, replies }: MemberSurvey): string[] {
  const faults = listFaults([...replies.values()]);
  return [...down.map((id) => `${id} is down`), ...faults.map(({ detail }) => detail)];
}

/** Whether too many voters are down for any ring change to be decided. */
export function lacksMajority({ voters, down }: MemberSurvey): boolean {
  return voters.length > 0 && 2 * voters.filter((id) => down.includes(id)).length >= voters.length;
}

/** Returns the nodes that the ring change waits for, and that do not respond. */
export function listSilentNodes({ waitsFor }: StatusResponse): string[] {
  // Every release writes these entries as `NODE is REASON`.
  return waitsFor.flatMap((entry) => /^(\S+) is silent$/.exec(entry)?.[1] ?? []);
}

async function findLocalFolder(target: AdminTarget, { cluster, node }: StatusResponse) {
  try {
    const { dir: dataDir } = await target.call((admin) => admin.locate());
    const dir = path.resolve(dataDir, "..", "..");
    const isSame = isCluster(dir) && readSharedSettings(dir).cluster === cluster;
    return isSame && findNodePid(dir, node) !== undefined ? dir : undefined;
  } catch {
    // The folder only shortens advice. Older nodes do not report it, and newer ones only to admins.
    return undefined;
  }
}
