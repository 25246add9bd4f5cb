// Finds the runs of head that are far slower than the runs of base. Rank tests and medians ignore
// them while they are a minority, although they may take most of the time.
//
// A busy machine stalls runs too, but in both versions alike. So the numbers of extreme runs are
// compared by Fisher's exact test, and a few of them count only if base never stalls that much.

import { getMetric, type MetricRuns, summarizeRuns } from "../run-set.ts";

export interface ExtremeRuns {
  readonly count: number;
  readonly baseCount: number;
  /** Their median is worse than the median of base by this factor. */
  readonly factor: number;
  /** The two-sided p-value of the counts. */
  readonly p: number;
  /** Whether they are frequent or costly, and no benchmark of base has a similar run. */
  readonly isHeadAlone: boolean;
  /** Whether each run counted with its worst repeat. */
  readonly isOfRepeats?: true;
}

/** The usual runs of base are all but this fraction, so that one cold run hides nothing. */
const UNUSUAL_FRACTION = 0.1;
/**
 * An extreme run is worse than the usual runs of base by a gap. The gap equals the factor between
 * those and the median, within these bounds, so that a long tail alone makes no run extreme.
 */
const GAP_MIN = 1.75;
const GAP_MAX = 3;
/** Extreme runs matter once they add this much more to the total of head than to that of base. */
const ADDED_FRACTION_MIN = 0.25;
/** Without significance, they must be this frequent, or add twice as much. */
const FREQUENT_FRACTION = 0.1;

/**
 * Returns undefined unless head has more extreme runs than base, and also usual ones. Both sides
 * need runs, and all values must be positive.
 *
 * @param allBase all metrics of base, whose stalls show what the machine does
 */
export function findExtremeRuns(
  base: MetricRuns,
  head: MetricRuns,
  allBase: readonly MetricRuns[] = [base],
): ExtremeRuns | undefined {
  const { better, kind } = getMetric(base);
  if (better === undefined || kind === "outcome") return undefined;
  const found = countExtremeRuns(base, head, allBase);
  if (found !== undefined) return found.count < head.values.length ? found : undefined;
  if (!base.worstRepeats || !head.worstRepeats) return undefined;
  const ofRepeats = countExtremeRuns(toWorstRepeats(base), toWorstRepeats(head), allBase);
  return ofRepeats && { ...ofRepeats, isOfRepeats: true };
}

function toWorstRepeats(runs: MetricRuns): MetricRuns {
  return { ...runs, values: runs.worstRepeats ?? runs.values };
}

function countExtremeRuns(
  base: MetricRuns,
  head: MetricRuns,
  allBase: readonly MetricRuns[],
): ExtremeRuns | undefined {
  const before = listFactors(base, base);
  const after = listFactors(head, base);
  const usual = Math.max(1, before[Math.round(UNUSUAL_FRACTION * before.length)]!);
  const threshold = usual * Math.min(GAP_MAX, Math.max(GAP_MIN, usual));
  const select = (factors: readonly number[]) => {
    const extreme = factors.filter((factor) => factor >= threshold);
    const added = extreme.reduce((sum, factor) => sum + factor - 1, 0) / factors.length;
    return { count: extreme.length, runs: factors.length, added };
  };
  const old = select(before);
  const own = select(after);
  const added = own.added - old.added;
  const share = own.count / own.runs;
  if (share <= old.count / old.runs || added < ADDED_FRACTION_MIN) return undefined;
  const factor = after[Math.floor((own.count - 1) / 2)]!;
  const hasSimilarStall = allBase.some((runs) => {
    if (runs.metricName !== base.metricName || runs.values.length === 0) return false;
    return listFactors(toWorstRepeats(runs), runs)[0]! >= Math.max(GAP_MIN, factor / 2);
  });
  const isLarge = share >= FREQUENT_FRACTION || added >= 2 * ADDED_FRACTION_MIN;
  const p = Math.min(1, 2 * computeFisherP(own, old));
  return {
    count: own.count,
    baseCount: old.count,
    factor,
    p,
    isHeadAlone: isLarge && !hasSimilarStall,
  };
}

/** Returns by which factor each run is worse than the median of `reference`, the worst first. */
function listFactors(runs: MetricRuns, reference: MetricRuns): number[] {
  const median = summarizeRuns(reference)!;
  const isLowerBetter = getMetric(runs).better === "lower";
  const factors = runs.values.map((value) => (isLowerBetter ? value / median : median / value));
  return factors.sort((a, b) => b - a);
}

interface Counts {
  readonly count: number;
  readonly runs: number;
}

/** Returns the probability that head gets at least this many of the extreme runs by chance. */
function computeFisherP(head: Counts, base: Counts): number {
  const total = head.count + base.count;
  let p = 0;
  for (let count = head.count; count <= Math.min(total, head.runs); count++) {
    const logWays = logChoose(head.runs, count) + logChoose(base.runs, total - count);
    p += Math.exp(logWays - logChoose(head.runs + base.runs, total));
  }
  return p;
}

function logChoose(n: number, k: number): number {
  let sum = 0;
  for (let i = 0; i < k; i++) sum += Math.log((n - i) / (i + 1));
  return sum;
}

export function describeExtremeRuns(extremeRuns: ExtremeRuns, runs: number): string {
  const { count, baseCount, factor, isOfRepeats } = extremeRuns;
  const [is, has] = count === 1 ? ["is", "has"] : ["are", "have"];
  return (
    `${count} of ${runs} runs of head ${isOfRepeats ? `${has} a repeat that is` : is} about ` +
    `${factor.toFixed(factor < 10 ? 1 : 0)} times as bad as usual, against ` +
    `${baseCount === 0 ? "none" : baseCount} of base`
  );
}
