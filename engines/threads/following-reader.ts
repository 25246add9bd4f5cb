// Reads a built-in engine from a thread other than the owner (the thread that opened it). The owner
// publishes structural changes as updates, and the reader applies them before its next read.
//
// Steps of a `get`:
//  1. Apply the owner's pending updates.
//  2. Read the key. Retry if its record has been moved, or is not written yet.
//  3. Retry if the owner applied a batch in the meantime, since the read may have seen part of it.
// After a few attempts the read is sent to the owner, so that continuous writes can delay a read
// but never starve it.

import { WriteBatch } from "../batch.ts";
import { checkBounds } from "../check-bytes.ts";
import type {
  Capabilities,
  Cursor,
  Engine,
  EngineHandle,
  EngineStats,
  MaybePromise,
  ScanChunk,
  ScanOptions,
  Snapshot,
} from "../engine.ts";
import { createClosedSnapshotError, EngineError } from "../errors.ts";
import { isUnchanged } from "../storage/index/seqlock.ts";
import { checkLimits, LOGGED_CAPABILITIES } from "../storage/record.ts";
import { attachTo, type OwnerLink } from "./attached-engine.ts";
import { Control } from "./owner.ts";

const ATTEMPTS_MAX = 8;
const EMPTY = new Uint8Array(0);
const RETRY = Symbol("again");

export abstract class FollowingReader<Update> {
  /** The result of `read` when the read must be retried. */
  static readonly retry: typeof RETRY = RETRY;
  readonly name: string;
  readonly supports: Capabilities;
  readonly #owner: OwnerLink;
  /** Counters shared with the owner: its published updates, and a seqlock version (`Control`). */
  readonly #control: Int32Array;
  #updatesSeen = -1;
  #changesSeen = -1;
  /** The number of cursors and snapshots opened so far, used to assign their ids. */
  #lastId = 0;
  #isClosed = false;

  constructor(name: string, { control }: EngineHandle, owner: OwnerLink) {
    this.name = name;
    // Scans run on the owner, and start slightly after the call, so they are not isolated.
    this.supports = { ...LOGGED_CAPABILITIES, scanIsolation: false };
    this.#owner = owner;
    this.#control = control;
  }

  /** Attaches to an open engine, through the reader that `make` returns. */
  static attach<Update>(
    handle: EngineHandle,
    make: (owner: OwnerLink) => FollowingReader<Update>,
  ): Promise<Engine> {
    return attachTo(handle, (owner) => {
      const local = make(owner);
      owner.subscribe((update) => local.applyUpdate(update as Update));
      return { local, writer: owner };
    });
  }

  protected abstract applyUpdate(update: Update): void;
  /** Reads the newest value. The caller owns it. */
  protected abstract read(key: Uint8Array): Uint8Array | undefined | typeof RETRY;
  protected abstract closeFiles(): void;

  get(key: Uint8Array, snapshot?: Snapshot): MaybePromise<Uint8Array | undefined> {
    if (this.#isClosed) throw this.#createClosedError();
    checkLimits(key, EMPTY);
    if (snapshot !== undefined) {
      return this.#owner.getMany([key], this.#getSnapshotId(snapshot)).then(([value]) => value);
    }
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      if (!this.#catchUp()) continue;
      const value = this.#tryRead(key);
      if (value !== RETRY && this.#isCurrent()) return value;
    }
    return this.#owner.getMany([key]).then(([value]) => value);
  }

  getMany(
    keys: readonly Uint8Array[],
    snapshot?: Snapshot,
  ): MaybePromise<(Uint8Array | undefined)[]> {
    if (this.#isClosed) throw this.#createClosedError();
    for (const key of keys) checkLimits(key, EMPTY);
    if (snapshot !== undefined) return this.#owner.getMany(keys, this.#getSnapshotId(snapshot));
    for (let attempt = 0; attempt < ATTEMPTS_MAX; attempt++) {
      if (!this.#catchUp()) continue;
      const values = keys.map((key) => this.#tryRead(key));
      if (values.includes(RETRY) || !this.#isCurrent()) continue;
      return values as (Uint8Array | undefined)[];
    }
    return this.#owner.getMany(keys);
  }

  /** Step 1. Reads are consistent if this returns true before them, and `#isCurrent` after them. */
  #catchUp(): boolean {
    const changes = Atomics.load(this.#control, Control.changes);
    if ((changes & 1) === 1) return false;
    if (changes === this.#changesSeen) return true;
    const update = Atomics.load(this.#control, Control.updates);
    if (update !== this.#updatesSeen) {
      this.#owner.receive();
      this.#updatesSeen = update;
    }
    this.#changesSeen = changes;
    return true;
  }

  #isCurrent(): boolean {
    return isUnchanged(this.#control, Control.changes, this.#changesSeen);
  }

  #tryRead(key: Uint8Array): Uint8Array | undefined | typeof RETRY {
    try {
      return this.read(key);
    } catch (error) {
      // The read may have hit a change whose update has not been applied yet.
      if (this.#isCurrent()) throw error;
      return RETRY;
    }
  }

  scan({ snapshot, ...options }: ScanOptions = {}): Cursor {
    if (this.#isClosed) throw this.#createClosedError();
    checkBounds(options);
    const snapshotNumber = snapshot && this.#getSnapshotId(snapshot);
    return new RemoteCursor(this.#owner, ++this.#lastId, options, snapshotNumber);
  }

  /** The owner takes the snapshot when it receives the request. */
  snapshot(): Snapshot {
    if (this.#isClosed) throw this.#createClosedError();
    return new RemoteSnapshot(this.#owner, ++this.#lastId);
  }

  stats(): EngineStats {
    return {};
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.closeFiles();
  }

  /** Returns the id under which the owner has registered the snapshot. */
  #getSnapshotId(snapshot: Snapshot): number {
    const isOwnSnapshot = snapshot instanceof RemoteSnapshot && snapshot.owner === this.#owner;
    if (isOwnSnapshot && snapshot.isOpen) return snapshot.number;
    throw createClosedSnapshotError();
  }

  #createClosedError(): EngineError {
    return new EngineError("ENGINE_CLOSED", `engine ${this.name} is closed`);
  }
}

class RemoteSnapshot implements Snapshot {
  readonly number: number;
  readonly owner: OwnerLink;
  isOpen = true;

  constructor(owner: OwnerLink, number: number) {
    this.owner = owner;
    this.number = number;
    // Ignore a failure here: it is reported by the reads that use the snapshot.
    owner.send({ kind: "snapshot", snapshot: number }).catch(() => {});
  }

  close(): void {
    this.isOpen = false;
    this.owner.send({ kind: "release", snapshot: this.number }).catch(() => {});
  }
}

/** A cursor that the owner has opened for this thread. */
class RemoteCursor implements Cursor {
  readonly #owner: OwnerLink;
  readonly #cursor: number;
  readonly #opening: Promise<unknown>;
  #isClosed = false;

  constructor(
    owner: OwnerLink,
    cursor: number,
    options: ScanOptions,
    snapshot: number | undefined,
  ) {
    this.#owner = owner;
    this.#cursor = cursor;
    // Copy the bounds: a view (including a Buffer's `slice`) would be sent with its entire buffer.
    const copied = Object.entries(options).map(([name, value]) => {
      return [name, value instanceof Uint8Array ? new Uint8Array(value) : value];
    });
    const bounds = Object.fromEntries(copied);
    this.#opening = owner.send({ kind: "scan", cursor, options: bounds, snapshot });
    // Ignore a failure here: `next` reports it.
    this.#opening.catch(() => {});
  }

  async next(): Promise<ScanChunk | undefined> {
    await this.#opening;
    if (this.#isClosed) return undefined;
    const { records } = await this.#owner.send({ kind: "next", cursor: this.#cursor });
    if (records === undefined) return undefined;
    const rows: (readonly [Uint8Array, Uint8Array])[] = [];
    WriteBatch.unpack(records).forEach((key, value) => {
      rows.push([key, value!]);
    });
    return { count: rows.length, key: (i) => rows[i]![0], value: (i) => rows[i]![1] };
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    // If the engine is closed, the owner has closed the cursor with it.
    await this.#owner.send({ kind: "end", cursor: this.#cursor }).catch((error: EngineError) => {
      if (error.code !== "ENGINE_CLOSED") throw error;
    });
  }
}
