// Keeps a node's copy of the ownership (the assignment of keys to nodes, see ownership.ts) up to
// date. Gossip and requests carry only the epoch; a node with a newer epoch sends the ownership to
// nodes with an older epoch.
//
// Steps when a newer ownership arrives:
//  1. If this node has been out of the ring since its current epoch, or is out of it now, it moves
//     its data aside and continues with empty stores.
//  2. The ownership is written to this node's disk.
//  3. The node adopts it, and never returns to an older ownership.
//
// Invariants:
//  I1. The epoch that a node uses never decreases, not even across a restart.
//  I2. A node reports an epoch only when the ownership is durable and adopted.

import assert from "node:assert";
import type { MaybePromise } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import { ClusterError } from "../errors.ts";
import { repeat } from "../periodic.ts";
import { RingError } from "../ring/ring-error.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import type { Introduction } from "./admission.ts";
import { decodeOwnership, encodeOwnership, listRingNodes, type Ownership } from "./ownership.ts";
import { OwnershipFile } from "./ownership-file.ts";
import type { OwnershipMessageBody } from "./ownership-messages.ts";

/** The time between two requests for a newer ownership that another node has reported. */
const REQUEST_INTERVAL_MS = 500;
/** The shortest time between two replies to a node whose requests have an older epoch. */
const REPLY_INTERVAL_MS = 100;
/** While no newer epoch has been reported, a random node is queried once in this many intervals. */
const RANDOM_QUERY_INTERVALS = 4;

export interface FollowerParts {
  readonly runtime: Runtime;
  readonly cluster: string;
  /** The folder of the ownership file. */
  readonly dir: string;
  /** Identifies the node that the folder belongs to. */
  readonly introduction: Introduction;
  readonly send: (to: NodeId, body: OwnershipMessageBody) => void;
  /** Called once for each adopted epoch, in order; epochs may be skipped. */
  readonly adopt: (ownership: Ownership) => void;
  /**
   * Describes the work that this node must finish before the current step of a ring change can end;
   * undefined if there is none.
   */
  readonly whyBusy: (ownership: Ownership) => string | undefined;
  /**
   * Moves aside the data from this node's earlier membership of the ring. Returns true
   * synchronously if there is none, and false if it cannot be done yet. Rejects with EngineError if
   * the disk fails.
   */
  readonly letGo: () => MaybePromise<boolean>;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
  /** Called with a node's response to a poll for its epoch. */
  readonly onPolled: (from: NodeId, epoch: number, whyBusy: string | undefined) => void;
}

export class Follower {
  readonly #parts: FollowerParts;
  readonly #file: OwnershipFile;
  #current: Ownership | undefined;
  /** The highest epoch that another node has reported, and that node. */
  #reportedEpoch = 0;
  #reportedBy: NodeId | undefined;
  #ticks = 0;
  /** For each node, the time until which its requests with a different epoch get no reply. */
  readonly #quietUntilMs = new Map<NodeId, number>();
  #cancelTimer: (() => void) | undefined;
  #isReleasingData = false;

  constructor(parts: FollowerParts) {
    this.#parts = parts;
    const { runtime, dir, introduction } = parts;
    this.#file = new OwnershipFile(runtime.files, dir, introduction);
  }

  /** The adopted ownership; undefined until the first is adopted. */
  get current(): Ownership | undefined {
    return this.#current;
  }

  /**
   * Adopts the ownership on disk, or else `founding`, the cluster's initial ownership; with
   * neither, waits for another node to send one. Returns whether the disk had an ownership. Throws
   * EngineError, and ClusterError CLUSTER_SETTINGS if the disk belongs to another node or cluster.
   */
  start(founding: Ownership | undefined): boolean {
    const { cluster, runtime } = this.#parts;
    const known = this.#file.read();
    if (known !== undefined && known.cluster !== cluster) {
      throw createForeignFolderError(
        `cluster ${known.cluster}, not ${cluster}; use a separate folder for this node`,
      );
    }
    if (known !== undefined && founding !== undefined && known.founding !== founding.founding) {
      const advice = "remove the ring from the node's settings, or use an empty folder";
      throw createForeignFolderError(`a cluster that was created with a different ring; ${advice}`);
    }
    // Do not rewrite an ownership that is already on disk, since the disk may be full.
    if (known !== undefined) this.#activate(known);
    else if (founding !== undefined) this.#storeAndActivate(founding);
    this.#cancelTimer = repeat(runtime.timers, REQUEST_INTERVAL_MS, () => this.#requestIfDue(), 0);
    return known !== undefined;
  }

  stop(): void {
    this.#cancelTimer?.();
  }

  /**
   * Adopts the ownership if it is newer, and returns whether it did. If the disk is full, the
   * ownership is not adopted, and is requested again later.
   */
  learn(ownership: Ownership): boolean {
    const { founding = ownership.founding, epoch = 0 } = this.#current ?? {};
    const isOurs = ownership.cluster === this.#parts.cluster && ownership.founding === founding;
    assert(isOurs, "the ownership must belong to this cluster");
    if (ownership.epoch <= epoch) return false;
    if (!this.#isMembershipUnchanged(ownership)) {
      if (this.#isReleasingData) return false;
      const isReleased = this.#parts.letGo();
      if (isReleased instanceof Promise)
        this.#parts.watch(this.#adoptAfterRelease(isReleased, ownership));
      if (isReleased !== true) return false;
    }
    return this.#tryAdopt(ownership);
  }

  /**
   * Whether this node's ring membership is unchanged in the new ownership, so its data is valid.
   */
  #isMembershipUnchanged({ since }: Ownership): boolean {
    const { runtime } = this.#parts;
    const { nodeId, probes } = runtime;
    // The planted bug makes a node that left and rejoined the ring keep its old data.
    if (this.#current === undefined || probes.isPlanted("old-members-keep-all")) return true;
    return this.#current.since[nodeId] === since[nodeId];
  }

  async #adoptAfterRelease(release: Promise<boolean>, ownership: Ownership): Promise<void> {
    this.#isReleasingData = true;
    try {
      if (await release) this.#tryAdopt(ownership);
    } catch (error) {
      // The ownership will be requested again.
      if (!(error instanceof EngineError)) throw error;
    } finally {
      this.#isReleasingData = false;
    }
  }

  #tryAdopt(ownership: Ownership): boolean {
    try {
      this.#storeAndActivate(ownership);
      return true;
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      // Counts the ownerships that could not be written to disk.
      this.#parts.runtime.probes.mark("who owns what could not be kept");
      return false;
    }
  }

  #storeAndActivate(ownership: Ownership): void {
    this.#file.write(ownership);
    this.#activate(ownership);
  }

  #activate(ownership: Ownership): void {
    this.#current = ownership;
    this.#quietUntilMs.clear();
    this.#parts.adopt(ownership);
  }

  /** Called when another node reports which epoch it uses. */
  heardOf(node: NodeId, epoch: number): void {
    const known = this.#current?.epoch ?? 0;
    if (epoch < known) this.sendOwnership(node);
    if (epoch <= known || epoch < this.#reportedEpoch) return;
    const isHighest = epoch > this.#reportedEpoch;
    this.#reportedEpoch = epoch;
    this.#reportedBy = node;
    if (isHighest) this.#requestOwnership(node);
  }

  /** Called for each request with a different epoch. Rate-limited, as there may be thousands. */
  onOtherEpoch(node: NodeId, epoch: number): void {
    const nowMs = this.#parts.runtime.clock.nowMs();
    if (nowMs < (this.#quietUntilMs.get(node) ?? 0)) return;
    this.#quietUntilMs.set(node, nowMs + REPLY_INTERVAL_MS);
    this.heardOf(node, epoch);
  }

  /** Sends an ownership to a node; by default the current one. */
  sendOwnership(node: NodeId, ownership = this.#current): void {
    if (ownership === undefined || node === this.#parts.runtime.nodeId) return;
    this.#parts.send(node, { kind: "deliver", text: encodeOwnership(ownership) });
  }

  /** Polls a member for whether it has adopted this epoch and is ready for the next. */
  poll(node: NodeId, epoch: number): void {
    this.#parts.send(node, { kind: "poll", epoch });
  }

  /**
   * Handles a message from a node of this cluster, or from a client.
   * @throws ClusterError CLUSTER_MESSAGE for a malformed message, which changes nothing
   */
  take(from: NodeId, message: OwnershipMessageBody): void {
    switch (message.kind) {
      case "ask":
        this.heardOf(from, message.epoch);
        return;
      case "deliver":
      case "welcome":
        this.#handleOwnership(message.text);
        return;
      case "poll":
        this.heardOf(from, message.epoch);
        this.#respondToPoll(from);
        return;
      case "polled":
        this.heardOf(from, message.epoch);
        this.#parts.onPolled(from, message.epoch, message.whyBusy);
        return;
    }
  }

  #handleOwnership(text: string): void {
    let ownership: Ownership;
    try {
      ownership = decodeOwnership(text);
    } catch (error) {
      if (!(error instanceof RingError)) throw error;
      throw new ClusterError("CLUSTER_MESSAGE", error.message);
    }
    this.learn(ownership);
  }

  #respondToPoll(from: NodeId): void {
    const current = this.#current;
    if (current === undefined) return;
    // An ownership that `learn` has accepted is durable (I2).
    const whyBusy = this.#parts.whyBusy(current);
    this.#parts.send(from, { kind: "polled", epoch: current.epoch, whyBusy });
  }

  /** Queries the node that reported a newer epoch, or occasionally a random node. */
  #requestIfDue(): void {
    const { runtime } = this.#parts;
    const tick = this.#ticks++;
    const known = this.#current;
    if (this.#reportedEpoch > (known?.epoch ?? 0)) {
      this.#requestOwnership(this.#reportedBy!);
      return;
    }
    if (known === undefined || tick % RANDOM_QUERY_INTERVALS > 0) return;
    const others = listRingNodes(known).filter((node) => node !== runtime.nodeId);
    if (others.length > 0) this.#requestOwnership(others[runtime.random.nextBelow(others.length)]!);
  }

  #requestOwnership(node: NodeId): void {
    this.#parts.send(node, { kind: "ask", epoch: this.#current?.epoch ?? 0 });
  }
}

function createForeignFolderError(owner: string): ClusterError {
  return new ClusterError("CLUSTER_SETTINGS", `the node's folder belongs to ${owner}`);
}
