// The interface of a simulation scenario. A scenario generates a plan from a seed, runs and checks
// the plan, and computes metrics.

import type { Durability } from "../../engines/engine.ts";
import type { HistoryFunction } from "../checking/history.ts";
import type { NodeId, RandomStream } from "../runtime.ts";
import type { Counts, SeedOutcome } from "./outcome.ts";
import type { SimulatedFault } from "./world/faults.ts";

/** A request that a session sends at `atMs`, or later if its previous request is still pending. */
export interface PlannedOperation {
  readonly session: number;
  readonly atMs: number;
  /** The type of the operation; `f` is Jepsen's name for it. */
  readonly f: HistoryFunction;
  readonly key: string;
  /** Whether a put omits the causal context that the session has for the key. */
  readonly isBlind?: boolean;
  /** Other keys that a get reads in the same request. */
  readonly alsoKeys?: readonly string[];
  /** If set, the get is a scan over the range of `key` and `alsoKeys`, which must be sorted. */
  readonly scan?: ScanPlan;
}

/** A scan that begins at the first key of its operation. */
export interface ScanPlan {
  /** The exclusive end. Default: after the last key. */
  readonly to?: string;
  /** The number of keys per page, at least 1. */
  readonly pageKeys: number;
  /** The minimum pause between two pages. */
  readonly pauseMs: number;
}

/**
 * Everything that a seed determines before the run. A plan stays valid when faults or operations
 * are removed from it, which shrinking relies on.
 */
export interface SeedPlan {
  readonly nodes: readonly { readonly id: string; readonly engine: string }[];
  /** The duration of the phase in which faults are injected. */
  readonly chaosMs: number;
  readonly faults: readonly SimulatedFault[];
  readonly operations: readonly PlannedOperation[];
  /** The times at which the members of the ring change. */
  readonly ringChanges?: readonly { readonly atMs: number }[];
  /** The maximum number of replicas of the same keys that lose their disks between repairs. */
  readonly diskLossesMax?: number;
  /** The durability of the data, if it differs from that of the envelope. */
  readonly durability?: Durability;
}

/** The descriptions of deliberate bugs, by name. A bug proves that a checker detects it. */
export type PlantedBugs = Readonly<Record<string, string>>;

/** The fault limits within which a scenario's guarantees hold. Numbers are maxima (envelope.ts). */
export interface Envelope {
  /** The durability of every store, unless the plan overrides it. */
  readonly durability: Durability;
  readonly [name: string]: string | number;
}

/** Counts, rates, and groups of them. Names must not clash with a simulation's general metrics. */
export interface ScenarioMetrics {
  readonly [name: string]: number | ScenarioMetrics;
}

export interface Scenario {
  readonly name: string;
  readonly description: string;
  readonly bugs: PlantedBugs;
  /** Printed with every result, and checked for every plan. */
  readonly envelope: Envelope;
  /** After this long without faults, all replicas are equal. Default: nothing is repaired. */
  readonly repairMs?: number;
  /**
   * Returns the sets of nodes that replicate the same keys. Default: every node holds every key.
   */
  holders?(plan: SeedPlan): readonly (readonly NodeId[])[];
  /** Labels of code paths that some seed must reach. Paths never reached are printed with 0. */
  readonly marks?: readonly string[];
  /** Generates a random plan for about `virtualMs` of simulated time. */
  draw(random: RandomStream, virtualMs: number): SeedPlan;
  /** Runs the plan and checks the outcome. `planted` is the name of the bug to enable, if any. */
  run(plan: SeedPlan, random: RandomStream, planted: string | undefined): Promise<SeedOutcome>;
  /** Converts the checkers' counts, summed over all seeds, to metrics. */
  computeMetrics?(counts: Counts): ScenarioMetrics;
}
