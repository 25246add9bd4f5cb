// Latency models for messages between a coordinator and its replicas: those published for
// production systems, and ringbench's own model of a local network.

import { LAN_DELAY } from "../../cluster/simulation/world/network.ts";
import { describeUnknownName } from "../../workloads/nearest.ts";
import { type Leg, MixtureLeg, TableLeg } from "./leg.ts";

/** Latencies to a replica and back. */
export interface Trip {
  readonly out: Leg;
  /**
   * Undefined when only round-trip times are known. Both directions are then assumed to take
   * equally long, and `out` is half of the round trip.
   */
  readonly back: Leg | undefined;
}

/**
 * The four legs of WARS (a write, its acknowledgement, a read, its response) between a coordinator
 * and its replicas, either published for production systems or measured.
 *
 * Source of the published ones: Bailis, Venkataraman, Franklin, Hellerstein, Stoica:
 * Probabilistically Bounded Staleness for Practical Partial Quorums, VLDB 2012, table 3, and the
 * authors' simulator. They give two shapes for Yammer's writes (3.35 and 3.5), of which 3.5
 * reproduces the paper's results.
 */
export interface LatencyModel {
  /** A one-line description. */
  readonly description: string;
  readonly write: Trip;
  readonly read: Trip;
  /**
   * Additional milliseconds on each leg to every replica except one, which is close to the
   * coordinator. That replica is chosen at random, independently for reads and writes. 0 treats all
   * replicas alike.
   */
  readonly remoteMs: number;
  /**
   * Whether the coordinator is a random replica of the key, chosen independently for reads and
   * writes, that accesses its own copy without latency. By default it is not a replica.
   */
  readonly isCoordinatorReplica?: boolean;
}

const ssd = new MixtureLeg({
  exponentialShare: 0.0878,
  ratePerMs: 1.66,
  scaleMs: 0.235,
  shape: 10,
});

const diskWrite = new MixtureLeg({
  exponentialShare: 0.62,
  ratePerMs: 0.183,
  scaleMs: 1.05,
  shape: 1.51,
});

const yammerWrite = new MixtureLeg({
  exponentialShare: 0.061,
  ratePerMs: 0.0028,
  scaleMs: 3,
  shape: 3.5,
});

const yammer = new MixtureLeg({
  exponentialShare: 0.018,
  ratePerMs: 0.0217,
  scaleMs: 1.5,
  shape: 3.8,
});

/** @param write the leg that carries a write to the replica; the other three legs use `other` */
function createModel(description: string, write: Leg, other: Leg, remoteMs = 0): LatencyModel {
  const read = { out: other, back: other };
  return { description, write: { out: write, back: other }, read, remoteMs };
}

/** Models by their names in `--latency`. */
export const PUBLISHED_MODELS: ReadonlyMap<string, LatencyModel> = new Map([
  ["lnkd-ssd", createModel("LinkedIn, SSDs", ssd, ssd)],
  ["lnkd-disk", createModel("LinkedIn, spinning disks", diskWrite, ssd)],
  ["ymmr", createModel("Yammer", yammerWrite, yammer)],
  [
    "wan",
    createModel("LinkedIn, spinning disks, all replicas but one 75 ms away", diskWrite, ssd, 75),
  ],
]);

const lan = new TableLeg(
  LAN_DELAY.map((_, i) => i / (LAN_DELAY.length - 1)),
  LAN_DELAY.map((us) => us / 1000),
);

/** Latencies between machines in a rack, as in the simulation. */
const LAN = createModel("machines in a rack", lan, lan);

export const LATENCY_MODEL_NAMES: readonly string[] = ["lan", ...PUBLISHED_MODELS.keys()];

/**
 * Returns `lan` by default. Throws RangeError for an unknown name, and suggests the closest match.
 */
export function getLatencyModel(name: string | undefined): LatencyModel {
  if (name === undefined || name === "lan") return LAN;
  const model = PUBLISHED_MODELS.get(name);
  if (model === undefined)
    throw new RangeError(describeUnknownName("model", name, LATENCY_MODEL_NAMES));
  return model;
}
