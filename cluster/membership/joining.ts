// Admission to the cluster. A new process sends join requests to the seeds until one admits it. The
// seed compares the cluster name, the clock and the failure detector, and checks whether another
// process has the same node name. Both sides report a refusal, with its reason and a fix.
//
// If another process already has the name:
//  1. The seed pings the member with that name. The ack identifies the responding process.
//  2. If the known process responds, the joining process is refused. If the joining process
//     responds, or the ping times out, the node has simply restarted, and is admitted.
//
// Two processes with the same name may still be admitted on the two sides of a network partition.
// They later detect each other's alive messages (`DuplicateDetector`), and the process that started
// later stops.

import type { NodeId } from "../runtime.ts";
import type { Beliefs } from "./beliefs.ts";
import type { MemberContext } from "./member-context.ts";
import {
  type Datagram,
  type Detector,
  encodeAlive,
  encodePart,
  type PartByKind,
} from "./member-messages.ts";
import type { PushPull } from "./push-pull.ts";

type Reason = PartByKind<"refused">["reason"];

/** The number of seeds contacted per attempt. */
const SEEDS_PER_ATTEMPT = 3;
/** The shortest time between two refusals of the same foreign node. */
const FOREIGN_REFUSAL_INTERVAL_MS = 10_000;
const FOREIGN_NODES_MAX = 1000;

interface JoiningParts {
  readonly context: MemberContext;
  readonly beliefs: Beliefs;
  readonly pushPull: PushPull;
  readonly cluster: string;
  readonly seeds: readonly NodeId[];
  readonly detector: Detector;
  /** Called when this process must stop, because another process has its name. */
  readonly onBanned: () => void;
}

/** A pending check whether the process that has a name is still alive. */
interface Challenge {
  readonly node: NodeId;
  /**
   * The boot id (a unique id of a process) of the process that holds the name; `boot` is that of
   * the joining process.
   */
  readonly known: number;
  readonly boot: number;
  readonly admit: () => void;
  readonly cancelTimeout: () => void;
}

export class Joining {
  readonly #parts: JoiningParts;
  readonly #duplicates = new DuplicateDetector();
  readonly #challenges = new Map<number, Challenge>();
  readonly #lastRefusalMsByNode = new Map<NodeId, number>();
  #isJoined = false;
  /** The member count in the last welcome; reset to 0 once this node sees that many members up. */
  #expectedMembers = 0;
  #nextSeed = 0;
  #attempts = 0;
  #cancelRetry: (() => void) | undefined;

  constructor(parts: JoiningParts) {
    this.#parts = parts;
  }

  start(): void {
    if (this.#listOtherSeeds().length === 0) this.#markJoined(this.#parts.context.self);
    this.#sendJoinRequests();
  }

  stop(): void {
    this.#cancelRetry?.();
    for (const { cancelTimeout } of this.#challenges.values()) cancelTimeout();
    this.#challenges.clear();
  }

  /** Whether a member has admitted this node. */
  get isJoined(): boolean {
    return this.#isJoined;
  }

  /** Handles a join request. `admit` is called if it is accepted, either now or later. */
  handleJoin(from: NodeId, boot: number, part: PartByKind<"join">, admit: () => void): void {
    const { context, detector, cluster } = this.#parts;
    const acceptsForeign = context.runtime.probes.isPlanted("foreign-taken");
    if (part.cluster !== cluster && !acceptsForeign)
      this.#refuse(from, boot, "cluster", part.cluster);
    else if (!this.#isClockSkewAllowed(part.wallMs)) this.#refuse(from, boot, "clock", part.wallMs);
    else if (part.detector !== detector) this.#refuse(from, boot, "detector");
    else {
      const existing = context.list.get(from);
      const isTaken = existing !== undefined && !existing.isGone && existing.boot !== boot;
      if (isTaken) this.#challenge(from, existing.boot, boot, admit);
      else this.#admit(from, admit);
    }
  }

  /** Handles an ack. Returns false if it does not answer a ping sent by this class. */
  handleAck(number: number, boot: number): boolean {
    const challenge = this.#challenges.get(number);
    if (challenge === undefined) return false;
    this.#challenges.delete(number);
    challenge.cancelTimeout();
    if (boot === challenge.known) this.#refuse(challenge.node, challenge.boot, "duplicate");
    else this.#admit(challenge.node, challenge.admit);
    return true;
  }

  /** Handles a welcome. Returns false if the sender's clock is too far from this node's clock. */
  handleWelcome(from: NodeId, { wallMs, members }: PartByKind<"welcome">): boolean {
    if (!this.#isClockSkewAllowed(wallMs)) {
      this.#reportRefusal(this.#parts.context.self, from, "clock", wallMs);
      return false;
    }
    this.#expectedMembers = members;
    this.#markJoined(from);
    return true;
  }

  handleRefused(from: NodeId, { boot, reason, cluster, wallMs }: PartByKind<"refused">): void {
    const { context, onBanned } = this.#parts;
    if (boot !== context.boot) return;
    this.#reportRefusal(context.self, from, reason, reason === "cluster" ? cluster : wallMs);
    if (reason === "duplicate") onBanned();
  }

  /** Handles a datagram from another cluster: processes a refusal, and refuses anything else. */
  handleForeign(from: NodeId, { boot, parts }: Datagram): void {
    for (const part of parts) {
      if (part.kind !== "refused") continue;
      this.handleRefused(from, part);
      return;
    }
    const nowMs = this.#parts.context.runtime.clock.nowMs();
    if (
      nowMs - (this.#lastRefusalMsByNode.get(from) ?? Number.NEGATIVE_INFINITY) <
      FOREIGN_REFUSAL_INTERVAL_MS
    )
      return;
    if (this.#lastRefusalMsByNode.size >= FOREIGN_NODES_MAX) this.#lastRefusalMsByNode.clear();
    this.#lastRefusalMsByNode.set(from, nowMs);
    const join = parts.find((part) => part.kind === "join");
    this.#refuse(from, boot, "cluster", join?.cluster);
  }

  /** Handles an alive message from another process that has this node's name. */
  handleDuplicateName(boot: number): void {
    const { context, onBanned } = this.#parts;
    if (!this.#duplicates.recordClaim(boot)) return;
    // The "rival" in this label is another live process with this node's name.
    context.runtime.probes.mark("membership met a rival");
    this.#reportRefusal(context.self, context.self, "duplicate");
    if (context.boot > boot) onBanned();
  }

  #sendJoinRequests(): void {
    const { context, cluster, detector, beliefs } = this.#parts;
    const { settings, timers, outbox, list } = context;
    // Reaching the expected count once is enough, since members may die later.
    if (this.#countMembersUp() >= this.#expectedMembers) this.#expectedMembers = 0;
    const isIncomplete = !this.#isJoined || this.#expectedMembers > 0;
    // Contact all seeds while the member list is incomplete, and afterwards only unknown seeds.
    const seeds = this.#listOtherSeeds().filter((it) => isIncomplete || list.get(it) === undefined);
    const wallMs = this.#wallMs();
    const part = encodePart({ kind: "join", cluster, wallMs, detector });
    for (let i = 0; i < Math.min(SEEDS_PER_ATTEMPT, seeds.length); i++) {
      outbox.sendWithRumours(
        seeds[this.#nextSeed++ % seeds.length]!,
        part,
        encodeAlive(beliefs.self),
      );
    }
    // Back off exponentially, but never stop: an unknown seed may start at any time.
    const doublings = isIncomplete ? this.#attempts++ : Number.POSITIVE_INFINITY;
    const backOffMs = settings.probeIntervalMs * 2 ** doublings;
    const delayMs = Math.min(backOffMs, settings.reconnectIntervalMs);
    this.#cancelRetry = timers.after(delayMs, () => this.#sendJoinRequests());
  }

  #listOtherSeeds(): NodeId[] {
    return this.#parts.seeds.filter((it) => it !== this.#parts.context.self);
  }

  #markJoined(by: NodeId): void {
    if (this.#isJoined) return;
    this.#isJoined = true;
    const { self, onEvent, runtime } = this.#parts.context;
    onEvent({ kind: "joined", atMs: runtime.clock.nowMs(), node: self, by });
  }

  #challenge(node: NodeId, existing: number, boot: number, admit: () => void): void {
    for (const it of this.#challenges.values()) if (it.boot === boot) return;
    const { nextNumber, timers, settings, outbox } = this.#parts.context;
    const number = nextNumber();
    const cancelTimeout = timers.after(settings.probeTimeoutMs, () => {
      this.#challenges.delete(number);
      this.#admit(node, admit);
    });
    this.#challenges.set(number, { node, known: existing, boot, admit, cancelTimeout });
    outbox.sendWithRumours(node, encodePart({ kind: "ping", number }));
  }

  #admit(node: NodeId, admit: () => void): void {
    admit();
    const wallMs = this.#wallMs();
    const members = this.#countMembersUp();
    this.#parts.pushPull.welcome(node, encodePart({ kind: "welcome", wallMs, members }));
  }

  #countMembersUp(): number {
    let count = 0;
    for (const member of this.#parts.context.list.all()) if (member.isUp) count++;
    return count;
  }

  #refuse(node: NodeId, boot: number, reason: Reason, remoteValue?: string | number): void {
    const { context, cluster } = this.#parts;
    this.#reportRefusal(node, context.self, reason, remoteValue);
    const wallMs = this.#wallMs();
    const part = encodePart({ kind: "refused", boot, reason, cluster, wallMs });
    context.outbox.sendToNonMember(node, part);
  }

  #isClockSkewAllowed(wallMs: number): boolean {
    const { settings } = this.#parts.context;
    return Math.abs(wallMs - this.#wallMs()) <= settings.clockApartMaxMs;
  }

  #wallMs(): number {
    return Math.max(0, Math.floor(this.#parts.context.runtime.clock.wallMs()));
  }

  /** Emits a refusal event. `remoteValue` is the other side's value of the setting that differs. */
  #reportRefusal(node: NodeId, by: NodeId, reason: Reason, remoteValue?: string | number): void {
    const { onEvent, runtime } = this.#parts.context;
    const message = `${node} was refused by ${by}: ${this.#explainRefusal(reason, remoteValue)}`;
    onEvent({ kind: "refused", atMs: runtime.clock.nowMs(), node, by, reason, message });
  }

  #explainRefusal(reason: Reason, remoteValue: string | number | undefined): string {
    const { context, cluster } = this.#parts;
    switch (reason) {
      case "cluster": {
        const other = remoteValue === undefined ? "another cluster" : `cluster "${remoteValue}"`;
        const advice =
          "use the same cluster name on both nodes, or remove the other node from the seeds";
        return (
          `this node belongs to cluster "${cluster}", but the other ` +
          `node belongs to ${other}; ${advice}`
        );
      }
      case "clock": {
        const aheadMs = Number(remoteValue) - this.#wallMs();
        const direction = aheadMs > 0 ? "ahead of" : "behind";
        const { clockApartMaxMs } = context.settings;
        return (
          `the other node's clock is ${Math.abs(aheadMs)} ms ${direction} this node's clock, and ` +
          `the limit is ${clockApartMaxMs} ms; correct the clock that is wrong`
        );
      }
      case "detector":
        return (
          "one node uses the swim failure detector and the other uses phi; use the same " +
          "detector on all nodes"
        );
      case "duplicate":
        return "another process is already using this node name; use a unique name for each node";
    }
  }
}

// Detects another live process that uses this node's name. Leftover messages from an earlier
// process of this node are overridden once or twice and never return. A process that repeatedly
// exceeds our latest incarnation must be alive.

/** A process that exceeds our incarnation this many times must be alive. */
const LIVE_PROCESS_CLAIMS_MIN = 3;
/** The table of claims is cleared at this size. */
const TRACKED_PROCESSES_MAX = 64;

class DuplicateDetector {
  readonly #claims = new Map<number, number>();

  /** Counts an alive message from process `boot`. Returns true if that process must be alive. */
  recordClaim(boot: number): boolean {
    const claims = (this.#claims.get(boot) ?? 0) + 1;
    if (this.#claims.size >= TRACKED_PROCESSES_MAX) this.#claims.clear();
    this.#claims.set(boot, claims);
    return claims >= LIVE_PROCESS_CLAIMS_MIN;
  }
}
