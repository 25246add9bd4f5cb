// Measures the faults of a plan and compares them with the scenario's envelope: the fault limits
// within which the cluster's guarantees hold. Within the envelope, a violation is a bug; outside
// it, a violation is meaningless.
//
// Disk losses are counted as the number of replicas of the same keys that lose their disks between
// two repairs. A node that loses its disk twice counts once. A repair is assumed to happen in any
// fault-free period of at least `repairMs`.
//
// Invariants:
//  I1. Every plan that runs is within the envelope of its scenario.
//  I2. Power losses are injected only if acknowledged writes are on the device, and process kills
//      only if they have at least reached the kernel.

import assert from "node:assert";
import type { Durability } from "../../engines/engine.ts";
import type { NodeId } from "../runtime.ts";
import type { Scenario, SeedPlan } from "./scenario.ts";
import type { SimulatedFault } from "./world/faults.ts";
import { getFaultEndMs } from "./world/faults.ts";

/** The fault counts of one plan, or their maxima over several. Field names match Envelope's. */
export interface EnvelopeUsage {
  readonly diskLosses: number;
  readonly diskLossesBetweenRepairs: number;
  readonly membershipChanges: number;
}

export const ZERO_ENVELOPE_USAGE: EnvelopeUsage = {
  diskLosses: 0,
  diskLossesBetweenRepairs: 0,
  membershipChanges: 0,
};

/** Returns the maximum of each field. */
export function maxEnvelopeUsage(a: EnvelopeUsage, b: EnvelopeUsage): EnvelopeUsage {
  return {
    diskLosses: Math.max(a.diskLosses, b.diskLosses),
    diskLossesBetweenRepairs: Math.max(a.diskLossesBetweenRepairs, b.diskLossesBetweenRepairs),
    membershipChanges: Math.max(a.membershipChanges, b.membershipChanges),
  };
}

/** Measures the plan. Throws when it exceeds the envelope of the scenario (I1, I2). */
export function measurePlan(scenario: Scenario, plan: SeedPlan): EnvelopeUsage {
  const { envelope, repairMs = Number.POSITIVE_INFINITY } = scenario;
  // The sets of nodes that replicate the same keys.
  const holders = scenario.holders?.(plan) ?? [plan.nodes.map(({ id }) => id)];
  const usage: EnvelopeUsage = {
    diskLosses: plan.faults.filter(({ kind }) => kind === "disk-loss").length,
    diskLossesBetweenRepairs: Math.max(
      0,
      ...groupBetweenRepairs(plan.faults, repairMs).flatMap((faults) => {
        return holders.map((nodes) => findNodesWithDiskLoss(faults, nodes).size);
      }),
    ),
    membershipChanges: plan.ringChanges?.length ?? 0,
  };
  for (const [name, count] of Object.entries(usage)) {
    const allowed = envelope[name];
    if (typeof allowed !== "number") continue;
    assert(
      count <= allowed,
      `I1: the plan has ${name} = ${count}, but the envelope allows at most ${allowed}`,
    );
  }
  const { durability = envelope.durability, diskLossesMax = Number.POSITIVE_INFINITY } = plan;
  const losses = usage.diskLossesBetweenRepairs;
  assert(
    losses <= diskLossesMax,
    `I1: the plan loses ${losses} disks, but at most ${diskLossesMax} may be lost`,
  );
  for (const { kind } of plan.faults) {
    assert(
      survives(durability, kind),
      `I2: fault ${kind} is not allowed at durability ${durability}`,
    );
  }
  return usage;
}

const SURVIVES_POWER_LOSS: readonly Durability[] = ["group", "sync"];
const SURVIVES_KILL: readonly Durability[] = ["os", ...SURVIVES_POWER_LOSS];
/**
 * The durability levels at which acknowledged writes survive each fault. Faults that are not listed
 * destroy either nothing or the entire disk.
 */
const SAFE_DURABILITIES: Partial<Record<SimulatedFault["kind"], readonly Durability[]>> = {
  "power-loss": SURVIVES_POWER_LOSS,
  blackout: SURVIVES_POWER_LOSS,
  kill: SURVIVES_KILL,
  "kill-in-write": SURVIVES_KILL,
};

/** Whether acknowledged writes at this durability survive the fault (I2). */
export function survives(durability: Durability, kind: SimulatedFault["kind"]): boolean {
  return SAFE_DURABILITIES[kind]?.includes(durability) ?? true;
}

/** Groups the faults by time. A fault-free period of `repairMs` ends a group. */
function groupBetweenRepairs(
  faults: readonly SimulatedFault[],
  repairMs: number,
): SimulatedFault[][] {
  const groups: SimulatedFault[][] = [];
  let endMs = Number.NEGATIVE_INFINITY;
  for (const fault of [...faults].sort((a, b) => a.atMs - b.atMs)) {
    if (groups.length === 0 || fault.atMs - endMs >= repairMs) groups.push([]);
    groups.at(-1)!.push(fault);
    endMs = Math.max(endMs, getFaultEndMs(fault));
  }
  return groups;
}

function findNodesWithDiskLoss(
  faults: readonly SimulatedFault[],
  nodes: readonly NodeId[],
): Set<NodeId> {
  const affected = new Set<NodeId>();
  for (const fault of faults) {
    if (fault.kind === "disk-loss" && nodes.includes(fault.node)) affected.add(fault.node);
  }
  return affected;
}
