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
//     - If the target is an owner that is declared gone and this node is leaving, the hint can
//       neither wait nor be dropped: it may be the only copy of a write. Send the versions to all
//       owners that are not gone. If there are none, a node that stays takes over the hint.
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
import { repeat } from "../periodic.ts";
import { type ByteBudget, pause } from "../repair/pacing.ts";
import type { NodeId } from "../runtime.ts";
import { VersioningError } from "../versioning/errors.ts";
import { Kind, Status } from "../wire/message.ts";
import type { HintOutcome, HintsEvent } from "./backlog.ts";
import type { Contact } from "./consistency.ts";
import type { Hint } from "./hint-entry.ts";
import type { PendingHint } from "./hint-store.ts";
import type { LocalKeyspace } from "./replica.ts";

/** The interval at which pending hints are checked. */
const POLL_MS = 1000;

interface HintDeliveryDeps extends RoundDeps {
  readonly onEvent: (event: HintsEvent) => void;
}

export class HintDelivery {
  readonly #deps: HintDeliveryDeps;
  readonly #running = new Map<NodeId, Round>();
  /** For each target, the ring epoch in which all its hints were last checked. */
  readonly #checkedEpochs = new Map<NodeId, number>();
  #cancelPoll: (() => void) | undefined;
  #isStopped = false;

  constructor(deps: HintDeliveryDeps) {
    this.#deps = deps;
  }

  start(): void {
    const { self, onEvent } = this.#deps;
    self.liveness.onChange((node, isUp) => {
      if (isUp) this.#startRound(node);
    });
    this.#cancelPoll = repeat(self.runtime.timers, POLL_MS, () => {
      for (const event of self.hints.takeEvents()) onEvent(event);
      for (const target of self.hints.targets) this.#startRound(target);
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelPoll?.();
    for (const round of this.#running.values()) round.stop();
  }

  #startRound(target: NodeId): void {
    const { hints, liveness, watch, runtime, epoch } = this.#deps.self;
    if (this.#isStopped || this.#running.has(target) || !hints.hasAny(target)) return;
    const isFullScan = this.#checkedEpochs.get(target) !== epoch;
    const isDue = hints.isOverdue(target) || mustPassOn(this.#deps.self, target);
    if (!isFullScan && !liveness.isUp(target) && !isDue) return;
    const round = new Round(this.#deps, target, isFullScan);
    this.#running.set(target, round);
    const run = async (): Promise<void> => {
      try {
        if (await round.run()) this.#checkedEpochs.set(target, epoch);
      } catch (error) {
        // If the store is failing now, a later round retries.
        if (!(error instanceof EngineError)) throw error;
        // The probe counts the delivery rounds that ended with an engine error.
        runtime.probes.mark("a hand-back met a failing store");
      } finally {
        this.#running.delete(target);
      }
    };
    watch(run());
  }
}

/** The maximum number of hints being delivered at a time. */
const CONCURRENCY = 16;
/** A round ends after this many rejected writes, because the target evidently cannot accept any. */
const REFUSALS_MAX = 200;
/** A round yields to other work after skipping this many hints. */
const YIELD_EVERY_HINTS = 1024;
/** Approximate size of a message without its key and versions. */
const FRAME_BYTES = 50;

interface RoundDeps {
  readonly self: NodeContext;
  readonly localKeyspaces: ReadonlyMap<string, LocalKeyspace>;
  readonly budget: ByteBudget;
}

/** One pass through the hints of one target. */
class Round {
  readonly #deps: RoundDeps;
  readonly #target: NodeId;
  readonly #isFullScan: boolean;
  #isStopped = false;
  #refusals = 0;
  #skipped = 0;

  /**
   * @param isFullScan also checks hints that cannot be delivered yet, in case the ring has changed
   */
  constructor(deps: RoundDeps, target: NodeId, isFullScan: boolean) {
    this.#deps = deps;
    this.#target = target;
    this.#isFullScan = isFullScan;
  }

  /**
   * Returns whether the round ran to completion. An EngineError stops all workers and is thrown.
   */
  async run(): Promise<boolean> {
    const hints = this.#deps.self.hints.iteratePending(this.#target);
    const runWorker = async (): Promise<void> => {
      try {
        while (!this.#isStopped) {
          const { value: hint, done } = hints.next();
          if (done) return;
          if (hint !== undefined) await this.#handle(hint);
        }
      } catch (error) {
        this.#isStopped = true;
        throw error;
      }
    };
    const results = await Promise.allSettled(Array.from({ length: CONCURRENCY }, runWorker));
    for (const result of results) if (result.status === "rejected") throw result.reason;
    return !this.#isStopped;
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #handle(hint: PendingHint): Promise<void> {
    const { self, localKeyspaces } = this.#deps;
    const local = localKeyspaces.get(hint.keyspace);
    if (local === undefined) return;
    const contacts = findOwners(local, hint.key);
    const isUp = self.liveness.isUp(this.#target);
    if (!contacts.some(({ node }) => node === this.#target)) {
      await this.#reassignToOwners(hint, contacts);
    } else if (mustPassOn(self, this.#target)) {
      await this.#passOn(local, contacts, hint);
    } else if (!isUp && !hint.isOverdue) {
      await this.#skip();
    } else {
      const versions = await this.#read(local, hint);
      if (versions === UNREADABLE) return;
      const isEarlyRemovalPlanted = self.runtime.probes.isPlanted("hint-removed-early");
      if (isEarlyRemovalPlanted && self.hints.remove(hint, "delivered"))
        await self.hints.erase(hint);
      if (isUp && (await this.#sendVersions([this.#target], contacts, hint, versions))) {
        // The probe counts the hints that were delivered to their target.
        if (versions !== undefined) self.runtime.probes.mark("a hint was handed back");
        await this.#finishHint(local, hint, versions, "delivered");
      } else if (hint.isOverdue) {
        await this.#expire(local, contacts, hint, versions);
      }
    }
  }

  /**
   * Skips a hint that cannot be delivered yet. All later hints are newer, so they must wait too.
   */
  async #skip(): Promise<void> {
    if (!this.#isFullScan) this.#isStopped = true;
    else if (++this.#skipped % YIELD_EVERY_HINTS === 0) await pause(this.#deps.self.runtime);
  }

  async #reassignToOwners(hint: PendingHint, contacts: readonly Contact[]): Promise<void> {
    const { hints, runtime } = this.#deps.self;
    const { keyspace, key, copyBytes } = hint;
    const others = contacts.filter(({ node }) => node !== runtime.nodeId);
    const storeNothing = (): void => {};
    await Promise.all(
      others.map(({ node: target }) =>
        hints.add({ target, keyspace, key }, copyBytes, storeNothing),
      ),
    );
    if (hints.remove(hint, "superseded")) await hints.erase(hint);
  }

  async #passOn(
    local: LocalKeyspace,
    contacts: readonly Contact[],
    hint: PendingHint,
  ): Promise<void> {
    const { gone, liveness } = this.#deps.self;
    const versions = await this.#read(local, hint);
    if (versions === UNREADABLE) return;
    const owners = contacts
      .filter(({ node, role }) => role === "primary" && !gone.includes(node))
      .map(({ node }) => node);
    if (owners.length > 0) {
      if (!owners.every((node) => liveness.isUp(node))) return;
      if (await this.#sendVersions(owners, contacts, hint, versions))
        await this.#finishHint(local, hint, versions, "expired");
      return;
    }
    for (const heir of local.topology.fallbacks(local.topology.vnodeOf(hint.key))) {
      if (gone.includes(heir) || !liveness.isUp(heir)) continue;
      if (await this.#sendVersions([heir], [], hint, versions, this.#target))
        return this.#finishHint(local, hint, versions, "superseded");
    }
  }

  async #expire(
    local: LocalKeyspace,
    contacts: readonly Contact[],
    hint: PendingHint,
    versions: Uint8Array | undefined,
  ): Promise<void> {
    const { liveness, runtime } = this.#deps.self;
    const others = contacts
      .filter(({ node, role }) => role === "primary" && node !== this.#target)
      .map(({ node }) => node);
    const remote = others.filter((node) => node !== runtime.nodeId);
    const up = remote.filter((node) => liveness.isUp(node));
    const isOwner = remote.length < others.length;
    // The planted bug expires a hint without sending its versions to the other owners.
    const isLoneExpiryPlanted = runtime.probes.isPlanted("hint-expired-alone");
    // If the key has no other owner, the copy on this node may be the only one left.
    const canExpire = others.length > 0 && (isOwner || up.length === remote.length);
    if (
      !isLoneExpiryPlanted &&
      !(canExpire && (await this.#sendVersions(up, contacts, hint, versions)))
    )
      return;
    runtime.probes.mark("a hint expired");
    await this.#finishHint(local, hint, versions, "expired");
  }

  /**
   * Sends the versions (step 1). Returns whether these nodes and all future owners acknowledged.
   * With `standsInFor`, they also store a hint for that node.
   */
  async #sendVersions(
    nodes: readonly NodeId[],
    contacts: readonly Contact[],
    hint: PendingHint,
    versions: Uint8Array | undefined,
    standsInFor?: NodeId,
  ): Promise<boolean> {
    if (versions === undefined) return true;
    const { self, budget } = this.#deps;
    const { nodeId } = self.runtime;
    const futureOwners = contacts.filter(({ node, role }) => role === "pending" && node !== nodeId);
    const all = new Set([...nodes, ...futureOwners.map(({ node }) => node)]);
    for (const node of all) {
      if (!this.#isStopped) await budget.take(hint.key.length + versions.length + FRAME_BYTES);
      if (this.#isStopped) return false;
      const status = await requestMerge(self, node, hint, versions, standsInFor);
      if (status === Status.ok) continue;
      this.#refusals++;
      // An unresponsive node is retried in a later round. A rejected write keeps its hint, and does
      // not block the next one.
      const isTargetUnresponsive = status === undefined && node === this.#target;
      if (isTargetUnresponsive || this.#refusals > REFUSALS_MAX) this.#isStopped = true;
      return false;
    }
    return true;
  }

  /** Removes the hint and, if possible, the local copy (steps 2 to 4). Throws EngineError. */
  async #finishHint(
    local: LocalKeyspace,
    hint: PendingHint,
    versions: Uint8Array | undefined,
    end: HintOutcome,
  ): Promise<void> {
    const { hints, runtime } = this.#deps.self;
    if (!hints.remove(hint, end)) return;
    const isOwner = (): boolean => {
      return findOwners(local, hint.key).some(({ node }) => node === runtime.nodeId);
    };
    // A copy that stays is removed later, by repair/handoff.ts.
    if (versions !== undefined && !isOwner() && local.keepsRecords?.() !== true) {
      const canDrop = (stored: Uint8Array): boolean => {
        // The planted bug removes the local copy without the checks below.
        if (runtime.probes.isPlanted("copy-given-up-early")) return true;
        return !hints.hasHintForKey(hint) && !isOwner() && Buffer.compare(stored, versions) === 0;
      };
      local.onDroppingCopy(hint.key);
      // The probe counts the local copies that were removed.
      if (await local.replica.drop(hint.key, canDrop)) runtime.probes.mark("a copy was given up");
    }
    await hints.erase(hint);
  }

  async #read(local: LocalKeyspace, { key }: PendingHint): Promise<Uint8Array | undefined> {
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

/** Whether this node is leaving the ring, and the target will never accept its hints. */
function mustPassOn({ hints, gone }: NodeContext, target: NodeId): boolean {
  return hints.isClosed && gone.includes(target);
}

function findOwners({ topology }: LocalKeyspace, key: Uint8Array): readonly Contact[] {
  return topology.contactsOf(topology.vnodeOf(key));
}

const TIMEOUT_MS = 1000;

/** Sends the versions of a key. Resolves to the node's status, or undefined if it is silent. */
function requestMerge(
  self: NodeContext,
  to: NodeId,
  { keyspace, key }: Hint,
  versions: Uint8Array,
  standsInFor: NodeId | undefined,
): Promise<Status | undefined> {
  const { runtime, requests, epoch } = self;
  const { promise, resolve } = Promise.withResolvers<Status | undefined>();
  const deadlineMs = runtime.clock.nowMs() + TIMEOUT_MS;
  const close = (status: Status | undefined): void => {
    requests.close(number);
    resolve(status);
  };
  const number = requests.open({
    onResponse: (_from, { status }) => close(status),
    onTick: (nowMs) => {
      if (nowMs >= deadlineMs) close(undefined);
    },
    onEnd: () => resolve(undefined),
  });
  self.send(to, { kind: Kind.merge, number, epoch, keyspace, key, versions, standsInFor });
  return promise;
}
