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
} from "../analysis/groups.ts";
import type { Row } from "../model/result.ts";
import { getEngineLabel } from "../stored/rows.ts";
import { formatTrait, listTraits } from "./store-names.ts";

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
  const measured = sets.flatMap((set) => {
    return set.groups.map((group) => ({ group, row: group.rows[0]!, set }));
  });
  const placed = [...measured, ...placeFailures(sets, subjects)];
  const byBenchmark = Map.groupBy(placed, ({ row }) => row.benchmark);
  const grids = [...byBenchmark].map(([benchmark, own]) => buildGrid(benchmark, own));
  const engines = new Set(placed.map(({ row }) => getEngineLabel(row)));
  if (grids.every(({ lines }) => lines.length === 1)) return [];
  const isOneLevel = new Set(grids.flatMap(({ levels }) => levels)).size === 1;
  const comparesLevels = grids.some(({ lines }) => lines.some(({ cells }) => cells.size > 1));
  return comparesLevels || (isOneLevel && engines.size > 1) ? grids : [];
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
  const lines: (GridLine & { set: Placed["set"]; cells: Map<string, Group> })[] = [];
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
