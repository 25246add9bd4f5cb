// Shows the calls of an engine to a sample of keys. All workloads reach an engine through this
// class, so none needs a check of its own. The load loops get the engine's own values and promises.
// Native clients bypass it, and report their calls afterwards (../native/sample-replay.ts).

import { WriteBatch } from "../../../engines/batch.ts";
import type { Batch, Cursor, Engine, MaybePromise, ScanOptions } from "../../../engines/engine.ts";
import { canOverlapGets } from "../../../engines/overlapped-get.ts";
import type { MeasuredStore } from "../store.ts";
import { beginBatch } from "./batch-writes.ts";
import { compareKeys, type KeySample, type SampledKey } from "./key-sample.ts";
import { ROWS_MAX, ScanCheck } from "./scan-check.ts";

const RANGE_SCANS_MAX = 32;

function copyBounds(options: ScanOptions): ScanOptions {
  const { gte, lt } = options;
  return {
    ...options,
    ...(gte && { gte: new Uint8Array(gte) }),
    ...(lt && { lt: new Uint8Array(lt) }),
  };
}

/** Returns `result`, and calls `use` with it before the caller can change it, unless it fails. */
export function observe<T>(result: T, use: (value: Awaited<T>) => void): T {
  if (result instanceof Promise) result.then(use, () => {});
  else use(result as Awaited<T>);
  return result;
}

/** Returns the store that a load or a run must use in place of `store`. */
export function withSample(store: MeasuredStore, sample: KeySample): MeasuredStore {
  if (!("newTarget" in store)) return new CheckedEngine(store, sample);
  return { ...store, newTarget: (parts) => store.newTarget({ ...parts, sample }) };
}

export class CheckedEngine implements Engine {
  readonly name: Engine["name"];
  readonly supports: Engine["supports"];
  readonly durability: Engine["durability"];
  readonly driverEngine: unknown;
  readonly sample: KeySample;
  /** The most keys that the run has passed to `getMany`; 0 if it has not called it. */
  getManyKeysMax = 0;
  /** The first scans of the run that have an end, go backwards or read only keys. */
  readonly rangeScans: ScanOptions[] = [];
  /** The largest limit of the run's scans; 0 if it had none. */
  scanLimitMax = 0;
  /** The run's first scan that could be too long to be checked in full. */
  longScan: ScanOptions | undefined;
  readonly #engine: Engine;
  readonly #overlapsGets: boolean;
  readonly #sorted: readonly SampledKey[];

  constructor(engine: Engine, sample: KeySample) {
    this.name = engine.name;
    this.supports = engine.supports;
    this.durability = engine.durability;
    this.driverEngine = engine.driverEngine;
    this.#engine = engine;
    this.#overlapsGets = canOverlapGets(engine);
    this.sample = sample;
    this.#sorted = sample.listKeys().sort((a, b) => compareKeys(a.key, b.key));
  }

  get(key: Uint8Array): MaybePromise<Uint8Array | undefined> {
    return this.sample.wantsRead(key) ? this.#getSampled(key) : this.#get(key);
  }

  put(key: Uint8Array, value: Uint8Array): MaybePromise<void> {
    if (!this.sample.wantsWrite(key, 0, key.length)) return this.#engine.put(key, value);
    return this.#endWrite(this.sample.beginWrite(key, value), this.#engine.put(key, value));
  }

  delete(key: Uint8Array): MaybePromise<void> {
    if (!this.sample.wantsWrite(key, 0, key.length)) return this.#engine.delete(key);
    return this.#endWrite(this.sample.beginWrite(key, undefined), this.#engine.delete(key));
  }

  batch(given: Batch): MaybePromise<void> {
    const written = beginBatch(this.sample, WriteBatch.of(given));
    const acknowledged = this.#engine.batch(given);
    if (written !== undefined) for (const each of written) this.#endWrite(each, acknowledged);
    return acknowledged;
  }

  getMany(keys: readonly Uint8Array[]): MaybePromise<(Uint8Array | undefined)[]> {
    if (keys.length > this.getManyKeysMax) this.getManyKeysMax = keys.length;
    let wanted: number[] | undefined;
    for (let i = 0; i < keys.length; i++) {
      if (!this.sample.wantsRead(keys[i]!)) continue;
      wanted ??= [];
      wanted.push(i);
    }
    return wanted === undefined ? this.#engine.getMany(keys) : this.#getManySampled(keys, wanted);
  }

  scan(options: ScanOptions = {}): Cursor {
    return this.wantsScan(options) ? this.#scanSampled(options) : this.#engine.scan(options);
  }

  /** Call before each scan. Returns whether it must get a check from `beginScanCheck`. */
  wantsScan(options: ScanOptions): boolean {
    const { limit = 0, lt, reverse, keysOnly } = options;
    const isPlain = lt === undefined && !reverse && !keysOnly;
    if (!isPlain && this.rangeScans.length < RANGE_SCANS_MAX)
      this.rangeScans.push(copyBounds(options));
    this.scanLimitMax = Math.max(this.scanLimitMax, limit);
    return this.sample.wantsScan(limit);
  }

  beginScanCheck(options: ScanOptions): ScanCheck {
    const { limit = -1 } = options;
    if (limit < 0 || limit > ROWS_MAX) this.longScan ??= copyBounds(options);
    return new ScanCheck(this.sample, this.#sorted, options);
  }

  readonly snapshot: Engine["snapshot"] = () => this.#engine.snapshot();
  readonly flush: Engine["flush"] = () => this.#engine.flush();
  readonly compact: Engine["compact"] = () => this.#engine.compact();
  readonly verify: Engine["verify"] = () => this.#engine.verify();
  readonly checkpoint: Engine["checkpoint"] = (dir) => this.#engine.checkpoint(dir);
  readonly stats: Engine["stats"] = () => this.#engine.stats();
  readonly share: NonNullable<Engine["share"]> = () => this.#engine.share!();
  readonly close: Engine["close"] = () => this.#engine.close();

  #get(key: Uint8Array): MaybePromise<Uint8Array | undefined> {
    return this.#overlapsGets ? this.#engine.getOverlapped!(key) : this.#engine.get(key);
  }

  /** This and the next methods are separate, since a function with a closure always allocates. */
  #getSampled(key: Uint8Array): MaybePromise<Uint8Array | undefined> {
    const copy = new Uint8Array(key);
    const time = this.sample.time;
    const check = (value?: Uint8Array) => this.sample.checkRead("a get", copy, value, time);
    return observe(this.#get(key), check);
  }

  #getManySampled(keys: readonly Uint8Array[], indexes: readonly number[]) {
    const copies = indexes.map((index) => new Uint8Array(keys[index]!));
    const { time } = this.sample;
    return observe(this.#engine.getMany(keys), (values) => {
      for (const [i, key] of copies.entries()) {
        this.sample.checkRead("a getMany", key, values?.[indexes[i]!], time);
      }
    });
  }

  #endWrite(sampled: SampledKey | undefined, acknowledged: MaybePromise<void>): MaybePromise<void> {
    if (sampled === undefined) return acknowledged;
    if (acknowledged instanceof Promise) return this.#endWriteLater(sampled, acknowledged);
    this.sample.endWrite(sampled);
  }

  #endWriteLater(sampled: SampledKey, acknowledged: Promise<void>): Promise<void> {
    return observe(acknowledged, () => this.sample.endWrite(sampled));
  }

  #scanSampled(options: ScanOptions): Cursor {
    const check = this.beginScanCheck(options);
    const cursor = this.#engine.scan(options);
    const addChunk = check.addChunk.bind(check);
    return { next: () => observe(cursor.next(), addChunk), close: () => cursor.close() };
  }
}
