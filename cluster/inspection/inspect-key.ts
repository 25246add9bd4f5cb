// Finds out what each node holds of one key, and repairs nothing.
//
// Steps:
//  1. Fetch the ring from the first address that responds. Every release sends it to its clients.
//  2. Query all nodes directly and in parallel, because any node may hold a hinted write.
//  3. If one has a newer ring, fetch that ring, and start again.
//  4. If replicas differ, a write may be in flight: query again after a pause, and check whether
//     they have the versions of the first round by now.

import { ClusterError } from "../errors.ts";
import { listRingNodes } from "../ownership/ownership.ts";
import type { NodeId } from "../runtime.ts";
import { AdminClient } from "../transport/grpc/admin-client.ts";
import {
  type ClusterLayout,
  type ConnectOptions,
  fetchClusterLayout,
} from "../transport/grpc/connect.ts";
import { OWN_CONNECTION } from "../transport/grpc/dial.ts";
import { fetchKeyCopy } from "../transport/grpc/fetch-key-copy.ts";
import { type CopyRound, compareCopies, type MissingCopy } from "./compare-copies.ts";
import type { KeyCopy, KeyCopyRequest } from "./key-copy.ts";
import type { KeyReport } from "./key-report.ts";

/** The pauses of step 4. The delay between data centres is added to each. */
const PAUSES_MS = [100, 300];

type InspectionRuntime = Parameters<typeof fetchClusterLayout>[0];

export interface InspectKeyOptions
  extends Pick<ConnectOptions, "addresses" | "credentials" | "token"> {
  readonly key: string;
  /** The default is the first keyspace. */
  readonly keyspace?: string | undefined;
  /** Whether the nodes send no values; the default is false. */
  readonly omitsValues?: boolean;
}

/**
 * A node that does not respond takes 3 s. Rejects with ClusterError: CLUSTER_REFUSED if a node
 * refuses the credentials, CLUSTER_UNAVAILABLE if no address responds, CLUSTER_KEYSPACE or
 * CLUSTER_LIMIT for an unknown keyspace or an invalid key.
 */
export async function inspectKey(
  runtime: InspectionRuntime,
  options: InspectKeyOptions,
): Promise<KeyReport> {
  const { key, omitsValues = false } = options;
  let layout = await fetchClusterLayout(runtime, options);
  const { keyspaces, wanMs } = layout;
  const keyspace = keyspaces.find(({ name }) => name === (options.keyspace ?? name));
  if (keyspace === undefined) {
    const advice = `use one of ${keyspaces.map(({ name }) => name).join(", ")}`;
    const problem = `unknown keyspace ${JSON.stringify(options.keyspace)}`;
    throw new ClusterError("CLUSTER_KEYSPACE", `${problem}: ${advice}`);
  }
  const request = { keyspace: keyspace.name, key: Buffer.from(key), omitsValues };
  const queryNodes = async (previous?: CopyRound): Promise<CopyRound> => {
    const responses = listRingNodes(layout.ownership).map(async (node) => {
      const known = previous?.get(node);
      // A frozen node must not cost its timeout in each round.
      if (known !== undefined && "state" in known) return [node, known] as const;
      return [node, await queryNode(runtime, options, layout, node, request)] as const;
    });
    return new Map(await Promise.all(responses));
  };
  let first = await queryNodes();
  const newer = await fetchNewerLayout(runtime, options, layout, first);
  if (newer !== undefined) {
    layout = newer;
    first = await queryNodes(first);
  }
  const target = { key, keyspace, ownership: layout.ownership, omitsValues };
  let latest = first;
  for (const pauseMs of PAUSES_MS) {
    const { replicas } = compareCopies(target, first, latest);
    if (!replicas.some(({ state }) => state === "behind" || state === "conflict")) break;
    await new Promise<void>((resolve) => void runtime.timers.after(pauseMs + wanMs, resolve));
    latest = await queryNodes(latest);
  }
  return compareCopies(target, first, latest);
}

/** Returns undefined if no node has a newer ring, or if that ring cannot be fetched. */
async function fetchNewerLayout(
  runtime: InspectionRuntime,
  options: InspectKeyOptions,
  { ownership, addresses }: ClusterLayout,
  round: CopyRound,
): Promise<ClusterLayout | undefined> {
  const copies = [...round.values()].filter((copy) => "record" in copy);
  const [newest] = copies.sort((a, b) => b.epoch - a.epoch);
  if (newest === undefined || newest.epoch <= ownership.epoch) return undefined;
  const source = { ...options, addresses: [addresses.get(newest.node)!] };
  return fetchClusterLayout(runtime, source).catch(() => undefined);
}

async function queryNode(
  { clock }: InspectionRuntime,
  { credentials, token }: InspectKeyOptions,
  { addresses }: ClusterLayout,
  node: NodeId,
  request: KeyCopyRequest,
): Promise<KeyCopy | MissingCopy> {
  const address = addresses.get(node);
  if (address === undefined) return { state: "unreachable", reason: "its address is unknown" };
  const admin = new AdminClient(address, () => clock.wallMs(), credentials, token, OWN_CONNECTION);
  return fetchKeyCopy(admin, node, request).finally(() => admin.close());
}
