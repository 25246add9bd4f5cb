// States the large effects of ageing. Each compares a store with itself at an earlier time, and
// none is a verdict between stores. The limits are well above the variation between runs.

import { type AgedStore, type PhaseName, readPhase } from "../../analysis/ageing.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import {
  DISK_BYTES,
  ENGINE_MEMORY,
  OPS_PER_SEC,
  P99,
  REOPEN,
} from "../../analysis/metrics/metrics.ts";
import { formatBytes, formatCount, formatMemory, formatNanoseconds } from "../../format.ts";
import { MEDIAN, ROUNDS } from "./table.ts";

const SIZE_FACTOR = 1.5;
/** In a size that levels off, a round of overwrites adds less than this. */
const ROUND_FACTOR = 1.1;
const TAIL_FACTOR = 2;
const PUT_FACTOR = 3;
const SEEK_FACTOR = 10;
/** A change on disk is large only from this share of the data on. */
const DATA_SHARE_MIN = 0.4;
/** The harness's own memory varies by up to half of this. */
const MEMORY_BYTES_MIN = 32 * 2 ** 20;
const SLOW_NS = { seek: 1e6, reopen: 1e9, compact: 1e10 };

const DISK_BEFORE: Metric = { ...DISK_BYTES, read: (row) => row.diskBytesBefore };

/** A value that is missing or unusable is NaN, with which every comparison below is false. */
type Read = (phase: PhaseName) => number;

interface Values {
  readonly disk: Read;
  readonly diskBefore: Read;
  readonly memory: Read;
  readonly median: Read;
  readonly p99: Read;
  readonly reopenNs: number;
  readonly compactNs: number;
  readonly snapshotCommits: number;
  readonly diskBytesMin: number;
}

type Describe = (values: Values) => (string | false)[];

function hasGrown(before: number, after: number, factor: number, bytesMin: number): boolean {
  return after >= factor * before && after - before >= bytesMin;
}

function listKnown(values: readonly number[]): number[] {
  return values.filter((value) => !Number.isNaN(value));
}

function describeRounds(name: string, read: Read, bytesMin: number): string | false {
  const [first, second, third] = ROUNDS.map(read) as [number, number, number];
  const isRising = second >= ROUND_FACTOR * first && third >= ROUND_FACTOR * second;
  if (!isRising || !hasGrown(first, third, SIZE_FACTOR, bytesMin)) return false;
  const sizes = `${formatBytes(first)}, ${formatBytes(second)} and ${formatBytes(third)}`;
  return `its ${name} rose with each round of overwrites: ${sizes}`;
}

const describeOverwrites: Describe = ({ disk, diskBefore, memory, p99, diskBytesMin }) => {
  const before = listKnown(ROUNDS.map(diskBefore))[0] ?? Number.NaN;
  const after = listKnown(ROUNDS.map(disk)).at(-1) ?? Number.NaN;
  const growth = `overwrites took its disk from ${formatBytes(before)} to ${formatBytes(after)}`;
  const [first, second, third] = ROUNDS.map(p99) as [number, number, number];
  // One disturbed round can multiply a p99, so both later rounds must have raised it.
  const isTailRising = second >= TAIL_FACTOR * first && third >= TAIL_FACTOR * second;
  const tails = `from ${formatNanoseconds(first)} to ${formatNanoseconds(third)}`;
  return [
    describeRounds("disk", disk, diskBytesMin) ||
      (hasGrown(before, after, 2, diskBytesMin) && growth),
    describeRounds("memory", memory, MEMORY_BYTES_MIN),
    isTailRising && `its p99 rose ${tails} in three rounds of overwrites`,
  ];
};

const describeReopening: Describe = ({ reopenNs, memory }) => {
  const bytes = memory("age-reopen");
  const needsMore = hasGrown(memory("age-overwrite-3"), bytes, SIZE_FACTOR, MEMORY_BYTES_MIN);
  const isSlow = reopenNs >= SLOW_NS.reopen;
  if (!isSlow && !needsMore) return [];
  const suffix = Number.isNaN(bytes) ? "" : `, with ${formatMemory(bytes)} of memory`;
  return [`reopening after a kill took ${formatNanoseconds(reopenNs)}${suffix}`];
};

const describeSeeks: Describe = ({ median }) => {
  const fullNs = median("age-seek-full");
  const [firstNs, laterNs] = listKnown([median("age-seek"), median("age-idle")]);
  if (firstNs === undefined || Number.isNaN(median("age-delete"))) return [];
  const limitNs = Number.isNaN(fullNs) ? SLOW_NS.seek : SEEK_FACTOR * fullNs;
  if (Math.max(firstNs, laterNs ?? 0) < limitNs) return [];
  const before = Number.isNaN(fullNs) ? "" : ` instead of ${formatNanoseconds(fullNs)}`;
  const later = laterNs === undefined ? "" : `, and ${formatNanoseconds(laterNs)} after a wait`;
  const time = formatNanoseconds(firstNs);
  return [`after the deletes, finding the first key took ${time}${before}${later}`];
};

const describeLeak: Describe = ({ disk, diskBefore, diskBytesMin }) => {
  // Logs make a size rise and fall, so only one beyond all earlier ones shows a leak.
  const before = Math.max(diskBefore("age-delete"), ...listKnown(ROUNDS.map(disk)));
  const after = disk("age-refill");
  if (!hasGrown(before, after, SIZE_FACTOR, diskBytesMin)) return [];
  const sizes = `from ${formatBytes(before)} to ${formatBytes(after)}`;
  return [`deleting and replacing 90 % of the records took its disk ${sizes}`];
};

const describeSnapshot: Describe = (values) => {
  const { disk, diskBefore, median, snapshotCommits, diskBytesMin } = values;
  const before = diskBefore("age-snapshot");
  const after = disk("age-snapshot");
  const commits = `${formatCount(snapshotCommits)} commits under a held snapshot`;
  // The first writes after a sync are slower than later ones, so a long phase is no baseline.
  const usualNs = median("age-control");
  const describePut = (phase: PhaseName, when: string) => {
    const times = `${formatNanoseconds(median(phase))} instead of ${formatNanoseconds(usualNs)}`;
    const isSlow = snapshotCommits > 0 && median(phase) >= PUT_FACTOR * usualNs;
    return isSlow && `${when}, a put took ${times}`;
  };
  return [
    hasGrown(before, after, ROUND_FACTOR, diskBytesMin) &&
      `${commits} added ${formatBytes(after - before)}`,
    describePut("age-snapshot", "under the snapshot"),
    describePut("age-release", "after the snapshot was released"),
  ];
};

const describeCompaction: Describe = ({ disk, diskBefore, compactNs, diskBytesMin }) => {
  const before = diskBefore("compact");
  const after = disk("compact");
  const isLarge = hasGrown(
    Math.min(before, after),
    Math.max(before, after),
    ROUND_FACTOR,
    diskBytesMin,
  );
  const isSlow = compactNs >= SLOW_NS.compact;
  if (!isLarge && !isSlow) return [];
  const change = `${after > before ? "added" : "freed"} ${formatBytes(Math.abs(after - before))}`;
  const suffix = Number.isNaN(after - before) ? "" : ` and ${change}`;
  return [`compact took ${formatNanoseconds(compactNs)}${suffix}`];
};

const DESCRIBERS = [
  describeOverwrites,
  describeReopening,
  describeSeeks,
  describeLeak,
  describeSnapshot,
  describeCompaction,
];

/** Whether the store still had over half of its size after the deletes and the wait. */
export function keepsDeletedSpace(store: AgedStore): boolean {
  const before = readPhase(store, "age-delete", DISK_BEFORE);
  const after = readPhase(store, "age-idle", DISK_BYTES);
  return before !== undefined && after !== undefined && after > before / 2;
}

/** Returns phrases that follow the name of the store. */
export function listAgeingEffects(store: AgedStore): string[] {
  const bind = (metric: Metric): Read => {
    return (phase) => readPhase(store, phase, metric) ?? Number.NaN;
  };
  const { records, valueBytes } = [...store.phases.values()][0]!.rows[0]!;
  const values: Values = {
    disk: bind(DISK_BYTES),
    diskBefore: bind(DISK_BEFORE),
    memory: bind(ENGINE_MEMORY),
    median: bind(MEDIAN),
    p99: bind(P99),
    reopenNs: bind(REOPEN)("age-reopen"),
    compactNs: 1e9 / bind(OPS_PER_SEC)("compact"),
    snapshotCommits: store.phases.get("age-snapshot")?.rows[0]?.operations ?? 0,
    diskBytesMin: DATA_SHARE_MIN * records * valueBytes,
  };
  return DESCRIBERS.flatMap((describe) => describe(values)).filter((text) => text !== false);
}
