// Matches the benchmarks of another tool between outputs that were read separately.
//
// The name of a variant depends on the other variants in its output
// (reports/addons/tools/identity.ts), and earlier releases pooled them. So two benchmarks match if
// their printed names are equal, their conditions are compatible, and neither has another such
// partner. Where that leaves a doubt, the benchmark cannot pass.

import {
  areCompatible,
  listConflicts,
  parseConditions,
} from "../../../reports/addons/tools/conditions.ts";
import { removeOperation } from "../../../reports/addons/tools/db-bench.ts";
import { identifyBenchmarks, removeLabels } from "../../../reports/addons/tools/identity.ts";
import { findSettings } from "../../../reports/addons/tools/labels.ts";
import { listUncomparedDetails } from "../../../reports/addons/tools/machine-details.ts";
import { getInvocation } from "../../../reports/addons/tools/reader.ts";
import { redactName } from "../../../reports/addons/tools/secrets.ts";
import { OPS_PER_SEC, P99 } from "../../../reports/analysis/metrics/metrics.ts";
import { formatFirstNames } from "../../../reports/format.ts";
import { GateError } from "../../methods/gate/gate-error.ts";
import {
  createMetricLabels,
  FOUND_READS,
  getMetric,
  getOutputFormat,
  type MetricRuns,
  type RunSet,
  summarizeRuns,
} from "../../methods/gate/run-set.ts";
import { type ExternalRunSet, relabelRunSet } from "./external-run-set.ts";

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
export function alignBase(base: ExternalRunSet, head: RunSet): ExternalRunSet {
  const before = groupVariants(base);
  const after = groupVariants(head);
  const matched = [...before].flatMap(([name, variants]) =>
    matchVariants(variants, after.get(name) ?? []),
  );
  const unrecorded = listUnrecordedKeys(before, after);
  const assumptions = [
    ...(base.assumptions ?? []),
    ...describeUnrecordedKeys(unrecorded, "base", "head"),
    ...describeUnrecordedKeys(listUnrecordedKeys(after, before), "head", "base"),
  ];
  const aligned = { ...alignMachine(base, head), metrics: matched, assumptions };
  checkNotCutOff(aligned, head);
  if (getOutputFormat(head) === "ycsb" && unrecorded.has("mix")) return markOldYcsb(aligned, head);
  return getOutputFormat(head) === "db_bench" ? markOldDbBench(aligned, head, unrecorded) : aligned;
}

/** A detail that only one side records cannot differ, so base takes it as head has it. */
function alignMachine(base: RunSet, head: RunSet): RunSet {
  const details = listUncomparedDetails(base.machine, head.machine);
  if (details.length === 0) return base;
  const entries = [
    ...Object.entries(base.machine).filter(([key]) => !details.includes(key)),
    ...Object.entries(head.machine).filter(([key]) => details.includes(key)),
  ];
  const warning =
    `only one version records these conditions: ${details.join(", ")}; if it is a baseline of ` +
    "an earlier release, create it again";
  const warnings = [...(base.warnings ?? []), warning];
  return { ...base, machine: Object.fromEntries(entries), warnings };
}

type VariantsByName = ReadonlyMap<string, readonly Variant[]>;

/** Lists the keys of the conditions that only `other` has, for the benchmarks that both have. */
function listUnrecordedKeys(own: VariantsByName, other: VariantsByName): Set<string> {
  const listKeys = (all: readonly Variant[] = []) =>
    all.flatMap(({ conditions }) => [...parseConditions(conditions).keys()]);
  const keys = [...own].flatMap(([name, variants]) => {
    const known = new Set(listKeys(variants));
    return listKeys(other.get(name)).filter((key) => !known.has(key));
  });
  return new Set(keys);
}

function describeUnrecordedKeys(keys: ReadonlySet<string>, side: string, other: string): string[] {
  if (keys.size === 0) return [];
  const names = formatFirstNames([...keys]);
  return [`${side} does not record ${names}, so the verdicts assume the values of ${other}`];
}

function listVariants({ metrics }: RunSet): Variant[] {
  return [...Map.groupBy(metrics, ({ of }) => of)].map(([name, all]) => {
    return { name, conditions: all[0]!.conditions, metrics: all };
  });
}

function groupVariants(set: RunSet): Map<string, Variant[]> {
  // Earlier releases kept a password in a name.
  return Map.groupBy(listVariants(set), (variant) => redactName(removeLabels(variant)));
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

/** Earlier releases pooled the histograms of a benchmark, and read no `found:N` or threads. */
function markOldDbBench(base: RunSet, head: RunSet, unrecorded: ReadonlySet<string>): RunSet {
  const known = new Map(listVariants(base).map((variant) => [variant.name, variant]));
  const basePooled = listPooledHistograms(base, head);
  const headPooled = listPooledHistograms(head, base);
  for (const variant of listVariants(head)) {
    const own = known.get(variant.name);
    const name = removeLabels(variant);
    let problem: string | undefined;
    if (own === undefined ? basePooled.has(removeOperation(name)) : headPooled.has(name)) {
      problem = `only one version has a histogram for each operation; ${MEASURE_AGAIN}`;
    } else if (own && !findValues(own, FOUND_READS.name) && findsNothing(variant)) {
      problem = `no read of head found its record, and base did not count them; ${MEASURE_AGAIN}`;
    } else if (own && unrecorded.has("threads")) {
      problem = describeOtherThreads(own, variant);
    }
    if (problem === undefined) continue;
    const metrics = variant.metrics.map((runs) => markUnknown(runs, problem));
    known.set(variant.name, { ...variant, metrics });
  }
  return { ...base, metrics: [...known.values()].flatMap(({ metrics }) => metrics) };
}

/** Stored rates and means show other work only if they disagree by more than this factor. */
const OTHER_WORK_FACTOR = 1.25;

/** By Little's law, the rate times the mean latency is the number of running threads. */
function describeOtherThreads(base: Variant, head: Variant): string | undefined {
  const [before, after] = [base, head].map(
    (variant) => (findMedian(variant, OPS_PER_SEC.name) * findMedian(variant, "mean")) / 1e9,
  ) as [number, number];
  const [from, to] = [before, after].map(Math.round);
  if (!(Math.max(before / after, after / before) > OTHER_WORK_FACTOR) || from === to)
    return undefined;
  return `the rates and means imply threads: ${from} in base, ${to} in head; ${MEASURE_AGAIN}`;
}

/** Earlier releases did not store YCSB's mix, but its operations and their means may reveal it. */
function markOldYcsb(base: RunSet, head: RunSet): RunSet {
  const [before, after] = [base, head].map((set) => {
    const variants = listVariants(set).filter(({ name }) => !/^(?:load |Intended-)/.test(name));
    return new Map(variants.map((variant) => [variant.name, variant]));
  }) as [Map<string, Variant>, Map<string, Variant>];
  if (!before.has("OVERALL") || !after.has("OVERALL")) return base;
  const divide = (name: string, metric: string) =>
    findMedian(after.get(name)!, metric) / findMedian(before.get(name)!, metric);
  const operations = [...new Set([...before.keys(), ...after.keys()])].filter(
    (name) => name !== "OVERALL",
  );
  const oneSided = operations.filter((name) => before.has(name) !== after.has(name));
  let problem = `only one version has ${formatFirstNames(oneSided)}, so the mix differs`;
  if (oneSided.length === 0) {
    const speedup = Math.max(1, ...operations.map((name) => 1 / divide(name, "mean")));
    if (!(divide("OVERALL", OPS_PER_SEC.name) > OTHER_WORK_FACTOR * speedup)) return base;
    problem = "the rate rose more than any operation sped up, so the mix or the threads may differ";
  }
  const metrics = base.metrics.map((runs) =>
    runs.of === "OVERALL" ? markUnknown(runs, `${problem}; ${MEASURE_AGAIN}`) : runs,
  );
  return { ...base, metrics };
}

/** Returns NaN if the benchmark has no such values. */
function findMedian(variant: Variant, metricName: string): number {
  return summarizeRuns({ metricName, values: findValues(variant, metricName) ?? [] }) ?? Number.NaN;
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
export function alignOutputs(given: readonly ExternalRunSet[]): readonly RunSet[] {
  // Each process gets a number that no other output has.
  const labelled = given.flatMap(({ output }, index) =>
    (output?.labelledRuns ?? []).map((run) => {
      return { ...run, document: getInvocation(run) * given.length + index };
    }),
  );
  const settings = findSettings(labelled);
  const sets = given.map((set) => relabelRunSet(set, settings, labelled));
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
