// Tracks the members of the cluster, and which of them are up, using SWIM with Lifeguard, or
// heartbeats with a phi accrual detector. The components:
//
//   beliefs.ts      this node's view of each member, and which messages override it
//   prober.ts       detects failures by probes
//   heartbeats.ts   detects failures by phi accrual
//   gossip.ts       spreads updates
//   push-pull.ts    exchanges complete member lists
//   joining.ts      admits members
//
// Invariants:
//  I1. A malformed message changes nothing.
//  I2. A process that has not been admitted has no other members in its list and gets no rumours.
//  I3. Before `start` and after `stop`, messages are ignored and none are sent.
//
// Downside: members are not authenticated. A malicious member can have others declared dead, so
// every process that can reach the port must be trusted.

import assert from "node:assert";
import type { NodeId, Runtime } from "../runtime.ts";
import { NODE_NAME } from "../wire/bytes.ts";
import { Beliefs } from "./beliefs.ts";
import type { Liveness, MembershipEvent } from "./events.ts";
import { Heartbeats } from "./heartbeats.ts";
import { hashName, IncarnationFile } from "./incarnation-file.ts";
import { Joining } from "./joining.ts";
import type { MemberView } from "./member.ts";
import { createMemberContext, type MemberContext } from "./member-context.ts";
import {
  type Datagram,
  type Detector,
  decodeDatagram,
  encodeBelief,
  encodePart,
  META_BYTES_MAX,
  type Part,
} from "./member-messages.ts";
import { Prober } from "./prober.ts";
import { PushPull } from "./push-pull.ts";
import { type Profile, resolveMembershipSettings, type SwimSettings } from "./settings.ts";

export interface MembershipParts {
  readonly runtime: Pick<Runtime, "nodeId" | "clock" | "timers" | "random" | "files" | "probes">;
  /** The cluster's name: at most 64 letters, digits and "._-". Other clusters are refused. */
  readonly cluster: string;
  /** The folder of the incarnation file; created if it is missing. */
  readonly dir: string;
  /** The nodes to contact first; may include this node. */
  readonly seeds: readonly NodeId[];
  /** Timings for a kind of network. Default: "lan". */
  readonly profile?: Profile;
  /** How failures are detected, the same for all members. Default: "swim". */
  readonly detector?: Detector;
  /** Sends a datagram, which may be lost, duplicated or delayed. */
  send(to: NodeId, payload: Uint8Array): void;
  readonly onEvent: (event: MembershipEvent) => void;
  /** Called after this process has stopped because another process has its node name. */
  readonly onBanned?: () => void;
  /** The metadata of this node, at most 128 bytes. */
  readonly meta: () => Uint8Array;
  /** Called when a new member appears, and when the metadata of a member changes. */
  readonly onMeta: (node: NodeId, meta: Uint8Array) => void;
}

/**
 * The kinds of message parts that are handled before admission. All other kinds refer to members
 * that this node does not know yet.
 */
const KINDS_BEFORE_ADMISSION = new Set<Part["kind"]>([
  "ping",
  "ack",
  "welcome",
  "refused",
  "exchange",
]);
/** A leaving node waits at most this many probe intervals for its departure to spread. */
const LEAVE_INTERVALS = 5;

/** The components that exist between `start` and `stop`. */
interface RunningComponents {
  readonly context: MemberContext;
  readonly beliefs: Beliefs;
  readonly pushPull: PushPull;
  readonly joining: Joining;
  readonly prober: Prober;
  readonly heartbeats: Heartbeats | undefined;
}

export class Membership implements Liveness {
  readonly #parts: MembershipParts;
  readonly #settings: SwimSettings;
  readonly #detector: Detector;
  readonly #cluster: number;
  readonly #listeners: ((node: NodeId, isUp: boolean) => void)[] = [];
  #running: RunningComponents | undefined;
  #wasStarted = false;
  /** Ends the wait of a node that is leaving. */
  #endLeave: (() => void) | undefined;

  /** @throws ClusterError CLUSTER_SETTINGS */
  constructor(parts: MembershipParts) {
    assert(NODE_NAME.test(parts.cluster), "a cluster name must be letters, digits and ._-");
    this.#parts = parts;
    this.#settings = resolveMembershipSettings(parts.profile);
    this.#detector = parts.detector ?? "swim";
    this.#cluster = hashName(parts.cluster);
  }

  /**
   * Starts without waiting for other members; a `joined` event follows when a member has responded.
   * May be called once. Throws EngineError when the incarnation can be neither read nor written.
   */
  async start(): Promise<void> {
    assert(!this.#wasStarted, "membership has already been started");
    this.#wasStarted = true;
    const running = this.#open();
    this.#running = running;
    running.pushPull.start();
    running.joining.start();
    if (running.heartbeats === undefined) running.prober.start();
    else running.heartbeats.start();
  }

  /** Stops at once, like a crash. */
  stop(): void {
    const running = this.#running;
    this.#running = undefined;
    running?.joining.stop();
    running?.pushPull.stop();
    running?.prober.stop();
    running?.heartbeats?.stop();
    running?.beliefs.stop();
    running?.context.outbox.stop();
  }

  /** Gossips that this node is leaving, waits for that to spread if others are up, and stops. */
  leave(): Promise<void> {
    const running = this.#running;
    return new Promise((resolve) => {
      let cancel: (() => void) | undefined;
      const end = (): void => {
        cancel?.();
        this.#endLeave = undefined;
        this.stop();
        resolve();
      };
      if (running === undefined || isAlone(running)) {
        end();
        return;
      }
      const waitMs = LEAVE_INTERVALS * this.#settings.probeIntervalMs;
      cancel = this.#parts.runtime.timers.after(waitMs, end);
      this.#endLeave = end;
      running.beliefs.leave(end);
    });
  }

  /** True for this node while it is running, and for suspects until they time out. */
  isUp(node: NodeId): boolean {
    return this.#running?.context.list.get(node)?.isUp === true;
  }

  onChange(listener: (node: NodeId, isUp: boolean) => void): void {
    this.#listeners.push(listener);
  }

  /** Returns all known members, including this node; empty before `start` and after `stop`. */
  members(): readonly MemberView[] {
    return [...(this.#running?.context.list.all() ?? [])].map((member) => member.toView());
  }

  /** Gossips new metadata. */
  updateMeta(): void {
    this.#running?.beliefs.announce(this.#meta());
  }

  /** @throws ClusterError CLUSTER_MESSAGE for a malformed message, which changes nothing */
  receive(from: NodeId, payload: Uint8Array): void {
    const datagram = decodeDatagram(payload);
    const running = this.#running;
    if (running === undefined) return;
    const isForeign = datagram.cluster !== this.#cluster;
    if (isForeign && !this.#parts.runtime.probes.isPlanted("foreign-taken")) {
      running.joining.handleForeign(from, datagram);
      return;
    }
    const [first] = datagram.parts;
    if (first?.kind === "join") {
      const admit = (): void => this.#handleDatagram(running, from, datagram, true);
      running.joining.handleJoin(from, datagram.boot, first, admit);
      return;
    }
    this.#handleDatagram(running, from, datagram, running.joining.isJoined);
  }

  #handleDatagram(
    running: RunningComponents,
    from: NodeId,
    datagram: Datagram,
    isAdmitted: boolean,
  ): void {
    // True for the member list sent to a joining node, whose entries need not be gossiped.
    let isQuiet = false;
    for (const part of datagram.parts) {
      // The previous part may have stopped this process.
      if (this.#running !== running) return;
      if (!isAdmitted && !KINDS_BEFORE_ADMISSION.has(part.kind)) continue;
      switch (part.kind) {
        case "exchange":
          isQuiet = part.list === "welcome";
          if (part.list === "request") running.pushPull.respond(from);
          break;
        case "welcome":
          if (!running.joining.handleWelcome(from, part)) return;
          isAdmitted = true;
          break;
        case "state":
          running.beliefs.handleState(part, from, isQuiet);
          break;
        default:
          this.#handlePart(running, from, datagram, part);
      }
    }
  }

  #handlePart(running: RunningComponents, from: NodeId, datagram: Datagram, part: Part): void {
    const { beliefs, prober, joining, heartbeats, context } = running;
    switch (part.kind) {
      case "ping":
        this.#answerPing(running, from, datagram, part.number);
        break;
      case "pingRequest":
        prober.handlePingRequest(from, part.number, part.target);
        break;
      case "ack":
        if (!prober.handleAck(part.number)) joining.handleAck(part.number, datagram.boot);
        break;
      case "nack":
        prober.handleNack(part.number);
        break;
      case "alive":
        beliefs.handleAlive(part, from);
        break;
      case "suspect":
        beliefs.handleSuspect(part, from);
        break;
      case "dead":
        beliefs.handleDead(part, from);
        break;
      case "refused":
        joining.handleRefused(from, part);
        break;
      case "beats":
        heartbeats?.handleBeats(from, part);
        break;
      case "want": {
        const known = part.nodes.map((it) => context.list.get(it));
        const states = known.flatMap((it) => (it === undefined ? [] : [encodeBelief(it)]));
        if (states.length > 0) context.outbox.sendList(from, { first: [], others: [] }, states);
      }
    }
  }

  /** Acknowledges a ping, and requests the sender's state if its boot id or incarnation is new. */
  #answerPing(
    { context }: RunningComponents,
    from: NodeId,
    datagram: Datagram,
    number: number,
  ): void {
    const ack = encodePart({ kind: "ack", number });
    const known = context.list.get(from);
    const isOutdated = known?.boot !== datagram.boot || datagram.incarnation > known.incarnation;
    if (isOutdated)
      context.outbox.sendWithRumours(from, ack, encodePart({ kind: "want", nodes: [from] }));
    else context.outbox.sendWithRumours(from, ack);
  }

  #meta(): Uint8Array {
    const meta = this.#parts.meta();
    assert(meta.length <= META_BYTES_MAX, `node metadata must be at most ${META_BYTES_MAX} bytes`);
    return meta.slice();
  }

  #open(): RunningComponents {
    const { runtime, dir } = this.#parts;
    const { nodeId, files } = runtime;
    const file = new IncarnationFile({ files, dir, node: nodeId });
    const context = createMemberContext(this.#parts, this.#settings, this.#cluster);
    const onUp = (node: NodeId, isUp: boolean): void => this.#handleLivenessChange(node, isUp);
    const beliefs: Beliefs = new Beliefs({
      context,
      file,
      onUp,
      meta: this.#meta(),
      onMeta: this.#parts.onMeta,
      onIncarnation: (member) => heartbeats?.recordIncarnation(member),
      onReturn: (member) => pushPull.syncWithRevived(member),
      onDuplicateName: (boot) => joining.handleDuplicateName(boot),
    });
    const isPhi = this.#detector === "phi";
    const heartbeats = isPhi ? new Heartbeats(context, beliefs.self, onUp) : undefined;
    const pushPull = new PushPull(context, beliefs);
    const joining = new Joining({
      context,
      beliefs,
      pushPull,
      detector: this.#detector,
      cluster: this.#parts.cluster,
      seeds: this.#parts.seeds,
      onBanned: () => {
        this.stop();
        this.#parts.onBanned?.();
      },
    });
    const prober = new Prober(context, beliefs);
    return { context, beliefs, pushPull, joining, prober, heartbeats };
  }

  #handleLivenessChange(node: NodeId, isUp: boolean): void {
    for (const listener of this.#listeners) listener(node, isUp);
    const running = this.#running;
    if (!this.#endLeave || !running || isUp) return;
    // A member that is leaving too gets no more gossip, and may be waiting for this node. Notify it
    // directly that this node is leaving.
    running.context.outbox.sendWithRumours(node, encodeBelief(running.beliefs.self));
    // If that member was the last one up, there is nothing left to wait for.
    if (isAlone(running)) this.#endLeave?.();
  }
}

const isAlone = ({ context }: RunningComponents): boolean =>
  context.list.pickRandom(1, (it) => it.isUp).length === 0;
