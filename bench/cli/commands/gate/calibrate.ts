// `ringbench gate calibrate`: measures the noise between runs, and the smallest slowdown that a
// gate can detect.

import { Command } from "commander";
import { computeSpread } from "../../../../reports/analysis/groups.ts";
import type { CalibrationDocument } from "../../../../reports/model/commands/gate.ts";
import { formatPlainTable } from "../../../../reports/text/layout/table.ts";
import { redactRunSet } from "../../../methods/gate/redact-run-set.ts";
import {
  findSource,
  formatGateValue,
  mergeRuns,
  type RunSet,
} from "../../../methods/gate/run-set.ts";
import {
  CALIBRATION_RUNS_MIN,
  type Calibration,
  calibrate,
  explainUnusableRuns,
} from "../../../methods/gate/verdict/calibration.ts";
import { selectGateMetrics } from "../../../methods/gate/verdict/selection.ts";
import { findRingbenchEntry, measureRun } from "../../../methods/gate/versions.ts";
import { parseCount } from "../../../spec/numbers.ts";
import { Exit, UsageError } from "../../../system/usage.ts";
import { InterruptibleDisplay } from "../../terminal/interruptible-display.ts";
import {
  addGateRuleFlags,
  DEFAULT_GATE_ARGS,
  parseEvaluationOptions,
  type RulesFlags,
  readRunSet,
  resolveMeasuredArgs,
} from "./flags.ts";
import type { GateContext } from "./run-source.ts";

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
  context: GateContext,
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
      const { rules, wanted } = parseEvaluationOptions(context, flags);
      const { pairs, notes } =
        findSource(set.configuration, context.source)?.select(set, set, wanted) ??
        selectGateMetrics(set, set, wanted);
      for (const note of notes) context.warn(note);
      const problem = explainUnusableRuns(pairs);
      if (problem !== undefined) {
        context.warn(problem);
        done(Exit.inconclusive);
        return;
      }
      const { found, counts } = calibrate(pairs, rules);
      context.out(
        flags.json === true
          ? `${JSON.stringify(buildDocument(found))}\n`
          : formatTable(found, counts),
      );
    });
}

async function collectRuns(
  context: GateContext,
  args: readonly string[],
  flags: CalibrateFlags,
): Promise<RunSet | undefined> {
  if (flags.result !== undefined) {
    if (args.length > 0)
      throw new UsageError(
        "--result cannot be combined with a command to measure: remove one of them",
      );
    return redactRunSet(readRunSet(context, flags.result, flags));
  }
  const command = await resolveMeasuredArgs(context, args);
  const count = parseCount("--runs", flags.runs, { min: CALIBRATION_RUNS_MIN, max: 10_000 });
  const { provideMeasuredEngines } = await import("./measured-engines.ts");
  await provideMeasuredEngines(context, command);
  using display = new InterruptibleDisplay(context);
  const sets: RunSet[] = [];
  while (sets.length < count) {
    display.showStatus(`${sets.length} of ${count} runs`, sets.length / count);
    const { signal } = display;
    const dir = process.cwd();
    const program = findRingbenchEntry(dir);
    const set = await measureRun({ dir, program, args: command, env: {}, signal });
    if (set === undefined) break;
    sets.push(set);
  }
  return sets.length < CALIBRATION_RUNS_MIN ? undefined : mergeRuns(sets);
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
  return `${formatPlainTable({ head, rows: lines }).join("\n")}\n`;
}

function toPercent(fraction: number): number {
  return Number((100 * fraction).toFixed(1));
}
