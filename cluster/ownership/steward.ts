// The steward is the node that begins and completes ring changes, like the claimant of riak_core.
// Each node regards the first voter of the ownership register that it believes to be up as the
// steward, so two nodes may act as steward at the same time. Each step is one compare-and-set in
// the ownership register (plan-register.ts), so only one of them succeeds.
//
// Every POLL_INTERVAL_MS while a change is in progress, the steward:
//  1. Polls every member for whether it has adopted the epoch and finished its work for the step.
//     In `transfer` a member must have all data that it will own; in `switch` it only has to adopt
//     the step.
//  2. Proposes the next step once all members are ready.
//  3. Adopts the new value and sends it to the members. A steward with a full disk still sends it,
//     repeatedly, and proposes nothing until there is free space.
//
// Invariants:
//  I1. A step ends only when every member has reported, in this step, that it is ready.

import { ClusterError } from "../errors.ts";
import type { Liveness } from "../membership/events.ts";
import { repeat, SoleTask } from "../periodic.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import type { Follower } from "./follower.ts";
import {
  abandonRingChange,
  beginChange,
  completeRingChange,
  declareGone,
  listChangeMembers,
  type Ownership,
  type RingChange,
  switchOver,
} from "./ownership.ts";
import type { PlanRegister } from "./plan-register.ts";

const POLL_INTERVAL_MS = 500;

interface StewardParts {
  readonly runtime: Runtime;
  readonly follower: Follower;
  readonly register: Pick<PlanRegister, "read" | "propose">;
  readonly liveness: Liveness;
  /** Describes the work that this node must finish before the step can end; undefined if none. */
  readonly whyBusy: (ownership: Ownership) => string | undefined;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
}

export class Steward {
  readonly #parts: StewardParts;
  /** Members that are ready to leave `#readyEpoch`. */
  readonly #ready = new Set<NodeId>();
  #readyEpoch = 0;
  /** The newest value of the register, if this node's disk has no space for it. */
  #unstored: Ownership | undefined;
  readonly #advancing: SoleTask;
  #cancelTimer: (() => void) | undefined;

  constructor(parts: StewardParts) {
    this.#parts = parts;
    this.#advancing = new SoleTask(parts.watch);
  }

  start(): void {
    const { timers } = this.#parts.runtime;
    this.#cancelTimer = repeat(timers, POLL_INTERVAL_MS, () => this.#pollMembers());
  }

  stop(): void {
    this.#cancelTimer?.();
  }

  /**
   * Begins the change that `plan` computes from the newest ownership. Resolves when the change is
   * decided, not when it is complete.
   * @throws ClusterError CLUSTER_CHANGE if another change is in progress or won the race,
   *         CLUSTER_TIMEOUT if no majority of voters was reached, and any error that `plan` throws
   */
  async begin(plan: (ownership: Ownership) => RingChange): Promise<Ownership> {
    const current = await this.#readNewest();
    if (current.step !== "stable") throw createConflictError(current);
    return this.#commit(current, beginChange(current, plan(current)));
  }

  /** Restarts a step without permanently lost members. @throws ClusterError as `begin` */
  async goOnWithout(selectNodes: (ownership: Ownership) => readonly NodeId[]): Promise<Ownership> {
    const current = await this.#readNewest();
    return this.#commit(current, declareGone(current, selectNodes(current)));
  }

  /**
   * Abandons the change. @throws ClusterError CLUSTER_CHANGE if there is none, or it is too late
   */
  async abandon(): Promise<Ownership> {
    const current = await this.#readNewest();
    if (current.step === "transfer") return this.#commit(current, abandonRingChange(current));
    const text =
      current.step === "stable"
        ? "no ring change is in progress, so there is nothing to abandon"
        : "the ring change can no longer be abandoned, because reads have switched to the new " +
          "ring; wait for it to finish";
    throw new ClusterError("CLUSTER_CHANGE", text);
  }

  /** Called for each response of a member to a poll. */
  onPolled(from: NodeId, epoch: number, whyBusy: string | undefined): void {
    if (epoch !== this.#readyEpoch || whyBusy !== undefined) return;
    this.#ready.add(from);
    this.#advanceIfReady();
  }

  #pollMembers(): void {
    const { runtime, follower, whyBusy } = this.#parts;
    if (this.#unstored !== undefined && !this.#tryAdopt(this.#unstored)) {
      this.#broadcast(this.#unstored);
      return;
    }
    const { current } = follower;
    if (current === undefined || current.step === "stable" || !this.#isSteward(current)) return;
    if (current.epoch !== this.#readyEpoch) {
      this.#ready.clear();
      this.#readyEpoch = current.epoch;
    }
    for (const member of listChangeMembers(current)) {
      if (this.#ready.has(member)) continue;
      if (member !== runtime.nodeId) follower.poll(member, current.epoch);
      else if (whyBusy(current) === undefined) this.#ready.add(member);
    }
    this.#advanceIfReady();
  }

  #isSteward(current: Ownership): boolean {
    const { runtime, liveness } = this.#parts;
    return findSteward(current, runtime.nodeId, (node) => liveness.isUp(node)) === runtime.nodeId;
  }

  #advanceIfReady(): void {
    const { current } = this.#parts.follower;
    if (current === undefined || current.epoch !== this.#readyEpoch) return;
    // The planted bug ends a step while one member is not ready yet.
    const isBugPlanted = this.#parts.runtime.probes.isPlanted("step-before-all-know");
    const missing = listChangeMembers(current).filter((member) => !this.#ready.has(member));
    if (missing.length > (isBugPlanted ? 1 : 0)) return;
    const next = current.step === "transfer" ? switchOver(current) : completeRingChange(current);
    this.#advancing.runIfIdle(() =>
      this.#commit(current, next).catch((error: unknown) => {
        // Another steward won the race, or no majority was reached. The next poll retries.
        if (!(error instanceof ClusterError)) throw error;
      }),
    );
  }

  /** Adopts the value of the register, and returns the newest ownership. */
  async #readNewest(): Promise<Ownership> {
    const { register, follower } = this.#parts;
    const found = await register.read();
    if (found !== undefined && !this.#tryAdopt(found)) {
      const text =
        "not enough disk space to store the newest ring; free some space, or use another node";
      throw new ClusterError("CLUSTER_CHANGE", text);
    }
    const { current } = follower;
    if (current !== undefined) return current;
    const text = "the node has no ring yet; wait until it has reached a seed";
    throw new ClusterError("CLUSTER_CLOSED", text);
  }

  /** Proposes and adopts the next value (steps 2 and 3). */
  async #commit(current: Ownership, next: Ownership): Promise<Ownership> {
    const { register, runtime } = this.#parts;
    // The planted bug skips the register, so that two autoscalers can both change the ring.
    const skipsConsensus = runtime.probes.isPlanted("two-scalers-act");
    if (!skipsConsensus && !(await register.propose(current, next)))
      throw createConflictError(await this.#readNewest());
    this.#tryAdopt(next);
    this.#broadcast(next);
    return next;
  }

  /** Tries to adopt an ownership. Returns whether this node now has that epoch or a newer one. */
  #tryAdopt(ownership: Ownership): boolean {
    const { follower, runtime } = this.#parts;
    follower.learn(ownership);
    const isStored = follower.current !== undefined && follower.current.epoch >= ownership.epoch;
    // The probe counts the times that the steward's disk had no space for a new ownership.
    if (!isStored) runtime.probes.mark("a steward has no room for the next step");
    this.#unstored = isStored ? undefined : ownership;
    return isStored;
  }

  #broadcast(ownership: Ownership): void {
    for (const member of listChangeMembers(ownership))
      this.#parts.follower.sendOwnership(member, ownership);
  }
}

/** Returns the first voter that `self` believes to be up. Nodes may disagree for a while. */
export function findSteward(
  { voters, change }: Ownership,
  self: NodeId,
  isUp: (node: NodeId) => boolean,
): NodeId | undefined {
  const all = [...new Set([...voters, ...(change?.voters ?? [])])].sort();
  return all.find((node) => node === self || isUp(node));
}

function createConflictError({ epoch, step }: Ownership): ClusterError {
  const text =
    `another ring change was decided first (epoch ${epoch}, ` +
    `step ${step}); wait for it to finish`;
  return new ClusterError("CLUSTER_CHANGE", text);
}
