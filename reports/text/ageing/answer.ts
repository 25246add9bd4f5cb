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
import { keepsDeletedSpace, listAgeingEffects } from "./effects.ts";

export interface AgeingAnswer {
  readonly headline: string;
  /** A sentence for each large effect, stopped phase and failed check. */
  readonly effects: readonly string[];
  /** Each line names the measures that one store's driver has taken against ageing. */
  readonly measures: readonly string[];
  /** The space that deletes did not free, the phases that stores lack, and the number of runs. */
  readonly scope: readonly string[];
}

export const MEASURES_TITLE =
  "The drivers did this, which your own program will not do by default:";

const OPTIONAL_PHASES = {
  "age-snapshot": "snapshots",
  "age-seek": "seeks",
  compact: "compact",
};

const REQUIRED_PHASES = PHASE_NAMES.filter((name) => name !== "compact");

export function composeAgeingAnswer({ stores }: AgeingStudy): AgeingAnswer {
  const effects = stores.flatMap((store) => {
    const texts = [...describeProblems(store), ...listAgeingEffects(store)];
    return texts.map((text) => `${store.subject.name}: ${text}.`);
  });
  return {
    headline: describeExtent(stores),
    effects,
    measures: stores.flatMap(describeMeasures),
    scope: [...describeKeptSpace(stores), ...describeOmissions(stores), describeRuns(stores)],
  };
}

const NAMED_MAX = 3;

function describeExtent(stores: readonly AgedStore[]): string {
  const name = (some: readonly AgedStore[]) => {
    if (some.length <= NAMED_MAX) return formatNames(some.map(({ subject }) => subject.name));
    return `${some.length} of ${stores.length} engines`;
  };
  const affected = stores.filter((store) => listAgeingEffects(store).length > 0);
  const incomplete = stores.filter((store) => describeProblems(store).length > 0);
  const clauses = [
    ...(affected.length > 0 ? [`Ageing had large effects on ${name(affected)}`] : []),
    ...(incomplete.length > 0 ? [`${name(incomplete)} did not get through all phases`] : []),
  ];
  if (clauses.length > 0) return `${clauses.join(", and ")}.`;
  // An effect can show only if the phase with which it is compared has run too.
  const isWhole = stores.every(({ phases }) => REQUIRED_PHASES.every((each) => phases.has(each)));
  if (!isWhole) return "The phases that ran show no large effect.";
  return `Ageing had no large effect on ${name(stores)}.`;
}

function describeProblems({ phases, failure }: AgedStore): string[] {
  const problems = [...phases].flatMap(([phase, group]) => {
    const problem = findGroupProblem(group, DISK_BYTES);
    if (problem === undefined) return [];
    if (problem.wrongWork !== undefined) return `${phase} failed a check: ${problem.cause}`;
    const isConsequence = group.rows.some(({ ageing }) => ageing?.stoppedIn !== undefined);
    if (isConsequence) return [];
    if (isStopped(group)) return `${phase} ${problem.reason}; its later phases are not compared`;
    return `${phase} is unusable (${problem.reason})`;
  });
  if (failure === undefined) return problems;
  const runs = (name: string) => phases.get(name)?.rows.length ?? 0;
  const runsMax = Math.max(...PHASE_NAMES.map(runs));
  const last = PHASE_NAMES.findLast((name) => runs(name) === runsMax);
  return [...problems, `it failed after ${last} (${failure})`];
}

/** Most engines keep that space, so one sentence covers them. A leak has its own. */
function describeKeptSpace(stores: readonly AgedStore[]): string[] {
  const keeping = stores.filter(keepsDeletedSpace);
  if (keeping.length === 0) return [];
  const isAll = keeping.length === stores.length && stores.length > 1;
  const names = isAll ? "all" : joinWithConjunction(keeping.map(({ subject }) => subject.name));
  return [`After the deletes and a wait, ${names} still had over half of the size from before.`];
}

function describeMeasures(store: AgedStore): string[] {
  const texts = [...listMeasures(store)].map(([setting, text]) => {
    return setting === "" ? text : `${text} (off: ${setting})`;
  });
  return texts.length === 0 ? [] : [`${store.subject.name}: ${texts.join("; ")}.`];
}

function describeOmissions(stores: readonly AgedStore[]): string[] {
  return Object.entries(OPTIONAL_PHASES).flatMap(([phase, text]) => {
    const lacking = stores.filter((store) => {
      const isInterrupted = [...store.phases.values()].some(({ rows }) => rows[0]!.partial);
      return !store.phases.has(phase) && store.failure === undefined && !isInterrupted;
    });
    if (lacking.length === 0 || !stores.some(({ phases }) => phases.has(phase))) return [];
    const names = joinWithConjunction(lacking.map(({ subject }) => subject.name));
    return `${names} ran without ${text}.`;
  });
}

function describeRuns(stores: readonly AgedStore[]): string {
  const counts = stores.flatMap(({ phases }) => [...phases.values()].map((it) => it.rows.length));
  if (Math.max(...counts) === 1) return "Each value is from one run.";
  return `Each value is the median of ${formatCountRange(counts)} runs.`;
}
