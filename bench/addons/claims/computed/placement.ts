// Computes how evenly a ring distributes keys over identical nodes, each in its own rack. The two
// metrics come from these papers:
//
// - spread: the standard deviation of the nodes' shares of the ring, divided by their mean (Lamping
//   and Veach, "A Fast, Minimal Memory, Consistent Hash Algorithm", 2014, Figure 2).
// - efficiency: the mean load divided by the load of the busiest node (DeCandia et al., "Dynamo",
//   SOSP 2007, Figure 8).

import { fixedPartitions } from "../../../../cluster/ring/fixed-partitions.ts";
import type { RingNode } from "../../../../cluster/ring/nodes.ts";
import { plan } from "../../../../cluster/ring/plan.ts";
import { RING_POSITIONS } from "../../../../cluster/ring/position.ts";
import { randomTokens } from "../../../../cluster/ring/random-tokens.ts";
import type { Ring } from "../../../../cluster/ring/ring.ts";
import { countWalkViolations, type RingStrategy } from "../../../../cluster/ring/strategy.ts";
import type { RandomStream } from "../../../../cluster/runtime.ts";
import type { PlacementSettings } from "../../../spec/computed.ts";

const REPLICAS = 3;
const CENTRE = "dc1";

type Evenness = Readonly<Record<"spread" | "efficiency", number>>;

/**
 * Returns the mean of each metric over `settings.rings` randomly generated rings.
 *
 * @param strategy overrides the strategy named in the settings
 */
export function computePlacement(
  settings: PlacementSettings,
  random: RandomStream,
  strategy = createStrategy(settings),
): Evenness {
  const { nodes, rings } = settings;
  const members = Array.from({ length: nodes }, (_, i): RingNode => {
    return { id: `n${i + 1}`, capacity: 1, rack: `r${i + 1}`, dc: CENTRE };
  });
  let spread = 0;
  let efficiency = 0;
  for (let i = 0; i < rings; i++) {
    const rules = { replicas: { [CENTRE]: REPLICAS } };
    const { ring, imbalance } = plan(undefined, members, rules, strategy, random.split(i));
    spread += computeSpread(ring) / rings;
    efficiency += 1 / imbalance.replicas.heaviest / rings;
  }
  return { spread, efficiency };
}

function createStrategy({ strategy, nodes, tokens }: PlacementSettings): RingStrategy {
  if (strategy === "plain-random") return createPlainRandomStrategy(tokens);
  if (strategy === "random-tokens") return randomTokens(tokens);
  return fixedPartitions(2 ** Math.ceil(Math.log2(nodes * tokens)));
}

/**
 * A baseline strategy that draws every token independently at random. Real clusters never use it.
 */
function createPlainRandomStrategy(tokensPerNode: number): RingStrategy {
  return {
    name: "random-tokens",
    // Counts the placement rules that are broken when replicas are chosen by walking the ring.
    violations: countWalkViolations,
    place: (_current, nodes, _rules, random) => {
      const ownerByToken = new Map<number, number>();
      while (ownerByToken.size < nodes.length * tokensPerNode) {
        const token = random.nextBelow(RING_POSITIONS);
        if (!ownerByToken.has(token)) ownerByToken.set(token, ownerByToken.size % nodes.length);
      }
      const tokens = Uint32Array.from(ownerByToken.keys()).sort();
      return { tokens, owners: Uint16Array.from(tokens, (token) => ownerByToken.get(token)!) };
    },
  };
}

function computeSpread(ring: Ring): number {
  const { length } = ring.nodes;
  const shares = new Float64Array(length);
  ring.owners.forEach((owner, vnode) => {
    shares[owner]! += (ring.sizeOf(vnode) / RING_POSITIONS) * length;
  });
  return Math.sqrt(shares.reduce((sum, share) => sum + (share - 1) ** 2, 0) / length);
}
