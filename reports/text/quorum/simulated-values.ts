// Decides which values of a simulated run text and charts show, and describes its model. JSON and
// CSV have all values.

import { getRowRate } from "../../analysis/metrics/latencies.ts";
import type { Metric } from "../../analysis/metrics/metric.ts";
import { getModelError } from "../../analysis/metrics/model-error.ts";
import { isOverloaded } from "../../analysis/overload.ts";
import { listUnmodelledWork } from "../../analysis/quorum/model-limits.ts";
import { isSimulatedWithoutCosts } from "../../analysis/validity.ts";
import { formatNanoseconds, joinWithConjunction } from "../../format.ts";
import {
  CALIBRATED_VALUE_BYTES,
  type ModelError,
  type UnmodelledWork,
  type UsedProfile,
} from "../../model/cost-profile.ts";
import type { Row } from "../../model/result.ts";
import { getEngineLabel } from "../../stored/rows.ts";

/** Replaces latencies that grow for as long as the run lasts. */
export const OVERLOADED = "overloaded";

export const NO_THROUGHPUT_NOTE =
  "No throughput is shown for simulations without a cost profile: their nodes take no CPU time, " +
  "so it would only be the number of clients divided by the latency.";

/** A run that failed has not recorded whether it had a profile. */
function lacksCostProfile(row: Row): boolean {
  return isSimulatedWithoutCosts(row) && row.failure === undefined;
}

/** Whether the rows, which are repeats or share a table, show their values of the metric. */
export function showsMetric(rows: readonly Row[], { kind }: Pick<Metric, "kind">): boolean {
  return kind !== "rate" || !rows.some(lacksCostProfile);
}

export function showsValue(row: Row, metric: Metric): boolean {
  return showsMetric([row], metric) && metric.read(row) !== undefined;
}

export function showsThroughput(rows: readonly Row[]): boolean {
  return showsMetric(rows, { kind: "rate" });
}

export function getShownRate(row: Row): number | undefined {
  return lacksCostProfile(row) ? undefined : getRowRate(row);
}

/** Leaves out the metrics whose values a table replaces, so that it need not call them unusable. */
export function listShownMetrics(rows: readonly Row[], metrics: readonly Metric[]): Metric[] {
  const isOverload = showsOverload(rows);
  return metrics.filter(
    (each) => showsMetric(rows, each) && !(isOverload && each.kind === "latency"),
  );
}

/** Whether tables show `OVERLOADED` instead of the latencies of these repeats. */
export function showsOverload(rows: readonly Row[]): boolean {
  return rows.some((row) => row.cluster !== undefined && isOverloaded(row));
}

/** Returns the note for a table of these rows, or undefined if none of them was simulated. */
export function describeCostProfiles(rows: readonly Row[]): string | undefined {
  const used = rows.flatMap(({ cluster }) => cluster?.costProfile ?? []);
  const hasNone = rows.some(lacksCostProfile);
  if (used.length === 0) return hasNone ? "Simulated without a cost profile." : undefined;
  const names = new Set(used.map(({ name }) => name));
  const profiles = `${names.size > 1 ? "profiles" : "profile"} ${joinWithConjunction([...names])}`;
  const cpus = [...new Set(used.flatMap(({ cpu }) => cpu ?? []))];
  const origin = cpus.length === 0 ? "" : `, measured on ${joinWithConjunction(cpus)}`;
  const intro = `Simulated with the cost ${profiles}${origin}${hasNone ? ", or with none" : ""}`;
  const unmodelled = rows.flatMap(listUnmodelledWork);
  const standIns = describeStandIns(rows);
  if (unmodelled.length > 0) {
    const omission = describeUnmodelledWork(unmodelled);
    return `${intro}. Real nodes may be several times slower, because ${omission}.${standIns}`;
  }
  const error = (key: keyof ModelError) => formatErrorRange(used, key);
  const isIndependent = used.every(({ independentError }) => independentError !== undefined);
  const accuracy =
    `median error${origin && " there"}${isIndependent ? ", in independent cases" : ""}: ` +
    `throughput ${error("throughput")}, p50 ${error("p50")}, p99 ${error("p99")}`;
  const omitted = "compactions and data beyond the cache";
  const syncsUs = used.flatMap(({ syncUs }) => syncUs ?? []);
  const syncs =
    syncsUs.length === 0
      ? ""
      : `takes ${formatNanoseconds(1000 * Math.max(...syncsUs))} for a sync, and `;
  return `${intro} (${accuracy}). The model ${syncs}leaves out ${omitted}.${standIns}`;
}

const WORK_NAMES: Readonly<Record<UnmodelledWork, string>> = {
  scans: "scans",
  "large values": `values above ${CALIBRATED_VALUE_BYTES / 1000} kB`,
  "uncached data": "data beyond the cache",
};

/** Returns a clause to follow "because". */
export function describeUnmodelledWork(all: readonly UnmodelledWork[]): string {
  const names = [...new Set(all)].map((work) => WORK_NAMES[work]);
  return `the model does not cover ${joinWithConjunction(names)}`;
}

function formatErrorRange(profiles: readonly UsedProfile[], key: keyof ModelError): string {
  const percents = profiles.map((profile) => Math.round(100 * getModelError(profile)[key]));
  return `${[...new Set([Math.min(...percents), Math.max(...percents)])].join(" to ")} %`;
}

function describeStandIns(rows: readonly Row[]): string {
  const replaced = rows.filter(({ cluster }) => cluster?.costProfile?.simulatedAs !== undefined);
  const engines = [...new Set(replaced.map(getEngineLabel))];
  if (engines.length === 0) return "";
  const [are, their] = engines.length > 1 ? ["are", "their"] : ["is", "its"];
  const { simulatedAs } = replaced[0]!.cluster!.costProfile!;
  return (
    ` ${joinWithConjunction(engines)} ${are} simulated as ${simulatedAs} with ${their} own ` +
    `costs, so ${their} settings have no effect.`
  );
}
