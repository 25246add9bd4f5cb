// The claims of an experiment file: checked against its plan before anything runs, and judged by
// its rows.

import type { JudgedClaim } from "../../../reports/model/claims.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import type { ExperimentRun } from "../../plan/plan.ts";
import { ExperimentError } from "../../spec/experiment-error.ts";
import type { Experiment } from "../../spec/experiment-file.ts";
import { claims } from "../../spec/file.ts";
import { Source } from "../../spec/yaml-source.ts";
import { cellsOf } from "../claims/cells.ts";
import { judgeAll, mistakeIn, updateClaims } from "../claims/evaluate.ts";
import { findUndecidable, judgeClaims, repeatsText } from "../claims/judge.ts";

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
    // The row of a cluster names its engine as the experiment does.
    if (run.target !== "engine") return run;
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
