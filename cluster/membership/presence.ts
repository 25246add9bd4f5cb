// Reports which nodes of the ring are up, according to membership, for routing this node's
// requests. Each member's metadata is the epoch (version number) of the ring that it uses.
//
// A node of the ring that membership has not discovered yet is treated as follows:
//  1. It counts as up at first. Otherwise a node that has just started, and so has an empty member
//     list, would refuse every request.
//  2. After `DISCOVERY_INTERVALS` it counts as down.
//
// A node stops permanently if another process has its name. A new node also stops if it was refused
// and no other member admits it within `ADMISSION_TIMEOUT_MS`.

import { ClusterError } from "../errors.ts";
import type { NodeId } from "../runtime.ts";
import { ByteReader } from "../wire/bytes.ts";
import { encodeAs, integer } from "../wire/description.ts";
import type { Liveness, MembershipEvent } from "./events.ts";
import { Membership, type MembershipParts } from "./membership.ts";
import { resolveMembershipSettings } from "./settings.ts";

/** The time allowed for discovering the other nodes, in probe intervals. */
const DISCOVERY_INTERVALS = 10;

/** The time that a refused new node waits to be admitted by another member. */
const ADMISSION_TIMEOUT_MS = 1000;

export interface PresenceParts extends Omit<MembershipParts, "meta" | "onMeta" | "seeds"> {
  /** The nodes to contact first, in addition to the nodes of the ring. */
  readonly seeds: readonly NodeId[];
  /** The nodes of the current ring. */
  readonly nodes: () => readonly NodeId[];
  readonly epoch: () => number;
  /** Called when a member reports which epoch it uses. */
  readonly onEpoch: (node: NodeId, epoch: number) => void;
  /** Called when the cluster has refused this node, which must then stop. */
  readonly onRejected: (error: ClusterError) => void;
}

export class Presence implements Liveness {
  readonly #parts: PresenceParts;
  readonly #membership: Membership;
  readonly #listeners: ((node: NodeId, isUp: boolean) => void)[] = [];
  /** The nodes that are down. Every request checks this set, which is usually empty. */
  readonly #down = new Set<NodeId>();
  readonly #joined = Promise.withResolvers<void>();
  #isJoined = false;
  #isNew = false;
  /** The message of the last refusal. */
  #refusal = "";
  #cancelLivenessCheck: (() => void) | undefined;
  #cancelAdmissionTimeout: (() => void) | undefined;

  /** @throws ClusterError CLUSTER_SETTINGS */
  constructor(parts: PresenceParts) {
    this.#parts = parts;
    this.#membership = new Membership({
      ...parts,
      get seeds() {
        return [...new Set([...parts.seeds, ...parts.nodes()])];
      },
      onEvent: (event) => this.#onEvent(event),
      onBanned: () => this.#reportRejection(),
      meta: () => encodeEpoch(parts.epoch()),
      onMeta: (node, meta) => {
        const epoch = decodeEpoch(meta);
        if (epoch !== undefined) parts.onEpoch(node, epoch);
      },
    });
    this.#membership.onChange((node, isUp) => this.#setLiveness(node, isUp));
  }

  /** Throws EngineError. */
  async start({ isNew = false } = {}): Promise<void> {
    this.#isNew = isNew;
    await this.#membership.start();
    this.#scheduleLivenessCheck();
  }

  /** Starts, and waits until a member has admitted this node. Throws EngineError, ClusterError. */
  async join(): Promise<void> {
    await this.start({ isNew: true });
    await this.#joined.promise;
  }

  stop(): void {
    this.#cancelLivenessCheck?.();
    this.#cancelAdmissionTimeout?.();
    this.#joined.promise.catch(() => {});
    this.#joined.reject(
      new ClusterError("CLUSTER_CLOSED", "the node was stopped before it had joined the cluster"),
    );
    this.#membership.stop();
  }

  /** Notifies the other members that this node is leaving, permanently or for a long time. */
  async leave(): Promise<void> {
    this.#cancelLivenessCheck?.();
    await this.#membership.leave();
  }

  isUp(node: NodeId): boolean {
    return this.#down.size === 0 || !this.#down.has(node);
  }

  onChange(listener: (node: NodeId, isUp: boolean) => void): void {
    this.#listeners.push(listener);
  }

  /** Gossips the epoch after it has changed. */
  announceEpoch(): void {
    this.#membership.updateMeta();
  }

  /** @throws ClusterError CLUSTER_MESSAGE */
  receive(from: NodeId, payload: Uint8Array): void {
    this.#membership.receive(from, payload);
  }

  #onEvent(event: MembershipEvent): void {
    const { runtime, onEvent } = this.#parts;
    onEvent(event);
    if (event.kind === "joined") {
      this.#isJoined = true;
      this.#joined.resolve();
    }
    if (event.kind !== "refused" || event.node !== runtime.nodeId) return;
    this.#refusal = event.message;
    if (!this.#isNew || this.#cancelAdmissionTimeout !== undefined) return;
    this.#cancelAdmissionTimeout = runtime.timers.after(ADMISSION_TIMEOUT_MS, () => {
      if (!this.#isJoined) this.#reportRejection();
    });
  }

  #reportRejection(): void {
    this.#parts.onRejected(new ClusterError("CLUSTER_REFUSED", this.#refusal));
  }

  #scheduleLivenessCheck(): void {
    const { runtime, profile, nodes } = this.#parts;
    const delayMs = DISCOVERY_INTERVALS * resolveMembershipSettings(profile).probeIntervalMs;
    this.#cancelLivenessCheck = runtime.timers.after(delayMs, () => {
      for (const node of nodes()) this.#setLiveness(node, this.#membership.isUp(node));
      this.#scheduleLivenessCheck();
    });
  }

  #setLiveness(node: NodeId, isUp: boolean): void {
    if (node === this.#parts.runtime.nodeId || isUp === !this.#down.has(node)) return;
    if (isUp) this.#down.delete(node);
    else this.#down.add(node);
    for (const listener of this.#listeners) listener(node, isUp);
  }
}

function encodeEpoch(epoch: number): Uint8Array {
  return encodeAs(integer, epoch);
}

/** Decodes a member's epoch. Returns undefined for metadata in an unknown format. */
function decodeEpoch(meta: Uint8Array): number | undefined {
  try {
    return new ByteReader(meta, 0, (_at, problem) => new RangeError(problem)).number();
  } catch (error) {
    if (error instanceof RangeError) return undefined;
    throw error;
  }
}
