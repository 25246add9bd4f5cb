// Measures the faults of a plan, and compares them with the envelope of the scenario: the limits
// within which the promises hold. Within them a violation is a bug; beyond them it means nothing.
//
// Disk losses are counted as the number of nodes with the same keys that lose their disks between
// two repairs. A node that loses its disk twice counts once. A repair is a time without faults of
// at least `repairMs`.
//
// Invariants:
//  I1. A plan that runs is within the envelope of its scenario.
//  I2. Power losses require that acknowledged writes are on the device; kills of processes require
//      that they are at least in the kernel.

import assert from "node:assert";
import type { Durability } from "../../engines/engine.ts";
import type { NodeId } from "../runtime.ts";
import type { Scenario, SeedPlan } from "./scenario.ts";
import type { SimulatedFault } from "./world/faults.ts";

/** The faults of one plan, or the maximum over several, by the names in envelopes. */
export interface PlanUse {
  readonly diskLosses: number;
  readonly diskLossesBetweenRepairs: number;
  readonly membershipChanges: number;
}

export const NO_USE: PlanUse = {
  diskLosses: 0,
  diskLossesBetweenRepairs: 0,
  membershipChanges: 0,
};

/** The larger number for each name. */
export function worseUse(a: PlanUse, b: PlanUse): PlanUse {
  return {
    diskLosses: Math.max(a.diskLosses, b.diskLosses),
    diskLossesBetweenRepairs: Math.max(a.diskLossesBetweenRepairs, b.diskLossesBetweenRepairs),
    membershipChanges: Math.max(a.membershipChanges, b.membershipChanges),
  };
}

/** Measures the plan. Throws when it exceeds the envelope of the scenario (I1, I2). */
export function measurePlan(scenario: Scenario, plan: SeedPlan): PlanUse {
  const { envelope, repairMs = Number.POSITIVE_INFINITY } = scenario;
  const holders = scenario.holders?.(plan) ?? [plan.nodes.map(({ id }) => id)];
  const use: PlanUse = {
    diskLosses: plan.faults.filter(({ kind }) => kind === "disk-loss").length,
    diskLossesBetweenRepairs: Math.max(
      0,
      ...betweenRepairs(plan.faults, repairMs).flatMap((faults) => {
        return holders.map((nodes) => losersOf(faults, nodes).size);
      }),
    ),
    membershipChanges: plan.ringChanges?.length ?? 0,
  };
  for (const [name, count] of Object.entries(use)) {
    const allowed = envelope[name];
    if (typeof allowed !== "number") continue;
    assert(count <= allowed, `I1: ${name} of the plan is ${count}, beyond ${allowed}`);
  }
  const { durability = envelope.durability, diskLossesMax = Number.POSITIVE_INFINITY } = plan;
  const losses = use.diskLossesBetweenRepairs;
  assert(losses <= diskLossesMax, `I1: ${losses} disks are lost, beyond ${diskLossesMax}`);
  for (const { kind } of plan.faults) {
    assert(survives(durability, kind), `I2: no ${kind} at ${durability}`);
  }
  return use;
}

const POWER: readonly Durability[] = ["group", "sync"];
const DEATH: readonly Durability[] = ["os", ...POWER];
/**
 * The durabilities at which acknowledged writes survive a fault. Faults that are missing here
 * destroy nothing, or the whole disk.
 */
const SAFE_FROM: Partial<Record<SimulatedFault["kind"], readonly Durability[]>> = {
  "power-loss": POWER,
  blackout: POWER,
  kill: DEATH,
  "kill-in-write": DEATH,
};

/** Whether acknowledged writes at this durability survive the fault (I2). */
export function survives(durability: Durability, kind: SimulatedFault["kind"]): boolean {
  return SAFE_FROM[kind]?.includes(durability) ?? true;
}

/** Groups the faults by time. A time of `repairMs` without faults ends a group. */
function betweenRepairs(faults: readonly SimulatedFault[], repairMs: number): SimulatedFault[][] {
  const groups: SimulatedFault[][] = [];
  let endMs = Number.NEGATIVE_INFINITY;
  for (const fault of [...faults].sort((a, b) => a.atMs - b.atMs)) {
    if (groups.length === 0 || fault.atMs - endMs >= repairMs) groups.push([]);
    groups.at(-1)!.push(fault);
    endMs = Math.max(endMs, fault.atMs + ("forMs" in fault ? fault.forMs : 0));
  }
  return groups;
}

function losersOf(faults: readonly SimulatedFault[], nodes: readonly NodeId[]): Set<NodeId> {
  const losers = new Set<NodeId>();
  for (const fault of faults) {
    if (fault.kind === "disk-loss" && nodes.includes(fault.node)) losers.add(fault.node);
  }
  return losers;
}
