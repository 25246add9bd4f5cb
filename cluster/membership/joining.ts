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
  type PartOf,
} from "./member-messages.ts";
import type { PushPull } from "./push-pull.ts";

type Reason = PartOf<"refused">["reason"];

/** The number of seeds contacted per attempt. */
const SEEDS_AT_A_TIME = 3;
/** The shortest time between two refusals of the same foreign node. */
const STRANGER_EVERY_MS = 10_000;
const STRANGERS_MAX = 1000;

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
  /** The boot id of the process that holds the name; `boot` is that of the joining process. */
  readonly known: number;
  readonly boot: number;
  readonly admit: () => void;
  readonly cancelTimeout: () => void;
}

export class Joining {
  readonly #parts: JoiningParts;
  readonly #rivals = new Rivals();
  readonly #challenges = new Map<number, Challenge>();
  readonly #strangers = new Map<NodeId, number>();
  #isJoined = false;
  /** The member count in the last welcome; reset to 0 once this node sees that many members up. */
  #members = 0;
  #nextSeed = 0;
  #asked = 0;
  #cancelAsking: (() => void) | undefined;

  constructor(parts: JoiningParts) {
    this.#parts = parts;
  }

  start(): void {
    if (this.#otherSeeds().length === 0) this.#joined(this.#parts.context.self);
    this.#ask();
  }

  stop(): void {
    this.#cancelAsking?.();
    for (const { cancelTimeout } of this.#challenges.values()) cancelTimeout();
    this.#challenges.clear();
  }

  /** Whether a member has admitted this node. */
  get isJoined(): boolean {
    return this.#isJoined;
  }

  /** Handles a join request. `admit` is called if it is accepted, either now or later. */
  takeJoin(from: NodeId, boot: number, part: PartOf<"join">, admit: () => void): void {
    const { context, detector, cluster } = this.#parts;
    const isTrusting = context.runtime.probes.isPlanted("foreign-taken");
    if (part.cluster !== cluster && !isTrusting) this.#refuse(from, boot, "cluster", part.cluster);
    else if (!this.#isInTime(part.wallMs)) this.#refuse(from, boot, "clock", part.wallMs);
    else if (part.detector !== detector) this.#refuse(from, boot, "detector");
    else {
      const known = context.list.get(from);
      const isTaken = known !== undefined && !known.isGone && known.boot !== boot;
      if (isTaken) this.#challenge(from, known.boot, boot, admit);
      else this.#admit(from, admit);
    }
  }

  /** Handles an ack. Returns false if it does not answer a ping sent by this class. */
  takeAck(number: number, boot: number): boolean {
    const challenge = this.#challenges.get(number);
    if (challenge === undefined) return false;
    this.#challenges.delete(number);
    challenge.cancelTimeout();
    if (boot === challenge.known) this.#refuse(challenge.node, challenge.boot, "duplicate");
    else this.#admit(challenge.node, challenge.admit);
    return true;
  }

  /** Handles a welcome. Returns false if the sender's clock is too far from this node's clock. */
  takeWelcome(from: NodeId, { wallMs, members }: PartOf<"welcome">): boolean {
    if (!this.#isInTime(wallMs)) {
      this.#tellRefusal(this.#parts.context.self, from, "clock", wallMs);
      return false;
    }
    this.#members = members;
    this.#joined(from);
    return true;
  }

  takeRefused(from: NodeId, { boot, reason, cluster, wallMs }: PartOf<"refused">): void {
    const { context, onBanned } = this.#parts;
    if (boot !== context.boot) return;
    this.#tellRefusal(context.self, from, reason, reason === "cluster" ? cluster : wallMs);
    if (reason === "duplicate") onBanned();
  }

  /** Handles a datagram from another cluster: processes a refusal, and refuses anything else. */
  takeForeign(from: NodeId, { boot, parts }: Datagram): void {
    for (const part of parts) {
      if (part.kind !== "refused") continue;
      this.takeRefused(from, part);
      return;
    }
    const nowMs = this.#parts.context.runtime.clock.nowMs();
    if (nowMs - (this.#strangers.get(from) ?? Number.NEGATIVE_INFINITY) < STRANGER_EVERY_MS) return;
    if (this.#strangers.size >= STRANGERS_MAX) this.#strangers.clear();
    this.#strangers.set(from, nowMs);
    const join = parts.find((part) => part.kind === "join");
    this.#refuse(from, boot, "cluster", join?.cluster);
  }

  /** Handles an alive message from another process that has this node's name. */
  takeRival(boot: number): void {
    const { context, onBanned } = this.#parts;
    if (!this.#rivals.claim(boot)) return;
    context.runtime.probes.mark("membership met a rival");
    this.#tellRefusal(context.self, context.self, "duplicate");
    if (context.boot > boot) onBanned();
  }

  #ask(): void {
    const { context, cluster, detector, beliefs } = this.#parts;
    const { settings, timers, outbox, list } = context;
    // Reaching the expected count once is enough, since members may die later.
    if (this.#membersUp() >= this.#members) this.#members = 0;
    const isLacking = !this.#isJoined || this.#members > 0;
    // Contact all seeds while the member list is incomplete, and afterwards only unknown seeds.
    const seeds = this.#otherSeeds().filter((it) => isLacking || list.get(it) === undefined);
    const wallMs = this.#wallMs();
    const part = encodePart({ kind: "join", cluster, wallMs, detector });
    for (let i = 0; i < Math.min(SEEDS_AT_A_TIME, seeds.length); i++) {
      outbox.tell(seeds[this.#nextSeed++ % seeds.length]!, part, encodeAlive(beliefs.self));
    }
    // Back off exponentially, but never stop: an unknown seed may start at any time.
    const doublings = isLacking ? this.#asked++ : Number.POSITIVE_INFINITY;
    const backOffMs = settings.probeIntervalMs * 2 ** doublings;
    const delayMs = Math.min(backOffMs, settings.reconnectIntervalMs);
    this.#cancelAsking = timers.after(delayMs, () => this.#ask());
  }

  #otherSeeds(): NodeId[] {
    return this.#parts.seeds.filter((it) => it !== this.#parts.context.self);
  }

  #joined(by: NodeId): void {
    if (this.#isJoined) return;
    this.#isJoined = true;
    const { self, onEvent, runtime } = this.#parts.context;
    onEvent({ kind: "joined", atMs: runtime.clock.nowMs(), node: self, by });
  }

  #challenge(node: NodeId, known: number, boot: number, admit: () => void): void {
    for (const it of this.#challenges.values()) if (it.boot === boot) return;
    const { nextNumber, timers, settings, outbox } = this.#parts.context;
    const number = nextNumber();
    const cancelTimeout = timers.after(settings.probeTimeoutMs, () => {
      this.#challenges.delete(number);
      this.#admit(node, admit);
    });
    this.#challenges.set(number, { node, known, boot, admit, cancelTimeout });
    outbox.tell(node, encodePart({ kind: "ping", number }));
  }

  #admit(node: NodeId, admit: () => void): void {
    admit();
    const [wallMs, members] = [this.#wallMs(), this.#membersUp()];
    this.#parts.pushPull.welcome(node, encodePart({ kind: "welcome", wallMs, members }));
  }

  #membersUp(): number {
    let count = 0;
    for (const member of this.#parts.context.list.all()) if (member.isUp) count++;
    return count;
  }

  #refuse(node: NodeId, boot: number, reason: Reason, theirs?: string | number): void {
    const { context, cluster } = this.#parts;
    this.#tellRefusal(node, context.self, reason, theirs);
    const wallMs = this.#wallMs();
    const part = encodePart({ kind: "refused", boot, reason, cluster, wallMs });
    context.outbox.tellStranger(node, part);
  }

  #isInTime(wallMs: number): boolean {
    const { settings } = this.#parts.context;
    return Math.abs(wallMs - this.#wallMs()) <= settings.clockApartMaxMs;
  }

  #wallMs(): number {
    return Math.max(0, Math.floor(this.#parts.context.runtime.clock.wallMs()));
  }

  /** Emits a refusal event. `remoteValue` is the other side's value of the setting that differs. */
  #tellRefusal(node: NodeId, by: NodeId, reason: Reason, theirs?: string | number): void {
    const { onEvent, runtime } = this.#parts.context;
    const message = `${node} was refused by ${by}: ${this.#explain(reason, theirs)}`;
    onEvent({ kind: "refused", atMs: runtime.clock.nowMs(), node, by, reason, message });
  }

  #explain(reason: Reason, theirs: string | number | undefined): string {
    const { context, cluster } = this.#parts;
    switch (reason) {
      case "cluster": {
        const other = theirs === undefined ? "another cluster" : `cluster "${theirs}"`;
        const cure =
          "use the same cluster name on both nodes, or remove the other node from the seeds";
        return (
          `this node belongs to cluster "${cluster}", but the other ` +
          `node belongs to ${other}; ${cure}`
        );
      }
      case "clock": {
        const aheadMs = Number(theirs) - this.#wallMs();
        const where = aheadMs > 0 ? "ahead of" : "behind";
        const { clockApartMaxMs } = context.settings;
        return (
          `the other node's clock is ${Math.abs(aheadMs)} ms ${where} this node's clock, and ` +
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
const CLAIMS_OF_THE_LIVING = 3;
/** The table of claims is cleared at this size. */
const RIVALS_MAX = 64;

class Rivals {
  readonly #claims = new Map<number, number>();

  /** Counts an alive message from process `boot`. Returns true if that process must be alive. */
  claim(boot: number): boolean {
    const claims = (this.#claims.get(boot) ?? 0) + 1;
    if (this.#claims.size >= RIVALS_MAX) this.#claims.clear();
    this.#claims.set(boot, claims);
    return claims >= CLAIMS_OF_THE_LIVING;
  }
}
