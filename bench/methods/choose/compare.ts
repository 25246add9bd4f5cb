// Answers one question (one combination of the settings of `choose`) by comparing its engines. The
// answer includes the throughput curve over memory limits, and how resource use grows with the
// data. An engine's `starts` are its completed trials, and a question's `bounds` its memory limits.

import type { Choice, ChoiceRow, CurvePoint } from "../../../reports/model/choice.ts";
import { describeScaleDown } from "../../../reports/text/choice-growth.ts";
import { checkMemoryLimit } from "../../run/memory-limits.ts";
import { DataDir } from "../../system/data-dir.ts";
import { formatMegabytes } from "../../system/quantity.ts";
import { UsageError } from "../../system/usage.ts";
import type { AnsweredQuestion, PreparedQuestion } from "./answers.ts";
import { buildChoice, isConclusive } from "./choice.ts";
import {
  estimateComparisonMs,
  estimateLoadMs,
  estimateTrialMs,
  formatRoughPlan,
  ROUNDS_MIN,
  type TrialShape,
} from "./estimate.ts";
import {
  GROWTH_DATA_BYTES_MIN,
  GROWTH_ROUNDS,
  listTrialRows,
  measureGrowth,
  SMALLER_STORE_FRACTION,
} from "./growth.ts";
import {
  CURVE_ROUNDS,
  chooseShape,
  estimateLongestRoundSeconds,
  measureCurve,
  measureHarness,
  measureUntilDecided,
} from "./measure.ts";
import type { QuestionSettings } from "./questions.ts";
import type { ChooseSpec } from "./spec.ts";
import {
  type ComparedEngine,
  listRemaining,
  listResultRows,
  SideBySide,
  type SideBySideOptions,
} from "./trials.ts";

type Options = Omit<SideBySideOptions, "dir">;

export function isLocal({ server }: ComparedEngine): boolean {
  return server === undefined;
}

/** `unreached` lists the servers that a dry run does not connect to. */
function countEngines({ engines, unreached = [] }: PreparedQuestion): number {
  return engines.length + unreached.length;
}

/**
 * Counts the engines and servers that still have to be loaded with records. A store kept from an
 * earlier command has `changes` once it is loaded.
 */
function countLoads(question: PreparedQuestion): number {
  const loaded = question.engines.filter(({ kept }) => kept?.changes !== undefined);
  return countEngines(question) - loaded.length;
}

/** Chooses how long each trial warms up and measures. */
export function chooseComparisonShape(question: PreparedQuestion): TrialShape {
  const { traffic, seconds } = question;
  return chooseShape(traffic.isWriting, seconds / ROUNDS_MIN / countEngines(question));
}

function hasGrowth({ hasGrowth, dataBytes, scale }: PreparedQuestion): boolean {
  return hasGrowth ?? (scale !== undefined || dataBytes >= GROWTH_DATA_BYTES_MIN);
}

function estimateGrowthMs(question: PreparedQuestion): number {
  if (!hasGrowth(question)) return 0;
  const trialsMs = (1 + GROWTH_ROUNDS) * estimateTrialMs(chooseComparisonShape(question));
  return (
    question.engines.filter(isLocal).length *
    (SMALLER_STORE_FRACTION * estimateLoadMs(question.workload) + trialsMs)
  );
}

/** Estimates everything that `answerByComparing` does. */
export function estimateAnswerMs(question: PreparedQuestion): number {
  const { workload, seconds, bounds, engines } = question;
  const trialMs = estimateTrialMs(chooseComparisonShape(question));
  const comparisonMs = estimateComparisonMs({
    engines: countEngines(question),
    loads: countLoads(question),
    loadMs: estimateLoadMs(workload),
    trialMs,
    seconds,
  });
  const curveTrials = bounds.slice(1).length * CURVE_ROUNDS * engines.filter(isLocal).length;
  // Measuring the harness overhead takes one extra trial.
  return comparisonMs + (1 + curveTrials) * trialMs + estimateGrowthMs(question);
}

export function formatComparisonPlan(questions: readonly PreparedQuestion[]): string {
  const first = questions[0]!;
  const loadingMs = questions.reduce((sum, question) => {
    const loadsMs = countLoads(question) * estimateLoadMs(question.workload);
    return sum + loadsMs + estimateGrowthMs(question);
  }, 0);
  return formatRoughPlan({
    seconds: first.seconds,
    // One trial is the warm-up.
    trialsMs: (1 + ROUNDS_MIN) * estimateTrialMs(chooseComparisonShape(first)),
    answers: questions.length,
    engines: countEngines(first),
    isLoaded: loadingMs === 0,
    loadingMs,
  });
}

async function withDataDir<T>(
  { dataParent }: QuestionSettings,
  use: (dir: string) => Promise<T>,
): Promise<T> {
  const dataDir = new DataDir(dataParent);
  try {
    return await use(dataDir.path);
  } finally {
    dataDir.close();
  }
}

/** Resolves to undefined if the run was interrupted before an answer was possible. */
export async function answerByComparing(
  question: PreparedQuestion,
  options: Options,
): Promise<AnsweredQuestion | undefined> {
  const { dataBytes, scale, compressionRatio } = question;
  const measured = await withDataDir(question, (dir) =>
    measureAnswer(question, { ...options, dir }),
  );
  if (measured === undefined) return undefined;
  const { trialRows, ...answered } = measured;
  let choice: Choice = { ...answered.choice, compressionRatio };
  if (scale !== undefined) {
    const text = `${choice.answer.text} ${describeScaleDown(scale)}`;
    choice = { ...choice, answer: { ...choice.answer, text }, scale };
  }
  if (!hasGrowth(question) || options.session.signal.aborted) return { ...answered, choice };
  const growth = await withDataDir(question, (dir) => {
    return measureGrowth({ ...options, dir }, { dataBytes, rows: choice.rows, trialRows });
  });
  return { ...answered, choice: { ...choice, ...(growth && { growth }) } };
}

async function measureAnswer(
  question: PreparedQuestion,
  options: SideBySideOptions,
): Promise<(AnsweredQuestion & { readonly trialRows: readonly ChoiceRow[] }) | undefined> {
  const { bounds, dataBytes, seconds, requirements } = question;
  const workload = question.workload.name;
  const { session } = options;
  const run = new SideBySide(options);
  const { records } = run;
  try {
    const measured = await measureUntilDecided(run, {
      seconds,
      isDecided: (all, errorFraction) =>
        isConclusive(buildChoice(all, { workload, requirements, errorFraction })),
    });
    const remaining = listRemaining(records);
    const hasTooFewTrials =
      remaining.length === 0 || remaining.some(({ starts }) => starts.length < 2);
    if (session.signal.aborted && hasTooFewTrials) {
      session.warn(
        "interrupted before every engine had completed two trials; no recommendation is possible",
      );
      return undefined;
    }
    const harness = await measureHarness(options);
    const longest = chooseShape(question.traffic.isWriting, Number.POSITIVE_INFINITY);
    const longestRoundSeconds = estimateLongestRoundSeconds(measured, options, longest);
    const { errorFraction } = measured;
    const choice = buildChoice(records, {
      workload,
      requirements,
      harness,
      errorFraction,
      roundSeconds: longestRoundSeconds,
    });
    const curveOptions = { workload, dataBytes, bounds: bounds.slice(1) };
    const curve = await measureCurve(run, curveOptions).catch((error: Error) => {
      // The answer is still valid without the curve.
      session.warn(`cannot measure the memory curve: ${error.message}`);
      return [];
    });
    const points = curve.length === 0 ? {} : { curve: [...listPoints(choice, question), ...curve] };
    return {
      asked: question,
      choice: { ...choice, ...points },
      rows: listResultRows(records, [workload]),
      isAllFailed: listRemaining(records).length === 0,
      trialRows: listTrialRows(records, workload),
    };
  } finally {
    run.close();
  }
}

/** Rejects with UsageError for the first memory limit that is too low for any engine to open. */
export async function checkMemoryBounds(
  question: PreparedQuestion,
  { cache, cacheBytes }: ChooseSpec,
  options: Options,
): Promise<void> {
  const { bounds, workload, profiles = [], scale } = question;
  if (bounds.length === 0) return;
  const harness = await withDataDir(question, (dir) => {
    return measureHarness({ ...options, engines: [], dir, shape: chooseShape(false, 0) });
  });
  const harnessBytes = harness?.starts[0]?.rows.get(workload.name)?.costs?.peakAnonymousBytes ?? 0;
  const isCacheProportional = (cache ?? cacheBytes) === undefined;
  const engines = question.engines.filter(isLocal).length + profiles.length;
  try {
    for (const bound of bounds)
      checkMemoryLimit({ ...bound, isCacheProportional, harnessBytes, engines });
  } catch (error) {
    if (scale === undefined || !(error instanceof UsageError)) throw error;
    const [requestedSize, scaledSize] = [scale.asked, scale.measured].map(({ dataBytes }) =>
      formatMegabytes(dataBytes),
    );
    throw new UsageError(
      `cannot scale ${requestedSize} of data down to ${scaledSize}: ${error.message}`,
    );
  }
}

/** Returns the curve points for the first memory limit, which the answer applies to. */
function listPoints({ rows }: Choice, { bounds, dataBytes }: QuestionSettings): CurvePoint[] {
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
