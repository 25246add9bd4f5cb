// Writes to an engine and to a Map, and checks snapshots and cursors against copies of the Map.

import { expect } from "vitest";
import { WriteBatch } from "../../../engines/batch.ts";
import type { Cursor, Engine, Snapshot } from "../../../engines/engine.ts";
import { bytes, text } from "../support/stores.ts";

export type State = ReadonlyMap<number, string>;

/** The keys are long, so that an index that keeps deleted keys grows visibly. */
const formatKey = (key: number): string => String(key).padStart(6, "0").padEnd(120, "k");

export interface Reader {
  /** Reads a little, and compares it with the model. */
  check(): Promise<void>;
  /** Reads everything that is left, compares it, and closes the reader. */
  finish(): Promise<void>;
  close(): unknown;
}

export class ModelStore {
  readonly engine: Engine;
  readonly state = new Map<number, string>();
  /** Names the run in the message of a failure. */
  readonly label: string;
  #writeCount = 0;

  constructor(engine: Engine, label: string) {
    this.engine = engine;
    this.label = label;
  }

  /** Applies the writes, as a batch if there are several. A negative length is a delete. */
  async write(writes: readonly (readonly [key: number, valueLength: number])[]): Promise<void> {
    const batch = new WriteBatch();
    for (const [key, length] of writes) {
      if (length < 0) {
        this.state.delete(key);
        batch.delete(bytes(formatKey(key)));
        continue;
      }
      const value = `${this.#writeCount++}:`.padEnd(length, "v");
      this.state.set(key, value);
      batch.put(bytes(formatKey(key)), bytes(value));
    }
    let done: unknown;
    if (writes.length > 1) done = this.engine.batch(batch);
    else {
      batch.forEach((key, value) => {
        done = value === undefined ? this.engine.delete(key) : this.engine.put(key, value);
      });
    }
    await done;
  }

  openSnapshot(): SnapshotReader {
    return new SnapshotReader(this, this.engine.snapshot(), new Map(this.state));
  }

  openCursor(reverse: boolean): Reader {
    return new CursorReader(this.engine.scan({ reverse }), this.state, reverse, this.label);
  }
}

export class SnapshotReader implements Reader {
  readonly #store: ModelStore;
  readonly #snapshot: Snapshot;
  readonly #state: State;

  constructor(store: ModelStore, snapshot: Snapshot, state: State) {
    this.#store = store;
    this.#snapshot = snapshot;
    this.#state = state;
  }

  openCursor(reverse: boolean): Reader {
    const cursor = this.#store.engine.scan({ snapshot: this.#snapshot, reverse });
    return new CursorReader(cursor, this.#state, reverse, this.#store.label);
  }

  /** The oldest keys were probably deleted since, and the newest ones are probably too new. */
  async check(): Promise<void> {
    const { engine, state, label } = this.#store;
    for (const key of [...this.#state.keys().take(3), ...[...state.keys()].slice(-3)]) {
      const value = text(await engine.get(bytes(formatKey(key)), this.#snapshot));
      const expected = this.#state.get(key);
      if (value !== expected) expect(value, `${label}, key ${key}`).toBe(expected);
    }
  }

  async finish(): Promise<void> {
    await this.openCursor(false).finish();
    this.close();
  }

  close(): void {
    this.#snapshot.close();
  }
}

class CursorReader implements Reader {
  readonly #cursor: Cursor;
  /** The records that the cursor has yet to return, the next one last. */
  readonly #expected: [number, string][];
  readonly #label: string;

  constructor(cursor: Cursor, state: State, reverse: boolean, label: string) {
    this.#cursor = cursor;
    this.#expected = [...state].sort(([a], [b]) => (reverse ? a - b : b - a));
    this.#label = label;
  }

  async check(): Promise<void> {
    const chunk = await this.#cursor.next();
    if (chunk === undefined) {
      expect(this.#expected.length, `${this.#label}: records that a cursor missed`).toBe(0);
      return;
    }
    for (let i = 0; i < chunk.count; i++) {
      const [key, value] = this.#expected.pop() ?? [-1, ""];
      const actual = `${text(chunk.key(i))}=${text(chunk.value(i))}`;
      const expected = `${formatKey(key)}=${value}`;
      if (actual !== expected) expect(actual, this.#label).toBe(expected);
    }
  }

  async finish(): Promise<void> {
    while (this.#expected.length > 0) await this.check();
    await this.check();
    await this.close();
  }

  close(): unknown {
    return this.#cursor.close();
  }
}
