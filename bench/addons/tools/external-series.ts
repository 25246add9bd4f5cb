// Joins the results of another tool in a history to series, by the rule of external-matching.ts.

import { isDeepStrictEqual } from "node:util";
import { areCompatible, parseConditions } from "../../../reports/addons/tools/conditions.ts";
import { removeOperation } from "../../../reports/addons/tools/db-bench.ts";
import { removeLabels } from "../../../reports/addons/tools/identity.ts";
import { adoptDetails } from "../../../reports/addons/tools/machine-details.ts";
import { redactName } from "../../../reports/addons/tools/secrets.ts";
import type { StoredMetric } from "../../methods/gate/history/run-history.ts";
import { FOUND_READS, isExternalConfiguration } from "../../methods/gate/run-set.ts";

interface Series {
  /** The conditions of the first metric, whose name and conditions all others receive. */
  readonly conditions: readonly string[];
  readonly metrics: StoredMetric[];
  /** Whether the results may be those of several variants. */
  readonly isAmbiguous: boolean;
}

const AMBIGUOUS = "no verdict, because earlier results do not show that they did the same work";

/**
 * Gives a result that lacks details of its machine, as those of earlier releases do, the first
 * machine in the history that only adds details. An upgrade of ringbench thus continues a series,
 * and a later change of the machine starts a new one.
 */
export function alignMachines(metrics: readonly StoredMetric[]): StoredMetric[] {
  const texts = [...new Set(metrics.map(({ machine }) => machine))];
  const machines = texts.map((text) => JSON.parse(text) as Record<string, string>);
  const complete = (index: number): string => {
    const own = machines[index]!;
    const fuller = machines.findIndex(
      (other) =>
        !isDeepStrictEqual(own, other) && isDeepStrictEqual(adoptDetails(own, other), other),
    );
    return fuller < 0 ? texts[index]! : complete(fuller);
  };
  const completed = new Map(texts.map((text, index) => [text, complete(index)]));
  return metrics.map((metric) => ({ ...metric, machine: completed.get(metric.machine)! }));
}

/** Gives equal subjects and conditions to the metrics of one variant, and keeps their order. */
export function alignHistory(metrics: readonly StoredMetric[]): StoredMetric[] {
  const external = metrics.filter(({ configuration }) =>
    isExternalConfiguration(JSON.parse(configuration)),
  );
  const toKey = ({ machine, configuration }: StoredMetric, name: string) =>
    JSON.stringify([machine, configuration, name]);
  const families = Map.groupBy(external, (metric) => toKey(metric, getPrintedName(metric)));
  const getParentKey = (metric: StoredMetric) => {
    const name = getPrintedName(metric);
    const isPart = name !== removeOperation(name) && metric.configuration.includes('"db_bench"');
    return isPart ? toKey(metric, removeOperation(name)) : "";
  };
  const parentKeys = new Set([...families.values()].map(([first]) => getParentKey(first!)));
  const aligned = new Map<StoredMetric, StoredMetric>();
  for (const [key, family] of families) {
    const wasPooled = families.get(getParentKey(family[0]!))?.some(isFromHistogram);
    // Pooled percentiles keep a series of their own, where new results do not appear to lack them.
    const all = splitSeries(
      family.filter((each) => !(parentKeys.has(key) && isFromHistogram(each))),
    );
    for (const series of all) {
      const isInDoubt = wasPooled || all.some((other) => other !== series && other.isAmbiguous);
      const { subject, conditions } = series.metrics[0]!;
      for (const metric of series.metrics) {
        aligned.set(metric, {
          ...metric,
          subject,
          conditions,
          ...(isInDoubt && { gap: AMBIGUOUS }),
        });
      }
    }
  }
  return metrics.map((metric) => aligned.get(metric) ?? metric);
}

function isFromHistogram({ metricName }: StoredMetric): boolean {
  return /^(?:p\d+|max)$/.test(metricName);
}

function getPrintedName({ subject, conditions }: StoredMetric): string {
  return redactName(removeLabels({ name: subject, conditions: JSON.parse(conditions) }));
}

/** Starts with the most complete conditions, and among them with the newest. */
function splitSeries(family: readonly StoredMetric[]): Series[] {
  const groups = [...Map.groupBy(family.toReversed(), ({ conditions }) => conditions)]
    .map(([text, metrics]) => ({ conditions: JSON.parse(text) as string[], metrics }))
    .sort((a, b) => b.conditions.length - a.conditions.length);
  const all: Series[] = [];
  for (const { conditions, metrics } of groups) {
    const partners = all.filter((series) => areCompatible(series.conditions, conditions));
    const [partner] = partners;
    // A mix that resembles several is not pooled, unlike a result that lacks what separates them.
    const isComplete = partners.some((series) => series.conditions.length === conditions.length);
    const isUnique = partners.length === 1 || isComplete;
    if (partner && isUnique && !hidesMisses(partner.metrics, metrics)) {
      for (const metric of metrics) partner.metrics.push(metric);
      continue;
    }
    const isPooled = parseConditions(conditions).size < conditions.length;
    all.push({ conditions, metrics, isAmbiguous: partner !== undefined || isPooled });
  }
  return all;
}

/** Whether the latest result found no record, and the older ones did not count what they found. */
function hidesMisses(newer: readonly StoredMetric[], older: readonly StoredMetric[]): boolean {
  const findReads = (metrics: readonly StoredMetric[]) =>
    metrics.find(({ metricName }) => metricName === FOUND_READS.name);
  return findReads(older) === undefined && (findReads(newer)?.runs.includes(0) ?? false);
}
