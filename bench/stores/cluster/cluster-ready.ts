// Waits until the node processes of a newly started cluster are ready to serve all their replicas.

import type { ActivityReport } from "../../../cluster/activity.ts";
import type { ClusterError } from "../../../cluster/errors.ts";
import { nodeConfigSchema } from "../../../cluster/server/node-config.ts";
import { loadSecurity } from "../../../cluster/server/security.ts";
import { AdminClient } from "../../../cluster/transport/grpc/admin-client.ts";
import { nodeFileSystem, wallClockMs } from "../../../engines/storage/machine.ts";
import { sleep, type Timer } from "../../measure/time/timer.ts";
import { tryRead } from "../../system/files.ts";
import { readNodeConfig } from "./node-settings.ts";
import { readSharedSettings } from "./process-cluster.ts";

const READY_POLL_INTERVAL_MS = 50;
/**
 * Limits the wait, since nodes may need a long time to rebuild lost data, and can serve requests
 * meanwhile.
 */
const READY_POLLS_MAX = 200;
/**
 * The further wait for distant nodes, in round trips. New nodes compare a few partitions per round
 * trip: three nodes need about 32 round trips, and nine about 170.
 */
const READY_ROUND_TRIPS_MAX = 500;

/**
 * `lacking` lists the keyspaces that a node is still rebuilding, and `unreached` the peers that it
 * cannot reach.
 */
type NodeReadiness = Pick<ActivityReport, "lacking" | "unreached">;

export interface ReadinessReader {
  readonly id: string;
  /** Resolves to undefined if the node does not respond. */
  readonly read: () => Promise<NodeReadiness | undefined>;
}

/**
 * The status assumed for a node that responds, but withholds details from clients without a token.
 */
const UNDISCLOSED_STATUS: NodeReadiness = { lacking: [], unreached: [] };

/**
 * Waits until nodes that were started together can reach each other, and each has confirmed that it
 * is not missing data. Until then a node does not serve requests for its replicas, so the loss of
 * another node could cause errors.
 *
 * @param hasEnded whether a node has exited, and so need not be waited for.
 * @param wanMs the one-way delay between data centres, which extends the wait.
 * @returns one message per missing connection; empty if all nodes can reach each other.
 */
export async function waitForReaders(
  timer: Timer,
  nodes: readonly ReadinessReader[],
  hasEnded: (id: string) => boolean,
  signal?: AbortSignal,
  wanMs = 0,
): Promise<string[]> {
  let problems: string[] = [];
  const polls = READY_POLLS_MAX + (READY_ROUND_TRIPS_MAX * 2 * wanMs) / READY_POLL_INTERVAL_MS;
  for (let left = polls; left > 0 && signal?.aborted !== true; left--) {
    const states = await Promise.all(nodes.map(({ read }) => read()));
    problems = nodes.flatMap(({ id }, i) => {
      const state = states[i];
      if (state === undefined) return hasEnded(id) ? [] : [`${id} is not responding`];
      const missed = state.unreached.filter((other) => !hasEnded(other));
      return missed.map((other) => `${id} cannot reach ${other}`);
    });
    const hasAllData = states.every((state) => !state?.lacking?.length);
    if (problems.length === 0 && hasAllData) break;
    await sleep(timer, READY_POLL_INTERVAL_MS * 1e6);
  }
  return problems;
}

/** Like `waitForReaders`, for nodes without TLS that are asked at their addresses. */
export async function waitForClusterReady(
  timer: Timer,
  nodes: readonly { readonly id: string; readonly address: string }[],
  hasEnded: (id: string) => boolean,
  wanMs = 0,
): Promise<string[]> {
  const admins = nodes.map(({ address }) => new AdminClient(address, wallClockMs));
  const readers = nodes.map(({ id }, i) => ({ id, read: () => fetchReadiness(admins[i]!) }));
  const problems = await waitForReaders(timer, readers, hasEnded, undefined, wanMs);
  for (const admin of admins) admin.close();
  return problems;
}

/** A refusal is a response too, so with TLS the node's own certificate will do. */
export async function isNodeResponding(dir: string, id: string, address: string): Promise<boolean> {
  const credentials = tryRead(() => loadSecurity(readNodeConfig(dir, id), nodeFileSystem).client);
  // The node cannot start with unreadable settings either.
  if (credentials === undefined) return false;
  using admin = new AdminClient(address, wallClockMs, credentials);
  return (await fetchReadiness(admin)) !== undefined;
}

/** Returns undefined if the node does not respond. */
function fetchReadiness(admin: AdminClient): Promise<NodeReadiness | undefined> {
  return admin.status().catch(({ code }: ClusterError) => {
    return code === "CLUSTER_REFUSED" ? UNDISCLOSED_STATUS : undefined;
  });
}

/** Returns the delay between the data centres of the cluster in a folder, in ms. */
export function readWanMs(dir: string): number {
  return nodeConfigSchema.shape.wanMs.catch(0).parse(readSharedSettings(dir).wanMs);
}
