// Waits until the replicas of a cluster have done the work that their clients did not wait for.

import { ClusterError } from "../../../cluster/errors.ts";
import { countSucceeded } from "../../../reports/analysis/metrics/latencies.ts";
import { computeRowLatencyNs } from "../../../reports/analysis/quorum/latency.ts";
import type { Row } from "../../../reports/model/result.ts";
import type { RoundSlice } from "../../../reports/model/row/rounds.ts";
import type { NodeCounters } from "../../measure/record/node-counters.ts";
import type { MeasuredStore } from "../../measure/store.ts";
import { sleep } from "../../measure/time/timer.ts";
import type { RunTarget } from "../../targets/run-target.ts";

const POLL_INTERVAL_NS = 1e6;
/** A node gives a write up after 10 s, and stores a hint instead. */
const STALL_SECONDS_MAX = 15;

/**
 * Resolves to the time until the nodes have no open requests. It also waits for their hints, whose
 * delivery follows a schedule and is therefore not timed. Rejects with ClusterError if the nodes
 * make no progress.
 */
export async function waitForCatchUp(
  store: MeasuredStore,
  { clock, timer }: Pick<RunTarget, "clock" | "timer">,
  signal: AbortSignal,
): Promise<number> {
  const readCounters = "newTarget" in store ? store.readNodeCounters : undefined;
  const startNs = clock.now();
  let busyUntilNs = startNs;
  let isBusy = true;
  let fewest = { count: Number.POSITIVE_INFINITY, atNs: startNs };
  while (readCounters !== undefined && !signal.aborted) {
    const nodes = await readCounters();
    const nowNs = clock.now();
    // A busy node answers late, so the first reply without open requests still counts.
    if (isBusy) busyUntilNs = nowNs;
    isBusy &&= nodes.some(({ openRequests }) => openRequests);
    const count = countPending(nodes);
    if (count === 0) break;
    if (count < fewest.count) fewest = { count, atNs: nowNs };
    if (nowNs - fewest.atNs > 1e9 * STALL_SECONDS_MAX) throw createStallError(nodes);
    await sleep(timer, POLL_INTERVAL_NS);
  }
  return busyUntilNs - startNs;
}

export interface MeasuredSlice extends RoundSlice {
  readonly row: Row;
}

/**
 * Adds the time for which the replicas were still busy to that of a slice's rate. A message that is
 * only travelling between data centres is no work, and holds up no later request.
 */
export function chargeCatchUp(row: Row, busyNs: number, roundTripNs: number): MeasuredSlice {
  const catchUpNs = Math.max(0, busyNs - roundTripNs);
  const rateNs = Math.ceil((row.rateNs ?? row.elapsedNs) + catchUpNs);
  const opsPerSec = rateNs > 0 ? (1e9 * countSucceeded(row)) / rateNs : 0;
  const latencyNs = computeRowLatencyNs(row);
  return {
    row: { ...row, rateNs, opsPerSec },
    opsPerSec,
    ...(latencyNs !== undefined && { latencyNs }),
    catchUpMs: catchUpNs / 1e6,
  };
}

/** A node that does not respond may have any backlog, so it counts too. */
function countPending(nodes: NodeCounters): number {
  let count = 0;
  for (const { activity, openRequests = 1 } of nodes) {
    count += openRequests;
    for (const { pendingHints } of activity?.members ?? []) count += pendingHints;
  }
  return count;
}

function createStallError(nodes: NodeCounters): ClusterError {
  const problem = nodes.some(({ activity }) => activity === undefined)
    ? "a node has stopped responding"
    : `the replicas have not caught up, and made no progress for ${STALL_SECONDS_MAX} s`;
  const fix = "test the engine with `ringbench conform`, or lower the load";
  return new ClusterError(
    "CLUSTER_CLOSED",
    `${problem}, so no further setting can be measured; ${fix}`,
  );
}
