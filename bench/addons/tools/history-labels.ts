// Removes from a history the labels that have proved to be log lines
// (reports/addons/tools/labels.ts).
//
// A result of one process cannot show that, so it may store them as conditions. Each of their
// values would then start a series that is too short for a verdict.
//
// Nor can one process show that a number such as `keys: 12345` is a setting. Such a label separates
// no series, so that a logged count hides no regression, but its changes qualify the verdict.
// Results that earlier releases added do not have these labels.

import {
  isMeasured,
  isOptional,
  isSameValue,
  parseConditions,
} from "../../../reports/addons/tools/conditions.ts";
import { removeLabels } from "../../../reports/addons/tools/identity.ts";
import { changesErratically } from "../../../reports/addons/tools/labels.ts";
import type { StoredMetric } from "../../methods/gate/history/run-history.ts";
import { isExternalConfiguration } from "../../methods/gate/run-set.ts";
import { UNCERTAIN_PREFIX } from "./external-run-set.ts";

interface LabelledMetric extends StoredMetric {
  /** The stored conditions and labels by key. */
  readonly labels?: ReadonlyMap<string, string>;
}

/** The readers derive these themselves, so they are no logs however often they change. */
const DERIVED = /^(?:threads|length|(?:timing|rates) of threads): /;

function isLabel(condition: string): boolean {
  return isOptional(condition) && !isMeasured(condition) && !DERIVED.test(condition);
}

/** Keeps the order. The variants that only such labels separated in a result become one metric. */
export function removeLogLabels(stored: readonly StoredMetric[]): StoredMetric[] {
  const metrics = stored.map(separateLabels);
  const labelled = metrics.filter(({ labels }) => labels !== undefined);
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

export interface LabelChange {
  readonly key: string;
  /** The value in each result of the series, or undefined where it is not recorded. */
  readonly values: readonly (string | undefined)[];
  /** Whether it changes as often as a log line. */
  readonly isErratic: boolean;
}

/** Lists the labels that have several values in a series, from the result with index `first` on. */
export function listLabelChanges(series: readonly LabelledMetric[], first: number): LabelChange[] {
  const keys = new Set(series.flatMap(({ labels }) => [...(labels?.keys() ?? [])]));
  return [...keys].flatMap((key) => {
    const values = series.map(({ labels }) => labels?.get(key));
    const listKnown = (from: number) => values.slice(from).flatMap((value) => value ?? []);
    const [one, ...others] = listKnown(first);
    if (others.every((other) => isSameValue(one!, other))) return [];
    return { key, values, isErratic: changesErratically(listKnown(0)) };
  });
}

function separateLabels(metric: StoredMetric): LabelledMetric {
  if (!isExternalConfiguration(JSON.parse(metric.configuration))) return metric;
  const all = listConditions(metric);
  const isUncertain = (text: string) => text.startsWith(UNCERTAIN_PREFIX);
  const texts = all.map((text) => (isUncertain(text) ? text.slice(UNCERTAIN_PREFIX.length) : text));
  const conditions = JSON.stringify(all.filter((text) => !isUncertain(text)));
  return { ...metric, conditions, labels: parseConditions(texts.filter(isLabel)) };
}

function listConditions({ conditions }: StoredMetric): string[] {
  return JSON.parse(conditions);
}

function getKey(condition: string): string {
  return condition.split(": ")[0]!;
}

function findLogKeys(family: readonly StoredMetric[]): string[] {
  const commits = [...Map.groupBy(family, ({ commit, startedAt }) => commit || startedAt).values()];
  const byKey = commits.map((all) =>
    Map.groupBy(new Set(all.flatMap(listConditions).filter(isLabel)), getKey),
  );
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
