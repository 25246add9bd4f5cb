// `ringbench quorum`: measures the cost and benefit of N, R and W, or predicts them from a model.

import type { Command } from "commander";
import type { Result } from "../../../../reports/model/result.ts";
import type { TextLine } from "../../../../reports/text/layout/table.ts";
import { formatAnswerLines } from "../../../../reports/text/layout/wrap.ts";
import { isUndecided } from "../../../methods/quorum/advice.ts";
import { describeHedging } from "../../../methods/quorum/answer/hedging.ts";
import { type Findings, hasRequirements } from "../../../methods/quorum/findings.ts";
import { prepareQuorum, type QuorumDetails } from "../../../methods/quorum/method.ts";
import { QUORUM_FIELDS } from "../../../methods/quorum/spec.ts";
import type { LoadSource } from "../../../run/execute-trial.ts";
import type { Spec } from "../../../spec/fields.ts";
import { Exit } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { saveCommand } from "../../flags/save-command.ts";
import { readSpec } from "../../flags/spec-flags.ts";
import { printSchema } from "../../schema-flag.ts";
import { reportClaims } from "../../terminal/claims-text.ts";
import type { TableOptions } from "../../terminal/column-omissions.ts";
import { formatLevels } from "../../terminal/level-table.ts";
import { runMeasuringCommand } from "../../terminal/measuring.ts";
import {
  type FinishedCommand,
  type NextStep,
  suggestReportStep,
  suggestVariant,
} from "../../terminal/next-step.ts";
import { getOutputWidth, printLines } from "../../terminal/print-lines.ts";
import { checkModeFlags, defineQuorumFlags, type QuorumFlags } from "./flags.ts";
import { formatAnswers, formatCentres, formatConditions, formatSizings } from "./output.ts";
import { formatOverview } from "./overview.ts";
import { printPrediction } from "./predict.ts";

const EXIT_BY_STATUS = { met: Exit.ok, unmet: Exit.bad, undecided: Exit.inconclusive };

export function createQuorumCommand(context: CliContext, done: (exit: Exit) => void): Command {
  return defineQuorumFlags().action(async (flags: QuorumFlags, command: Command) => {
    const { calibrate, predict, schema } = flags;
    if (predict) checkModeFlags(command, "predict");
    if (calibrate) {
      checkModeFlags(command, "calibrate");
      if (schema) return printSchema(context, "quorum --calibrate");
      // Imports gRPC only now, because virtual time does not need it.
      const { runCalibration } = await import("./calibrate.ts");
      return done(await runCalibration(context, flags));
    }
    if (schema) return printSchema(context, predict ? "quorum --predict" : "quorum");
    const spec = readSpec(command, QUORUM_FIELDS.all);
    if (!predict) return done(await measure(context, command, spec, flags));
    printPrediction(context, spec, flags);
    await saveCommand(context, command);
  });
}

function measure(
  context: CliContext,
  command: Command,
  spec: Spec,
  { out, json, tls, save, samples, verbose }: QuorumFlags,
): Promise<Exit> {
  const layout = { width: getOutputWidth(context), isVerbose: verbose === true };
  const outputFlags = { out, json, save, samples };
  return runMeasuringCommand(context, command, {
    out,
    prepare: async (session) => {
      const source = tls === undefined ? undefined : await readTlsSource(tls);
      return prepareQuorum(spec, { outputFlags, source }, session);
    },
    print: ({ result, redact, details: { document, answers, sizings } }) => {
      if (json) context.out(`${JSON.stringify(redact(document))}\n`);
      else
        printLines(context, formatOutcome(result, { answers, sizings }, context.program, layout));
      const exit = reportClaims(context, result, json);
      if (answers.some(({ failedCheck }) => failedCheck !== undefined)) return Exit.bad;
      const codes =
        sizings?.map(({ document }) => EXIT_BY_STATUS[document.status]) ??
        answers.map(chooseExitCode);
      return exit === Exit.ok ? (Math.max(Exit.ok, ...codes) as Exit) : exit;
    },
    allowsErrors: ({ answers }) => answers.every(({ question }) => hasRequirements(question)),
    suggest: suggestAfterQuorum,
  });
}

function formatOutcome(
  result: Result,
  { answers, sizings }: Omit<QuorumDetails, "document">,
  program: string,
  layout: TableOptions,
): TextLine[] {
  const levels = formatLevels(result, layout.width, {
    hasTables: answers.some(isInGrid),
    hasAnswer: !result.partial && answers.every(({ answer }) => answer === undefined),
  });
  // Without requirements, an answer says only why nothing can be recommended.
  const unsaid = layout.isVerbose ? [] : answers.filter(isInGrid);
  const refusals = formatAnswerLines(
    [...new Set(unsaid.flatMap(({ answer }) => answer?.text ?? []))],
    layout.width,
  );
  const closing = sizings
    ? formatSizings(sizings, answers, program, layout)
    : [...refusals, ...describeHedging(answers), ...formatOverview(answers)];
  const gap = levels.length > 0 && answers.length === 1 && !isInGrid(answers[0]!) ? [""] : [];
  const single = sizings ? [] : answers.filter((findings) => !unsaid.includes(findings));
  const centres = sizings ? [] : formatCentres(unsaid, layout);
  return [
    ...formatConditions(answers, layout),
    ...formatAnswers(single, layout),
    ...gap,
    ...levels,
    ...centres,
    ...closing,
  ];
}

/** Whether a grid replaces the table of the settings, which shows what a requirement needs. */
function isInGrid({ question, survey, partial }: Findings): boolean {
  const isAsked = question.levels?.isTied === true && !hasRequirements(question);
  const hasRivals = question.factors.engine !== undefined;
  return (isAsked || hasRivals) && survey.settings > 1 && !partial;
}

/** Imports gRPC only now, because virtual time does not need it. Rejects with UsageError. */
async function readTlsSource(tls: string): Promise<LoadSource> {
  const { readClientCredentials } = await import("../../../targets/credentials.ts");
  return { credentials: readClientCredentials({ tls }), tls };
}

function suggestAfterQuorum(
  finished: FinishedCommand,
  { answers }: QuorumDetails,
): NextStep | Promise<NextStep> {
  if (answers.some((each) => each.isWithheld || each.failedCheck || hasRequirements(each.question)))
    return suggestReportStep(finished);
  return suggestVariant(finished, "find the fastest setting without stale reads", {
    staleness: ["0"],
  });
}

/**
 * Returns the exit code for whether some quorum meets the user's requirements; ok if there are no
 * requirements. `question` is one combination of the listed flag values. If no quorum qualifies,
 * `nearest` is the quorum that comes closest.
 */
function chooseExitCode({ question, advice, isWithheld }: Findings): Exit {
  if (!hasRequirements(question) || advice?.best !== undefined) return Exit.ok;
  const { nearest } = advice ?? {};
  return isWithheld || (nearest !== undefined && isUndecided(nearest, question.requirements))
    ? Exit.inconclusive
    : Exit.bad;
}
