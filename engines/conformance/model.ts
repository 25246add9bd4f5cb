// The reference model: a sorted array of records, with scans that follow the contract literally.

import type { ScanOptions } from "../engine.ts";
import { findPartitionPoint } from "../partition-point.ts";

export interface ModelRecord {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

export class Model {
  #records: ModelRecord[];

  constructor(records: readonly ModelRecord[] = []) {
    this.#records = [...records];
  }

  get size(): number {
    return this.#records.length;
  }

  get records(): readonly ModelRecord[] {
    return this.#records;
  }

  /** A copy that later changes do not affect, since records are never changed in place. */
  copy(): Model {
    return new Model(this.#records);
  }

  get(key: Uint8Array): Uint8Array | undefined {
    const at = this.#lowerBound(key);
    const found = this.#records[at];
    return found !== undefined && Buffer.compare(found.key, key) === 0 ? found.value : undefined;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    const at = this.#lowerBound(key);
    const found = this.#records[at];
    const exists = found !== undefined && Buffer.compare(found.key, key) === 0;
    this.#records.splice(at, exists ? 1 : 0, { key: key.slice(), value: value.slice() });
  }

  delete(key: Uint8Array): void {
    const at = this.#lowerBound(key);
    const found = this.#records[at];
    if (found !== undefined && Buffer.compare(found.key, key) === 0) this.#records.splice(at, 1);
  }

  scan(options: ScanOptions): ModelRecord[] {
    const inside = this.#records.filter(({ key }) => isInside(key, options));
    if (options.reverse === true) inside.reverse();
    const limit = options.limit ?? -1;
    return limit < 0 ? inside : inside.slice(0, limit);
  }

  /** The index of the first record whose key is not below `key`. */
  #lowerBound(key: Uint8Array): number {
    return findPartitionPoint(this.#records, (record) => Buffer.compare(record.key, key) < 0);
  }
}

/** If both bounds of a side are given, the exclusive one is used. */
function isInside(key: Uint8Array, options: ScanOptions): boolean {
  if (options.gt !== undefined) {
    if (Buffer.compare(key, options.gt) <= 0) return false;
  } else if (options.gte !== undefined && Buffer.compare(key, options.gte) < 0) return false;
  if (options.lt !== undefined) return Buffer.compare(key, options.lt) < 0;
  return options.lte === undefined || Buffer.compare(key, options.lte) <= 0;
}
