// A node of the cluster. It consists of one component for each responsibility:
//
//   client requests            replication/coordinator.ts    any node accepts any request
//   reads and writes of keys   replication/replica-service.ts, replica.ts
//   conflict resolution        versioning/                   version vectors and actor epochs
//   consensus                  consensus/registers.ts        in linearizable keyspaces
//   failure detection          membership/presence.ts
//   ownership of keys          ownership/planning.ts, ring/, replication/topology.ts
//   replica maintenance        serving.ts: hints, transfers, anti-entropy
//   restored folders           rollback/, snapshot/
//   cluster size               ownership/autoscaler.ts
//   storage                    hosting.ts: one engine per keyspace, and one for hints
//
// serving.ts opens and closes the components that serve requests.
//
// Invariants:
//  I1. No request is served before all components are open, or after `stop`.

import assert from "node:assert";
import path from "node:path";
import type { NodeActivity } from "./activity.ts";
import type { ClusterError } from "./errors.ts";
import type { KeyCopy, KeyCopyRequest } from "./inspection/key-copy.ts";
import { CLOCK_QUESTION, ClockWatch } from "./membership/clock-watch.ts";
import type { Liveness } from "./membership/events.ts";
import { Presence } from "./membership/presence.ts";
import { MessageRouter, mayPass } from "./message-router.ts";
import {
  type CompleteNodeParts,
  completeNodeParts,
  type NodeEvent,
  type NodeParts,
  type NodeProblems,
  type NodeStats,
} from "./node-parts.ts";
import { Autoscaler } from "./ownership/autoscaler.ts";
import type { ChangePreview, ChangeRequest } from "./ownership/change-plan.ts";
import {
  chooseRegisterVoters,
  DEFAULT_CLUSTER_NAME,
  foundingOwnership,
  listChangeMembers,
  listRingNodes,
  type Ownership,
  type RingChange,
} from "./ownership/ownership.ts";
import { PLAN_KEYSPACE } from "./ownership/plan-register.ts";
import { Planning } from "./ownership/planning.ts";
import type { ChangeStatus } from "./ownership/ring-changes.ts";
import { Pacer } from "./repair/pacer.ts";
import { listKeyspacePeers, type RepairPeer } from "./repair/repair-peers.ts";
import type { ReplicaCheck, ReplicaCheckOptions } from "./repair/replica-check.ts";
import { ZERO_HINT_COUNTERS } from "./replication/backlog.ts";
import type { Coordinator } from "./replication/coordinator.ts";
import { type HintLimits, resolveHintLimits } from "./replication/hint-store.ts";
import { createNodeLimits, type NodeLimits, RequestTable } from "./replication/request-table.ts";
import { RollbackWatch } from "./rollback/rollback-watch.ts";
import type { NodeId, Runtime } from "./runtime.ts";
import { ScopedTimers } from "./scoped-timers.ts";
import { Serving } from "./serving.ts";
import { listSnapshots, type SnapshotRound } from "./snapshot/manifest.ts";
import { checkNotRestoring } from "./snapshot/restore-mark.ts";
import { Snapshots } from "./snapshot/snapshot.ts";
import { encodeMessage } from "./wire/codec.ts";
import { type ClientAnswer, type ClientMessage, Kind, type Message } from "./wire/message.ts";

/** The longest time that a stopping node waits for its open requests. */
const DRAIN_MAX_MS = 3000;

export class ClusterNode {
  readonly #runtime: Runtime;
  readonly #timers: ScopedTimers;
  readonly #pacer: Pacer;
  readonly #parts: CompleteNodeParts;
  readonly #requests: RequestTable;
  readonly #limits: NodeLimits;
  readonly #presence: Presence | undefined;
  /** This node's view of which nodes are up. */
  readonly liveness: Liveness;
  readonly snapshots: Snapshots;
  readonly #planning: Planning;
  #autoscaler: Autoscaler | undefined;
  readonly #hintLimits: HintLimits;
  readonly #router: MessageRouter;
  /** Rejects if the other nodes refuse this node as a member, which stops it. */
  readonly #rejection = Promise.withResolvers<never>();
  readonly #clocks: ClockWatch | undefined;
  #rollbacks: RollbackWatch | undefined;
  #serving: Serving | undefined;
  #ownership: Ownership | undefined;

  /** @throws ClusterError CLUSTER_SETTINGS */
  constructor(baseRuntime: Runtime, parts: NodeParts, limits = createNodeLimits(parts)) {
    this.#timers = new ScopedTimers(baseRuntime.timers);
    this.#pacer = new Pacer({ ...baseRuntime, timers: this.#timers });
    const runtime = (this.#runtime = { ...baseRuntime, timers: this.#timers, pacer: this.#pacer });
    this.#limits = limits;
    this.#parts = completeNodeParts(baseRuntime, parts);
    // The table stops its only timer itself.
    this.#requests = new RequestTable(baseRuntime, limits.memory);
    this.#hintLimits = resolveHintLimits(parts.hints);
    const { dir, watch, cluster = DEFAULT_CLUSTER_NAME, ring, seeds = [], keyspaces } = this.#parts;
    if (parts.liveness === undefined) this.#presence = this.#createPresence(cluster, seeds);
    this.liveness = parts.liveness ?? this.#presence!;
    this.#planning = new Planning({
      runtime,
      liveness: this.liveness,
      watch,
      cluster,
      seeds,
      keyspaces,
      // The ownership with which a new cluster is created.
      founding: ring && foundingOwnership(cluster, ring, chooseRegisterVoters(ring, [])),
      dir: path.join(dir, "plan"),
      openStore: (storeDir, options) => this.#serving!.hosting.openVotes(storeDir, options),
      send: (to, message) => this.#send(to, message),
      adopt: (ownership) => this.#adopt(ownership),
      releaseData: () => this.#serving?.discardStaleData() ?? false,
      // Explains why this node is not ready for the next step of a ring change.
      whyBusy: (ownership) => {
        if (this.#autoscaler?.isDismissed === true)
          return "it has been dismissed by the autoscaler, and will stop soon";
        if (this.#serving === undefined) return "it is still starting";
        const canVote = this.#planning.greetNextVoters(ownership);
        const voterReason = canVote ? undefined : "it has not reached all voters yet";
        return this.#serving.findBusyReason(ownership) ?? voterReason;
      },
      getHandoverBlocker: () => this.#serving?.hosting.getHandoverBlocker(),
      onRefused: (event) => this.#emit(event),
      onRejected: (error) => this.#stopAfterRejection(error),
    });
    this.#clocks = this.#createClockWatch();
    this.snapshots = new Snapshots({
      runtime,
      dir,
      getOwnership: () => this.ownership,
      listSources: () => this.#serving!.hosting.listSnapshotSources(),
    });
    this.#router = new MessageRouter({
      clocks: this.#clocks,
      getRollbacks: () => this.#rollbacks,
      probes: runtime.probes,
      pacer: this.#pacer,
      requests: this.#requests,
      planning: this.#planning,
      presence: this.#presence,
      send: (to, message) => this.#send(to, message),
    });
  }

  /**
   * Opens the stores and starts to serve. A new node is first admitted by the members. Throws
   * EngineError, or ClusterError: CLUSTER_REFUSED with the reason if the members refuse the node,
   * CLUSTER_TIMEOUT if no seed responds, CLUSTER_SETTINGS if the folder belongs to another node.
   *
   * The nodes of a new cluster serve reads only once they have agreed that there is no data to
   * copy. Unless `waitsForFounders` is false, the call waits a limited time for that.
   */
  async start({ waitsForFounders = true } = {}): Promise<void> {
    const rejection = this.#rejection.promise;
    await Promise.race([this.#begin(), rejection]);
    if (waitsForFounders) await Promise.race([this.#serving!.hosting.waitForFounding(), rejection]);
    this.#parts.watch(rejection);
  }

  async #begin(): Promise<void> {
    checkNotRestoring(this.#runtime.files, this.#parts.dir);
    this.#rollbacks = this.#createRollbackWatch();
    this.#runtime.network.onDatagram(this.#router.receive.bind(this.#router));
    // "joining" is a new node without a ring; "founding" is a new node with an initial ring.
    const startMode = await this.#planning.loadOwnership();
    // A node that is not in the ring receives no requests, so it can wait for admission first.
    if (startMode === "joining") await this.#presence?.join();
    const clockCheck = this.#clocks?.start();
    this.#autoscaler = this.#createAutoscaler();
    const serving = this.#createServing();
    this.#serving = serving;
    const receivers = await serving.open();
    if (clockCheck !== undefined) await clockCheck;
    this.#router.open({ ...receivers, autoscaler: this.#autoscaler });
    await serving.start();
    if (startMode !== "joining") await this.#presence?.start({ isNew: startMode === "founding" });
    await this.#planning.start();
    this.#autoscaler?.start();
  }

  /**
   * Announces that the node is leaving, waits for open requests to finish, and then closes all
   * stores. If closing fails, rejects with the first error after all stores are closed.
   */
  async stop(): Promise<void> {
    if (!this.#runtime.probes.isPlanted("stop-undrained")) await this.#drain();
    this.#runtime.network.onDatagram(() => {});
    this.#serving?.stop();
    this.#presence?.stop();
    this.#clocks?.stopWaiting();
    this.#autoscaler?.stop();
    this.#planning.stop();
    this.#requests.stop();
    try {
      await this.#rollbacks?.close();
      await this.#serving?.hosting.close();
    } finally {
      this.#pacer.stop();
      this.#timers.stop();
    }
  }

  /**
   * Refuses new client requests, announces the departure, and waits for open requests to finish.
   */
  async #drain(): Promise<void> {
    this.#router.refuseClients();
    await this.#presence?.leave();
    await this.#requests.waitUntilEmpty(DRAIN_MAX_MS);
  }

  /** Handles a request from within this process. `done` is called once, possibly synchronously. */
  ask(message: ClientMessage, done: (answer: ClientAnswer) => void): void {
    if (this.coordinator === undefined) this.#router.refuseWhileStarting(done, message);
    else this.coordinator.receive(done, message);
  }

  /** The component that handles client requests; undefined until the node is open. */
  get coordinator(): Pick<Coordinator, "receive" | "recordFinished"> | undefined {
    return this.#router.opened?.coordinator;
  }

  /** Starts anti-entropy with all other nodes soon, ahead of the regular schedule. */
  repair(): void {
    this.#serving?.hosting.repair(this.ownership.ring.nodes.map(({ id }) => id));
  }

  /**
   * Lists the replicas that `repair` compares or skips. It polls them, since the failure detector
   * is seconds late, and so takes a second if one does not respond.
   */
  async listRepairPeers(): Promise<RepairPeer[]> {
    const believedUp = listRingNodes(this.ownership).filter((id) => {
      return id !== this.#runtime.nodeId && this.liveness.isUp(id);
    });
    const up = await this.#planning.findResponding(believedUp);
    return this.keyspaceRepairs.flatMap((keyspace) => listKeyspacePeers(keyspace, up));
  }

  /** The repair state of each keyspace. Used by test checkers. */
  get keyspaceRepairs() {
    return this.#serving?.hosting.repairs?.keyspaces ?? [];
  }

  /** The node's data folder, as it was configured. */
  get dir(): string {
    return this.#parts.dir;
  }

  /** The epoch of the node's current ring. It is 0 only before the node has started. */
  get epoch(): number {
    return this.#ownership?.epoch ?? 0;
  }

  /** This node's view of which node owns which keys. */
  get ownership(): Ownership {
    assert(this.#ownership !== undefined, "the node has no ring before it has started");
    return this.#ownership;
  }

  /**
   * Begins a ring change, planned from the newest ring. Resolves once consensus has decided it.
   * @throws ClusterError CLUSTER_CHANGE if another change is in progress, or if keys cannot be
   *         moved; CLUSTER_TIMEOUT
   */
  beginChange(planChange: (ownership: Ownership) => RingChange): Promise<Ownership> {
    return this.#planning.begin(planChange);
  }

  /**
   * Adds, removes or replaces nodes, or changes their shares of the ring. Resolves once consensus
   * has decided the change; `changeStatus` reports its progress. A dry run decides nothing, and is
   * planned from this node's current ring.
   * @throws ClusterError CLUSTER_CHANGE if the request is invalid, another change is in progress,
   *         or replicas would be lost; CLUSTER_TIMEOUT, in which case the change may or may not be
   *         decided
   */
  async changeRing(request: ChangeRequest, { dryRun = false } = {}): Promise<ChangePreview> {
    const { changes } = this.#planning;
    return dryRun ? changes.preview(request) : changes.begin(request);
  }

  /** Queries all members for the change's progress. Takes a second if a member does not respond. */
  changeStatus(): Promise<ChangeStatus> {
    return this.#planning.changes.status();
  }

  /**
   * Declares these members permanently dead, so that the change no longer waits for them. This is
   * meant for the last step of a change, which cannot be abandoned. The members stay in the ring
   * until another change removes them.
   * @throws ClusterError CLUSTER_CHANGE if they still respond, or if acknowledged writes would be
   *         lost with them, unless forced; CLUSTER_TIMEOUT
   */
  declareGone(nodes: readonly NodeId[], { force = false } = {}): Promise<void> {
    return this.#planning.changes.declareGone(nodes, force);
  }

  /** Abandons the change in progress. @throws ClusterError CLUSTER_CHANGE, CLUSTER_TIMEOUT */
  abandonChange(): Promise<Ownership> {
    return this.#planning.abandon();
  }

  /**
   * Adopts this ownership, unless it is older than the current one. Open requests fail with
   * CLUSTER_EPOCH, since all replicas of a quorum must use the same ring. Their writes may still
   * have taken effect.
   */
  learn(ownership: Ownership): void {
    this.#planning.follower.learn(ownership);
  }

  stats(): NodeStats {
    return {
      requests: this.#router.requestCount,
      // The size of the data that this node owns.
      storedBytes: this.#serving?.hosting.repairs?.ownBytes ?? 0,
      openRequests: this.openRequests,
      shedRequests: this.#limits.clients.refused,
      hints: this.#serving?.hints ?? ZERO_HINT_COUNTERS,
      malformed: this.#router.malformed,
      lacking: this.lacking,
    };
  }

  /** The keyspaces whose data may be incomplete on this node. */
  get lacking(): readonly string[] {
    return this.#serving?.hosting.lacking ?? [];
  }

  /** The requests that wait for replicas, even if their clients already have a response. */
  get openRequests(): number {
    return this.#requests.size;
  }

  findProblems(): NodeProblems {
    const hosting = this.#serving?.hosting;
    return {
      writeFailure: hosting?.findWriteFailure() ?? "",
      wrongClocks: this.#clocks?.listWrong() ?? [],
      rolledBack: hosting?.rolledBack ?? [],
      lackingVotes: hosting?.lackingVotes ?? [],
      unrestored: this.#rollbacks?.listUnrestored() ?? [],
    };
  }

  listSnapshots(): string[] {
    return listSnapshots(this.#runtime.files, this.#parts.dir);
  }

  /** Writes a snapshot of all keyspaces. Throws EngineError and ClusterError. */
  snapshot(name: string, round?: SnapshotRound): Promise<void> {
    return this.snapshots.write(name, round);
  }

  /** Returns the counters of background work, or undefined until the stores are open. */
  getActivity(): NodeActivity | undefined {
    return this.#serving?.getActivity(this.#router.clientRequestCount);
  }

  /**
   * Finds out whether this node has all the versions that the other replicas have, and repairs
   * nothing. @throws ClusterError CLUSTER_SETTINGS if the keyspace has no anti-entropy
   */
  checkReplicas(options: ReplicaCheckOptions): Promise<ReplicaCheck> {
    return this.#serving!.checkReplicas(options);
  }

  /** Returns this node's copy of a key. @throws ClusterError CLUSTER_KEYSPACE, CLUSTER_LIMIT */
  inspectKey(request: KeyCopyRequest): Promise<KeyCopy> {
    return this.#serving!.inspectKey(request);
  }

  /** Returns this node's versions of a key, or undefined if it has none. Used by test checkers. */
  async held(keyspace: string, key: Uint8Array, isDurable = false) {
    // There is no replica while its store is being replaced.
    const replica = this.#serving?.hosting.localKeyspaces.get(keyspace)?.replica;
    return isDurable ? replica?.readDurable(key) : replica?.read(key);
  }

  #adopt(ownership: Ownership): void {
    if (ownership.epoch <= this.epoch) return;
    this.#ownership = ownership;
    const { epoch, step } = ownership;
    this.#emit({ kind: "plan", atMs: this.#runtime.clock.nowMs(), epoch, step });
    if (this.#serving === undefined) return;
    this.#serving.adopt(ownership);
    this.#rollbacks?.announce();
    this.#presence?.announceEpoch();
    this.#autoscaler?.adopt();
  }

  #emit(event: NodeEvent): void {
    this.#parts.onEvent?.(event);
  }

  /** Stops the node after the other nodes have refused it. It receives no more messages. */
  #stopAfterRejection(error: ClusterError): void {
    this.#runtime.network.onDatagram(() => {});
    this.#rejection.reject(error);
  }

  #createPresence(cluster: string, seeds: readonly NodeId[]): Presence {
    const { dir, membership } = this.#parts;
    const nodes = (): readonly NodeId[] => listRingNodes(this.ownership);
    const kind = Kind.membership;
    return new Presence({
      runtime: this.#runtime,
      cluster,
      dir: path.join(dir, "membership"),
      ...membership,
      seeds,
      nodes,
      epoch: () => this.epoch,
      send: (to, payload) => this.#send(to, { kind, keyspace: PLAN_KEYSPACE, payload }),
      onEvent: (event) => this.#emit(event),
      onEpoch: (node, epoch) => this.#planning.follower.heardOf(node, epoch),
      onRejected: (error) => this.#stopAfterRejection(error),
    });
  }

  /** Throws EngineError. */
  #createRollbackWatch(): RollbackWatch | undefined {
    const { dir, watch, keyspaces, consultsPeers = true } = this.#parts;
    if (!consultsPeers) return undefined;
    return new RollbackWatch({
      runtime: this.#runtime,
      dir,
      watch,
      keyspaces: keyspaces.map(({ name }) => name),
      hasRing: () => this.#ownership !== undefined,
      isMember: () => this.ownership.ring.nodes.some(({ id }) => id === this.#runtime.nodeId),
      listMembers: () => this.#listOtherMembers(),
      send: (to, keyspace, payload) => this.#send(to, { kind: Kind.stamp, keyspace, payload }),
    });
  }

  #createClockWatch(): ClockWatch | undefined {
    const { keyspaces, consultsPeers = true } = this.#parts;
    if (!consultsPeers || !keyspaces.some(({ conflicts }) => conflicts === "lww")) return undefined;
    return new ClockWatch({
      runtime: this.#runtime,
      listMembers: () => this.#listOtherMembers(),
      send: (to, payload, isQuestion) => {
        const keyspace = isQuestion ? CLOCK_QUESTION : PLAN_KEYSPACE;
        this.#send(to, { kind: Kind.clock, keyspace, payload });
      },
    });
  }

  #listOtherMembers(): NodeId[] {
    return listChangeMembers(this.ownership).filter((id) => id !== this.#runtime.nodeId);
  }

  /** Throws ClusterError and EngineError. */
  #createAutoscaler(): Autoscaler | undefined {
    const { autoscale, cluster = DEFAULT_CLUSTER_NAME, dir, keyspaces, watch } = this.#parts;
    if (autoscale === undefined) return undefined;
    const kind = Kind.scaling;
    return new Autoscaler({
      ...autoscale,
      node: this,
      runtime: this.#runtime,
      cluster,
      keyspaces,
      watch,
      dir: path.join(dir, "autoscale"),
      isUp: (node) => this.liveness.isUp(node),
      send: (to, payload) => this.#send(to, { kind, keyspace: PLAN_KEYSPACE, payload }),
      onEvent: (event) => this.#emit(event),
    });
  }

  #createServing(): Serving {
    return new Serving({
      runtime: this.#runtime,
      node: this.#parts,
      ownership: this.ownership,
      liveness: this.liveness,
      requests: this.#requests,
      hintLimits: this.#hintLimits,
      rollbacks: this.#rollbacks,
      clocks: this.#clocks,
      keepsRecords: () => this.snapshots.keepsRecords,
      limits: this.#limits,
      send: (to, message) => this.#send(to, message),
      onOtherEpoch: (node, epoch) => this.#planning.follower.onOtherEpoch(node, epoch),
      onEvent: (event) => this.#emit(event),
    });
  }

  #send(to: NodeId, message: Message): void {
    assert(to !== this.#runtime.nodeId, "a node must not send a message to itself");
    if (mayPass(this.#rollbacks, to, message))
      this.#runtime.network.send(to, encodeMessage(message));
  }
}
