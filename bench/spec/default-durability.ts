// The durability of a run that names none.

import { CLUSTER_DEFAULTS } from "../../cluster/node-defaults.ts";
import type { Durability } from "../../engines/engine.ts";
import { getTarget, type TargetKind } from "../targets.ts";

/** Embedded engines leave syncing to the application, and so do their own benchmarks. */
export const ENGINE_DURABILITY = "os";

export function listDurabilities(
  given: { readonly durability?: Durability[] },
  target: TargetKind,
): Durability[] {
  const isCluster = getTarget(target).store === "cluster";
  return given.durability ?? [isCluster ? CLUSTER_DEFAULTS.durability : ENGINE_DURABILITY];
}

/** Returns undefined unless all the targets have the same default. */
export function findCommonDurability(targets: readonly TargetKind[]): Durability | undefined {
  const [first, ...others] = targets.flatMap((target) => listDurabilities({}, target));
  return others.every((other) => other === first) ? first : undefined;
}
