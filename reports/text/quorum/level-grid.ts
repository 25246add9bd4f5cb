// Arranges the runs on clusters as one grid per workload, with a column per consistency level.
//
//  1. A cell is one group, that is, the repeats of one setting. Nothing else is ever merged.
//  2. A line is an engine with all its other settings, under the conditions of one comparison set.
//     Its label has what distinguishes it from the other lines.
//  3. A setting whose runs all failed is in no set, and gets a cell without rows.

import {
  type ComparisonSet,
  type Group,
  isFailedRepeat,
  type Subject,
} from "../../analysis/groups.ts";
import { STALE_READS } from "../../analysis/metrics/metrics.ts";
import { OPERATIONS_BY_SIDE } from "../../analysis/quorum/latency.ts";
import { findDominantLatency } from "../../analysis/quorum/quorums.ts";
import { hasRounds } from "../../analysis/quorum/rounds.ts";
import { formatCount, formatCountRange } from "../../format.ts";
import type { Result, Row } from "../../model/result.ts";
import { getEngineLabel } from "../../stored/rows.ts";
import { sum } from "../../sum.ts";
import { describeOwnEngines } from "../names/own-engines.ts";
import { formatTrait, listTraits } from "../names/store-names.ts";

export interface LevelGrid {
  readonly benchmark: string;
  readonly sets: readonly ComparisonSet[];
  /** The titles of the columns, weakest level first. */
  readonly levels: readonly string[];
  readonly lines: readonly GridLine[];
}

export interface GridLine {
  readonly label: string;
  /** The conditions that distinguish its set from the others of the workload; may be empty. */
  readonly conditions: string;
  /** Undefined if all runs under these conditions failed. */
  readonly set: ComparisonSet | undefined;
  /** A level that was not measured has no entry. */
  readonly cells: ReadonlyMap<string, Group>;
}

interface Placed {
  readonly group: Group;
  readonly row: Row;
  readonly set: ComparisonSet | undefined;
}

/**
 * Returns no grids unless they would compare levels, or engines at one level. A single line reads
 * better as a table with a row for each setting.
 */
export function buildLevelGrids(
  sets: readonly ComparisonSet[],
  subjects: readonly Subject[],
): LevelGrid[] {
  const grids = arrangeGrids(sets, subjects);
  const engines = new Set(grids.flatMap(listEngines));
  if (grids.every(({ lines }) => lines.length === 1)) return [];
  const isOneLevel = new Set(grids.flatMap(({ levels }) => levels)).size === 1;
  const comparesLevels = grids.some(({ lines }) => lines.some(({ cells }) => cells.size > 1));
  return comparesLevels || (isOneLevel && engines.size > 1) ? grids : [];
}

/**
 * Returns the grids with which a result begins: those of several engines at several levels, and
 * those of levels that `quorum` was asked to compare, or has measured in rounds. A test with faults
 * is about what survives, and not about speed.
 */
export function findLeadingGrids(
  results: readonly Result[],
  sets: readonly ComparisonSet[],
  subjects: readonly Subject[],
): LevelGrid[] {
  const isAsked = results.some(({ kind, config }) => kind === "quorum" && "level" in config);
  // `engines --nodes` has its clusters in one set with the engines.
  const clusters = sets.flatMap((set) => {
    const groups = set.groups.filter(({ rows: [row] }) => row!.cluster && !row!.faults?.length);
    return groups.length === 0 ? [] : [{ ...set, groups }];
  });
  return arrangeGrids(clusters, subjects).filter((grid) => {
    if (grid.lines.every(({ cells }) => cells.size < 2) || grid.sets.length === 0) return false;
    const isInRounds = grid.sets.some(({ groups }) => groups.some(hasRounds));
    return isAsked || isInRounds || listEngines(grid).length > 1;
  });
}

/** Returns the sets without the groups that the grids show, and without those that become empty. */
export function omitGridGroups(
  sets: readonly ComparisonSet[],
  grids: readonly LevelGrid[],
): ComparisonSet[] {
  const shown = new Set(grids.flatMap(listGridGroups));
  return sets.flatMap((set) => {
    const groups = set.groups.filter((group) => !shown.has(group));
    return groups.length === 0 ? [] : [{ ...set, groups }];
  });
}

/** A row's `target` says where its store ran, and a set never mixes targets. */
export function isClusterSet({ groups }: ComparisonSet): boolean {
  return groups.every(
    ({ rows }) => rows[0]!.cluster !== undefined && rows[0]!.target !== undefined,
  );
}

export function listGridGroups({ lines }: LevelGrid): Group[] {
  return lines.flatMap(({ cells }) => [...cells.values()]);
}

function listEngines(grid: LevelGrid): string[] {
  const rows = listGridGroups(grid).map(({ rows, failed }) => rows[0] ?? failed[0]!);
  return [...new Set(rows.map(getEngineLabel))];
}

/** Returns the conditions that all sets of a grid have. */
export function listSharedConditions({ sets }: LevelGrid): string[] {
  const [first = [], ...others] = sets.map(({ conditionList }) => conditionList);
  return first.filter((text) => others.every((other) => other.includes(text)));
}

/** Returns the reads and the writes, as far as the rows have them, and otherwise all requests. */
export function listRequestKinds(rows: readonly Row[]) {
  const sides = Object.entries(OPERATIONS_BY_SIDE).map(([side, operations]) => {
    return { name: side.slice(0, -1), read: (row: Row) => findDominantLatency(row, operations) };
  });
  const measured = sides.filter(({ read }) => rows.some(read));
  return measured.length > 0 ? measured : [{ name: "request", read: (row: Row) => row.latencyNs }];
}

/** Formats the stale reads and the checked reads of all runs: `0 of 5,200`. */
export function formatStaleCount(rows: readonly Row[]): string {
  const counts = rows.flatMap((row) => STALE_READS.count!(row) ?? []);
  const stale = sum(counts, ({ count }) => count);
  return `${formatCount(stale)} of ${formatCount(sum(counts, ({ total }) => total))}`;
}

/** Returns a few words on each of our own engines in the grids. */
export function describeGridEngines(grids: readonly LevelGrid[]): Map<string, string> {
  return describeOwnEngines(grids.flatMap(listGridGroups).flatMap((group) => group.rows));
}

/** Returns sentences on the clusters of the grids, and on how they were measured. */
export function describeGridRuns(grids: readonly LevelGrid[]): string {
  const groups = grids.flatMap(listGridGroups).filter(({ rows }) => rows.length > 0);
  const traits = groups.map(({ subject }) => listTraits(subject).map(formatTrait));
  const shared = traits[0]!.filter((text) => traits.every((each) => each.includes(text)));
  const runs = groups.map(({ rows }) => rows.length);
  const rounds = groups.flatMap(({ rows }) => rows.flatMap((it) => it.rounds?.slices.length ?? []));
  const isOnce = runs.every((count) => count === 1);
  return [
    shared.length > 0 && `All clusters: ${shared.join(", ")}.`,
    Math.max(0, ...rounds) > 1
      ? `The levels alternate on one cluster, in ${formatCountRange(rounds)} rounds.`
      : isOnce && "One run each.",
    !isOnce && `Medians of ${formatCountRange(runs)} runs.`,
  ]
    .filter(Boolean)
    .join(" ");
}

function arrangeGrids(sets: readonly ComparisonSet[], subjects: readonly Subject[]): LevelGrid[] {
  const measured = sets.flatMap((set) => {
    return set.groups.map((group) => ({ group, row: group.rows[0]!, set }));
  });
  const placed = [...measured, ...placeFailures(sets, subjects)];
  const byBenchmark = Map.groupBy(placed, ({ row }) => row.benchmark);
  return [...byBenchmark].map(([benchmark, own]) => buildGrid(benchmark, own));
}

function placeFailures(sets: readonly ComparisonSet[], subjects: readonly Subject[]): Placed[] {
  const known = new Set(sets.flatMap(({ groups }) => groups.flatMap(({ failed }) => failed)));
  return subjects.flatMap((subject) => {
    const failed = [...subject.rows].filter((row) => row.failure && row.cluster && !known.has(row));
    const bySetting = Map.groupBy(failed, (row) => JSON.stringify([row.benchmark, row.factors]));
    return [...bySetting.values()].map((repeats) => {
      const row = repeats[0]!;
      const set = sets.find(({ groups }) => {
        const other = groups[0]!.rows[0]!;
        return isFailedRepeat({ ...row, factors: other.factors }, other);
      });
      return { group: { subject, engineVersion: "", rows: [], failed: repeats }, row, set };
    });
  });
}

function buildGrid(benchmark: string, placed: readonly Placed[]): LevelGrid {
  const names = placed.map(listLineParts);
  const isShared = (part: string) => names.every((parts) => parts.includes(part));
  const lines: (GridLine & { cells: Map<string, Group> })[] = [];
  placed.forEach(({ group, row, set }, i) => {
    const label = names[i]!.filter((part, at) => at === 0 || !isShared(part)).join(" ");
    const level = formatLevel(row);
    // Two versions of an engine have one name, so a cell may be taken.
    const line = lines.find((each) => {
      return each.set === set && each.label === label && !each.cells.has(level);
    });
    const conditions = set?.title.slice(`${benchmark} · `.length) ?? "";
    if (line === undefined)
      lines.push({ label, conditions, set, cells: new Map([[level, group]]) });
    else line.cells.set(level, group);
  });
  const sorted = placed.map(({ row }) => row).sort((a, b) => rankLevels(a) - rankLevels(b));
  const sets = [...new Set(placed.flatMap(({ set }) => set ?? []))];
  return { benchmark, sets, levels: [...new Set(sorted.map(formatLevel))], lines };
}

/** Returns the traits of the store without its levels, and then the label of its result. */
function listLineParts({ group: { subject } }: Placed): string[] {
  const traits = listTraits(subject).filter(({ kind }) => kind !== "level");
  const parts = traits.map((trait) => (trait.kind === "nodes" ? "· " : "") + formatTrait(trait));
  return [...parts, ...(/· .*/s.exec(subject.name) ?? [])];
}

/** Both are undefined in a linearizable keyspace. */
function getLevels({ cluster }: Row): (string | number | undefined)[] {
  const { reads, writes, r, w, level, readLevel, writeLevel } = cluster!;
  return [reads ?? r ?? level ?? readLevel, writes ?? w ?? level ?? writeLevel];
}

export function isSymmetricLevel(row: Row): boolean {
  const [read, write] = getLevels(row);
  return read === write;
}

export function hasOnlySymmetricLevels(grid: LevelGrid): boolean {
  return listGridGroups(grid).every(({ rows }) => rows.every(isSymmetricLevel));
}

function formatLevel(row: Row): string {
  const [read, write] = getLevels(row);
  if (read === undefined) return row.cluster!.conflicts;
  if (typeof read === "number" && typeof write === "number") return `R=${read} W=${write}`;
  return read === write ? `${read}` : `${read} reads + ${write} writes`;
}

const LEVEL_ORDER = "ANY LOCAL_ONE ONE TWO LOCAL_QUORUM QUORUM THREE EACH_QUORUM ALL".split(" ");

/** Orders by the level of reads, then by that of writes. Other names come last, as they appear. */
function rankLevels(row: Row): number {
  const [read, write] = getLevels(row).map((level) => {
    return typeof level === "number" ? level : LEVEL_ORDER.indexOf(level ?? "") + 1 || 999;
  });
  return 1000 * read! + write!;
}
