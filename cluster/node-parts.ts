// The settings, counters and events of a node.

import type { Durability, Engine } from "../engines/engine.ts";
import { loadEngine } from "../engines/registry.ts";
import type { Keyspace } from "./keyspace.ts";
import type { WrongClock } from "./membership/clock-watch.ts";
import type { Liveness, MembershipEvent } from "./membership/events.ts";
import type { MembershipParts } from "./membership/membership.ts";
import { NODE_DEFAULTS } from "./node-defaults.ts";
import { checkNodeEngine, openServingEngine } from "./node-engine.ts";
import type { AutoscaleEvent } from "./ownership/autoscale-decision.ts";
import type { AutoscaleParts } from "./ownership/autoscaler.ts";
import type { OwnershipStep } from "./ownership/ownership.ts";
import type {
  AntiEntropyEvent,
  PartitionHandedOffEvent,
  ReapingEvent,
  StoreHealthEvent,
} from "./repair/events.ts";
import type { AntiEntropySettings } from "./repair/repairs.ts";
import type { HintCounters, HintsEvent } from "./replication/backlog.ts";
import type { HintLimits, HintObserver } from "./replication/hint-store.ts";
import type { Ring } from "./ring/ring.ts";
import type { NodeId, Runtime } from "./runtime.ts";

export interface NodeParts {
  /** The cluster's name, 1 to 64 letters, digits and "._-"; default "ringbench". */
  readonly cluster?: string;
  /** The initial ring of a new cluster; undefined for a node that joins an existing cluster. */
  readonly ring?: Ring;
  /** The nodes to contact if this node has no ring yet, or if no member of its ring responds. */
  readonly seeds?: readonly NodeId[];
  readonly keyspaces: readonly Keyspace[];
  /**
   * Reports which nodes are up. By default the nodes run their own failure detector (membership/).
   */
  readonly liveness?: Liveness;
  /** Configures failure detection. */
  readonly membership?: Pick<MembershipParts, "profile" | "detector">;
  /** The folder of all data of the node. */
  readonly dir: string;
  /** The engine of all stores: a name or path, as for `openEngine` of ringbench; default "lsm". */
  readonly engine?: string;
  /**
   * Opens the engine of a keyspace, its index, the hints or the votes, in its own folder, instead
   * of `engine`. If the engine lacks the durability level, a stronger one will do.
   */
  readonly openEngine?: (name: string, durability: Durability, dir: string) => Promise<Engine>;
  /**
   * Supervises a background task. If the task rejects, the node has failed and must be stopped. By
   * default the rejection stays unhandled, which ends the process.
   */
  readonly watch?: (work: Promise<unknown>) => void;
  /** The limit on open client requests, and also on open writes from other coordinators. */
  readonly requestsMax?: number;
  /** The limit on the bytes of open writes and of the results of reads; clients get half. */
  readonly requestBytesMax?: number;
  /** Returns the pending (future) replicas of a vnode. Each adds one required ack to its writes. */
  readonly pending?: (vnode: number) => readonly NodeId[];
  /** Limits the hints for each other node, by size and time. */
  readonly hints?: Partial<HintLimits>;
  /** Whether the node stores hints for replicas that miss a write. Default: true. */
  readonly storesHints?: boolean;
  readonly hintObserver?: HintObserver;
  /**
   * The settings of comparisons between replicas, rebuilds and the removal of tombstones. `false`
   * disables them all, so that a node with a new disk answers as if there were no data.
   */
  readonly antiEntropy?: AntiEntropySettings | false;
  /** The bandwidth limit for maintenance (hints, transfers, anti-entropy); default 8 MiB/s. */
  readonly upkeepBytesPerSecond?: number;
  /**
   * Whether the node asks its peers if its folder has gone back in time, or its clock is wrong.
   * Default: true. A benchmark in virtual time has neither fault.
   */
  readonly consultsPeers?: boolean;
  /** Undefined if operators add and remove nodes manually. */
  readonly autoscale?: AutoscaleParts;
  readonly onEvent?: (event: NodeEvent) => void;
}

/** The parts with the defaults that several components of a node need. */
export type CompleteNodeParts = NodeParts & Required<Pick<NodeParts, "openEngine" | "watch">>;

export function completeNodeParts(runtime: Runtime, parts: NodeParts): CompleteNodeParts {
  const { engine = NODE_DEFAULTS.engine, keyspaces, watch = () => {} } = parts;
  const openDefault: CompleteNodeParts["openEngine"] = async (_name, durability, dir) => {
    const module = await loadEngine(engine);
    checkNodeEngine(module, keyspaces);
    const { cacheBytes } = NODE_DEFAULTS;
    const options = { dir, durability, cacheBytes, fileSystem: runtime.files };
    return openServingEngine(module, runtime.nodeId, options);
  };
  return { ...parts, watch, openEngine: parts.openEngine ?? openDefault };
}

export interface NodeStats {
  /**
   * The number of requests since startup: client requests, and replica requests from other nodes.
   */
  readonly requests: number;
  /** The size of the data that this node owns; 0 if anti-entropy is disabled. */
  readonly storedBytes: number;
  readonly openRequests: number;
  readonly shedRequests: number;
  readonly hints: HintCounters;
  /** The number of malformed datagrams. */
  readonly malformed: number;
  /** The keyspaces whose data may be incomplete on this node; other nodes serve their reads. */
  readonly lacking: readonly string[];
}

export interface NodeProblems {
  /** Why the node cannot write to its stores; empty if it can. */
  readonly writeFailure: string;
  /** The nodes whose clocks are wrong. They are compared only if a keyspace uses `lww`. */
  readonly wrongClocks: readonly WrongClock[];
  /** The stores that this process has set aside, because they had gone back in time. */
  readonly rolledBack: readonly string[];
  /** The linearizable keyspaces whose lost votes this node has not recovered. */
  readonly lackingVotes: readonly string[];
  /** The members that were left out of a restore of the cluster, and get no data from this one. */
  readonly unrestored: readonly string[];
}

/** The node has switched to a new ownership, that is, a new assignment of keys to nodes. */
interface PlanEvent {
  readonly kind: "plan";
  readonly atMs: number;
  /** The version number of the ownership. */
  readonly epoch: number;
  /** The step of the ring change in progress, or "stable" if there is none. */
  readonly step: OwnershipStep;
}

/**
 * An event that a node reports about itself. Reports draw events on timelines, and the simulation's
 * checkers count them. Each event has a kind, and a time by the node's clock.
 */
export type NodeEvent =
  | MembershipEvent
  | AntiEntropyEvent
  | AutoscaleEvent
  | HintsEvent
  | PlanEvent
  | StoreHealthEvent
  | ReapingEvent
  | PartitionHandedOffEvent;
