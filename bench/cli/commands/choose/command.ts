// `ringbench choose`: names the engine for the reader's own traffic, with the proof.

import type { Command } from "commander";
import { wallClockMs } from "../../../../engines/storage/machine.ts";
import type { Choice, ChoiceRow, CurvePoint } from "../../../../reports/model/choice.ts";
import { scaleText } from "../../../../reports/text/choice-growth.ts";
import { isOpen } from "../../../../reports/text/choice-sentences.ts";
import { captureEnvironment } from "../../../doctor/environment.ts";
import { makeResult } from "../../../measure/result.ts";
import { choiceOf, isClear } from "../../../methods/choose/choice.ts";
import {
  GROWTH_DATA_BYTES_MIN,
  GROWTH_STARTS,
  listStartRows,
  measureGrowth,
  SMALLER_SHARE,
} from "../../../methods/choose/growth.ts";
import { keptEngines } from "../../../methods/choose/kept-engines.ts";
import {
  estimateLongestStartSeconds,
  leastMs,
  measure,
  measureCurve,
  measureHarness,
  STARTS_MIN,
  shapeOf,
  startMs,
} from "../../../methods/choose/measure.ts";
import {
  type ComparedEngine,
  type EngineRecord,
  resultRows,
  SideBySide,
  type SideBySideOptions,
  type StartShape,
} from "../../../methods/choose/trials.ts";
import { checkCanBeCold } from "../../../run/cold.ts";
import { withKeptStores } from "../../../run/kept-folder.ts";
import type { KeptStores } from "../../../run/kept-stores.ts";
import { checkLimit } from "../../../run/memory-limits.ts";
import { saveReport } from "../../../run/save-report.ts";
import { StartedServers } from "../../../run/started-servers.ts";
import { warnOfCores } from "../../../spec/engine-list.ts";
import { DataDir } from "../../../system/data-dir.ts";
import { checkReportFolder } from "../../../system/folders.ts";
import { readInput } from "../../../system/input-file.ts";
import { megabytes } from "../../../system/quantity.ts";
import { Exit, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { repeatable } from "../../flags/repeatable.ts";
import { saveCommand } from "../../flags/save-command.ts";
import { SavedCommand } from "../../flags/saved-command.ts";
import { allowLimits } from "../../memory-limits.ts";
import { sayClaims } from "../../terminal/claims-text.ts";
import { Interrupt } from "../../terminal/interrupt.ts";
import {
  type Answered,
  answersText,
  answerText,
  documentOf,
  nameOf,
  type Prepared,
  reportOf,
} from "./answers.ts";
import {
  type Asked,
  type ChooseFlags,
  chooseCommand,
  type Question,
  questionsOf,
  standardFlags,
} from "./flags.ts";
import { checkDisk, withinDisk } from "./limits.ts";
import { clearServers, reachServers } from "./servers.ts";
import { saveSettings } from "./settings.ts";
import {
  endProgress,
  installed,
  loadingMs,
  loadingOn,
  planOn,
  progressOn,
  roughPlanText,
} from "./side-by-side-run.ts";
import { answerTrial, profilesOf, shapeOfTrial, trialPlanText } from "./try.ts";

export function chooseVerb(
  context: CliContext,
  done: (next: Exit | SavedCommand) => void,
): Command {
  return chooseCommand().action(
    async (file: string | undefined, flags: ChooseFlags, command: Command) => {
      done(file === undefined ? await choose(context, flags, command) : questionIn(file, command));
    },
  );
}

/** The question of a file, with the flags of the command over it. */
function questionIn(file: string, command: Command): SavedCommand {
  const saved = SavedCommand.read(file, command);
  if (saved?.verb === "choose") return saved;
  readInput(file);
  throw new UsageError(`${file} has no settings below \`choose:\`; \`run\` takes experiments`);
}

async function choose(context: CliContext, flags: ChooseFlags, command: Command): Promise<Exit> {
  const questions = questionsOf(context, flags);
  checkReportFolder(flags.out);
  for (const note of questions[0]!.notes) context.warn(note);
  await saveCommand(context, command);
  const { bounds, dataParent, run } = questions[0]!;
  if (run.cold) checkCanBeCold(dataParent);
  const exit = await allowLimits(bounds);
  if (exit !== undefined) return exit;
  return withKeptStores(context, flags.keep, (stores) => {
    return answerAll(context, flags, { questions, command, stores });
  });
}

interface Task {
  readonly questions: readonly Question[];
  readonly command: Command;
  readonly stores: KeptStores | undefined;
}

async function answerAll(
  context: CliContext,
  flags: ChooseFlags,
  { questions, command, stores }: Task,
): Promise<Exit> {
  const { bounds, dataParent } = questions[0]!;
  const started = new StartedServers(context, dataParent, bounds[0]?.memoryBytes);
  try {
    const asked = await prepare(context, flags, { questions, stores }, started);
    return asked.length === 0
      ? Exit.cannotTell
      : await answerPrepared(context, flags, asked, { command, stores, questions });
  } finally {
    await started.close();
  }
}

/** Those questions for which something is left to measure. */
async function prepare(
  context: CliContext,
  flags: ChooseFlags,
  { questions, stores }: Pick<Task, "questions" | "stores">,
  started: StartedServers,
): Promise<Prepared[]> {
  const asked: Prepared[] = [];
  for (const question of questions) {
    const { found, skipped } = await installed(context, question.engines, question);
    const others = await reachServers(context, question, started);
    const engines = [...found, ...others.found];
    if (engines.length === 0) continue;
    let prepared: Prepared = { ...question, engines, skipped: [...skipped, ...others.skipped] };
    if (flags.try) prepared = { ...prepared, profiles: await profilesOf(prepared, flags) };
    // The size of stores that are kept must not follow from the room that they leave.
    else if (stores === undefined) prepared = withinDisk(prepared, found.length);
    if (flags.try) checkDisk(prepared, 1 + prepared.profiles!.length, true);
    else if (stores === undefined) checkDisk(prepared, found.length);
    asked.push(prepared);
  }
  return asked;
}

async function answerPrepared(
  context: CliContext,
  flags: ChooseFlags,
  asked: readonly Prepared[],
  { command, stores, questions }: Task,
): Promise<Exit> {
  const { dataParent, run } = asked[0]!;
  const startedAtMs = wallClockMs();
  const environment = captureEnvironment(dataParent);
  const interrupt = new Interrupt(context);
  const { signal } = interrupt;
  const answers: Answered[] = [];
  try {
    warnOfCores(
      context,
      asked.map(({ run: { load } }) => load.cores ?? 1),
    );
    for (const question of asked) {
      const answered = await answerOne(context, flags, question, { asked, stores, signal });
      if (answered !== undefined) {
        const file = await saveSettings(answered, command, flags.out ?? "results");
        answers.push({ ...answered, file });
        if (flags.json !== true) context.out(answerText(answers.at(-1)!));
      }
      if (signal.aborted) break;
    }
  } finally {
    interrupt.close();
  }
  for (const doubt of environment.warnings) context.warn(doubt);
  if (answers.length === 0) return Exit.interrupted;
  context.out(flags.json === true ? documentOf(answers) : answersText(answers));
  const report = reportOf(answers);
  const result = makeResult({
    ...{ kind: "engines", startedAtMs, environment, seed: run.seed },
    ...{ ...report, partial: signal.aborted },
    ...(await repeatable(context, command, {
      ...{ rows: report.rows, own: { ...standardFlags(flags), ...scaleFlag(asked) } },
      runs: asked.flatMap(({ engines, run: { cacheBytes } }) => {
        return engines.filter(isLocal).map(({ engine, settings: engineSettings }) => {
          return { engine, engineSettings, cacheBytes };
        });
      }),
    })),
  });
  if (flags.out !== undefined) context.warn(`report: ${await saveReport(flags.out, result)}`);
  if (signal.aborted) return Exit.interrupted;
  const again = sayClaims(context, result, flags.json);
  if (again !== Exit.ok) return again;
  // For some question no engine may have been left.
  const least = answers.length < questions.length ? Exit.cannotTell : Exit.ok;
  return Math.max(least, ...answers.map(({ exit }) => exit)) as Exit;
}

/** The size that the disk has chosen, so that a repetition has the same. */
function scaleFlag(asked: readonly Prepared[]) {
  const sizes = asked.flatMap(({ scale }) => scale?.measured.dataBytes ?? []);
  return sizes.length === 0 ? {} : { "scale-to": String(Math.min(...sizes)) };
}

function isLocal({ server }: ComparedEngine): boolean {
  return server === undefined;
}

function shapeFor({ traffic, seconds, engines }: Prepared): StartShape {
  return shapeOf(traffic.isWriting, seconds / STARTS_MIN / engines.length);
}

interface Answering {
  /** All questions of the command. */
  readonly asked: readonly Prepared[];
  readonly stores: KeptStores | undefined;
  readonly signal: AbortSignal;
}

/** Undefined after an interrupt that came too early for an answer. */
async function answerOne(
  context: CliContext,
  flags: ChooseFlags,
  question: Prepared,
  { asked, stores, signal }: Answering,
): Promise<Answered | undefined> {
  const { bounds, profiles, scale } = question;
  const options = {
    ...{ ...question.run, signal, workloads: [question.workload] },
    shape: profiles === undefined ? shapeFor(question) : shapeOfTrial(question),
    memoryBytes: bounds[0]?.memoryBytes,
    ...{ onProgress: progressOn(context), onLoading: loadingOn(context) },
  };
  const announce = async (planText: string) => {
    if (question === asked[0]) context.warn(planText);
    if (asked.length > 1) context.warn(`measuring ${nameOf(question)}`);
    if (scale !== undefined) context.warn(scaleText(scale).replaceAll("\u202f", " "));
    await checkBounds(question, flags, options);
  };
  if (profiles !== undefined) {
    await announce(trialPlanText(asked));
    return answerTrial(context, question, { options, stores });
  }
  const engines = await keptEngines(context, stores, question);
  try {
    const loaded = engines.filter(({ kept }) => kept?.changes === undefined);
    if (stores !== undefined) checkDisk(question, loaded.filter(isLocal).length);
    await announce(planText(asked, loaded.length));
    return await answerEngines(context, question, { ...options, engines });
  } finally {
    for (const { kept } of engines) if (kept !== undefined) stores?.release(kept);
    await clearServers(context, engines);
  }
}

/** @param loaded the number of engines of the first question that have no records yet */
function planText(asked: readonly Prepared[], loaded: number): string {
  const [first] = asked as readonly [Prepared];
  const loadsMs = asked.map((question) => {
    const { length } = question.engines;
    const wholeMs = (question === first ? loaded : length) * loadingMs(question);
    if (!hasGrowth(question)) return wholeMs;
    const startsMs = (1 + GROWTH_STARTS) * startMs(shapeFor(question));
    return wholeMs + length * (SMALLER_SHARE * loadingMs(question) + startsMs);
  });
  const totalMs = loadsMs.reduce((sum, ms) => sum + ms, 0);
  return roughPlanText({
    ...{ seconds: first.seconds, startsMs: leastMs(shapeFor(first)), answers: asked.length },
    ...{ engines: first.engines.length, isLoaded: totalMs === 0, loadingMs: totalMs },
  });
}

function hasGrowth({ hasGrowth, dataBytes, scale }: Prepared): boolean {
  return hasGrowth ?? (scale !== undefined || dataBytes >= GROWTH_DATA_BYTES_MIN);
}

type Options = Omit<SideBySideOptions, "dir">;

async function inDataDir<T>({ dataParent }: Asked, use: (dir: string) => Promise<T>): Promise<T> {
  const dataDir = new DataDir(dataParent);
  try {
    return await use(dataDir.path);
  } finally {
    dataDir.close();
  }
}

async function answerEngines(
  context: CliContext,
  asked: Prepared,
  options: Options,
): Promise<Answered | undefined> {
  const { dataBytes, scale, compressionRatio } = asked;
  const answered = await inDataDir(asked, (dir) =>
    measureAnswer(context, asked, { ...options, dir }),
  );
  if (answered === undefined) return undefined;
  let choice: Choice = { ...answered.choice, compressionRatio };
  if (scale !== undefined) {
    const text = `${choice.answer.text} ${scaleText(scale)}`;
    choice = { ...choice, answer: { ...choice.answer, text }, scale };
  }
  if (!hasGrowth(asked) || options.signal.aborted) return { ...answered, choice };
  const growth = await inDataDir(asked, (dir) => {
    return measureGrowth(
      { ...options, dir },
      { dataBytes, rows: choice.rows, startRows: answered.startRows },
    );
  }).finally(() => endProgress(context));
  return { ...answered, choice: { ...choice, ...(growth && { growth }) } };
}

async function measureAnswer(
  context: CliContext,
  asked: Prepared,
  options: SideBySideOptions,
): Promise<(Answered & { readonly startRows: readonly ChoiceRow[] }) | undefined> {
  const { bounds, dataBytes, seconds, wishes } = asked;
  const workload = asked.workload.name;
  const { signal } = options;
  const run = new SideBySide(options);
  const { records } = run;
  try {
    const measured = await measure(run, {
      ...{ seconds, clock: context.clock, signal, onPlan: planOn(context) },
      isDecided: (all, errorShare) => isClear(choiceOf(all, { workload, wishes, errorShare })),
    });
    const left = records.filter(({ failure }) => failure === undefined);
    const isShort = left.length === 0 || left.some(({ starts }) => starts.length < 2);
    if (signal.aborted && isShort) {
      context.warn("interrupted before every engine had been started twice: no answer");
      return undefined;
    }
    const harness = await measureHarness(options);
    const longest = shapeOf(asked.traffic.isWriting, Number.POSITIVE_INFINITY);
    const startSeconds = estimateLongestStartSeconds(measured, options, longest);
    const { errorShare } = measured;
    const choice = choiceOf(records, { workload, wishes, harness, errorShare, startSeconds });
    const curve = await measureCurve(run, {
      ...{ workload, dataBytes, bounds: bounds.slice(1), signal },
    }).catch((error: Error) => {
      // The answer stands without it.
      context.warn(`no curve: ${error.message}`);
      return [];
    });
    const points = curve.length === 0 ? {} : { curve: [...pointsOf(choice, asked), ...curve] };
    return {
      ...{ asked, exit: exitOf(records, choice), choice: { ...choice, ...points } },
      rows: resultRows(records, [workload]),
      startRows: listStartRows(records, workload),
    };
  } finally {
    run.close();
    endProgress(context);
  }
}

/** Rejects with UsageError for the first bound under which no engine could open. */
async function checkBounds(
  asked: Prepared,
  { cache, cacheBytes }: ChooseFlags,
  options: Omit<Options, "engines">,
): Promise<void> {
  const { bounds, workload, profiles = [], scale } = asked;
  if (bounds.length === 0) return;
  const short = await inDataDir(asked, (dir) => {
    return measureHarness({ ...options, engines: [], dir, shape: shapeOf(false, 0) });
  });
  const harnessBytes = short?.starts[0]?.rows.get(workload.name)?.costs?.peakAnonymousBytes ?? 0;
  const isCacheShare = (cache ?? cacheBytes) === undefined;
  const engines = asked.engines.filter(isLocal).length + profiles.length;
  try {
    for (const bound of bounds) checkLimit({ ...bound, isCacheShare, harnessBytes, engines });
  } catch (error) {
    if (scale === undefined || !(error instanceof UsageError)) throw error;
    const [all, part] = [scale.asked, scale.measured].map(({ dataBytes }) => megabytes(dataBytes));
    throw new UsageError(`${part} of data cannot stand for ${all}, since then ${error.message}`);
  }
}

/** The points of the bound that the answer is for. */
function pointsOf({ rows }: Choice, { bounds, dataBytes }: Asked): CurvePoint[] {
  const { memoryBytes } = bounds[0]!;
  const limited = rows.filter(({ address }) => address === undefined);
  return limited.flatMap(({ engine, opsPerSecBusy: opsPerSec, deviceBytesRead, operations }) => {
    if (opsPerSec === undefined || operations === undefined) return [];
    const read =
      deviceBytesRead === undefined ? {} : { deviceBytesRead: deviceBytesRead / operations };
    const point = { engine, memoryBytes, dataPerMemory: dataBytes / memoryBytes };
    return [{ ...point, opsPerSec, ...read }];
  });
}

function exitOf(records: readonly EngineRecord[], { answer, rows }: Choice): Exit {
  if (records.every(({ failure }) => failure !== undefined)) return Exit.failed;
  if (answer.engines.length > 0) return Exit.ok;
  const isBroken = rows.some(({ misses }) => misses !== undefined) && !rows.some(isOpen);
  return isBroken ? Exit.bad : Exit.cannotTell;
}
