// `ringbench gate`: decides in CI whether performance has regressed.

import { Command } from "commander";
import { formatBaseline } from "../../../methods/gate/baseline-file.ts";
import { GateError } from "../../../methods/gate/gate-error.ts";
import { redactRunSet, redactRunSets } from "../../../methods/gate/redact-run-set.ts";
import {
  describeSource,
  findSource,
  mergeRuns,
  type RunSet,
} from "../../../methods/gate/run-set.ts";
import { evaluateRunSets, getRequestedMetrics } from "../../../methods/gate/verdict/evaluation.ts";
import { adviseOnNoise } from "../../../methods/gate/verdict/metric-words.ts";
import { type Exit, UsageError } from "../../../system/usage.ts";
import { createGateAbCommand } from "./ab.ts";
import { createGateCalibrateCommand } from "./calibrate.ts";
import {
  addGateOutputFlags,
  addGateRuleFlags,
  type OutputFlags,
  parseEvaluationOptions,
  parseFailOn,
  type RulesFlags,
  readRunSet,
  reportErrors,
  reportGateEvaluation,
} from "./flags.ts";
import { createGateHistoryCommand } from "./history.ts";
import type { GateContext } from "./run-source.ts";

const EXAMPLE = `
Examples:
  $ ringbench engines --engines lsm --benchmarks readrandom --repeat 10 --json > base.json
  $ ringbench gate compare base.json head.json
  $ ringbench gate compare base.json head.json --metrics "p99 < 5 ms, opsPerSec within 3 %"
  $ ringbench gate compare base.json head.json --metrics "memory within 20 %, errors = 0"
  $ ringbench gate ab --base main --head . -- engines --engines lsm --benchmarks readrandom
  $ ringbench gate ab --base main --command "go test -run xxx -bench . ./..."
  $ ringbench gate baseline base.json > baseline.json

Verdicts: regressed (exit 1); improved, unchanged and new (0); insufficient (2: a slowdown is
not ruled out, or a limit is undecided). A default p99 that stays inconclusive does not fail.
Method, error rates, and use in CI: docs/guides/gate.md.`;

const NOT_INTERLEAVED_NOTE =
  "base and head were not measured in alternation, so a difference may come from the machine; " +
  "gate ab alternates them, and is more reliable";

export function createGateCommand(context: GateContext, done: (exit: Exit) => void): Command {
  const gate = new Command("gate").helpCommand(false).addHelpText("after", EXAMPLE);
  gate.addCommand(createCompareCommand(context, done));
  gate.addCommand(createGateAbCommand(context, done));
  gate.addCommand(createGateCalibrateCommand(context, done));
  gate.addCommand(createGateHistoryCommand(context, done));
  gate.addCommand(createBaselineCommand(context));
  return gate;
}

function createCompareCommand(context: GateContext, done: (exit: Exit) => void): Command {
  const command = new Command("compare")
    .description("compare two sets of runs: results, baselines, or the output of another tool")
    .argument("<base>", "old version: a result.json, its folder, a baseline, or saved output")
    .argument("[head]", "new version; if omitted, only the limits in --metrics are checked");
  context.source?.addFlags(command);
  return addGateOutputFlags(addGateRuleFlags(command)).action(
    async (base: string, head: string | undefined, flags: RulesFlags & OutputFlags) => {
      parseFailOn(flags);
      const options = parseEvaluationOptions(context, flags);
      const hasNoBase = head === undefined;
      const evaluation = await reportErrors(flags, () => {
        const before = readRunSet(context, base, flags);
        const wanted = options.wanted ?? getRequestedMetrics(before);
        if (hasNoBase && !wanted?.every(({ limit }) => limit !== undefined)) {
          throw new UsageError(
            "compare requires <head>, unless every metric has a limit, as in " +
              '--metrics "p99 < 5 ms"',
          );
        }
        const after = head === undefined ? before : readRunSet(context, head, flags);
        return evaluateRunSets(...redactRunSets(before, after), { ...options, hasNoBase });
      });
      const moreRuns =
        findSource(evaluation.head.configuration, context.source)?.moreRunsAdvice ??
        "--repeat adds runs to a result";
      const advice = adviseOnNoise(
        evaluation,
        (runs) => `about ${runs} runs would decide; ${moreRuns}`,
      );
      const notes = [
        ...evaluation.notes,
        ...(advice === undefined ? [] : [advice]),
        ...(hasNoBase ? [] : [NOT_INTERLEAVED_NOTE]),
      ];
      done(reportGateEvaluation(context, { ...evaluation, notes, hasNoBase }, flags));
    },
  );
}

function createBaselineCommand(context: GateContext): Command {
  const command = new Command("baseline");
  context.source?.addFlags(command);
  return command
    .description("condense results into a baseline that is small enough to commit, and print it")
    .argument(
      "<result...>",
      "a result.json, its folder, or another tool's output; with several, each counts as one run",
    )
    .action((given: string[], flags: object) => {
      const sets = given.map((file) => redactRunSet(readRunSet(context, file, flags)));
      if (new Set(sets.map(describeSource)).size > 1) {
        const sources = [...new Set(sets.map(describeSource))].join(" and ");
        throw new UsageError(`cannot join ${sources}; create a baseline for each`);
      }
      const wrong = sets.flatMap(({ metrics }) => metrics).find(({ wrongWork }) => wrongWork);
      if (wrong !== undefined) {
        const advice = "fix the store, and measure it again";
        const message = `${wrong.of} cannot be a baseline: ${wrong.wrongWork}; ${advice}`;
        throw new GateError("GATE_INCOMPARABLE", message);
      }
      checkEqualSizes(sets);
      for (const { warnings = [], unreadParts = [] } of sets) {
        for (const line of [...warnings, ...unreadParts]) context.warn(line);
      }
      const source = findSource(sets[0]!.configuration, context.source);
      const joined = sets.length === 1 ? sets[0]! : mergeRuns(source?.join(sets) ?? sets);
      context.out(formatBaseline(joined));
    });
}

/** A baseline keeps only the conditions of its first result, so another size would go unnoticed. */
function checkEqualSizes(sets: readonly RunSet[]): void {
  const metrics = sets.flatMap((set) => set.metrics);
  for (const [subject, all] of Map.groupBy(metrics, ({ of }) => of)) {
    const conditions = new Set(all.flatMap((runs) => runs.conditions));
    const sizes = [...conditions].filter((text) => /^[\d,]+ records$/.test(text));
    if (sizes.length < 2) continue;
    const problem = `the results of ${subject} cannot be joined: they have ${sizes.join(" and ")}`;
    throw new GateError("GATE_INCOMPARABLE", `${problem}; measure all with the same --records`);
  }
}
