// The failure detector of SWIM: members are probed one after another, and a member that does not
// respond becomes suspect.
//
// Steps of a probe (SWIM, section 4.1, with Lifeguard's local health aware probe):
//  1. The next member in round-robin order is sent a ping.
//  2. If no ack arrives within the timeout, other members are asked to ping it. If they get no ack
//     either, they send a nack shortly before the probe ends.
//  3. If no ack has arrived by the end of the interval, the member becomes suspect. Each missing
//     nack worsens this node's health score; an ack improves it.
//  4. The next probe begins; a worse health score delays it.
//
// Invariants:
//  I1. One probe runs at a time.
//  I2. A probe during which this process stalled is discarded, since acks may be waiting unread.

import type { NodeId } from "../runtime.ts";
import type { Beliefs } from "./beliefs.ts";
import type { Member } from "./member.ts";
import type { MemberContext } from "./member-context.ts";
import { encodePart } from "./member-messages.ts";

/** The label under which the simulator counts probes that got no ack, direct or indirect. */
export const UNANSWERED_PROBE_LABEL = "membership got no answer to a probe";

/** A nack is sent after this fraction of the timeout, so that it arrives before the probe ends. */
const NACK_FRACTION = 0.8;

interface Probe {
  readonly member: Member;
  readonly incarnation: number;
  readonly number: number;
  readonly beganMs: number;
  readonly cancelTimeout: () => void;
  isAnswered: boolean;
  /** The number of other members that were asked to ping the member. */
  helpers: number;
  nacks: number;
}

/** A ping on behalf of another member. */
interface IndirectPing {
  readonly origin: NodeId;
  readonly number: number;
  readonly cancelNack: () => void;
}

export class Prober {
  readonly #context: MemberContext;
  readonly #beliefs: Beliefs;
  readonly #indirectPings = new Map<number, IndirectPing>();
  #probe: Probe | undefined;
  #cancelTick: (() => void) | undefined;

  constructor(context: MemberContext, beliefs: Beliefs) {
    this.#context = context;
    this.#beliefs = beliefs;
  }

  start(): void {
    const { timers, runtime, settings } = this.#context;
    // A random delay keeps members from probing in lockstep.
    const delayMs = runtime.random.nextDouble() * settings.probeIntervalMs;
    this.#cancelTick = timers.after(delayMs, () => this.#tick());
  }

  stop(): void {
    this.#cancelTick?.();
    this.#probe?.cancelTimeout();
    for (const { cancelNack } of this.#indirectPings.values()) cancelNack();
    this.#indirectPings.clear();
  }

  /** Handles an ack. Returns false if it does not answer a ping sent by this class. */
  handleAck(number: number): boolean {
    const probe = this.#probe;
    if (probe?.number === number) {
      if (!probe.isAnswered) this.#context.awareness.apply(-1);
      probe.isAnswered = true;
      probe.cancelTimeout();
      return true;
    }
    const indirectPing = this.#indirectPings.get(number);
    if (indirectPing === undefined) return false;
    indirectPing.cancelNack();
    this.#indirectPings.delete(number);
    this.#reply(indirectPing.origin, "ack", indirectPing.number);
    return true;
  }

  handleNack(number: number): void {
    if (this.#probe?.number === number) this.#probe.nacks++;
  }

  handlePingRequest(origin: NodeId, number: number, target: NodeId): void {
    const { outbox, nextNumber, timers, settings } = this.#context;
    const ownNumber = nextNumber();
    const cancelNack = timers.after(settings.probeTimeoutMs * NACK_FRACTION, () => {
      this.#indirectPings.delete(ownNumber);
      this.#reply(origin, "nack", number);
    });
    this.#indirectPings.set(ownNumber, { origin, number, cancelNack });
    outbox.sendWithRumours(target, encodePart({ kind: "ping", number: ownNumber }));
  }

  #tick(): void {
    this.#finishProbe();
    const { settings, timers, awareness } = this.#context;
    this.#startProbe();
    const delayMs = awareness.scale(settings.probeIntervalMs);
    this.#cancelTick = timers.after(delayMs, () => this.#tick());
  }

  #startProbe(): void {
    const { list, outbox, nextNumber, timers, settings, runtime } = this.#context;
    const member = list.nextToProbe();
    if (member === undefined) return;
    const number = nextNumber();
    this.#probe = {
      member,
      incarnation: member.incarnation,
      number,
      beganMs: runtime.clock.nowMs(),
      cancelTimeout: timers.after(settings.probeTimeoutMs, () => this.#requestIndirectPings()),
      isAnswered: false,
      helpers: 0,
      nacks: 0,
    };
    outbox.sendWithRumours(member.node, encodePart({ kind: "ping", number }));
  }

  #requestIndirectPings(): void {
    const probe = this.#probe;
    if (probe === undefined) return;
    const { list, outbox, settings } = this.#context;
    const { member, number } = probe;
    const isHelper = (it: Member): boolean => it.isUp && it !== member;
    const helpers = list.pickRandom(settings.indirectChecks, isHelper);
    probe.helpers = helpers.length;
    const request = encodePart({ kind: "pingRequest", number, target: member.node });
    for (const { node } of helpers) outbox.sendWithRumours(node, request);
  }

  #finishProbe(): void {
    const probe = this.#probe;
    this.#probe = undefined;
    if (probe === undefined || probe.isAnswered) return;
    const { self, awareness, timers, runtime } = this.#context;
    probe.cancelTimeout();
    if (timers.lastStallMs >= probe.beganMs) {
      runtime.probes.mark("membership dropped a probe after a stall");
      return;
    }
    runtime.probes.mark(UNANSWERED_PROBE_LABEL);
    const { member, incarnation, helpers, nacks } = probe;
    awareness.apply(helpers === 0 ? 1 : Math.max(0, helpers - nacks));
    this.#beliefs.handleSuspect({ node: member.node, incarnation, by: self }, self);
  }

  #reply(to: NodeId, kind: "ack" | "nack", number: number): void {
    this.#context.outbox.sendWithRumours(to, encodePart({ kind, number }));
  }
}
