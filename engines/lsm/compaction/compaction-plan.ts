// Decides what to compact next, as a pure function of the tree version. The policy (policy.ts)
// chooses tables, and this file turns its choice into a plan that does not change the result of any
// read. Each table of level 0 is a sorted run ("run" below). Steps:
//  1. The choice is checked against rules P1 and P2 of policy.ts: its tables are in one level, and
//     those of level 0 are adjacent in age.
//  2. Overlapping tables in all levels down to the output level are added to the merge. Chosen
//     tables of level 1 or deeper are merged separately, unless they overlap the same tables. The
//     job leaves out those that no key falls into (untouched-tables.ts).
//  3. Tables that overlap nothing down to the output level are moved without being read: those of
//     level 0 only all together and without deletes, and others before the rest of their choice.
//  4. The plan lists the other tables that may hold older versions of its keys. A delete is dropped
//     only if none of these tables can hold its key.
//
// A plan with many tables is split into parts, which can run concurrently and are installed one by
// one, so that little disk space holds both inputs and outputs at once. A compaction of level 0 is
// split by key range, and the level 0 tables stay until all parts are done. Meanwhile their entries
// also exist in the level below, which does not affect reads, since the entries in level 0 are at
// least as new.
//
// Two kinds of compaction are planned without the policy. The first has priority over the policy,
// and removes deletes that slow down reads, since a seek has to skip each delete and the entries
// that it hides:
//  1. A table is due when reads have skipped `DELETES_SKIPPED_MAX` deletes in it.
//  2. The table is merged into the next level. If no deeper table overlaps it, it is rewritten in
//     place: its deletes then hide nothing and are dropped. If the policy keeps all runs in level 0
//     (`onlyRuns`), the table is merged with all older data.
//  3. The output inherits the count of skipped deletes, until the deletes have been merged with all
//     older data.
//
// The second kind collects garbage in value files (value-file.ts), and has the lowest priority.
// When nothing else is due and the value files hold more garbage than live data, a table that
// points to a file that is mostly garbage is rewritten in place.
//
// Plans are made on the thread that writes, since one takes only 3 ms for 10,000 tables. Small
// parts need more syncs, which matters with memtables of 1 MiB, but not with those of 64 MiB.

import { EngineError } from "../../errors.ts";
import { compareKeys } from "../../storage/keys.ts";
import { sum } from "../../sum.ts";
import { firstLine } from "../../user-module.ts";
import type { CompactionChoice, CompactionPolicy, PolicyTree } from "../policy.ts";
import { findBrokenRule } from "../policy-rules.ts";
import type { Table } from "../table/table.ts";
import { findTableIndex, LEVELS_MAX, TreeVersion } from "../version.ts";
import type { KeyRange, PartRange } from "./job.ts";

/** The policy, and the settings that are passed to it. */
export interface PlanSettings extends Omit<PolicyTree, "levels"> {
  readonly policy: CompactionPolicy;
  readonly filterBitsByRun?: boolean;
}

export interface SpaceSettings extends Pick<PlanSettings, "policy" | "memtableBytes"> {
  /** Bytes on disk per 100 bytes of data, above which writes wait for compactions. */
  readonly spacePercentMax: number;
}

/** The tables that one job merges. */
export interface PlanPart {
  /**
   * The input tables, in groups ordered from newest to oldest. The tables of a group are sorted by
   * key and do not overlap.
   */
  readonly groups: readonly (readonly Table[])[];
  /**
   * If set, the last group is merged completely, and the other groups only within this key range.
   */
  readonly range?: PartRange;
}

export interface CompactionPlan extends PlanPart {
  readonly fromLevel: number;
  readonly toLevel: number;
  /** The parts into which the plan is split; absent if it runs as a single job. */
  readonly parts?: readonly PlanPart[];
  /** Other tables that may hold older versions of the keys. Each list is sorted by key. */
  readonly older: readonly (readonly Table[])[];
  /** Whether the tables only change their level, and are not read. */
  readonly isMove: boolean;
  /** Whether tables of the output level stay if no merged key falls into their range. */
  readonly keepsUntouched?: boolean;
  /** Whether the output is split into several tables; if not, it is a single table. */
  readonly splits: boolean;
}

/** A table is due for compaction when reads have skipped this many deletes in it. */
export const DELETES_SKIPPED_MAX = 100_000;

/**
 * The usual number of parts of a merge that is split by key range. Each part opens all its input
 * tables.
 */
const PARTS = 6;

const MIB = 1024 * 1024;
/**
 * The table size is chosen so that a store has at least this many tables, unless they would be
 * smaller than `TABLE_BYTES_MIN`.
 */
const TABLES_MIN = 64;
const TABLE_BYTES_MIN = MIB;

/**
 * Returns the target size of new tables. It is smaller in a small store, to limit the extra disk
 * space that a merge needs.
 */
export function computeTargetTableBytes(version: TreeVersion, maxBytes: number): number {
  return Math.min(
    maxBytes,
    Math.max(TABLE_BYTES_MIN, sumTableBytes(version.tables()) / TABLES_MIN),
  );
}

/** Even a small store has spare space for this many memtables of unmerged data. */
const SPARE_MEMTABLES = 16;

/**
 * Returns the used fraction of the spare space, which is the disk space that a store may take
 * beyond its data. The result can exceed 1. The data are the tables that overlap no older one,
 * since they replace nothing. Returns 0 for an `onlyRuns` policy, which has no such limit.
 */
export function computeSpareUsage(version: TreeVersion, settings: SpaceSettings): number {
  let dataBytes = 0;
  let usedBytes = 0;
  for (const [at, { tables }] of version.sortedRuns.entries()) {
    const olderRuns = version.sortedRuns.slice(at + 1);
    for (const { metadata } of tables) {
      const mayReplace = olderRuns.some((run) => {
        const next = run.tables[findTableIndex(run.tables, metadata.smallest)];
        return next !== undefined && overlaps(next.metadata, metadata);
      });
      if (mayReplace) usedBytes += metadata.sizeBytes;
      else dataBytes += metadata.sizeBytes;
    }
  }
  return computeUsedFraction(dataBytes, usedBytes, settings);
}

/** Like `computeSpareUsage`, for random keys, of which only the deepest level holds the data. */
export function computeSpareUsageFromLevels(
  levelBytes: readonly number[],
  settings: SpaceSettings,
): number {
  const deepest = levelBytes.findLastIndex((bytes) => bytes > 0);
  const dataBytes = deepest < 1 ? 0 : levelBytes[deepest]!;
  const usedBytes = levelBytes.reduce((sum, bytes) => sum + bytes, 0) - dataBytes;
  return computeUsedFraction(dataBytes, usedBytes, settings);
}

function computeUsedFraction(
  dataBytes: number,
  usedBytes: number,
  { policy, spacePercentMax, memtableBytes }: SpaceSettings,
): number {
  if (policy.onlyRuns) return 0;
  const spareBytes = (dataBytes * (spacePercentMax - 100)) / 100;
  return usedBytes / Math.max(spareBytes, SPARE_MEMTABLES * memtableBytes);
}

/**
 * Returns the plan that is due, or undefined. Throws ENGINE_UNAVAILABLE if the policy throws or
 * violates a rule.
 */
export function planCompaction(
  version: TreeVersion,
  settings: PlanSettings,
): CompactionPlan | undefined {
  for (const [level, tables] of version.levels.entries()) {
    const table = tables.find(({ deletesSkipped }) => deletesSkipped >= DELETES_SKIPPED_MAX);
    if (table === undefined) continue;
    const { onlyRuns = false } = settings.policy;
    return onlyRuns
      ? planDeleteRemovalInRuns(version, table)
      : planDeleteRemoval(version, level, table, settings);
  }
  const { choice, error } = consultPolicy(version, settings);
  if (error !== undefined) throw error;
  return choice
    ? planChoice(version, choice, settings)
    : planValueGarbageCollection(version, settings);
}

/**
 * Plans a merge of the level 0 runs that were flushed after the `running` plan started, while that
 * plan works through a large level range by range. Returns undefined if the policy would not merge
 * these runs with each other.
 */
export function planNewerRunMerge(
  version: TreeVersion,
  running: CompactionPlan,
  settings: PlanSettings,
): CompactionPlan | undefined {
  if (running.fromLevel !== 0 || running.parts?.[0]?.range === undefined) return undefined;
  const [runs = [], ...deeper] = version.levels;
  const newer = runs.slice(0, Math.max(0, runs.indexOf(running.groups[0]![0]!)));
  const { choice } = consultPolicy(new TreeVersion([newer, ...deeper], () => {}), settings);
  return choice?.toLevel === 0 ? planChoice(version, choice, settings) : undefined;
}

/** The last part leaves the other thread idle, so it should be the smallest. */
export function listPartsLargestFirst(plan: CompactionPlan): PlanPart[] {
  const sumBytes = ({ groups }: PlanPart) => sumTableBytes(groups.flat());
  return (plan.parts ?? [plan]).toSorted((left, right) => sumBytes(right) - sumBytes(left));
}

/** Returns the ids of the value files that are mostly garbage. */
export function listGarbageValueFiles(version: TreeVersion): number[] {
  const files = [...version.valueFiles];
  return files
    .filter(([, { fileBytes, liveBytes }]) => 2 * liveBytes < fileBytes)
    .map(([id]) => id);
}

/** Returns the number of bytes in value files that no table points to. */
export function sumValueGarbageBytes(version: TreeVersion): number {
  return sum([...version.valueFiles.values()], (file) => file.fileBytes - file.liveBytes);
}

/**
 * Returns the count of skipped deletes that an output table of the plan inherits from the inputs.
 */
export function computeInheritedDeletesSkipped(plan: CompactionPlan, { metadata }: Table): number {
  const isDeepest = plan.older.every((list) => list.length === 0);
  if (isDeepest || metadata.deleteCount === 0) return 0;
  const counts = plan.groups
    .flat()
    .filter((input) => overlaps(input.metadata, metadata))
    .map(({ deletesSkipped }) => deletesSkipped);
  return Math.max(0, ...counts);
}

/**
 * Estimates the number of bytes that remain to be compacted: the policy's estimate, or else the
 * size of the next plan's inputs. Returns 0 if and only if no compaction is due.
 */
export function estimateCompactionDebtBytes(version: TreeVersion, settings: PlanSettings): number {
  const plan = planCompaction(version, settings);
  if (plan === undefined) return 0;
  const { tree } = consultPolicy(version, settings);
  return settings.policy.debtBytes?.(tree) || sumTableBytes(plan.groups.flat());
}

/** Plans to merge all tables into one level. Returns undefined if that would change nothing. */
export function planFullCompaction(
  version: TreeVersion,
  settings: PlanSettings,
): CompactionPlan | undefined {
  const tables = version.tables();
  const usedLevels = version.levels.filter((level) => level.length > 0).length;
  const hasWaste = tables.some(({ metadata }) => hasObsoleteEntries(metadata)) || usedLevels > 1;
  const isOneRun = version.levels[0]!.length < 2;
  if (tables.length === 0 || (!hasWaste && isOneRun)) return undefined;
  const total = sumTableBytes(tables);
  let toLevel = 0;
  if (!settings.policy.onlyRuns) {
    toLevel = 1;
    let bytes = settings.levelBaseBytes;
    for (; toLevel < LEVELS_MAX - 1 && bytes < total; toLevel++) bytes *= settings.sizeRatio;
    const deepest = version.levels.findLastIndex((level) => level.length > 0);
    toLevel = Math.max(toLevel, deepest);
  }
  const groups = toMergeGroups(version.levels);
  const plan = { fromLevel: 0, toLevel, groups, older: [], isMove: false, splits: toLevel > 0 };
  const below = version.levels[toLevel]!;
  const isDivided = toLevel > 0 && below.length > 1;
  return isDivided ? { ...plan, ...splitIntoParts(groups.slice(0, -1), below, PARTS) } : plan;
}

interface PolicyResult {
  readonly settings: PlanSettings;
  readonly tree: PolicyTree;
  readonly choice?: CompactionChoice | undefined;
  readonly error?: EngineError;
}

/** Caches the policy's result, so that the policy is called once per version. */
const policyResults = new WeakMap<TreeVersion, PolicyResult>();

function consultPolicy(version: TreeVersion, settings: PlanSettings): PolicyResult {
  const cached = policyResults.get(version);
  if (cached?.settings === settings) return cached;
  const tree = toPolicyTree(version, settings);
  const result = { settings, tree, ...runPolicy(version, settings.policy, tree) };
  policyResults.set(version, result);
  return result;
}

function runPolicy(
  version: TreeVersion,
  policy: CompactionPolicy,
  tree: PolicyTree,
): Pick<PolicyResult, "choice" | "error"> {
  let choice: CompactionChoice | undefined;
  try {
    choice = policy.plan(tree) ?? undefined;
  } catch (cause) {
    return { error: createPolicyError(policy, `failed: ${firstLine(cause)}`, cause) };
  }
  if (choice === undefined) return {};
  // A promise is an invalid plan. If it rejects, that must not end the process as an unhandled
  // rejection.
  if (choice instanceof Promise) choice.catch(() => {});
  // Validate against the version's own levels, because the policy may have modified `tree`.
  const levels = version.levels.map((tables) => tables.map(({ metadata }) => metadata));
  const violation = findBrokenRule(levels, choice);
  return violation === undefined
    ? { choice }
    : { error: createPolicyError(policy, `violates rule ${violation}`) };
}

export function createPolicyError({ name }: CompactionPolicy, problem: string, cause?: unknown) {
  const message = `compaction policy ${name} ${problem}; fix the policy, or choose another`;
  return new EngineError("ENGINE_UNAVAILABLE", message, { cause });
}

function toPolicyTree(version: TreeVersion, settings: PlanSettings): PolicyTree {
  const newest = version
    .tables()
    .reduce((most, { metadata }) => Math.max(most, metadata.maxSequence), 0);
  const levels = version.levels.map((tables) => {
    return tables.map(({ metadata, keyCopies }) => ({
      id: metadata.id,
      bytes: metadata.sizeBytes,
      keys: metadata.keyCount,
      deletes: metadata.deleteCount,
      smallest: keyCopies.smallest,
      largest: keyCopies.largest,
      age: newest - metadata.maxSequence,
    }));
  });
  const { sizeRatio, memtableBytes, level0Trigger, levelBaseBytes } = settings;
  return { levels, sizeRatio, memtableBytes, level0Trigger, levelBaseBytes };
}

/** Turns a choice that satisfies P1 and P2 into a plan. */
function planChoice(
  version: TreeVersion,
  { tables, toLevel }: CompactionChoice,
  settings: PlanSettings,
): CompactionPlan {
  const ids = new Set(tables);
  const isChosen = ({ metadata }: Table): boolean => ids.has(metadata.id);
  const fromLevel = version.levels.findIndex((level) => level.some(isChosen));
  const chosen = version.levels[fromLevel]!.filter(isChosen);
  if (toLevel === 0) return planRunMerge(version, chosen);
  const planStepFrom = (from: readonly Table[]) => {
    return planStep(version, from, { fromLevel, toLevel }, settings);
  };
  if (fromLevel === 0 || toLevel !== fromLevel + 1) return planStepFrom(chosen);
  const mergeSets: Table[][] = [];
  let end: Uint8Array | undefined;
  for (const table of chosen) {
    const { smallest, largest } = computeKeyRange(planStepFrom([table]).groups.flat());
    if (end !== undefined && compareKeys(smallest, end) <= 0) mergeSets.at(-1)!.push(table);
    else mergeSets.push([table]);
    end = largest;
  }
  const steps = mergeSets.map(planStepFrom);
  const moves = steps.filter(({ isMove }) => isMove);
  return combinePlans(moves.length > 0 ? moves : steps);
}

/** Combines several plans with disjoint key ranges into one plan with parts. */
function combinePlans(steps: readonly CompactionPlan[]): CompactionPlan {
  const [first] = steps;
  if (steps.length === 1) return first!;
  const groups = first!.groups.map((_, at) => steps.flatMap((step) => step.groups[at]!));
  const older = first!.older.map((_, at) => {
    return [...new Set(steps.flatMap((step) => step.older[at]!))];
  });
  return { ...first!, groups, older, parts: steps.map((step) => ({ groups: step.groups })) };
}

/**
 * Plans to merge the `from` tables into `toLevel`, together with all tables that they overlap down
 * to that level.
 */
function planStep(
  version: TreeVersion,
  from: readonly Table[],
  { fromLevel, toLevel }: Pick<CompactionPlan, "fromLevel" | "toLevel">,
  { levelBaseBytes, filterBitsByRun }: PlanSettings,
): CompactionPlan {
  const inputs = version.levels.map((_, level) => (level === 0 && fromLevel === 0 ? from : []));
  let { smallest, largest } = computeKeyRange(from);
  const older: Table[][] = [];
  for (let level = Math.max(1, fromLevel); level < LEVELS_MAX; level++) {
    const overlapping = version.findOverlapping(level, smallest, largest);
    if (level > toLevel) older.push(overlapping);
    else if (overlapping.length > 0) {
      inputs[level] = overlapping;
      // The added tables may widen the key range, and older versions in the wider range matter too.
      ({ smallest, largest } = computeKeyRange(inputs.flat()));
    }
  }
  const groups = toMergeGroups(inputs);
  const isAlone = toLevel > fromLevel && inputs.flat().length === from.length;
  // With `filterBitsByRun`, the filters of level 0 are too large for a deeper level.
  const isMove = isAlone && (from.length === 1 || (!filterBitsByRun && isSortedInput(from)));
  const below = inputs[toLevel]!;
  const keepsUntouched = toLevel > fromLevel && below.length > 0;
  const plan = { fromLevel, toLevel, groups, older, isMove, keepsUntouched, splits: true };
  const isDivided = below.length > 1 && toLevel > fromLevel && (fromLevel === 0 || from.length > 1);
  if (!isDivided) return plan;
  const count = Math.max(PARTS, Math.ceil((PARTS * sumTableBytes(below)) / levelBaseBytes));
  return { ...plan, ...splitIntoParts(groups.slice(0, -1), below, count) };
}

/** Splits a merge into key ranges, at the table boundaries of the output level. */
function splitIntoParts(
  newer: readonly (readonly Table[])[],
  below: readonly Table[],
  partsMax: number,
): Pick<CompactionPlan, "parts"> {
  // Do not split if there are value pointers: while both levels pointed to the same values, those
  // would be counted twice as live in their file.
  if ([...newer.flat(), ...below].some(({ metadata }) => metadata.valueUses.length > 0)) return {};
  const count = Math.min(partsMax, below.length);
  const getFirstTableIndex = (part: number) => Math.round((part * below.length) / count);
  const parts = Array.from({ length: count }, (_, part) => {
    const first = getFirstTableIndex(part);
    const end = getFirstTableIndex(part + 1);
    const range = {
      start: first === 0 ? undefined : below[first]!.metadata.smallest,
      end: below[end]?.metadata.smallest,
    };
    return { groups: [...newer, below.slice(first, end)], range };
  });
  return { parts };
}

/**
 * Plans to merge level 0 tables that are adjacent in age into one run, which takes their position.
 */
function planRunMerge({ levels }: TreeVersion, merged: readonly Table[]): CompactionPlan {
  const [runs = [], ...deeper] = levels;
  const end = runs.indexOf(merged.at(-1)!) + 1;
  const groups = merged.map((table) => [table]);
  // Deeper levels can hold tables if the store previously used another policy.
  const older = [...runs.slice(end).map((table) => [table]), ...deeper];
  return { fromLevel: 0, toLevel: 0, groups, older, isMove: false, splits: false };
}

function planDeleteRemoval(
  version: TreeVersion,
  fromLevel: number,
  table: Table,
  settings: PlanSettings,
): CompactionPlan {
  const { smallest, largest } = table.metadata;
  const deeper = version.levels.map((_, at) => at).slice(fromLevel + 1);
  const isDeepest = deeper.every(
    (at) => version.findOverlapping(at, smallest, largest).length === 0,
  );
  if (isDeepest && fromLevel > 0) return planRewrite(version, fromLevel, table, settings);
  const from = fromLevel === 0 ? version.levels[0]! : [table];
  const step = planStep(version, from, { fromLevel, toLevel: fromLevel + 1 }, settings);
  return { ...step, isMove: step.isMove && !isDeepest };
}

/** Plans to merge a run with all older data. */
function planDeleteRemovalInRuns({ levels }: TreeVersion, table: Table): CompactionPlan {
  const [runs = [], ...deeper] = levels;
  const at = runs.indexOf(table);
  const groups = toMergeGroups([at < 0 ? [] : runs.slice(at), ...deeper]);
  return { fromLevel: 0, toLevel: 0, groups, older: [], isMove: false, splits: false };
}

/** Plans to rewrite a table within its level. */
function planRewrite(
  version: TreeVersion,
  level: number,
  table: Table,
  settings: PlanSettings,
): CompactionPlan {
  if (level === 0) return planRunMerge(version, [table]);
  return planStep(version, [table], { fromLevel: level, toLevel: level }, settings);
}

/**
 * Returns a plan that moves live values out of value files, if these files hold more garbage than
 * live data.
 */
export function planValueGarbageCollection(
  version: TreeVersion,
  settings: PlanSettings,
): CompactionPlan | undefined {
  const fileBytes = sum([...version.valueFiles.values()], (file) => file.fileBytes);
  if (2 * sumValueGarbageBytes(version) <= fileBytes) return undefined;
  const garbageFiles = new Set(listGarbageValueFiles(version));
  for (const [level, tables] of version.levels.entries()) {
    const table = tables.find(({ metadata }) =>
      metadata.valueUses.some(({ id }) => garbageFiles.has(id)),
    );
    if (table !== undefined) return planRewrite(version, level, table, settings);
  }
  return undefined;
}

function sumTableBytes(tables: readonly Table[]): number {
  return tables.reduce((sum, { metadata }) => sum + metadata.sizeBytes, 0);
}

/** Returns one group per table of level 0, and one group per non-empty deeper level. */
function toMergeGroups([level0, ...rest]: readonly (readonly Table[])[]): (readonly Table[])[] {
  return [...level0!.map((table) => [table]), ...rest.filter((level) => level.length > 0)];
}

function computeKeyRange(tables: readonly Table[]): KeyRange {
  return {
    smallest: tables.map(({ metadata }) => metadata.smallest).reduce(minKey),
    largest: tables.map(({ metadata }) => metadata.largest).reduce(maxKey),
  };
}

function overlaps(left: KeyRange, right: KeyRange): boolean {
  return (
    compareKeys(left.smallest, right.largest) <= 0 && compareKeys(right.smallest, left.largest) <= 0
  );
}

/** Whether merging the tables would drop nothing: they are disjoint, and have only live values. */
function isSortedInput(tables: readonly Table[]): boolean {
  const ranges = tables.map(({ metadata }) => metadata);
  if (ranges.some(hasObsoleteEntries)) return false;
  ranges.sort((left, right) => compareKeys(left.smallest, right.smallest));
  return ranges.every((range, at) => at === 0 || !overlaps(ranges[at - 1]!, range));
}

function hasObsoleteEntries({ deleteCount, entryCount, keyCount }: Table["metadata"]): boolean {
  return deleteCount + entryCount > keyCount;
}

function minKey(left: Uint8Array, right: Uint8Array): Uint8Array {
  return compareKeys(left, right) <= 0 ? left : right;
}

function maxKey(left: Uint8Array, right: Uint8Array): Uint8Array {
  return compareKeys(left, right) >= 0 ? left : right;
}
