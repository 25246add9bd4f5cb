// Checks that no compaction plan can change the result of a read, and that following the plans ends
// in the shape that the policy promises. The tables are fakes with only metadata and keys, and are
// merged by brute force. A plan has input tables (`groups`, newest first), and lists the other
// tables that may hold older versions of their keys (`older`); that list is checked by brute force
// too. A large plan is split into `parts`, which run as separate jobs. A "run" is a sorted run.

import assert from "node:assert/strict";
import { describe, expect, it } from "vitest";
import {
  type CompactionPlan,
  computeInheritedDeletesSkipped,
  computeSpareUsage,
  DELETES_SKIPPED_MAX,
  estimateCompactionDebtBytes,
  type PlanPart,
  type PlanSettings,
  planCompaction,
  planFullCompaction,
  planNewerRunMerge,
} from "../../../../engines/lsm/compaction/compaction-plan.ts";
import { findLoadedPolicy, loadPolicy } from "../../../../engines/lsm/policies/load.ts";
import type { Table } from "../../../../engines/lsm/table/table.ts";
import type { TableMetadata } from "../../../../engines/lsm/table/table-file.ts";
import { LEVELS_MAX, TreeVersion } from "../../../../engines/lsm/version.ts";
import { compareKeys } from "../../../../engines/storage/keys.ts";
import { bytes, createXorshift } from "../../support/stores.ts";

const EXAMPLE_POLICY = new URL("../../../../docs/examples/tiny-policy.ts", import.meta.url).href;
await loadPolicy(EXAMPLE_POLICY);

const KEY_BYTES = 100;
const TABLE_KEYS = 5;

let lastId = 0;

/** Creates a table that has only its metadata, which is all that planning reads. */
function createFakeTable(keys: readonly string[], maxSequence: number, deleteCount = 0): Table {
  const metadata: Partial<TableMetadata> = {
    id: ++lastId,
    sizeBytes: keys.length * KEY_BYTES,
    keyCount: keys.length - deleteCount,
    entryCount: keys.length,
    deleteCount,
    maxSequence,
    smallest: bytes(keys[0]!),
    largest: bytes(keys.at(-1)!),
    valueUses: [],
  };
  return { metadata, keyCopies: metadata, references: 0, deletesSkipped: 0 } as unknown as Table;
}

function createVersion(levels: readonly (readonly Table[])[]): TreeVersion {
  const all = Array.from({ length: LEVELS_MAX }, (_, i) => levels[i] ?? []);
  return new TreeVersion(all, () => {});
}

function createSettings(
  name: string,
  level0Trigger: number,
  levelBaseBytes: number,
  sizeRatio = 10,
): PlanSettings {
  const policy = findLoadedPolicy(name)!;
  return { policy, level0Trigger, levelBaseBytes, sizeRatio, memtableBytes: 1000 };
}

const createLeveledSettings = (level0Trigger: number, levelBaseBytes: number): PlanSettings =>
  createSettings("leveled", level0Trigger, levelBaseBytes);

function overlaps({ metadata: left }: Table, { metadata: right }: Table): boolean {
  return (
    compareKeys(left.smallest, right.largest) <= 0 && compareKeys(right.smallest, left.largest) <= 0
  );
}

/** Ranks a table from newest to oldest: level 0 in its order, then the deeper levels. */
function getAgeRank(version: TreeVersion, table: Table): number {
  const inLevel0 = version.levels[0]!.indexOf(table);
  if (inLevel0 >= 0) return inLevel0;
  return 1000 + version.levels.findIndex((tables) => tables.includes(table));
}

/**
 * Asserts that the plan cannot change the result of any read. It uses `assert`, because `expect`
 * would take most of this file's running time.
 */
function expectSafePlan(version: TreeVersion, plan: CompactionPlan, label: string): void {
  const inputs = plan.groups.flat();
  assert.equal(new Set(inputs).size, inputs.length, `${label}: an input is listed twice`);
  const others = version.tables().filter((table) => !inputs.includes(table));
  const older = new Set(plan.older.flat());
  for (const input of inputs) {
    for (const other of others) {
      if (!overlaps(input, other)) continue;
      const isOlder = getAgeRank(version, other) > getAgeRank(version, input);
      if (isOlder && !older.has(other))
        expect.fail(`${label}: an older table is missing from plan.older`);
      const outputAge =
        plan.toLevel === 0 ? getAgeRank(version, inputs.at(-1)!) : 1000 + plan.toLevel;
      const staysNewer = getAgeRank(version, other) < outputAge;
      // Data that moves down must not end up below a table that is older than it.
      if (isOlder && staysNewer) expect.fail(`${label}: an input is placed below an older table`);
    }
  }
  for (const group of plan.groups) {
    assert(group.length > 0, `${label}: a group is empty`);
    for (let i = 1; i < group.length; i++) {
      const order = compareKeys(group[i - 1]!.metadata.largest, group[i]!.metadata.smallest);
      assert(order < 0, `${label}: a group must be in key order`);
    }
  }
  for (const list of plan.older) {
    for (let i = 1; i < list.length; i++) {
      const order = compareKeys(list[i - 1]!.metadata.largest, list[i]!.metadata.smallest);
      assert(order < 0, `${label}: older tables must be in key order`);
    }
  }
  const ages = plan.groups.map((group) => getAgeRank(version, group[0]!));
  const ascending = ages.toSorted((a, b) => a - b);
  assert.deepEqual(ages, ascending, `${label}: the groups must be ordered newest first`);
}

/** A fake store whose tables have only keys and metadata. */
class FakeStore {
  version: TreeVersion;
  readonly #keys = new Map<Table, readonly string[]>();
  readonly #settings: PlanSettings;
  #sequence = 0;
  moves = 0;
  merges = 0;

  constructor(settings: PlanSettings) {
    this.#settings = settings;
    this.version = createVersion([]);
  }

  flush(keys: readonly string[]): void {
    const table = this.#createTable(keys, ++this.#sequence);
    this.version = this.version.applyEdit(new Set(), [{ level: 0, table }]);
  }

  /** Applies plans until no compaction is due, and fails if that never happens. */
  settle(label: string): void {
    for (let round = 0; ; round++) {
      assert(round < 200, `${label}: the compactions do not terminate`);
      const plan = planCompaction(this.version, this.#settings);
      if (plan === undefined) return;
      this.apply(plan, `${label}, round ${round}`);
    }
  }

  apply(plan: CompactionPlan, label: string): void {
    expectSafePlan(this.version, plan, label);
    const inputs = plan.groups.flat();
    const { toLevel } = plan;
    if (plan.isMove) {
      this.moves++;
      const placed = inputs.map((table) => ({ level: toLevel, table }));
      this.version = this.version.applyEdit(new Set(inputs), placed);
      return;
    }
    this.merges++;
    const parts = plan.parts ?? [plan];
    for (const part of parts) this.#merge(plan, part, `${label}, in one part of the plan`);
    if (parts[0]!.range === undefined) return;
    // Remove the upper inputs, of which each part has merged only one key range.
    this.version = this.version.applyEdit(new Set(plan.groups.slice(0, -1).flat()), []);
  }

  #merge(plan: CompactionPlan, { groups, range }: PlanPart, label: string): void {
    if (range === undefined) expectSafePlan(this.version, { ...plan, groups }, label);
    const inputs = groups.flat();
    const replaced = range === undefined ? inputs : groups.at(-1)!;
    const isInRange = (key: string) =>
      (range?.start === undefined || compareKeys(range.start, Buffer.from(key)) <= 0) &&
      (range?.end === undefined || compareKeys(Buffer.from(key), range.end) < 0);
    for (const table of replaced) assert(this.#keys.get(table)!.every(isInRange), label);
    const found = inputs.flatMap((table) => this.#keys.get(table)!).filter(isInRange);
    const keys = [...new Set(found)].sort();
    const newest = Math.max(...inputs.map(({ metadata }) => metadata.maxSequence));
    // `splits` means that the output is split into several tables.
    const size = plan.splits ? TABLE_KEYS : keys.length;
    // Tombstones are kept if older data exists outside the merge.
    const hasOlder = plan.older.some((list) => list.length > 0);
    const deletes = hasOlder && inputs.some(({ metadata }) => metadata.deleteCount > 0) ? 1 : 0;
    const outputs = Array.from({ length: Math.ceil(keys.length / size) }, (_, i) =>
      this.#createTable(keys.slice(i * size, (i + 1) * size), newest, deletes),
    );
    for (const table of outputs) table.deletesSkipped = computeInheritedDeletesSkipped(plan, table);
    // The TreeVersion constructor asserts that the tables of a level do not overlap.
    this.version = this.version.applyEdit(
      new Set(replaced),
      outputs.map((table) => ({ level: plan.toLevel, table })),
    );
  }

  /**
   * Gives a random table tombstones that reads have skipped often enough to trigger a compaction.
   */
  addSkippedTombstones(pick: (below: number) => number): void {
    const tables = this.version.tables();
    const table = tables[pick(tables.length)];
    if (table === undefined) return;
    const due = this.#createTable(this.#keys.get(table)!, table.metadata.maxSequence, 1);
    due.deletesSkipped = DELETES_SKIPPED_MAX;
    const level = this.version.levels.findIndex((levelTables) => levelTables.includes(table));
    this.version = this.version.applyEdit(new Set([table]), [{ level, table: due }]);
  }

  keys(): Set<string> {
    return new Set(this.version.tables().flatMap((table) => this.#keys.get(table)!));
  }

  #createTable(keys: readonly string[], maxSequence: number, deleteCount = 0): Table {
    const table = createFakeTable(keys, maxSequence, deleteCount);
    this.#keys.set(table, keys);
    return table;
  }
}

function drawKeys(random: (below: number) => number, width: number): string[] {
  const first = random(1000 - width);
  const keys = Array.from({ length: 1 + random(12) }, () =>
    String(first + random(width)).padStart(4, "0"),
  );
  return [...new Set(keys)].sort();
}

describe("compaction plans", () => {
  it.each<PlanSettings>([
    createLeveledSettings(2, 500),
    createLeveledSettings(4, 1000),
    createSettings("leveled", 4, 1000, 4),
    createSettings("tiered", 2, 1000),
    createSettings("tiered", 4, 1000),
    createSettings("lazy-leveled", 2, 1000),
    createSettings("lazy-leveled", 4, 1000, 20),
    createSettings(EXAMPLE_POLICY, 4, 1000),
  ])(
    "are safe, keep all keys, and terminate: $policy.name $level0Trigger $sizeRatio",
    (settings) => {
      let merges = 0;
      let moves = 0;
      for (let seed = 1; seed <= 10; seed++) {
        const random = createXorshift(seed);
        const store = new FakeStore(settings);
        const written = new Set<string>();
        for (let flush = 0; flush < 120; flush++) {
          const keys = drawKeys(random, [10, 300, 900][random(3)]!);
          for (const key of keys) written.add(key);
          store.flush(keys);
          if (random(4) === 0) store.addSkippedTombstones(random);
          if (random(3) > 0) store.settle(`seed ${seed}, flush ${flush}`);
        }
        store.settle(`seed ${seed}, at the end`);
        expect(store.keys(), `seed ${seed}`).toEqual(written);
        const { version } = store;
        // A policy with `onlyRuns` keeps all tables in level 0.
        const { name, onlyRuns = false, runs } = settings.policy;
        expect(
          version.levels[0]!.length,
          "the policy's limit on sorted runs in level 0",
        ).toBeLessThanOrEqual(runs);
        if (name === "leveled") {
          expect(version.levels[0]!.length).toBeLessThan(settings.level0Trigger);
          for (let level = 1; level < LEVELS_MAX - 1; level++) {
            const target = settings.levelBaseBytes * settings.sizeRatio ** (level - 1);
            expect(version.sumLevelBytes(level)).toBeLessThan(target);
          }
          expect(estimateCompactionDebtBytes(version, settings)).toBe(0);
          expect(version.levels.findLastIndex((tables) => tables.length > 0)).toBeGreaterThan(1);
        } else if (onlyRuns) {
          expect(version.levels.slice(1).flat()).toEqual([]);
          expect(version.levels[0]!.length).toBeLessThan(settings.level0Trigger * 8);
        }
        const full = planFullCompaction(version, settings);
        if (full !== undefined) store.apply(full, `seed ${seed}, full`);
        expect(store.version.levels.filter((tables) => tables.length > 0)).toHaveLength(1);
        expect(store.keys(), `seed ${seed}, full`).toEqual(written);
        merges += store.merges;
        moves += store.moves;
      }
      expect(merges).toBeGreaterThan(100);
      if (settings.policy.name === "leveled") expect(moves).toBeGreaterThan(5);
    },
  );

  it("list older tables for the range of all inputs, not only of the picked table", () => {
    const level0 = [createFakeTable(["m", "n"], 9), createFakeTable(["m", "n"], 8)];
    const wide = createFakeTable(["a", "b", "z"], 5, 1);
    const deep = createFakeTable(["a", "b", "c"], 2);
    const version = createVersion([level0, [wide], [deep]]);
    const plan = planCompaction(version, createLeveledSettings(2, 10_000))!;
    expect(plan.groups.flat()).toContain(wide);
    expect(plan.older.flat()).toContain(deep);
  });

  it("list deeper levels as older when a leveled store is opened as a tiered one", () => {
    const runs = [createFakeTable(["a", "b"], 9, 1), createFakeTable(["c", "d"], 8)];
    const deep = createFakeTable(["a", "b", "c"], 2);
    const version = createVersion([runs, [], [deep]]);
    const plan = planCompaction(version, createSettings("tiered", 2, 1))!;
    expect(plan.older.flat()).toContain(deep);
  });

  it("take all of level 0, but from other levels the table with the least overlap", () => {
    const settings = createLeveledSettings(4, 1000);
    const three = [3, 2, 1].map((sequence) => createFakeTable(["a", "b"], sequence));
    expect(planCompaction(createVersion([three]), settings)).toBeUndefined();
    const four = [createFakeTable(["c"], 4), ...three];
    expect(planCompaction(createVersion([four]), settings)!.groups).toHaveLength(4);
    const wide = createFakeTable(["a", "b", "c", "d", "e", "f", "g"], 1);
    const narrow = createFakeTable(["p", "q", "r", "s", "t", "u", "v"], 1);
    const below = [
      createFakeTable(["a", "b", "c"], 1),
      createFakeTable(["d", "e", "f"], 1),
      createFakeTable(["p"], 1),
    ];
    const plan = planCompaction(createVersion([[], [wide, narrow], below]), settings)!;
    expect(plan.parts!.map(({ groups }) => groups)).toEqual([
      [[wide], below.slice(0, 2)],
      [[narrow], [below[2]]],
    ]);
    expect([plan.fromLevel, plan.toLevel, plan.isMove]).toEqual([1, 2, false]);
    const alone = planCompaction(createVersion([[], [wide, narrow], below.slice(0, 2)]), settings)!;
    expect([alone.groups, alone.isMove]).toEqual([[[narrow]], true]);
  });

  it("only move sorted input", () => {
    for (const direction of [1, -1]) {
      const settings = { ...createLeveledSettings(4, 2000), spacePercentMax: 130 };
      const store = new FakeStore(settings);
      for (let i = 0; i < 100; i++) {
        store.flush(["a", "b", "c"].map((end) => `${5000 + direction * i}${end}`));
        expect(computeSpareUsage(store.version, settings), "new keys are no garbage").toBe(0);
        store.settle(`direction ${direction}, flush ${i}`);
      }
      expect(store.moves).toBeGreaterThan(0);
      expect(store.merges).toBe(0);
    }
  });

  it("merge sorted input that has deletes, or filters that are sized for level 0", () => {
    const settings = createLeveledSettings(2, 1000);
    const level0 = [createFakeTable(["g", "h"], 9), createFakeTable(["d", "f"], 8)];
    const isMove = (given: PlanSettings) => planCompaction(createVersion([level0]), given)!.isMove;
    expect([isMove(settings), isMove({ ...settings, filterBitsByRun: true })]).toEqual([
      true,
      false,
    ]);
    Object.assign(level0[0]!.metadata, { deleteCount: 1 });
    expect(isMove(settings)).toBe(false);
  });

  it("merge tables of level 0 that share only a boundary key", () => {
    const level0 = [createFakeTable(["f", "h"], 9), createFakeTable(["d", "f"], 8)];
    const settings = { ...createLeveledSettings(2, 1000), spacePercentMax: 130 };
    expect(planCompaction(createVersion([level0]), settings)!.isMove).toBe(false);
    expect(computeSpareUsage(createVersion([level0]), settings)).toBeGreaterThan(0);
  });

  it("include every table below that overlaps the inputs, even at a boundary key", () => {
    const level0 = [createFakeTable(["d", "f"], 9), createFakeTable(["f", "h"], 8)];
    const below = [
      createFakeTable(["a", "d"], 1),
      createFakeTable(["e", "g"], 1),
      createFakeTable(["h", "k"], 1),
    ];
    const beyond = [createFakeTable(["l"], 1)];
    const version = createVersion([level0, [...below, ...beyond]]);
    expect(planCompaction(version, createLeveledSettings(2, 10_000))!.groups.at(-1)).toEqual(below);
  });

  it("move a table on when its deletes equal half of the keys in all levels below", () => {
    const deletes = createFakeTable(["a", "e"], 9, 2);
    const planAbove = (bottom: readonly string[]) => {
      const below = [[createFakeTable(["a"], 2)], [], [createFakeTable(bottom, 1)]];
      const version = createVersion([[], [deletes], ...below]);
      return planCompaction(version, createLeveledSettings(4, 10_000));
    };
    expect(planAbove(["b", "c", "d"])).toMatchObject({ fromLevel: 1, toLevel: 2 });
    expect(planAbove(["b", "c", "d", "e"])).toBeUndefined();
  });

  it("push often-skipped tombstones down to the older data, and drop them there", () => {
    const settings = createLeveledSettings(4, 10_000);
    const due = createFakeTable(["d", "e"], 9, 2);
    const neighbour = createFakeTable(["x"], 3);
    // With fewer keys below, the number of its deletes would make the table due anyway.
    const middle = createFakeTable(["a", "b", "c", "d"], 2);
    const bottom = createFakeTable(["e"], 1);
    const version = createVersion([[], [due, neighbour], [middle], [], [bottom]]);
    due.deletesSkipped = DELETES_SKIPPED_MAX - 1;
    expect(planCompaction(version, settings)).toBeUndefined();
    due.deletesSkipped++;
    const first = planCompaction(version, settings)!;
    expect([first.groups, first.toLevel]).toEqual([[[due], [middle]], 2]);
    expect(computeInheritedDeletesSkipped(first, createFakeTable(["d", "e"], 9, 2))).toBe(
      DELETES_SKIPPED_MAX,
    );
    expect(
      computeInheritedDeletesSkipped(first, createFakeTable(["a"], 9, 1)),
      "the output has none of the skipped tombstones",
    ).toBe(0);
    expect(
      computeInheritedDeletesSkipped(first, createFakeTable(["d", "e"], 9)),
      "the output has no tombstones",
    ).toBe(0);
    // If there is no older data, the table is rewritten even though it overlaps nothing.
    const last = planCompaction(createVersion([[], [], [], [], [], [], [due]]), settings)!;
    expect([last.groups, last.toLevel, last.isMove]).toEqual([[[due]], 6, false]);
    expect(
      computeInheritedDeletesSkipped(last, createFakeTable(["d"], 9, 1)),
      "the tombstone was kept for a snapshot",
    ).toBe(0);
    const alone = planCompaction(createVersion([[due]]), settings)!;
    expect([alone.groups, alone.toLevel, alone.isMove]).toEqual([[[due]], 1, false]);
  });

  it("merge only runs of similar size, and preserve the age order of runs", () => {
    const settings = createSettings("tiered", 3, 1);
    const small = [9, 8].map((sequence) => createFakeTable(["a"], sequence));
    const large = [5, 4].map((sequence) => createFakeTable([..."abcdefghij"], sequence));
    expect(planCompaction(createVersion([[...small, ...large]]), settings)).toBeUndefined();
    const third = createFakeTable(["a"], 7);
    const plan = planCompaction(createVersion([[...small, third, ...large]]), settings)!;
    expect(plan.groups).toEqual([...small, third].map((table) => [table]));
    expect(plan.older.flat()).toEqual(large);
    expect([plan.toLevel, plan.splits]).toEqual([0, false]);
  });

  it("merge newer runs concurrently with a large merge, and keep their tombstones", () => {
    const settings = createSettings("lazy-leveled", 2, 1000);
    const below = [createFakeTable(["a", "b"], 1), createFakeTable(["c", "d"], 1)];
    const busy = [4, 3].map((sequence) => createFakeTable(["a", "d"], sequence));
    const running = planCompaction(createVersion([busy, below]), settings)!;
    expect([running.toLevel, running.parts?.length]).toEqual([1, 2]);
    const large = createFakeTable(
      Array.from({ length: 90 }, (_, i) => `e${10 + i}`),
      1,
    );
    const newer = [6, 5].map((sequence) => createFakeTable(["a"], sequence, 1));
    const versionWithRuns = (runs: readonly Table[]) =>
      createVersion([
        [...runs, ...busy],
        [...below, large],
      ]);
    expect(planNewerRunMerge(versionWithRuns(newer.slice(1)), running, settings)).toBeUndefined();
    const concurrent = planNewerRunMerge(versionWithRuns(newer), running, settings)!;
    expect([concurrent.groups.flat(), concurrent.toLevel]).toEqual([newer, 0]);
    expect(concurrent.older.flat()).toEqual([...busy, ...below, large]);
    // Leveled compaction would merge them into the next level, so it has to wait.
    const leveledNow = planNewerRunMerge(
      versionWithRuns(newer),
      running,
      createLeveledSettings(2, 1000),
    );
    expect(leveledNow).toBeUndefined();
  });

  it("for a full compaction target a large enough level, and are skipped if unneeded", () => {
    const settings = createLeveledSettings(4, 300);
    const clean = createFakeTable(["a", "b"], 1);
    expect(planFullCompaction(createVersion([]), settings)).toBeUndefined();
    expect(planFullCompaction(createVersion([[], [], [clean]]), settings)).toBeUndefined();
    expect(
      planFullCompaction(createVersion([[], [createFakeTable(["a"], 1, 1)]]), settings),
    ).toBeDefined();
    const many = createFakeTable([..."abcdefg"], 1);
    expect(planFullCompaction(createVersion([[many, clean]]), settings)!.toLevel).toBe(2);
    expect(planFullCompaction(createVersion([[many], [], [], [clean]]), settings)!.toLevel).toBe(3);
    expect(
      planFullCompaction(createVersion([[many, clean]]), createSettings("tiered", 4, 300))!.toLevel,
    ).toBe(0);
  });
});
