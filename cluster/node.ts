// A node of the cluster. It consists of parts, one for each responsibility:
//
//   requests of clients        replication/coordinator.ts    any node takes any request
//   reads and writes of keys   replication/replica-service.ts, replica.ts
//   conflicts                  versioning/                   versions under epochs of this replica
//   one order of writes        consensus/registers.ts        in linearizable keyspaces
//   who is up                  membership/presence.ts
//   who owns what              ownership/planning.ts, ring/, replication/topology.ts
//   copies where they belong   serving.ts: hints, transfers, comparisons
//   how many nodes there are   ownership/autoscaler.ts
//   storage                    hosting.ts: an engine for each keyspace; and one for hints
//
// serving.ts opens and closes what the node serves with.
//
// Invariants:
//  I1. Nothing is answered before everything is open, nor after `stop`.

import assert from "node:assert";
import path from "node:path";
import { ClusterError } from "./errors.ts";
import type { Liveness } from "./membership/events.ts";
import { Presence } from "./membership/presence.ts";
import type { NodeEvent, NodeParts, NodeStats } from "./node-parts.ts";
import { Autoscaler } from "./ownership/autoscaler.ts";
import type { ChangePreview, ChangeRequest } from "./ownership/change-plan.ts";
import {
  CLUSTER,
  foundingOwnership,
  nodesOf,
  type Ownership,
  type RingChange,
  votersFor,
} from "./ownership/ownership.ts";
import { PLAN_KEYSPACE } from "./ownership/plan-register.ts";
import { Planning } from "./ownership/planning.ts";
import type { ChangeStatus } from "./ownership/ring-changes.ts";
import { NO_HINTS } from "./replication/backlog.ts";
import { Answers } from "./replication/coordinator.ts";
import { type HintLimits, hintLimitsOf } from "./replication/hint-store.ts";
import { limitsOfNode, type NodeLimits, RequestTable } from "./replication/request-table.ts";
import type { NodeId, NodeProbes, NodeTimers, Runtime } from "./runtime.ts";
import { type Receivers, Serving } from "./serving.ts";
import { VersioningError } from "./versioning/errors.ts";
import { decodeMessage, encodeMessage } from "./wire/codec.ts";
import { type ClientAnswer, type ClientMessage, Kind, type Message } from "./wire/message.ts";

/** The longest time that a stopping node waits for its open requests. */
const DRAIN_MAX_MS = 3000;

export class ClusterNode {
  readonly #runtime: Runtime;
  readonly #timers: OwnTimers;
  readonly #parts: NodeParts;
  readonly #requests: RequestTable;
  readonly #limits: NodeLimits;
  readonly #presence: Presence | undefined;
  /** Tells which nodes are up, as this node believes. */
  readonly liveness: Liveness;
  readonly #planning: Planning;
  #autoscaler: Autoscaler | undefined;
  readonly #hintLimits: HintLimits;
  readonly #router: MessageRouter;
  /** Rejects when the others refuse this node as a member, which ends it. */
  readonly #barred = Promise.withResolvers<never>();
  #serving: Serving | undefined;
  #ownership: Ownership | undefined;

  /** @throws ClusterError CLUSTER_SETTINGS */
  constructor(given: Runtime, parts: NodeParts) {
    this.#timers = new OwnTimers(given.timers);
    const runtime = (this.#runtime = { ...given, timers: this.#timers });
    this.#parts = parts;
    this.#requests = new RequestTable(runtime);
    this.#limits = limitsOfNode(parts);
    this.#hintLimits = hintLimitsOf(parts.hints);
    const { dir, watch, cluster = CLUSTER, ring, seeds = [], keyspaces } = parts;
    if (parts.liveness === undefined) this.#presence = this.#newPresence(cluster, seeds);
    this.liveness = parts.liveness ?? this.#presence!;
    this.#planning = new Planning({
      runtime,
      liveness: this.liveness,
      watch,
      cluster,
      seeds,
      keyspaces,
      founding: ring && foundingOwnership(cluster, ring, votersFor(ring, [])),
      dir: path.join(dir, "plan"),
      openStore: (at, use) => this.#serving!.hosting.openVotes(at, use),
      send: (to, message) => this.#send(to, message),
      adopt: (ownership) => this.#adopt(ownership),
      letGo: () => this.#serving?.letGo() ?? false,
      whyBusy: (ownership) => {
        if (this.#autoscaler?.isDismissed === true) return "it has been dismissed, and ends soon";
        return this.#serving === undefined ? "it starts" : this.#serving.whyBusy(ownership);
      },
      whyFixed: () => this.#serving?.hosting.whyFixed(),
      onRefused: (event) => this.#tell(event),
      onBarred: (error) => this.#bar(error),
    });
    this.#router = new MessageRouter({
      probes: runtime.probes,
      requests: this.#requests,
      planning: this.#planning,
      presence: this.#presence,
      send: (to, message) => this.#send(to, message),
    });
  }

  /**
   * Opens the stores, and then serves. The members let a new node in before that. Throws
   * EngineError, and ClusterError: CLUSTER_REFUSED with the reason when they refuse it,
   * CLUSTER_TIMEOUT when no seed answers, CLUSTER_SETTINGS for a folder of another node.
   */
  async start(): Promise<void> {
    const barred = this.#barred.promise;
    await Promise.race([this.#begin(), barred]);
    this.#parts.watch(barred);
  }

  async #begin(): Promise<void> {
    this.#runtime.network.onDatagram(this.#router.receive.bind(this.#router));
    const beginning = await this.#planning.know();
    // Nobody sends requests to a node that is on no ring, so it can first wait for the others.
    if (beginning === "joining") await this.#presence?.join();
    this.#autoscaler = this.#newAutoscaler();
    const serving = this.#newServing();
    this.#serving = serving;
    this.#router.open({ ...(await serving.open()), autoscaler: this.#autoscaler });
    await serving.start();
    if (beginning !== "joining") await this.#presence?.start({ isNew: beginning === "founding" });
    await this.#planning.start();
    this.#autoscaler?.start();
  }

  /**
   * Lets open requests end, while the others learn that the node leaves, and then closes all
   * stores. Rejects with the first error, when all are closed.
   */
  async stop(): Promise<void> {
    if (!this.#runtime.probes.isPlanted("stop-undrained")) await this.#drain();
    this.#runtime.network.onDatagram(() => {});
    this.#serving?.stop();
    this.#presence?.stop();
    this.#autoscaler?.stop();
    this.#planning.stop();
    this.#requests.stop();
    try {
      await this.#serving?.hosting.close();
    } finally {
      this.#timers.stop();
    }
  }

  /** Refuses new clients, and waits until the others know and the open requests have ended. */
  async #drain(): Promise<void> {
    this.#router.refuseClients();
    await this.#presence?.leave();
    await this.#requests.settled(DRAIN_MAX_MS);
  }

  /** Takes a request from within this process. `done` is called once, perhaps before this ends. */
  ask(message: ClientMessage, done: (answer: ClientAnswer) => void): void {
    this.#router.ask(message, done);
  }

  /** Compares the stores with those of all other nodes soon, instead of in their turn. */
  repair(): void {
    for (const { id } of this.ownership.ring.nodes) this.#serving?.hosting.repairs?.hurry(id);
  }

  /** The epoch of the ring that the node knows. It is 0 only before the node has started. */
  get epoch(): number {
    return this.#ownership?.epoch ?? 0;
  }

  /** Which node owns which keys, as this node knows it. */
  get ownership(): Ownership {
    assert(this.#ownership !== undefined, "a node that has started knows the ring");
    return this.#ownership;
  }

  /**
   * Begins a change of the ring, planned from the newest one. Resolves when it is decided.
   * @throws ClusterError CLUSTER_CHANGE while another is under way, or when keys could not move;
   *   CLUSTER_TIMEOUT
   */
  beginChange(make: (ownership: Ownership) => RingChange): Promise<Ownership> {
    return this.#planning.begin(make);
  }

  /**
   * Lets nodes join or leave, replaces them, or changes their shares. Resolves when the change is
   * decided; `changeStatus` tells how far it is. A dry run decides nothing, and is planned from the
   * ring that this node knows.
   * @throws ClusterError CLUSTER_CHANGE for what cannot be, while another change is under way, and
   *   when copies would be lost; CLUSTER_TIMEOUT: it may be decided or not
   */
  async changeRing(request: ChangeRequest, { dryRun = false } = {}): Promise<ChangePreview> {
    const { changes } = this.#planning;
    return dryRun ? changes.preview(request) : changes.begin(request);
  }

  /** Asks all members how far the change is. This takes a second when one of them is silent. */
  changeStatus(): Promise<ChangeStatus> {
    return this.#planning.changes.status();
  }

  /**
   * Says that these members are dead for good, so that the change no longer waits for them. This is
   * for the last step of a change, which cannot be abandoned. They stay on the ring until another
   * change removes them.
   * @throws ClusterError CLUSTER_CHANGE when they answer, and when acknowledged writes go with
   *   them, unless forced; CLUSTER_TIMEOUT
   */
  declareGone(nodes: readonly NodeId[], { force = false } = {}): Promise<void> {
    return this.#planning.changes.declareGone(nodes, force);
  }

  /** Gives up the change that is under way. @throws ClusterError CLUSTER_CHANGE, CLUSTER_TIMEOUT */
  abandonChange(): Promise<Ownership> {
    return this.#planning.abandon();
  }

  /**
   * Adopts this ownership, unless it is older than the known one. Open requests end in
   * CLUSTER_EPOCH, since all replicas of a quorum must know the same ring. Their writes may have
   * been done all the same.
   */
  learn(ownership: Ownership): void {
    this.#planning.learn(ownership);
  }

  stats(): NodeStats {
    return {
      requests: this.#router.taken,
      storedBytes: this.#serving?.hosting.repairs?.ownBytes ?? 0,
      openRequests: this.#requests.size,
      shedRequests: this.#limits.clients.refused,
      hints: this.#serving?.hints ?? NO_HINTS,
      malformed: this.#router.malformed,
      lacking: this.#serving?.hosting.lacking ?? [],
    };
  }

  /** The versions that this node holds of a key; undefined for none. Judges of tests ask for it. */
  async held(keyspace: string, key: Uint8Array, isDurable = false) {
    // There is no replica while its store is being replaced.
    const replica = this.#serving?.hosting.localKeyspaces.get(keyspace)?.replica;
    return isDurable ? replica?.readDurable(key) : replica?.read(key);
  }

  #adopt(ownership: Ownership): void {
    if (ownership.epoch <= this.epoch) return;
    this.#ownership = ownership;
    const { epoch, step } = ownership;
    this.#tell({ kind: "plan", atMs: this.#runtime.clock.nowMs(), epoch, step });
    if (this.#serving === undefined) return;
    this.#serving.adopt(ownership);
    this.#presence?.tellEpoch();
    this.#autoscaler?.adopt();
  }

  #tell(event: NodeEvent): void {
    this.#parts.onEvent?.(event);
  }

  /** Ends the node, which the others refuse: it takes no more messages. */
  #bar(error: ClusterError): void {
    this.#runtime.network.onDatagram(() => {});
    this.#barred.reject(error);
  }

  #newPresence(cluster: string, seeds: readonly NodeId[]): Presence {
    const { dir, membership } = this.#parts;
    const nodes = (): readonly NodeId[] => nodesOf(this.ownership);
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
      onEvent: (event) => this.#tell(event),
      onEpoch: (node, epoch) => this.#planning.heardOf(node, epoch),
      onBarred: (error) => this.#bar(error),
    });
  }

  /** Throws ClusterError and EngineError. */
  #newAutoscaler(): Autoscaler | undefined {
    const { autoscale, cluster = CLUSTER, dir, keyspaces, watch } = this.#parts;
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
      onEvent: (event) => this.#tell(event),
    });
  }

  #newServing(): Serving {
    return new Serving({
      runtime: this.#runtime,
      node: this.#parts,
      ownership: this.ownership,
      liveness: this.liveness,
      requests: this.#requests,
      hintLimits: this.#hintLimits,
      limits: this.#limits,
      send: (to, message) => this.#send(to, message),
      onOtherEpoch: (node, epoch) => this.#planning.onOtherEpoch(node, epoch),
      onEvent: (event) => this.#tell(event),
    });
  }

  #send(to: NodeId, message: Message): void {
    assert(to !== this.#runtime.nodeId, "a node does not send to itself");
    this.#runtime.network.send(to, encodeMessage(message));
  }
}

const EARLY = "the node is starting, and serves in a moment: ask another one until then";

interface MessageRouterParts {
  readonly probes: NodeProbes;
  readonly requests: RequestTable;
  readonly planning: Planning;
  /** Undefined where something else tells which nodes are up. */
  readonly presence: Presence | undefined;
  readonly send: (to: NodeId, message: Message) => void;
}

/** The parts that take messages once everything is open. */
interface Opened extends Receivers {
  /** Undefined where people add and remove nodes. */
  readonly autoscaler: Autoscaler | undefined;
}

/**
 * Takes the datagrams that come to a node and hands each message to the part that it is for.
 * Requests from within the process go the same way (`ask`).
 *
 *  I1. Bytes that are no message change nothing.
 *  I2. Until everything is open, the node takes messages about the ring and about members only. It
 *      tells clients that it is starting, so that they ask another node at once.
 */
class MessageRouter {
  readonly #parts: MessageRouterParts;
  #opened: Opened | undefined;
  #malformed = 0;
  #taken = 0;

  constructor(parts: MessageRouterParts) {
    this.#parts = parts;
  }

  open(opened: Opened): void {
    this.#opened = opened;
  }

  /** Refuses all clients from now on, since the node stops. */
  refuseClients(): void {
    this.#opened?.coordinator.close();
  }

  /** The number of malformed datagrams. */
  get malformed(): number {
    return this.#malformed;
  }

  /** The number of requests of clients, and of other nodes for keys on this one. */
  get taken(): number {
    return this.#taken;
  }

  /** Takes a request from within this process. `done` gets the answer that a client would get. */
  ask(message: ClientMessage, done: (answer: ClientAnswer) => void): void {
    const opened = this.#opened;
    if (opened === undefined) {
      new Answers(this.#parts).fail(done, message, new ClusterError("CLUSTER_CLOSED", EARLY));
      return;
    }
    this.#taken++;
    opened.coordinator.receive(done, message);
  }

  receive(from: NodeId, datagram: Uint8Array, waitedMs?: number): void {
    try {
      const message = decodeMessage(datagram);
      const opened = this.#opened;
      if (opened === undefined) this.#sortEarly(from, message);
      else this.#sort(from, message, opened, waitedMs);
    } catch (error) {
      const isMessage = error instanceof ClusterError && error.code === "CLUSTER_MESSAGE";
      // Malformed versions come in answers only. The request that asked for them ends by its
      // deadline.
      const isState = error instanceof VersioningError && error.code === "VERSION_STATE";
      if (!isMessage && !isState) throw error;
      // I1: nobody is told, since nothing in such bytes can be trusted, not even the sender.
      this.#malformed++;
      this.#parts.probes.mark("a datagram was no message");
    }
  }

  #sort(from: NodeId, message: Message, opened: Opened, waitedMs?: number): void {
    // Hot: only the fields are read that this kind of message needs.
    switch (message.kind) {
      case Kind.get:
      case Kind.put:
      case Kind.compareAndSet:
      case Kind.getMany:
      case Kind.scan:
        this.#taken++;
        opened.coordinator.receive(from, message, waitedMs);
        return;
      case Kind.read:
        this.#taken++;
        opened.replicas.read(from, message);
        return;
      case Kind.coordinate:
        this.#taken++;
        opened.replicas.coordinate(from, message);
        return;
      case Kind.merge:
        this.#taken++;
        opened.replicas.merge(from, message);
        return;
      case Kind.scanPart:
        this.#taken++;
        opened.replicas.scanPart(from, message);
        return;
      case Kind.readAnswer:
      case Kind.coordinateAnswer:
      case Kind.mergeAnswer:
      case Kind.scanPartAnswer:
        this.#parts.requests.answer(from, message);
        return;
      case Kind.plan:
        this.#parts.planning.receive(from, message.payload);
        return;
      case Kind.consensus:
        if (message.keyspace !== PLAN_KEYSPACE) {
          opened.hosting.served.get(message.keyspace)?.registers?.receive(from, message.payload);
        } else this.#parts.planning.receiveVote(from, message.payload);
        return;
      case Kind.entropy:
        opened.hosting.repairs?.receive(from, message.keyspace, message.payload);
        return;
      case Kind.membership:
        this.#parts.presence?.receive(from, message.payload);
        return;
      case Kind.scaling:
        opened.autoscaler?.receive(from, message.payload);
        return;
      case Kind.answer:
      case Kind.manyAnswer:
        // A node is no client, and ignores answers for one.
        return;
    }
  }

  /** I2. */
  #sortEarly(from: NodeId, message: Message): void {
    const { planning, presence, probes } = this.#parts;
    switch (message.kind) {
      case Kind.plan:
        planning.receive(from, message.payload);
        return;
      case Kind.membership:
        presence?.receive(from, message.payload);
        return;
      case Kind.get:
      case Kind.put:
      case Kind.compareAndSet:
      case Kind.getMany:
      case Kind.scan:
        probes.mark("a client came before the node was open");
        new Answers(this.#parts).fail(from, message, new ClusterError("CLUSTER_CLOSED", EARLY));
    }
  }
}

/**
 * The timers of one node. They end with the node, while its process may go on.
 *
 *  I1. After `stop` no callback is called, and no timer is left.
 */
class OwnTimers implements NodeTimers {
  readonly #timers: NodeTimers;
  readonly #cancels = new Set<() => void>();
  #isStopped = false;

  constructor(timers: NodeTimers) {
    this.#timers = timers;
  }

  after(delayMs: number, callback: () => void): () => void {
    if (this.#isStopped) return () => {};
    const cancelTimer = this.#timers.after(delayMs, () => {
      this.#cancels.delete(cancel);
      callback();
    });
    const cancel = (): void => {
      if (this.#cancels.delete(cancel)) cancelTimer();
    };
    this.#cancels.add(cancel);
    return cancel;
  }

  stop(): void {
    this.#isStopped = true;
    for (const cancel of [...this.#cancels]) cancel();
  }
}
