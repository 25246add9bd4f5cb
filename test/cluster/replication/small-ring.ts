// Caches the rings of small clusters, because planning a ring takes longer than most tests.

import { fixedPartitions } from "../../../cluster/ring/fixed-partitions.ts";
import type { PlacementRules, RingNode } from "../../../cluster/ring/nodes.ts";
import { plan } from "../../../cluster/ring/plan.ts";
import type { Ring } from "../../../cluster/ring/ring.ts";
import type { Random } from "../../../workloads/random.ts";

/** The planned rings, keyed by their nodes and placement rules. */
const RINGS = new Map<string, Ring>();

export function getCachedRing(
  members: readonly RingNode[],
  rules: PlacementRules,
  random: Random,
): Ring {
  const name = JSON.stringify([members, rules]);
  const planned =
    RINGS.get(name) ??
    plan(undefined, members, rules, fixedPartitions(16), random.split("ring")).ring;
  RINGS.set(name, planned);
  return planned;
}
