// Validates the claims of an experiment file against its plan before anything runs, and evaluates
// them against the measured rows afterwards.

import { isVersionedDriver } from "../../../engines/registry.ts";
import { isAcrossSplit } from "../../../reports/analysis/blocks.ts";
import { listStepNames } from "../../../reports/analysis/metrics/steps.ts";
import { estimateRepeatSeconds } from "../../../reports/analysis/practical-time.ts";
import type { EvaluatedClaim } from "../../../reports/model/claims.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import { listSharedPaths } from "../../../reports/redaction/redactor.ts";
import { getKeyEngine } from "../../../reports/stored/store-keys.ts";
import { describeUnknownName } from "../../../workloads/nearest.ts";
import type { ClaimsEvaluator, MissingEngine } from "../../methods/experiment/hooks.ts";
import { listPlannedSteps } from "../../methods/experiment/steps.ts";
import { formatFactors } from "../../plan/format-plan.ts";
import type { ExperimentRun } from "../../plan/plan.ts";
import { ExperimentError } from "../../spec/experiment-error.ts";
import type { Experiment } from "../../spec/experiment-file.ts";
import { withFileContext } from "../../spec/experiment-input.ts";
import { claims } from "../../spec/file.ts";
import { YamlSource } from "../../spec/yaml-source.ts";
import { readInput } from "../../system/input/input-file.ts";
import { hasWorkloadFile } from "../../system/input/workload-file.ts";
import { createLocalRedactor, shareResult } from "../../system/redaction.ts";
import { isAttached, isEmbedded, isSimulated } from "../../targets.ts";
import { type Cell, groupIntoCells } from "./cells.ts";
import {
  describeRepeatsNeeded,
  evaluateClaims,
  listAllChecks,
  NO_PARTNER,
} from "./evaluate-claims.ts";
import { evaluateValidClaims, findClaimError, updateClaims } from "./reevaluate.ts";

export const planClaims: ClaimsEvaluator["planClaims"] = (experiment, plan, warn) => {
  const { absent } = plan;
  const runs = nameEngines(plan.runs, plan.engineNames);
  const advice = checkClaims(experiment, runs, absent);
  for (const warning of listClaimWarnings(experiment, runs)) warn(warning);
  return {
    details: advice === undefined ? [] : [`claims: ${advice}`],
    evaluate: (rows, options) => {
      return evaluateExperimentClaims(experiment, runs, rows, { ...options, absent });
    },
  };
};

/**
 * Labels the runs of a user's engine module with the name that their rows will have, by setting the
 * run's alias (`as`), and with the name in the module, which claims may use on any target.
 */
function nameEngines(
  runs: readonly ExperimentRun[],
  names: ReadonlyMap<string, string>,
): (ExperimentRun & { readonly moduleName?: string })[] {
  return runs.map((run) => {
    // A running cluster has engines of its own, so its rows do not name that of the plan.
    if (isAttached(run)) return { ...run, as: run.as ?? "cluster" };
    const declared = names.get(run.engine);
    const name = declared === undefined ? run.engine : getKeyEngine(declared);
    if (name === run.engine) return run;
    // Other cluster rows already use the engine name from the experiment file.
    const isRenamed = isEmbedded(run) || isVersionedDriver(run.engine);
    return { ...run, moduleName: name, ...(isRenamed && { as: run.as ?? name }) };
  });
}

/**
 * Returns a message about how many repeats the claims need. Throws ExperimentError for claims that
 * do not match the plan.
 */
export function checkClaims(
  experiment: Experiment,
  runs: readonly ExperimentRun[],
  absent: readonly MissingEngine[],
): string | undefined {
  const { claims = [] } = experiment;
  const cells = groupIntoCells([], runs);
  const checkable = claims.filter(
    ({ given }) => !findMissingEngineReason(given.claim, experiment, absent),
  );
  const steps = listPlannedSteps(runs);
  const problems = checkable.flatMap(({ given, position }) => {
    const message =
      findClaimError(given.claim, cells) ??
      checkSteps(given.claim, cells, (cell) => steps.get(cell.settings.get("workload")) ?? []) ??
      checkClusterOnlyMetrics(given.claim, runs) ??
      findClaimAcrossSplit(given.claim, cells);
    return message === undefined ? [] : [{ position, message }];
  });
  if (problems.length > 0) throw new ExperimentError(problems);
  // A simulation is deterministic, so it needs no repeats.
  if (checkable.length === 0 || runs.every(isSimulated)) return undefined;
  return describeRepeatsNeeded(
    checkable.map(({ given }) => given),
    cells,
  );
}

/**
 * Returns a warning for each claim that has nothing to compare with. Such a claim is not rejected,
 * because the experiments stored in earlier results must remain runnable.
 */
function listClaimWarnings({ claims = [] }: Experiment, runs: readonly ExperimentRun[]): string[] {
  const cells = groupIntoCells([], runs);
  return claims
    .map(({ given }) => given.claim)
    .filter((claim) => !findClaimError(claim, cells) && listAllChecks(claim, cells).length === 0)
    .map((claim) => `the claim "${claim}" will be undecided: ${NO_PARTNER}`);
}

/**
 * Returns an error message if a valid claim names a step that one of its workloads does not have.
 * This is not part of parsing, because the rows of a run lack a step that was never chosen.
 */
function checkSteps(
  claim: string,
  cells: readonly Cell[],
  listSteps: (cell: Cell) => readonly string[],
): string | undefined {
  const checks = listAllChecks(claim, cells);
  const sides = checks.flatMap((check) => [check, ...(check.other ? [check.other] : [])]);
  return sides
    .map(
      ({ cell, metric: { step } }) => step && explainMissingStep(cell, step.name, listSteps(cell)),
    )
    .find((message) => message !== undefined);
}

/**
 * Returns undefined if the workload of the cell has the step.
 *
 * @param steps the steps of the cell's workload; empty for a built-in workload
 */
function explainMissingStep(
  { settings }: Cell,
  step: string,
  steps: readonly string[],
): string | undefined {
  if (steps.includes(step)) return undefined;
  const workload = settings.get("workload");
  if (steps.length > 0) return `${workload}: ${describeUnknownName("step", step, steps)}`;
  return `${workload} has no steps; name a workload file before the metric, as in workload=FILE`;
}

/** Returns why a valid claim cannot be made, if it compares runs across the split. */
function findClaimAcrossSplit(claim: string, cells: readonly Cell[]): string | undefined {
  const checks = listAllChecks(claim, cells);
  const check = checks.find(({ cell, other }) => other && isAcrossSplit(cell, other.cell));
  if (check === undefined) return undefined;
  const [left, right] = [check.cell, check.other!.cell].map(({ split }) => {
    return formatFactors(split!) || "the default";
  });
  return (
    `the claim compares ${left} with ${right}, which \`split\` allows on different machines; ` +
    "remove the claim, or remove that setting from `split`"
  );
}

function checkClusterOnlyMetrics(
  claim: string,
  runs: readonly ExperimentRun[],
): string | undefined {
  // A step may have the name of a metric, as in `steps.staleReads.p99`.
  const [metric] = /(?<!\.)\b(?:staleReads|lostWrites)\b/i.exec(claim) ?? [];
  if (metric === undefined) return undefined;
  if (runs.length > 0 && runs.every(hasWorkloadFile)) {
    return `${metric} is not checked for a workload file; use a built-in workload for this claim`;
  }
  if (runs.some(({ target }) => !isEmbedded(target))) return undefined;
  const advice = "measure a cluster, for example with `target: sim`";
  return `a standalone engine has no ${metric}; ${advice}`;
}

interface EvaluationOptions {
  readonly absent: readonly MissingEngine[];
  /** The earlier result that this experiment reruns. */
  readonly earlier?: Result | undefined;
  /** How long one repeat took. Default: unknown. */
  readonly repeatSeconds?: number;
}

export function evaluateExperimentClaims(
  experiment: Experiment,
  runs: readonly ExperimentRun[],
  rows: readonly Row[],
  { absent, earlier, repeatSeconds = 0 }: EvaluationOptions,
): EvaluatedClaim[] {
  const given = (experiment.claims ?? []).map((entry) => entry.given);
  const findReason = (claim: string) => findMissingEngineReason(claim, experiment, absent);
  const cells = groupIntoCells(rows, runs);
  const evaluated = evaluateValidClaims(given, cells, findReason, repeatSeconds);
  // The earlier claims are re-evaluated first. Otherwise a stricter evaluation method could make a
  // rerun with identical rows disagree with the original.
  const original = earlier && updateClaims(earlier);
  const earlierVerdicts = new Map(original?.claims?.map(({ claim, verdict }) => [claim, verdict]));
  return evaluated.map((entry) => {
    const verdict = earlierVerdicts.get(entry.claim);
    return verdict === undefined ? entry : { ...entry, before: verdict };
  });
}

export const evaluateClaimsFile: ClaimsEvaluator["evaluateClaimsFile"] = (file, results) => {
  const text = readInput(file);
  return withFileContext(file, () =>
    results.map((result) => {
      // A claim may name an engine by its path, of which a redacted result has only a part.
      const options = {
        others: listSharedPaths(result),
        mapSecret: (value: string | number) => value,
      };
      const isRedacted = shareResult(result) === result;
      const named = isRedacted ? createLocalRedactor(text, options)(text) : text;
      return { ...result, claims: evaluateClaimsAgainstRows(named, result) };
    }),
  );
};

/**
 * Evaluates the claims of an experiment file against existing rows. Throws ExperimentError if the
 * file has no claims, or if a claim does not match the rows.
 */
export function evaluateClaimsAgainstRows(text: string, result: Result): EvaluatedClaim[] {
  const { rows } = result;
  const source = new YamlSource(text);
  const given = claims.safeParse((source.data as { claims?: unknown } | null)?.claims);
  const createError = (message: string, ...path: (string | number)[]) => {
    return new ExperimentError([{ position: source.findPosition(path), message }]);
  };
  if (!given.success)
    throw createError(
      "missing `claims`; add a list of claims as described in docs/guides/claims.md",
      "claims",
    );
  const cells = groupIntoCells(rows);
  const listSteps = (cell: Cell) => {
    return listStepNames(rows.filter(({ benchmark }) => benchmark === cell.rows[0]!.benchmark));
  };
  for (const [i, { claim }] of given.data.entries()) {
    const message =
      findClaimError(claim, cells) ??
      checkSteps(claim, cells, listSteps) ??
      findClaimAcrossSplit(claim, cells);
    if (message !== undefined) throw createError(message, "claims", i);
  }
  return evaluateClaims(given.data, cells, estimateRepeatSeconds(result));
}

/**
 * If the claim names an engine that is not installed, or that no run opens, returns the reason.
 * Otherwise returns undefined.
 */
function findMissingEngineReason(
  claim: string,
  { parts }: Experiment,
  absent: readonly MissingEngine[],
): string | undefined {
  const tokens = claim.split(/[\s=]+/);
  const named = parts
    .flatMap(({ settings }) => settings.engine)
    .filter(({ name, as }) => tokens.includes(name) || (as !== undefined && tokens.includes(as)));
  const isRemote = parts.every(({ targets }) => targets.every(isAttached));
  if (isRemote && named.some(({ as }) => as === undefined))
    return "a running cluster has its own engines; remove the engine from the claim";
  return absent.find(({ engine }) => named.some(({ name }) => name === engine))?.reason;
}
