// Dispatches the messages that a node receives.

import { ClusterError } from "./errors.ts";
import { CLOCK_QUESTION, type ClockWatch } from "./membership/clock-watch.ts";
import type { Presence } from "./membership/presence.ts";
import type { Autoscaler } from "./ownership/autoscaler.ts";
import { PLAN_KEYSPACE } from "./ownership/plan-register.ts";
import type { Planning } from "./ownership/planning.ts";
import type { Pacer } from "./repair/pacer.ts";
import { ClientResponder } from "./replication/coordinator.ts";
import type { RequestTable } from "./replication/request-table.ts";
import type { RollbackWatch } from "./rollback/rollback-watch.ts";
import type { NodeId, NodeProbes } from "./runtime.ts";
import type { Receivers } from "./serving.ts";
import { PROBE_ATTEMPT } from "./transport/peer-monitor.ts";
import { VersioningError } from "./versioning/errors.ts";
import { decodeMessage } from "./wire/codec.ts";
import { type ClientMessage, Kind, type Message } from "./wire/message.ts";

const STARTING_MESSAGE = "the node is still starting; retry shortly, or use another node";

interface MessageRouterParts {
  readonly probes: NodeProbes;
  readonly pacer: Pacer;
  readonly requests: RequestTable;
  readonly planning: Planning;
  /** Undefined if liveness is supplied by the caller instead of by membership. */
  readonly presence: Presence | undefined;
  readonly clocks: ClockWatch | undefined;
  /** Returns undefined if the node does not consult its peers. */
  readonly getRollbacks: () => RollbackWatch | undefined;
  readonly send: (to: NodeId, message: Message) => void;
}

/** The components that receive messages once the node is open. */
interface OpenComponents extends Receivers {
  /** Undefined if operators add and remove nodes manually. */
  readonly autoscaler: Autoscaler | undefined;
}

/**
 * Receives the node's datagrams and dispatches each message to the component that handles it.
 *
 * Invariants:
 *  I1. A malformed datagram changes nothing.
 *  I2. Until all components are open, only messages about the ring and its members are handled.
 *      Clients get an error that the node is starting, so that they can try another node at once.
 */
export class MessageRouter {
  opened: OpenComponents | undefined;
  readonly #parts: MessageRouterParts;
  #malformed = 0;
  #remoteClientRequestCount = 0;
  #replicaRequestCount = 0;

  constructor(parts: MessageRouterParts) {
    this.#parts = parts;
  }

  open(opened: OpenComponents): void {
    this.opened = opened;
  }

  /** Refuses all client requests from now on, because the node is stopping. */
  refuseClients(): void {
    this.opened?.coordinator.close();
  }

  /** The number of malformed datagrams. */
  get malformed(): number {
    return this.#malformed;
  }

  /** Includes the requests from within the process. */
  get clientRequestCount(): number {
    return this.#remoteClientRequestCount + (this.opened?.coordinator.localRequestCount ?? 0);
  }

  /** The number of client requests, and of replica requests from other nodes. */
  get requestCount(): number {
    return this.clientRequestCount + this.#replicaRequestCount;
  }

  /** Tells a client to try another node (I2). */
  refuseWhileStarting(
    client: Parameters<ClientResponder["fail"]>[0],
    message: ClientMessage,
  ): void {
    const error = new ClusterError("CLUSTER_CLOSED", STARTING_MESSAGE);
    new ClientResponder(this.#parts).fail(client, message, error);
  }

  receive(from: NodeId, datagram: Uint8Array, waitedMs?: number): void {
    try {
      const message = decodeMessage(datagram);
      const opened = this.opened;
      const rollbacks = this.#parts.getRollbacks();
      if (!mayPass(rollbacks, from, message)) return;
      if (message.kind === Kind.stamp) rollbacks?.receive(from, message.keyspace, message.payload);
      else if (message.kind === Kind.clock) {
        this.#parts.clocks?.receive(from, message.payload, message.keyspace === CLOCK_QUESTION);
      } else if (opened === undefined) this.#dispatchWhileStarting(from, message);
      else this.#dispatch(from, message, opened, waitedMs);
    } catch (error) {
      const isMalformedMessage = error instanceof ClusterError && error.code === "CLUSTER_MESSAGE";
      // A malformed version state (VERSION_STATE) occurs only in a response. The request that is
      // waiting for that response times out.
      const isMalformedState = error instanceof VersioningError && error.code === "VERSION_STATE";
      if (!isMalformedMessage && !isMalformedState) throw error;
      // I1: no error is sent back, since nothing in a malformed datagram can be trusted, not even
      // the sender. The label below counts datagrams that cannot be decoded.
      this.#malformed++;
      this.#parts.probes.mark("a datagram was no message");
    }
  }

  #countReplicaRequest(waitedMs = 0): void {
    this.#replicaRequestCount++;
    this.#parts.pacer.recordRequest(waitedMs);
  }

  #dispatch(from: NodeId, message: Message, opened: OpenComponents, waitedMs?: number): void {
    // Hot path: each case reads only the fields that its kind of message needs.
    switch (message.kind) {
      case Kind.get:
      case Kind.put:
      case Kind.compareAndSet:
      case Kind.getMany:
      case Kind.scan:
        if (message.attempt !== PROBE_ATTEMPT) this.#remoteClientRequestCount++;
        this.#parts.pacer.recordRequest(waitedMs ?? 0);
        opened.coordinator.receive(from, message, waitedMs);
        return;
      case Kind.finishedWrites:
        opened.coordinator.recordFinished(message);
        return;
      case Kind.read:
        this.#countReplicaRequest(waitedMs);
        opened.replicas.read(from, message);
        return;
      case Kind.coordinate:
        this.#countReplicaRequest(waitedMs);
        opened.replicas.coordinate(from, message);
        return;
      case Kind.merge:
        this.#countReplicaRequest(waitedMs);
        opened.replicas.merge(from, message);
        return;
      case Kind.scanPart:
        this.#countReplicaRequest(waitedMs);
        opened.replicas.scanPart(from, message);
        return;
      case Kind.readAnswer:
      case Kind.coordinateAnswer:
      case Kind.mergeAnswer:
      case Kind.scanPartAnswer:
        this.#parts.requests.dispatchResponse(from, message);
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
        // A node receives these only in response to its probes.
        this.#parts.requests.peers.recordAnswer(from, message);
        return;
    }
  }

  /** Dispatches a message that arrives before all components are open (I2). */
  #dispatchWhileStarting(from: NodeId, message: Message): void {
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
        this.refuseWhileStarting(from, message);
    }
  }
}

/**
 * Returns whether the message may pass between this node and another. Versions and votes are held
 * back while the other node may know that their store has gone back in time. A response needs no
 * check, because its request has passed.
 */
export function mayPass(
  rollbacks: RollbackWatch | undefined,
  node: NodeId,
  message: Message,
): boolean {
  switch (message.kind) {
    case Kind.read:
    case Kind.coordinate:
    case Kind.merge:
    case Kind.scanPart:
    case Kind.consensus:
    case Kind.entropy:
      return rollbacks === undefined || rollbacks.admits(node, message.keyspace);
    default:
      return true;
  }
}
