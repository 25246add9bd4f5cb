// The clients and the length of a run at a fixed rate, and the warnings about such a run.
//
// By Little's law, rate × latency requests are in flight, and each needs a client. The clients
// therefore cover a latency (the horizon) well above any that could meet the limits.

import { isGeneratorLate } from "../../../reports/analysis/metrics/late-generator.ts";
import { formatCount } from "../../../reports/format.ts";
import type { Row } from "../../../reports/model/result.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import type { TargetKind } from "../../targets.ts";
import { isSimulated } from "../../targets.ts";

export const DEFAULT_CLIENTS = 64;
export const DEFAULT_OPERATIONS = 20_000;
const CLIENTS_MAX = 100_000;
export const HORIZON_MS_MIN = 100;
/** Clients abandon an attempt after this time (cluster/client/options.ts). */
const HORIZON_MS_MAX = 1000;
/** In this many horizons, a rate 5 % beyond capacity builds a queue as long as the limit. */
const HORIZONS_PER_RUN = 10;
/** Real nodes also pause for garbage collection, which one second may not include. */
const REAL_RUN_MS_MIN = 5000;

/** @param expectedMs the highest p99 limit, or the longest round trip if that is longer */
export function computeRateDefaults(ratePerSec: number, expectedMs: number, target: TargetKind) {
  const horizonMs = Math.min(HORIZON_MS_MAX, Math.max(HORIZON_MS_MIN, 2 * expectedMs));
  const runMs = Math.max(HORIZONS_PER_RUN * horizonMs, isSimulated(target) ? 0 : REAL_RUN_MS_MIN);
  const countDue = (ms: number) => Math.ceil((ratePerSec * ms) / 1000);
  return {
    clients: Math.min(CLIENTS_MAX, Math.max(DEFAULT_CLIENTS, countDue(horizonMs))),
    operations: Math.max(DEFAULT_OPERATIONS, countDue(runMs)),
  };
}

/** The time to simulate a run grows with its bytes, beyond values of this size. */
const SMALL_VALUE_BYTES = 1024;
const OPERATIONS_MIN = 5000;

type SizedRun = Pick<PlannedRun, "target" | "workload">;

/** Whether a run without a rate has fewer operations by default, because its values are large. */
export function isShortened({ target, workload }: SizedRun): boolean {
  return isSimulated(target) && workload.valueBytes > SMALL_VALUE_BYTES;
}

export function countShortenedOperations({ workload }: SizedRun): number {
  const thousands = Math.round(
    (DEFAULT_OPERATIONS * SMALL_VALUE_BYTES) / workload.valueBytes / 1000,
  );
  return Math.max(OPERATIONS_MIN, 1000 * thousands);
}

/** @param clientsNeeded the number of clients that would not limit the load */
export function listRateWarnings(rows: readonly Row[], clientsNeeded = 0): string[] {
  const limited = rows.find((row) => row.concurrency < clientsNeeded && waitsForClients(row));
  const late = rows.find(isGeneratorLate);
  return [
    limited &&
      `Requests waited for one of the ${formatCount(limited.concurrency)} clients, so the ` +
        "latencies are too high, and the capacity is unknown. This rate needs " +
        `--clients ${clientsNeeded}.`,
    late && "The load generator could not keep to the rate, so some latencies are too high.",
  ].filter((text) => text !== undefined);
}

/** Even waits that build no backlog raise the p99. A late generator leaves most clients free. */
function waitsForClients({ loop, concurrency, perOperation }: Row): boolean {
  if (loop.kind === "open" && loop.backlog === "too few clients") return true;
  return perOperation.some(({ service, response }) => {
    if (loop.kind !== "open" || !service || !response) return false;
    const inFlight = (loop.ratePerSec * service.p99) / 1e9;
    return response.p99 > 1.1 * service.p99 && inFlight > concurrency / 2;
  });
}
