// Draws the clients' operations: sessions that read and write a few keys, one of them hot, at a
// total rate of about OPERATIONS_PER_SEC.

import type { RandomStream } from "../../runtime.ts";
import type { PlannedOperation } from "../scenario.ts";
import { byTimeAndSession } from "./plan.ts";

export const OPERATIONS_PER_SEC = 50;
/** The maximum number of additional keys per request. */
const ALSO_MAX = 4;
/** Small enough that a scan has several pages. */
const PAGE_KEYS_MAX = 12;
const PAGE_PAUSE_MAX_MS = 60;

interface Habits {
  readonly keys: number;
  /** The percentage of operations that go to the hot key, k0. */
  readonly hotPercent: number;
  readonly readPercent: number;
  readonly deletePercent: number;
  readonly blindPercent: number;
  readonly manyPercent: number;
  readonly scanPercent: number;
}

export interface OperationLimits {
  /** All operations begin before this time. */
  readonly untilMs: number;
  readonly hasDeletes: boolean;
  readonly hasScans: boolean;
  /** The number of keys. Default: random. */
  readonly keys?: number;
}

export function drawOperations(
  random: RandomStream,
  { untilMs, hasDeletes, hasScans, keys }: OperationLimits,
): PlannedOperation[] {
  const swarm = random.split("habits");
  const sessions = 4 + swarm.nextBelow(9);
  const fewKeys = 4 + swarm.nextBelow(30);
  const habits: Habits = {
    keys: keys ?? fewKeys,
    hotPercent: swarm.nextBelow(40),
    readPercent: 30 + swarm.nextBelow(41),
    deletePercent: hasDeletes ? swarm.nextBelow(15) : 0,
    blindPercent: swarm.nextBelow(25),
    manyPercent: swarm.nextBelow(2) * swarm.nextBelow(10),
    scanPercent: hasScans ? swarm.nextBelow(2) * (1 + swarm.nextBelow(3)) : 0,
  };
  const pauseMs = (1000 * sessions) / OPERATIONS_PER_SEC;
  const operations: PlannedOperation[] = [];
  for (let session = 0; session < sessions; session++) {
    const own = random.split(session);
    for (let atMs = own.nextBelow(Math.ceil(pauseMs)); atMs < untilMs; ) {
      operations.push(drawOperation(own, habits, session, atMs));
      atMs += 1 + own.nextBelow(Math.ceil(2 * pauseMs) - 1);
    }
  }
  return byTimeAndSession(operations);
}

function drawOperation(
  random: RandomStream,
  habits: Habits,
  session: number,
  atMs: number,
): PlannedOperation {
  const percent = (of: number): boolean => random.nextBelow(100) < of;
  const key = percent(habits.hotPercent) ? "k0" : keyOf(random.nextBelow(habits.keys));
  if (percent(habits.readPercent)) {
    if (percent(habits.scanPercent)) {
      return { session, atMs, f: "get", ...drawScan(random, habits.keys) };
    }
    if (!percent(habits.manyPercent)) return { session, atMs, f: "get", key };
    const others = new Set<string>();
    for (let i = random.nextBelow(ALSO_MAX); i >= 0; i--) {
      others.add(keyOf(random.nextBelow(habits.keys)));
    }
    others.delete(key);
    return { session, atMs, f: "get", key, alsoKeys: [...others] };
  }
  if (percent(habits.deletePercent)) return { session, atMs, f: "delete", key };
  const isBlind = percent(habits.blindPercent);
  return { session, atMs, f: "put", key, ...(isBlind ? { isBlind } : {}) };
}

/** Draws a scan of all keys, or of a range with two bounds. */
function drawScan(
  random: RandomStream,
  count: number,
): Pick<PlannedOperation, "key" | "alsoKeys" | "scan"> {
  const keys = Array.from({ length: count }, (_, i) => keyOf(i)).sort();
  const isPart = random.nextBelow(3) === 0;
  const first = isPart ? random.nextBelow(count - 1) : 0;
  const end = isPart ? first + 1 + random.nextBelow(count - 1 - first) : count;
  const [key, ...alsoKeys] = keys.slice(first, end);
  const to = keys[end];
  const pageKeys = 1 + random.nextBelow(PAGE_KEYS_MAX);
  const pauseMs = 1 + random.nextBelow(PAGE_PAUSE_MAX_MS);
  return { key: key!, alsoKeys, scan: { pageKeys, pauseMs, ...(to === undefined ? {} : { to }) } };
}

function keyOf(number: number): string {
  return `k${number}`;
}

interface Pace {
  readonly sessions: readonly number[];
  /** The first operations begin soon after `fromMs`, and all of them before `untilMs`. */
  readonly fromMs: number;
  readonly untilMs: number;
  readonly keys: number;
  /** A session pauses for `paceMinMs` plus up to `paceSpreadMs` between two of its reads. */
  readonly paceMinMs: number;
  readonly paceSpreadMs: number;
}

/** Each session reads a key, writes with the context of the read, and pauses. */
export function drawReadsAndWrites(random: RandomStream, pace: Pace): PlannedOperation[] {
  const { sessions, fromMs, untilMs, keys, paceMinMs, paceSpreadMs } = pace;
  const operations: PlannedOperation[] = [];
  for (const session of sessions) {
    for (let atMs = fromMs + random.nextBelow(paceMinMs); atMs < untilMs; ) {
      const asked = { session, atMs, key: `k${random.nextBelow(keys)}` };
      operations.push({ ...asked, f: "get" }, { ...asked, f: "put" });
      atMs += paceMinMs + random.nextBelow(paceSpreadMs);
    }
  }
  return byTimeAndSession(operations);
}
