// Removes from a history the labels that have proved to be log lines (reports/external/labels.ts).
//
// A result of one process cannot show that, so it may store them as conditions. Each of their
// values would then start a series that is too short for a verdict.

import { removeLabels } from "../../../reports/external/identity.ts";
import { changesErratically } from "../../../reports/external/labels.ts";
import type { StoredMetric } from "./run-history.ts";
import { FORMAT_SETTING } from "./run-set.ts";

const LABELLED_FORMATS: readonly unknown[] = ["go", "jmh", "google-benchmark"];

/** Keeps the order. The variants that only such labels separated in a result become one metric. */
export function removeLogLabels(metrics: readonly StoredMetric[]): StoredMetric[] {
  const labelled = metrics.filter(({ configuration }) =>
    LABELLED_FORMATS.includes(JSON.parse(configuration)[FORMAT_SETTING]),
  );
  const families = Map.groupBy(labelled, (metric) => {
    const name = removeLabels({ name: metric.subject, conditions: listConditions(metric) });
    return JSON.stringify([metric.machine, metric.configuration, name]);
  });
  const replaced = new Map<StoredMetric, StoredMetric[]>();
  for (const family of families.values()) {
    const logKeys = findLogKeys(family);
    if (logKeys.length === 0) continue;
    const cleaned = family.map((old) => ({ old, metric: removeKeys(old, logKeys) }));
    const merged = Map.groupBy(cleaned, ({ metric: { startedAt, metricName, conditions } }) =>
      JSON.stringify([startedAt, metricName, conditions]),
    );
    for (const all of merged.values()) {
      for (const { old } of all) replaced.set(old, []);
      const runs = all.flatMap(({ metric }) => metric.runs);
      replaced.set(all[0]!.old, [{ ...all[0]!.metric, runs }]);
    }
  }
  return metrics.flatMap((metric) => replaced.get(metric) ?? metric);
}

function listConditions({ conditions }: StoredMetric): string[] {
  return JSON.parse(conditions);
}

function getKey(condition: string): string {
  return condition.split(": ")[0]!;
}

function findLogKeys(family: readonly StoredMetric[]): string[] {
  const commits = [...Map.groupBy(family, ({ commit, startedAt }) => commit || startedAt).values()];
  const byKey = commits.map((all) => Map.groupBy(new Set(all.flatMap(listConditions)), getKey));
  return [...new Set(byKey.flatMap((keys) => [...keys.keys()]))].filter((key) =>
    changesErratically(byKey.flatMap((keys) => keys.get(key)?.sort().join("\n") ?? [])),
  );
}

function removeKeys(metric: StoredMetric, keys: readonly string[]): StoredMetric {
  const kept = listConditions(metric).filter((condition) => !keys.includes(getKey(condition)));
  const words = metric.subject.split(" ");
  const subject = words.filter((word) => !keys.some((key) => word.startsWith(`${key}=`))).join(" ");
  return { ...metric, subject, conditions: JSON.stringify(kept) };
}
