// The keys by which baselines, histories, claims and CSV files identify a store: a row's `engine`,
// followed by the settings in which the rows of that engine differ. Their wording must not change.
// People see the names of reports/text/names/store-names.ts instead.

import type { ClusterSettings, Result, Row } from "../model/result.ts";
import { findDifferingIndexes, getConditionsKey, listRowConditions } from "./conditions.ts";
import { labelDifferingProfiles } from "./model-conditions.ts";

/** Returns the word with which a key begins, and by which claims and baselines name its engine. */
export function getKeyEngine(key: string): string {
  return key.split(" ")[0]!;
}

/** What distinguishes the runs of one engine and benchmark, apart from their run numbers. */
export interface Setting {
  /** The engine, and those of its settings that differ: `lsm r1 w2`. */
  readonly setting: string;
  /** The conditions that differ between the runs of the benchmark: `8 clients, 1,000 records`. */
  readonly conditions: string;
}

export function createSettingDescriber(results: readonly Result[]): (row: Row) => Setting {
  const getLabels = createKeyLabeller(results);
  const byBenchmark = Map.groupBy(
    results.flatMap(({ rows }) => rows),
    ({ benchmark }) => benchmark,
  );
  const distinguishing = new Map(
    [...byBenchmark].map(([name, rows]) => [
      name,
      findDifferingIndexes(rows.map((row) => listRowConditions(row))),
    ]),
  );
  return (row) => {
    const differs = distinguishing.get(row.benchmark)!;
    const labels = listRowConditions(row).filter((text, i) => text !== "" && differs[i]);
    // Narrow no-break spaces become plain spaces, because this text is used by programs and in file
    // names.
    const setting = formatStoreKey(row, getLabels(row));
    return { setting, conditions: labels.join(", ").replaceAll("\u202f", " ") };
  };
}

/** The settings in which the rows of one `engine` differ, as they follow it in the key. */
export interface KeyLabels {
  readonly cluster: readonly string[];
  readonly others: readonly string[];
}

export function formatStoreKey(row: Row, { cluster, others }: KeyLabels): string {
  return [row.engine, ...cluster, ...others].join(" ");
}

export function createKeyLabeller(
  results: readonly Pick<Result, "rows">[],
): (row: Row) => KeyLabels {
  const rows = results.flatMap((result) => result.rows);
  const factors = listHiddenFactors(results);
  const labelProfile = labelDifferingProfiles(rows);
  const listLabels = (row: Row) => [...listSettingLabels(row, factors), labelProfile(row)];
  const labels = new Map(rows.map((row) => [row, listLabels(row)]));
  const byEngine = Map.groupBy(labels, ([{ engine }]) => engine);
  const distinguishing = new Map(
    [...byEngine].map(([engine, all]) => [
      engine,
      findDifferingIndexes(all.map(([, rowLabels]) => rowLabels)),
    ]),
  );
  return (row) => {
    const differs = distinguishing.get(row.engine)!;
    const shown = labels.get(row)!.map((label, i) => (differs[i] ? label : ""));
    const others = shown.splice(-factors.length - 1);
    return { cluster: shown.filter(Boolean), others: others.filter(Boolean) };
  };
}

/**
 * Formats the consistency levels of an external database, which are not part of its engine name.
 * The text begins with a space, followed by, for example, `reads ONE writes QUORUM`.
 */
export function formatExternalLevels(
  cluster: Pick<ClusterSettings, "reads" | "writes"> | undefined,
): string {
  const { reads, writes } = cluster ?? {};
  return reads === undefined ? "" : ` reads ${reads} writes ${writes}`;
}

/**
 * Factors whose values are descriptive names, and are therefore shown without the factor's name.
 */
const SELF_DESCRIBING_FACTORS: ReadonlySet<string> = new Set([
  "cluster",
  "keyspace",
  "consistency",
  "load",
]);

/**
 * Returns one label per setting, or "" if it is unset. A given index always refers to the same
 * setting.
 */
function listSettingLabels(row: Row, factors: readonly string[]): string[] {
  const { cluster } = row;
  const formatLabel = (name: string, value: string | number | undefined) =>
    value === undefined ? "" : `${name}${value}`;
  const centres = Object.entries(cluster?.centres ?? {}).map(([name, nodes]) => `${name}:${nodes}`);
  return [
    formatLabel("x", cluster?.nodes),
    centres.join("+"),
    formatLabel("n", cluster?.n),
    formatLabel("", cluster?.level),
    formatLabel("reads ", cluster?.reads),
    formatLabel("writes ", cluster?.writes),
    formatLabel("r", cluster?.r),
    formatLabel("w", cluster?.w),
    formatLabel("pr", cluster?.pr),
    formatLabel("pw", cluster?.pw),
    formatLabel("", cluster?.conflicts),
    formatLabel("fan-out ", cluster?.fanOut),
    formatLabel("repair ", cluster?.repair),
    cluster?.sloppy === true ? "sloppy" : "",
    cluster?.hedge === true ? "hedged" : "",
    cluster?.digests === undefined ? "" : cluster.digests ? "digests" : "no digests",
    cluster?.hints === false ? "no hints" : "",
    cluster?.antiEntropy === false ? "no anti-entropy" : "",
    ...factors.map((name) =>
      formatLabel(SELF_DESCRIBING_FACTORS.has(name) ? "" : `${name} `, row.factors?.[name]),
    ),
  ];
}

/** Names of factors that differ between rows which are otherwise equal. */
function listHiddenFactors(results: readonly Pick<Result, "rows">[]): string[] {
  const hidden = new Set<string>();
  for (const { rows } of results) {
    if (rows.every(({ factors }) => factors === undefined)) continue;
    const first = new Map<string, Row>();
    for (const row of rows) {
      const key = JSON.stringify([
        row.engine,
        row.engineVersion,
        row.cluster,
        getConditionsKey(row),
      ]);
      const other = first.get(key);
      if (other === undefined) first.set(key, row);
      const names = Object.keys({ ...other?.factors, ...row.factors });
      if (other === undefined) continue;
      for (const name of names) {
        if (other.factors?.[name] !== row.factors?.[name]) hidden.add(name);
      }
    }
  }
  return [...hidden];
}
