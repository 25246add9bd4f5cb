// Scenario: the voters of a linearizable keyspace change twice, concurrently with requests and
// faults.
//
// A ring of three to five nodes is replaced twice by a ring with as many different nodes as
// possible. Most keys get at least two new voters each time, and some return to their original
// nodes. One disk is lost; in about half of the seeds this happens during a ring change.
//
// Some "cold" keys are written before the first change and read only at the end, so they survive
// only if the old voters hand them over to the new ones.

import { READ_MODE } from "../../client/options.ts";
import { createKeyspace } from "../../keyspace.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import { clusterScenario } from "../cluster/cluster-scenario.ts";
import {
  byTime,
  byTimeAndSession,
  type ClusterPlan,
  inOneCentre,
  ringOfCluster,
  USUAL_CLUSTER,
} from "../cluster/plan.ts";
import { judgeChanges } from "../judges/promises.ts";
import type { PlannedOperation } from "../scenario.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { drawFaults, USUAL_FAULTS } from "../world/nemesis.ts";
import { drawNodes } from "../world/stores.ts";
import { drawRegisterOperations, judgeRegisters, registerFigures } from "./linearizable.ts";

const KEEPER = 20;
const KEPT_KEYS = 12;
/** The times of the ring changes, as fractions of the run. */
const CHANGES_AT: readonly number[] = [0.1, 0.5];

function draw(random: RandomStream, virtualMs: number): ClusterPlan {
  const own = random.split("shape");
  const nodes = drawNodes(random.split("nodes"), 6 + own.nextBelow(3));
  const ids = nodes.map(({ id }) => id);
  const memberships = drawMemberships(own, ids);
  const ringNodes = inOneCentre(ids);
  const keyspace = createKeyspace({
    name: "data",
    replicas: { dc1: 3 },
    conflicts: "linearizable",
  });
  const founders = ringNodes.filter(({ id }) => memberships[0]!.includes(id));
  const bare = {
    ...USUAL_CLUSTER,
    ringNodes: founders,
    keyspace,
    // A linearizable keyspace does not accept consistency levels.
    ask: { read: {}, write: {}, mode: READ_MODE },
    timeoutMs: 3000,
    attemptTimeoutMs: 300 + own.nextBelow(700),
    valueBytes: 16 + own.nextBelow(200),
  };
  const faults = drawFaults(random.split("faults"), {
    nodes: ids,
    chaosMs: virtualMs,
    kinds: [...USUAL_FAULTS, "blackout", "clock-jump"],
    deadMax: 1,
    everyMs: 800 + own.nextBelow(2000),
  });
  const lossAtMs = own.nextBelow(virtualMs);
  const node = ids[own.nextBelow(ids.length)]!;
  const forMs = Math.min(300, virtualMs - lossAtMs);
  const loss: SimulatedFault = { kind: "disk-loss", node, atMs: lossAtMs, forMs };
  return {
    nodes,
    chaosMs: virtualMs,
    faults: byTime([...faults, loss]),
    operations: byTimeAndSession([
      ...keptOperations(virtualMs),
      ...drawRegisterOperations(random.split("operations"), virtualMs),
    ]),
    shape: { ...bare, ringNodes, ring: ringOfCluster(bare, random.split("ring")) },
    ringChanges: memberships.slice(1).map((members, i) => {
      return { atMs: Math.floor(virtualMs * CHANGES_AT[i]!), members };
    }),
  };
}

/** Plans one write of each cold key at the start, and one read at the end. */
function keptOperations(virtualMs: number): PlannedOperation[] {
  const keys = Array.from({ length: KEPT_KEYS }, (_, i) => `kept${i}`);
  const lastAtMs = Math.floor(0.95 * virtualMs);
  return [
    ...keys.map((key): PlannedOperation => ({ session: KEEPER, atMs: 0, f: "put", key })),
    ...keys.map((key): PlannedOperation => ({ session: KEEPER, atMs: lastAtMs, f: "get", key })),
  ];
}

/**
 * Draws the initial members and the members after each change, preferring nodes outside the
 * previous ring.
 */
function drawMemberships(random: RandomStream, ids: readonly NodeId[]): NodeId[][] {
  const memberships: NodeId[][] = [ids.slice(0, 3 + random.nextBelow(3))];
  for (const _ of CHANGES_AT) {
    const last = memberships.at(-1)!;
    const first = random.nextBelow(last.length);
    const others = [...last.slice(first), ...last.slice(0, first)];
    const all = [...ids.filter((id) => !last.includes(id)), ...others];
    memberships.push(all.slice(0, 3 + random.nextBelow(3)).sort());
  }
  return memberships;
}

export const linearizableScale = clusterScenario({
  name: "linearizable-scale",
  description: "linearizable registers whose voters are replaced, during crashes and a disk loss",
  bugs: [
    {
      name: "consensus-one-majority",
      description: "during a ring change, a majority of only the old or the new voters is accepted",
    },
    {
      name: "consensus-next-alone",
      description:
        "the new voters decide without the old ones from the first step of a ring change",
    },
    {
      name: "consensus-unread-keys",
      description: "keys are not read into the new voters before these decide without the old ones",
    },
    {
      name: "former-voters-vote",
      description: "former voters keep voting according to the old ring",
    },
  ],
  // Labels passed to `probes.mark`; the result reports how often each was reached.
  marks: [
    "a change of the ring came to its end",
    "consensus forgot a key",
    "consensus handed all keys over",
  ],
  envelope: { diskLosses: 1, machinesDownAtOnce: 1 },
  draw,
  judge: (run, plan) => {
    const { verdicts, counts } = judgeRegisters(run, plan);
    return { verdicts: [...verdicts, judgeChanges(run, plan)], counts: counts! };
  },
  figures: registerFigures,
});
