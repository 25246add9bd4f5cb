// Answers one question by comparing its engines. The answer includes the throughput curve over
// memory limits, and how resource use grows with the data.

import type { Choice, ChoiceRow, CurvePoint } from "../../../reports/model/choice.ts";
import { scaleText } from "../../../reports/text/choice-growth.ts";
import { checkLimit } from "../../run/memory-limits.ts";
import { DataDir } from "../../system/data-dir.ts";
import { megabytes } from "../../system/quantity.ts";
import { UsageError } from "../../system/usage.ts";
import type { Answered, Prepared } from "./answers.ts";
import { choiceOf, isClear } from "./choice.ts";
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
  listStartRows,
  measureGrowth,
  SMALLER_SHARE,
} from "./growth.ts";
import {
  CURVE_ROUNDS,
  chooseShape,
  estimateLongestStartSeconds,
  measure,
  measureCurve,
  measureHarness,
} from "./measure.ts";
import type { Asked } from "./questions.ts";
import type { ChooseSpec } from "./spec.ts";
import {
  type ComparedEngine,
  listRemaining,
  resultRows,
  SideBySide,
  type SideBySideOptions,
} from "./trials.ts";

type Options = Omit<SideBySideOptions, "dir">;

export function isLocal({ server }: ComparedEngine): boolean {
  return server === undefined;
}

function countEngines({ engines, unreached = [] }: Prepared): number {
  return engines.length + unreached.length;
}

/** Counts the engines and servers that still have to be loaded with records. */
function countLoads(question: Prepared): number {
  const loaded = question.engines.filter(({ kept }) => kept?.changes !== undefined);
  return countEngines(question) - loaded.length;
}

export function chooseComparisonShape(question: Prepared): TrialShape {
  const { traffic, seconds } = question;
  return chooseShape(traffic.isWriting, seconds / ROUNDS_MIN / countEngines(question));
}

function hasGrowth({ hasGrowth, dataBytes, scale }: Prepared): boolean {
  return hasGrowth ?? (scale !== undefined || dataBytes >= GROWTH_DATA_BYTES_MIN);
}

function estimateGrowthMs(question: Prepared): number {
  if (!hasGrowth(question)) return 0;
  const trialsMs = (1 + GROWTH_ROUNDS) * estimateTrialMs(chooseComparisonShape(question));
  return (
    question.engines.filter(isLocal).length *
    (SMALLER_SHARE * estimateLoadMs(question.workload) + trialsMs)
  );
}

/** Estimates everything that `answerByComparing` does. */
export function estimateAnswerMs(question: Prepared): number {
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

export function formatComparisonPlan(questions: readonly Prepared[]): string {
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

async function inDataDir<T>({ dataParent }: Asked, use: (dir: string) => Promise<T>): Promise<T> {
  const dataDir = new DataDir(dataParent);
  try {
    return await use(dataDir.path);
  } finally {
    dataDir.close();
  }
}

/** Resolves to undefined if the run was interrupted before an answer was possible. */
export async function answerByComparing(
  asked: Prepared,
  options: Options,
): Promise<Answered | undefined> {
  const { dataBytes, scale, compressionRatio } = asked;
  const measured = await inDataDir(asked, (dir) => measureAnswer(asked, { ...options, dir }));
  if (measured === undefined) return undefined;
  const { startRows, ...answered } = measured;
  let choice: Choice = { ...answered.choice, compressionRatio };
  if (scale !== undefined) {
    const text = `${choice.answer.text} ${scaleText(scale)}`;
    choice = { ...choice, answer: { ...choice.answer, text }, scale };
  }
  if (!hasGrowth(asked) || options.session.signal.aborted) return { ...answered, choice };
  const growth = await inDataDir(asked, (dir) => {
    return measureGrowth({ ...options, dir }, { dataBytes, rows: choice.rows, startRows });
  });
  return { ...answered, choice: { ...choice, ...(growth && { growth }) } };
}

async function measureAnswer(
  asked: Prepared,
  options: SideBySideOptions,
): Promise<(Answered & { readonly startRows: readonly ChoiceRow[] }) | undefined> {
  const { bounds, dataBytes, seconds, wishes } = asked;
  const workload = asked.workload.name;
  const { session } = options;
  const run = new SideBySide(options);
  const { records } = run;
  try {
    const measured = await measure(run, {
      seconds,
      isDecided: (all, errorShare) => isClear(choiceOf(all, { workload, wishes, errorShare })),
    });
    const left = listRemaining(records);
    const isShort = left.length === 0 || left.some(({ starts }) => starts.length < 2);
    if (session.signal.aborted && isShort) {
      session.warn(
        "interrupted before every engine had completed two trials; no recommendation is possible",
      );
      return undefined;
    }
    const harness = await measureHarness(options);
    const longest = chooseShape(asked.traffic.isWriting, Number.POSITIVE_INFINITY);
    const startSeconds = estimateLongestStartSeconds(measured, options, longest);
    const { errorShare } = measured;
    const choice = choiceOf(records, { workload, wishes, harness, errorShare, startSeconds });
    const curveOptions = { workload, dataBytes, bounds: bounds.slice(1) };
    const curve = await measureCurve(run, curveOptions).catch((error: Error) => {
      // The answer is still valid without the curve.
      session.warn(`cannot measure the memory curve: ${error.message}`);
      return [];
    });
    const points = curve.length === 0 ? {} : { curve: [...listPoints(choice, asked), ...curve] };
    return {
      asked,
      choice: { ...choice, ...points },
      rows: resultRows(records, [workload]),
      isAllFailed: listRemaining(records).length === 0,
      startRows: listStartRows(records, workload),
    };
  } finally {
    run.close();
  }
}

/** Rejects with UsageError for the first memory limit that is too low for any engine to open. */
export async function checkBounds(
  asked: Prepared,
  { cache, cacheBytes }: ChooseSpec,
  options: Options,
): Promise<void> {
  const { bounds, workload, profiles = [], scale } = asked;
  if (bounds.length === 0) return;
  const short = await inDataDir(asked, (dir) => {
    return measureHarness({ ...options, engines: [], dir, shape: chooseShape(false, 0) });
  });
  const harnessBytes = short?.starts[0]?.rows.get(workload.name)?.costs?.peakAnonymousBytes ?? 0;
  const isCacheShare = (cache ?? cacheBytes) === undefined;
  const engines = asked.engines.filter(isLocal).length + profiles.length;
  try {
    for (const bound of bounds) checkLimit({ ...bound, isCacheShare, harnessBytes, engines });
  } catch (error) {
    if (scale === undefined || !(error instanceof UsageError)) throw error;
    const [all, part] = [scale.asked, scale.measured].map(({ dataBytes }) => megabytes(dataBytes));
    throw new UsageError(`cannot scale ${all} of data down to ${part}: ${error.message}`);
  }
}

/** Returns the curve points for the first memory limit, which the answer applies to. */
function listPoints({ rows }: Choice, { bounds, dataBytes }: Asked): CurvePoint[] {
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
