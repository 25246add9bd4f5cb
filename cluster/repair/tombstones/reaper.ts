// Garbage-collects the tombstones of deleted keys. The first replica of each partition is
// responsible for that partition.
//
// A tombstone must stay for as long as an older version of its key could arrive from anywhere: a
// replica that missed the delete, a fallback node that holds a hinted write, or a delayed message.
// Elapsed time alone therefore never removes a tombstone; all members are surveyed first.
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
// Why that is sufficient. After step 1 no store has an older version, and a version that was still
// in flight has arrived by step 3. A replica ignores that version, since it has the tombstone. Any
// other node still has it, or has handed it over and responds with another term. So nothing older
// exists after step 3, and a late, repeated or missed removal does no harm. If anti-entropy copies
// a tombstone back, a later round removes it. A new write in between is kept, since the hash of its
// versions differs.
//
// Invariants:
//  I1. Nothing is removed while a member is down or unresponsive, because it may hold older
//      versions.
//  I2. Responses from one ring epoch do not count in another epoch.

import { EngineError } from "../../../engines/errors.ts";
import { StallWatch } from "../../membership/local-health.ts";
import { listRingNodes, type Ownership } from "../../ownership/ownership.ts";
import { repeat, SoleTask } from "../../periodic.ts";
import type { NodeId, Runtime } from "../../runtime.ts";
import type { ReapingEvent } from "../events.ts";
import type { KeyspaceRepair } from "../keyspace-repair.ts";
import { ComparisonEndedError } from "../remote-replica.ts";
import { type DeletedKeys, OwnedTombstones, type WitnessTerms } from "./owned-tombstones.ts";
import type { SurveyResponse } from "./witness.ts";

/**
 * The delay from a delete to its first survey, and the poll interval, as fractions of `graceMs`.
 */
const FIRST_SURVEY_FRACTION = 1 / 4;
const POLL_FRACTION = 1 / 16;
const POLL_MAX_MS = 1000;

interface ReaperDeps {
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
  readonly confirmed: DeletedKeys & { readonly terms: WitnessTerms };
  /** The tombstones for which at least one member holds a different version. */
  readonly unconfirmed: DeletedKeys;
}

export class Reaper {
  readonly #deps: ReaperDeps;
  /** The tombstones of each keyspace. */
  readonly #tombstones = new Map<string, OwnedTombstones>();
  readonly #timers: StallWatch;
  readonly #pollMs: number;
  #ownership: Ownership | undefined;
  #lastMissingMembers = "";
  readonly #reaping: SoleTask;
  #cancelPoll: (() => void) | undefined;

  constructor(deps: ReaperDeps) {
    const { runtime, keyspaces, graceMs } = deps;
    this.#deps = deps;
    this.#reaping = new SoleTask(deps.watch);
    this.#pollMs = Math.min(POLL_MAX_MS, POLL_FRACTION * graceMs);
    this.#timers = new StallWatch({
      clock: runtime.clock,
      timers: runtime.timers,
      limitMs: this.#pollMs,
      onStall: () => {
        for (const { witness } of keyspaces()) witness.recordStall();
      },
    });
  }

  adopt(ownership: Ownership): void {
    this.#ownership = ownership;
    this.#tombstones.clear();
    this.#cancelPoll ??= repeat(this.#timers, this.#pollMs, () => this.#poll());
  }

  stop(): void {
    this.#ownership = undefined;
    this.#cancelPoll?.();
  }

  #poll(): void {
    const ownership = this.#ownership;
    if (ownership?.step === "stable") this.#reaping.runIfIdle(() => this.#reapAll(ownership));
  }

  async #reapAll(ownership: Ownership): Promise<void> {
    const { runtime, onEvent } = this.#deps;
    for (const repair of this.#deps.keyspaces()) {
      const owned = this.#getOwnedTombstones(repair);
      await owned.scanNextPartition();
      let keys = 0;
      while (this.#ownership === ownership && this.#areAllUp(ownership)) {
        const nowMs = runtime.clock.nowMs();
        const due = owned.confirmed.take(nowMs) ?? owned.waiting.take(nowMs);
        if (due === undefined) break;
        if (due.terms === undefined) await this.#runFirstSurvey(ownership, owned, due);
        else keys += await this.#surveyAgainAndRemove(ownership, owned, due, due.terms);
      }
      if (keys === 0) continue;
      const kind = "tombstones-reaped";
      onEvent({ kind, atMs: runtime.clock.nowMs(), keyspace: repair.name, keys });
    }
  }

  #getOwnedTombstones(repair: KeyspaceRepair): OwnedTombstones {
    const cached = this.#tombstones.get(repair.name);
    if (cached?.repair === repair) return cached;
    const { runtime, graceMs } = this.#deps;
    const owned = new OwnedTombstones(runtime, repair, FIRST_SURVEY_FRACTION * graceMs);
    this.#tombstones.set(repair.name, owned);
    return owned;
  }

  /** Runs the first survey (step 1). */
  async #runFirstSurvey(
    ownership: Ownership,
    owned: OwnedTombstones,
    due: DeletedKeys,
  ): Promise<void> {
    const { clock } = this.#deps.runtime;
    const survey = await this.#trySurvey(ownership, owned, due, false);
    if (this.#ownership !== ownership) return;
    const nowMs = clock.nowMs();
    owned.requeue(survey === undefined ? due : survey.unconfirmed);
    const graceMs = this.#isPlanted("reap-at-once") ? 0 : this.#deps.graceMs;
    if (survey !== undefined) owned.confirmed.addBatch(survey.confirmed, nowMs + graceMs);
  }

  /** Runs the second survey and the removal (steps 3 and 4). Returns the number of keys removed. */
  async #surveyAgainAndRemove(
    ownership: Ownership,
    owned: OwnedTombstones,
    due: DeletedKeys,
    terms: WitnessTerms,
  ): Promise<number> {
    const { runtime, graceMs } = this.#deps;
    const survey = await this.#trySurvey(ownership, owned, due, true);
    if (this.#ownership !== ownership) return 0;
    const nextMs = runtime.clock.nowMs() + graceMs;
    if (survey === undefined) {
      owned.confirmed.addBatch(due, nextMs);
      return 0;
    }
    const { confirmed, unconfirmed } = survey;
    if ([...confirmed.terms].some(([node, term]) => terms.get(node) !== term)) {
      owned.requeue(due);
      return 0;
    }
    owned.requeue(unconfirmed);
    if (confirmed.tombstones.length === 0) return 0;
    if (await this.#remove(owned.repair, confirmed)) return confirmed.tombstones.length;
    if (this.#ownership === ownership) owned.confirmed.addBatch({ ...confirmed, terms }, nextMs);
    return 0;
  }

  async #trySurvey(
    ownership: Ownership,
    { repair }: OwnedTombstones,
    due: DeletedKeys,
    isLast: boolean,
  ): Promise<Survey | undefined> {
    // Bugs planted to test the simulator, in order: skip the second survey; survey no other node;
    // survey only the replicas; survey only the members that are up.
    if (due.terms !== undefined && this.#isPlanted("reap-whatever-is-there")) {
      return { confirmed: { ...due, terms: due.terms }, unconfirmed: { ...due, tombstones: [] } };
    }
    let members = listRingNodes(ownership);
    if (this.#isPlanted("reap-after-time")) members = [];
    if (this.#isPlanted("reap-asks-replicas-alone")) members = repair.listPrimaries(due.partition);
    if (this.#isPlanted("reap-asks-who-is-up")) members = members.filter(this.#deps.isUp);
    try {
      return await surveyMembers(repair, members, due, isLast);
    } catch (error) {
      if (error instanceof ComparisonEndedError || error instanceof EngineError) return undefined;
      throw error;
    }
  }

  /** Removes the keys (step 4). Returns false if a replica may still have some of them. */
  async #remove(repair: KeyspaceRepair, { partition, tombstones }: DeletedKeys): Promise<boolean> {
    const [, ...all] = repair.listPrimaries(partition);
    const others = this.#ignoresDownMembers ? all.filter(this.#deps.isUp) : all;
    const failures = await Promise.all(
      others.map(async (node) => {
        try {
          return (
            await repair.antiEntropy
              .getRemoteReplica(node, partition)
              .request("drop", { tombstones })
          ).failed;
        } catch (error) {
          if (error instanceof ComparisonEndedError) return tombstones.length;
          throw error;
        }
      }),
    );
    if (failures.some((failed) => failed > 0)) return false;
    return (await repair.witness.drop(tombstones)) === 0;
  }

  /** Returns whether all members are up (I1). */
  #areAllUp(ownership: Ownership): boolean {
    const { runtime, isUp, onEvent } = this.#deps;
    const { nodeId, clock } = runtime;
    if (this.#ignoresDownMembers) return true;
    const missing = listRingNodes(ownership).filter((node) => node !== nodeId && !isUp(node));
    if (missing.join() !== this.#lastMissingMembers) {
      this.#lastMissingMembers = missing.join();
      let keys = 0;
      for (const { count } of this.#tombstones.values()) keys += count;
      const kind = "reaping-stopped";
      if (missing.length > 0) onEvent({ kind, atMs: clock.nowMs(), missing, keys });
    }
    return missing.length === 0;
  }

  /** True only in a simulation that has injected one of these bugs to test its checkers. */
  get #ignoresDownMembers(): boolean {
    const bugs = ["reap-after-time", "reap-asks-replicas-alone", "reap-asks-who-is-up"];
    return bugs.some((bug) => this.#isPlanted(bug));
  }

  #isPlanted(bug: string): boolean {
    return this.#deps.runtime.probes.isPlanted(bug);
  }
}

/**
 * Surveys all members about deleted keys of one partition. Throws ComparisonEndedError if a member
 * does not respond, and EngineError.
 */
async function surveyMembers(
  repair: KeyspaceRepair,
  members: readonly NodeId[],
  batch: DeletedKeys,
  isLast: boolean,
): Promise<Survey> {
  const { partition } = batch;
  if (!repair.index.isReady || repair.completeness.hasDamagedStores)
    throw new ComparisonEndedError("not-ready");
  const localSurvey = await repair.witness.survey({ ...batch, isLast });
  // A key that no longer has this tombstone has been written since. If it was deleted again, that
  // delete has its own entry in the queue.
  const remaining = omitTombstones(batch, new Set(localSurvey.unconfirmed));
  const primaries = repair.listPrimaries(partition);
  const [self] = primaries;
  const terms = new Map([[self!, localSurvey.term]]);
  const unconfirmedIndexes = new Set<number>();
  const collectResponse = async (node: NodeId): Promise<void> => {
    const response = await surveyMember(repair, node, primaries.includes(node), remaining, isLast);
    terms.set(node, response.term);
    for (const index of response.unconfirmed) unconfirmedIndexes.add(index);
  };
  if (remaining.tombstones.length > 0)
    await Promise.all(members.filter((member) => member !== self).map(collectResponse));
  const confirmedIndexes = remaining.tombstones
    .map((_, i) => i)
    .filter((i) => !unconfirmedIndexes.has(i));
  return {
    confirmed: { ...omitTombstones(remaining, unconfirmedIndexes), terms },
    unconfirmed: omitTombstones(remaining, new Set(confirmedIndexes)),
  };
}

/**
 * Surveys one member. Most members are not replicas of the partition and hold none of its keys, so
 * such a member first gets an empty survey, which only checks that.
 */
async function surveyMember(
  repair: KeyspaceRepair,
  node: NodeId,
  isPrimary: boolean,
  { partition, tombstones }: DeletedKeys,
  isLast: boolean,
): Promise<SurveyResponse> {
  const remote = repair.antiEntropy.getRemoteReplica(node, partition);
  if (!isPrimary) {
    const response = await remote.request("survey", { isLast, tombstones: [] });
    if (response.unconfirmed.length === 0) return response;
  }
  return remote.request("survey", { isLast, tombstones });
}

function omitTombstones(all: DeletedKeys, indexes: ReadonlySet<number>): DeletedKeys {
  if (indexes.size === 0) return all;
  return { ...all, tombstones: all.tombstones.filter((_, i) => !indexes.has(i)) };
}
