// The method of `quorum`: measures the cost and benefit of N, R and W.
//
//  1. The spec is expanded into questions, one for each combination of its values (questions.ts).
//  2. For each question, a survey measures every 1 <= R, W <= N, or pairs of consistency levels
//     (search.ts). All runs of a question have the same seed. Real nodes measure all of them on one
//     cluster (run/rounds/).
//  3. Each question is answered as soon as its survey has ended. An engine that fails a check loses
//     all its recommendations, including earlier ones.
//  4. Questions that differ only in the engine, the conflict policy and the nodes get one common
//     answer (sizing.ts).
//
// A survey chooses its next runs only from the rows measured so far. After an interruption it
// therefore plans the same runs again, and finds the finished ones in the journal.

import os from "node:os";
import { isUnbuiltDriver, loadEngine } from "../../../engines/registry.ts";
import type { QuorumDocument } from "../../../reports/model/commands/quorum.ts";
import { redactPasswords } from "../../../reports/redaction/commands.ts";
import type { Databases } from "../../addon-stores.ts";
import { loadDatabases } from "../../addon-stores.ts";
import { findDurabilityProblem } from "../../plan/engine-limits.ts";
import { formatFactors } from "../../plan/format-plan.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import { canShareCluster } from "../../plan/rounds.ts";
import { SettingsValidator } from "../../plan/settings-validator.ts";
import { listTraces } from "../../plan/user-code.ts";
import { hashInputs } from "../../plan/user-modules.ts";
import type { Benchmark, Session } from "../../run/benchmark.ts";
import { checkRealRun } from "../../run/dry-run.ts";
import type { LoadSource } from "../../run/execute-trial.ts";
import { checkResumableFolder } from "../../run/journal/resume.ts";
import type { Scheduler } from "../../run/scheduler.ts";
import { checkColdCacheSupport } from "../../run/stores/cold.ts";
import { withEngineGroups } from "../../spec/engine-groups.ts";
import type { Spec } from "../../spec/fields.ts";
import { isCassandraAddress } from "../../spec/store-addresses.ts";
import { explainBareOnes, findTrafficFlag } from "../../spec/traffic-fields.ts";
import { omitFileSizes } from "../../spec/workload-source.ts";
import { checkDataFolder } from "../../system/folders.ts";
import { UsageError } from "../../system/usage.ts";
import { isAttached, isDatabase, isSimulated, startsNodeProcesses } from "../../targets.ts";
import { describeSharedCores } from "./answer/confirm.ts";
import { createDocument } from "./answer/document.ts";
import { summarizeAnswers } from "./answer/result.ts";
import { decideSizing, limitToThisMachine, needsSizing, type Sizing } from "./answer/sizing.ts";
import { reportMachineSpeed, withFormerDefaults } from "./costs.ts";
import { collectFindings, type Findings, rejectFailedEngine } from "./findings.ts";
import { describePlan, type PlannedQuestion, planQuestion } from "./plan.ts";
import { countNodes, getSharedFactors, parseQuestions, type Question } from "./questions.ts";
import { isShortened } from "./rate.ts";
import { surveyQuestion } from "./search/search.ts";
import { QuorumSurvey } from "./search/survey.ts";
import { completeSpec, QUORUM_FIELDS, type QuorumValues } from "./spec.ts";
import { runWithSharedSweeps, type Sweep, type SweepOptions, type SweepOutcome } from "./sweep.ts";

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
  /** Replaces the connection to a server, in tests. */
  readonly inspectCassandra?: Databases["inspectCassandra"];
}

export interface QuorumDetails {
  /** What `--json` prints. */
  readonly document: QuorumDocument;
  /** One entry for each question that was started; never empty. */
  readonly answers: readonly Findings[];
  /** The complete answers across engines and nodes; undefined if the spec asks for none. */
  readonly sizings: readonly Sizing[] | undefined;
}

export async function prepareQuorum(
  spec: Spec,
  { dir, outputFlags, source, inspectCassandra }: QuorumOptions,
  session: Session,
): Promise<Benchmark<QuorumDetails>> {
  spec = withFormerDefaults(withEngineGroups(spec, "engine"), session);
  const given = completeSpec(spec);
  const databases = isCassandraAddress(given.target) ? await loadDatabases() : undefined;
  const inspect = databases && (inspectCassandra ?? databases.inspectCassandra);
  const cassandra = await inspect?.(given.target, session.isDryRun);
  const fields = cassandra && databases!.describeCassandra(cassandra);
  const values = fields
    ? { ...given, ...fields, ...spec, target: redactPasswords(given.target) }
    : given;
  const redirect = cassandra && ((run: PlannedRun) => databases!.planOnCassandra(run, cassandra));
  const questions = await parseQuestions(values, redirect);
  const representativeRuns = questions.map(({ run }) => run);
  const { seed, target, cold } = representativeRuns[0]!;
  if (source !== undefined && !isAttached(target)) {
    throw new UsageError(
      `--tls is for a running cluster, but the target is ${target}; add --target HOST:PORT`,
    );
  }
  await session.allowMemoryLimits(representativeRuns);
  await checkRealRun(session, () => checkResumableFolder(session.out));
  // A simulation has no data on disk.
  const dataParent = isSimulated(target) ? process.cwd() : checkDataFolder(session, undefined, dir);
  if (cold) checkColdCacheSupport(dataParent);
  if (!isSimulated(target) && !cassandra) await checkEngines(representativeRuns, session);
  await checkEngineSettings(representativeRuns, isSimulated(target) ? os.tmpdir() : dataParent);
  for (const line of listWarnings(values, questions)) session.warn(line);
  const planned = await Promise.all(questions.map(planQuestion));
  const recorded = recordSpec(spec, questions);
  // Rows of shared clusters must not join those of a journal that has a cluster for each setting.
  const sharing = representativeRuns.some(canShareCluster) && { sharesClusters: true };
  return {
    dataParent,
    spec: recorded,
    engines: representativeRuns,
    externalStores: cassandra ? [{ name: values.engine, version: cassandra.version }] : [],
    withCode: values.withCode,
    plan: {
      runs: planned.flatMap(({ sweep }) => sweep.runs).map((run, index) => ({ ...run, index })),
      // The reasons why consistency levels were skipped.
      leftOut: [...new Set(planned.flatMap(({ leftOut }) => leftOut))],
    },
    journal: { spec: { ...recorded, ...identifyTraces(representativeRuns), ...sharing } },
    describe: (scheduler) => describePlan(planned, scheduler),
    async measure(scheduler) {
      const isSized = needsSizing(questions);
      const options = { dataParent, source };
      const groups = await answerQuestions(planned, scheduler, session, options);
      const { config, ...summary } = summarizeGroups(values, groups, isSized);
      const { answers, sizings = [] } = summary.details;
      reportMachineSpeed(listCountedRuns(sizings), session);
      const partial = answers.length < planned.length || answers.some((each) => each.partial);
      return { ...summary, config: { ...config, ...outputFlags }, seed, partial };
    },
  };
}

async function checkEngines(runs: readonly PlannedRun[], session: Session): Promise<void> {
  await session.provideEngines(runs.map(({ engine }) => engine));
  for (const { engine, durability } of runs) {
    if (isUnbuiltDriver(engine)) continue;
    const problem = findDurabilityProblem(durability, (await loadEngine(engine)).supports, engine);
    if (problem !== undefined) throw new UsageError(`${problem}; change --durability`);
  }
}

/** Rejects with ENGINE_OPTION. */
async function checkEngineSettings(runs: readonly PlannedRun[], dataParent: string): Promise<void> {
  const validator = new SettingsValidator(dataParent);
  for (const run of runs.filter(({ engine }) => !isUnbuiltDriver(engine))) {
    const problem = await validator.openEngine(run);
    if (problem !== undefined) throw problem.error;
  }
}

function summarizeGroups(values: QuorumValues, groups: readonly Findings[][], isSized: boolean) {
  const answers = groups.flat().map(limitToThisMachine);
  const complete = groups.filter((group) => group.every(({ partial }) => !partial));
  const sizings = isSized ? complete.map(decideSizing) : undefined;
  const sizing = (sizings ?? []).map(({ document }) => document);
  return {
    ...summarizeAnswers(values, answers, sizings ?? []),
    kind: "quorum" as const,
    skipped: [],
    failure: findFailure(answers),
    details: { document: createDocument(answers, sizing), answers, sizings },
  };
}

function listCountedRuns(sizings: readonly Sizing[]): PlannedRun[] {
  const counted = sizings.flatMap(({ document, tied = [] }) => (document.nodes ? tied : []));
  return counted.map(({ question }) => question.run);
}

function recordSpec(spec: Spec, questions: readonly Question[]) {
  const { target } = questions[0]!.run;
  return QUORUM_FIELDS.record(spec, {
    targets: [target],
    derived: {
      ...omitFileSizes(questions.map(({ source }) => source)),
      ...(findTrafficFlag(spec) !== undefined && { workload: "mix" }),
      ...(spec.data && { records: undefined }),
      ...(isAttached(target) && { durability: undefined }),
      // Only simulated runs have a latency model.
      ...(!isSimulated(target) && { latency: undefined }),
      ...(isDatabase(target) && {
        engine: undefined,
        n: undefined,
        conflicts: undefined,
        repair: undefined,
      }),
      ...((spec.time || questions.some(({ run }) => isShortened(run))) && {
        operations: undefined,
      }),
      ...(spec.rate && { clients: undefined, operations: undefined, records: undefined }),
    },
  });
}

/** A resumed run must not mix the rows of two recordings that had the same file name. */
function identifyTraces(runs: readonly PlannedRun[]) {
  const traces = hashInputs(runs).filter(({ path }) => listTraces(runs).includes(path));
  return traces.length === 0 ? {} : { traces };
}

/** Returns the findings in groups that differ only in their engine, policy and nodes. */
async function answerQuestions(
  planned: readonly PlannedQuestion[],
  scheduler: Scheduler,
  session: Session,
  options: SweepOptions,
): Promise<Findings[][]> {
  for (const reason of new Set(planned.flatMap(({ leftOut }) => leftOut)))
    session.warn(`skipped: ${reason}`);
  const groups = Map.groupBy(planned, ({ question }) => formatFactors(getSharedFactors(question)));
  const answered: Findings[][] = [];
  const review = (findings: Findings) => rejectFailedEngine(findings, answered.flat());
  for (const [label, group] of groups) {
    if (groups.size > 1) session.warn(`measuring ${label}`);
    const tasks = group.map((each) => answerQuestion.bind(undefined, each, session.signal));
    const answers = await runWithSharedSweeps(tasks, scheduler, session, options);
    answered.push(answers);
    if (session.signal.aborted || findFailure(answers) !== undefined) break;
  }
  return answered.map((group) => group.map(review));
}

async function answerQuestion(
  { question, leftOut, sweep }: PlannedQuestion,
  signal: AbortSignal,
  measure: (sweep: Sweep) => Promise<SweepOutcome>,
): Promise<Findings> {
  // No level makes a policy keep all updates, so it is useless to search for one.
  const { lostUpdates, ...others } = question.requirements;
  const searched = lostUpdates === 0 ? { ...question, requirements: others } : question;
  const survey = new QuorumSurvey({
    ...searched,
    sweep: (runs) => measure({ ...sweep, runs }),
    signal,
  });
  const hasSkipped = await surveyQuestion(survey, searched);
  return collectFindings(question, survey, hasSkipped ? [] : leftOut);
}

function findFailure(answers: readonly Findings[]): unknown {
  return answers.find(({ survey }) => survey.failure !== undefined)?.survey.failure;
}

function listWarnings(values: QuorumValues, questions: readonly Question[]) {
  const { staleness, target } = values;
  const shared = describeSharedCores(Math.max(...questions.map(countNodes)));
  const hasSettings = questions.some(({ run }) => Object.keys(run.engineSettings).length > 0);
  return new Set([
    ...questions.flatMap(({ source }) => source.warnings),
    ...questions.flatMap((question) => explainBareOnes(question.values)),
    ...(questions.some(({ source }) => source.levels?.read ?? source.levels?.write) && !values.level
      ? ["the workload's file sets consistency levels; --level measures others"]
      : []),
    ...(isSimulated(target) && hasSettings
      ? ["simulated CPU times ignore an engine's settings; to compare them, use --target processes"]
      : []),
    ...(Number(staleness) === 1
      ? [`--staleness ${staleness} means 100 % of the reads; write 1%, or 100%`]
      : []),
    ...(startsNodeProcesses(target) && shared ? [`${shared}, so more nodes add no capacity`] : []),
  ]);
}
