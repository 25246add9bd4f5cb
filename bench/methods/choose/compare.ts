// Answers one question (one combination of the settings of `choose`) by comparing its engines. The
// answer includes the throughput curve over memory limits, and how resource use grows with the
// data. An engine's `starts` are its completed trials, and a question's `bounds` its memory limits.

import { formatMegabytes } from "../../../engines/quantity.ts";
import type { Choice, ChoiceRow, CurvePoint } from "../../../reports/model/choice.ts";
import { describeScaleDown } from "../../../reports/text/choice/growth.ts";
import { checkMemoryLimit } from "../../run/memory-limits.ts";
import { DataDir } from "../../system/data-dir.ts";
import { UsageError } from "../../system/usage.ts";
import type { AnsweredQuestion, Cuts, PreparedQuestion } from "./answers.ts";
import { buildChoice, toCurvePoints } from "./choice/choice.ts";
import { hasEveryEngineFailed, listRemaining, listUnmeasuredEngines } from "./engine-record.ts";
import { listTrialRows, measureGrowth } from "./growth.ts";
import { getFixedRate, type QuestionSettings } from "./questions/questions.ts";
import type { ChooseSpec } from "./questions/spec.ts";
import {
  chooseShortestShape,
  findSpareSeconds,
  measureCurve,
  measureHarness,
} from "./race/measure.ts";
import { raceEngines } from "./race/race.ts";
import { ROUNDS_MIN } from "./race/rounds.ts";
import { listResultRows, SideBySide, type SideBySideOptions } from "./race/trials.ts";
import { CURVE_CUT, GROWTH_CUT, listOmissions, listStageCuts } from "./time/format-timing.ts";
import {
  ANSWER_ROUNDS_MIN,
  countOpenStores,
  divideSeconds,
  estimateStages,
  hasCurve,
  hasGrowth,
  planRace,
} from "./time/timing.ts";

type Options = Omit<SideBySideOptions, "dir">;

/** Measures the smaller store, which no part of the answer depends on. */
export async function addGrowth(
  answered: MeasuredAnswer,
  options: Options,
): Promise<MeasuredAnswer> {
  const { asked, choice, cuts, trialRows } = answered;
  if (!hasGrowth(asked) || options.session.signal.aborted) return answered;
  const deadline = options.deadline?.startPart();
  const shape = chooseShortestShape(asked.traffic.isWriting);
  const full = { dataBytes: asked.dataBytes, rows: choice.rows, trialRows };
  using dataDir = new DataDir(asked.dataParent);
  const growth = await measureGrowth({ ...options, dir: dataDir.path, deadline, shape }, full);
  if (deadline?.hasCut)
    return { ...answered, cuts: { ...cuts, clauses: [...cuts.clauses, GROWTH_CUT] } };
  return { ...answered, choice: { ...choice, ...(growth && { growth }) } };
}

interface MeasuredAnswer extends AnsweredQuestion {
  readonly cuts: Cuts;
  readonly trialRows: readonly ChoiceRow[];
}

/** Resolves to undefined if an interrupt or the deadline came before an answer was possible. */
export async function answerByComparing(
  question: PreparedQuestion,
  given: Options,
): Promise<MeasuredAnswer | undefined> {
  using dataDir = new DataDir(question.dataParent);
  const options = { ...given, dir: dataDir.path };
  const { seconds, requirements, leftOutShare, scratchRisk, scale, compressionRatio } = question;
  const { trialSeconds, sustainedSeconds } = divideSeconds(question, question.seconds);
  const { sustainedMs, harnessMs, curveMs, growthMs } = estimateStages(question);
  const { trialsMs, roundsMin } = planRace(question);
  const laterMs = harnessMs + curveMs + growthMs;
  const workload = question.workload.name;
  const ratePerSec = getFixedRate(question);
  const hasSustainedRuns = sustainedSeconds > 0;
  const asked = { workload, ratePerSec, requirements, leftOutShare, hasSustainedRuns, scratchRisk };
  const { session } = options;
  await using run = new SideBySide(options);
  const { records } = run;
  const measured = await raceEngines(run, {
    signal: session.signal,
    warn: session.warn,
    asked: [asked],
    // If the plan was shortened for a deadline, the race may still use what is left.
    seconds: Math.max(trialSeconds, trialsMs / 1000),
    roundsMin,
    reservedMs: sustainedMs + laterMs,
    sustained: hasSustainedRuns ? { seconds: sustainedSeconds, reservedMs: laterMs } : undefined,
  });
  const remaining = listRemaining(records);
  const hasTooFewTrials =
    remaining.length === 0 || remaining.some(({ starts }) => starts.length < ANSWER_ROUNDS_MIN);
  if (session.signal.aborted && hasTooFewTrials) {
    session.warn(
      "interrupted before every engine had completed two trials; no recommendation is possible",
    );
    return undefined;
  }
  if (hasTooFewTrials && run.deadline?.hasCut) return undefined;
  const harness = await measureHarness(options);
  const spare = ratePerSec ? 0 : findSpareSeconds(question.traffic.isWriting, options.shape);
  const longestSeconds = measured.trialSeconds + spare;
  const choice = buildChoice(records, {
    ...asked,
    harness,
    looks: measured.looks,
    estimateRoundSeconds: (engines) => (engines * longestSeconds * seconds) / trialSeconds,
  });
  const { curve, isCut } = await measureOtherLimits(run, question, options);
  // What an interrupt has cut is not the deadline's doing.
  const { aborted } = session.signal;
  const cuts = listStageCuts(
    { records: aborted ? [] : records, choice },
    listUnmeasuredEngines(records),
    [measured.isShortened && !aborted && `the trials ended after ${choice.starts} rounds`],
  );
  const clauses = [...cuts.clauses, ...(isCut ? [CURVE_CUT] : []), ...listOmissions(question)];
  const points = curve.length === 0 ? {} : { curve: [...listPoints(choice, question), ...curve] };
  const scaled = scale && {
    answer: { ...choice.answer, text: `${choice.answer.text} ${describeScaleDown(scale)}` },
    scale,
  };
  return {
    asked: question,
    choice: { ...choice, ...points, compressionRatio, ...scaled },
    rows: listResultRows(records, [workload]),
    isAllFailed: hasEveryEngineFailed(records),
    cuts: { clauses, isIncomplete: cuts.isIncomplete || choice.starts < ROUNDS_MIN },
    trialRows: listTrialRows(records, workload),
  };
}

/** `isCut` is whether the deadline came before every memory limit was measured. */
async function measureOtherLimits(
  run: SideBySide,
  question: PreparedQuestion,
  { session, deadline }: Options,
): Promise<{ readonly curve: CurvePoint[]; readonly isCut: boolean }> {
  if (!hasCurve(question)) return { curve: [], isCut: false };
  const { workload, dataBytes, bounds } = question;
  const part = deadline?.startPart();
  const options = { workload: workload.name, dataBytes, bounds: bounds.slice(1), deadline: part };
  const curve = await measureCurve(run, options).catch((error: Error) => {
    // The answer is still valid without the curve.
    session.warn(`cannot measure the memory curve: ${error.message}`);
    return [];
  });
  // A missing point would look like an engine that exceeded the limit.
  return part?.hasCut ? { curve: [], isCut: true } : { curve, isCut: false };
}

/** Rejects with UsageError for the first memory limit that is too low for any engine to open. */
export async function checkMemoryBounds(
  question: PreparedQuestion,
  { cache, cacheBytes }: ChooseSpec,
  options: Options,
): Promise<void> {
  const { bounds, workload, scale } = question;
  if (bounds.length === 0) return;
  using dataDir = new DataDir(question.dataParent);
  const shape = chooseShortestShape(false);
  const harness = await measureHarness({ ...options, engines: [], dir: dataDir.path, shape });
  const harnessBytes = harness?.starts[0]?.rows.get(workload.name)?.costs?.peakAnonymousBytes ?? 0;
  const isCacheProportional = (cache ?? cacheBytes) === undefined;
  const engines = countOpenStores(question);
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
  return limited.flatMap((row) => toCurvePoints(row, dataBytes, memoryBytes));
}
