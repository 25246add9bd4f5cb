// States the large effects of ageing. Each compares a store with itself at an earlier time, and none
// is a verdict between stores. The limits are well above the variation between runs.

import { type AgedStore, type PhaseName, readPhase } from "../../analysis/ageing.ts";
import {
  DISK_BYTES,
  ENGINE_MEMORY,
  OPS_PER_SEC,
  P99,
  REOPEN,
} from "../../analysis/metrics/metrics.ts";
import { formatBytes, formatCount, formatMemory, formatNanoseconds } from "../../format.ts";
import { MEDIAN } from "./table.ts";

const SIZE_FACTOR = 1.5;
/** In a size that levels off, a round of overwrites adds less than this. */
const ROUND_FACTOR = 1.1;
const TAIL_FACTOR = 2;
const TIME_FACTOR = 3;
const SEEK_FACTOR = 10;
/** Smaller changes are within the sizes of a log and of the harness's own memory. */
const BYTES_MIN = 16 * 2 ** 20;
const SLOW_NS = 1e9;

const ROUNDS = ["age-overwrite-1", "age-overwrite-2", "age-overwrite-3"] as const;

/** An unusable value is NaN, with which every comparison below is false. */
type Read = (phase: PhaseName) => number;

interface Values {
  readonly disk: Read;
  readonly memory: Read;
  readonly median: Read;
  readonly p99: Read;
  readonly reopenNs: number;
  readonly compactNs: number;
  readonly snapshotCommits: number;
}

function hasGrown(before: number, after: number, factor = SIZE_FACTOR): boolean {
  return after >= factor * before && after - before >= BYTES_MIN;
}

function describeRounds(name: string, read: Read): string | false {
  const [first, second, third] = ROUNDS.map(read) as [number, number, number];
  const isRising = second >= ROUND_FACTOR * first && third >= ROUND_FACTOR * second;
  const sizes = `${formatBytes(first)}, ${formatBytes(second)} and ${formatBytes(third)}`;
  return (
    isRising && hasGrown(first, third) && `its ${name} rose with each round of overwrites: ${sizes}`
  );
}

function describeOverwrites({ disk, memory, p99 }: Values) {
  const before = disk("age-fill");
  const after = disk("age-overwrite-3");
  const growth = `overwrites took its disk from ${formatBytes(before)} to ${formatBytes(after)}`;
  const [first, second, third] = ROUNDS.map(p99) as [number, number, number];
  // One disturbed round can multiply a p99, so both later rounds must have raised it.
  const isTailRising = second >= TAIL_FACTOR * first && third >= TAIL_FACTOR * second;
  const tails = [first, second, third].map(formatNanoseconds);
  return [
    describeRounds("disk", disk) || (hasGrown(before, after, 2) && growth),
    describeRounds("memory", memory),
    isTailRising && `its p99 rose from ${tails[0]} to ${tails[2]} in three rounds of overwrites`,
  ];
}

function describeReopening({ reopenNs, memory }: Values) {
  const bytes = memory("age-reopen");
  const isLarge = reopenNs >= SLOW_NS || hasGrown(memory("age-overwrite-3"), bytes);
  const suffix = Number.isNaN(bytes) ? "" : `, with ${formatMemory(bytes)} of memory`;
  return [isLarge && `reopening after a kill took ${formatNanoseconds(reopenNs)}${suffix}`];
}

function describeDeletes({ disk, median }: Values) {
  const fullNs = median("age-seek-full");
  const [full, deleted, idle] = [fullNs, median("age-seek"), median("age-idle")].map(
    formatNanoseconds,
  );
  const later = Number.isNaN(median("age-idle")) ? "" : `, and ${idle} after a wait`;
  // Logs make a size rise and fall, so only one beyond all earlier ones shows a leak.
  const earlier = (["age-fill", ...ROUNDS, "age-seek-full"] as const).map(disk);
  const before = earlier.some((bytes) => bytes > 0)
    ? Math.max(...earlier.filter(Boolean))
    : Number.NaN;
  const refilled = disk("age-refill");
  const sizes = `from ${formatBytes(before)} to ${formatBytes(refilled)}`;
  return [
    median("age-seek") >= SEEK_FACTOR * fullNs &&
      `after the deletes, finding the first key took ${deleted} instead of ${full}${later}`,
    hasGrown(before, refilled) &&
      `deleting and replacing 90 % of the records took its disk ${sizes}`,
  ];
}

function describeSnapshot({ disk, median, snapshotCommits }: Values) {
  const before = disk("age-refill");
  const after = disk("age-snapshot");
  const commits = `${formatCount(snapshotCommits)} commits under a held snapshot`;
  const usualNs = median("age-overwrite-3");
  const describePut = (phase: PhaseName, when: string) => {
    const times = `${formatNanoseconds(median(phase))} instead of ${formatNanoseconds(usualNs)}`;
    return median(phase) >= TIME_FACTOR * usualNs && `${when}, a put took ${times}`;
  };
  return [
    hasGrown(before, after, ROUND_FACTOR) && `${commits} added ${formatBytes(after - before)}`,
    describePut("age-snapshot", "under the snapshot"),
    describePut("age-release", "after the snapshot was released"),
  ];
}

function describeCompaction({ disk, compactNs }: Values) {
  const before = disk("age-release");
  const after = disk("compact");
  const isLarge = hasGrown(after, before, ROUND_FACTOR) || hasGrown(before, after, ROUND_FACTOR);
  const change = `${after > before ? "added" : "freed"} ${formatBytes(Math.abs(after - before))}`;
  const suffix = Number.isNaN(after - before) ? "" : ` and ${change}`;
  return [
    (isLarge || compactNs >= 10 * SLOW_NS) &&
      `compact took ${formatNanoseconds(compactNs)}${suffix}`,
  ];
}

/** Returns phrases that follow the name of the store. */
export function listAgeingEffects(store: AgedStore): string[] {
  const bind = (metric: Parameters<typeof readPhase>[2]): Read => {
    return (phase) => readPhase(store, phase, metric) ?? Number.NaN;
  };
  const values: Values = {
    disk: bind(DISK_BYTES),
    memory: bind(ENGINE_MEMORY),
    median: bind(MEDIAN),
    p99: bind(P99),
    reopenNs: bind(REOPEN)("age-reopen"),
    compactNs: 1e9 / bind(OPS_PER_SEC)("compact"),
    snapshotCommits: store.phases.get("age-snapshot")?.rows[0]?.operations ?? 0,
  };
  const describers = [
    describeOverwrites,
    describeReopening,
    describeDeletes,
    describeSnapshot,
    describeCompaction,
  ];
  return describers.flatMap((describe) => describe(values)).filter((text) => text !== false);
}
