// The newest stamps that other nodes have announced for their stores, in the file peers/STAMPS.
//
// Invariants:
//  I1. A record is replaced by the stamp of another run only if that run has examined the record.
//      So a restored store cannot erase the evidence of its rollback, and nor can a late message.
//  I2. A store tells every member which stores it has replaced, so new members know of those too.

import { EngineError } from "../../engines/errors.ts";
import type { NodeId, Runtime } from "../runtime.ts";
import { SlotFile } from "./slot-file.ts";
import { addReplaced, isSameStamp, type Stamp, type StampOffer, type StampReply } from "./stamp.ts";

export const PEERS_FOLDER = "peers";
/** Limits the syncs that announcements cause. A killed node forgets those of this period. */
const SAVE_INTERVAL_MS = 250;

interface PeerRecord {
  readonly stamp: Stamp;
  /** The ids of the stores that the node had before. */
  readonly replaced: readonly number[];
}

interface PeerStampsParts {
  readonly runtime: Runtime;
  readonly dir: string;
  readonly reply: (
    to: NodeId,
    store: string,
    reply: StampReply,
    replaced: readonly number[],
  ) => void;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
}

export class PeerStamps {
  readonly #parts: PeerStampsParts;
  readonly #file: SlotFile<Readonly<Record<string, PeerRecord>>>;
  /** The records in memory and on disk, by "NODE STORE". */
  readonly #records: Map<string, PeerRecord>;
  #saved: ReadonlyMap<string, PeerRecord>;
  /** The replies to send after the next save, by the same key. */
  #owedReplies = new Map<string, () => void>();
  #isUrgent = false;
  #isSaving = false;
  #isStopped = false;
  #nextSaveMs = 0;
  #cancelTimer: (() => void) | undefined;

  /** Throws EngineError. */
  constructor(parts: PeerStampsParts) {
    this.#parts = parts;
    this.#file = new SlotFile(parts.runtime.files, parts.dir, "STAMPS");
    this.#records = new Map(Object.entries(this.#file.loaded ?? {}));
    this.#saved = new Map(this.#records);
  }

  /** Whether the node had saved no records when it started. */
  get wasEmpty(): boolean {
    return this.#file.loaded === undefined;
  }

  /** Returns the id of the node's store that an earlier process has recorded, if any. */
  findEarlierStore(node: NodeId, keyspace: string): number | undefined {
    return this.#file.loaded?.[`${node} ${keyspace}`]?.stamp.store;
  }

  /** @param replaced the stores that the offered one has replaced (I2) */
  receive(from: NodeId, store: string, offer: StampOffer, replaced: readonly number[]): void {
    const key = `${from} ${store}`;
    let record = applyOffer(this.#records.get(key), offer);
    if (record.stamp.store === offer.stamp.store && replaced.length > 0) {
      record = { ...record, replaced: addReplaced(record.replaced, replaced) };
    }
    this.#records.set(key, record);
    const reply = (): void => {
      if (!this.#records.has(key)) return;
      const { stamp: known, replaced } = this.#records.get(key)!;
      const saved = this.#saved.has(key) ? [this.#saved.get(key)!.stamp] : [];
      const isReplaced = replaced.includes(offer.stamp.store);
      this.#parts.reply(from, store, { run: offer.run, known, saved, isReplaced }, replaced);
    };
    const isSaved = isSameStamp(record.stamp, this.#saved.get(key)?.stamp);
    if (offer.isUrgent || isSaved || !isSameStamp(record.stamp, offer.stamp)) reply();
    if (isSaved) return;
    this.#owedReplies.set(key, reply);
    this.#isUrgent ||= offer.isUrgent;
    this.#scheduleSave();
  }

  forget(node: NodeId, store: string): void {
    this.#remove(`${node} ${store}`);
  }

  forgetAll(): void {
    for (const key of [...this.#records.keys()]) this.#remove(key);
  }

  #remove(key: string): void {
    if (!this.#records.delete(key)) return;
    this.#owedReplies.set(key, () => {});
    this.#scheduleSave();
  }

  /** Saves the records for the last time. */
  async close(): Promise<void> {
    this.#isStopped = true;
    this.#cancelTimer?.();
    if (this.#owedReplies.size > 0) await this.#save();
    await this.#file.settle();
  }

  #scheduleSave(): void {
    if (this.#isSaving || this.#isStopped || this.#owedReplies.size === 0) return;
    if (this.#cancelTimer !== undefined && !this.#isUrgent) return;
    const { runtime, watch } = this.#parts;
    const delayMs = this.#isUrgent ? 0 : Math.max(0, this.#nextSaveMs - runtime.clock.nowMs());
    this.#cancelTimer?.();
    this.#cancelTimer = runtime.timers.after(delayMs, () => watch(this.#save()));
  }

  async #save(): Promise<void> {
    const records = new Map(this.#records);
    const replies = this.#owedReplies;
    this.#owedReplies = new Map();
    this.#cancelTimer = undefined;
    this.#isUrgent = false;
    this.#isSaving = true;
    try {
      await this.#file.save(Object.fromEntries(records));
      this.#saved = records;
      if (!this.#isStopped) for (const reply of replies.values()) reply();
    } catch (error) {
      // The other nodes repeat their offers until they are saved.
      if (!(error instanceof EngineError)) throw error;
    }
    this.#isSaving = false;
    this.#nextSaveMs = this.#parts.runtime.clock.nowMs() + SAVE_INTERVAL_MS;
    this.#scheduleSave();
  }
}

function applyOffer(record: PeerRecord | undefined, { stamp, basis }: StampOffer): PeerRecord {
  if (record === undefined) return { stamp, replaced: [] };
  const { stamp: known, replaced } = record;
  if (known.store === stamp.store && known.run === stamp.run) {
    const ticks = Math.max(known.ticks, stamp.ticks);
    return { stamp: { ...known, ticks, votes: Math.max(known.votes, stamp.votes) }, replaced };
  }
  if (!isSameStamp(known, basis[0])) return record;
  if (known.store === stamp.store) return { stamp, replaced };
  return { stamp, replaced: addReplaced(replaced, [known.store]) };
}
