// Groups the rows of a result into cells: sets of runs with identical settings. The selectors of a
// claim, such as `lsm` or `r=1`, pick a subset of the cells.

import { parsePerSecond, parseSize, parseTime } from "../../../engines/quantity.ts";
import type { Row } from "../../../reports/model/result.ts";
import { getKeyEngine } from "../../../reports/stored/store-keys.ts";
import { describeUnknownName } from "../../../workloads/nearest.ts";

type Value = string | number;

export interface Cell {
  /** The settings, keyed by their names in results. */
  readonly settings: ReadonlyMap<string, Value>;
  /** The rows of the cell's repeats; empty before anything has run. */
  readonly rows: readonly Row[];
  /** The settings that the experiment is split by, as in a row. */
  readonly split?: Row["split"];
  /** The names of an engine file: its path, and the name in its module. */
  readonly engineNames?: readonly string[];
}

/** Maps setting names in experiment files to the names of the same settings in results. */
const RESULT_SETTING_NAMES: Readonly<Record<string, string>> = {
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
  /** An alias from the experiment file, which replaces the engine name. */
  readonly as?: string;
  /** For an engine file, the name in its module. */
  readonly moduleName?: string;
  readonly workload: { readonly name: string };
  /** The settings that vary within the experiment. */
  readonly factors: Readonly<Record<string, Value>>;
  readonly split?: Row["split"];
}

/** @param planned planned runs that may not have a row yet; empty by default */
export function groupIntoCells(rows: readonly Row[], planned: readonly Planned[] = []): Cell[] {
  const cells = new Map<string, Cell & { readonly rows: Row[] }>();
  const getOrCreateCell = (
    given: Readonly<Record<string, Value>>,
    split: Row["split"],
    engineNames: string[],
  ) => {
    const settings = new Map(Object.entries(given));
    const key = JSON.stringify([...settings]);
    return cells.getOrInsertComputed(key, () => ({
      settings,
      rows: [],
      engineNames,
      ...(split && { split }),
    }));
  };
  for (const { engine, as = engine, workload, factors, split, moduleName } of planned) {
    const names = moduleName === undefined ? [] : [engine, moduleName];
    getOrCreateCell({ engine: as, workload: workload.name, ...factors }, split, names);
  }
  for (const row of rows) {
    const settings = getRowSettings(row, planned.length > 0);
    // Among several engines, the factor of an engine file is its path.
    const names = [String(settings.engine), getKeyEngine(row.engine)];
    getOrCreateCell(settings, row.split, names[0] === names[1] ? [] : names).rows.push(row);
  }
  return [...cells.values()];
}

/** Sorts cells by their settings, so that the random order of the runs does not affect output. */
export function sortCells(cells: readonly Cell[]): Cell[] {
  return cells.toSorted((a, b) => {
    const ours = [...a.settings].flat();
    const theirs = [...b.settings].flat();
    for (const [i, value] of ours.entries()) {
      const other = theirs[i] ?? "";
      if (value !== other)
        return Number(value) - Number(other) || (`${value}` < `${other}` ? -1 : 1);
    }
    return ours.length - theirs.length;
  });
}

/** @param isPlanned whether the row comes from a plan, whose factors list the settings that vary */
function getRowSettings(row: Row, isPlanned: boolean): Readonly<Record<string, Value>> {
  const { benchmark: workload, factors, cluster, cores, target } = row;
  // Experiment rows append settings to the engine name. Strip them; the factors already have them.
  const isFromExperiment = factors !== undefined || target !== undefined;
  const engine = isFromExperiment ? getKeyEngine(row.engine) : row.engine;
  if (factors !== undefined || isPlanned) return { engine, workload, ...factors };
  const { nodes, r, w, level, readLevel, writeLevel } = cluster ?? {};
  const candidates = Object.entries({ nodes, r, w, level, readLevel, writeLevel, cores });
  const settings = candidates.filter((each): each is [string, Value] => Boolean(each[1]));
  return { engine, workload, ...Object.fromEntries(settings) };
}

export interface Selector {
  readonly name: string;
  readonly value: Value;
}

/** Parses a selector. Returns an error message if it matches no setting or is ambiguous. */
export function parseSelector(token: string, cells: readonly Cell[]): Selector | string {
  const [given, text] = /^([^=]+)=(.+)$/.exec(token)?.slice(1) ?? [];
  return given === undefined
    ? resolveBareValue(token, cells)
    : resolveNamedValue(given, text!, cells);
}

/** Resolves a bare value, such as `lsm` or `workloada`, to the setting that has this value. */
function resolveBareValue(token: string, cells: readonly Cell[]): Selector | string {
  const found = new Map<string, Value>();
  for (const { settings } of cells) {
    for (const [name, value] of settings) if (matchesValue(value, token)) found.set(name, value);
  }
  const [match, ...others] = found;
  if (match === undefined) {
    const engine = resolveEngineFile(token, cells);
    if (engine !== undefined) return engine;
    const knownValues = new Set([
      ...cells.flatMap(({ settings }) => [...settings.values()].map(String)),
      ...cells.flatMap(({ engineNames = [] }) => engineNames),
    ]);
    return describeUnknownName(
      "selector",
      token,
      [...knownValues].filter((each) => Number.isNaN(Number(each))),
    );
  }
  if (others.length === 0) return { name: match[0], value: match[1] };
  const all = [...found.keys()].map((name) => `${name}=${token}`);
  return `"${token}" is ambiguous; use ${all.join(" or ")}`;
}

function resolveNamedValue(given: string, text: string, cells: readonly Cell[]): Selector | string {
  const name = resolveSettingName(given, cells);
  if (typeof name !== "string") return name.error;
  const values = new Set(cells.flatMap(({ settings }) => settings.get(name) ?? []));
  const value =
    [...values].find((each) => matchesValue(each, text)) ??
    [...values].find((each) => Number(each) === parsePerSecond(text));
  if (value !== undefined) return { name, value };
  const engine = name === "engine" ? resolveEngineFile(text, cells) : undefined;
  return engine ?? describeUnknownName(`value of ${given}`, text, [...values].map(String).sort());
}

/** Returns undefined unless the text is the path of an engine file, or the name in its module. */
function resolveEngineFile(text: string, cells: readonly Cell[]): Selector | string | undefined {
  const omitDot = (name: string) => name.replace(/^\.\//, "");
  const named = cells.filter(({ engineNames = [] }) => {
    return engineNames.some((name) => matchesValue(omitDot(name), omitDot(text)));
  });
  const values = [...new Set(named.map(({ settings }) => settings.get("engine")!))].sort();
  if (values.length > 1) return `"${text}" is ambiguous; use ${values.join(" or ")}`;
  return values.length === 0 ? undefined : { name: "engine", value: values[0]! };
}

/** Resolves a setting name in a claim to the name of a varying setting in the results. */
export function resolveSettingName(
  given: string,
  cells: readonly Cell[],
): string | { readonly error: string } {
  const names = [...new Set(cells.flatMap(({ settings }) => [...settings.keys()]))];
  // Try the name as written first, because `choose` names its factors after its flags.
  const wanted = names.includes(given) ? given : (RESULT_SETTING_NAMES[given] ?? given);
  if (names.includes(wanted)) return wanted;
  // Engine-specific settings are prefixed with the engine name: lsm.tiered.
  const [match, ...others] = names.filter((name) => name.endsWith(`.${wanted}`));
  if (match === undefined) return { error: describeUnknownName("setting", given, names) };
  if (others.length === 0) return match;
  return { error: `"${given}" is ambiguous; use ${[match, ...others].join(" or ")}` };
}

/** Whether text in a claim denotes this value: 1KiB matches 1024, and `a_b` matches `a b`. */
function matchesValue(value: Value, text: string): boolean {
  const normalize = (token: string) => token.toLowerCase().replaceAll(" ", "_");
  if (normalize(String(value)) === normalize(text)) return true;
  const number = Number(value);
  if (Number.isNaN(number)) return false;
  // The kind of the setting is unknown here, so 1M must not match the 60,000 ms of a minute.
  const sizeBytes = parseSize(text);
  return number === (Number.isNaN(sizeBytes) ? parseTime(text) : sizeBytes);
}

export function matchesSelectors({ settings }: Cell, selectors: readonly Selector[]): boolean {
  return selectors.every(({ name, value }) => settings.get(name) === value);
}

/** Whether two cells are equal except for the named settings, ignoring those that only one has. */
export function differsOnlyIn(cell: Cell, other: Cell, names: ReadonlySet<string>): boolean {
  return [...cell.settings].every(([name, value]) => {
    const otherValue = other.settings.get(name);
    return names.has(name) || otherValue === undefined || otherValue === value;
  });
}

/** Whether a setting is the engine itself or engine-specific, such as `lsm.tiered`. */
export function isEngineSetting(name: string): boolean {
  return name === "engine" || name.includes(".");
}

/** Labels a cell with the varying settings that the claim does not name: `lsm, valueBytes 1024`. */
export function formatCellLabel(
  { settings }: Cell,
  named: ReadonlySet<string>,
  all: readonly Cell[],
): string {
  return formatSettings(settings, (name, value) => {
    return !named.has(name) && all.some((other) => (other.settings.get(name) ?? value) !== value);
  });
}

/** Formats the settings in which the first cell differs from the second. */
export function formatCellDifference(cell: Cell, { settings }: Cell): string {
  return formatSettings(cell.settings, (name, value) => settings.get(name) !== value);
}

function formatSettings(
  settings: Cell["settings"],
  isIncluded: (name: string, value: Value) => boolean,
) {
  return [...settings]
    .filter(([name, value]) => isIncluded(name, value))
    .map(([name, value]) => (name === "engine" || name === "workload" ? value : `${name} ${value}`))
    .join(", ");
}
