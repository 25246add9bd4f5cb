// Matches the benchmarks of another tool between outputs that were read separately.
//
// The name of a variant depends on the other variants in its output (reports/external/identity.ts),
// and earlier releases pooled them. So two benchmarks match if their printed names are equal, their
// conditions are compatible, and neither has another such partner. Where that leaves a doubt, the
// benchmark cannot pass.

import { P99 } from "../../../reports/analysis/metrics.ts";
import { areCompatible, listConflicts } from "../../../reports/external/conditions.ts";
import { removeOperation } from "../../../reports/external/db-bench.ts";
import { identifyBenchmarks, removeLabels } from "../../../reports/external/identity.ts";
import { formatFirstNames } from "../../../reports/text/format.ts";
import { GateError } from "./gate-error.ts";
import {
  createMetricLabels,
  FOUND_READS,
  getMetric,
  getOutputFormat,
  isExternalSet,
  type MetricRuns,
  type RunSet,
} from "./run-set.ts";

/** One benchmark of a set. */
interface Variant {
  readonly name: string;
  readonly conditions: readonly string[];
  readonly metrics: readonly MetricRuns[];
}

const MEASURE_AGAIN = "measure both the same way, or create the baseline again";

/**
 * Returns base with the names that its benchmarks have in head, and with head's conditions where
 * they are compatible. A benchmark that is in doubt has no values, and has a `problem`.
 *
 * @throws GateError GATE_INCOMPARABLE if one output seems to be cut off
 */
export function alignBase(base: RunSet, head: RunSet): RunSet {
  if (!isExternalSet(base) || !isExternalSet(head)) return base;
  const [before, after] = [groupVariants(base), groupVariants(head)];
  const matched = [...before].flatMap(([name, variants]) =>
    matchVariants(variants, after.get(name) ?? []),
  );
  const aligned = { ...base, metrics: matched };
  checkNotCutOff(aligned, head);
  return getOutputFormat(head) === "db_bench" ? markOldDbBench(aligned, head) : aligned;
}

function listVariants({ metrics }: RunSet): Variant[] {
  return [...Map.groupBy(metrics, ({ of }) => of)].map(([name, all]) => {
    return { name, conditions: all[0]!.conditions, metrics: all };
  });
}

function groupVariants(set: RunSet): Map<string, Variant[]> {
  return Map.groupBy(listVariants(set), removeLabels);
}

function matchVariants(base: readonly Variant[], head: readonly Variant[]): MetricRuns[] {
  // Conflicts between the only two variants are reported later, since the user may allow them.
  const isOnlyPair = base.length === 1 && head.length === 1;
  const listPartners = ({ conditions }: Variant, others: readonly Variant[]) =>
    others.filter((other) => isOnlyPair || areCompatible(conditions, other.conditions));
  const partners = new Map<Variant, Variant>();
  for (const variant of base) {
    const [partner, second] = listPartners(variant, head);
    if (partner && !second && listPartners(partner, base).length === 1) {
      partners.set(variant, partner);
    }
  }
  const paired = [...partners].flatMap(([own, other]) => {
    const changed = listConflicts(other.conditions, own.conditions);
    const conditions = [
      ...other.conditions.filter((condition) => !changed.includes(condition)),
      ...listConflicts(own.conditions, other.conditions),
    ];
    return own.metrics.map((runs) => rename(runs, other.name, conditions));
  });
  const removed = base.filter((variant) => !partners.has(variant));
  const added = head.filter((variant) => ![...partners.values()].includes(variant));
  if (removed.length === 0 || added.length === 0) {
    return [...paired, ...removed.flatMap(({ metrics }) => metrics)];
  }
  const names = formatFirstNames(removed.map(({ name }) => name));
  const problem = `base has ${names}, under other, mixed or unknown conditions; ${MEASURE_AGAIN}`;
  return [
    ...paired,
    ...added.flatMap(({ metrics }) => metrics.map((m) => markUnknown(m, problem))),
  ];
}

function rename(runs: MetricRuns, name: string, conditions: readonly string[]): MetricRuns {
  return { ...runs, ...createMetricLabels(name, getMetric(runs)), conditions };
}

function markUnknown(runs: MetricRuns, problem: string): MetricRuns {
  return { ...runs, values: [], worstRepeats: [], problem };
}

/** If only one side ends with a trailer, the benchmarks that the other lacks may have crashed. */
function checkNotCutOff(base: RunSet, head: RunSet): void {
  if (base.lacksTrailer === head.lacksTrailer) return;
  const [side, cut, complete] = head.lacksTrailer ? ["head", head, base] : ["base", base, head];
  const present = new Set(cut.metrics.map(({ of }) => of));
  const missing = listVariants(complete).flatMap(({ name }) => (present.has(name) ? [] : name));
  if (missing.length === 0) return;
  throw new GateError(
    "GATE_INCOMPARABLE",
    `the output of ${side} ends without PASS or ok, and lacks ${formatFirstNames(missing)}, so ` +
      `it seems to be cut off; ${MEASURE_AGAIN}`,
  );
}

/** Earlier releases pooled the histograms of a benchmark, and did not read `found:N`. */
function markOldDbBench(base: RunSet, head: RunSet): RunSet {
  const known = new Map(listVariants(base).map((variant) => [variant.name, variant]));
  const [basePooled, headPooled] = [
    listPooledHistograms(base, head),
    listPooledHistograms(head, base),
  ];
  for (const variant of listVariants(head)) {
    const own = known.get(variant.name);
    const name = removeLabels(variant);
    let problem: string | undefined;
    if (own === undefined ? basePooled.has(removeOperation(name)) : headPooled.has(name)) {
      problem = `only one version has a histogram for each operation; ${MEASURE_AGAIN}`;
    } else if (own && !findValues(own, FOUND_READS.name) && findsNothing(variant)) {
      problem = `no read of head found its record, and base did not count them; ${MEASURE_AGAIN}`;
    }
    if (problem === undefined) continue;
    const metrics = variant.metrics.map((runs) => markUnknown(runs, problem));
    known.set(variant.name, { ...variant, metrics });
  }
  return { ...base, metrics: [...known.values()].flatMap(({ metrics }) => metrics) };
}

/** Lists the benchmarks that have one histogram in `set`, and one for each operation in `other`. */
function listPooledHistograms(set: RunSet, other: RunSet): Set<string> {
  const parts = [...groupVariants(other).keys()].filter((name) => removeOperation(name) !== name);
  const split = new Set(parts.map(removeOperation));
  const timed = listVariants(set).filter((variant) => findValues(variant, P99.name));
  return new Set(timed.map(removeLabels).filter((name) => split.has(name)));
}

function findValues({ metrics }: Variant, name: string): readonly number[] | undefined {
  return metrics.find(({ metricName }) => metricName === name)?.values;
}

function findsNothing(variant: Variant): boolean {
  return findValues(variant, FOUND_READS.name)?.includes(0) ?? false;
}

/** Names the benchmarks of several outputs as if these were one, so that they can be merged. */
export function alignOutputs(sets: readonly RunSet[]): readonly RunSet[] {
  if (!sets.every(isExternalSet)) return sets;
  const all = sets.flatMap(({ metrics }) => metrics);
  const identities = identifyBenchmarks(
    all.map(({ of, conditions }) => ({ name: removeLabels({ name: of, conditions }), conditions })),
  ).values();
  return sets.map((set) => {
    const metrics = set.metrics.map((runs) => {
      const { name, conditions = [] } = identities.next().value!;
      return rename(runs, name, conditions);
    });
    return { ...set, metrics };
  });
}
