// The claims of an experiment file: checked against its plan before anything runs, and judged by
// its rows.

import { METHOD_VERSION } from "../../../reports/analysis/compare.ts";
import type { Agreement } from "../../../reports/model/agreement.ts";
import type { JudgedClaim } from "../../../reports/model/claims.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import type { ExperimentRun } from "../../plan/plan.ts";
import { ExperimentError } from "../../spec/experiment-error.ts";
import type { Experiment } from "../../spec/experiment-file.ts";
import { claims } from "../../spec/file.ts";
import { Source } from "../../spec/yaml-source.ts";
import { type Cell, cellsOf } from "../claims/cells.ts";
import { ClaimError, parseClaim } from "../claims/claim.ts";
import { findUndecidable, type GivenClaim, judgeClaims, repeatsText } from "../claims/judge.ts";
import { claimAgreement, deriveClaims, findAgreement } from "../claims/repeated.ts";

/** An engine of the file that is not installed here. */
interface Absent {
  readonly engine: string;
  readonly reason: string;
}

/** Gives the runs of a user's module the name that their rows will have. */
export function nameEngines(
  runs: readonly ExperimentRun[],
  names: ReadonlyMap<string, string>,
): ExperimentRun[] {
  return runs.map((run) => {
    // The name in a row ends at its first space, where the settings begin.
    const name = names.get(run.engine)?.split(" ")[0] ?? run.engine;
    return name === run.engine ? run : { ...run, as: run.as ?? name };
  });
}

/** Says how many repeats the claims need. Throws ExperimentError for those that do not fit. */
export function checkClaims(
  experiment: Experiment,
  runs: readonly ExperimentRun[],
  absent: readonly Absent[],
): string | undefined {
  const { claims = [] } = experiment;
  const cells = cellsOf([], runs);
  const present = claims.filter(({ given }) => !lackOf(given.claim, experiment, absent));
  const mistakes = present.flatMap(({ given, position }) => {
    const message = mistakeIn(given.claim, cells) ?? loneEngineMistake(given.claim, runs);
    return message === undefined ? [] : [{ position, message }];
  });
  if (mistakes.length > 0) throw new ExperimentError(mistakes);
  // Virtual time repeats itself.
  if (present.length === 0 || runs.every(({ target }) => target === "sim")) return undefined;
  return repeatsText(
    present.map(({ given }) => given),
    cells,
  );
}

/**
 * Returns a warning for each claim that is certain to stay undecided. It is not refused, since the
 * experiments of earlier results must keep running.
 */
export function warnOfClaims(
  { claims = [] }: Experiment,
  runs: readonly ExperimentRun[],
): string[] {
  const cells = cellsOf([], runs);
  const hasOneSeed = runs.every(({ target, repeat }) => target === "sim" && repeat === 1);
  return claims.flatMap(({ given: { claim } }) => {
    const reason = mistakeIn(claim, cells) ? undefined : findUndecidable(claim, cells, hasOneSeed);
    return reason === undefined ? [] : [`the claim "${claim}" will be undecided: ${reason}`];
  });
}

function loneEngineMistake(claim: string, runs: readonly ExperimentRun[]): string | undefined {
  const [figure] = /\b(?:staleReads|lostWrites)\b/i.exec(claim) ?? [];
  if (figure === undefined || runs.some(({ target }) => target !== "engine")) return undefined;
  return `an engine alone has no ${figure}: measure a cluster, as \`target: sim\``;
}

interface Beside {
  readonly absent: readonly Absent[];
  /** The result that the experiment repeats. */
  readonly earlier?: Result | undefined;
}

export function judgeExperiment(
  experiment: Experiment,
  runs: readonly ExperimentRun[],
  rows: readonly Row[],
  { absent, earlier }: Beside,
): JudgedClaim[] {
  const given = (experiment.claims ?? []).map((each) => each.given);
  const judged = judgeAll(given, cellsOf(rows, runs), (claim) => {
    return lackOf(claim, experiment, absent);
  });
  // A stricter method must not make a repeat of the same rows disagree with its original.
  const original = earlier && updateClaims(earlier);
  const before = new Map(original?.claims?.map(({ claim, verdict }) => [claim, verdict]));
  return judged.map((each) => {
    const verdict = before.get(each.claim);
    return verdict === undefined ? each : { ...each, before: verdict };
  });
}

/** Checks whether rows show what an earlier result has shown. */
export function judgeAgain(
  original: Result,
  again: readonly Row[],
): { claims: JudgedClaim[]; agreement: Agreement } {
  const cells = cellsOf(again);
  const source = `${OF_A_RESULT}${original.startedAt.slice(0, 10)}`;
  const { given, omitted } = deriveClaims(original.rows);
  const sourced = given.map((each) => ({ ...each, source }));
  const values = judgeAll(sourced, cells, (claim) => mistakeIn(claim, cells));
  const agreement = findAgreement(original, again, omitted);
  return { claims: [...values, ...claimAgreement(agreement, source)], agreement };
}

const OF_A_RESULT = "the result of ";

/**
 * Returns the result with the verdicts of the current method, for display. A claim whose verdict
 * changes says so, and so does one that the rows alone cannot decide anew.
 */
export function updateClaims(result: Result): Result {
  const { claims: stored = [], rows } = result;
  if (stored.every(({ method = 1 }) => method >= METHOD_VERSION)) return result;
  const again = judgeStored(stored, rows, judgeClaims);
  const updated = stored.map((claim, i): JudgedClaim => {
    const current = again[i]?.isNarrower ? undefined : again[i]?.outcome;
    if (current === undefined) {
      if (claim.verdict === "undecided") return claim;
      return { ...claim, warning: "this is the verdict of an earlier, less strict method" };
    }
    const { measured, interval, reason, cases, ...given } = claim;
    if (current.verdict === claim.verdict) return { ...given, ...current };
    const change = `the earlier method that is stored in the result said "${claim.verdict}"`;
    return {
      ...given,
      ...current,
      warning: [change, ...(current.warning ? [current.warning] : [])].join("; "),
    };
  });
  return { ...result, claims: updated };
}

interface Evaluated<T> {
  readonly outcome: T;
  /** Whether it shared its error rate with a claim that is missing now, which narrows it. */
  readonly isNarrower: boolean;
}

/**
 * Evaluates the claims of a result once more. Returns undefined for those that only its plan can
 * evaluate, since they name an entry that the rows do not.
 */
export function judgeStored<T>(
  stored: readonly JudgedClaim[],
  rows: readonly Row[],
  judge: (given: readonly GivenClaim[], cells: readonly Cell[]) => T[],
): (Evaluated<T> | undefined)[] {
  const cells = cellsOf(rows);
  const evaluated = new Map<JudgedClaim, Evaluated<T>>();
  const together = Map.groupBy(stored, ({ source }) => source?.startsWith(OF_A_RESULT) === true);
  for (const some of together.values()) {
    const fitting = some.filter(({ claim }) => mistakeIn(claim, cells) === undefined);
    const isNarrower = some.some((each) => !fitting.includes(each) && each.measured !== undefined);
    const outcomes = judge(
      fitting.map(({ claim }) => ({ claim })),
      cells,
    );
    for (const [i, each] of fitting.entries()) {
      evaluated.set(each, { outcome: outcomes[i]!, isNarrower });
    }
  }
  return stored.map((each) => evaluated.get(each));
}

/** @param whyNot why a claim cannot be judged, which leaves it undecided */
function judgeAll(
  given: readonly GivenClaim[],
  cells: readonly Cell[],
  whyNot: (claim: string) => string | undefined,
): JudgedClaim[] {
  const reasons = given.map(({ claim }) => whyNot(claim));
  // In one call, since they share the error.
  const judged = judgeClaims(
    given.filter((_, i) => reasons[i] === undefined),
    cells,
  ).values();
  return given.map((about, i) => {
    const reason = reasons[i];
    if (reason === undefined) return judged.next().value!;
    return { ...about, verdict: "undecided", unit: "times", reason, method: METHOD_VERSION };
  });
}

/**
 * Judges the claims of an experiment file by rows that exist. Throws ExperimentError for a file
 * without claims, and for those that do not fit.
 */
export function judgeByRows(text: string, rows: readonly Row[]): JudgedClaim[] {
  const source = new Source(text);
  const given = claims.safeParse((source.data as { claims?: unknown } | null)?.claims);
  const wrongAt = (message: string, ...path: (string | number)[]) => {
    return new ExperimentError([{ position: source.positionOf(path), message }]);
  };
  if (!given.success) throw wrongAt("it has no `claims`: a list, as in docs/claims.md", "claims");
  const cells = cellsOf(rows);
  for (const [i, { claim }] of given.data.entries()) {
    const message = mistakeIn(claim, cells);
    if (message !== undefined) throw wrongAt(message, "claims", i);
  }
  return judgeClaims(given.data, cells);
}

/** What is wrong with a claim; undefined for one that fits the cells. */
function mistakeIn(claim: string, cells: readonly Cell[]): string | undefined {
  try {
    parseClaim(claim, cells);
    return undefined;
  } catch (error) {
    if (error instanceof ClaimError) return error.message;
    throw error;
  }
}

/** Why an engine that a claim names is not here; undefined if it names none of these. */
function lackOf(
  claim: string,
  { parts }: Experiment,
  absent: readonly Absent[],
): string | undefined {
  const words = claim.split(/[\s=]+/);
  const named = parts
    .flatMap(({ settings }) => settings.engine)
    .filter(({ name, as }) => words.includes(name) || (as !== undefined && words.includes(as)));
  return absent.find(({ engine }) => named.some(({ name }) => name === engine))?.reason;
}
