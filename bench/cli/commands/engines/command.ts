// `ringbench engines`: compares several engines under the same workload and durability.

import type { Command } from "commander";
import { ENGINES_FIELDS, FAULTS } from "../../../methods/engines/spec.ts";
import type { PlannedRun } from "../../../plan/planned-run.ts";
import type { Spec } from "../../../spec/fields.ts";
import { parseTimeIn } from "../../../spec/numbers.ts";
import { type Exit, UsageError } from "../../../system/usage.ts";
import { startsRealNodes } from "../../../targets.ts";
import type { CliContext } from "../../context.ts";
import { readSpec } from "../../flags/spec-flags.ts";
import { IntervalLines } from "../../terminal/interval-lines.ts";
import { runMeasuringCommand } from "../../terminal/measuring.ts";
import { suggestAfterComparison } from "../../terminal/next-step.ts";
import { printResult } from "../../terminal/print-result.ts";
import { checkFaultFlags, defineEnginesFlags, type EnginesFlags } from "./flags.ts";

const NO_NETWORK =
  "these nodes share one thread and have no network, so a level that waits for more replicas may " +
  "even seem faster; compare levels with `ringbench quorum --target processes`";

export function createEnginesCommand(context: CliContext, done: (exit: Exit) => void): Command {
  return defineEnginesFlags().action(async (_flags: EnginesFlags, command: Command) => {
    const spec = readSpec(command, ENGINES_FIELDS.all);
    if (spec.suite === FAULTS) {
      checkFaultFlags(command);
      const { runFaultSuite } = await import("./fault-suite.ts");
      done(await runFaultSuite(context, command, spec));
    } else done(await compare(context, command, spec));
  });
}

async function compare(context: CliContext, command: Command, spec: Spec): Promise<Exit> {
  const flags = command.opts<EnginesFlags>();
  const { dir, keep, out, statsIntervalSeconds: interval } = flags;
  if (flags.schema) throw new UsageError("--schema requires --suite faults");
  const intervalLines =
    interval === undefined
      ? undefined
      : new IntervalLines(parseTimeIn("s", "--stats-interval-seconds", interval, { min: 0.1 }));
  const { prepareEngines } = await import("../../../methods/engines/method.ts");
  return runMeasuringCommand(context, command, {
    out,
    printsReportPath: true,
    isWatching: flags.watch === true,
    prepare: async (session) => {
      const benchmark = await prepareEngines(spec, { dir, keep }, session);
      if (comparesLevels(benchmark.plan.runs)) session.warn(NO_NETWORK);
      return benchmark;
    },
    onEvent: (event, display) => intervalLines?.onEvent(event, display),
    findEngine: (row, { details }) => details.labels.findEngine(row),
    suggest: (finished) => suggestAfterComparison(finished),
    print: (outcome) => {
      return printResult(context, outcome, {
        json: flags.json === true,
        histogram: flags.histogram === true,
        isVerbose: flags.verbose === true,
      });
    },
  });
}

function comparesLevels(runs: readonly PlannedRun[]): boolean {
  const clusters = runs.filter(startsRealNodes).map(({ cluster }) => cluster!);
  return new Set(clusters.map(({ read, write }) => JSON.stringify([read, write]))).size > 1;
}
