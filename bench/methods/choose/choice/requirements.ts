// Parses and checks `--need "read p99 < 1 ms, memory < 500 MB"`: the limits that an engine must
// meet to be recommended.
//
// Each trial is one sample for bench/limits/evaluate.ts. Trials are too short for the tail of the
// latencies, so only a sustained run can meet a limit on it. No limit on a speed or a size is met
// if that run violates it.

import { toTrialsNeeded } from "../../../../reports/analysis/choice/ordering.ts";
import type { Metric } from "../../../../reports/analysis/metrics/metric.ts";
import {
  CHOICE_OPS_PER_SEC,
  DISK_BYTES,
  ENGINE_MEMORY,
  findMetric,
  formatMetric,
  MAPPED_FILES,
  METRICS,
  mergeP99,
  OPS_PER_SEC,
  PEAK_DISK_BYTES,
  PEAK_MEMORY,
  REOPEN,
  readMedian,
} from "../../../../reports/analysis/metrics/metrics.ts";
import { parseStatement } from "../../../../reports/analysis/statement.ts";
import { DEFAULT_ERROR_RATE } from "../../../../reports/analysis/statistics/compare.ts";
import { describeUncountedMetric, findProblem } from "../../../../reports/analysis/validity.ts";
import { formatDigits } from "../../../../reports/format.ts";
import type { EvaluatedRequirement } from "../../../../reports/model/choice.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { LARGE_GROWTH_FACTOR } from "../../../../reports/text/cost-notes.ts";
import { evaluateLimit, type Limit, readEvidence } from "../../../limits/evaluate.ts";
import { explainBareShare, findComparison, parseLimit } from "../../../limits/parse.ts";

export interface Requirement {
  /** The limit as the user wrote it. */
  readonly text: string;
  readonly metric: Metric;
  /** Whether the metric depends on the data size, so that a scaled-down store cannot check it. */
  readonly growsWithData: boolean;
  /** Explains how an ambiguous limit was interpreted. */
  readonly warning?: string | undefined;
  /**
   * @param rows one row per trial of an engine
   * @param roundSeconds how much of `--seconds` one more round of trials takes, if known
   * @param errorFraction the fraction of the usual error rate that this check may spend
   */
  evaluate(
    rows: readonly Row[],
    roundSeconds?: number,
    sustained?: Sustained,
    errorFraction?: number,
  ): EvaluatedRequirement;
}

/** The sustained run of an engine, in a comparison that has such runs. */
interface Sustained {
  /** Absent if the engine had none. */
  readonly row?: Row | undefined;
  /** Whether the run was shorter than it should have been. */
  readonly isCut?: boolean | undefined;
}

interface LimitedMetric extends Metric {
  /** Returns a further value that must be within the limit, because a median would hide it. */
  readStrict?(rows: readonly Row[]): number | undefined;
}

/** These grow with the data, but not in proportion, so they are not scaled after inserts. */
const UNSCALED = [ENGINE_MEMORY, PEAK_MEMORY, MAPPED_FILES, REOPEN];

/** Parses a list of requirements, or returns an error message for the first invalid one. */
export function parseRequirements(
  text: string,
): readonly Requirement[] | { readonly error: string } {
  const requirements: Requirement[] = [];
  // No metric name starts with a digit, so a comma before a digit is part of a number.
  for (const part of text.split(/,(?!\d)/).map((each) => each.trim())) {
    const requirement = parseRequirement(part);
    if (typeof requirement === "string") {
      const examples = 'examples: "read p99 < 1 ms", "memory < 500 MB"';
      return { error: `invalid limit "${part}": ${requirement}; ${examples}` };
    }
    requirements.push(requirement);
  }
  return requirements;
}

/** Parses one requirement, or returns the reason why it is invalid. */
function parseRequirement(text: string): Requirement | string {
  const { subject = "", within, ...test } = parseStatement(text) ?? {};
  const condition = findComparison(test);
  const metric = findLimitedMetric(subject);
  // Without a comparison, "p99 fast" would be reported as an unknown metric.
  const withoutLastWord = text.trim().replace(/\s+\S+$/, "");
  if (metric === undefined && findLimitedMetric(withoutLastWord) !== undefined) {
    return 'expected a metric, a comparison and a value, such as "p99 < 1 ms"';
  }
  if (metric === undefined) {
    const names = METRICS.flatMap(({ name, computedBy }) => (computedBy ? [] : [name]));
    const known = ["operations", "read p99", "write p99", "cpu", "memory", "disk", ...names];
    return `unknown metric; expected one of ${known.join(", ")} or stats.NAME`;
  }
  if (condition === undefined || within !== undefined)
    return "expected <, <=, > or >= followed by one value, or = 0";
  const bound = condition.bound.replace(/\s+/g, "");
  const limit = parseLimit({ ...condition, bound }, { name: subject, unit: metric.unit });
  if (typeof limit === "string") return limit;
  // A bare number such as 100 is unlikely to mean bytes.
  if (metric.unit === "bytes" && /\d$/.test(bound)) return "a size requires a unit";
  const isSize = [...UNSCALED, DISK_BYTES, PEAK_DISK_BYTES].some(
    ({ name }) => name === metric.name,
  );
  return {
    text,
    metric,
    warning: explainBareShare(bound, metric),
    growsWithData: isSize || (metric.better === undefined && metric.unit === "bytes"),
    evaluate: (rows, roundSeconds, sustained, errorFraction = 1) => {
      const errorRate = errorFraction * DEFAULT_ERROR_RATE;
      const options = { metric, limit, roundSeconds, errorRate };
      const byTrials = checkLimit(rows, options);
      const confirmed = sustained ? confirmLimit(byTrials, sustained, options) : byTrials;
      // In results, `wish` is the text of the requirement.
      return {
        wish: text,
        ...allowForGrowth(confirmed, [rows, sustained?.row ?? []].flat(), options),
      };
    },
  };
}

const P99_KINDS = new Map<string, "reads" | "writes">([
  ["readp99", "reads"],
  ["writep99", "writes"],
]);

/** Finds a metric by name. In `--need`, short names refer to the columns of the answer's table. */
function findLimitedMetric(subject: string): LimitedMetric | undefined {
  const name = subject.toLowerCase().replace(/\s+/g, " ");
  if (OPS_PER_SEC.aliases.includes(name)) return CHOICE_OPS_PER_SEC;
  const kind = P99_KINDS.get(name.replace(" ", ""));
  const metric =
    name === "memory" ? ENGINE_MEMORY : findMetric(kind ? name.replace(" ", "") : subject);
  if (kind !== undefined) return { ...metric!, readStrict: (rows) => mergeP99(rows, kind) };
  // A store may grow from trial to trial, so its last size must be within the limit too.
  if (metric === DISK_BYTES) return { ...metric, readStrict: (rows) => metric.read(rows.at(-1)!) };
  return metric;
}

interface LimitCheck {
  readonly metric: LimitedMetric;
  readonly limit: Limit;
  readonly roundSeconds: number | undefined;
  readonly errorRate: number;
}

type LimitVerdict = Omit<EvaluatedRequirement, "wish">;

/** Whether the metric is the slowest operation or the p99.9, overall or of a step. */
export function isTailMetric({ name, kind }: Metric): boolean {
  return kind === "latency" && /(?:^|\.)(?:max|p999)$/.test(name);
}

function confirmLimit(
  byTrials: LimitVerdict,
  sustained: Sustained,
  options: LimitCheck,
): LimitVerdict {
  const { metric, limit } = options;
  const { row, isCut } = sustained;
  const isTail = isTailMetric(metric);
  // Other costs, such as the bytes written, grow with the length of a run.
  const isComparable =
    metric.kind !== "cost" || metric.limitsEachRun || metric.name === DISK_BYTES.name;
  if (byTrials.verdict === "broken" || !isComparable) return byTrials;
  const problem = row && findProblem([row], metric)?.reason;
  const value = row && problem === undefined ? metric.read(row) : undefined;
  if (value !== undefined) {
    const range = `${formatMetric(metric.unit, value)} in its sustained run`;
    const measured = { interval: [value, value] as [number, number], range };
    const evidence = readEvidence([row!], metric, limit.side === "below");
    const { outcome, obstacle } = evaluateLimit(limit, evidence, { acceptsFewRuns: true });
    const isViolated = outcome === "violated";
    if (isViolated && (isTail || metric.limitsEachRun)) return { verdict: "broken", ...measured };
    if (isViolated) return { verdict: "undecided", problem: `it measured ${range}` };
    if (isTail && obstacle !== undefined) return { verdict: "undecided", problem: obstacle };
    if (isTail && !isCut && outcome === "met") return { verdict: "kept", ...measured };
  }
  if (!isTail) return byTrials;
  if (row !== undefined && !isCut) return { verdict: "undecided", ...(problem && { problem }) };
  const lack = `that needs a ${isCut ? "complete " : ""}sustained run`;
  return { verdict: "undecided", problem: lack, needsSustainedRun: true };
}

/** A store that inserts have grown can meet an upper limit for the stated data, but not miss it. */
function allowForGrowth(
  found: LimitVerdict,
  rows: readonly Row[],
  limit: LimitCheck,
): LimitVerdict {
  const factor = Math.max(...rows.map(({ growthFactor = 1 }) => growthFactor));
  const isUnscaled = UNSCALED.some(({ name }) => name === limit.metric.name);
  if (!isUnscaled || found.verdict !== "broken" || factor < LARGE_GROWTH_FACTOR) return found;
  const cause = `it measured ${found.range} after inserts grew it ${formatDigits(factor)} times`;
  return {
    verdict: "undecided",
    problem: `${cause}; raise --data, or make half of the inserts --deletes`,
  };
}

const STORED_VERDICTS = { met: "kept", violated: "broken", undecided: "undecided" } as const;

function checkLimit(rows: readonly Row[], options: LimitCheck): LimitVerdict {
  const { metric, limit, roundSeconds, errorRate } = options;
  const problem = findProblem(rows, metric);
  if (problem !== undefined) {
    const advice =
      "; use `disk` or `deviceWriteAmplification`, which are measured after compactions finish";
    const isBehind = problem.kind === "compactions behind";
    return { verdict: "undecided", problem: `${problem.reason}${isBehind ? advice : ""}` };
  }
  const evidence = readEvidence(rows, metric, limit.side === "below");
  if (evidence.samples.size === 0) {
    const uncounted = describeUncountedMetric(rows, metric);
    return { verdict: "undecided", ...(uncounted && { problem: uncounted }) };
  }
  const alsoWithin = [evidence.alsoWithin ?? [], metric.readStrict?.(rows) ?? []].flat();
  const found = evaluateLimit(limit, { ...evidence, alsoWithin }, { errorRate });
  const { outcome, measured, obstacle, runsNeeded } = found;
  if (obstacle !== undefined) return { verdict: "undecided", problem: obstacle };
  const isByWorstTrial = outcome === "violated" && evidence.worstRun !== undefined;
  if (evidence.samples.size < 2 && !isByWorstTrial) return { verdict: "undecided" };
  const ends = isByWorstTrial ? ([measured, measured] as const) : found.interval;
  // For compatibility, `interval` gives the reopen time in milliseconds, like `reopenMs`.
  const scale = metric === REOPEN ? 1e6 : 1;
  const format = (value: number) => formatMetric(metric.unit, value);
  const range = [...new Set(ends.map(format))].join(" to ");
  const isUnlikeTable = isByWorstTrial && range !== format(readMedian(rows, metric)!);
  return {
    verdict: STORED_VERDICTS[outcome],
    interval: [ends[0] / scale, ends[1] / scale],
    range: isUnlikeTable ? `${range} in its worst trial` : range,
    ...toTrialsNeeded(runsNeeded, roundSeconds),
  };
}
