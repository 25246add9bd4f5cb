// Decides whether two rows were measured alike. Gates, histories, reports of several results,
// reruns and sites all ask here.
//
// Earlier releases, whose rows lack `threads`, called a driver from JavaScript and merged the
// commits of its clients. With several clients in a closed loop, they also left the wait for the
// thread out of the latencies. On any store, the data of some workloads depended on the number of
// clients; new rows of those have `sharedData`.
//
// Without a C compiler a driver has no native clients, so its rows are unlike those that have them.
// A repeat of a result lists unlike rows as not compared, and a site's line by version has only
// results like the newest.

import type { Row } from "../model/result.ts";

/** Baselines and histories store these texts as conditions, so they cannot be reworded. */
const NATIVE = "native clients";
const EVENT_LOOP = "independent clients on an event loop";
const SHARED_DATA = "clients that share their data";
const METHODS = [NATIVE, EVENT_LOOP, SHARED_DATA] as const;

/** Undefined stands for the method of earlier releases, which many rows still have. */
export type ClientMethod = (typeof METHODS)[number] | undefined;

export function getClientMethod(row: Row): ClientMethod {
  if (row.via === "rival") return undefined;
  if (row.nativeClients !== undefined) return NATIVE;
  if (row.threads !== undefined && haveClientsChanged(row, row.via === "driver")) return EVENT_LOOP;
  return row.sharedData ? SHARED_DATA : undefined;
}

/** Returns the method among the stored conditions of a metric. */
export function findClientMethod(conditions: readonly string[]): ClientMethod {
  return METHODS.find((method) => conditions.includes(method));
}

/** Whether an earlier release measured the row, and this release would measure it differently. */
function hasFormerClients(row: Row): boolean {
  const { target = "engine", cluster, threads, operations, driverOverhead } = row;
  // A run that measured nothing has no `threads` in any release.
  if (target !== "engine" || cluster || threads !== undefined || operations === 0) return false;
  return haveClientsChanged(row, driverOverhead !== undefined);
}

function haveClientsChanged(row: Row, isDriver: boolean): boolean {
  const { concurrency, loop, durability, binding, cores = 1, storeCalls } = row;
  // The steps of a workload file still run in JavaScript.
  if (isDriver && storeCalls === undefined) return true;
  // The threads of a binding used to share their syncs.
  const hadSharedSyncs = binding !== undefined && durability === "sync" && cores > 1;
  return concurrency > 1 && (loop.kind === "closed" || isDriver || hadSharedSyncs);
}

/**
 * Returns the rows of earlier releases that must not be compared with the others.
 *
 * @param rows rows with equal conditions
 */
export function listUnlikeFormerRows(rows: readonly Row[]): Row[] {
  if (!rows.some(getClientMethod)) return [];
  const isCurrent = (row: Row) => row.threads !== undefined || row.sharedData === true;
  return rows.filter((row) => {
    if (isCurrent(row)) return false;
    const successor = rows.find((it) => isCurrent(it) && it.engine === row.engine);
    return successor ? getClientMethod(successor) !== undefined : hasFormerClients(row);
  });
}

/** Follows the title of the table that has those rows. */
export const UNLIKE_ROWS_LABEL = "earlier release";

/** Explains why runs with these methods are not comparable; undefined if they are. */
export function describeClientChange(before: ClientMethod, now: ClientMethod): string | undefined {
  if (before === now) return undefined;
  return before === NATIVE || now === NATIVE
    ? "some runs called the driver from JavaScript, as ringbench did in earlier releases and " +
        "does without a C compiler"
    : "an earlier release of ringbench ran the clients differently";
}
