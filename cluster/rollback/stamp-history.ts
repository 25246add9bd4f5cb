// The stamps that a store has had, in the file STAMP of its folder. A counter alone would not do: a
// restored store that runs while its peers are away would overtake their records. So the file lists
// the latest runs, each with its id and its last counts.
//
// Invariants:
//  I1. A stamp is announced only once it is durable, so a power loss never looks like a rollback.
//  I2. The file names a count of the seal (seal.ts) only once that is durable, for the same reason.

import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { Seal } from "./seal.ts";
import { SlotFile } from "./slot-file.ts";
import { addReplaced, type Stamp } from "./stamp.ts";

export const STAMP_FILE = "STAMP";
/** Runs before the last confirmed one matter only to peers that have gone back in time too. */
const CONFIRMED_RUNS_MAX = 8;
const RUNS_MAX = 256;

interface Run {
  readonly id: number;
  readonly ticks: number;
  readonly votes: number;
  /** Whether all other members have saved a stamp of this run. */
  readonly isConfirmed: boolean;
  /** Whether any member has. */
  readonly isSeen?: boolean;
}

interface Content {
  readonly store: number;
  /**
   * Whether the store began empty, or with `cluster restore`. Otherwise its data is from a release
   * without stamps, and so is older than any other store of this node that a peer knows.
   */
  readonly maySucceed: boolean;
  /** Whether the store is from a restore of the whole cluster, which deleted all records. */
  readonly isFromSnapshot?: boolean;
  readonly runs: readonly Run[];
  /** The ids of the stores that the node had before. Earlier releases omit it and those below. */
  readonly replaced?: readonly number[];
  /** The node's era (generation.ts) when the store last began a run. */
  readonly era?: number;
  /** The count of the seal. */
  readonly seal?: number;
}

export class StampHistory {
  readonly #file: SlotFile<Content>;
  readonly #seal: Seal;
  #content: Content;
  #lastSave: Promise<unknown> = Promise.resolve();
  /** The id of the run of this process, once that has begun. */
  #openRun: number | undefined;
  /** The number of ticks that the file has (I1). */
  #savedTicks = 0;

  /** Throws EngineError. */
  constructor(files: FileSystem, { dir, dataDir }: Record<"dir" | "dataDir", string>) {
    this.#seal = new Seal(files, dataDir);
    this.#file = new SlotFile(files, dir, STAMP_FILE);
    this.#content = this.#file.loaded ?? { store: 0, maySucceed: false, runs: [] };
  }

  /** The id of the store; 0 if it has none yet. */
  get store(): number {
    return this.#content.store;
  }

  get replaced(): readonly number[] {
    return this.#content.replaced ?? [];
  }

  /** Whether the data is from a release without stamps. */
  get predatesStamps(): boolean {
    return !this.#content.maySucceed;
  }

  get era(): number | undefined {
    return this.#content.era;
  }

  /** Whether the files of the engine were older than this history when it was opened. */
  get hasOlderFiles(): boolean {
    const { store, seal: count } = this.#content;
    return count !== undefined && this.#seal.isOlderThan({ store, count });
  }

  /** Gives the store a new id, and forgets its runs. Rejects with EngineError. */
  renew(store: number, origin: Pick<Content, "maySucceed" | "isFromSnapshot">): Promise<void> {
    // A copy of a restored store that was never opened has the same id, and so this first run.
    const first = { id: store, ticks: 0, votes: 0, isConfirmed: false };
    this.#content = { store, ...origin, runs: origin.isFromSnapshot === true ? [first] : [] };
    return this.#save();
  }

  /**
   * Begins a run. Rejects with EngineError.
   * @param votes the count in the engine, which is exact. It is undefined for a store of versions,
   *        whose start must be announced. A store of votes is unchanged until it votes.
   */
  beginRun(id: number, votes: number | undefined, era: number): Promise<void> {
    const all = this.#content.runs.map((run, i, { length }) => {
      const limit = votes ?? 0;
      return { ...run, votes: i === length - 1 ? limit : Math.min(run.votes, limit) };
    });
    const changed = all.filter((run, i) => !hasSameCounts(run, all[i - 1]));
    const confirmedAt = changed.findLastIndex(({ isConfirmed }) => isConfirmed);
    const kept = changed.slice(Math.max(0, confirmedAt - CONFIRMED_RUNS_MAX)).slice(-RUNS_MAX);
    const ticks = (kept.at(-1)?.ticks ?? 0) + (votes === undefined ? 1 : 0);
    this.#openRun = id;
    const run = { id, ticks, votes: votes ?? 0, isConfirmed: false };
    this.#content = { ...this.#content, runs: [...kept, run], era };
    return this.#sealAndSave();
  }

  /** The newest durable stamp. */
  get stamp(): Stamp {
    const { store, runs } = this.#content;
    const counts = { ticks: this.#savedTicks, votes: this.#run.votes };
    const before = runs.at(-2);
    return { store, run: hasSameCounts(counts, before) ? before!.id : this.#run.id, ...counts };
  }

  /** Rejects with EngineError. */
  tick(): Promise<void> {
    return this.#sealAndSave(() => this.#update({ ticks: this.#savedTicks + 1 }));
  }

  /** Records that the engine has made this many votes durable. */
  setVotes(votes: number): void {
    if (votes > this.#run.votes) this.#update({ votes });
  }

  /** Records that all other members have saved a stamp of this run. Rejects with EngineError. */
  confirm(): Promise<void> {
    this.#update({ isConfirmed: true });
    return this.#save();
  }

  /** Records that a member has saved a stamp of this run. The next tick saves that. */
  markSeen(): void {
    if (this.#run.isSeen !== true) this.#update({ isSeen: true });
  }

  /** Records the stores that a member knew before this one. Rejects with EngineError. */
  async inherit(ids: readonly number[]): Promise<void> {
    const earlier = ids.filter((id) => id !== this.store);
    if (earlier.every((id) => this.replaced.includes(id))) return;
    this.#content = { ...this.#content, replaced: addReplaced(this.replaced, earlier) };
    await this.#save();
  }

  /** Returns whether the store has had this stamp, or succeeds the store that had it. */
  includes(stamp: Stamp): boolean {
    const { store, maySucceed, runs } = this.#content;
    if (stamp.store !== store) return maySucceed;
    // An unknown run is in the past only if it is older than all that are listed.
    const { ticks, votes } = runs.find(({ id }) => id === stamp.run) ?? runs[0]!;
    return stamp.ticks <= ticks && stamp.votes <= votes;
  }

  /** Returns whether a peer with this record was left out of the restore that made this store. */
  isMissedRestore({ store }: Stamp): boolean {
    return this.#content.isFromSnapshot === true && store !== this.#content.store;
  }

  /**
   * Returns the runs that may have begun after the store lost the state that had this stamp. An
   * ended run that a member has seen may be from before the copy, and that member got its writes.
   */
  listRunsAfterLoss(lost?: Stamp): number[] {
    const { runs } = this.#content;
    const before = runs.findLastIndex((run) => {
      return run.isConfirmed || run.id === lost?.run || (run.isSeen && run.id !== this.#openRun);
    });
    return runs.slice(before + 1).map(({ id }) => id);
  }

  /** Resolves when no save is in progress. */
  async settle(): Promise<void> {
    await this.#lastSave;
    await this.#file.settle();
  }

  get #run(): Run {
    return this.#content.runs.at(-1)!;
  }

  #update(fields: Partial<Run>): void {
    const runs = this.#content.runs.with(-1, { ...this.#run, ...fields });
    this.#content = { ...this.#content, runs };
  }

  /** @param change is made once the seal is durable, so that no other save has it earlier (I2) */
  #sealAndSave(change?: () => void): Promise<void> {
    const { store, seal = 0 } = this.#content;
    const saving = this.#seal.trySave({ store, count: seal + 1 }).then((isSealed) => {
      if (isSealed) this.#content = { ...this.#content, seal: seal + 1 };
      change?.();
      return this.#save();
    });
    this.#lastSave = saving.catch(() => {});
    return saving;
  }

  async #save(): Promise<void> {
    const content = this.#content;
    await this.#file.save(content);
    this.#savedTicks = content.runs.at(-1)?.ticks ?? 0;
  }
}

function hasSameCounts(a: Pick<Run, "ticks" | "votes">, b: Run | undefined): boolean {
  return a.ticks === b?.ticks && a.votes === b.votes;
}
