// The conditions under which a row was measured, as texts and keys. Baselines and histories store
// them and compare them with those of later releases, so their wording must not change.

import { formatBytes, formatCount, formatDuration, formatRate } from "../format.ts";
import type { Environment, Loop, Result, Row, RowFault } from "../model/result.ts";
import { listModelConditions } from "./model-conditions.ts";
import { formatClientCentres, formatDistances } from "./topology.ts";

/**
 * Returns a key for the hardware and system. Values are compared only between machines with equal
 * keys.
 */
export function getMachineKey(environment: Environment): string {
  const { cpuModel, cores, memoryBytes, platform, fileSystem } = environment;
  // The kernel reserves a varying amount at each boot, so memory is rounded to GiB.
  const memoryGiB = Math.round(memoryBytes / 1024 ** 3);
  return JSON.stringify([cpuModel, cores, memoryGiB, platform, fileSystem ?? null]);
}

/**
 * Texts for the values of `target`; unknown values are shown unchanged. Baselines store these
 * texts, so they cannot be reworded. `remote` is a ringbench cluster that was already running.
 */
const TARGETS: Readonly<Record<string, string>> = {
  engine: "engine alone",
  sim: "virtual time",
  process: "in one process",
  processes: "a process for each node",
  remote: "a cluster that ran already",
  store: "another database",
};

/** Whether a stored condition names another target than a single engine. */
export function isClusterOrServer(condition: string): boolean {
  return condition !== TARGETS.engine && Object.values(TARGETS).includes(condition);
}

/**
 * Lists the conditions under which a row was measured, as text. A given index always refers to the
 * same condition, and "" means that it is unset.
 */
export function listRowConditions(row: Row, cacheBytes = getKnownCacheBytes(row)): string[] {
  return Object.values(nameRowConditions(row, cacheBytes)).flat();
}

/** Returns the texts of `listRowConditions` by name, in the same order. */
export function nameRowConditions(row: Row, cacheBytes = getKnownCacheBytes(row)) {
  const { cluster, cores } = row;
  const settings = { ...row.conditions, ...omitListedFactors(row.split) };
  const others = Object.entries(settings).filter(([name]) => !ACCESS_TEXTS.has(name));
  return {
    durability: `durability ${row.durability}`,
    clients: row.concurrency === 1 ? "1 client" : `${formatCount(row.concurrency)} clients`,
    cores: cores === undefined ? "" : `load from ${cores === 1 ? "1 core" : `${cores} cores`}`,
    records: `${formatCount(row.records)} records`,
    values: `values of ${formatBytes(row.valueBytes)}`,
    cache: cacheBytes === undefined ? "" : `cache ${formatBytes(cacheBytes)}`,
    loop: formatLoop(row.loop),
    target: row.target === undefined ? "" : formatRowTarget(row.target),
    latency: cluster?.latency === undefined ? "" : `latencies of ${cluster.latency}`,
    wan: formatTopology(cluster),
    faults: row.faults === undefined ? "" : row.faults.map(formatRowFault).join(", "),
    properties: formatSettings(row.properties),
    cold: row.cold ? "cold store" : "",
    waits: row.waitForCompactions ? "writes wait for compactions" : "",
    memory: row.memoryBytes === undefined ? "" : `memory ${formatBytes(row.memoryBytes)}`,
    settings: formatSettings(Object.fromEntries(others)),
    model: listModelConditions(row),
    access: listAccessConditions(row.conditions),
  };
}

function formatTopology(cluster: Row["cluster"]): string {
  if (cluster === undefined) return "";
  const distances = formatDistances(cluster);
  const parts = [distances && `${distances} between data centres`, formatClientCentres(cluster)];
  return parts.filter(Boolean).join(", ");
}

/**
 * Only the rows of experiments have always had `properties`. The baselines and histories of other
 * commands lack that condition, and must still match the same command today.
 */
export function omitNewerProperties(result: Result): Result {
  if (result.kind === "experiment") return result;
  return { ...result, rows: result.rows.map(({ properties: _, ...row }) => row) };
}

export type NamedConditions = ReturnType<typeof nameRowConditions>;

type ConditionValue = NonNullable<Row["conditions"]>[string];

const ACCESS_TEXTS = new Map<string, (value: ConditionValue) => string>([
  ["keyShape", (shape) => `${shape} keys`],
  ["batch", (keys) => `batches of ${formatCount(Number(keys))}`],
  ["multiGet", (keys) => `multi-gets of ${formatCount(Number(keys))}`],
  ["misses", (share) => `${Number((100 * Number(share)).toPrecision(12))} % misses`],
  ["scanMode", (mode) => `scan mode ${mode}`],
]);

/** Lists how the operations reached the store, with "" for each default. */
export function listAccessConditions(conditions: Row["conditions"] = {}): string[] {
  return [...ACCESS_TEXTS].map(([name, format]) => {
    return conditions[name] === undefined ? "" : format(conditions[name]);
  });
}

/** The factors that the name of a benchmark or one of its other conditions already shows. */
const LISTED_FACTORS: readonly string[] = [
  ...["workload", "durability", "clients", "cores", "records", "valueBytes", "cacheBytes"],
  ...["memoryBytes", "rate", "target"],
];

function omitListedFactors(factors: Row["split"] = {}): NonNullable<Row["split"]> {
  return Object.fromEntries(
    Object.entries(factors).filter(([name]) => !LISTED_FACTORS.includes(name)),
  );
}

/**
 * Returns the cache size. Undefined for running clusters and external databases, whose cache size
 * is unknown.
 */
export function getKnownCacheBytes({ target, cacheBytes }: Row): number | undefined {
  return target === "remote" || target === "store" ? undefined : cacheBytes;
}

/** Key of the conditions: rows may be compared only if their keys are equal. */
export function getConditionsKey(row: Row): string {
  const { loop, concurrency } = row;
  const rates = loop.kind === "closed" ? [] : [loop.ratePerSec, loop.change];
  if (loop.kind === "open" && loop.speed !== undefined) rates.push(loop.speed);
  return JSON.stringify([getKeyWithoutLoad(row), concurrency, ...rates]);
}

/** Like `getConditionsKey` without the load: equal for the points of a load curve. */
function getKeyWithoutLoad(row: Row): string {
  const { benchmark, durability, records, valueBytes, cacheBytes, loop, concurrency } = row;
  const load =
    loop.kind === "closed"
      ? ["closed", ...(loop.thinkMs === undefined ? [] : [loop.thinkMs])]
      : ["open", loop.speed === undefined ? loop.arrivals : "recorded", concurrency];
  const key: unknown[] = [benchmark, durability, records, valueBytes, cacheBytes, ...load];
  key.push(row.cores ?? 1, row.target ?? "", row.cluster?.latency ?? "", row.cluster?.wanMs ?? 0);
  key.push(row.faults ?? [], formatSettings(row.properties));
  if (row.cluster?.wanPairsMs || row.cluster?.clientCentres) key.push(formatTopology(row.cluster));
  if (row.cold) key.push("cold");
  if (row.waitForCompactions) key.push("waits");
  if (row.memoryBytes !== undefined) key.push(row.memoryBytes);
  if (row.conditions !== undefined) key.push(formatSettings(row.conditions));
  if (row.split !== undefined) key.push(row.split);
  key.push(...listModelConditions(row).filter(Boolean));
  return JSON.stringify(key);
}

/** Formats settings in sorted order, so that the text does not depend on their order. */
export function formatSettings(
  settings: Readonly<Record<string, string | number | boolean>> = {},
): string {
  const labels = Object.entries(settings).map(([name, value]) => `${name} ${value}`);
  return labels.sort().join(", ");
}

export function formatRowTarget(target: string): string {
  return Object.hasOwn(TARGETS, target) ? TARGETS[target]! : target;
}

/** Formats a fault, such as `kill n2 at 5.00 s for 10.0 s`. `of` lists the affected nodes. */
export function formatRowFault({ kind, atMs, forMs, of }: RowFault): string {
  const duration = forMs === undefined ? "" : ` for ${formatDuration(forMs)}`;
  return `${[kind, ...of].join(" ")} at ${formatDuration(atMs)}${duration}`;
}

function formatLoop(loop: Loop): string {
  if (loop.kind === "closed") {
    const { thinkMs } = loop;
    return `closed loop${thinkMs === undefined ? "" : `, ${formatDuration(thinkMs)} think time`}`;
  }
  const { arrivals, ratePerSec, change, speed } = loop;
  if (speed !== undefined) {
    return `open loop, recorded times at speed ${speed}, mean ${formatRate(ratePerSec)} ops/s`;
  }
  const steps = change?.steps === undefined ? "" : ` in ${change.steps} steps`;
  const rates =
    change === undefined
      ? formatRate(ratePerSec)
      : `${formatRate(ratePerSec)} to ${formatRate(change.toPerSec)}`;
  const over = change === undefined ? "" : ` over ${formatDuration(change.overMs)}${steps}`;
  return `open loop, ${arrivals} arrivals, ${rates} ops/s offered${over}`;
}

/**
 * Returns, for each index, whether the lists differ there. Requires at least one list, and all
 * lists must have the same length.
 */
export function findDifferingIndexes(lists: readonly (readonly string[])[]): boolean[] {
  return lists[0]!.map((text, i) => lists.some((other) => other[i] !== text));
}
