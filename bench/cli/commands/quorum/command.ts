// `ringbench quorum`: measures the cost and benefit of N, R and W, or predicts them from a model
// (quorum-predict.ts).
//
//  1. There is a run for each 1 <= R, W <= N, or for pairs of levels (quorum-survey.ts). All have
//     the same seed, and differ in nothing else.
//  2. The runs are executed (measure-quorums.ts).
//  3. The output (quorum-output.ts) has the answer, the rows, and the report, which begins with the
//     same answer.

import type { Command } from "commander";
import { z } from "zod";
import { loadEngine } from "../../../../engines/registry.ts";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import { predictionSchema, quorumSchema } from "../../../../reports/model/quorum.ts";
import { captureEnvironment } from "../../../doctor/environment.ts";
import { makeResult } from "../../../measure/result.ts";
import { isUndecided } from "../../../methods/quorum/advice.ts";
import { SIMULATED } from "../../../plan/fit.ts";
import { saveReport } from "../../../run/save-report.ts";
import { checkReportFolder } from "../../../system/folders.ts";
import { Exit, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { repeatable } from "../../flags/repeatable.ts";
import { saveCommand } from "../../flags/save-command.ts";
import { allowLimits } from "../../memory-limits.ts";
import { sayClaims } from "../../terminal/claims-text.ts";
import { exitOf } from "../../terminal/conclude.ts";
import { Interrupt } from "../../terminal/interrupt.ts";
import {
  checkUnused,
  everyCount,
  type Question,
  type QuorumFlags,
  questionsOf,
  quorumCommand,
  type SweepFlags,
  seedOf,
} from "./flags.ts";
import {
  type Answered,
  answeredOf,
  answersText,
  answerText,
  documentOf,
  hasWishes,
  nameOf,
  reportOf,
} from "./output.ts";
import { prediction } from "./predict.ts";
import { QuorumSurvey, surveyDurableLevels, surveyLevels, usualPairs } from "./survey.ts";

export function quorumVerb(context: CliContext, done: (exit: Exit) => void): Command {
  return quorumCommand().action(async (flags: QuorumFlags, command: Command) => {
    const isPredicted = flags.predict === true;
    const given = command.options.filter((option) => {
      return command.getOptionValueSource(option.attributeName()) === "cli";
    });
    checkUnused(
      flags,
      given.map((option) => option.name()),
    );
    if (flags.schema === true) {
      const schema = z.toJSONSchema(isPredicted ? predictionSchema : quorumSchema, {
        io: "input",
      });
      const title = `What ringbench quorum${isPredicted ? " --predict predicts" : " measures"}`;
      context.out(`${JSON.stringify({ title, ...schema }, null, 2)}\n`);
      return;
    }
    if (!isPredicted) return done(await sweep(context, flags, command));
    context.out(prediction(context, { ...flags, seed: seedOf(flags) }));
    await saveCommand(context, command);
  });
}

async function sweep(context: CliContext, flags: SweepFlags, command: Command): Promise<Exit> {
  const questions = questionsOf(flags);
  const ended = await allowLimits(questions.map(({ run }) => run));
  if (ended !== undefined) return ended;
  await checkEngine(flags);
  checkReportFolder(flags.out);
  await saveCommand(context, command);
  const startedAtMs = wallClockMs();
  const environment = captureEnvironment(process.cwd());
  const interrupt = new Interrupt(context);
  const { signal } = interrupt;
  const answers: Answered[] = [];
  let failure: unknown;
  for (const question of questions) {
    if (questions.length > 1) context.warn(`measuring ${nameOf(question)}`);
    const survey = new QuorumSurvey({ context, signal, ...question });
    const leftOut = await measure(context, survey, question);
    const answered = answeredOf(question, survey, leftOut);
    answers.push(answered);
    if (flags.json !== true) context.out(answerText(answered));
    failure = survey.failure;
    if (signal.aborted || failure !== undefined) break;
  }
  interrupt.close();
  context.out(flags.json === true ? documentOf(answers) : answersText(answers));
  const { seed, target } = questions[0]!.run;
  const partial = answers.length < questions.length || answers.some((each) => each.partial);
  const report = reportOf(flags, answers);
  const result = makeResult({
    ...{ kind: "quorum", startedAtMs, seed, environment, skipped: [], partial, ...report },
    ...(await repeatable(context, command, {
      ...{ rows: report.rows, runs: questions.map(({ run }) => run) },
      // Only virtual time has latencies that one can ask for.
      own: target === "sim" ? {} : { latency: undefined },
    })),
  });
  sayClaims(context, result, flags.json);
  if (flags.out !== undefined && result.rows.length > 0) {
    context.warn(`report: ${await saveReport(flags.out, result)}`);
  }
  const exit = exitOf(context, result, failure, signal.aborted);
  return exit === Exit.ok ? (Math.max(...answers.map(exitOfAnswer)) as Exit) : exit;
}

/** Rejects with UsageError for an engine that the target cannot run. */
async function checkEngine({ engine, target }: SweepFlags): Promise<void> {
  await loadEngine(engine);
  if (target !== "sim" || SIMULATED.includes(engine)) return;
  const which = SIMULATED.join(", ");
  throw new UsageError(
    `--engine ${engine} cannot run in virtual time: give ${which}, or --target process`,
  );
}

/** Whether a setting meets the wishes, if there are any. */
function exitOfAnswer({ question, advice }: Answered): Exit {
  if (!hasWishes(question) || advice?.best !== undefined) return Exit.ok;
  const { nearest } = advice ?? {};
  return nearest !== undefined && isUndecided(nearest, question.wishes)
    ? Exit.cannotTell
    : Exit.bad;
}

/** Resolves to the reasons why some levels were left out. */
async function measure(
  context: CliContext,
  survey: QuorumSurvey,
  { flags, cluster: { replicas }, levels, wishes }: Question,
): Promise<string[]> {
  if (levels === undefined) {
    await survey.measure(everyCount(Number(flags.n)));
    return [];
  }
  if (wishes.staleness !== undefined) {
    await surveyLevels(survey, replicas, wishes, levels);
    await surveyDurableLevels(survey, replicas, wishes, levels);
    return [];
  }
  const { quorums, leftOut } = usualPairs(replicas, levels);
  for (const reason of leftOut) context.warn(`left out: ${reason}`);
  await survey.measure(quorums);
  await surveyDurableLevels(survey, replicas, wishes, levels);
  return [...leftOut];
}
