// A harness with one real member. The test plays the other members by delivering their messages. A
// `Part` is one message, and a datagram can hold several.

import type { MembershipEvent } from "../../../cluster/membership/events.ts";
import { hashName } from "../../../cluster/membership/incarnation-file.ts";
import type { MemberState, MemberView } from "../../../cluster/membership/member.ts";
import {
  decodeDatagram,
  encodeDatagram,
  encodePart,
  type Part,
} from "../../../cluster/membership/member-messages.ts";
import { Membership, type MembershipParts } from "../../../cluster/membership/membership.ts";
import type { NodeId } from "../../../cluster/runtime.ts";
import { Probes } from "../../../cluster/simulation/world/probes.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { createVirtualTime, type VirtualTime } from "./virtual-time.ts";

export const NO_META = new Uint8Array(0);
export const CLUSTER = "here";

export interface SentDatagram {
  readonly to: NodeId;
  readonly atMs: number;
  readonly parts: readonly Part[];
}

export interface MemberHarnessOptions extends Partial<Omit<MembershipParts, "runtime" | "send">> {
  readonly node?: NodeId;
  readonly seed?: number;
  readonly time?: VirtualTime;
  readonly disk?: MemoryDisk;
  readonly wallMs?: () => number;
}

export class MemberHarness {
  readonly time: VirtualTime;
  readonly membership: Membership;
  /** The name of its cluster. */
  readonly cluster: string;
  readonly probes: Probes;
  readonly events: MembershipEvent[] = [];
  /** Each reported change of liveness: the member, and whether it is now up. */
  readonly changes: [NodeId, boolean][] = [];
  /** Each reported change of a member's metadata. */
  readonly metas: [NodeId, string][] = [];
  sent: SentDatagram[] = [];
  /** The metadata that this node advertises. */
  meta = NO_META;
  /**
   * The boot id in the messages of each simulated node, which distinguishes the node's successive
   * processes. The default is 1.
   */
  boots = new Map<NodeId, number>();

  constructor(options: MemberHarnessOptions = {}) {
    const { node = "me", seed = 1, disk = new MemoryDisk(), wallMs, time: _, ...parts } = options;
    this.time = options.time ?? createVirtualTime();
    this.cluster = options.cluster ?? CLUSTER;
    const random = new Random(seed);
    this.probes = new Probes(random.split("probes"));
    const { clock, timers } = this.time;
    this.membership = new Membership({
      cluster: CLUSTER,
      dir: "/data",
      seeds: [],
      profile: "lan",
      meta: () => this.meta,
      ...parts,
      runtime: {
        nodeId: node,
        timers,
        random,
        files: disk.mount(),
        probes: this.probes,
        clock: wallMs === undefined ? clock : { nowMs: clock.nowMs, wallMs },
      },
      send: (to, payload) => {
        this.sent.push({ to, atMs: clock.nowMs(), parts: decodeDatagram(payload).parts });
      },
      onEvent: (event) => this.events.push(event),
      onMeta: (member, meta) => this.metas.push([member, String.fromCharCode(...meta)]),
    });
    this.membership.onChange((member, isUp) => this.changes.push([member, isUp]));
  }

  /** Delivers the parts from another node, in one datagram. */
  deliver(from: NodeId, ...parts: Part[]): void {
    this.membership.receive(from, createMemberDatagram(this.getBootId(from), ...parts));
  }

  getBootId(node: NodeId): number {
    return this.boots.get(node) ?? 1;
  }

  createAlive(node: NodeId, incarnation: number, meta: Uint8Array = NO_META): Part {
    return { kind: "alive", node, incarnation, boot: this.getBootId(node), meta };
  }

  createState(node: NodeId, state: MemberState, incarnation: number): Part {
    const boot = this.getBootId(node);
    return { kind: "state", node, state, incarnation, boot, meta: NO_META };
  }

  getView(node: NodeId): MemberView | undefined {
    return this.membership.members().find((item) => item.node === node);
  }

  /** Returns this node's view of a member as "state incarnation", or "unknown". */
  describeMember(node: NodeId): string {
    const view = this.getView(node);
    return view === undefined ? "unknown" : `${view.state} ${view.incarnation}`;
  }

  /** Returns the datagrams sent since the last call, and clears them. */
  takeSent(): SentDatagram[] {
    const { sent } = this;
    this.sent = [];
    return sent;
  }

  /** Like `takeSent`, but returns only the parts of the given kind, for all recipients. */
  takeParts<Kind extends Part["kind"]>(kind: Kind): (Part & { kind: Kind })[] {
    const parts = this.takeSent().flatMap((item) => [...item.parts]);
    return parts.filter((item): item is Part & { kind: Kind } => item.kind === kind);
  }

  listEventKinds(): string[] {
    return this.events.map(({ kind }) => kind);
  }
}

export function createSuspect(node: NodeId, incarnation: number, by: NodeId): Part {
  return { kind: "suspect", node, incarnation, by };
}

export function createDead(node: NodeId, incarnation: number, by: NodeId): Part {
  return { kind: "dead", node, incarnation, by };
}

export function createMemberDatagram(boot: number, ...parts: Part[]): Uint8Array {
  return encodeDatagram(
    { cluster: hashName(CLUSTER), boot, incarnation: 1 },
    parts.map(encodePart),
  );
}

export async function startMember(options: MemberHarnessOptions = {}) {
  const me = new MemberHarness(options);
  await me.membership.start();
  return me;
}

/**
 * Starts a member that knows the given nodes as alive at incarnation 11, and has finished gossiping
 * that they joined. Its recorded events and datagrams are cleared.
 */
export async function startMemberWithPeers(...nodes: string[]): Promise<MemberHarness> {
  const me = await startMember();
  for (const node of nodes) me.deliver("x", me.createAlive(node, 10));
  await me.time.pass(5000);
  for (const node of nodes) me.deliver(node, me.createAlive(node, 11));
  me.events.length = me.changes.length = 0;
  me.takeSent();
  return me;
}
