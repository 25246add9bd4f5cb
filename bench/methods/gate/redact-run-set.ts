// Redacts the runs that a gate reads. Earlier releases stored secrets and full paths in results,
// baselines and histories, whose names and settings must still match those of today's results.
//
// The output of another tool is left as it is, because its reader has removed its secrets, and
// dashboards identify its benchmarks by their names.

import { listSharedPaths } from "../../../reports/redaction/redactor.ts";
import { createLocalRedactor, redactDocument } from "../../system/redaction.ts";
import { type StoredMetric, toSortedJson } from "./history/run-history.ts";
import { isExternalConfiguration, isExternalSet, type RunSet } from "./run-set.ts";

/** @param other a redacted set that this one is compared with */
export function redactRunSet(set: RunSet, other?: RunSet): RunSet {
  if (isExternalSet(set)) return set;
  const [subjects = [], otherSubjects = []] = [set, other].map((each) =>
    each?.metrics.map(({ of }) => of),
  );
  const source = [set, findSecretSettings(subjects, otherSubjects)];
  return createLocalRedactor(source, { others: listSharedPaths(other) })(set);
}

/** Redacts two sets so that a file has the same name in both. */
export function redactRunSets(base: RunSet, head: RunSet): [RunSet, RunSet] {
  const before = redactRunSet(base, redactRunSet(head));
  return [before, head === base ? before : redactRunSet(head, before)];
}

export function redactHistory(metrics: readonly StoredMetric[]): StoredMetric[] {
  const results = Map.groupBy(metrics, ({ startedAt, commit, machine, configuration }) => {
    return [startedAt, commit, machine, configuration].join("\n");
  });
  const described = [...results.values()].map((own) => ({
    configuration: own[0]!.configuration,
    subjects: [...new Set(own.map(({ subject }) => subject))],
    conditions: [...new Set(own.map(({ conditions }) => conditions))],
  }));
  // Most results of a history have the same texts, which are redacted only once.
  const distinct = new Map(described.map((texts) => [JSON.stringify(texts), texts]));
  const others = listSharedPaths([...distinct.values()]);
  const allSubjects = [...new Set(metrics.map(({ subject }) => subject))];
  const redacted = new Map(
    distinct.entries().map(([key, texts]) => {
      if (isExternalConfiguration(JSON.parse(texts.configuration))) return [key, texts];
      const source = [texts, findSecretSettings(texts.subjects, allSubjects)];
      const shared = createLocalRedactor(source, { others })(texts);
      return [key, { ...shared, configuration: toSortedJson(JSON.parse(shared.configuration)) }];
    }),
  );
  const byMetric = new Map(
    [...results.values()].flatMap((own, i) => {
      const texts = described[i]!;
      const { configuration, subjects, conditions } = redacted.get(JSON.stringify(texts))!;
      return own.map((metric) => {
        const subject = subjects[texts.subjects.indexOf(metric.subject)]!;
        const ownConditions = conditions[texts.conditions.indexOf(metric.conditions)]!;
        return [metric, { ...metric, configuration, subject, conditions: ownConditions }] as const;
      });
    }),
  );
  return metrics.map((metric) => {
    const shared = byMetric.get(metric)!;
    return metric.output ? { ...shared, output: redactDocument(metric.output) } : shared;
  });
}

/**
 * A name such as `tiny password=two words readrandom` does not show where its secret ends, but the
 * redacted name of the same benchmark does.
 */
function findSecretSettings(subjects: readonly string[], redacted: readonly string[]): object[] {
  return [...new Set(redacted)].flatMap((template) => {
    const names = [...template.matchAll(/(\w+)=\*\*\*/g)].map(([, name]) => name!);
    if (names.length === 0) return [];
    const parts = template.split(/(?<=\w=)\*\*\*\d*/).map(RegExp.escape);
    const pattern = new RegExp(`^${parts.join("((?:(?! \\w+=).)+)")}$`);
    return [...new Set(subjects)].flatMap((subject) => {
      const values = pattern.exec(subject)?.slice(1) ?? [];
      return values.map((value, i) => ({ [names[i]!]: value }));
    });
  });
}
