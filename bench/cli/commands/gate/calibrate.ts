// `ringbench gate calibrate`: measures the noise between runs, and the smallest slowdown that a
// gate can detect.

import { Command } from "commander";
import { computeSpread } from "../../../../reports/analysis/groups.ts";
import type { CalibrationDocument } from "../../../../reports/model/gate.ts";
import { alignCells } from "../../../../reports/text/format.ts";
import { Random } from "../../../../workloads/random.ts";
import {
  compareMetrics,
  computeMinRuns,
  findFamily,
  type GateRules,
} from "../../../methods/gate/comparison.ts";
import {
  formatGateValue,
  getMetric,
  type MetricRuns,
  mergeRuns,
  type RunSet,
} from "../../../methods/gate/run-set.ts";
import { type MetricPair, selectGateMetrics } from "../../../methods/gate/selection.ts";
import { findRingbenchEntry, measureRun } from "../../../methods/gate/versions.ts";
import { parseCount } from "../../../spec/numbers.ts";
import { Exit, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { Interrupt } from "../../terminal/interrupt.ts";
import { ProgressDisplay } from "../../terminal/progress-display.ts";
import {
  addGateRuleFlags,
  DEFAULT_GATE_ARGS,
  parseEvaluationOptions,
  type RulesFlags,
  readRunSet,
  resolveMeasuredArgs,
} from "./flags.ts";

const RUN_COUNTS = [6, 10, 15, 20, 30];
/** The noise cannot be estimated from fewer runs. */
const RUNS_MIN = 8;

const BOOTSTRAP_PAIRS = 200;
const POWER = 0.95;
/** Noise added to each bootstrap sample, as a fraction of the noise between runs. */
const SMOOTHING = 0.25;
/** Largest slowdown factor that is searched; larger changes are obvious without a gate. */
const SLOWDOWN_FACTOR_MAX = 4;
const BISECTION_STEPS = 9;

const EXAMPLE = `
Examples:
  $ ringbench gate calibrate
  $ ringbench gate calibrate --runs 30 -- engines --engines lsm --suite ycsb --benchmarks workloada
  $ ringbench gate calibrate --result base.json

The table shows the smallest slowdown that gate compare detects 19 times in 20, by runs per version.
\`ringbench doctor\` finds sources of noise. Default command: ${DEFAULT_GATE_ARGS.join(" ")}.`;

interface CalibrateFlags extends RulesFlags {
  readonly runs: string;
  readonly result?: string;
  readonly json?: true;
}

export function createGateCalibrateCommand(
  context: CliContext,
  done: (exit: Exit) => void,
): Command {
  const command = new Command("calibrate")
    .description("find the smallest change that can be detected on this machine")
    .argument("[command...]", "the command to measure, after --: engines or run, with its flags")
    .option("--runs <n>", "number of runs, each in a separate process", "20")
    .option("--result <file>", "use the runs of this result instead of measuring");
  return addGateRuleFlags(command)
    .option("--json", "print the result as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action(async (args: string[], flags: CalibrateFlags) => {
      const set = await collectRuns(context, args, flags);
      if (set === undefined) {
        context.warn("interrupted: too few runs to estimate the noise");
        done(Exit.interrupted);
        return;
      }
      const { rules, wanted } = parseEvaluationOptions(flags);
      const { pairs, notes } = selectGateMetrics(set, set, wanted);
      for (const note of notes) context.warn(note);
      const metrics = pairs.map(({ base }) => base);
      const metricWithZero = metrics.find(({ values }) => values.some((value) => value <= 0));
      if (metricWithZero !== undefined) {
        context.warn(
          `${metricWithZero.name} is 0 in some runs, so its relative noise is ` +
            "undefined: exclude it with --metrics",
        );
        done(Exit.inconclusive);
        return;
      }
      const fewest = Math.min(...metrics.map(({ values }) => values.length));
      if (metrics.length === 0 || fewest < RUNS_MIN) {
        context.warn(
          `too few runs: at least ${RUNS_MIN} are required, got ` +
            `${metrics.length === 0 ? 0 : fewest}`,
        );
        done(Exit.inconclusive);
        return;
      }
      // Metrics that the gate would check only against a fixed limit are calibrated too.
      const compared = pairs.map(({ isLimitOnly: _, ...pair }) => pair);
      // Bonferroni correction: a family is a set of metrics that share one false alarm rate.
      const alpha = rules.alpha / findFamily(compared[0]!, compared).length;
      const counts = RUN_COUNTS.filter((runs) => runs >= computeMinRuns(alpha));
      const found = calibrate(compared, counts, rules, new Random(1));
      context.out(
        flags.json === true
          ? `${JSON.stringify(buildDocument(found))}\n`
          : formatTable(found, counts),
      );
    });
}

async function collectRuns(
  context: CliContext,
  args: readonly string[],
  flags: CalibrateFlags,
): Promise<RunSet | undefined> {
  if (flags.result !== undefined) {
    if (args.length > 0)
      throw new UsageError(
        "--result cannot be combined with a command to measure: remove one of them",
      );
    return readRunSet(flags.result);
  }
  const command = await resolveMeasuredArgs(context, args);
  const count = parseCount("--runs", flags.runs, { min: RUNS_MIN, max: 10_000 });
  const display = new ProgressDisplay(context);
  const interrupt = new Interrupt({ clock: context.clock, warn: display.warn });
  const sets: RunSet[] = [];
  try {
    while (sets.length < count) {
      display.showStatus(`${sets.length} of ${count} runs`, sets.length / count);
      const { signal } = interrupt;
      const dir = process.cwd();
      const program = findRingbenchEntry(dir);
      const set = await measureRun({ dir, program, args: command, env: {}, signal });
      if (set === undefined) break;
      sets.push(set);
    }
  } finally {
    display.clear();
    interrupt.close();
  }
  return sets.length < RUNS_MIN ? undefined : mergeRuns(sets);
}

function buildDocument(found: readonly Calibration[]): CalibrationDocument {
  return {
    metrics: found.map(({ metric, variation, smallest }) => ({
      name: metric.name,
      runs: metric.values.length,
      variationPercent: toPercent(variation),
      smallestSlowdownPercent: Object.fromEntries(
        [...smallest].map(([runs, slowdown]) => [
          runs,
          slowdown === undefined ? null : toPercent(slowdown),
        ]),
      ),
    })),
  };
}

function formatTable(found: readonly Calibration[], counts: readonly number[]): string {
  const head = ["metric", "median", "variation", ...counts.map((runs) => `${runs} runs`)];
  const lines = found.map(({ metric, variation, smallest }) => [
    metric.name,
    formatGateValue(metric.unit, computeSpread(metric.values)?.median),
    `${toPercent(variation)} %`,
    ...counts.map((runs) => {
      const slowdown = smallest.get(runs);
      return slowdown === undefined ? ">300 %" : `${toPercent(slowdown)} %`;
    }),
  ]);
  return `${alignCells([head, ...lines]).join("\n")}\n`;
}

function toPercent(fraction: number): number {
  return Number((100 * fraction).toFixed(1));
}

interface Calibration {
  readonly metric: MetricRuns;
  /** Coefficient of variation: the standard deviation between runs divided by their mean. */
  readonly variation: number;
  /** Smallest detectable slowdown (0.1 is 10 %) by runs per version; undefined above 300 %. */
  readonly smallest: ReadonlyMap<number, number | undefined>;
}

/**
 * Estimates the sensitivity of a gate on this machine from runs of one version.
 *
 * Steps, for each metric and number of runs:
 *  1. Draw two sets from the runs, with replacement and a little noise, as runs never repeat
 *     exactly (a smoothed bootstrap; Silverman, 1986).
 *  2. Slow one set down, and evaluate the pair as the gate would.
 *  3. The result is the smallest slowdown found in 19 of 20 such pairs. A binary search uses the
 *     same draws at each step, which makes the detection rate monotonic.
 *
 * @param metrics metrics of one version, with at least 2 runs each; evaluated together as in a gate
 * @param runCounts the numbers of runs per version to try
 */
function calibrate(
  metrics: readonly MetricPair[],
  runCounts: readonly number[],
  rules: GateRules,
  random: Random,
): Calibration[] {
  return metrics.map((metricPair) => {
    const metric = metricPair.base;
    const familySize = findFamily(metricPair, metrics).length;
    const stream = random.split(metric.name);
    const smallest = runCounts.map((runs) => {
      const pairs = drawPairs(metric, runs, stream);
      return [runs, findSmallestSlowdown(metric, pairs, familySize, rules)] as const;
    });
    return { metric, variation: computeVariation(metric.values), smallest: new Map(smallest) };
  });
}

type Pair = readonly [base: readonly number[], head: readonly number[]];

/** Draws pairs of bootstrap samples (step 1 in the comment of `calibrate`). */
function drawPairs({ values }: MetricRuns, runs: number, random: Random): Pair[] {
  const spread = SMOOTHING * computeVariation(values);
  const draw = () =>
    Array.from({ length: runs }, () => {
      const value = values[Math.floor(random.nextDouble() * values.length)]!;
      return value * Math.exp(spread * (2 * random.nextDouble() - 1) * Math.sqrt(3));
    });
  return Array.from({ length: BOOTSTRAP_PAIRS }, () => [draw(), draw()] as const);
}

/** Searches for the smallest slowdown that is reliably detected (steps 2 and 3 of `calibrate`). */
function findSmallestSlowdown(
  metric: MetricRuns,
  pairs: readonly Pair[],
  familySize: number,
  rules: GateRules,
): number | undefined {
  // The gate's other metrics do not change; they only use up their share of alpha (Bonferroni).
  const alpha = rules.alpha / familySize;
  const isReliable = (factor: number): boolean => {
    const slower = getMetric(metric).better === "higher" ? 1 / factor : factor;
    const detected = pairs.filter(([base, head]) => {
      const after = head.map((value) => value * slower);
      const pair: MetricPair = {
        name: metric.name,
        base: { ...metric, values: base },
        head: { ...metric, values: after },
      };
      return compareMetrics([pair], { ...rules, alpha })[0]!.verdict === "regressed";
    });
    return detected.length >= POWER * pairs.length;
  };
  if (!isReliable(SLOWDOWN_FACTOR_MAX)) return undefined;
  let [low, high] = [0, Math.log(SLOWDOWN_FACTOR_MAX)];
  for (let step = 0; step < BISECTION_STEPS; step++) {
    const middle = (low + high) / 2;
    if (isReliable(Math.exp(middle))) high = middle;
    else low = middle;
  }
  return Math.exp(high) - 1;
}

function computeVariation(values: readonly number[]): number {
  const mean = values.reduce((sum, value) => sum + value, 0) / values.length;
  const squares = values.reduce((sum, value) => sum + (value - mean) ** 2, 0);
  return Math.sqrt(squares / (values.length - 1)) / mean;
}
