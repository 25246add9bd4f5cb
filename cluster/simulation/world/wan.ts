// Distances between data centres, expressed as a one-way delay for each ordered pair.
//
// The named presets use round-trip times between AWS regions, measured with `ping`: Zhiguang Wang,
// "Latency Between AWS Global Regions" (2016), means of 60 pings per pair. The one-way delay is
// assumed to be half of the round trip. The spread was below a millisecond, except between Ireland
// and Singapore, where routes changed: 211 to 248 ms.

import assert from "node:assert";
import type { RandomStream } from "../../runtime.ts";

/** The delay of a message between data centres, in addition to the delay within a data centre. */
export interface Distance {
  readonly oneWayMs: number;
  /** The maximum random extra delay; half of the messages get less than a quarter of it. */
  readonly jitterMs: number;
}

/**
 * Distances by the sender's data centre, then the receiver's. A missing pair has no extra delay.
 */
export type Distances = Readonly<Record<string, Readonly<Record<string, Distance>>>>;

/** Round trips between regions 1 and 2, 1 and 3, and 2 and 3. */
type RoundTripsMs = readonly [number, number, number];

interface Regions {
  readonly roundTripsMs: RoundTripsMs;
  readonly jitterMs: number;
}

const REGIONS = {
  /** N. Virginia, Oregon, N. California. */
  america: { roundTripsMs: [87, 73, 19], jitterMs: 1 },
  /** N. Virginia, Ireland, Frankfurt. */
  atlantic: { roundTripsMs: [81, 89, 20], jitterMs: 1 },
  /** N. Virginia, Ireland, Singapore. */
  world: { roundTripsMs: [81, 217, 211], jitterMs: 19 },
} as const satisfies Record<string, Regions>;

export type WanName = keyof typeof REGIONS;
export const WAN_NAMES = Object.keys(REGIONS) as WanName[];

/**
 * Returns the distances of a preset for two or three data centres, which are assigned to its
 * regions in order.
 */
export function createPresetWan(name: WanName, dcs: readonly string[]): Distances {
  assert(dcs.length === 2 || dcs.length === 3, "a WAN preset requires two or three data centres");
  const { roundTripsMs, jitterMs } = REGIONS[name];
  return buildDistances(dcs, (from, to) => {
    // The indices of the pairs (0, 1), (0, 2) and (1, 2) add up to 1, 2 and 3.
    return { oneWayMs: roundTripsMs[from + to - 1]! / 2, jitterMs };
  });
}

const ONE_WAY_MAX_MS = 120;

/** Draws random distances. The delay in one direction is 25% longer than in the other. */
export function drawWan(random: RandomStream, dcs: readonly string[]): Distances {
  const jitterMs = random.nextBelow(20);
  const delaysMs = dcs.map(() => dcs.map(() => 1 + random.nextBelow(ONE_WAY_MAX_MS)));
  return buildDistances(dcs, (from, to) => {
    const oneWayMs = delaysMs[Math.min(from, to)]![Math.max(from, to)]!;
    return { oneWayMs: from < to ? oneWayMs : Math.ceil(1.25 * oneWayMs), jitterMs };
  });
}

/** Returns the longest round-trip time, including the maximum jitter. */
export function computeRoundTripMaxMs(distances: Distances): number {
  const listRoundTripsMs = (from: string): number[] =>
    Object.entries(distances[from]!).map(([to, outbound]) => {
      const inbound = distances[to]![from]!;
      return outbound.oneWayMs + outbound.jitterMs + inbound.oneWayMs + inbound.jitterMs;
    });
  return Math.max(0, ...Object.keys(distances).flatMap(listRoundTripsMs));
}

function buildDistances(
  dcs: readonly string[],
  getDistance: (from: number, to: number) => Distance,
): Distances {
  const buildRow = (from: number): Record<string, Distance> =>
    Object.fromEntries(dcs.flatMap((dc, to) => (to === from ? [] : [[dc, getDistance(from, to)]])));
  return Object.fromEntries(dcs.map((dc, from) => [dc, buildRow(from)]));
}
