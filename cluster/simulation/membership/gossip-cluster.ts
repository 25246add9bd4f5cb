// Measures the cost and the speed of gossip in a large cluster, on a network without faults.
//
// Members start with a complete member list, which each receives as if it had just joined. A member
// that joins later is inactive until `join` is called.
//
// `measureGossip` goes through these phases:
//
//   idle     Nothing happens, and the members' messages are counted.
//   join     One member joins; measures the time until all others list it.
//   meta     One member changes its metadata; measures the time until all others have it.
//   deaths   Some members crash at different times; measures the time until all others have
//            declared them dead.
//
// `measureColdStart` starts all members within a second, each with the address of one seed only.

import assert from "node:assert";
import { mean } from "../../../engines/sum.ts";
import type { MembershipEvent } from "../../membership/events.ts";
import { hashName } from "../../membership/incarnation-file.ts";
import { encodeDatagram, encodePart } from "../../membership/member-messages.ts";
import type { MembershipParts } from "../../membership/membership.ts";
import type { Profile } from "../../membership/settings.ts";
import type { NodeId, RandomStream } from "../../runtime.ts";
import type { SeedOutcome } from "../outcome.ts";
import type { SimulatedFault } from "../world/faults.ts";
import { World } from "../world/world.ts";
import { MemberProcess } from "./member-process.ts";

const CLUSTER = "crowd";
/** The number of member states per datagram of a member list. */
const STATES_PER_DATAGRAM = 20;
const SEED_LISTS_AT_MS = 10;
const IDLE_FROM_MS = 5000;
const IDLE_MS = 20_000;
const JOIN_MS = 25_000;
const META_MS = 32_000;
const DEATHS_MS = 40_000;
/**
 * The crashes are spread over a second, so that they fall at different points of a probe interval.
 */
const DEATHS_SPAN_MS = 1000;

interface GossipSettings {
  readonly random: RandomStream;
  readonly members: number;
  /** The number of members that crash. */
  readonly deaths: number;
  /** The time from the last crash to the end of the run. */
  readonly afterMs: number;
  readonly detector: NonNullable<MembershipParts["detector"]>;
  /** The name of the deliberate bug to enable, if any. */
  readonly planted: string | undefined;
}

type RunSize = Pick<SeedOutcome, "digest" | "events" | "virtualMs">;

/** Times are in milliseconds; infinite if the event did not reach all members. */
export interface GossipMeasurement extends RunSize {
  /** Messages and bytes sent per member per second while idle. */
  readonly idleMessages: number;
  readonly idleBytes: number;
  /** The time until all members have seen the join, and the metadata change. */
  readonly joinMs: number;
  readonly metaMs: number;
  /** Detection times, as means over all crashes; `allDeadMaxMs` is the maximum. */
  readonly firstSuspectMs: number;
  readonly firstDeadMs: number;
  readonly allDeadMs: number;
  readonly allDeadMaxMs: number;
  /** Messages and bytes sent per member per second while the crashes are detected and gossiped. */
  readonly deathMessages: number;
  readonly deathBytes: number;
  /** How often a live member was declared dead. */
  readonly falseDeaths: number;
}

export async function measureGossip(settings: GossipSettings): Promise<GossipMeasurement> {
  const { members, deaths, afterMs, random, ...rest } = settings;
  const metaNode = "n2";
  const newcomer = `n${members}`;
  const join = new Propagation(JOIN_MS, members - 1);
  const meta = new Propagation(META_MS, members - 1);
  const suspected = new Map<NodeId, Propagation>();
  const dead = new Map<NodeId, Propagation>();
  let falseDeaths = 0;
  const onEvent = (observer: NodeId, event: MembershipEvent): void => {
    const { kind, node, atMs } = event;
    if (kind === "alive" && node === newcomer) join.record(observer, atMs);
    if (kind === "suspect") suspected.get(node)?.record(observer, atMs);
    if (kind !== "dead") return;
    if (dead.has(node)) dead.get(node)!.record(observer, atMs);
    else falseDeaths++;
  };
  const cluster = new GossipCluster({
    random,
    members,
    lateJoiners: 1,
    ...rest,
    onEvent,
    onMeta: (observer, node) => {
      if (node === metaNode && cluster.world.nowMs >= META_MS)
        meta.record(observer, cluster.world.nowMs);
    },
  });
  cluster.scheduleAt(SEED_LISTS_AT_MS, () => cluster.seedMemberLists());
  cluster.scheduleAt(IDLE_FROM_MS, () => cluster.takeTraffic());
  let idle = cluster.takeTraffic();
  let dying = cluster.takeTraffic();
  cluster.scheduleAt(IDLE_FROM_MS + IDLE_MS, () => (idle = cluster.takeTraffic()));
  cluster.scheduleAt(JOIN_MS + 1, () => void cluster.join(newcomer));
  cluster.scheduleAt(META_MS, () => cluster.process(metaNode).changeMeta());
  cluster.scheduleAt(DEATHS_MS, () => cluster.takeTraffic());
  const timeRandom = random.split("deaths");
  for (let i = 0; i < deaths; i++) {
    // The seed survives, and so do the members used for other measurements.
    const node = `n${3 + Math.floor((i * (members - 3)) / deaths)}`;
    const atMs = DEATHS_MS + timeRandom.nextDouble() * DEATHS_SPAN_MS;
    cluster.scheduleAt(atMs, () => {
      suspected.set(node, new Propagation(atMs, 1));
      dead.set(node, new Propagation(atMs, members - deaths));
      cluster.kill(node);
    });
  }
  const endMs = DEATHS_MS + DEATHS_SPAN_MS + afterMs;
  cluster.scheduleAt(endMs - 1, () => (dying = cluster.takeTraffic()));
  const size = await cluster.run(endMs);
  const perMemberPerSecond = (count: number, ms: number): number => count / members / (ms / 1000);
  const allDeadTimesMs = [...dead.values()].map(({ lastMs }) => lastMs);
  return {
    ...size,
    joinMs: join.lastMs,
    metaMs: meta.lastMs,
    falseDeaths,
    idleMessages: perMemberPerSecond(idle.messages, IDLE_MS),
    idleBytes: perMemberPerSecond(idle.bytes, IDLE_MS),
    firstSuspectMs: mean([...suspected.values()].map(({ firstMs }) => firstMs)),
    firstDeadMs: mean([...dead.values()].map(({ firstMs }) => firstMs)),
    allDeadMs: mean(allDeadTimesMs),
    allDeadMaxMs: Math.max(...allDeadTimesMs),
    deathMessages: perMemberPerSecond(dying.messages, endMs - DEATHS_MS),
    deathBytes: perMemberPerSecond(dying.bytes, endMs - DEATHS_MS),
  };
}

/** Records which members have received an update, and how long the first and the last took. */
class Propagation {
  readonly #fromMs: number;
  readonly #receivers = new Set<NodeId>();
  readonly #expectedCount: number;
  firstMs = Number.POSITIVE_INFINITY;
  lastMs = Number.POSITIVE_INFINITY;

  constructor(fromMs: number, expectedCount: number) {
    this.#fromMs = fromMs;
    this.#expectedCount = expectedCount;
  }

  record(observer: NodeId, atMs: number): void {
    this.firstMs = Math.min(this.firstMs, atMs - this.#fromMs);
    this.#receivers.add(observer);
    if (this.#receivers.size === this.#expectedCount) this.lastMs = atMs - this.#fromMs;
  }
}

export interface ColdStartMeasurement extends RunSize {
  /**
   * The time until every member listed all others (`allMs`), and until 99 % of those list entries
   * existed (`mostMs`).
   */
  readonly allMs: number;
  readonly mostMs: number;
  /** Messages and bytes sent per member until `allMs`. */
  readonly messages: number;
  readonly bytes: number;
}

/** Starts all members within the first second. */
export async function measureColdStart(
  settings: Omit<GossipSettings, "deaths" | "afterMs">,
): Promise<ColdStartMeasurement> {
  const { members, random, ...rest } = settings;
  let known = 0;
  let allMs = Number.POSITIVE_INFINITY;
  let mostMs = Number.POSITIVE_INFINITY;
  let sent = { messages: 0, bytes: 0 };
  const cluster = new GossipCluster({
    random,
    members,
    lateJoiners: members,
    ...rest,
    onEvent: (_observer, { kind, atMs }) => {
      if (kind !== "alive") return;
      known++;
      if (known === Math.ceil(0.99 * members * (members - 1))) mostMs = atMs;
      if (known !== members * (members - 1)) return;
      allMs = atMs;
      sent = cluster.takeTraffic();
    },
  });
  const timeRandom = random.split("begins");
  for (const node of cluster.nodes) {
    cluster.scheduleAt(timeRandom.nextDouble() * 1000 + 1, () => void cluster.join(node));
  }
  const size = await cluster.run(90_000);
  return {
    ...size,
    allMs,
    mostMs,
    messages: sent.messages / members,
    bytes: sent.bytes / members,
  };
}

interface GossipClusterOptions {
  readonly random: RandomStream;
  readonly members: number;
  /** The number of members that join later, taken from the end of the list. */
  readonly lateJoiners: number;
  readonly detector: NonNullable<MembershipParts["detector"]>;
  /** Default: "lan". */
  readonly profile?: Profile;
  /** Default: none. */
  readonly faults?: readonly SimulatedFault[];
  /** The name of the deliberate bug to enable, if any. */
  readonly planted: string | undefined;
  readonly onEvent: (observer: NodeId, event: MembershipEvent) => void;
  /** Called when an observer receives the metadata of a node. */
  readonly onMeta?: (observer: NodeId, node: NodeId) => void;
}

/** The messages sent by members in a period. */
interface Traffic {
  readonly messages: number;
  readonly bytes: number;
}

/** A simulated cluster of membership-only processes, with counters for their traffic. */
export class GossipCluster {
  readonly world: World;
  readonly nodes: readonly NodeId[];
  readonly #processes = new Map<NodeId, MemberProcess>();
  readonly #joined = new Set<NodeId>();
  #wallMs: () => number = () => 0;
  #messages = 0;
  #bytes = 0;

  constructor(parts: GossipClusterOptions) {
    const { random, members, lateJoiners, detector, planted, onEvent, onMeta } = parts;
    const { profile = "lan", faults = [] } = parts;
    this.nodes = Array.from({ length: members }, (_, i) => `n${i + 1}`);
    const late = new Set(this.nodes.slice(members - lateJoiners));
    this.world = new World({
      random,
      nodes: this.nodes,
      faults,
      planted,
      boot: (runtime) => {
        const node = runtime.nodeId;
        this.#wallMs = () => runtime.clock.wallMs();
        const process = new MemberProcess(runtime, {
          cluster: CLUSTER,
          seeds: [this.nodes[0]!],
          profile,
          detector,
          // The wall clock has no skew.
          aheadMs: 0,
          onEvent: (event) => onEvent(node, event),
          onMeta: (source) => onMeta?.(node, source),
          onSend: (bytes) => {
            this.#messages++;
            this.#bytes += bytes;
          },
        });
        this.#processes.set(node, process);
        return { start: async () => (late.has(node) ? undefined : this.join(node)) };
      },
    });
  }

  /** Makes the member join the cluster now. */
  join(node: NodeId): Promise<void> {
    this.#joined.add(node);
    return this.process(node).start();
  }

  process(node: NodeId): MemberProcess {
    return this.#processes.get(node)!;
  }

  kill(node: NodeId): void {
    this.#joined.delete(node);
    this.world.machines.get(node)!.kill();
  }

  /** Must be called before `run`. */
  scheduleAt(atMs: number, run: () => void): void {
    this.world.scheduler.schedule(atMs * 1000, run);
  }

  /** Runs the world, including the steps scheduled with `scheduleAt`. */
  async run(untilMs: number): Promise<RunSize> {
    await this.world.run(untilMs, 0);
    const [error] = this.world.errors;
    assert(error === undefined, `a member failed: ${error?.message}`);
    const { trace, scheduler } = this.world;
    return { digest: trace.digest(), events: scheduler.events, virtualMs: untilMs };
  }

  /** Sends the list of all joined members to each of them. */
  seedMemberLists(): void {
    const head = encodePart({ kind: "exchange", list: "welcome" });
    const wallMs = Math.floor(this.#wallMs());
    const parts = [head, encodePart({ kind: "welcome", wallMs, members: 0 })];
    const states = [...this.#joined].map((node) => {
      const { incarnation, boot, meta } = this.process(node).membership.members()[0]!;
      return encodePart({ kind: "state", state: "alive", node, incarnation, boot, meta });
    });
    const from = { cluster: hashName(CLUSTER), boot: 0, incarnation: 0 };
    for (let i = 0; i < states.length; i += STATES_PER_DATAGRAM) {
      const page = encodeDatagram(from, [...parts, ...states.slice(i, i + STATES_PER_DATAGRAM)]);
      for (const node of this.#joined) this.process(node).membership.receive("n1", page);
    }
  }

  /** Returns the traffic since the last call, and resets the counters. */
  takeTraffic(): Traffic {
    const traffic = { messages: this.#messages, bytes: this.#bytes };
    this.#messages = 0;
    this.#bytes = 0;
    return traffic;
  }
}
