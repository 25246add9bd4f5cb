// Checks a keyspace with last-write-wins. The timestamp of a version is taken from the contexts in
// responses, and from the final state of the replicas.
//
// Rules:
//  N1. At the end, every replica has a version at least as new as every acknowledged write. It may
//      have no version if tombstones are purged and the newest write was, or may have been, a
//      delete.
//  N2. If reads are regular, the same holds for every read that began after the write was
//      acknowledged. There is one exception. A put that two nodes coordinated creates two versions
//      with the same value, and its response may carry the newer timestamp while some replicas have
//      the older one. A read of that value is therefore not stale.

import type { HistoryEvent, Verdict, Violation } from "../../checking/history.ts";
import { decodeContext } from "../../versioning/codec.ts";
import { compareTimes } from "../../versioning/hybrid-clock.ts";
import type { ClusterRun } from "../cluster/cluster-run.ts";

/** Properties of a run that cannot be derived from the request settings alone. */
export interface RunGuarantees {
  /** Whether a read returns every write that was acknowledged before it began. */
  readonly areReadsRegular: boolean;
  /**
   * Whether replicas purge tombstones. If so, a replica may no longer have the versions that hinted
   * handoff delivered to it.
   */
  readonly areTombstonesPurged?: boolean;
}

interface VersionStamp {
  readonly timeMs: number;
  readonly timeCounter: number;
  /** The zero-based history index of the response that carried this timestamp. */
  readonly position: number;
  readonly isDelete: boolean;
  /** Undefined after a delete. Each value is written by one operation. */
  readonly value?: string | undefined;
}

const NO_VERSION: VersionStamp = { timeMs: 0, timeCounter: 0, position: -1, isDelete: false };

/** Checks N1 and N2. All writes must return contexts. */
export function checkLastWriteWins(
  { history, final }: Pick<ClusterRun, "history" | "final">,
  { areReadsRegular, areTombstonesPurged = false }: RunGuarantees,
): Verdict[] {
  const newest = new Map<string, VersionStamp>();
  /** For each process, the newest write to its key that was acknowledged before its read began. */
  const newestBeforeRead = new Map<number, VersionStamp>();
  const deleted = new Set<string>();
  /** The keys of deletes with an unknown outcome, by process. */
  const indeterminateDeletes = new Map<number, string>();
  const stale: Violation[] = [];
  let writes = 0;
  let reads = 0;
  for (const [position, event] of history.entries()) {
    const { type, f, key, process } = event;
    if (type === "invoke") {
      if (f === "get") newestBeforeRead.set(process, newest.get(key) ?? NO_VERSION);
      if (f === "delete") {
        deleted.add(key);
        indeterminateDeletes.set(process, key);
      }
      continue;
    }
    if (type !== "info") indeterminateDeletes.delete(process);
    if (type !== "ok") continue;
    // A scan cannot distinguish a deleted key from one that was never written.
    if (event.ctxOut === undefined && deleted.has(key)) continue;
    const returned = readVersionStamp(event, position);
    if (f === "get") {
      reads++;
      const expected = newestBeforeRead.get(process)!;
      const isSameValue = returned.value !== undefined && returned.value === expected.value;
      if (isOlder(returned, expected) && !isSameValue)
        stale.push(describeStaleRead(event, position, expected));
    } else {
      writes++;
      if (isOlder(newest.get(key) ?? NO_VERSION, returned)) newest.set(key, returned);
    }
  }
  const lost: Violation[] = [];
  const mayBePurged = new Set(areTombstonesPurged ? indeterminateDeletes.values() : []);
  for (const [key, expected] of newest) {
    for (const { replica, hash, timeMs, timeCounter } of final.get(key) ?? []) {
      const isPurged = mayBePurged.has(key) || (areTombstonesPurged && expected.isDelete);
      if (hash === 0 && isPurged) continue;
      if (!isOlder({ timeMs, timeCounter }, expected)) continue;
      const line = expected.position + 1;
      const write = `the write acknowledged at history line ${line}`;
      lost.push({
        message: `replica ${replica} has no version as new as ${write}`,
        key,
        events: [line],
      });
    }
  }
  return [
    { checker: "lost-writes", operations: writes, violations: lost, undecided: [] },
    ...(areReadsRegular
      ? [{ checker: "regular", operations: reads, violations: stale, undecided: [] }]
      : []),
  ];
}

function readVersionStamp({ ctxOut, f, siblings }: HistoryEvent, position: number): VersionStamp {
  if (ctxOut === undefined) return { ...NO_VERSION, position };
  const { timeMs, timeCounter } = decodeContext(Buffer.from(ctxOut, "base64"));
  return { timeMs, timeCounter, position, isDelete: f === "delete", value: siblings?.[0] };
}

type Time = Pick<VersionStamp, "timeMs" | "timeCounter">;

function isOlder(a: Time, b: Time): boolean {
  return compareTimes(a.timeMs, a.timeCounter, b.timeMs, b.timeCounter) < 0;
}

function describeStaleRead(
  { key, siblings }: HistoryEvent,
  position: number,
  missed: VersionStamp,
): Violation {
  const found = siblings?.[0] ?? "nothing";
  const line = missed.position + 1;
  return {
    key,
    message:
      `the get that completed at history line ${position + 1} returned ${found}, and missed ` +
      `the write acknowledged at line ${line}, before the get began`,
    events: [line, position + 1],
  };
}
