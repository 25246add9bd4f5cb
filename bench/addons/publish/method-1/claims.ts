// Evaluates claims (an experiment's expectations about its metrics) by version 1 of the statistical
// method. The behaviour is frozen, because this code only validates verdicts that were published
// with that version. A cell holds the repeated runs of one combination of settings.
//
// It differs from the current method in that `<` and `>` include their bound, a single simulated
// run (one seed) is enough to decide a claim, and fewer kinds of rows are rejected.

import type { Metric } from "../../../../reports/analysis/metrics/metric.ts";
import { quantileOfNormal } from "../../../../reports/analysis/statistics/distributions.ts";
import { findRowProblems } from "../../../../reports/analysis/validity.ts";
import type { ClaimCase, ClaimVerdict } from "../../../../reports/model/claims.ts";
import type { Row } from "../../../../reports/model/result.ts";
import { computeWilsonInterval } from "../../../staleness/confidence.ts";
import type { Cell } from "../../claims/cells.ts";
import { type Check, listCases } from "../../claims/checks.ts";
import { parseClaim } from "../../claims/claim.ts";
import { countChecks, type GivenClaim } from "../../claims/evaluate-claims.ts";
import { type Interval, Noise, type Runs } from "./noise.ts";

const ERROR_RATE = 0.05;
const VERDICTS: readonly ClaimVerdict[] = ["fails", "undecided", "holds"];

/**
 * Returns, for each claim, all checks that have the claim's verdict. A result stores only one of
 * them, which depends on the order of the experiment's runs.
 */
export function evaluateByMethod1(
  given: readonly GivenClaim[],
  cells: readonly Cell[],
): ClaimCase[][] {
  const cases = given.map(({ claim }) => listCases(parseClaim(claim, cells), cells));
  const checker = new Method1Checker(cells, ERROR_RATE / countChecks(cases));
  return cases.map((claimCases) => {
    const all = claimCases.flatMap(({ checks }): ClaimCase[] => {
      if (checks.length === 0) return [{ verdict: "undecided" }];
      return checks.map((check) => checker.evaluate(check));
    });
    const worst = VERDICTS.find((verdict) => all.some((each) => each.verdict === verdict));
    return all.filter(({ verdict }) => verdict === worst);
  });
}

type Estimate = { readonly measured: number; readonly interval: Interval } | undefined;

class Method1Checker {
  readonly #cells: readonly Cell[];
  readonly #errorRate: number;
  readonly #noises = new Map<string, Noise>();

  constructor(cells: readonly Cell[], errorRate: number) {
    this.#cells = cells;
    this.#errorRate = errorRate;
  }

  evaluate(check: Check): ClaimCase {
    // The claim holds if the interval lies within `region`, and fails if it lies outside `allowed`.
    const { region, allowed = region } = check;
    const isPredicted = !Number.isNaN(region.low) && !Number.isNaN(region.high);
    const estimate = isPredicted ? this.#estimate(check) : undefined;
    if (estimate === undefined) return { verdict: "undecided" };
    const { measured, interval } = estimate;
    const [low, high] = interval;
    if (low > allowed.high || high < allowed.low) return { verdict: "fails", measured };
    return { verdict: low >= region.low && high <= region.high ? "holds" : "undecided", measured };
  }

  #estimate({ cell, metric, other }: Check): Estimate {
    if (!isUsable(cell, metric) || (other && !isUsable(other.cell, other.metric))) return undefined;
    if (other === undefined) return this.#estimateValue(cell, metric, this.#errorRate);
    const left = readLogs(cell, metric);
    const right = readLogs(other.cell, other.metric);
    if (!isFraction(metric) && left !== undefined && right !== undefined) {
      if (hasOneSeed(cell) && hasOneSeed(other.cell)) return createExactEstimate(left, right);
      const noise = this.#poolNoise(metric, [cell, other.cell]);
      return fromLogs(noise.estimateDifference(left, right, this.#errorRate));
    }
    const numerator = this.#estimateValue(cell, metric, this.#errorRate / 2);
    const denominator = this.#estimateValue(other.cell, other.metric, this.#errorRate / 2);
    if (numerator === undefined || denominator === undefined) return undefined;
    return {
      measured: numerator.measured / denominator.measured,
      interval: [
        numerator.interval[0] / denominator.interval[1],
        numerator.interval[1] / denominator.interval[0],
      ],
    };
  }

  #estimateValue(cell: Cell, metric: Metric, errorRate: number): Estimate {
    const { rows } = cell;
    if (isFraction(metric)) {
      const runs = rows.map((row) => metric.count!(row)!);
      const count = runs.reduce((sum, each) => sum + each.count, 0);
      const total = runs.reduce((sum, each) => sum + each.total, 0);
      const interval = computeWilsonInterval(count, total, quantileOfNormal(errorRate));
      return { measured: count / total, interval };
    }
    const logs = readLogs(cell, metric);
    if (logs === undefined) {
      if (rows.length < 2 && !hasOneSeed(cell)) return undefined;
      const values = rows.map((row) => read(row, metric)!);
      const low = Math.min(...values);
      const high = Math.max(...values);
      return { measured: high, interval: [low, high] };
    }
    if (hasOneSeed(cell)) return createExactEstimate(logs);
    return fromLogs(this.#poolNoise(metric, [cell]).estimateMean(logs, errorRate));
  }

  #poolNoise(metric: Metric, compared: readonly Cell[]): Noise {
    const pool = (cells: readonly Cell[]) => {
      const usable = cells.filter((cell) => isUsable(cell, metric));
      return new Noise(usable.flatMap((cell) => readLogs(cell, metric) ?? []));
    };
    if (metric.computedBy !== undefined) return pool(compared);
    const noise = this.#noises.get(metric.name) ?? pool(this.#cells);
    this.#noises.set(metric.name, noise);
    return noise;
  }
}

function read(row: Row, metric: Metric): number | undefined {
  // `gone` counts the acknowledged writes that the store had lost by the end of the run.
  return metric.name === "lostWrites" ? row.staleness?.gone : metric.read(row);
}

function isFraction({ name }: Metric): boolean {
  return name === "staleReads";
}

function hasOneSeed({ rows }: Cell): boolean {
  return rows.length === 1 && rows[0]!.target === "sim";
}

function createExactEstimate(left: Runs, right?: Runs): Estimate {
  const [log] = left.values();
  const [other = 0] = right?.values() ?? [];
  const measured = Math.exp(log! - other);
  return { measured, interval: [measured, measured] };
}

function fromLogs(logs: Interval | undefined): Estimate {
  if (logs === undefined) return undefined;
  const [low, high] = logs;
  return { measured: Math.exp((low + high) / 2), interval: [Math.exp(low), Math.exp(high)] };
}

function readLogs({ rows }: Cell, metric: Metric): Runs | undefined {
  const values = rows.map((row) => [row.run, read(row, metric)!] as const);
  if (values.some(([, value]) => value <= 0)) return undefined;
  return new Map(values.map(([run, value]) => [run, Math.log(value)]));
}

/**
 * The kinds of row problem that make a row unusable. "compactions behind" means that the store did
 * not finish its compactions.
 */
const REJECTED = ["failed", "partial", "compactions behind"];

function isUsable({ rows }: Cell, metric: Metric): boolean {
  const isRowUsable = (row: Row) => {
    const isRejected = findRowProblems(row, metric).some(({ kind }) => REJECTED.includes(kind));
    return !isRejected && Number.isFinite(read(row, metric));
  };
  return rows.length > 0 && rows.every(isRowUsable);
}
