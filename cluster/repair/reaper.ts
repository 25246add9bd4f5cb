// Garbage-collects the tombstones of deleted keys. The first replica of each partition is
// responsible for that partition.
//
// A tombstone must stay for as long as an older version of its key could arrive from anywhere: a
// replica that missed the delete, a fallback node that holds a hinted write, or a delayed message.
// Elapsed time alone therefore never removes a tombstone; all members are surveyed first.
// docs/deletes.md explains why that is sufficient.
//
// Steps, for one batch of deleted keys from one partition:
//  1. Survey every member of the ring. All replicas must have exactly these tombstones, and no
//     other node may have any version of the keys.
//  2. Wait for `graceMs`. Messages that were in flight at step 1 have arrived by then, or never
//     will.
//  3. Survey again. A member that responds with the same term held no older version in between
//     (witness.ts).
//  4. All replicas remove the keys. This node does so last, so that it can retry a removal request
//     that was lost.
//
// Invariants:
//  I1. Nothing is removed while a member is down or unresponsive, because it may hold older
//      versions.
//  I2. Responses from one ring epoch do not count in another epoch.

import { EngineError } from "../../engines/errors.ts";
import { StallWatch } from "../membership/local-health.ts";
import { nodesOf, type Ownership } from "../ownership/ownership.ts";
import type { NodeId, Runtime } from "../runtime.ts";

import type { ReapingEvent } from "./events.ts";
import type { KeyspaceRepair } from "./keyspace-repair.ts";
import { type DeletedKeys, OwnedTombstones, type Terms } from "./owned-tombstones.ts";
import { EndedError } from "./remote-replica.ts";
import type { SurveyAnswer } from "./witness.ts";

/**
 * The delay from a delete to its first survey, and the poll interval, as fractions of `graceMs`.
 */
const FIRST_SHARE = 1 / 4;
const LOOK_SHARE = 1 / 16;
const LOOK_MAX_MS = 1000;

interface ReaperParts {
  readonly runtime: Runtime;
  readonly isUp: (node: NodeId) => boolean;
  /** Returns the open keyspaces. A keyspace's store may be replaced between two calls. */
  readonly keyspaces: () => readonly KeyspaceRepair[];
  readonly graceMs: number;
  /** Supervises background work: an error in it stops the node. */
  readonly watch: (work: Promise<unknown>) => void;
  readonly onEvent: (event: ReapingEvent) => void;
}

/** The combined responses of all members about the tombstones that this node still holds. */
interface Survey {
  /** The tombstones that all members confirmed, with the term of each member. */
  readonly agreed: DeletedKeys & { readonly terms: Terms };
  /** The tombstones for which at least one member holds a different version. */
  readonly doubted: DeletedKeys;
}

export class Reaper {
  readonly #parts: ReaperParts;
  /** The tombstones of each keyspace. */
  readonly #tombstones = new Map<string, OwnedTombstones>();
  readonly #timers: StallWatch;
  readonly #lookMs: number;
  #ownership: Ownership | undefined;
  #missing = "";
  #isBusy = false;
  #stopLooking: (() => void) | undefined;

  constructor(parts: ReaperParts) {
    const { runtime, keyspaces, graceMs } = parts;
    this.#parts = parts;
    this.#lookMs = Math.min(LOOK_MAX_MS, LOOK_SHARE * graceMs);
    this.#timers = new StallWatch({
      clock: runtime.clock,
      timers: runtime.timers,
      limitMs: this.#lookMs,
      onStall: () => {
        for (const { witness } of keyspaces()) witness.interrupt();
      },
    });
  }

  adopt(ownership: Ownership): void {
    this.#ownership = ownership;
    this.#tombstones.clear();
    if (this.#stopLooking === undefined) this.#lookLater();
  }

  stop(): void {
    this.#ownership = undefined;
    this.#stopLooking?.();
  }

  #lookLater(): void {
    this.#stopLooking = this.#timers.after(this.#lookMs, () => {
      this.#look();
      this.#lookLater();
    });
  }

  #look(): void {
    const ownership = this.#ownership;
    if (this.#isBusy || ownership?.step !== "stable") return;
    this.#isBusy = true;
    this.#parts.watch(
      this.#reapAll(ownership).finally(() => {
        this.#isBusy = false;
      }),
    );
  }

  async #reapAll(ownership: Ownership): Promise<void> {
    const { runtime, onEvent } = this.#parts;
    for (const repair of this.#parts.keyspaces()) {
      const owned = this.#ownedBy(repair);
      await owned.readIndex();
      let keys = 0;
      while (this.#ownership === ownership && this.#areAllUp(ownership)) {
        const nowMs = runtime.clock.nowMs();
        const due = owned.agreed.take(nowMs) ?? owned.waiting.take(nowMs);
        if (due === undefined) break;
        if (due.terms === undefined) await this.#askFirst(ownership, owned, due);
        else keys += await this.#askAgain(ownership, owned, due, due.terms);
      }
      if (keys === 0) continue;
      const kind = "tombstones-reaped";
      onEvent({ kind, atMs: runtime.clock.nowMs(), keyspace: repair.name, keys });
    }
  }

  #ownedBy(repair: KeyspaceRepair): OwnedTombstones {
    const known = this.#tombstones.get(repair.name);
    if (known?.repair === repair) return known;
    const { runtime, graceMs } = this.#parts;
    const owned = new OwnedTombstones(runtime, repair, FIRST_SHARE * graceMs);
    this.#tombstones.set(repair.name, owned);
    return owned;
  }

  /** Runs the first survey (step 1). */
  async #askFirst(ownership: Ownership, owned: OwnedTombstones, due: DeletedKeys): Promise<void> {
    const { clock } = this.#parts.runtime;
    const survey = await this.#ask(ownership, owned, due, false);
    if (this.#ownership !== ownership) return;
    const nowMs = clock.nowMs();
    owned.beginAgain(survey === undefined ? due : survey.doubted);
    const graceMs = this.#isPlanted("reap-at-once") ? 0 : this.#parts.graceMs;
    if (survey !== undefined) owned.agreed.put(survey.agreed, nowMs + graceMs);
  }

  /** Runs the second survey and the removal (steps 3 and 4). Returns the number of keys removed. */
  async #askAgain(
    ownership: Ownership,
    owned: OwnedTombstones,
    due: DeletedKeys,
    terms: Terms,
  ): Promise<number> {
    const { runtime, graceMs } = this.#parts;
    const survey = await this.#ask(ownership, owned, due, true);
    if (this.#ownership !== ownership) return 0;
    const nextMs = runtime.clock.nowMs() + graceMs;
    if (survey === undefined) {
      owned.agreed.put(due, nextMs);
      return 0;
    }
    const { agreed, doubted } = survey;
    if ([...agreed.terms].some(([node, term]) => terms.get(node) !== term)) {
      owned.beginAgain(due);
      return 0;
    }
    owned.beginAgain(doubted);
    if (agreed.tombstones.length === 0) return 0;
    if (await this.#remove(owned.repair, agreed)) return agreed.tombstones.length;
    if (this.#ownership === ownership) owned.agreed.put({ ...agreed, terms }, nextMs);
    return 0;
  }

  async #ask(
    ownership: Ownership,
    { repair }: OwnedTombstones,
    due: DeletedKeys,
    isLast: boolean,
  ): Promise<Survey | undefined> {
    if (due.terms !== undefined && this.#isPlanted("reap-whatever-is-there")) {
      return { agreed: { ...due, terms: due.terms }, doubted: { ...due, tombstones: [] } };
    }
    let members = nodesOf(ownership);
    if (this.#isPlanted("reap-after-time")) members = [];
    if (this.#isPlanted("reap-asks-replicas-alone")) members = repair.primariesOf(due.partition);
    if (this.#isPlanted("reap-asks-who-is-up")) members = members.filter(this.#parts.isUp);
    try {
      return await askAll(repair, members, due, isLast);
    } catch (error) {
      if (error instanceof EndedError || error instanceof EngineError) return undefined;
      throw error;
    }
  }

  /** Removes the keys (step 4). Returns false if a replica may still have some of them. */
  async #remove(repair: KeyspaceRepair, { partition, tombstones }: DeletedKeys): Promise<boolean> {
    const [, ...all] = repair.primariesOf(partition);
    const others = this.#ignoresTheMissing ? all.filter(this.#parts.isUp) : all;
    const failures = await Promise.all(
      others.map(async (node) => {
        try {
          return (await repair.antiEntropy.remote(node, partition).ask("drop", { tombstones }))
            .failed;
        } catch (error) {
          if (error instanceof EndedError) return tombstones.length;
          throw error;
        }
      }),
    );
    if (failures.some((failed) => failed > 0)) return false;
    return (await repair.witness.drop(tombstones)) === 0;
  }

  /** Returns whether all members are up (I1). */
  #areAllUp(ownership: Ownership): boolean {
    const { runtime, isUp, onEvent } = this.#parts;
    const { nodeId, clock } = runtime;
    if (this.#ignoresTheMissing) return true;
    const missing = nodesOf(ownership).filter((node) => node !== nodeId && !isUp(node));
    if (missing.join() !== this.#missing) {
      this.#missing = missing.join();
      let keys = 0;
      for (const { count } of this.#tombstones.values()) keys += count;
      const kind = "reaping-stopped";
      if (missing.length > 0) onEvent({ kind, atMs: clock.nowMs(), missing, keys });
    }
    return missing.length === 0;
  }

  /** True only in a simulation that has injected one of these bugs to test its checkers. */
  get #ignoresTheMissing(): boolean {
    const mistakes = ["reap-after-time", "reap-asks-replicas-alone", "reap-asks-who-is-up"];
    return mistakes.some((bug) => this.#isPlanted(bug));
  }

  #isPlanted(bug: string): boolean {
    return this.#parts.runtime.probes.isPlanted(bug);
  }
}

/**
 * Surveys all members about deleted keys of one partition. Throws ComparisonEndedError if a member
 * does not respond, and EngineError.
 */
async function askAll(
  repair: KeyspaceRepair,
  members: readonly NodeId[],
  asked: DeletedKeys,
  isLast: boolean,
): Promise<Survey> {
  const { partition } = asked;
  if (!repair.index.isReady || repair.completeness.hasRemains) throw new EndedError("not-ready");
  const own = await repair.witness.survey({ ...asked, isLast });
  // A key that no longer has this tombstone has been written since. If it was deleted again, that
  // delete has its own entry in the queue.
  const left = without(asked, new Set(own.doubted));
  const primaries = repair.primariesOf(partition);
  const [self] = primaries;
  const terms = new Map([[self!, own.term]]);
  const doubted = new Set<number>();
  const ask = async (node: NodeId): Promise<void> => {
    const answer = await askOne(repair, node, primaries.includes(node), left, isLast);
    terms.set(node, answer.term);
    for (const place of answer.doubted) doubted.add(place);
  };
  if (left.tombstones.length > 0) await Promise.all(members.filter((it) => it !== self).map(ask));
  const confirmed = left.tombstones.map((_, i) => i).filter((i) => !doubted.has(i));
  return {
    agreed: { ...without(left, doubted), terms },
    doubted: without(left, new Set(confirmed)),
  };
}

/**
 * Surveys one member. Most members are not replicas of the partition and hold none of its keys, so
 * such a member first gets an empty survey, which only checks that.
 */
async function askOne(
  repair: KeyspaceRepair,
  node: NodeId,
  isPrimary: boolean,
  { partition, tombstones }: DeletedKeys,
  isLast: boolean,
): Promise<SurveyAnswer> {
  const remote = repair.antiEntropy.remote(node, partition);
  if (!isPrimary) {
    const answer = await remote.ask("survey", { isLast, tombstones: [] });
    if (answer.doubted.length === 0) return answer;
  }
  return remote.ask("survey", { isLast, tombstones });
}

function without(all: DeletedKeys, places: ReadonlySet<number>): DeletedKeys {
  if (places.size === 0) return all;
  return { ...all, tombstones: all.tombstones.filter((_, i) => !places.has(i)) };
}
