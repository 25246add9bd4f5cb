// Scans all vote records when the plan (the assignment of keys to nodes) changes: decided states
// move to the next voters, and former voters delete their records.
//
// Every node runs the task "hand over" while both lists of voters decide jointly:
//  1. The node waits until its disk covers every key that it ever voted on: a lost disk may have
//     held a key that no other node would hand over (recovery.ts refills the disk).
//  2. Each key with two lists of voters is read once. Such a get completes when majorities of both
//     lists have accepted the same ballot (proposal.ts). The state is sent only if the next voters
//     do not have it.
// After an interruption the scan starts over; a key that was already handed over costs one round of
// read-only peeks.
//
// The task "forget" runs once the next voters decide alone. It deletes each key on which this node
// no longer votes.
//
// Why the next voters may then decide alone. Votes belong to one epoch (electorate.ts), and a node
// never returns to an older epoch. Suppose that the current voters alone decided a write. A
// majority of them has records of the key, and each of these that is not permanently gone reads the
// key under both lists, after its last vote under the old list alone. This get sees the decision,
// since majorities of the current voters overlap, and leaves it, or a later state, with a majority
// of the next voters. Its ballot is higher than any that a majority of the current voters ever
// promised, so no older proposal can still succeed. For the same reason a former voter may delete
// its records: its vote is not part of any majority that still counts.
//
// Invariants:
//  I1. "hand over" completes only after it has read every key that had two lists of voters and a
//      record when the task began.
//
// Each member sweeps its own disk. A single node that read all keys would have to collect their
// names from a majority of each list, and start again whenever it fails.

import type { Engine } from "../../engines/engine.ts";
import { EngineError } from "../../engines/errors.ts";
import { ClusterError } from "../errors.ts";
import { pause } from "../repair/pacing.ts";
import type { Runtime } from "../runtime.ts";
import { toMapKey } from "../wire/bytes.ts";
import type { Acceptor, RecordTable } from "./acceptor.ts";
import type { Electorates } from "./electorate.ts";
import { type KeyPage, readKeyPage } from "./recovery.ts";
import type { RegisterAnswer } from "./request.ts";
import type { VoterEligibility } from "./voter-eligibility.ts";

/**
 * Simulation digests include this text, so its wording is fixed. The voters of a new cluster send
 * it too, although they have lost nothing, so users see another text.
 */
export const CATCHING_UP_REASON =
  "it lost its disk, and has not got back all keys that it votes on";

const READ_TIMEOUT_MS = 2000;
const RETRY_MS = 200;
/** The number of concurrent reads. */
const READERS = 8;
/** The approximate total size of the messages of one get, for throttling. */
const GET_BYTES = 500;

export type SweepTask = "hand over" | "forget";

export interface SweepParts {
  readonly runtime: Runtime;
  readonly engine: Engine;
  readonly records: RecordTable;
  readonly electorates: Electorates;
  readonly eligibility: VoterEligibility;
  readonly acceptor: Acceptor;
  readonly read: (key: Uint8Array, timeoutMs: number) => Promise<RegisterAnswer>;
  /** Returns undefined if the bytes may be sent now, else a promise that resolves when they may. */
  readonly pace: (bytes: number) => Promise<void> | undefined;
  /** Supervises a background task: if the task rejects, the node stops. */
  readonly watch: (work: Promise<unknown>) => void;
}

export class Sweep {
  readonly #parts: SweepParts;
  /** The sequence number of the current or last sweep. Incrementing it cancels a running sweep. */
  #generation = 0;
  /**
   * Why the current sweep is still running; undefined once it has finished. The text is sent to
   * other nodes, so it is part of simulation digests.
   */
  #busyReason: string | undefined;

  constructor(parts: SweepParts) {
    this.#parts = parts;
  }

  /** Cancels the current task and starts the given task. */
  begin(task: SweepTask): void {
    this.stop();
    this.#busyReason = "it has only just started to hand over keys";
    const generation = this.#generation;
    this.#parts.watch(task === "forget" ? this.#forget(generation) : this.#handOver(generation));
  }

  /** Returns why the last sweep is still running, or undefined if it is complete. */
  busyReason(): string | undefined {
    return this.#busyReason;
  }

  stop(): void {
    this.#generation++;
  }

  async #handOver(generation: number): Promise<void> {
    const { records, electorates, runtime } = this.#parts;
    if (runtime.probes.isPlanted("consensus-unread-keys")) {
      this.#busyReason = undefined;
      return;
    }
    // A scan may miss writes that are still pending.
    await records.allSettled();
    while (!this.#coversAllKeys()) {
      this.#busyReason = CATCHING_UP_REASON;
      await pause(this.#parts.runtime, RETRY_MS);
      if (this.#generation !== generation) return;
    }
    let read = 0;
    const isDone = await this.#forEachPage(generation, async (keys) => {
      const moving = keys.filter((key) => electorates.getForKey(key).isChanging);
      const readers = Array.from({ length: READERS }, async (_, first) => {
        for (let i = first; i < moving.length; i += READERS)
          await this.#readOnce(generation, moving[i]!);
      });
      await Promise.all(readers);
      read += moving.length;
      this.#busyReason = `it is handing over keys to their next voters (${read} done so far)`;
    });
    if (!isDone) return;
    this.#busyReason = undefined;
    runtime.probes.mark("consensus handed all keys over");
  }

  async #forget(generation: number): Promise<void> {
    const { acceptor, electorates, pace, runtime } = this.#parts;
    await this.#forEachPage(generation, async (keys) => {
      for (const key of keys) {
        if (electorates.getForKey(key).indexOf(runtime.nodeId) >= 0) continue;
        await pace(key.length);
        if (this.#generation !== generation) return;
        acceptor.forget(toMapKey(key), key);
      }
    });
  }

  /**
   * Whether this disk can vote on every key on which an earlier disk of this node voted: a missing
   * record must mean that the node never voted on the key (`canTrustAbsence`).
   */
  #coversAllKeys(): boolean {
    const { eligibility, electorates } = this.#parts;
    // `own` lists the electorates (voter sets) that include this node; `peers` are their other
    // nodes.
    const { own, peers } = electorates;
    // Whether the node had an earlier disk is known only after the handshake with every peer.
    if (own === undefined || peers === undefined || !eligibility.isKnownTo(peers)) return false;
    return own.every((electorate) => eligibility.canTrustAbsence(electorate));
  }

  /** Calls `visit` for each page of keys. Resolves to false if the sweep was cancelled. */
  async #forEachPage(
    generation: number,
    visit: (keys: readonly Uint8Array[]) => Promise<void>,
  ): Promise<boolean> {
    let after: Uint8Array | undefined;
    while (this.#generation === generation) {
      const page = await this.#readPage(after);
      if (page === undefined) {
        await pause(this.#parts.runtime, RETRY_MS);
        continue;
      }
      await visit(page.keys);
      after = page.next;
      if (after === undefined) return this.#generation === generation;
    }
    return false;
  }

  /** Reads a page of keys. Returns undefined if the engine cannot read at the moment. */
  async #readPage(after: Uint8Array | undefined): Promise<KeyPage | undefined> {
    try {
      return await readKeyPage(this.#parts.engine, after);
    } catch (error) {
      if (!(error instanceof EngineError)) throw error;
      this.#parts.runtime.probes.mark("consensus could not list");
      return undefined;
    }
  }

  async #readOnce(generation: number, key: Uint8Array): Promise<void> {
    const { read, pace } = this.#parts;
    while (this.#generation === generation) {
      try {
        const { value } = await read(key, READ_TIMEOUT_MS);
        await pace(GET_BYTES + key.length + (value?.length ?? 0));
        return;
      } catch (error) {
        if (!(error instanceof ClusterError)) throw error;
        this.#parts.runtime.probes.mark("consensus reads a key again to hand it over");
      }
      await pause(this.#parts.runtime, RETRY_MS);
    }
  }
}
