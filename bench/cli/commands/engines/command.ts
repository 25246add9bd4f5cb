// `ringbench engines`: compares several engines under the same workload and durability.

import type { Command } from "commander";
import { ENGINES_FIELDS, FAULTS } from "../../../methods/engines/spec.ts";
import type { Spec } from "../../../spec/fields.ts";
import { parseTimeIn } from "../../../spec/numbers.ts";
import { type Exit, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { readSpec } from "../../flags/spec-flags.ts";
import { IntervalLines } from "../../terminal/interval-lines.ts";
import { formatCommandLine, runMeasuringCommand } from "../../terminal/measuring.ts";
import { suggestAfterComparison } from "../../terminal/next-step.ts";
import { printResult } from "../../terminal/print-result.ts";
import { checkFaultFlags, defineEnginesFlags, type EnginesFlags } from "./flags.ts";
import { NO_NETWORK, planNetworkCommand } from "./network-notice.ts";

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
  let onNetwork: string[] | undefined;
  return runMeasuringCommand(context, command, {
    out,
    printsReportPath: true,
    isWatching: flags.watch === true,
    prepare: async (session) => {
      const benchmark = await prepareEngines(spec, { dir, keep }, session);
      onNetwork = planNetworkCommand(benchmark.plan.runs, spec);
      if (onNetwork) session.warn(`${NO_NETWORK} ${formatCommandLine(context, onNetwork)}`);
      return benchmark;
    },
    onEvent: (event, display) => intervalLines?.onEvent(event, display),
    findEngine: (row, { details }) => details.labels.findEngine(row),
    suggest: (finished) => {
      if (onNetwork === undefined) return suggestAfterComparison(finished);
      return { purpose: "compare the levels on node processes", args: onNetwork };
    },
    print: (outcome) => {
      return printResult(context, outcome, {
        json: flags.json === true,
        histogram: flags.histogram === true,
        isVerbose: flags.verbose === true,
      });
    },
  });
}
