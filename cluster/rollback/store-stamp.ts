// Announces the stamps of one open store to the other members, and detects its rollback.
//
// Steps:
//  1. The store offers its stamp to every member, and each replies with the newest one it has seen.
//  2. If the history of the store includes that stamp, the member is cleared. Otherwise the store
//     has been rolled back, and its keeper treats it as lost (repair/store-keeper.ts).
//  3. Once all members have saved a stamp of this run, the run is confirmed.
//  4. Each later stamp is offered until all members have saved it.
//
// The store serves after step 3, or without the members that are silent for START_WAIT_MS.
//
// Invariants:
//  I1. The store exchanges data only with nodes that are cleared, or whose release has no stamps.
//      So a node that has seen a later state never takes votes or versions from the older one.
//  I2. If a run was confirmed and the store is then rolled back to an earlier one, no later run is
//      confirmed while any member keeps its record.

import { ignoreEngineError } from "../../engines/errors.ts";
import { InterruptiblePauses } from "../repair/pacing.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import {
  isSameStamp,
  RollbackError,
  type Stamp,
  type StampOffer,
  type StampReply,
} from "./stamp.ts";
import type { StampHistory } from "./stamp-history.ts";

const START_WAIT_MS = 1000;
/** The round trips to a distant member that are added to the wait. */
const START_ROUND_TRIPS = 3;
const START_RETRY_MS = 100;
const RETRY_MS = 1000;
const TICK_INTERVAL_MS = 1000;
const TICK_TIMES_MAX = 64;

export interface StoreStampParts {
  readonly runtime: Runtime;
  readonly history: StampHistory;
  readonly run: number;
  /** Whether the store got its id in this run, so that no node can have seen a later state. */
  readonly isNew: boolean;
  /** Returns the other members of the ring. */
  readonly listMembers: () => readonly NodeId[];
  /** The members that did not respond while an earlier store of this process was waiting. */
  readonly silent: Set<NodeId>;
  readonly send: (to: NodeId, offer: StampOffer) => void;
  /** Called once, if the rollback is detected after `start` has resolved. */
  readonly onRollback: (error: RollbackError) => void;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
}

class Peer {
  /** The peer's record, once it is cleared. */
  known: Stamp | undefined;
  saved: Stamp | undefined;
  offeredVotes = -1;
  nextOfferMs = 0;
}

export class StoreStamp {
  /** The peers that a restore of the cluster has left out. They are never cleared. */
  readonly unrestored = new Set<NodeId>();
  /** Whether the next tick is already due, so that a further change needs no `markChanged`. */
  hasChanged = false;
  readonly #parts: StoreStampParts;
  readonly #peers = new Map<NodeId, Peer>();
  readonly #pauses: InterruptiblePauses;
  /** For the latest tick counts, the time of the first change that they do not cover. */
  readonly #changedMsByTicks = new Map<number, number>();
  #rollback: RollbackError | undefined;
  #isStarted = false;
  #isStopped = false;
  #isConfirmed = false;
  #isOpenToAll: boolean;
  #isTicking = false;
  #isRetryScheduled = false;

  constructor(parts: StoreStampParts) {
    this.#parts = parts;
    this.#pauses = new InterruptiblePauses(parts.runtime);
    this.#isOpenToAll = parts.isNew;
  }

  /** Performs steps 1 to 3. Rejects with RollbackError. */
  async start(): Promise<void> {
    const { runtime, listMembers, silent, isNew } = this.#parts;
    const { clock, network } = runtime;
    const oneWayMs = listMembers().map((node) => network.connections?.getOneWayMs(node) ?? 0);
    const endMs = clock.nowMs() + START_WAIT_MS + 2 * START_ROUND_TRIPS * Math.max(0, ...oneWayMs);
    const listAwaited = () => this.#listUninformed().filter((node) => !silent.has(node));
    this.announce();
    while (!isNew && this.#isActive && listAwaited().length > 0) {
      if (clock.nowMs() < endMs) await this.#pauses.pause(START_RETRY_MS);
      else for (const node of listAwaited()) silent.add(node);
      for (const node of listAwaited()) this.#offerIfDue(node);
    }
    if (this.#rollback !== undefined) {
      // This run has served nothing.
      const { message, laterRuns } = this.#rollback;
      throw new RollbackError(message, laterRuns.slice(0, -1));
    }
    this.#isStarted = true;
  }

  stop(): void {
    this.#isStopped = true;
    this.#pauses.interruptAll();
  }

  /** Resolves when the store's folder is no longer written to. */
  close(): Promise<void> {
    this.stop();
    return this.#parts.history.settle();
  }

  /** The id of the store. */
  get store(): number {
    return this.#parts.history.store;
  }

  /** Whether no run that this store has forgotten can have been confirmed (I2). */
  get isConfirmed(): boolean {
    return this.#isConfirmed;
  }

  /** Returns whether data may pass between this store and the node (I1). */
  admits(node: NodeId): boolean {
    if (this.#isOpenToAll) return true;
    if (this.#rollback !== undefined) return false;
    if (this.#peers.get(node)?.known !== undefined) return true;
    if (this.#isActive) this.#offerIfDue(node);
    return this.#parts.runtime.probes.isPlanted("rollback-checked-late");
  }

  /** Must be called with every change of the store, other than a vote. */
  markChanged(): void {
    if (this.hasChanged) return;
    this.hasChanged = true;
    const { history, runtime, watch } = this.#parts;
    const { ticks } = history.stamp;
    if (!this.#changedMsByTicks.has(ticks))
      this.#changedMsByTicks.set(ticks, runtime.clock.nowMs());
    if (!this.#isTicking) watch(this.#tickWhileChanged());
  }

  /** Records that the engine has made this many votes durable. */
  setVotes(votes: number): void {
    this.#parts.history.setVotes(votes);
    this.#scheduleRetry();
  }

  /** Offers the stamp to a node that is about to learn of a vote. */
  announceVotes(node: NodeId): void {
    if (node === this.#parts.runtime.nodeId) return;
    if (this.#getPeer(node).offeredVotes < this.#parts.history.stamp.votes) this.#offer(node);
  }

  /** Offers the stamp to the members that have not saved it. */
  announce(): void {
    if (!this.#isActive) return;
    const { stamp } = this.#parts.history;
    const behind = this.#parts.listMembers().filter((node) => {
      return !isSameStamp(stamp, this.#peers.get(node)?.saved);
    });
    for (const node of behind) this.#offer(node);
    if (behind.length > 0) this.#scheduleRetry();
    this.#confirmIfSaved();
  }

  /** Offers the stamp to a node that has started, and may have lost its records. */
  greet(node: NodeId): void {
    if (!this.#isActive) return;
    this.#getPeer(node).saved = undefined;
    this.#offer(node);
    this.#scheduleRetry();
  }

  /** Whether every member would detect a rollback that undid a change from before this time. */
  isKnownSince(timeMs: number): boolean {
    const { ticks } = this.#parts.history.stamp;
    return this.#parts.listMembers().every((node) => {
      const saved = this.#getSaved(node);
      if (saved === undefined) return false;
      const changedMs = this.#changedMsByTicks.get(saved.ticks);
      return changedMs === undefined ? saved.ticks === ticks : changedMs > timeMs;
    });
  }

  /** @param replaced the stores that the node had before the known one */
  receive(from: NodeId, reply: StampReply, replaced: readonly number[]): void {
    const { run, known, saved, isReplaced } = reply;
    const { history, runtime, watch } = this.#parts;
    if (run !== this.#parts.run || !this.#isActive) return;
    if (!isReplaced && history.isMissedRestore(known)) {
      this.unrestored.add(from);
      this.#peers.delete(from);
      this.#isOpenToAll = false;
      return;
    }
    this.unrestored.delete(from);
    const isRolledBack = isReplaced || !history.includes(known);
    if (isRolledBack && !runtime.probes.isPlanted("rollback-unnoticed")) {
      this.fail(`${from} has seen a later state`, known);
      return;
    }
    watch(history.inherit([...replaced, known.store]).catch(ignoreEngineError));
    const peer = this.#getPeer(from);
    const isNews = !isSameStamp(known, peer.known);
    peer.known = known;
    peer.saved = saved[0];
    if (this.#getSaved(from) !== undefined) history.markSeen();
    if (isNews && known.run !== history.stamp.run) this.#offer(from);
    if (!isSameStamp(history.stamp, peer.saved)) this.#scheduleRetry();
    this.#confirmIfSaved();
    if (!this.#isStarted && this.#listUninformed().every((node) => this.#parts.silent.has(node))) {
      this.#pauses.interruptAll();
    }
  }

  get #isActive(): boolean {
    return !this.#isStopped && this.#rollback === undefined;
  }

  /** Gives up the store, because it has gone back in time. `lost` is a stamp that it lacks. */
  fail(evidence: string, lost?: Stamp): void {
    if (!this.#isActive) return;
    const { history, onRollback, runtime } = this.#parts;
    runtime.probes.mark(`a rollback was detected ${this.#isStarted ? "late" : "at the start"}`);
    const message = `its folder has gone back in time: ${evidence}`;
    this.#rollback = new RollbackError(message, history.listRunsAfterLoss(lost));
    this.#isOpenToAll = false;
    this.#pauses.interruptAll();
    if (this.#isStarted) onRollback(this.#rollback);
  }

  #confirmIfSaved(): void {
    const { history, listMembers, watch } = this.#parts;
    const members = listMembers();
    if (this.#isConfirmed || members.some((node) => this.#getSaved(node) === undefined)) return;
    this.#isConfirmed = true;
    // A folder from the time when its node was alone does not name the members of today.
    this.#isOpenToAll ||= members.length > 0;
    watch(history.confirm().catch(ignoreEngineError));
  }

  /** Returns the stamp that the node has saved, if that is of the run of the current stamp. */
  #getSaved(node: NodeId): Stamp | undefined {
    const saved = this.#peers.get(node)?.saved;
    return saved?.run === this.#parts.history.stamp.run ? saved : undefined;
  }

  #listUninformed(): NodeId[] {
    return this.#parts.listMembers().filter((node) => this.#getSaved(node) === undefined);
  }

  #getPeer(node: NodeId): Peer {
    if (!this.#peers.has(node)) this.#peers.set(node, new Peer());
    return this.#peers.get(node)!;
  }

  #offerIfDue(node: NodeId): void {
    if (this.#parts.runtime.clock.nowMs() >= this.#getPeer(node).nextOfferMs) this.#offer(node);
  }

  #offer(node: NodeId): void {
    const { history, run, runtime, send } = this.#parts;
    const { stamp } = history;
    const peer = this.#getPeer(node);
    peer.offeredVotes = stamp.votes;
    peer.nextOfferMs = runtime.clock.nowMs() + START_RETRY_MS / 2;
    const basis = peer.known === undefined || peer.known.run === stamp.run ? [] : [peer.known];
    const isUrgent = peer.known?.run !== stamp.run || !this.#isStarted;
    send(node, { run, stamp, basis, isUrgent });
  }

  #scheduleRetry(): void {
    if (this.#isRetryScheduled) return;
    this.#isRetryScheduled = true;
    this.#parts.runtime.timers.after(RETRY_MS, () => {
      this.#isRetryScheduled = false;
      this.announce();
    });
  }

  async #tickWhileChanged(): Promise<void> {
    const { history, runtime } = this.#parts;
    this.#isTicking = true;
    // The pause keeps the file out of the request that made the change.
    await this.#pauses.pause(0);
    while (this.hasChanged && this.#isActive) {
      const beganMs = runtime.clock.nowMs();
      this.hasChanged = false;
      try {
        await history.tick();
      } catch (error) {
        ignoreEngineError(error);
        this.hasChanged = true;
      }
      const { ticks } = history.stamp;
      const times = this.#changedMsByTicks;
      if (this.hasChanged && !times.has(ticks)) times.set(ticks, beganMs);
      times.delete(ticks - TICK_TIMES_MAX);
      this.announce();
      if (this.#isActive) await this.#pauses.pause(TICK_INTERVAL_MS);
    }
    this.#isTicking = false;
  }
}
