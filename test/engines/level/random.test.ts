// Runs random calls on a database and on a simple model, and expects the same results. The calls
// include iterators with every bound, direction and limit, seeks, snapshots and range deletes.

import type { AbstractSnapshot } from "abstract-level";
import { describe, expect, it } from "vitest";
import type { RingbenchLevel } from "../../../engines/level/level.ts";
import { createXorshift } from "../support/stores.ts";
import { LEVEL_ENGINES, withLevel } from "./databases.ts";

type Record = readonly [key: string, value: string];
type Random = (below: number) => number;
type Range = { gt?: string; gte?: string; lt?: string; lte?: string };
type Query = Range & { reverse?: boolean; limit?: number };

const SEEDS = process.env.RINGBENCH_NIGHTLY === "1" ? 200 : 3;
const STEPS = 400;
/** More keys than fit in a cursor's first chunk, so that seeks cross chunk boundaries. */
const KEYS = 1500;
const TEXTS = ["", "\u0000", "a", "zz", "ü", "€", "\u{1F600}", "\uFFFF", "key ".repeat(20)];

describe.each(LEVEL_ENGINES)("a database on %s", (engine) => {
  it.each(Array.from({ length: SEEDS }, (_, i) => i + 1))("matches the model, seed %d", (seed) =>
    withLevel(engine, { cacheBytes: 256 * 1024 }, async (db) => {
      const run = new Run(db, createXorshift(seed * 7919));
      await run.fill();
      for (let step = 0; step < STEPS; step++) await run.step(`seed ${seed}, step ${step}`);
    }),
  );
});

class Run {
  readonly #db: RingbenchLevel;
  readonly #random: Random;
  #records = new Map<string, string>();
  #snapshot:
    | { readonly level: AbstractSnapshot; readonly records: Map<string, string> }
    | undefined;

  constructor(db: RingbenchLevel, random: Random) {
    this.#db = db;
    this.#random = random;
  }

  async fill(): Promise<void> {
    const batch = this.#db.batch();
    for (let i = 0; i < KEYS; i += 1 + this.#random(3)) {
      const key = formatKey(i);
      batch.put(key, `value ${i}`);
      this.#records.set(key, `value ${i}`);
    }
    await batch.write();
  }

  async step(label: string): Promise<void> {
    const choice = this.#random(20);
    if (choice === 0) await this.#clear();
    else if (choice === 1) await this.#changeSnapshot();
    else if (choice < 5) await this.#put();
    else if (choice < 7) await this.#remove();
    else if (choice < 10) await this.#batch();
    else if (choice < 13) await this.#read(label);
    else await this.#iterate(label);
  }

  async #put(): Promise<void> {
    const key = this.#drawKey();
    const value = this.#drawText();
    await this.#db.put(key, value, { sync: this.#random(10) === 0 });
    this.#records.set(key, value);
  }

  async #remove(): Promise<void> {
    const key = this.#drawKey();
    await this.#db.del(key);
    this.#records.delete(key);
  }

  async #batch(): Promise<void> {
    const operations = Array.from({ length: this.#random(6) }, () =>
      this.#random(2) === 0
        ? ({ type: "put", key: this.#drawKey(), value: this.#drawText() } as const)
        : ({ type: "del", key: this.#drawKey() } as const),
    );
    await this.#db.batch(operations);
    for (const operation of operations) {
      if (operation.type === "put") this.#records.set(operation.key, operation.value);
      else this.#records.delete(operation.key);
    }
  }

  async #clear(): Promise<void> {
    const query = this.#drawQuery(50);
    const from = this.#chooseSource();
    await this.#db.clear({ ...query, ...from.options });
    for (const [key] of select(from.records, query)) this.#records.delete(key);
  }

  async #changeSnapshot(): Promise<void> {
    if (this.#snapshot === undefined) {
      this.#snapshot = { level: this.#db.snapshot(), records: new Map(this.#records) };
    } else {
      await this.#snapshot.level.close();
      this.#snapshot = undefined;
    }
  }

  async #read(label: string): Promise<void> {
    const { options, records } = this.#chooseSource();
    const keys = Array.from({ length: 1 + this.#random(4) }, () => this.#drawKey());
    const values = keys.map((key) => records.get(key));
    expect(await this.#db.getMany(keys, options), label).toEqual(values);
    expect(await this.#db.get(keys[0]!, options), label).toBe(values[0]);
    expect(this.#db.getSync(keys[0]!, options), label).toBe(values[0]);
    const found = keys.map((key) => records.has(key));
    expect(await this.#db.hasMany(keys, options), label).toEqual(found);
    expect(await this.#db.has(keys[0]!, options), label).toBe(found[0]);
  }

  /** Iterates in steps, with seeks and writes in between, and expects the state at its creation. */
  async #iterate(label: string): Promise<void> {
    const query = this.#drawQuery(KEYS);
    const { options, records } = this.#chooseSource();
    const frozen = new Map(records);
    const mode = (["iterator", "keys", "values"] as const)[this.#random(3)]!;
    const iteratorOptions = { ...query, ...options };
    const iterators = {
      iterator: () => this.#db.iterator(iteratorOptions),
      keys: () => this.#db.keys(iteratorOptions),
      values: () => this.#db.values(iteratorOptions),
    };
    const iterator = iterators[mode]();
    const listInRange = (range: Query) =>
      select(frozen, { ...range, limit: -1 }).map((record) =>
        mode === "iterator" ? record : record[mode === "keys" ? 0 : 1],
      );
    let remaining = listInRange(query);
    let remainingLimit =
      query.limit === undefined || query.limit < 0 ? Number.POSITIVE_INFINITY : query.limit;
    for (let piece = 0; piece < 6; piece++) {
      const choice = this.#random(5);
      let got: unknown[] = [];
      let size = 1;
      if (choice === 0) {
        const target = this.#drawKey();
        iterator.seek(target);
        if (!isWithin(target, query)) remaining = [];
        else
          remaining = listInRange({ ...query, ...(query.reverse ? upTo(target) : from(target)) });
        size = 0;
      } else if (choice === 1) {
        await this.#put();
        size = 0;
      } else if (choice === 2) {
        const item = await iterator.next();
        got = item === undefined ? [] : [item];
      } else {
        size = 1 + this.#random(choice === 3 ? 4 : 900);
        got = await iterator.nextv(size);
      }
      const expected = remaining.slice(0, Math.min(size, remainingLimit));
      expect(got, `${label}, ${mode} ${JSON.stringify(query)}`).toEqual(expected);
      remaining = remaining.slice(expected.length);
      remainingLimit -= expected.length;
    }
    const tail = remaining.slice(0, Math.min(remaining.length, remainingLimit));
    expect(await iterator.all(), `${label}, all of ${mode}`).toEqual(tail);
  }

  /** Chooses whether to read the current state or the snapshot. */
  #chooseSource(): { options: { snapshot?: AbstractSnapshot }; records: Map<string, string> } {
    if (this.#snapshot === undefined || this.#random(2) === 0) {
      return { options: {}, records: this.#records };
    }
    return { options: { snapshot: this.#snapshot.level }, records: this.#snapshot.records };
  }

  #drawQuery(limitMax: number): Query {
    const query: Query = { reverse: this.#random(2) === 0 };
    for (const bound of ["gt", "gte", "lt", "lte"] as const) {
      if (this.#random(4) === 0) query[bound] = this.#drawKey();
    }
    if (this.#random(3) === 0) query.limit = this.#random(limitMax) - 1;
    return query;
  }

  #drawKey(): string {
    return this.#random(4) === 0 ? this.#drawText() : formatKey(this.#random(KEYS));
  }

  #drawText(): string {
    return `${TEXTS[this.#random(TEXTS.length)]}${TEXTS[this.#random(TEXTS.length)]}`;
  }
}

function formatKey(i: number): string {
  return `n${String(i).padStart(4, "0")}`;
}

function from(key: string): Range {
  return { gte: key };
}

function upTo(key: string): Range {
  return { lte: key };
}

/** In abstract-level, `gte` and `lte` take precedence over `gt` and `lt`. */
function isWithin(key: string, range: Range): boolean {
  const bytes = Buffer.from(key);
  const compareWith = (bound: string) => Buffer.compare(bytes, Buffer.from(bound));
  if (
    range.gte !== undefined
      ? compareWith(range.gte) < 0
      : range.gt !== undefined && compareWith(range.gt) <= 0
  )
    return false;
  if (range.lte !== undefined) return compareWith(range.lte) <= 0;
  return range.lt === undefined || compareWith(range.lt) < 0;
}

function select(records: ReadonlyMap<string, string>, query: Query): Record[] {
  const found = [...records].filter(([key]) => isWithin(key, query));
  found.sort(([a], [b]) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
  if (query.reverse) found.reverse();
  return query.limit === undefined || query.limit < 0 ? found : found.slice(0, query.limit);
}
