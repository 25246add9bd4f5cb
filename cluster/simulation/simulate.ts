// Runs a scenario with many seeds: creates a plan (the nodes, faults and client operations of a
// run) from each seed, runs it, and shrinks failing plans.

import type { HistoryEvent } from "../checking/history.ts";
import type { RandomStream } from "../runtime.ts";
import {
  type EnvelopeUsage,
  maxEnvelopeUsage,
  measurePlan,
  ZERO_ENVELOPE_USAGE,
} from "./envelope.ts";
import {
  accumulateCounts,
  addMeasures,
  buildErrorOutcome,
  type Measures,
  type SeedOutcome,
} from "./outcome.ts";
import type { Scenario, SeedPlan } from "./scenario.ts";
import { type PlanSubset, selectPlanSubset, shrinkPlan } from "./shrink.ts";
import { waitForEventLoopTick } from "./world/guard.ts";
import { RunInterrupted, runWithWatch } from "./world/run-watch.ts";
import { RunTrace } from "./world/trace.ts";

export interface SimulationOptions {
  readonly scenario: Scenario;
  readonly seeds: readonly number[];
  /** The duration of the chaos phase per seed, in virtual minutes. */
  readonly minutes: number;
  /** The name of one of the scenario's planted bugs: deliberate bugs that test the checkers. */
  readonly planted?: string;
  /** Runs only these faults and operations of the plan; requires a single seed. */
  readonly kept?: PlanSubset;
  /** The maximum number of runs spent on shrinking a failing plan; 0 disables shrinking. */
  readonly shrinkAttemptsMax: number;
  /** Returns the random stream of a seed. */
  readonly createRandom: (seed: number) => RandomStream;
  /** Called after the run of each seed, before a failing plan is shrunk. */
  readonly onSeed?: (seed: number, outcome: SeedOutcome) => void;
  /** Called after each run made while shrinking a plan. */
  readonly onAttempt?: (attempt: ShrinkAttempt) => void;
  /** A real-time clock in nanoseconds. It times the run of each seed, but not shrinking. */
  readonly now?: () => number;
  /** Called periodically during each run. */
  readonly onTime?: (seed: number, virtualMs: number) => void;
  /**
   * Polled during and after each run. True stops the simulation and discards the unfinished seed.
   */
  readonly isInterrupted?: () => boolean;
}

export interface ShrinkAttempt {
  readonly seed: number;
  readonly checker: string;
  /** The number of shrink runs so far, starting at 1. */
  readonly attempts: number;
  /** The plan of this run. */
  readonly plan: SeedPlan;
  readonly isFailing: boolean;
}

export interface SimulationViolation {
  readonly checker: string;
  readonly seed: number;
  readonly message: string;
  /** The complete plan. `kept` is a subset that still fails, or undefined if it was not shrunk. */
  readonly plan: SeedPlan;
  readonly kept: PlanSubset | undefined;
  /** Whether shrinking reached its limit on runs, in which case a smaller subset may also fail. */
  readonly isShrinkStopped: boolean;
  /** The violation in the shrunk plan or in the requested subset; undefined if there is neither. */
  readonly trace: ViolationTrace | undefined;
}

/** A violation with its history; `events` are 1-based lines of that history. */
export interface ViolationTrace {
  readonly message: string;
  readonly events: readonly number[];
  readonly history: readonly HistoryEvent[];
}

export interface SimulationResult {
  readonly seeds: number;
  readonly digest: string;
  readonly virtualHours: number;
  readonly events: number;
  readonly operations: number;
  readonly faultsByKind: Record<string, number>;
  /** How often each labelled code path (`probes.mark`) was reached. */
  readonly marks: Record<string, number>;
  /** The settings and fault limits within which the scenario's guarantees hold. */
  readonly envelope: Scenario["envelope"];
  /** For each fault limit in `envelope`, the highest value that any plan reached. */
  readonly used: EnvelopeUsage;
  /** The scenario's own measurements, accumulated over all seeds. */
  readonly measures: Measures;
  readonly violations: readonly SimulationViolation[];
  /** The number of operations that each checker checked. */
  readonly checked: Record<string, number>;
  /** The seeds in which reads were attempted during the chaos phase, and all of them failed. */
  readonly seedsWithoutReads: readonly number[];
  /** The duration of all runs including their checkers, in nanoseconds; 0 without a clock. */
  readonly runNs: number;
}

const MS_PER_HOUR = 3_600_000;
const MS_PER_MINUTE = 60_000;

/** Runs all seeds in order, and returns their combined digest, totals and violations. */
export async function simulate(options: SimulationOptions): Promise<SimulationResult> {
  const trace = new RunTrace();
  const { marks = [] } = options.scenario;
  const zeroMarks = Object.fromEntries(marks.map((name) => [name, 0]));
  const sums = { faultsByKind: {}, marks: zeroMarks, checked: {} };
  const violations: SimulationViolation[] = [];
  const seedsWithoutReads: number[] = [];
  let seeds = 0;
  let virtualMs = 0;
  let events = 0;
  let operations = 0;
  let runNs = 0;
  let used = ZERO_ENVELOPE_USAGE;
  let measures: Measures = {};
  for (const seed of options.seeds) {
    const { scenario, createRandom, minutes, now = () => 0 } = options;
    const drawn = drawPlan(scenario, createRandom(seed), minutes);
    const plan = options.kept === undefined ? drawn : selectPlanSubset(drawn, options.kept);
    // A plan that exceeds the scenario's fault limits (its envelope) would prove nothing, so it
    // must not run. Shrunk plans stay within the limits.
    used = maxEnvelopeUsage(used, measurePlan(scenario, plan));
    const startNs = now();
    const outcome = await runPlan(options, seed, plan);
    if (outcome === undefined) break;
    runNs += now() - startNs;
    measures = addMeasures(measures, outcome.measures);
    trace.addDigest(outcome.digest);
    seeds++;
    virtualMs += outcome.virtualMs;
    events += outcome.events;
    operations += outcome.operations;
    accumulateCounts(sums.faultsByKind, outcome.faultsByKind);
    accumulateCounts(sums.marks, outcome.marks);
    for (const verdict of outcome.verdicts) {
      accumulateCounts(sums.checked, { [verdict.checker]: verdict.operations });
    }
    if (haveAllReadsFailed(outcome.history, plan.chaosMs)) seedsWithoutReads.push(seed);
    options.onSeed?.(seed, outcome);
    violations.push(...(await collectViolations(options, seed, plan, outcome)));
    if (options.isInterrupted?.() === true) break;
  }
  return {
    seeds,
    digest: trace.digest(),
    virtualHours: virtualMs / MS_PER_HOUR,
    events,
    operations,
    ...sums,
    envelope: options.scenario.envelope,
    used,
    measures,
    violations,
    seedsWithoutReads,
    runNs,
  };
}

/** Read checks pass trivially if all reads failed, so such a run is not evidence of correctness. */
function haveAllReadsFailed(history: readonly HistoryEvent[], chaosMs: number): boolean {
  const reads = history.filter(({ f, time }) => f === "get" && time < chaosMs * 1e6);
  return reads.length > 0 && !reads.some(({ type }) => type === "ok");
}

/** Generates the plan of a seed from `random`, the seed's random stream. */
export function drawPlan(scenario: Scenario, random: RandomStream, minutes: number): SeedPlan {
  return scenario.draw(random.split("plan"), minutes * MS_PER_MINUTE);
}

/** Runs one plan. Returns undefined if interrupted. An error in the run becomes a violation. */
async function runPlan(
  options: SimulationOptions,
  seed: number,
  plan: SeedPlan,
): Promise<SeedOutcome | undefined> {
  const { scenario, createRandom, planted } = options;
  const watch = {
    onTime: (virtualMs: number) => options.onTime?.(seed, virtualMs),
    isInterrupted: () => options.isInterrupted?.() === true,
  };
  try {
    const run = () => scenario.run(plan, createRandom(seed).split("run"), planted);
    const outcome = await runWithWatch(watch, run);
    // Checkers never yield to the event loop, so yield here to let an interrupt signal be handled.
    await waitForEventLoopTick();
    return outcome;
  } catch (error) {
    return error instanceof RunInterrupted ? undefined : buildErrorOutcome(error);
  }
}

/** Returns the first violation of each checker, with the smallest failing plan found for it. */
async function collectViolations(
  options: SimulationOptions,
  seed: number,
  plan: SeedPlan,
  outcome: SeedOutcome,
): Promise<SimulationViolation[]> {
  const found: SimulationViolation[] = [];
  for (const { checker, violations } of outcome.verdicts) {
    const first = violations[0];
    if (first === undefined) continue;
    let attempts = 0;
    // The violation of the last failing run, which had the smallest plan.
    let violationTrace = findViolationTrace(outcome, checker)!;
    const fails = async (smaller: SeedPlan): Promise<boolean> => {
      if (options.isInterrupted?.() === true) return false;
      const rerun = await runPlan(options, seed, smaller);
      if (rerun === undefined) return false;
      const current = findViolationTrace(rerun, checker);
      violationTrace = current ?? violationTrace;
      const isFailing = current !== undefined;
      options.onAttempt?.({ seed, checker, attempts: ++attempts, plan: smaller, isFailing });
      return isFailing;
    };
    const shouldShrink = options.kept === undefined && options.shrinkAttemptsMax > 0;
    const shrunk = shouldShrink
      ? await shrinkPlan(plan, fails, options.shrinkAttemptsMax)
      : undefined;
    found.push({
      checker,
      seed,
      message: first.message,
      plan,
      kept: shrunk?.kept,
      isShrinkStopped: shrunk?.hasReachedLimit ?? false,
      trace: shouldShrink || options.kept !== undefined ? violationTrace : undefined,
    });
  }
  return found;
}

/** Returns the first violation of the given checker in a run, if any. */
function findViolationTrace(
  { verdicts, history }: SeedOutcome,
  checker: string,
): ViolationTrace | undefined {
  const failing = verdicts.find((it) => it.checker === checker && it.violations.length > 0);
  const first = failing?.violations[0];
  return first === undefined
    ? undefined
    : { message: first.message, events: first.events, history };
}
