// The batches of the check. Each set of keys is written once or twice, and then never again, so the
// store shows for every batch whether it has applied.
//
// If the run's batch changes records, a first batch of the same size creates them. A set has then
// three valid states: absent, created and changed. Otherwise it is either absent or inserted.

import { WriteBatch } from "../../../engines/batch.ts";
import type { Engine } from "../../../engines/engine.ts";
import { mixWord } from "../../../workloads/keys.ts";
import { type BatchFinding, type BatchShape, NO_VALUE } from "./messages.ts";

/** A key begins with its number. A shorter one is lengthened, at the cost of its value. */
const NUMBER_BYTES = 4;
/** The keys and values of a batch begin at so many different offsets of the pool. */
const OFFSETS = 4093;

type Value = Uint8Array | undefined;

export class KeySets {
  /** The number of batches that each set gets: 1 or 2. */
  readonly passCount: number;
  readonly #shape: BatchShape;
  readonly #keyCount: number;
  /** The values of each pass. */
  readonly #values: readonly (readonly Value[])[];
  /** One batch for each pass. An engine copies its arguments, so all clients share them. */
  readonly #batches: readonly WriteBatch[];
  readonly #views: readonly DataView[];

  constructor(shape: BatchShape) {
    const { keyLengths, valueLengths, changesRecords } = shape;
    const longest = Math.max(findMax(keyLengths), findMax(valueLengths));
    const pool = new Uint8Array(longest + OFFSETS).map((_, i) => mixWord(i));
    // An old value differs from the new one in every byte.
    const oldPool = pool.map((byte) => ~byte);
    const slice = (source: Uint8Array, i: number, length: number) => {
      return source.subarray(i % OFFSETS, (i % OFFSETS) + Math.max(0, length));
    };
    const sliceValue = (source: Uint8Array, i: number) => {
      return slice(source, i, valueLengths[i]! - Math.max(0, NUMBER_BYTES - keyLengths[i]!));
    };
    const values = Array.from(valueLengths, (length, i) => {
      return length === NO_VALUE ? undefined : sliceValue(pool, i);
    });
    this.#values = changesRecords
      ? [values.map((_, i) => sliceValue(oldPool, i)), values]
      : [values];
    this.#batches = this.#values.map((ofPass) => {
      const batch = new WriteBatch();
      for (const [i, value] of ofPass.entries()) {
        const key = slice(pool, i, Math.max(NUMBER_BYTES, keyLengths[i]!));
        if (value === undefined) batch.delete(key);
        else batch.put(key, value);
      }
      return batch;
    });
    this.#views = this.#batches.map(({ buffer }) => new DataView(buffer.memory));
    this.#shape = shape;
    this.#keyCount = keyLengths.length;
    this.passCount = this.#values.length;
  }

  /**
   * Returns a batch that is valid until the next call. Only the numbers of its keys are rewritten,
   * so that a kill nearly always finds the process in the engine.
   */
  prepareBatch(set: number, pass: number): WriteBatch {
    const batch = this.#batches[pass]!;
    const view = this.#views[pass]!;
    const first = set * this.#keyCount;
    const { isSorted } = this.#shape;
    for (let i = 0; i < this.#keyCount; i++) {
      view.setInt32(batch.keyStart(i), isSorted ? first + i : mixWord(first + i));
    }
    return batch;
  }

  /**
   * Reads the keys of a set, and returns what is wrong with them.
   *
   * @param acknowledged the number of its passes that must have applied
   * @param begun the number of its passes that may have applied
   */
  async inspect(
    engine: Engine,
    set: number,
    { acknowledged, begun }: { readonly acknowledged: number; readonly begun: number },
  ): Promise<BatchFinding | undefined> {
    const found = await this.#readValues(engine, set);
    // The index is the number of passes that have applied.
    const states = [undefined, ...this.#values.slice(0, begun)];
    const matches = (state?: readonly Value[]) => found.every((got, i) => isSame(got, state?.[i]));
    if (states.slice(acknowledged).some(matches)) return undefined;
    const differences = states.map((state) => listDifferences(found, state));
    // A write in progress explains the keys that have their state from before or from after it.
    const unexplained = differences[acknowledged]!.filter((i) => {
      return states.slice(acknowledged).every((state) => !isSame(found[i], state?.[i]));
    });
    if (acknowledged > 0 && unexplained.length > 0)
      return this.#describe("incomplete", acknowledged - 1, unexplained);
    // Otherwise the keys are divided between the states before and after one pass.
    const torn = states.findIndex((state, passes) => {
      const isBetween = (i: number) => isSame(found[i], states[passes - 1]?.[i]);
      return passes > acknowledged && listDifferences(found, state).every(isBetween);
    });
    const passes = torn < 0 ? begun : torn;
    return this.#describe("torn", passes - 1, differences[passes]!);
  }

  async #readValues(engine: Engine, set: number): Promise<Value[]> {
    const batch = this.prepareBatch(set, 0);
    // Other clients rewrite the batch while this one waits.
    const keys: Uint8Array[] = [];
    batch.forEach((key) => void keys.push(Buffer.from(key)));
    const found: Value[] = [];
    for (const key of keys) {
      const value = engine.get(key);
      found.push(value instanceof Promise ? await value : value);
    }
    return found;
  }

  #describe(kind: BatchFinding["kind"], pass: number, missing: readonly number[]): BatchFinding {
    const deletes = this.#values[pass]!.filter((value) => value === undefined).length;
    const mixedNoun = deletes === this.#keyCount ? "deletes" : "writes";
    const noun = deletes === 0 ? "puts" : mixedNoun;
    return { kind, noun, missingCount: missing.length, firstMissing: missing[0]! + 1 };
  }
}

/** @param state undefined if all keys are absent */
function listDifferences(found: readonly Value[], state: readonly Value[] | undefined): number[] {
  return [...found.keys()].filter((i) => !isSame(found[i], state?.[i]));
}

function isSame(a: Value, b: Value): boolean {
  return a === undefined || b === undefined ? a === b : Buffer.compare(a, b) === 0;
}

function findMax(lengths: Int32Array): number {
  return lengths.reduce((max, length) => Math.max(max, length), NUMBER_BYTES);
}
