// Draws the clients' operations: sessions that read and write a few keys, one of them hot, at a
// total rate of about OPERATIONS_PER_SEC.

import type { RandomStream } from "../../runtime.ts";
import type { PlannedOperation } from "../scenario.ts";
import { sortByTimeAndSession } from "./plan.ts";

export const OPERATIONS_PER_SEC = 50;
/** The maximum number of additional keys per request. */
const EXTRA_KEYS_MAX = 4;
/** Small enough that a scan has several pages. */
const PAGE_KEYS_MAX = 12;
const PAGE_PAUSE_MAX_MS = 60;

interface OperationMix {
  readonly keys: number;
  /** The percentage of operations that go to the hot key, k0. */
  readonly hotPercent: number;
  readonly readPercent: number;
  readonly deletePercent: number;
  /** The percentage of puts that omit the causal context. */
  readonly blindPercent: number;
  readonly multiGetPercent: number;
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
  const mixRandom = random.split("habits");
  const sessions = 4 + mixRandom.nextBelow(9);
  const drawnKeyCount = 4 + mixRandom.nextBelow(30);
  const mix: OperationMix = {
    keys: keys ?? drawnKeyCount,
    hotPercent: mixRandom.nextBelow(40),
    readPercent: 30 + mixRandom.nextBelow(41),
    deletePercent: hasDeletes ? mixRandom.nextBelow(15) : 0,
    blindPercent: mixRandom.nextBelow(25),
    multiGetPercent: mixRandom.nextBelow(2) * mixRandom.nextBelow(10),
    scanPercent: hasScans ? mixRandom.nextBelow(2) * (1 + mixRandom.nextBelow(3)) : 0,
  };
  const pauseMs = (1000 * sessions) / OPERATIONS_PER_SEC;
  const operations: PlannedOperation[] = [];
  for (let session = 0; session < sessions; session++) {
    const sessionRandom = random.split(session);
    for (let atMs = sessionRandom.nextBelow(Math.ceil(pauseMs)); atMs < untilMs;) {
      operations.push(drawOperation(sessionRandom, mix, session, atMs));
      atMs += 1 + sessionRandom.nextBelow(Math.ceil(2 * pauseMs) - 1);
    }
  }
  return sortByTimeAndSession(operations);
}

function drawOperation(
  random: RandomStream,
  mix: OperationMix,
  session: number,
  atMs: number,
): PlannedOperation {
  const drawChance = (percentage: number): boolean => random.nextBelow(100) < percentage;
  const key = drawChance(mix.hotPercent) ? "k0" : formatKey(random.nextBelow(mix.keys));
  if (drawChance(mix.readPercent)) {
    if (drawChance(mix.scanPercent)) {
      return { session, atMs, f: "get", ...drawScan(random, mix.keys) };
    }
    if (!drawChance(mix.multiGetPercent)) return { session, atMs, f: "get", key };
    const extraKeys = new Set<string>();
    for (let i = random.nextBelow(EXTRA_KEYS_MAX); i >= 0; i--) {
      extraKeys.add(formatKey(random.nextBelow(mix.keys)));
    }
    extraKeys.delete(key);
    return { session, atMs, f: "get", key, alsoKeys: [...extraKeys] };
  }
  if (drawChance(mix.deletePercent)) return { session, atMs, f: "delete", key };
  const isBlind = drawChance(mix.blindPercent);
  return { session, atMs, f: "put", key, ...(isBlind ? { isBlind } : {}) };
}

/** Draws a scan of all keys, or of a range with two bounds. */
function drawScan(
  random: RandomStream,
  count: number,
): Pick<PlannedOperation, "key" | "alsoKeys" | "scan"> {
  const keys = Array.from({ length: count }, (_, i) => formatKey(i)).sort();
  const isPartial = random.nextBelow(3) === 0;
  const first = isPartial ? random.nextBelow(count - 1) : 0;
  const end = isPartial ? first + 1 + random.nextBelow(count - 1 - first) : count;
  const [key, ...alsoKeys] = keys.slice(first, end);
  const to = keys[end];
  const pageKeys = 1 + random.nextBelow(PAGE_KEYS_MAX);
  const pauseMs = 1 + random.nextBelow(PAGE_PAUSE_MAX_MS);
  return { key: key!, alsoKeys, scan: { pageKeys, pauseMs, ...(to === undefined ? {} : { to }) } };
}

function formatKey(number: number): string {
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
    for (let atMs = fromMs + random.nextBelow(paceMinMs); atMs < untilMs;) {
      const common = { session, atMs, key: `k${random.nextBelow(keys)}` };
      operations.push({ ...common, f: "get" }, { ...common, f: "put" });
      atMs += paceMinMs + random.nextBelow(paceSpreadMs);
    }
  }
  return sortByTimeAndSession(operations);
}
