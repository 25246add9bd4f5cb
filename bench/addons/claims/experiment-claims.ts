// Validates the claims of an experiment file against its plan before anything runs, and evaluates
// them against the measured rows afterwards.

import { isVersionedDriver } from "../../../engines/registry.ts";
import { listStepNames } from "../../../reports/analysis/metrics/steps.ts";
import { estimateRepeatSeconds } from "../../../reports/analysis/practical-time.ts";
import type { EvaluatedClaim } from "../../../reports/model/claims.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import { getKeyEngine } from "../../../reports/stored/store-keys.ts";
import { makeWorkload } from "../../measure/shared-workload.ts";
import { parseMetricRequest } from "../../methods/gate/verdict/metric-request.ts";
import type { ExperimentRun } from "../../plan/plan.ts";
import { ExperimentError } from "../../spec/experiment-error.ts";
import type { Experiment } from "../../spec/experiment-file.ts";
import { claims } from "../../spec/file.ts";
import { YamlSource } from "../../spec/yaml-source.ts";
import { hasWorkloadFile } from "../../system/input/workload-file.ts";
import { explainMissingStep, explainStepMetric } from "../../system/step-names.ts";
import { toSharedWorkload } from "../../targets/run-target.ts";
import { isAttached, isEmbedded, isSimulated } from "../../targets.ts";
import { findClaimAcrossSplit } from "../shards/split.ts";
import { type Cell, groupIntoCells } from "./cells.ts";
import { listCases } from "./checks.ts";
import { parseClaim } from "./claim.ts";
import { describeRepeatsNeeded, evaluateClaims, findUndecidable } from "./evaluate-claims.ts";
import { evaluateValidClaims, findClaimError, updateClaims } from "./reevaluate.ts";

/** An engine that the experiment file names but that is not installed on this machine. */
interface MissingEngine {
  readonly engine: string;
  readonly reason: string;
}

/**
 * Labels the runs of a user's engine module with the name that their rows will have, by setting the
 * run's alias (`as`), and with the name in the module, which claims may use on any target.
 */
export function nameEngines(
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
 * Returns a warning for each claim that is certain to stay undecided. Such a claim is not rejected,
 * because the experiments stored in earlier results must remain runnable. Also warns of each entry
 * of `gate` with a misspelt step, which the gate would reject only after the runs.
 */
export function listClaimWarnings(
  { claims = [], gate = [] }: Experiment,
  runs: readonly ExperimentRun[],
): string[] {
  const cells = groupIntoCells([], runs);
  const hasOneSeed = runs.every(({ target, repeat }) => isSimulated(target) && repeat === 1);
  const undecidable = claims.flatMap(({ given: { claim } }) => {
    const reason = findClaimError(claim, cells)
      ? undefined
      : findUndecidable(claim, cells, hasOneSeed);
    return reason === undefined ? [] : [`the claim "${claim}" will be undecided: ${reason}`];
  });
  const steps = [...new Set([...listPlannedSteps(runs).values()].flat())];
  const rejected = gate.flatMap((text) => {
    const { tokens = [] } = parseMetricRequest(text) ?? {};
    const reason = tokens.map((token) => explainStepMetric(token, steps)).find(Boolean);
    return reason === undefined ? [] : [`the gate will reject "${text}": ${reason}`];
  });
  return [...undecidable, ...rejected];
}

/** Returns the steps of each workload file, by the name that cells have for the workload. */
function listPlannedSteps(runs: readonly ExperimentRun[]): Map<unknown, readonly string[]> {
  const byWorkload = Map.groupBy(runs.filter(hasWorkloadFile), (run) => {
    return groupIntoCells([], [run])[0]!.settings.get("workload");
  });
  return new Map(
    [...byWorkload].map(([name, [run]]) => {
      return [name, makeWorkload(toSharedWorkload(run!)).stepNames ?? []];
    }),
  );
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
  const checks = listCases(parseClaim(claim, cells), cells).flatMap((each) => each.checks);
  const sides = checks.flatMap((check) => [check, ...(check.other ? [check.other] : [])]);
  return sides
    .map(
      ({ cell, metric: { step } }) => step && explainMissingStep(cell, step.name, listSteps(cell)),
    )
    .find((message) => message !== undefined);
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
