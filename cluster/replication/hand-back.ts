// Delivers hinted writes to their target nodes (hint-store.ts). A round processes the hints of one
// target. A round starts when the target is up, when a hint is overdue, or when the ring has
// changed.
//
// A round takes the oldest hints first, CONCURRENCY at a time. Steps for each hint:
//  1. Find the key's owners on the current ring, and read the key's current versions on this node.
//     - If the target is an owner and is up, send it the versions. As with every write, future
//       owners receive them too.
//     - If the target is an owner and has been down for longer than the hint window, send the
//       versions to all other owners, so that the key has as many copies as it can without the
//       target. Anti-entropy repairs the target later. If this node owns the key, its copy stays,
//       and only the owners that are up must receive the versions, because a data centre may be
//       unreachable.
//     - If the target is an owner and has been down for less than that, keep the hint.
//     - If the target is no longer an owner, replace the hint with hints for all current owners.
//  2. After the acknowledgement, remove the hint from memory, unless a newer hint was stored for
//     the key in the meantime.
//  3. Remove the versions if this node neither owns the key nor has another hint for it.
//  4. Delete the hint from disk. This comes last, so that the steps are repeated after a crash.
//
// Invariants:
//  I1. Each target has at most one round running at a time.

import { EngineError } from "../../engines/errors.ts";
import type { NodeContext } from "../node-context.ts";
import { type ByteBudget, pause } from "../repair/pacing.ts";
import type { NodeId } from "../runtime.ts";
import { VersioningError } from "../versioning/errors.ts";
import { Kind, Status } from "../wire/message.ts";
import type { HintEnd, HintsEvent } from "./backlog.ts";
import type { Contact } from "./consistency.ts";
import type { Hint } from "./hint-entry.ts";
import type { WaitingHint } from "./hint-store.ts";
import type { LocalKeyspace } from "./replica.ts";
import type { OpenRequest, ReplicaAnswer } from "./request-table.ts";

/** The interval at which pending hints are checked. */
const LOOK_MS = 1000;

interface HandBackParts extends RoundParts {
  readonly onEvent: (event: HintsEvent) => void;
}

export class HandBack {
  readonly #parts: HandBackParts;
  readonly #running = new Map<NodeId, Round>();
  /** For each target, the ring epoch in which all its hints were last checked. */
  readonly #epochs = new Map<NodeId, number>();
  #stopLooking: (() => void) | undefined;
  #isStopped = false;

  constructor(parts: HandBackParts) {
    this.#parts = parts;
  }

  start(): void {
    this.#parts.self.liveness.onChange((node, isUp) => {
      if (isUp) this.#begin(node);
    });
    this.#lookLater();
  }

  stop(): void {
    this.#isStopped = true;
    this.#stopLooking?.();
    for (const round of this.#running.values()) round.stop();
  }

  #lookLater(): void {
    const { self, onEvent } = this.#parts;
    this.#stopLooking = self.runtime.timers.after(LOOK_MS, () => {
      for (const event of self.hints.news()) onEvent(event);
      for (const target of self.hints.targets) this.#begin(target);
      this.#lookLater();
    });
  }

  #begin(target: NodeId): void {
    const { hints, liveness, watch, runtime, epoch } = this.#parts.self;
    if (this.#isStopped || this.#running.has(target) || !hints.hasAny(target)) return;
    const isWhole = this.#epochs.get(target) !== epoch;
    if (!isWhole && !liveness.isUp(target) && !hints.isOverdue(target)) return;
    const round = new Round(this.#parts, target, isWhole);
    this.#running.set(target, round);
    const run = async (): Promise<void> => {
      try {
        if (await round.run()) this.#epochs.set(target, epoch);
      } catch (error) {
        // If the store is failing now, a later round retries.
        if (!(error instanceof EngineError)) throw error;
        runtime.probes.mark("a hand-back met a failing store");
      } finally {
        this.#running.delete(target);
      }
    };
    watch(run());
  }
}

/** The maximum number of hints being delivered at a time. */
const LANES = 16;
/** A round ends after this many rejected writes, because the target evidently cannot accept any. */
const REFUSALS_MAX = 200;
/** A round yields to other work after skipping this many hints. */
const SLICE = 1024;
/** Approximate size of a message without its key and versions. */
const FRAME_BYTES = 50;

interface RoundParts {
  readonly self: NodeContext;
  readonly localKeyspaces: ReadonlyMap<string, LocalKeyspace>;
  readonly budget: ByteBudget;
}

/** One pass through the hints of one target. */
class Round {
  readonly #parts: RoundParts;
  readonly #target: NodeId;
  readonly #isWhole: boolean;
  #isOver = false;
  #refusals = 0;
  #waiting = 0;

  /**
   * @param isFullScan also checks hints that cannot be delivered yet, in case the ring has changed
   */
  constructor(parts: RoundParts, target: NodeId, isWhole: boolean) {
    this.#parts = parts;
    this.#target = target;
    this.#isWhole = isWhole;
  }

  /**
   * Returns whether the round ran to completion. An EngineError stops all workers and is thrown.
   */
  async run(): Promise<boolean> {
    const hints = this.#parts.self.hints.waiting(this.#target);
    const lane = async (): Promise<void> => {
      try {
        while (!this.#isOver) {
          const { value: hint, done } = hints.next();
          if (done) return;
          if (hint !== undefined) await this.#handle(hint);
        }
      } catch (error) {
        this.#isOver = true;
        throw error;
      }
    };
    const ends = await Promise.allSettled(Array.from({ length: LANES }, lane));
    for (const end of ends) if (end.status === "rejected") throw end.reason;
    return !this.#isOver;
  }

  stop(): void {
    this.#isOver = true;
  }

  async #handle(hint: WaitingHint): Promise<void> {
    const { self, localKeyspaces } = this.#parts;
    const local = localKeyspaces.get(hint.keyspace);
    if (local === undefined) return;
    const contacts = contactsOf(local, hint.key);
    const isUp = self.liveness.isUp(this.#target);
    if (!contacts.some(({ node }) => node === this.#target)) {
      await this.#replace(hint, contacts);
    } else if (!isUp && !hint.isOverdue) {
      await this.#wait();
    } else {
      const versions = await this.#read(local, hint);
      if (versions === UNREADABLE) return;
      const isEarly = self.runtime.probes.isPlanted("hint-removed-early");
      if (isEarly && self.hints.end(hint, "delivered")) await self.hints.erase(hint);
      if (isUp && (await this.#bring([this.#target], contacts, hint, versions))) {
        if (versions !== undefined) self.runtime.probes.mark("a hint was handed back");
        await this.#end(local, hint, versions, "delivered");
      } else if (hint.isOverdue) {
        await this.#expire(local, contacts, hint, versions);
      }
    }
  }

  /**
   * Skips a hint that cannot be delivered yet. All later hints are newer, so they must wait too.
   */
  async #wait(): Promise<void> {
    if (!this.#isWhole) this.#isOver = true;
    else if (++this.#waiting % SLICE === 0) await pause(this.#parts.self.runtime);
  }

  async #replace(hint: WaitingHint, contacts: readonly Contact[]): Promise<void> {
    const { hints, runtime } = this.#parts.self;
    const { keyspace, key, copyBytes } = hint;
    const others = contacts.filter(({ node }) => node !== runtime.nodeId);
    const nothing = (): void => {};
    await Promise.all(
      others.map(({ node: target }) => hints.keep({ target, keyspace, key }, copyBytes, nothing)),
    );
    if (hints.end(hint, "superseded")) await hints.erase(hint);
  }

  async #expire(
    local: LocalKeyspace,
    contacts: readonly Contact[],
    hint: WaitingHint,
    versions: Uint8Array | undefined,
  ): Promise<void> {
    const { liveness, runtime } = this.#parts.self;
    const others = contacts
      .filter(({ node, role }) => role === "primary" && node !== this.#target)
      .map(({ node }) => node);
    const remote = others.filter((node) => node !== runtime.nodeId);
    const up = remote.filter((node) => liveness.isUp(node));
    const isOurs = remote.length < others.length;
    const isAlone = runtime.probes.isPlanted("hint-expired-alone");
    // If the key has no other owner, the copy on this node may be the only one left.
    const canExpire = others.length > 0 && (isOurs || up.length === remote.length);
    if (!isAlone && !(canExpire && (await this.#bring(up, contacts, hint, versions)))) return;
    runtime.probes.mark("a hint expired");
    await this.#end(local, hint, versions, "expired");
  }

  /**
   * Sends the versions (step 1). Returns whether these nodes and all future owners acknowledged.
   */
  async #bring(
    nodes: readonly NodeId[],
    contacts: readonly Contact[],
    hint: WaitingHint,
    versions: Uint8Array | undefined,
  ): Promise<boolean> {
    if (versions === undefined) return true;
    const { self, budget } = this.#parts;
    const { nodeId } = self.runtime;
    const coming = contacts.filter(({ node, role }) => role === "pending" && node !== nodeId);
    const all = new Set([...nodes, ...coming.map(({ node }) => node)]);
    for (const node of all) {
      if (!this.#isOver) await budget.take(hint.key.length + versions.length + FRAME_BYTES);
      if (this.#isOver) return false;
      const status = await new Handing(self, node, hint, versions).answer;
      if (status === Status.ok) continue;
      this.#refusals++;
      // An unresponsive node is retried in a later round. A rejected write keeps its hint, and does
      // not block the next one.
      const isSilent = status === undefined && node === this.#target;
      if (isSilent || this.#refusals > REFUSALS_MAX) this.#isOver = true;
      return false;
    }
    return true;
  }

  /** Removes the hint and, if possible, the local copy (steps 2 to 4). Throws EngineError. */
  async #end(
    local: LocalKeyspace,
    hint: WaitingHint,
    versions: Uint8Array | undefined,
    end: HintEnd,
  ): Promise<void> {
    const { hints, runtime } = this.#parts.self;
    if (!hints.end(hint, end)) return;
    const isOurs = (): boolean => {
      return contactsOf(local, hint.key).some(({ node }) => node === runtime.nodeId);
    };
    if (versions !== undefined && !isOurs()) {
      const isDue = (held: Uint8Array): boolean => {
        if (runtime.probes.isPlanted("copy-given-up-early")) return true;
        return !hints.isKept(hint) && !isOurs() && Buffer.compare(held, versions) === 0;
      };
      local.onGiving(hint.key);
      if (await local.replica.drop(hint.key, isDue)) runtime.probes.mark("a copy was given up");
    }
    await hints.erase(hint);
  }

  async #read(local: LocalKeyspace, { key }: WaitingHint): Promise<Uint8Array | undefined> {
    try {
      return await local.replica.read(key);
    } catch (error) {
      if (!(error instanceof EngineError) && !(error instanceof VersioningError)) throw error;
      return UNREADABLE;
    }
  }
}

/** A sentinel for versions that could not be read. It is compared by identity. */
const UNREADABLE = new Uint8Array(0);

function contactsOf({ topology }: LocalKeyspace, key: Uint8Array): readonly Contact[] {
  return topology.contactsOf(topology.vnodeOf(key));
}

const TIMEOUT_MS = 1000;

/** A request that sends the versions of one key to another node. */
class Handing implements OpenRequest {
  /** The status that the other node returned, or undefined if it did not respond. */
  readonly answer: Promise<Status | undefined>;
  readonly #node: NodeContext;
  readonly #number: number;
  readonly #deadlineMs: number;
  #tell: (status: Status | undefined) => void = () => {};

  constructor(
    self: NodeContext,
    to: NodeId,
    { keyspace, key }: Pick<Hint, "keyspace" | "key">,
    versions: Uint8Array,
  ) {
    this.#node = self;
    this.#deadlineMs = self.runtime.clock.nowMs() + TIMEOUT_MS;
    this.answer = new Promise((resolve) => {
      this.#tell = resolve;
    });
    this.#number = self.requests.open(this);
    const { epoch } = self;
    const number = this.#number;
    const standsInFor = undefined;
    self.send(to, { kind: Kind.merge, number, epoch, keyspace, key, versions, standsInFor });
  }

  onAnswer(_from: NodeId, message: ReplicaAnswer): void {
    this.#node.requests.close(this.#number);
    this.#tell(message.status);
  }

  onTick(nowMs: number): void {
    if (nowMs < this.#deadlineMs) return;
    this.#node.requests.close(this.#number);
    this.#tell(undefined);
  }

  onEnd(): void {
    this.#tell(undefined);
  }
}
