// The public API of the cluster layer, `ringbench/cluster`: it runs nodes and clients, and plans
// rings. This file only re-exports. It lives in bench/ because `connectCluster` uses the system
// clock and timers.

export type { JudgedList, JudgedRing } from "../../cluster/checking/placement.ts";
export type {
  ClientOptions,
  ClientRuntime,
  ReadOptions,
  RequestOptions,
  WriteOptions,
} from "../../cluster/client/options.ts";
export type {
  GetResult,
  ManyResult,
  ScanPage,
  SwapResult,
  WriteResult,
} from "../../cluster/client.ts";
export { ClusterClient, type ScanRange } from "../../cluster/client.ts";
// `WriteFate` states whether a failed write may still have been applied.
export { ClusterError, type ClusterErrorCode, type WriteFate } from "../../cluster/errors.ts";
export {
  type ConflictMode,
  createKeyspace,
  type Keyspace,
  type KeyspaceSettings,
} from "../../cluster/keyspace.ts";
export type { Liveness } from "../../cluster/membership/events.ts";
export { ClusterNode } from "../../cluster/node.ts";
// `NodeParts`, like `AutoscaleParts`, holds a constructor's options and dependencies.
export type { NodeParts, NodeStats } from "../../cluster/node-parts.ts";
export type {
  AutoscaleSettings,
  Provider,
  // The data centre and racks that the autoscaler requests for new nodes.
  Wish,
} from "../../cluster/ownership/autoscale-settings.ts";
export type { AutoscaleParts } from "../../cluster/ownership/autoscaler.ts";
export type { ChangePreview, ChangeRequest } from "../../cluster/ownership/change-plan.ts";
export type { Ownership, RingChange } from "../../cluster/ownership/ownership.ts";
export type { AwaitedMember, ChangeStatus } from "../../cluster/ownership/ring-changes.ts";
// `Steward` carries out ring changes, such as adding and removing nodes.
export { Steward } from "../../cluster/ownership/steward.ts";
export type { Consistency, Level } from "../../cluster/replication/consistency.ts";
export { fixedPartitions } from "../../cluster/ring/fixed-partitions.ts";
export type { PlacementRules, ReplicationRule, RingNode } from "../../cluster/ring/nodes.ts";
export {
  type Move,
  plan,
  type RingPlan as Plan,
} from "../../cluster/ring/plan.ts";
export { positionOf } from "../../cluster/ring/position.ts";
export {
  type PreferenceList,
  PreferenceLists,
} from "../../cluster/ring/preference-list.ts";
export { randomTokens } from "../../cluster/ring/random-tokens.ts";
export type { Ring } from "../../cluster/ring/ring.ts";
export type { RingStrategy } from "../../cluster/ring/strategy.ts";
export type {
  NodeClock,
  NodeId,
  NodeNetwork,
  NodeProbes,
  NodeTimers,
  RandomStream,
  Runtime,
} from "../../cluster/runtime.ts";
export type { Identity } from "../../cluster/transport/grpc/access.ts";
export type { Connection } from "../../cluster/transport/grpc/connect.ts";
// `Turns` schedules callbacks in the current or the next event-loop tick.
export { LocalNetwork, type Turns } from "../../cluster/transport/local.ts";
export type { Context } from "../../cluster/versioning/codec.ts";
export type { VectorClock, Version } from "../../cluster/versioning/dvv-set.ts";
export type { PolicyName } from "../../cluster/versioning/policy.ts";
export type { AnsweredBy, ManyEntry, ReadMode } from "../../cluster/wire/message.ts";
export { type ConnectClusterOptions, connectCluster } from "./cluster/connect-cluster.ts";
