// Plans a second, slower run for settings whose replicas are far apart.
//
// Clients that wait only for nearby replicas finish the whole run within milliseconds, before any
// write has crossed the WAN link, so the run cannot show longer staleness. Covering many round
// trips at full speed would take millions of operations, so the second run pauses between
// operations instead. The pauses hide the staleness between nearby replicas, so the worse result of
// the two runs is used.
//
// The merged row keeps the speed of the first run. A long run at full speed may still have more
// stale reads than either. Each client sends the same number of operations, so the faster ones
// finish early, and the others then see fewer stale reads. Only an experiment with `workload.time`
// keeps all clients busy.

import type { Row, Staleness } from "../../../../reports/model/result.ts";
import { isTooShort, ROUND_TRIPS_MIN } from "../../../../reports/text/quorum/warnings.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import { listClientCentres } from "../../../stores/cluster/measured-cluster.ts";

/** Operations per client during one WAN crossing, so that reads sample that entire period. */
const OPERATIONS_PER_CROSSING = 10;
const OPERATIONS_PER_CLIENT = 2 * ROUND_TRIPS_MIN * OPERATIONS_PER_CROSSING;
/** Enough operations for some reads to happen just before a write reaches the replica. */
const OPERATIONS_MIN = 2400;

/** Returns the second run, or undefined if the first one was slow and long enough. */
export function planPacedRun(run: PlannedRun, row: Row): PlannedRun | undefined {
  const { oneWayMs } = row.staleness ?? {};
  if (oneWayMs === undefined) return undefined;
  // `offer` is the load model: a closed loop with a think time, or an open loop.
  const { workload, offer } = run;
  const stepMs = oneWayMs / OPERATIONS_PER_CROSSING;
  const meanStepMs = ((row.elapsedNs / 1e6) * run.clients) / row.operations;
  // A fixed rate is the load in question, so only its length matters.
  if ((offer.kind === "open" || meanStepMs >= stepMs) && !isTooShort(row)) return undefined;
  // If few operations were requested, use fewer clients, so that this run takes no longer to
  // simulate.
  const maxClients = Math.max(OPERATIONS_MIN, workload.operations) / OPERATIONS_PER_CLIENT;
  const centres = listClientCentres(run.cluster!).length;
  const clients = Math.min(run.clients, Math.max(centres, Math.floor(maxClients)));
  const operations = Math.max(OPERATIONS_MIN, clients * OPERATIONS_PER_CLIENT);
  const thinkMs = Math.max(stepMs, (offer.kind === "closed" && offer.thinkMs) || 0);
  return {
    ...run,
    clients,
    workload: { ...workload, operations },
    offer: { kind: "closed", thinkMs },
  };
}

/** Returns the first run's row with the worse staleness of the two runs. */
export function mergePacedRun(row: Row, paced: Row): Row {
  const both = [row.staleness!, paced.staleness!];
  const findWorst = (metric: (staleness: Staleness) => number): Staleness => {
    return both.toSorted((a, b) => metric(b) - metric(a))[0]!;
  };
  const stalest = findWorst(({ staleReads, reads }) => staleReads / Math.max(1, reads));
  // `behindMs` is how far out of date the stale reads were.
  const { behindMs } = findWorst((staleness) => staleness.behindMs?.max ?? -1);
  // Lost updates depend on how many writes overlap, so they come from the run at the requested
  // load, as does `gone` (the acknowledged writes that the store lost).
  const { lostUpdates, gone } = row.staleness!;
  const thinkMs = paced.loop.kind === "closed" ? paced.loop.thinkMs! : 0;
  const pacedRun = { clients: paced.concurrency, thinkMs, elapsedMs: paced.elapsedNs / 1e6 };
  const staleness = { ...stalest, ...(behindMs && { behindMs }), lostUpdates, gone, pacedRun };
  return { ...row, staleness };
}
