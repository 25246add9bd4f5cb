// Decides when to merge which segments, and how fast, from the statistics of the segments.
//
// Dead bytes are everything on disk except the newest record of each key: superseded records,
// tombstones, headers, hints, and unfinished outputs of merges. Their limit is
// `computeAllowedDeadBytes`. A merge begins at a fraction of this limit, early enough to finish
// before the limit is reached. Writers do the work of the merge: for each byte written, they merge
// the remaining work divided by the bytes that may still be written. So the work depends only on
// the amount of writes, not on their speed.

import { LOG_HEADER_BYTES } from "../storage/log/log-file.ts";
import type { Segment } from "./segments.ts";

/**
 * A segment is at most this fraction of the live bytes, so that a merge needs little extra space.
 */
const SEGMENT_FRACTION = 1 / 16;
/**
 * The minimum size of a segment, unless the setting is lower. Each new segment costs a few syncs.
 */
const SEGMENT_BYTES_MIN = 1024 * 1024;
/** The limit of dead bytes is at least this many segments, which matters for small stores. */
const ALLOWED_SEGMENTS_MIN = 6;
/** A merge begins at this fraction of the limit of dead bytes. */
const START_FRACTION = 0.65;
/** A segment is worth merging if at least this fraction of it can be reclaimed. */
const GAIN_FRACTION_MIN = 1 / 16;
/** The minimum and maximum number of merged bytes per written byte. */
const RATE_MIN = 1.5;
const RATE_MAX = 16;

export function computeSegmentLimitBytes(liveBytes: number, settingBytes: number): number {
  const smallest = Math.min(SEGMENT_BYTES_MIN, settingBytes);
  return Math.min(settingBytes, Math.max(smallest, Math.floor(liveBytes * SEGMENT_FRACTION)));
}

/** `percent` is the maximum space amplification, such as 150 for 1.5. */
export function computeAllowedDeadBytes(
  liveBytes: number,
  limitBytes: number,
  percent: number,
): number {
  return Math.max((liveBytes * (percent - 100)) / 100, ALLOWED_SEGMENTS_MIN * limitBytes);
}

export function isMergeDue(deadBytes: number, allowedBytes: number): boolean {
  return deadBytes >= allowedBytes * START_FRACTION;
}

/**
 * Returns the number of bytes to merge for each byte written. `slackBytes` is the distance to the
 * limit of dead bytes. The merge ends when half of the slack is used; the other half is reserved
 * for the duration of syncs.
 */
export function computeMergeRate(workBytes: number, slackBytes: number): number {
  if (slackBytes <= 0) return RATE_MAX;
  return Math.min(RATE_MAX, Math.max(RATE_MIN, (2 * workBytes) / slackBytes));
}

/**
 * Returns a lower bound for the sequence numbers of superseded records in these segments, or
 * Infinity if there are none. A tombstone with a higher sequence number must be kept, or the key
 * would reappear (bitcask issue 82).
 */
export function findOldestDeadSequence(segments: readonly Segment[]): number {
  let oldest = Number.POSITIVE_INFINITY;
  for (const { deadPutBytes, minSequence } of segments) {
    if (deadPutBytes > 0 && minSequence < oldest) oldest = minSequence;
  }
  return oldest;
}

/**
 * Chooses the sealed segments to merge: those that reclaim the most per copied byte, until their
 * copies fill one segment of `limitBytes`. When tombstones exceed `tombstoneBytesMax`, it chooses
 * all segments that may have dead records, since tombstones can only be dropped together with the
 * records that they delete. Returns an empty array if no merge is worthwhile. `active` is not in
 * `sealed`, but may have dead records too.
 */
export function chooseVictims(
  sealed: readonly Segment[],
  active: Segment,
  limitBytes: number,
  tombstoneBytesMax: number,
): Segment[] {
  const usable = sealed.filter((segment) => !segment.damaged);
  const tombstoneBytes = usable.reduce((sum, segment) => sum + segment.tombstoneBytes, 0);
  if (tombstoneBytes > tombstoneBytesMax) {
    return usable.filter(
      ({ deadPutBytes, tombstoneBytes: segmentTombstoneBytes }) =>
        deadPutBytes + segmentTombstoneBytes > 0,
    );
  }
  const oldest = findOldestDeadSequence([active, ...usable]);
  const segmentsWithOldest = usable.filter(
    (segment) => segment.deadPutBytes > 0 && segment.minSequence === oldest,
  );
  const secondOldest = findOldestDeadSequence([
    active,
    ...usable.filter((segment) => !segmentsWithOldest.includes(segment)),
  ]);
  const candidates = usable
    .map((segment) => {
      const isOnlyWithOldest = segmentsWithOldest.length === 1 && segmentsWithOldest[0] === segment;
      return {
        segment,
        costBytes: estimateCopyBytes(segment, isOnlyWithOldest ? secondOldest : oldest),
      };
    })
    .filter(({ segment, costBytes: cost }) => {
      const gainBytes = segment.sizeBytes - LOG_HEADER_BYTES - cost;
      return gainBytes >= segment.sizeBytes * GAIN_FRACTION_MIN;
    })
    .sort(
      (left, right) =>
        left.costBytes / left.segment.sizeBytes - right.costBytes / right.segment.sizeBytes,
    );
  const victims: Segment[] = [];
  let outputBytes = 0;
  for (const { segment, costBytes: cost } of candidates) {
    outputBytes += cost;
    if (victims.length > 0 && outputBytes > limitBytes) break;
    victims.push(segment);
  }
  return victims;
}

/** Estimates the number of bytes that a merge of the segment would copy. */
function estimateCopyBytes(segment: Segment, oldestDeadElsewhere: number): number {
  const { liveBytes, tombstoneBytes, minSequence } = segment;
  return oldestDeadElsewhere < minSequence ? liveBytes + tombstoneBytes : liveBytes;
}
