// Groups the rows of a result into cells: sets of runs with identical settings. The selectors of a
// claim, such as `lsm` or `r=1`, pick a subset of the cells.

import type { Row } from "../../../reports/model/result.ts";
import { unknownName } from "../../../workloads/nearest.ts";
import { BYTE_UNITS, parseQuantity, TIME_UNITS } from "../../system/quantity.ts";

type Value = string | number;

export interface Cell {
  /** The settings, keyed by their names in results. */
  readonly settings: ReadonlyMap<string, Value>;
  /** The rows of the cell's repeats; empty before anything has run. */
  readonly rows: readonly Row[];
}

/** Maps setting names in experiment files to the names of the same settings in results. */
const IN_RESULTS: Readonly<Record<string, string>> = {
  value: "valueBytes",
  cache: "cacheBytes",
  memory: "memoryBytes",
  time: "seconds",
  thinkTime: "thinkMs",
  benchmark: "workload",
};

/** The fields of a planned run that identify its cell. */
interface Planned {
  readonly engine: string;
  readonly as?: string;
  readonly workload: { readonly name: string };
  readonly factors: Readonly<Record<string, Value>>;
}

/** @param planned planned runs that may not have a row yet; empty by default */
export function cellsOf(rows: readonly Row[], planned: readonly Planned[] = []): Cell[] {
  const cells = new Map<string, { settings: Map<string, Value>; rows: Row[] }>();
  const cellWith = (given: Readonly<Record<string, Value>>) => {
    const settings = new Map(Object.entries(given));
    const key = JSON.stringify([...settings]);
    const cell = cells.get(key) ?? { settings, rows: [] };
    cells.set(key, cell);
    return cell;
  };
  for (const { engine, as = engine, workload, factors } of planned) {
    cellWith({ engine: as, workload: workload.name, ...factors });
  }
  for (const row of rows) cellWith(settingsOf(row, planned.length > 0)).rows.push(row);
  return [...cells.values()];
}

/** Sorts cells by their settings, so that the random order of the runs does not affect output. */
export function sortCells(cells: readonly Cell[]): Cell[] {
  return cells.toSorted((a, b) => {
    const [ours, theirs] = [[...a.settings].flat(), [...b.settings].flat()];
    for (const [i, value] of ours.entries()) {
      const other = theirs[i] ?? "";
      if (value !== other)
        return Number(value) - Number(other) || (`${value}` < `${other}` ? -1 : 1);
    }
    return ours.length - theirs.length;
  });
}

/** @param isPlanned whether the row comes from a plan, whose factors list the settings that vary */
function settingsOf(row: Row, isPlanned: boolean): Readonly<Record<string, Value>> {
  const { benchmark: workload, factors, cluster, cores, target } = row;
  // Experiment rows append settings to the engine name. Strip them; the factors already have them.
  const isOfExperiment = factors !== undefined || target !== undefined;
  const engine = isOfExperiment ? row.engine.split(" ")[0]! : row.engine;
  if (factors !== undefined || isPlanned) return { engine, workload, ...factors };
  const { nodes, r, w, level, readLevel, writeLevel } = cluster ?? {};
  const told = Object.entries({ nodes, r, w, level, readLevel, writeLevel, cores });
  const settings = told.filter((each): each is [string, Value] => Boolean(each[1]));
  return { engine, workload, ...Object.fromEntries(settings) };
}

export interface Selector {
  readonly name: string;
  readonly value: Value;
}

/** Parses a selector. Returns an error message if it matches no setting or is ambiguous. */
export function selectorOf(word: string, cells: readonly Cell[]): Selector | string {
  const [given, text] = /^([^=]+)=(.+)$/.exec(word)?.slice(1) ?? [];
  return given === undefined ? bySetting(word, cells) : byName(given, text!, cells);
}

/** Resolves a bare value, such as `lsm` or `workloada`, to the setting that has this value. */
function bySetting(word: string, cells: readonly Cell[]): Selector | string {
  const found = new Map<string, Value>();
  for (const { settings } of cells) {
    for (const [name, value] of settings) if (isSame(value, word)) found.set(name, value);
  }
  const [one, ...others] = found;
  if (one === undefined) {
    const words = new Set(cells.flatMap(({ settings }) => [...settings.values()].map(String)));
    return unknownName(
      "selector",
      word,
      [...words].filter((each) => Number.isNaN(Number(each))),
    );
  }
  if (others.length === 0) return { name: one[0], value: one[1] };
  const all = [...found.keys()].map((name) => `${name}=${word}`);
  return `"${word}" is ambiguous; use ${all.join(" or ")}`;
}

function byName(given: string, text: string, cells: readonly Cell[]): Selector | string {
  const name = settingOf(given, cells);
  if (typeof name !== "string") return name.wrong;
  const values = new Set(cells.flatMap(({ settings }) => settings.get(name) ?? []));
  const value = [...values].find((each) => isSame(each, text));
  if (value !== undefined) return { name, value };
  return unknownName(`value of ${given}`, text, [...values].map(String).sort());
}

/** Resolves a setting name in a claim to the name of a varying setting in the results. */
export function settingOf(
  given: string,
  cells: readonly Cell[],
): string | { readonly wrong: string } {
  const names = [...new Set(cells.flatMap(({ settings }) => [...settings.keys()]))];
  // Try the name as written first, because `choose` names its factors after its flags.
  const wanted = names.includes(given) ? given : (IN_RESULTS[given] ?? given);
  if (names.includes(wanted)) return wanted;
  // Engine-specific settings are prefixed with the engine name: lsm.tiered.
  const [one, ...others] = names.filter((name) => name.endsWith(`.${wanted}`));
  if (one === undefined) return { wrong: unknownName("setting", given, names) };
  if (others.length === 0) return one;
  return { wrong: `"${given}" is ambiguous; use ${[one, ...others].join(" or ")}` };
}

/** Whether text in a claim denotes this value: 1KiB matches 1024, and `a_b` matches `a b`. */
function isSame(value: Value, text: string): boolean {
  const plain = (word: string) => word.toLowerCase().replaceAll(" ", "_");
  if (plain(String(value)) === plain(text)) return true;
  const number = Number(value);
  if (Number.isNaN(number)) return false;
  return [BYTE_UNITS, TIME_UNITS].some((units) => parseQuantity(text, units) === number);
}

export function isIn({ settings }: Cell, selectors: readonly Selector[]): boolean {
  return selectors.every(({ name, value }) => settings.get(name) === value);
}

/** Whether two cells are equal except for the named settings, ignoring those that only one has. */
export function isBeside(one: Cell, other: Cell, names: ReadonlySet<string>): boolean {
  return [...one.settings].every(([name, value]) => {
    const its = other.settings.get(name);
    return names.has(name) || its === undefined || its === value;
  });
}

/** Whether a setting is the engine itself or engine-specific, such as `lsm.tiered`. */
export function isOfEngine(name: string): boolean {
  return name === "engine" || name.includes(".");
}

/** Labels a cell with the varying settings that the claim does not name: `lsm, valueBytes 1024`. */
export function labelOf(
  { settings }: Cell,
  named: ReadonlySet<string>,
  all: readonly Cell[],
): string {
  return textOf(settings, (name, value) => {
    return !named.has(name) && all.some((other) => (other.settings.get(name) ?? value) !== value);
  });
}

/** Formats the settings in which the first cell differs from the second. */
export function differenceOf(one: Cell, { settings }: Cell): string {
  return textOf(one.settings, (name, value) => settings.get(name) !== value);
}

function textOf(settings: Cell["settings"], isTold: (name: string, value: Value) => boolean) {
  return [...settings]
    .filter(([name, value]) => isTold(name, value))
    .map(([name, value]) => (name === "engine" || name === "workload" ? value : `${name} ${value}`))
    .join(", ");
}
