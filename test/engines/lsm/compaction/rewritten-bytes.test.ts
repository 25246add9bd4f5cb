// Goal: compaction terminates when writes stop, and write amplification stays within the
// theoretical bound of the policy, for every `level0Trigger`. Method: a model store with integer
// keys that executes all plans after each flush. It uses only the engine's planner, and no disk.

import { describe, expect, it } from "vitest";
import {
  estimateCompactionDebtBytes,
  type PlanSettings,
  planCompaction,
} from "../../../../engines/lsm/compaction/compaction-plan.ts";
import { findLoadedPolicy } from "../../../../engines/lsm/policies/load.ts";
import type { Table } from "../../../../engines/lsm/table/table.ts";
import { TreeVersion } from "../../../../engines/lsm/version.ts";
import { createXorshift } from "../../support/stores.ts";

/** Memtables to flush. Excessive rewriting takes longer to show in a tiered store. */
const MEMTABLES = { tiered: 4000, leveled: 2000 };
const MEMTABLE_KEYS = 10;
const TABLE_KEYS = 40;
const LEVEL_BASE_KEYS = 80;
/** Values of `level0Trigger`: the number of sorted runs at which a merge becomes due. */
const TRIGGERS = [2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12];

/**
 * Keys are either written once or overwritten repeatedly. Each key counts as one byte. Memtables
 * have equal sizes (`isEven`), or vary as they do when some records compress better and some
 * memtables are flushed before they are full.
 */
const LOADS = {
  "new keys": { keysMax: 2 ** 31, isEven: true },
  overwrites: { keysMax: 5000, isEven: false },
};

class ModelStore {
  version = TreeVersion.empty(() => {});
  readonly #keys = new Map<Table, Uint32Array>();
  readonly #settings: PlanSettings;
  #sequence = 0;
  #lastId = 0;
  bytesPut = 0;
  bytesWritten = 0;

  constructor(settings: PlanSettings) {
    this.#settings = settings;
  }

  flush(keys: Uint32Array): void {
    this.bytesPut += keys.length;
    const placed = [{ level: 0, table: this.#write(keys, ++this.#sequence) }];
    this.version = this.version.applyEdit(new Set(), placed);
  }

  /** Executes plans until no compaction is due. */
  settle(what: string): void {
    for (let round = 0; ; round++) {
      const plan = planCompaction(this.version, this.#settings);
      const debtBytes = estimateCompactionDebtBytes(this.version, this.#settings);
      if (debtBytes > 0 !== (plan !== undefined)) {
        expect.fail(
          `${what}: the compaction debt is ${debtBytes} bytes, but there is ` +
            `${plan ? "a" : "no"} plan`,
        );
      }
      if (plan === undefined) return;
      // Each plan writes at least one byte.
      if (round > 1000) expect.fail(`${what}: compaction does not terminate`);
      // A large plan is divided into parts. Parts that are split by key range write the same bytes
      // as a single merge. Other parts have unrelated tables between them, and must be merged
      // separately.
      const isDivided = plan.parts !== undefined && plan.parts[0]!.range === undefined;
      for (const { groups } of isDivided ? plan.parts! : [plan]) {
        const inputs = groups.flat();
        const outputs = plan.isMove ? inputs : this.#merge(inputs, plan.splits);
        const placed = outputs.map((table) => ({ level: plan.toLevel, table }));
        this.version = this.version.applyEdit(new Set(inputs), placed);
      }
    }
  }

  /** `splits` is whether the output is split into several tables. */
  #merge(inputs: readonly Table[], splits: boolean): Table[] {
    const parts = inputs.map((table) => this.#keys.get(table)!);
    const keys = sortUnique(concatKeys(parts));
    const newest = Math.max(...inputs.map(({ metadata }) => metadata.maxSequence));
    const size = splits ? TABLE_KEYS : keys.length;
    return Array.from({ length: Math.ceil(keys.length / size) }, (_, i) =>
      this.#write(keys.subarray(i * size, (i + 1) * size), newest),
    );
  }

  #write(keys: Uint32Array, maxSequence: number): Table {
    this.bytesWritten += keys.length;
    const metadata = {
      id: ++this.#lastId,
      sizeBytes: keys.length,
      maxSequence,
      valueUses: [],
      smallest: encodeKey(keys[0]!),
      largest: encodeKey(keys.at(-1)!),
    };
    const table = {
      metadata,
      keyCopies: metadata,
      references: 0,
      deletesSkipped: 0,
    } as unknown as Table;
    this.#keys.set(table, keys);
    return table;
  }
}

function concatKeys(parts: readonly Uint32Array[]): Uint32Array {
  const all = new Uint32Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    all.set(part, at);
    at += part.length;
  }
  return all;
}

/** Sorts the keys in place and removes duplicates. */
function sortUnique(keys: Uint32Array): Uint32Array {
  keys.sort();
  let count = 0;
  for (const key of keys) {
    if (count === 0 || key !== keys[count - 1]) keys[count++] = key;
  }
  return keys.subarray(0, count);
}

function encodeKey(number: number): Uint8Array {
  const key = Buffer.alloc(4);
  key.writeUInt32BE(number);
  return key;
}

/**
 * Returns the bound on write amplification for size-tiered compaction. A run at least doubles each
 * time it is merged. The exception is the oldest run, which grows by two thirds but accounts for
 * only a small part of all writes.
 */
function computeTieredBound(): number {
  return 1 + Math.log2(MEMTABLES.tiered);
}

/**
 * Returns the bound on write amplification for leveled compaction. It is the sum of the flush, the
 * merge of level 0 with all of level 1, and for each deeper level: the table itself, ten times its
 * size in the level below, and one partly overlapping table at each end.
 */
function computeLeveledBound({ level0Trigger }: PlanSettings, version: TreeVersion): number {
  const level0 = 1 + LEVEL_BASE_KEYS / (level0Trigger * MEMTABLE_KEYS);
  const deepest = version.levels.findLastIndex((tables) => tables.length > 0);
  return 1 + level0 + (1 + 10 + 2) * Math.max(0, deepest - 1);
}

describe("compactions", () => {
  const cases = (["tiered", "leveled"] as const).flatMap((policy) =>
    TRIGGERS.map((level0Trigger) => ({ policy, level0Trigger })),
  );
  it.each(cases)(
    "terminate with bounded write amplification: $policy, trigger $level0Trigger",
    ({ policy, level0Trigger }) => {
      const settings: PlanSettings = {
        policy: findLoadedPolicy(policy)!,
        level0Trigger,
        levelBaseBytes: LEVEL_BASE_KEYS,
        sizeRatio: 10,
        memtableBytes: MEMTABLE_KEYS,
      };
      for (const [kind, { keysMax, isEven }] of Object.entries(LOADS)) {
        const random = createXorshift(level0Trigger);
        const store = new ModelStore(settings);
        for (let flush = 1; flush <= MEMTABLES[policy]; flush++) {
          const what = `${kind}, seed ${level0Trigger}, memtable ${flush}`;
          const length = isEven ? MEMTABLE_KEYS : 2 + random(2 * MEMTABLE_KEYS - 3);
          store.flush(sortUnique(Uint32Array.from({ length }, () => random(keysMax))));
          store.settle(what);
          const bound =
            policy === "tiered"
              ? computeTieredBound()
              : computeLeveledBound(settings, store.version);
          const amplification = store.bytesWritten / store.bytesPut;
          if (amplification > bound) {
            expect.fail(`${what}: ${amplification} bytes written per byte put, above ${bound}`);
          }
        }
        expect(store.bytesWritten, kind).toBeGreaterThan(2 * store.bytesPut);
      }
    },
  );
});
