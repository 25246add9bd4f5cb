// Decides whether a data centre needs more or fewer nodes, as a pure function of its load reports.
//
// It uses target tracking, as documented for the Horizontal Pod Autoscaler of Kubernetes:
//
//     nodes = ceil(current nodes * current load / target load)
//
// The load is requests or stored bytes, whichever needs more nodes, and a ratio within the
// tolerance of 1 changes nothing. Scaling down uses the highest need of the last few minutes. Since
// nodes may differ, their capacities are summed rather than the nodes counted. Steps:
//  1. The need is the capacity that would carry the load exactly at the target. A node without a
//     recent report counts as loaded at the target.
//  2. While a member has no recent report, nothing is done, because a ring change waits for all
//     members.
//  3. Nodes are added if there are fewer than `min` or than the replica count, or if the need
//     exceeds the capacity by more than the tolerance. All required nodes are added at once, up to
//     `max`.
//  4. A node is removed if the remaining capacity, less the tolerance, covers every need recorded
//     since the last change, and these span at least `coolDownMs`. One node is removed at a time.
//  5. The deciding node never removes itself, nor the last node of a rack that replica placement
//     needs. Among the other candidates it prefers the rack with the most capacity, and then the
//     node with the fewest bytes to move.
//
// The thresholds of steps 3 and 4 are twice the tolerance apart, so that a removed node is not
// needed again at once.

import type { RingNode } from "../ring/nodes.ts";
import type { NodeId } from "../runtime.ts";
import {
  decodeAs,
  encodeAs,
  type Field,
  type FieldValue,
  integer,
  nodeName,
  oneOfKinds,
  oneOfNames,
} from "../wire/description.ts";
import type { Autoscale } from "./autoscale-settings.ts";

/** The load of a node. */
export interface Load {
  readonly requestsPerSecond: number;
  readonly storedBytes: number;
}

/** The capacity that the load required at one point in time. */
export interface CapacityNeed {
  readonly atMs: number;
  readonly capacity: number;
}

export interface CentreState {
  readonly nowMs: number;
  /** The nodes of the data centre. */
  readonly members: readonly RingNode[];
  /** The highest replica count of any keyspace in the data centre. */
  readonly replicas: number;
  /** The capacity needed at each evaluation since the last ring change, oldest first. */
  readonly needs: readonly CapacityNeed[];
  /** The node that decides. */
  readonly self: NodeId;
}

export interface Decision {
  readonly action: "none" | "add" | "remove";
  /** The number of nodes to add or remove. */
  readonly count: number;
  /** The nodes to remove. */
  readonly which: readonly NodeId[];
  /** Explains the decision to an operator. */
  readonly reason: string;
  /** The capacity that the load needs now. */
  readonly need: number;
}

export function decideScaling(
  state: CentreState,
  loads: ReadonlyMap<NodeId, Load>,
  settings: Autoscale,
): Decision {
  const { members, replicas, nowMs } = state;
  const { need, metric } = computeNeed(members, loads, settings);
  const noChange = (reason: string): Decision => ({
    action: "none",
    count: 0,
    which: [],
    reason,
    need,
  });
  const unreported = members.filter(({ id }) => !loads.has(id)).map(({ id }) => id);
  if (unreported.length > 0)
    return noChange(
      `no load report from ${unreported.join(", ")}, so a ring change could not complete now`,
    );
  const capacity = sumCapacity(members);
  const count = members.length;
  const minNodes = Math.max(settings.min, replicas);
  const requiredNodes = Math.ceil((need * count) / capacity - EPSILON);
  const summary = `${metric} require ${requiredNodes} nodes (currently ${count})`;
  const isOverloaded = need > capacity * (1 + settings.tolerance);
  const targetNodes = Math.min(
    Math.max(minNodes, isOverloaded ? requiredNodes : 0),
    Math.max(minNodes, settings.max),
  );
  if (targetNodes > count) {
    const reason = isOverloaded ? summary : `${count} nodes are below the minimum of ${minNodes}`;
    return { action: "add", count: targetNodes - count, which: [], reason, need };
  }
  if (isOverloaded) return noChange(`${summary}, but the maximum is ${settings.max}`);
  const needs = [...state.needs, { atMs: nowMs, capacity: need }];
  const highest = Math.max(...needs.map((it) => it.capacity));
  const isSpare = ({ capacity: nodeCapacity }: RingNode): boolean =>
    highest <= (capacity - nodeCapacity) * (1 - settings.tolerance);
  const spare = members.filter((node) => node.id !== state.self && isSpare(node));
  if (spare.length === 0) return noChange(summary);
  if (count <= minNodes) return noChange(`${summary}, but the minimum is ${minNodes}`);
  if (needs[0]!.atMs > nowMs - settings.coolDownMs)
    return noChange(`${summary}, but the cool-down period has not passed yet`);
  const nodeToRemove = chooseNodeToRemove(spare, state, loads);
  if (nodeToRemove === undefined)
    return noChange(`${summary}, but removing a node would leave too few racks for the replicas`);
  const reason =
    `${metric} require ${requiredNodes} nodes (currently ${count}), and the load stayed low ` +
    "throughout the cool-down period";
  return { action: "remove", count: 1, which: [nodeToRemove.id], reason, need };
}

/** An upper bound for rounding errors of the divisions. */
const EPSILON = 1e-9;

function computeNeed(
  members: readonly RingNode[],
  loads: ReadonlyMap<NodeId, Load>,
  settings: Autoscale,
): { readonly need: number; readonly metric: string } {
  const sumNeed = (name: keyof Load): number =>
    members.reduce((sum, { id, capacity }) => {
      const load = loads.get(id);
      return sum + (load === undefined ? capacity : load[name] / settings[name]);
    }, 0);
  const requests = sumNeed("requestsPerSecond");
  const bytes = sumNeed("storedBytes");
  return requests >= bytes
    ? { need: requests, metric: "requests" }
    : { need: bytes, metric: "stored bytes" };
}

/** Chooses the node to remove; undefined if every candidate is the last in a required rack. */
function chooseNodeToRemove(
  spare: readonly RingNode[],
  { members, replicas }: CentreState,
  loads: ReadonlyMap<NodeId, Load>,
): RingNode | undefined {
  const racks = Map.groupBy(members, ({ rack }) => rack);
  const isNeeded = ({ rack }: RingNode): boolean =>
    racks.get(rack)!.length === 1 && racks.size <= replicas;
  const compareCandidates = (a: RingNode, b: RingNode): number =>
    sumCapacity(racks.get(b.rack)!) - sumCapacity(racks.get(a.rack)!) ||
    loads.get(a.id)!.storedBytes - loads.get(b.id)!.storedBytes ||
    (a.id > b.id ? -1 : 1);
  return spare.filter((node) => !isNeeded(node)).sort(compareCandidates)[0];
}

/** Chooses a rack for each new node, always the rack that has the least capacity so far. */
export function chooseRacks(members: readonly RingNode[], count: number): string[] {
  const capacities = new Map<string, number>();
  for (const { rack, capacity } of members) {
    capacities.set(rack, (capacities.get(rack) ?? 0) + capacity);
  }
  const meanCapacity = sumCapacity(members) / members.length;
  return Array.from({ length: count }, () => {
    const [rack, capacity] = [...capacities].sort(
      (a, b) => a[1] - b[1] || (a[0] < b[0] ? -1 : 1),
    )[0]!;
    capacities.set(rack, capacity + meanCapacity);
    return rack;
  });
}

function sumCapacity(nodes: readonly RingNode[]): number {
  return nodes.reduce((sum, { capacity }) => sum + capacity, 0);
}

// Events that the autoscaler emits on the deciding node.

/** Emitted at every evaluation, for each data centre that has replicas. */
interface ScalingEvent extends Decision {
  readonly kind: "scaling";
  readonly atMs: number;
  readonly dc: string;
  /** The version of the ring that was evaluated. */
  readonly epoch: number;
  /** The number of members in the data centre. */
  readonly nodes: number;
  /** Summed over the nodes that have reported. */
  readonly requestsPerSecond: number;
  readonly storedBytes: number;
  /** Whether the decision is only reported, not carried out. */
  readonly isDryRun: boolean;
}

/**
 * A step in the life cycle of a machine:
 * - `started`: the provider is starting it.
 * - `missing`: it did not report in time, and is no longer expected.
 * - `dismissed`: it is not in the ring, and was instructed to accept no more data.
 * - `stopped`: the provider was instructed to terminate it.
 */
export interface MachineEvent {
  readonly kind: "machine";
  readonly atMs: number;
  readonly node: NodeId;
  readonly step: "started" | "missing" | "dismissed" | "stopped";
}

/** A decision could not be carried out; a later evaluation decides again. */
export interface ScalingFailedEvent {
  readonly kind: "scaling-failed";
  readonly atMs: number;
  readonly message: string;
}

export type AutoscaleEvent = ScalingEvent | MachineEvent | ScalingFailedEvent;

// The load reports that nodes send to the deciding node, and its replies.

/** Rates are averages, and are sent as the nearest integer. */
const rounded: Field<number> = {
  write: (writer, value) => integer.write(writer, Math.round(value)),
  read: (reader) => integer.read(reader),
};

const loadMessage = oneOfKinds("a load message", {
  report: [
    1,
    {
      cluster: nodeName,
      requestsPerSecond: rounded,
      storedBytes: rounded,
      /**
       * The node's dismissal state. `open`: it is in the ring, or may join it. `dismissed`: it has
       * promised to take over no more data. `done`: it also holds no more hints for other nodes.
       */
      dismissalState: oneOfNames(
        { open: 0, dismissed: 1, done: 2 },
        "unknown state of a node removal",
      ),
    },
  ],
  /** Instructs a node that is not in the ring to accept no more data, so that it can be stopped. */
  dismiss: [2, { cluster: nodeName }],
});

type LoadMessage = FieldValue<typeof loadMessage>;
/** The load of one node. */
export type LoadReport = Extract<LoadMessage, { readonly kind: "report" }>;

export function encodeLoadMessage(message: LoadMessage): Uint8Array {
  return encodeAs(loadMessage, message);
}

/** @throws ClusterError CLUSTER_MESSAGE for a malformed message */
export function decodeLoadMessage(payload: Uint8Array): LoadMessage {
  return decodeAs(loadMessage, payload);
}
