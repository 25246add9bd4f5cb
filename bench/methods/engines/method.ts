// The method of `engines`: compares several stores under the same workload and durability.

import { isUnbuiltDriver } from "../../../engines/registry.ts";
import { decodeRowHistogram } from "../../../reports/analysis/metrics/latencies.ts";
import { withProperties } from "../../../reports/analysis/properties.ts";
import type { ClusterSettings, Row } from "../../../reports/model/result.ts";
import { findDbBenchmark } from "../../../workloads/db-bench/benchmarks.ts";
import type { ComparedDatabase } from "../../addon-stores.ts";
import { loadDatabases } from "../../addon-stores.ts";
import { getLatencyBuckets } from "../../measure/record/latency-buckets.ts";
import type { RunSettings } from "../../plan/combinations.ts";
import { listMixWarnings } from "../../plan/mix-warnings.ts";
import { type ExperimentPlan, planRepeats, replaceRuns } from "../../plan/plan.ts";
import { SUITE_PROTOCOL } from "../../plan/protocol.ts";
import { hashCode } from "../../plan/user-modules.ts";
import type { Benchmark, Session } from "../../run/benchmark.ts";
import { checkRealRun } from "../../run/dry-run.ts";
import type { Executor } from "../../run/executor.ts";
import { createExecutor, createRunExecutor } from "../../run/executor.ts";
import { checkResumableFolder, findSeedRule, statFiles } from "../../run/journal/resume.ts";
import { listRivalWarnings, measurePlan } from "../../run/measure-plan.ts";
import { checkMemoryLimits } from "../../run/memory-limits.ts";
import { describeShortRuns } from "../../run/rows/short-runs.ts";
import type { Scheduler } from "../../run/scheduler.ts";
import { checkColdCacheSupport } from "../../run/stores/cold.ts";
import { KEPT_STORES } from "../../run/stores/disk-space.ts";
import { openKeptStores, resolveDataFolder } from "../../run/stores/kept-folder.ts";
import { withEngineGroups } from "../../spec/engine-groups.ts";
import {
  checkCores,
  markVersion,
  type SkippedEngine,
  warnIfTooFewCores,
} from "../../spec/engine-list.ts";
import type { Spec } from "../../spec/fields.ts";
import { toClusterSettings } from "../../stores/cluster/measured-cluster.ts";
import { loadWorkloadFiles } from "../../system/input/workload-file.ts";
import { UsageError } from "../../system/usage.ts";
import { isDatabase, isEmbedded } from "../../targets.ts";
import { describeConfig } from "./config.ts";
import { type ComparedStores, listComparedStores, withCounts } from "./experiment.ts";
import { StoreLabels } from "./labels.ts";
import { describePlan } from "./plan-text.ts";
import {
  ENGINES_FIELDS,
  parseSuiteRequest,
  type SuiteRequest,
  withImpliedDefaults,
} from "./spec.ts";
import { AGEING_SUITE, dbBenchSuite } from "./suites.ts";
import { isLimitedByTime, takeLimitKeyword } from "./time-limit.ts";
import { expandWorkloadFlag } from "./workload-flag.ts";

const LONGER_RUNS = { steady: "use --time 10s", fixed: "raise --records" };

export interface EnginesOptions {
  /** The parent of the temporary folders for data. Default: the output folder, or `results`. */
  readonly dir?: string | undefined;
  /** The folder in which loaded stores are kept for reuse by later benchmarks. */
  readonly keep?: string | undefined;
}

export interface EnginesDetails {
  readonly labels: StoreLabels;
}

export async function prepareEngines(
  given: Spec,
  options: EnginesOptions,
  session: Session,
): Promise<Benchmark<EnginesDetails>> {
  const { spec: plain, isCounted } = takeLimitKeyword(withEngineGroups(given));
  const spec = withImpliedDefaults(expandWorkloadFlag(plain, session));
  const request = parseSuiteRequest(spec);
  const { part, benchmarks } = request;
  await loadWorkloadFiles(benchmarks);
  const isTimed = !isCounted && isLimitedByTime(part, benchmarks, session);
  const limited = isTimed ? request : { ...request, part: withCounts(part) };
  const { stores, plan, served, dataParent, execute } = await openStores(limited, options, session);
  const { requested } = stores;
  const leftOut = [...stores.skipped.map(describeSkip), ...stores.omissions];
  // A dry run has already said that it would build these.
  const skips = stores.skipped.filter(({ engine }) => !isUnbuiltDriver(engine)).map(describeSkip);
  const mixWarnings = listMixWarnings(requested.map(({ workload }) => workload));
  for (const line of [...skips, ...stores.omissions, ...mixWarnings]) session.warn(line);
  const labels = new StoreLabels(stores);
  const own = requested.filter(({ store, rival }) => (store ?? rival) === undefined);
  const recorded = ENGINES_FIELDS.record(spec, {
    targets: ["engine", ...own.map(({ target }) => target)],
    derived: { ...deriveDefaults(request), ...(isTimed && { operations: undefined }) },
  });
  const rivals = requested.flatMap(({ rival }) => rival?.program ?? []);
  return {
    dataParent,
    ...(options.keep !== undefined && { diskUse: KEPT_STORES }),
    spec: recorded,
    engines: own.map((settings) => ({ ...settings, benchmarks })),
    externalStores: [...rivals, ...(served ? [served] : [])],
    withCode: request.spec.withCode,
    plan: { runs: plan.runs, leftOut },
    journal: {
      spec: {
        ...recorded,
        inputs: identifyInputs(requested, benchmarks),
        ...(isTimed && { isTimed }),
      },
      seeds: plan.protocol.seeds,
    },
    describe: (scheduler) => describePlan(plan.trials, benchmarks, labels, scheduler),
    async measure(scheduler) {
      const { failed, rows, ...outcome } = await compare(plan, labels, execute, scheduler);
      const skipped = [...stores.skipped, ...failed];
      const clusters = listClusters(stores, served);
      const first = plan.runs.find(({ index }) => index === 0);
      const sorted = labels.sort(rows, benchmarks);
      return {
        ...outcome,
        kind: "engines",
        title: formatTitle(request, stores),
        seed: part.seed,
        protocols: [plan.protocol],
        config: describeConfig(request, { requested, first, clusters, isTimed }),
        skipped,
        rows: (request.spec.histogram ? sorted.map(addBuckets) : sorted).map(addP9999),
        warnings: listRivalWarnings(rows),
        typedNotes: describeShortRuns(rows, LONGER_RUNS),
        details: { labels },
      };
    },
  };
}

function describeSkip({ engine, reason }: SkippedEngine): string {
  return `skipping engine ${engine}: ${reason}`;
}

function formatTitle({ suite, part }: SuiteRequest, { configurations, getName }: ComparedStores) {
  const others = configurations
    .map(({ settings }) => settings)
    .filter(({ rival, target }) => rival !== undefined || !isEmbedded(target));
  const names = [...part.engine.map(({ name, as = name }) => as), ...others.map(getName)];
  return `${suite.name}: ${[...new Set(names)].join(", ")}`;
}

/** Plans the trials, and acquires their resources except in a dry run. */
async function openStores(request: SuiteRequest, options: EnginesOptions, session: Session) {
  const { spec, part } = request;
  if (options.keep !== undefined) checkKeepOption(request);
  const { clients, cores = [1] } = part.load[0]!;
  const generators = checkCores(cores, Math.max(...clients), "--clients");
  await session.allowMemoryLimits(part.memory?.map((memoryBytes) => ({ memoryBytes })) ?? []);
  const kept = await openKeptStores(session, options.keep);
  const dataParent = resolveDataFolder(session, options, session.out);
  await checkRealRun(session, () => checkResumableFolder(session.out));
  if (spec.cold) checkColdCacheSupport(dataParent);
  const names = part.engine.map(({ name }) => name);
  await session.provideEngines(names);
  const served =
    part.store && (await (await loadDatabases()).openCompared(part, dataParent, session));
  const stores = await listComparedStores(request, served, dataParent);
  const protocol = { ...SUITE_PROTOCOL, seeds: findSeedRule(session, "constant") };
  const all = { ...planRepeats(stores.configurations, protocol, part.seed), leftOut: [] };
  const runs = all.runs.map((run) => markVersion(run, names));
  const plan = replaceRuns(all, runs);
  await checkRealRun(session, () =>
    checkMemoryLimits(plan.runs, createRunExecutor(session, { dataParent })),
  );
  warnIfTooFewCores(session, generators);
  const execute = createExecutor(session, { dataParent, seed: part.seed, stores: kept });
  return { stores, plan, served, dataParent, execute };
}

/** The first error of a store is the failure of the command. */
async function compare(
  plan: ExperimentPlan,
  labels: StoreLabels,
  execute: Executor,
  scheduler: Scheduler,
) {
  const errors: Error[] = [];
  const failed: SkippedEngine[] = [];
  const { partial, ...outcome } = await measurePlan(plan, scheduler, {
    execute,
    identify: labels.identify,
    label: labels.label,
    onFailure(error, { configuration }, { progress }) {
      const engine = labels.getName(configuration);
      errors.push(error);
      failed.push({ engine, reason: error.message });
      progress.reportSkipped(`skipping the remaining trials of ${engine}: ${error.message}`);
    },
  });
  // The rows in a journal lack the properties, so they are added only now.
  const rows = outcome.rows.map((row, i) => {
    return withProperties(row, outcome.runs[i]!.workload.properties);
  });
  const [failure = outcome.failure] = errors;
  const isOnlyLoss = outcome.haveOthersFinished;
  const skipped = failed.map((each) => ({ ...each, ...(isOnlyLoss && { isOnlyLoss }) }));
  return { rows, partial, failed: skipped, ...(failure !== undefined && { failure }) };
}

function listClusters(
  { configurations, getName }: ComparedStores,
  served: ComparedDatabase | undefined,
): Map<string, ClusterSettings> {
  const entries = configurations.flatMap(({ settings }) => {
    const { store, cluster } = settings;
    const described = store ? served!.cluster : cluster && toClusterSettings(cluster);
    return described ? [[getName(settings), described] as const] : [];
  });
  return new Map(entries);
}

/**
 * Throws UsageError if the first benchmark starts with an empty store, which leaves no loaded
 * records for `--keep` to save.
 */
function checkKeepOption({ suite, benchmarks }: SuiteRequest): void {
  if (suite === AGEING_SUITE) throw new UsageError("ageing needs a new store; remove --keep");
  if (suite !== dbBenchSuite || findDbBenchmark(benchmarks[0]!).store === "filled") return;
  const problem = `--keep reuses loaded records, but ${benchmarks[0]} starts with an empty store`;
  throw new UsageError(
    `${problem}; list another benchmark first in --benchmarks, or remove --keep`,
  );
}

/** Returns the defaults that depend on other fields. */
function deriveDefaults({ part, named: benchmarks }: SuiteRequest) {
  const { records, operations, value } = part.workload[0]!;
  const counts = operations ?? records;
  return {
    benchmarks,
    value: value.map(String),
    ...(counts.length === 1 && { operations: counts.map(String) }),
  };
}

/**
 * Fingerprints the external inputs that the spec refers to, so that a resumed run detects changes
 * to them. The journal already does this for engine code and traces.
 */
function identifyInputs(requested: readonly RunSettings[], benchmarks: readonly string[]) {
  const all = requested.flatMap(({ rival }) => rival?.program ?? []);
  const programs = [...new Map(all.map((each) => [each.argv.join(), each])).values()];
  const served = requested.filter(isDatabase);
  return {
    adapters: hashCode(served.map((settings) => ({ ...settings, benchmarks }))),
    programs: programs.map(({ name, version }) => `${name} ${version}`),
    files: statFiles(programs.flatMap(({ argv }) => argv)),
  };
}

/** With fewer operations, the 99.99th percentile is the maximum. */
const P9999_OPERATIONS_MIN = 10_000;

/** Adds p99.99 in open loop only, because a closed loop hides the stalls that it would show. */
function addP9999(row: Row): Row {
  if (row.loop.kind !== "open" || row.latencyNs === undefined) return row;
  const histogram = decodeRowHistogram(row, "response");
  if (histogram === undefined || histogram.totalCount < P9999_OPERATIONS_MIN) return row;
  return { ...row, latencyNs: { ...row.latencyNs, p9999: histogram.valueAtPercentile(99.99) } };
}

function addBuckets(row: Row): Row {
  const buckets = getLatencyBuckets(row);
  return buckets.length === 0 ? row : { ...row, latencyBuckets: buckets };
}
