// Arranges the phases of ageing by store. text/ageing/ has the table and the sentences. The names
// of the phases repeat those of workloads/ageing/phases.ts, which reports may not import.

import type { Result } from "../model/result.ts";
import type { ComparisonSet, Group, Subject } from "./groups.ts";
import type { Metric } from "./metrics/metric.ts";
import { readShownValue } from "./metrics/summary.ts";
import { findGroupProblem } from "./problems.ts";

/** In execution order. */
export const PHASE_NAMES = [
  "age-fill",
  "age-overwrite-1",
  "age-overwrite-2",
  "age-overwrite-3",
  "age-reopen",
  "age-seek-full",
  "age-delete",
  "age-seek",
  "age-idle",
  "age-refill",
  "age-control",
  "age-snapshot",
  "age-release",
  "compact",
] as const;

export type PhaseName = (typeof PHASE_NAMES)[number];

export interface AgedStore {
  readonly subject: Subject;
  /** The phases that it has run, by name. */
  readonly phases: ReadonlyMap<string, Group>;
  /** The error that has ended one of its trials. */
  readonly failure: string | undefined;
}

/** The stores that have aged under the same conditions. */
export interface AgeingStudy {
  readonly conditionList: readonly string[];
  readonly stores: readonly AgedStore[];
}

export function isAgeingSet({ groups }: Pick<ComparisonSet, "groups">): boolean {
  return groups.some(({ rows }) => rows[0]!.ageing !== undefined);
}

export function listAgeingStudies(
  results: readonly Result[],
  sets: readonly ComparisonSet[],
): AgeingStudy[] {
  const alike = Map.groupBy(sets.filter(isAgeingSet), (set) => `${set.machine} ${set.conditions}`);
  return [...alike.values()].map((own) => {
    const bySubject = Map.groupBy(
      own.flatMap(({ groups }) => groups),
      ({ subject }) => subject,
    );
    const stores = [...bySubject].map(([subject, groups]) => {
      const phases = new Map(groups.map((group) => [group.rows[0]!.ageing!.phase, group]));
      return { subject, phases, failure: findFailure(subject, results[subject.resultIndex]!) };
    });
    return { conditionList: own[0]!.conditionList, stores };
  });
}

/** `run` records a failure in a row, and `engines` among the skipped stores. */
function findFailure({ rows, engine }: Subject, { skipped }: Result): string | undefined {
  const failed = [...rows].find(({ failure }) => failure !== undefined);
  return failed?.failure ?? skipped.find((each) => each.engine === engine)?.reason;
}

export function isStopped({ rows }: Group): boolean {
  return rows.some(({ ageing }) => ageing?.stop !== undefined);
}

/** Returns undefined if the store has not run the phase, or if the value is unusable. */
export function readPhase(store: AgedStore, phase: PhaseName, metric: Metric): number | undefined {
  const group = store.phases.get(phase);
  if (group === undefined || findGroupProblem(group, metric) !== undefined) return undefined;
  return readShownValue(group.rows, metric);
}

/** Returns what the store's driver has done against ageing, by the setting that turns it off. */
export function listMeasures({ phases }: AgedStore): Map<string, string> {
  const rows = [...phases.values()].flatMap((group) => group.rows);
  // A user's engine may report anything.
  const all = rows.flatMap(({ stats: { measures } }) => {
    return typeof measures === "object" && measures !== null ? Object.entries(measures) : [];
  });
  return new Map(all.filter(([, text]) => typeof text === "string"));
}
