// Checks the settings of a computation, before anything runs.

import { PARTITIONS_MAX } from "../../../../cluster/ring/fixed-partitions.ts";
import type { Incompatibility } from "../../../plan/settings-validator.ts";
import type { Computation } from "../../../spec/computed.ts";

export function checkComputation(computed: Computation): Incompatibility | undefined {
  if (computed.kind === "staleness") {
    const { n, r, w } = computed;
    const requested = Math.max(r, w);
    if (requested <= n) return undefined;
    const reason = `cannot wait for ${requested} of ${n} replicas; r and w must be at most ${n}`;
    return { reason, at: r === requested ? "r" : "w" };
  }
  if (computed.kind !== "placement" || computed.strategy !== "fixed-partitions") return undefined;
  const { nodes, tokens } = computed;
  if (nodes * tokens <= PARTITIONS_MAX) return undefined;
  const requested = `${nodes} nodes with ${tokens} partitions each`;
  return {
    reason: `${requested} exceed the ring's maximum of ${PARTITIONS_MAX} partitions`,
    at: "tokens",
    alternativeCause: "nodes",
  };
}
