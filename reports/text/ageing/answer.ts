// The sentences below the table of ageing, which the terminal and the report share.

import {
  type AgedStore,
  type AgeingStudy,
  isStopped,
  listMeasures,
  PHASE_NAMES,
} from "../../analysis/ageing.ts";
import { DISK_BYTES } from "../../analysis/metrics/metrics.ts";
import { findGroupProblem } from "../../analysis/problems.ts";
import { formatCountRange, formatNames, joinWithConjunction } from "../../format.ts";
import { listAgeingEffects } from "./effects.ts";

export interface AgeingAnswer {
  readonly headline: string;
  /** A sentence for each large effect, stopped phase and failed check. */
  readonly effects: readonly string[];
  /** What ringbench's drivers have done against ageing. It is empty if they have done nothing. */
  readonly measures: readonly string[];
  /** The phases that stores lack, and the number of runs. */
  readonly scope: readonly string[];
}

export const MEASURES_TITLE =
  "The drivers did this, which your own program will not do by default:";

const OPTIONAL_PHASES = {
  "age-snapshot": "did not run under a snapshot",
  "age-seek": "did not seek",
  compact: "did not compact",
};

const REQUIRED_PHASES = PHASE_NAMES.filter((name) => name !== "compact");

export function composeAgeingAnswer({ stores }: AgeingStudy): AgeingAnswer {
  const byStore = stores.map((store) => {
    const texts = [...describeProblems(store), ...listAgeingEffects(store)];
    return texts.map((text) => `${store.subject.name}: ${text}.`);
  });
  const affected = stores.filter((_, i) => byStore[i]!.length > 0);
  return {
    headline: describeExtent(affected, stores),
    effects: byStore.flat(),
    measures: stores.flatMap(describeMeasures),
    scope: [...describeOmissions(stores), describeRuns(stores)],
  };
}

function describeExtent(affected: readonly AgedStore[], stores: readonly AgedStore[]): string {
  const listNames = (some: readonly AgedStore[]) => formatNames(some.map((it) => it.subject.name));
  // An effect can show only if the phase with which it is compared has run too.
  const isWhole = stores.every(({ phases }) => REQUIRED_PHASES.every((name) => phases.has(name)));
  if (affected.length === 0 && !isWhole) return "The phases that ran show no large effect.";
  if (affected.length === 0) return `Ageing had no large effect on ${listNames(stores)}.`;
  if (affected.length <= 3) return `Ageing had large effects on ${listNames(affected)}.`;
  return `Ageing had large effects on ${affected.length} of ${stores.length} engines.`;
}

function describeProblems({ phases }: AgedStore): string[] {
  return [...phases].flatMap(([phase, group]) => {
    const problem = findGroupProblem(group, DISK_BYTES);
    if (problem === undefined) return [];
    if (problem.wrongWork !== undefined) return `${phase} failed a check: ${problem.cause}`;
    if (isStopped(group)) return `${phase} ${problem.reason}, so its later sizes are not compared`;
    const isConsequence = group.rows.some(({ ageing }) => ageing?.stoppedIn !== undefined);
    return isConsequence ? [] : `${phase} is unusable (${problem.reason})`;
  });
}

function describeMeasures(store: AgedStore): string[] {
  const texts = [...listMeasures(store)].map(([setting, text]) => {
    return setting === "" ? text : `${text} (off: ${setting})`;
  });
  return texts.length === 0 ? [] : [`${store.subject.name}: ${texts.join("; ")}.`];
}

function describeOmissions(stores: readonly AgedStore[]): string[] {
  return Object.entries(OPTIONAL_PHASES).flatMap(([phase, text]) => {
    const lacking = stores.filter(({ phases }) => !phases.has(phase));
    if (lacking.length === 0 || lacking.length === stores.length) return [];
    return `${joinWithConjunction(lacking.map(({ subject }) => subject.name))} ${text}.`;
  });
}

function describeRuns(stores: readonly AgedStore[]): string {
  const counts = stores.flatMap(({ phases }) => [...phases.values()].map((it) => it.rows.length));
  if (Math.max(...counts) === 1) return "Each value is from one run.";
  return `Each value is the median of ${formatCountRange(counts)} runs.`;
}
