// Plans the runs that measure a setting during the losses that it must survive. A partition shows
// the worst staleness, because isolated nodes still answer. Killed nodes show the worst latency and
// capacity, because the others take over their load and store their hints.

import { getCentreDelayMs } from "../../../../cluster/transport/wan.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { ROUND_TRIPS_MIN } from "../../../../reports/text/quorum/warnings.ts";
import type { PlannedRun, RunFault } from "../../../plan/planned-run.ts";
import {
  listClientCentres,
  type MeasuredCluster,
} from "../../../stores/cluster/measured-cluster.ts";
import { getStoreTarget } from "../../../targets.ts";
import type { QuorumRequirements } from "../advice.ts";

/** Requests to an isolated node take a second to time out before they are retried elsewhere. */
const PARTITION_MS_MIN = 3000;

/**
 * Each client keeps the pace that it had without the loss. Otherwise isolated clients, whose writes
 * fail quickly, would finish almost at once, before there are many writes for their reads to miss.
 */
const PACED_LOAD = { kind: "open", arrivals: "constant", schedule: "client" } as const;

/** An open loop may have thousands of clients, each of which would get only a few operations. */
const PACED_CLIENTS_MAX = 64;

interface Loss {
  readonly kind: "kill" | "dc-loss";
  readonly of: readonly string[];
}

/**
 * Lists the losses that may be the worst. Of the data centres that are alike in their nodes,
 * replicas, clients and distances, only the last is lost first. The slow last node is never lost.
 */
function listLosses(
  { nodes, replicas, slow, wanPairsMs, clientCentres }: MeasuredCluster,
  { surviveNodes = 0, surviveCentres = 0 }: QuorumRequirements,
): Loss[] {
  const homes = Object.entries(nodes).flatMap(([dc, count]) => Array<string>(count).fill(dc));
  const slowCentre = slow === undefined ? undefined : homes.pop();
  const describe = (dc: string) => {
    const traits = [nodes[dc], replicas[dc], clientCentres?.includes(dc), dc === slowCentre];
    return wanPairsMs ? dc : traits.join();
  };
  // Each choice takes all that it can from one data centre, and the rest from the largest others.
  const choose = (all: readonly { name: string; dc: string }[], count: number) => {
    if (count === 0) return [];
    const bySize = all.toSorted((a, b) => nodes[a.dc]! - nodes[b.dc]!);
    const choices = [...new Map(all.map(({ dc }) => [describe(dc), dc])).values()].map((first) => {
      const lost = bySize.toSorted((a, b) => Number(a.dc === first) - Number(b.dc === first));
      return all.filter((each) => lost.slice(-count).includes(each)).map(({ name }) => name);
    });
    return [...new Map(choices.map((of) => [of.join(), of])).values()];
  };
  const centres = listClientCentres({ replicas })
    .filter((dc) => dc !== slowCentre)
    .map((dc) => ({ name: dc, dc }));
  const members = homes.map((dc, i) => ({ name: `n${i + 1}`, dc }));
  return [
    ...choose(centres, surviveCentres).map((of) => ({ kind: "dc-loss", of }) as const),
    ...choose(members, surviveNodes).map((of) => ({ kind: "kill", of }) as const),
  ];
}

/**
 * Each run partitions the lost nodes or data centres, each from all others. Clients can still reach
 * the isolated nodes, just as clients inside an isolated data centre can.
 *
 * @param row the result of `run`
 */
export function planPartitionRuns(
  run: PlannedRun,
  row: Row,
  required: QuorumRequirements,
): PlannedRun[] {
  const roundTripsMs = ROUND_TRIPS_MIN * 2 * (row.staleness!.oneWayMs ?? 0);
  const forMs = Math.ceil(Math.max(PARTITION_MS_MIN, row.elapsedNs / 1e6, roundTripsMs));
  const offer = { ...PACED_LOAD, ratePerSec: (1000 * row.operations) / forMs };
  const clients =
    run.offer.kind === "open" ? Math.min(run.clients, PACED_CLIENTS_MAX) : run.clients;
  // A warm-up at this pace would use up the partition.
  const workload = { ...run.workload, warmupOperations: 0 };
  const isolate = (name: string): RunFault => ({ kind: "partition", atMs: 0, forMs, of: [name] });
  return listLosses(run.cluster!, required).map(({ of }) => {
    return { ...run, faults: of.map(isolate), offer, clients, workload };
  });
}

/**
 * Each run has the load of `run`. The clients of a lost data centre move to the others. If none
 * are left, all move to the nearest standby, because local quorums of several would not overlap.
 */
export function planKillRuns(run: PlannedRun, required: QuorumRequirements): PlannedRun[] {
  const { detectionMs } = getStoreTarget(run.target);
  if (detectionMs === undefined) return [];
  const cluster = run.cluster!;
  const moveClients = (lost: readonly string[]) => {
    const listLeft = (all: readonly string[]) => all.filter((dc) => !lost.includes(dc));
    const left = listLeft(listClientCentres(cluster));
    const standbys = listLeft(listClientCentres({ replicas: cluster.replicas }));
    const getDistance = (dc: string) => getCentreDelayMs(cluster, lost[0]!, dc);
    const nearest = standbys.toSorted((a, b) => getDistance(a) - getDistance(b)).slice(0, 1);
    return { ...cluster, clientCentres: left.length > 0 ? left : nearest };
  };
  return listLosses(cluster, required).map(({ kind, of }) => ({
    ...run,
    faults: [{ kind, atMs: 0, of }],
    detectionMs: detectionMs + 2 * cluster.wanMs,
    ...(kind === "dc-loss" && { cluster: moveClients(of) }),
  }));
}
