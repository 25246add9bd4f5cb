// Scans of the model engine, including the planted bugs that involve bounds, limits and order.

import type { Model, ModelRecord } from "../../../engines/conformance/model.ts";
import type { ScanChunk, ScanOptions } from "../../../engines/engine.ts";
import type { Bug } from "./bugs.ts";

const PAGE_KEYS = 50;

export function selectRecords(bug: Bug, state: Model, options: ScanOptions): ModelRecord[] {
  const { lte, gt, limit = -1, reverse } = options;
  const changed: Record<string, unknown> = { ...options };
  if (bug === "lte excludes its bound" && lte !== undefined) {
    changed.lt ??= lte;
  }
  if (bug === "gt includes its bound" && gt !== undefined) {
    delete changed.gt;
    changed.gte = gt;
  }
  if (bug === "bound 0xFF means no bound") {
    for (const side of ["gt", "gte", "lt", "lte"]) {
      if ((changed[side] as Uint8Array | undefined)?.[0] === 0xff) delete changed[side];
    }
  }
  if (bug === "limit 0 means no limit" && limit === 0) delete changed.limit;
  if (bug === "limit is applied before reverse" && reverse === true && limit > 0) {
    changed.reverse = false;
    return state.scan(changed).reverse();
  }
  const records = state.scan(changed);
  if (bug !== "bytes are compared as signed") return records;
  const getSortKey = (key: Uint8Array) =>
    (((key[0] ?? 0) << 24) >> 24) * (reverse === true ? -1 : 1);
  return records.sort((a, b) => getSortKey(a.key) - getSortKey(b.key));
}

/** Whether a full page of deleted keys comes before the first live key of the scan. */
export function hasLeadingDeletedPage(live: Model, deleted: Model, options: ScanOptions): boolean {
  const [first] = live.scan({ ...options, limit: 1 });
  if (first === undefined) return false;
  const side = options.reverse === true ? { gt: first.key } : { lt: first.key };
  return deleted.scan({ ...options, ...side, limit: PAGE_KEYS }).length === PAGE_KEYS;
}

/** A chunk of one record. */
export class SingleRecordChunk implements ScanChunk {
  readonly #key: Uint8Array;
  readonly #value: Uint8Array;
  readonly count = 1;

  constructor(key: Uint8Array, value: Uint8Array) {
    this.#key = key;
    this.#value = value;
  }

  key(): Uint8Array {
    return this.#key;
  }

  value(): Uint8Array {
    return this.#value;
  }
}
