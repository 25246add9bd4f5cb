// Validates the claims of an experiment file against its plan before anything runs, and evaluates
// them against the measured rows afterwards.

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

/** An engine that the experiment file names but that is not installed on this machine. */
interface Absent {
  readonly engine: string;
  readonly reason: string;
}

/** Labels the runs of a user's engine module with the name that their rows will have. */
export function nameEngines(
  runs: readonly ExperimentRun[],
  names: ReadonlyMap<string, string>,
): ExperimentRun[] {
  return runs.map((run) => {
    // Cluster rows already use the engine name from the experiment file.
    if (run.target !== "engine") return run;
    // In a row, the engine name ends at the first space, where its settings begin.
    const name = names.get(run.engine)?.split(" ")[0] ?? run.engine;
    return name === run.engine ? run : { ...run, as: run.as ?? name };
  });
}

/**
 * Returns a message about how many repeats the claims need. Throws ExperimentError for claims that
 * do not match the plan.
 */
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
  // A simulation is deterministic, so it needs no repeats.
  if (present.length === 0 || runs.every(({ target }) => target === "sim")) return undefined;
  return repeatsText(
    present.map(({ given }) => given),
    cells,
  );
}

/**
 * Returns a warning for each claim that is certain to stay undecided. Such a claim is not rejected,
 * because the experiments stored in earlier results must remain runnable.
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
  return (
    `a standalone engine has no ${figure}; measure a cluster, ` + "for example with `target: sim`"
  );
}

interface Beside {
  readonly absent: readonly Absent[];
  /** The earlier result that this experiment reruns. */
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
  // The earlier claims are re-evaluated first. Otherwise a stricter evaluation method could make a
  // rerun with identical rows disagree with the original.
  const original = earlier && updateClaims(earlier);
  const before = new Map(original?.claims?.map(({ claim, verdict }) => [claim, verdict]));
  return judged.map((each) => {
    const verdict = before.get(each.claim);
    return verdict === undefined ? each : { ...each, before: verdict };
  });
}

/**
 * Evaluates the claims of an experiment file against existing rows. Throws ExperimentError if the
 * file has no claims, or if a claim does not match the rows.
 */
export function judgeByRows(text: string, rows: readonly Row[]): JudgedClaim[] {
  const source = new Source(text);
  const given = claims.safeParse((source.data as { claims?: unknown } | null)?.claims);
  const wrongAt = (message: string, ...path: (string | number)[]) => {
    return new ExperimentError([{ position: source.positionOf(path), message }]);
  };
  if (!given.success)
    throw wrongAt(
      "missing `claims`; add a list of claims as described in docs/claims.md",
      "claims",
    );
  const cells = cellsOf(rows);
  for (const [i, { claim }] of given.data.entries()) {
    const message = mistakeIn(claim, cells);
    if (message !== undefined) throw wrongAt(message, "claims", i);
  }
  return judgeClaims(given.data, cells);
}

/**
 * If the claim names an engine that is not installed, returns the reason. Otherwise returns
 * undefined.
 */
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
