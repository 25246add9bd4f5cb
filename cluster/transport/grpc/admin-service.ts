// The gRPC service `Admin`, with which operators and tools inspect and change the cluster.

import path from "node:path";
import type { ServerUnaryCall, sendUnaryData } from "@grpc/grpc-js";
import type { CpuTimes, NodeActivity } from "../../activity.ts";
import { CATCHING_UP_REASON } from "../../consensus/sweep.ts";
import type { KeyCopyRequest } from "../../inspection/key-copy.ts";
import type { ClusterNode } from "../../node.ts";
import type { NodeProblems } from "../../node-parts.ts";
import type { ChangeRequest } from "../../ownership/change-plan.ts";
import type { RepairPeer } from "../../repair/repair-peers.ts";
import type { ReplicaCheck, ReplicaCheckOptions } from "../../repair/replica-check.ts";
import { encodeRing } from "../../ring/encoding.ts";
import type { RingNode } from "../../ring/nodes.ts";
import type { NodeId, NodeTimers } from "../../runtime.ts";
import type { SnapshotPart } from "../../snapshot/parts.ts";
import type { NodeAddress } from "./definition.ts";
import { toGrpcStatus } from "./status.ts";

/** A check that does not wait stops counting after this time. */
const CHECK_MAX_MS = 10_000;

export interface AdminParts {
  readonly node: ClusterNode;
  readonly timers: NodeTimers;
  readonly nodeId: NodeId;
  readonly cluster: string;
  readonly addresses: () => readonly NodeAddress[];
  /** Returns whether this node is currently connected to the given node. */
  readonly reaches: (node: NodeId) => boolean;
  /** Returns the errors with which the keyspaces' engines failed their latest compactions. */
  readonly compactionFailures: () => readonly string[];
  readonly readCpuTimes?: (() => CpuTimes) | undefined;
  /** Starts a graceful shutdown of the process, and returns without waiting for it. */
  readonly drain: () => void;
}

/** A joining node. This and the following types mirror the messages of ringbench.proto. */
export interface JoiningNodeProto {
  readonly id: string;
  readonly dataCentre: string;
  readonly rack: string;
  readonly capacity: number;
}

export interface ChangeProto {
  readonly join: readonly JoiningNodeProto[];
  readonly leave: readonly string[];
  readonly replace: Readonly<Record<string, JoiningNodeProto>>;
  readonly weights: Readonly<Record<string, number>>;
  /** Nodes that are permanently down, and that the change does not wait for. */
  readonly gone: readonly string[];
  readonly force: boolean;
  readonly dryRun: boolean;
  readonly abandon: boolean;
}

export interface ChangeResponse {
  /** The fraction of the ring that changes owner; `ideal` is the smallest possible fraction. */
  readonly moved: number;
  readonly ideal: number;
  readonly warnings: readonly string[];
}

interface DeclareGoneProto {
  readonly nodes: readonly string[];
  readonly force: boolean;
}

interface SnapshotProto {
  readonly name: string;
  readonly round: number;
  readonly nodes: readonly string[];
}

export interface StartedRepair {
  /** The called node. */
  readonly node: string;
  readonly peers: readonly RepairPeer[];
}

interface MemberProto extends JoiningNodeProto {
  readonly address: string;
  readonly isUp: boolean;
}

export interface StatusResponse extends NodeProblems {
  readonly snapshots: readonly string[];
  readonly snapshotParts: readonly SnapshotPart[];
  readonly cluster: string;
  readonly node: string;
  readonly epoch: number;
  /** The step of the current ring change: `transfer` or `switch`; `stable` if there is none. */
  readonly step: string;
  readonly members: readonly MemberProto[];
  /** The nodes that the current ring change adds. They are members once it has ended. */
  readonly joining: readonly MemberProto[];
  /** The nodes that the current ring change is waiting for, each with the reason. */
  readonly waitsFor: readonly string[];
  readonly openRequests: number;
  readonly pendingHints: number;
  readonly storedBytes: number;
  /** The keyspaces whose data this node is still missing. */
  readonly lacking: readonly string[];
  /** The nodes of the ring to which this node has no connection. */
  readonly unreached: readonly string[];
  readonly compactionFailures: readonly string[];
  /** It is null if the node is not serving. */
  readonly activity: NodeActivity | null;
  /** It is null if the node does not measure its CPU time. */
  readonly cpu: CpuTimes | null;
}

export type ReplicaCheckProto = Omit<ReplicaCheckOptions, "signal">;

export function createAdminHandlers(parts: AdminParts) {
  const { node, drain } = parts;
  return {
    status: unary(() => getNodeStatus(parts)),
    ring: unary(async () => ({
      ring: encodeRing(node.ownership.ring),
      voters: node.ownership.voters,
    })),
    change: unary((request: ChangeProto) => change(node, request)),
    declareGone: unary(async ({ nodes, force }: DeclareGoneProto) => {
      await node.declareGone(nodes, { force });
      return {};
    }),
    repair: unary(async (): Promise<StartedRepair> => {
      const peers = await node.listRepairPeers();
      node.repair();
      return { node: parts.nodeId, peers };
    }),
    checkReplicas: unary((request: ReplicaCheckProto, call) => checkReplicas(parts, request, call)),
    inspectKey: unary((request: KeyCopyRequest) => node.inspectKey(request)),
    locate: unary(async () => ({ dir: path.resolve(node.dir) })),
    prepareSnapshot: unary(async ({ name, round }: SnapshotProto) => {
      node.snapshots.prepare(name, round);
      return {};
    }),
    snapshot: unary(async ({ name, round: id, nodes }: SnapshotProto) => {
      await node.snapshot(name, id === 0 ? undefined : { id, nodes });
      return {};
    }),
    drain: unary(async () => {
      drain();
      return {};
    }),
  };
}

type Cancellable = Pick<ServerUnaryCall<unknown, unknown>, "once">;

function unary<Request, Response>(run: (request: Request, call: Cancellable) => Promise<Response>) {
  return (call: ServerUnaryCall<Request, Response>, done: sendUnaryData<Response>): void => {
    run(call.request, call).then(
      (response) => done(null, response),
      (error: unknown) => done(toGrpcStatus(error)),
    );
  };
}

async function checkReplicas(
  { node, timers }: AdminParts,
  request: ReplicaCheckProto,
  call: Cancellable,
): Promise<ReplicaCheck> {
  const controller = new AbortController();
  const abort = (): void => controller.abort();
  call.once("cancelled", abort);
  const cancelLimit = request.waits ? undefined : timers.after(CHECK_MAX_MS, abort);
  try {
    return await node.checkReplicas({ ...request, signal: controller.signal });
  } finally {
    cancelLimit?.();
  }
}

export async function getNodeStatus(
  parts: Omit<AdminParts, "drain" | "timers">,
): Promise<StatusResponse> {
  const { node, nodeId, cluster, addresses, reaches } = parts;
  const { epoch, step, waitsFor } = await node.changeStatus();
  const byId = new Map(addresses().map(({ id, address }) => [id, address]));
  const { openRequests, hints, storedBytes, lacking } = node.stats();
  const { ring, change: ringChange } = node.ownership;
  const memberIds = ring.nodes.map(({ id }) => id);
  const otherNodes = memberIds.filter((id) => id !== nodeId);
  const joining = ringChange?.ring.nodes.filter(({ id }) => !memberIds.includes(id)) ?? [];
  const toMember = ({ id, dc, rack, capacity }: RingNode): MemberProto => {
    const isUp = id === nodeId || node.liveness.isUp(id);
    return { id, address: byId.get(id) ?? "", dataCentre: dc, rack, capacity, isUp };
  };
  return {
    cluster,
    node: nodeId,
    epoch,
    step,
    openRequests,
    storedBytes,
    lacking,
    members: ring.nodes.map(toMember),
    joining: joining.map(toMember),
    // `why` is silent, behind or busy; `says` is the remaining work that a busy node reports.
    waitsFor: waitsFor.map(({ node: awaited, why, says }) => {
      const work = says?.replace(CATCHING_UP_REASON, "it is still fetching keys that it votes on");
      return `${awaited} is ${why}${work === undefined ? "" : `: ${work}`}`;
    }),
    pendingHints: hints.pending,
    unreached: otherNodes.filter((id) => !reaches(id)),
    compactionFailures: parts.compactionFailures(),
    activity: node.getActivity() ?? null,
    cpu: parts.readCpuTimes?.() ?? null,
    ...node.findProblems(),
    snapshots: node.listSnapshots(),
    snapshotParts: node.snapshots.listParts(),
  };
}

async function change(node: ClusterNode, request: ChangeProto): Promise<ChangeResponse> {
  if (request.abandon) {
    await node.abandonChange();
    return { moved: 0, ideal: 0, warnings: [] };
  }
  const preview = await node.changeRing(toChangeRequest(request), { dryRun: request.dryRun });
  const { movedShare, idealShare, losses } = preview;
  return { moved: movedShare, ideal: idealShare, warnings: losses };
}

function toChangeRequest(request: ChangeProto): ChangeRequest {
  const { join, leave, replace, weights, gone, force } = request;
  return {
    leave,
    weights,
    gone,
    force,
    join: join.map(({ id, dataCentre, rack, capacity }) => {
      return { id, dc: dataCentre, rack: rack || id, capacity: capacity || 1 };
    }),
    replace: Object.entries(replace).map(([old, by]) => {
      const { id, dataCentre, rack, capacity } = by;
      const overrides = {
        ...(dataCentre === "" ? {} : { dc: dataCentre }),
        ...(rack === "" ? {} : { rack }),
        ...(capacity === 0 ? {} : { capacity }),
      };
      return { old, by: { id, ...overrides } };
    }),
  };
}
