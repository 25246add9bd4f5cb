// A node that is restored alone gives up its data, and copies the latest from the other replicas.
// That loses acknowledged writes unless those replicas are complete, so they are asked first.

import { ClusterError } from "../../../../cluster/errors.ts";
import type { NodeConfig } from "../../../../cluster/server/node-config.ts";
import { readStoredOwnership } from "../../../../cluster/server/seeds.ts";
import { nodeFileSystem } from "../../../../engines/storage/machine.ts";
import { listRebuilding } from "../../../stores/cluster/node-faults.ts";
import type { CliContext } from "../../context.ts";
import { type MemberSurvey, surveyMembers } from "./survey.ts";
import { AdminTarget, type TargetFlags } from "./target.ts";

/** @throws ClusterError CLUSTER_SETTINGS unless all other members report complete data */
export async function requireCompletePeers(
  context: CliContext,
  node: NodeConfig,
  flags: TargetFlags,
): Promise<void> {
  if (!sharesKeys(node)) return;
  const isSelected = flags.dir !== undefined || flags.cluster !== undefined;
  const target = new AdminTarget(
    context,
    isSelected ? flags : { ...flags, cluster: listPeers(node) },
  );
  const problems = await surveyMembers(target).then(
    (survey) => listIncompletePeers(survey, node),
    (error: unknown) => {
      if (!(error instanceof ClusterError)) throw error;
      const hint = flags.tls === undefined && node.tls !== undefined ? "; add --tls" : "";
      return [`no other node can be asked for its state (${error.message}${hint})`];
    },
  );
  if (problems.length === 0) return;
  const risk = `restoring ${node.id} now may lose acknowledged writes`;
  const advice =
    "repeat this once `cluster status` shows all other nodes up and none rebuilding, or add " +
    "--force to accept the loss. To restore the whole cluster, add --all on every node";
  throw new ClusterError(
    "CLUSTER_SETTINGS",
    `${risk}, because ${problems.join(", and ")}: ${advice}`,
  );
}

/** The only replica of its keys returns to its snapshot, whatever the other nodes have. */
function sharesKeys({ dir, nodes, keyspaces }: NodeConfig): boolean {
  const ownership = readStoredOwnership(nodeFileSystem, dir);
  const isAlone = (ownership === undefined ? nodes : ownership.ring.nodes).length === 1;
  const isReplicated = keyspaces.some(({ replicas }) => {
    return Object.values(replicas).reduce((sum, n) => sum + n, 0) > 1;
  });
  return isReplicated && !isAlone;
}

/** Returns the addresses in the settings. Any node that responds names the other members. */
function listPeers({ cluster, nodes, seeds }: NodeConfig): string {
  const addresses = [...nodes.map(({ address }) => address), ...seeds];
  return addresses.map((address) => `${cluster}@${address}`).join(",");
}

function listIncompletePeers({ status, replies }: MemberSurvey, node: NodeConfig): string[] {
  if (status.cluster !== node.cluster) {
    return [`the node that responds is of cluster ${status.cluster}, not ${node.cluster}`];
  }
  const peers = status.members.filter(({ id }) => id !== node.id);
  return peers.flatMap(({ id }) => {
    const reply = replies.get(id);
    if (reply === undefined) return `${id} does not respond`;
    if (listRebuilding(reply).length > 0) return `${id} is still catching up`;
    const missed = reply.unrestored.filter((other) => other !== node.id);
    return missed.length > 0 ? `${id} was restored with --all, but not ${missed.join(", ")}` : [];
  });
}
