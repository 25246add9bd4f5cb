// The method of `quorum`: measures the cost and benefit of N, R and W.
//
//  1. The spec is expanded into questions, one for each combination of its values (questions.ts).
//  2. For each question, a survey measures every 1 <= R, W <= N, or pairs of consistency levels
//     (survey.ts). All runs of a question have the same seed.
//  3. Each question is answered as soon as its survey has ended.
//
// A survey chooses its next runs only from the rows measured so far. After an interruption it
// therefore plans the same runs again, and finds the finished ones in the journal.

import { loadEngine } from "../../../engines/registry.ts";
import type { QuorumDocument } from "../../../reports/model/quorum.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { listTraces } from "../../plan/user-code.ts";
import { hashInputs } from "../../plan/user-modules.ts";
import type { Benchmark, Session } from "../../run/benchmark.ts";
import { checkColdCacheSupport } from "../../run/cold.ts";
import type { LoadSource } from "../../run/execute-trial.ts";
import { checkResumableFolder } from "../../run/resume.ts";
import type { Scheduler } from "../../run/scheduler.ts";
import type { Spec } from "../../spec/fields.ts";
import { omitFileSizes } from "../../spec/workload-source.ts";
import { checkDataFolder } from "../../system/folders.ts";
import { UsageError } from "../../system/usage.ts";
import { continuesWithoutCosts } from "./costs.ts";
import { createDocument } from "./document.ts";
import { collectFindings, type Findings, formatQuestionLabel } from "./findings.ts";
import { describePlan, type PlannedQuestion, planQuestion } from "./plan.ts";
import { parseQuestions, type Question } from "./questions.ts";
import { summarizeAnswers } from "./result.ts";
import { completeSpec, QUORUM_FIELDS } from "./spec.ts";
import { QuorumSurvey, surveyQuestion } from "./survey.ts";
import { measureSweep, type SweepOptions } from "./sweep.ts";

export interface QuorumOptions {
  /** The parent of the temporary folders for data. Default: `results`. */
  readonly dir?: string | undefined;
  /**
   * Flags that are not part of the spec, but that every release has recorded in a result's
   * `config`.
   */
  readonly outputFlags?: Readonly<Record<string, unknown>>;
  /** The credentials of `--tls`, for a running cluster. */
  readonly source?: LoadSource | undefined;
  /** Receives the answer to each question before the next one is measured. */
  readonly onAnswer?: ((findings: Findings) => void) | undefined;
}

export interface QuorumDetails {
  /** What `--json` prints. */
  readonly document: QuorumDocument;
  /** One entry for each question that was started; never empty. */
  readonly answers: readonly Findings[];
}

export async function prepareQuorum(
  spec: Spec,
  { dir, outputFlags, source, onAnswer }: QuorumOptions,
  session: Session,
): Promise<Benchmark<QuorumDetails>> {
  const isFormer = continuesWithoutCosts(spec, session);
  const values = completeSpec(isFormer ? { ...spec, costs: "none" } : spec);
  const questions = await parseQuestions(values);
  const sources = questions.map((question) => question.source);
  for (const line of new Set(sources.flatMap(({ warnings }) => warnings))) session.warn(line);
  if (Number(values.staleness) === 1) {
    session.warn(`--staleness ${values.staleness} means 100 % of the reads; write 1%, or 100%`);
  }
  const representativeRuns = questions.map(({ run }) => run);
  const { seed, target, cold } = representativeRuns[0]!;
  if (source !== undefined && target !== "remote") {
    throw new UsageError(
      `--tls is for a running cluster, but the target is ${target}; add --target HOST:PORT`,
    );
  }
  await session.allowMemoryLimits(representativeRuns);
  if (target !== "sim") for (const { engine } of representativeRuns) await loadEngine(engine);
  if (!session.isDryRun) checkResumableFolder(session.out);
  // A simulation has no data on disk.
  const dataParent = target === "sim" ? process.cwd() : checkDataFolder(session, "--dir", dir);
  if (cold) checkColdCacheSupport(dataParent);
  const sweepOptions = { dataParent, source };
  const planned = await Promise.all(questions.map(planQuestion));
  const recorded = recordSpec(spec, questions, isFormer);
  return {
    dataParent,
    spec: recorded,
    engines: representativeRuns,
    withCode: values.withCode,
    plan: {
      runs: planned.flatMap(({ runs }) => runs).map((run, index) => ({ ...run, index })),
      // The reasons why consistency levels were skipped.
      leftOut: [...new Set(planned.flatMap(({ leftOut }) => leftOut))],
    },
    journal: { spec: { ...recorded, ...identifyTraces(representativeRuns) } },
    describe: (scheduler) => describePlan(planned, scheduler),
    async measure(scheduler) {
      const answers: Findings[] = [];
      let failure: unknown;
      for (const plannedQuestion of planned) {
        if (planned.length > 1)
          session.warn(`measuring ${formatQuestionLabel(plannedQuestion.question)}`);
        const findings = await answerQuestion(plannedQuestion, scheduler, session, sweepOptions);
        answers.push(findings);
        onAnswer?.(findings);
        failure = findings.survey.failure;
        if (session.signal.aborted || failure !== undefined) break;
      }
      const summary = summarizeAnswers(values, answers);
      return {
        ...summary,
        config: { ...summary.config, ...outputFlags },
        kind: "quorum",
        seed,
        skipped: [],
        partial: answers.length < planned.length || answers.some(({ partial }) => partial),
        failure,
        details: { document: createDocument(answers), answers },
      };
    },
  };
}

function recordSpec(spec: Spec, questions: readonly Question[], isFormer: boolean) {
  const { target } = questions[0]!.run;
  return QUORUM_FIELDS.record(spec, {
    targets: [target],
    derived: {
      ...omitFileSizes(questions.map(({ source }) => source)),
      // Only simulated runs have a latency model.
      ...(target !== "sim" && { latency: undefined }),
      ...(spec.rate && { clients: undefined, operations: undefined, records: undefined }),
    },
    // A journal resumes only with the spec that it has recorded.
    replaced: isFormer ? { costs: undefined } : {},
  });
}

/** A resumed run must not mix the rows of two recordings that had the same file name. */
function identifyTraces(runs: readonly PlannedRun[]) {
  const traces = hashInputs(runs).filter(({ path }) => listTraces(runs).includes(path));
  return traces.length === 0 ? {} : { traces };
}

async function answerQuestion(
  { question, leftOut }: PlannedQuestion,
  scheduler: Scheduler,
  session: Session,
  sweepOptions: SweepOptions,
): Promise<Findings> {
  for (const reason of leftOut) session.warn(`skipped: ${reason}`);
  const options = { ...sweepOptions, scope: formatQuestionLabel(question) };
  const sweep = (runs: readonly PlannedRun[]) => measureSweep(runs, scheduler, session, options);
  const survey = new QuorumSurvey({ ...question, sweep, signal: session.signal });
  await surveyQuestion(survey, question);
  return collectFindings(question, survey, leftOut);
}
