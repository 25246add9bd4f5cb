// Implements `choose`, which recommends an engine, or an engine's settings, for the user's traffic.
// Each combination of listed values is one "question", and gets its own answer. The command cannot
// be resumed, since each sample depends on the state that earlier trials left in the stores.

import { isUnbuiltDriver } from "../../../engines/registry.ts";
import { REOPEN } from "../../../reports/analysis/metrics/metrics.ts";
import type { ChooseDocument } from "../../../reports/model/commands/choose.ts";
import { createNote } from "../../../reports/model/row/row-notes.ts";
import { describeScaleDown } from "../../../reports/text/choice/growth.ts";
import { loadDatabases } from "../../addon-stores.ts";
import type { PlannedRun } from "../../plan/planned-run.ts";
import type { Benchmark, Measurement, PlanDescription, Session } from "../../run/benchmark.ts";
import { checkRealRun } from "../../run/dry-run.ts";
import { createRunExecutor } from "../../run/executor.ts";
import { findSeedRule } from "../../run/journal/resume.ts";
import { checkMemoryLimits } from "../../run/memory-limits.ts";
import type { Scheduler } from "../../run/scheduler.ts";
import { checkColdCacheSupport } from "../../run/stores/cold.ts";
import { openKeptStores, resolveDataFolder } from "../../run/stores/kept-folder.ts";
import type { KeptStores } from "../../run/stores/kept-stores.ts";
import type { Deadline } from "../../run/time/deadline.ts";
import { warnIfTooFewCores } from "../../spec/engine-list.ts";
import type { Spec } from "../../spec/fields.ts";
import { checkReportFolder } from "../../system/folders.ts";
import { UsageError } from "../../system/usage.ts";
import {
  type AnsweredQuestion,
  createDocument,
  describeResult,
  formatQuestionName,
  type PreparedQuestion,
  type SavedFiles,
} from "./answers.ts";
import { addGrowth, answerByComparing, checkMemoryBounds } from "./compare.ts";
import { listProtocols, planFirstRound, type TrialSettings } from "./questions/experiment.ts";
import { findInstalled, type InstalledEngines } from "./questions/installed.ts";
import { assignKeptStores } from "./questions/kept-engines.ts";
import { checkDisk, scaleToFitDisk } from "./questions/limits.ts";
import {
  deriveDefaults,
  describeConfig,
  formatTitle,
  listQuestions,
  type Question,
} from "./questions/questions.ts";
import { CHOOSE_FIELDS, type ChooseSpec, withDefaultEngines } from "./questions/spec.ts";
import { fitToWorkloadFile } from "./questions/workload-file.ts";
import { isLocal } from "./race/trials.ts";
import { Timetable } from "./time/timetable.ts";
import { chooseRaceShape, computeLowerBoundMs, countOpenStores } from "./time/timing.ts";
import { answerByTuning, findProfiles } from "./try.ts";
import { describeSkippedProfiles } from "./tuning/skipped-profiles.ts";

export interface ChooseOptions {
  /** The parent of the temporary folders for data. Default: `results`. */
  readonly dir?: string | undefined;
  /** The folder in which loaded stores are kept for later benchmarks. */
  readonly keep?: string | undefined;
  /** The command that invokes ringbench, for use in advice. Default: `npx ringbench`. */
  readonly program?: string;
  /** Called when the spec is known to be valid, before it is checked against this machine. */
  readonly onValid?: () => Promise<void>;
  /** Whether only the answers are shown, which do not need the smaller store. Default: false. */
  readonly omitsGrowth?: boolean;
  /** Optionally saves the recommended settings. Default: no files. */
  readonly saveSettings?: (answered: AnsweredQuestion) => Promise<SavedFiles | undefined>;
  /** Called after `onAnswer`, once the smaller store has been measured too. */
  readonly onGrowth?: (answered: AnsweredQuestion) => void;
  /** Called with each answer as soon as it is measured. */
  readonly onAnswer?: ((answered: AnsweredQuestion) => void) | undefined;
}

export interface ChooseDetails {
  /** The output of `--json`; undefined if there is no answer. */
  readonly document: ChooseDocument | undefined;
  readonly answers: readonly AnsweredQuestion[];
  /** False if a question had no usable engine, or if the benchmark ended early. */
  readonly isAllAnswered: boolean;
}

/** The state shared by all questions of a benchmark. */
interface SharedState {
  readonly spec: ChooseSpec;
  readonly options: ChooseOptions;
  readonly session: Session;
  readonly stores: KeptStores | undefined;
  readonly timetable: Timetable;
}

export async function prepareChoose(
  input: Spec,
  options: ChooseOptions,
  session: Session,
): Promise<Benchmark<ChooseDetails>> {
  const given = withDefaultEngines(input);
  const spec = CHOOSE_FIELDS.withDefaults<ChooseSpec>(given);
  let timetable = new Timetable(session, spec.deadline);
  const dataParent = resolveDataFolder(session, options);
  const questions = await readQuestions(given, dataParent, session.signal);
  const { bounds, run } = questions[0]!;
  checkReportFolder(session.out);
  const notes = questions.flatMap((question) => [...question.notes, ...question.ambiguities]);
  for (const note of new Set(notes)) session.warn(note);
  await options.onValid?.();
  if (run.cold) checkColdCacheSupport(dataParent);
  await session.allowMemoryLimits(bounds);
  if (await session.provideEngines(questions[0]!.engines.map(({ engine }) => engine))) {
    // The deadline is for measuring, so it starts again.
    timetable = new Timetable(session, spec.deadline);
  }
  const stores = await openKeptStores(session, options.keep);
  const shared = { spec, options, session, stores, timetable };
  const { prepared, skipped } = await prepareQuestions(questions, shared);
  warnIfTooFewCores(
    session,
    prepared.map((question) => question.run.load.cores ?? 1),
  );
  const engines = prepared.flatMap(listLocalEngines);
  const settings = prepared.map((each) => toTrialSettings(each, session));
  const rounds = await Promise.all(settings.map(planFirstRound));
  if (session.isDryRun) await warnOfMemoryLimits(rounds.flat(), session, dataParent);
  return {
    dataParent,
    // `checkDisk` has checked each question, with the room for compactions that long runs need.
    diskUse: false,
    spec: CHOOSE_FIELDS.record(given, {
      targets: engines.length > 0 ? ["engine"] : [],
      derived: { ...deriveDefaults(spec), ...deriveScale(prepared) },
    }),
    engines,
    withCode: spec.withCode,
    plan: {
      runs: rounds.flat(),
      leftOut: skipped.map(({ engine, reason }) => `${engine}: ${reason}`),
    },
    describe: async () => describePlan(prepared, timetable),
    async measure(scheduler) {
      const { answers, ...problems } = await answerAll(prepared, shared, scheduler);
      const isAllAnswered = answers.length === questions.length;
      const document = answers.length === 0 ? undefined : createDocument(answers);
      const first = questions[0]!;
      const metadata =
        answers.length === 0
          ? { title: formatTitle(first), config: describeConfig(first), skipped, rows: [] }
          : describeResult(answers);
      return {
        ...metadata,
        kind: "engines",
        seed: run.seed,
        protocols: listProtocols(settings),
        partial: session.signal.aborted || problems.failure !== undefined || answers.length === 0,
        ...problems,
        details: { document, answers, isAllAnswered },
      };
    },
  };
}

function listLocalEngines({ engines, workload, run: { cacheBytes } }: PreparedQuestion) {
  return engines.filter(isLocal).map(({ engine, settings: engineSettings }) => {
    return { engine, engineSettings, cacheBytes, workload };
  });
}

/** A real run checks the limits of each question only when it measures that question. */
function warnOfMemoryLimits(runs: readonly PlannedRun[], session: Session, dataParent: string) {
  const execute = createRunExecutor(session, { dataParent });
  return checkRealRun(session, () => checkMemoryLimits(runs, execute));
}

async function readQuestions(given: Spec, dataParent: string, signal: AbortSignal) {
  const questions: Question[] = [];
  for (const question of listQuestions(given, dataParent)) {
    questions.push(await fitToWorkloadFile(question, signal));
  }
  return questions;
}

/** Finds the engines and servers of each question, and drops the questions that have none. */
async function prepareQuestions(questions: readonly Question[], shared: SharedState) {
  const { session } = shared;
  const { dataParent, bounds } = questions[0]!;
  const hasServers = questions.some(({ servers }) => servers.length > 0);
  const databases = hasServers ? await loadDatabases() : undefined;
  const findServers = databases?.openServers(session, dataParent, bounds[0]?.memoryBytes);
  const prepared: PreparedQuestion[] = [];
  const allSkipped = new Map<string, InstalledEngines["skipped"][number]>();
  for (const question of questions) {
    const local = await findInstalled(session, question.engines, {
      ...question,
      workloads: [question.workload],
    });
    const served = (await findServers?.(question)) ?? { found: [], skipped: [], unreached: [] };
    // A dry run lists the drivers without building them, and the servers without connecting.
    const unbuilt = question.engines.filter(({ engine }) => isUnbuiltDriver(engine));
    const unreached = session.isDryRun
      ? [...unbuilt.map(({ name }) => name), ...served.unreached]
      : [];
    const engines = [...local.found, ...served.found];
    const skipped = [...local.skipped, ...served.skipped];
    for (const each of skipped) allSkipped.set(each.engine, each);
    if (engines.length + unreached.length === 0) continue;
    const isHidden = shared.options.omitsGrowth && question.scale === undefined;
    const hasGrowth = question.hasGrowth ?? (isHidden ? false : undefined);
    prepared.push(await fitToDisk({ ...question, engines, skipped, unreached, hasGrowth }, shared));
  }
  // The estimate depends on which engines are already loaded, so the first question acquires its
  // stores now. Later questions may reuse the same stores, and acquire them only when measured.
  if (prepared[0] !== undefined) prepared[0] = await acquireStores(prepared[0], shared);
  return { prepared: shared.timetable.fit(prepared), skipped: [...allSkipped.values()] };
}

/** Adds the profiles for `--try`, and scales down or rejects data that does not fit on the disk. */
async function fitToDisk(
  question: PreparedQuestion,
  { spec, options, session }: SharedState,
): Promise<PreparedQuestion> {
  if (spec.try) {
    if (question.skipped.some(({ engine }) => question.unreached?.includes(engine))) {
      session.warn("a driver lists its profiles once it is built, so this plan has no tuning");
      return question;
    }
    const tuned = { ...question, ...(await findProfiles(question, spec)) };
    checkDisk(tuned, countOpenStores(tuned), true);
    return tuned;
  }
  // Kept stores are never scaled: their size must not depend on free space that they consume.
  if (options.keep !== undefined) return question;
  const { length } = question.engines.filter(isLocal);
  const fitted = scaleToFitDisk(question, length);
  checkDisk(fitted, length);
  return fitted;
}

/** Assigns kept stores to the engines. `--try` does this itself, for each profile. */
async function acquireStores(
  question: PreparedQuestion,
  { spec, session, stores }: SharedState,
): Promise<PreparedQuestion> {
  if (stores === undefined || spec.try) return question;
  const engines = await assignKeptStores(session, stores, question);
  // A kept store has `changes` only once it has been loaded.
  const empty = engines.filter((each) => isLocal(each) && each.kept?.changes === undefined);
  checkDisk(question, empty.length);
  return { ...question, engines };
}

/**
 * Records the size that the data was scaled to on this disk, so that a rerun uses the same size.
 */
function deriveScale(questions: readonly PreparedQuestion[]) {
  const sizes = questions.flatMap(({ scale }) => scale?.measured.dataBytes ?? []);
  return sizes.length === 0 ? {} : { "scale-to": String(Math.min(...sizes)) };
}

function toTrialSettings(question: PreparedQuestion, session: Session): TrialSettings {
  const { run, engines, workload, bounds, validator } = question;
  const seeds = findSeedRule(session, "consecutive");
  const shape = chooseRaceShape(question);
  return {
    ...run,
    engines,
    workloads: [workload],
    shape,
    memoryBytes: bounds[0]?.memoryBytes,
    seeds,
    validator,
  };
}

function describePlan(
  questions: readonly PreparedQuestion[],
  timetable: Timetable,
): PlanDescription {
  if (questions.length === 0)
    return { estimatedMs: 0, summary: ["no engines are available to measure"], details: [] };
  return { ...timetable.describe(questions), details: questions.flatMap(describeQuestion) };
}

function describeQuestion(question: PreparedQuestion): string[] {
  const { engines, unreached = [], profiles, scale } = question;
  const name = formatQuestionName(question);
  const lines = [
    `${name && `${name}: `}${formatTitle(question)}`,
    `  engines: ${[...engines.map((engine) => engine.name), ...unreached].join(", ")}`,
    ...[...Map.groupBy(profiles ?? [], ({ owner }) => owner)].map(([owner, own]) => {
      const title = engines.length === 1 ? "profiles" : `profiles of ${owner}`;
      return `  ${title}: ${own.map((profile) => profile.name).join(", ")}`;
    }),
    ...describeSkippedProfiles(question.skippedProfiles).map((line) => `  ${line}`),
    ...(scale ? [`  ${describeScaleDown(scale)}`] : []),
  ];
  return lines.map((line) => line.replaceAll("\u202f", " "));
}

async function answerAll(
  questions: readonly PreparedQuestion[],
  shared: SharedState,
  scheduler: Scheduler,
): Promise<
  { readonly answers: readonly AnsweredQuestion[] } & Pick<
    Measurement<unknown>,
    "failure" | "warnings" | "typedNotes"
  >
> {
  const { session, timetable } = shared;
  const answers: AnsweredQuestion[] = [];
  const unanswered: string[] = [];
  try {
    for (const [i, question] of questions.entries()) {
      if (questions.length > 1) session.warn(`measuring ${formatQuestionName(question)}`);
      const ready = i === 0 ? question : await acquireStores(question, shared);
      const deadline = timetable.startQuestion(questions.slice(i));
      const answered = await answerOne(ready, shared, scheduler, deadline);
      if (answered !== undefined) answers.push(answered);
      if (session.signal.aborted) break;
      if (answered === undefined) unanswered.push(formatQuestionName(question));
    }
  } catch (failure) {
    if (answers.length === 0 || failure instanceof UsageError) throw failure;
    return { answers, failure };
  }
  if (unanswered.length === 0) return { answers };
  const warning = timetable.describeUnanswered(unanswered);
  // The warnings of a result are shown with its answers, so without any this one would be lost.
  if (answers.length === 0) session.warn(warning);
  return { answers, warnings: [warning], typedNotes: [createNote("partial", warning)] };
}

/** Resolves to undefined if an interrupt or the deadline came before an answer was possible. */
async function answerOne(
  question: PreparedQuestion,
  shared: SharedState,
  scheduler: Scheduler,
  deadline: Deadline | undefined,
): Promise<AnsweredQuestion | undefined> {
  const { spec, session, stores, timetable } = shared;
  const { program = "npx ringbench" } = shared.options;
  const { engines, scale } = question;
  const timesEveryReopen = question.requirements.some(({ metric }) => metric === REOPEN);
  const host = { session, scheduler, deadline, timesEveryReopen };
  const options = { ...toTrialSettings(question, session), ...host };
  try {
    if (deadline !== undefined && deadline.remainingMs < computeLowerBoundMs(question)) {
      return undefined;
    }
    if (scale !== undefined) session.warn(describeScaleDown(scale).replaceAll("\u202f", " "));
    await checkMemoryBounds(question, spec, options);
    const compared = spec.try ? undefined : await answerByComparing(question, options);
    const answered = spec.try ? await answerByTuning(question, options, stores) : compared;
    if (answered === undefined) return undefined;
    const saved = await shared.options.saveSettings?.(answered);
    const complete = (each: AnsweredQuestion): AnsweredQuestion => {
      const note = timetable.describeCuts(each.cuts);
      return { ...each, saved, choice: { ...each.choice, ...(note && { deadline: note }) } };
    };
    shared.options.onAnswer?.(complete(answered));
    const grown = complete(compared ? await addGrowth(compared, options) : answered);
    if (grown.choice.growth !== undefined) shared.options.onGrowth?.(grown);
    return grown;
  } finally {
    for (const { kept } of engines) if (kept !== undefined) stores?.release(kept);
    if (engines.some(({ server }) => server !== undefined)) {
      await (await loadDatabases()).clearServers({ warn: session.warn, program }, engines);
    }
  }
}
