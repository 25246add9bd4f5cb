// The faults of nodes that are up, for `cluster status` and the cluster's page.

import { describeWrongClock } from "../../../cluster/membership/clock-watch.ts";
import type { StatusResponse } from "../../../cluster/transport/grpc/admin-service.ts";

export interface NodeFault {
  /** A short phrase for a headline. */
  readonly summary: string;
  /** The cause and the fix. */
  readonly detail: string;
}

const RESTORE_ALL = "`cluster restore --all`";
const EMPTY = 'or delete all but "snapshots" in the data folder';
const SELECTION = "with the name of the snapshot, and --config or --dir and --node";

/** Returns the keyspaces whose versions or votes the node is copying from the others. */
export function listRebuilding({ lacking, lackingVotes }: StatusResponse): string[] {
  return [...lacking, ...lackingVotes];
}

export function listFaults(statuses: readonly StatusResponse[]): NodeFault[] {
  const faults = statuses.flatMap(({ node, members, writeFailure, wrongClocks, unrestored }) => [
    ...[writeFailure].filter(Boolean).map((reason) => ({
      summary: `${node} cannot write`,
      detail: `${node} refuses writes, because ${reason}`,
    })),
    ...wrongClocks.map((clock) => ({
      summary: `${clock.id} has a wrong clock`,
      detail: `${describeWrongClock(clock)}: correct it`,
    })),
    ...unrestored.map((id) => ({
      summary: `${id} was not restored`,
      detail:
        `${node} was restored with --all, but ${id} was not, or from another snapshot, so they ` +
        `exchange no data: ${adviseOnRestore(id, unrestored, members)}`,
    })),
  ]);
  const unique = new Map(faults.map((fault) => [fault.summary, fault]));
  return [...unique.values(), ...listLostVotes(statuses)];
}

/** A restore undoes all later writes, so the advice is to follow the majority. */
function adviseOnRestore(
  id: string,
  unrestored: readonly string[],
  members: StatusResponse["members"],
): string {
  const restored = members.map((member) => member.id).filter((it) => !unrestored.includes(it));
  if (restored.length > unrestored.length) {
    return `stop ${id}, and run ${RESTORE_ALL} on it too, ${SELECTION}; ${EMPTY}`;
  }
  // Each of these nodes would otherwise wait for the others to have all their data.
  const flags = restored.length > 1 ? "with --force instead of --all" : "without --all";
  const keep = `stop ${restored.join(", ")}, and restore again ${flags}, ${EMPTY}`;
  return `to keep the latest data, ${keep}; to undo them, run ${RESTORE_ALL} on all other nodes`;
}

/** A voter recovers from a majority of the others, so it cannot if half of them have lost votes. */
function listLostVotes(statuses: readonly StatusResponse[]): NodeFault[] {
  // No recovery is complete while a member is down.
  if (statuses.length < (statuses[0]?.members.length ?? 0)) return [];
  const names = statuses.flatMap(({ lackingVotes }) => lackingVotes);
  const lost = [...new Set(names)].filter((name) => {
    return 2 * names.filter((each) => each === name).length > statuses[0]!.members.length;
  });
  return lost.map((name) => ({
    summary: `keyspace "${name}" has lost its votes`,
    detail:
      `most nodes have lost their votes, or were restored without --all, so keyspace "${name}" ` +
      `is unavailable: stop all nodes, and run ${RESTORE_ALL} on each`,
  }));
}
